// One vector index in the debug engine (assembly/debug/vectors.ts), with a copy of its documents.
import * as abi from "../../../assembly/abi.ts";
import { Memory } from "../../../src/engine/memory.ts";
import type { VectorLayout } from "../../../src/engine/search/model.ts";
import { exactDistance } from "./vectors.ts";

interface VectorExports {
  createVectors(algorithm: number, metric: number, dimensions: number, m: number, ef: number): number;
  setVectors(index: number, doc: number, vectors: number, count: number): number;
  removeVectors(index: number, doc: number): void;
  vectorDistance(index: number, doc: number, query: number): number;
  searchVectors(
    index: number,
    query: number,
    ef: number,
    modulus: number,
    maxSteps: number,
    offers: number,
  ): number;
  checkVectorIndex(index: number): void;
  unreachableVectors(index: number, queue: number): number;
  setWalkNumber(index: number, mark: number): void;
  relocateVectors(index: number, cursor: number, budget: number): number;
  releaseVectors(index: number, budget: number): number;
  vectorBytes(index: number): number;
  failAllocationsAfter(count: number): void;
  beginFullDefrag(): void;
  quarantinedBytes(): number;
}

export interface Neighbour {
  readonly doc: number;
  readonly distance: number;
}

export interface SearchOptions {
  /** Only documents whose ids are multiples of this number are accepted. */
  readonly modulus?: number;
  /** The work after which the search is overdue. */
  readonly maxSteps?: number;
}

const DEFAULTS: VectorLayout = { algorithm: "HNSW", metric: "L2", dimensions: 8, m: 8, efConstruction: 40 };
const BUFFER_BYTES = 1 << 20;

const byDistance = (a: Neighbour, b: Neighbour): number => a.distance - b.distance || a.doc - b.doc;

export class TestVectors {
  readonly memory = new Memory({ seed: [1, 2, 3, 4] });
  readonly wasm = this.memory.wasm as Memory["wasm"] & VectorExports;
  readonly documents = new Map<number, readonly Float32Array[]>();
  readonly layout: VectorLayout;
  readonly address: number;
  /** An odd address: vectors need no alignment. */
  readonly #input = this.memory.alloc(BUFFER_BYTES) + 1;
  readonly #output = this.memory.alloc(BUFFER_BYTES);
  readonly #bytesBefore = this.memory.usedBytes;

  constructor(layout: Partial<VectorLayout> = {}) {
    this.layout = { ...DEFAULTS, ...layout };
    this.address = this.create();
  }

  /** The bytes that the engine has allocated for the index. */
  get usedBytes(): number {
    return this.memory.usedBytes - this.#bytesBefore;
  }

  /** Returns the address of a further index, or 0. */
  create(): number {
    const { algorithm, metric, dimensions, m, efConstruction } = this.layout;
    const ids = [abi[`VECTOR_${algorithm}`], abi[`VECTOR_${metric}`]] as const;
    return this.wasm.createVectors(...ids, dimensions, m, efConstruction);
  }

  /** Returns false if out of memory. */
  set(doc: number, ...vectors: readonly Float32Array[]): boolean {
    const isSet = this.wasm.setVectors(this.address, doc, this.#write(vectors), vectors.length) !== 0;
    if (isSet && vectors.length > 0) this.documents.set(doc, vectors);
    else this.documents.delete(doc);
    return isSet;
  }

  /** Sets the documents from 0 to `count` - 1. */
  fill(count: number, draw: (doc: number) => Float32Array): void {
    for (let doc = 0; doc < count; doc++) if (!this.set(doc, draw(doc))) throw new Error("out of memory");
  }

  remove(doc: number): void {
    this.wasm.removeVectors(this.address, doc);
    this.documents.delete(doc);
  }

  distance(doc: number, query: Float32Array): number {
    return this.wasm.vectorDistance(this.address, doc, this.#write([query]));
  }

  /** Returns all offers, nearest first. Throws if the search fails, or offers a document twice. */
  search(
    query: Float32Array,
    ef: number,
    { modulus = 1, maxSteps = Infinity }: SearchOptions = {},
  ): Neighbour[] {
    const length = this.wasm.searchVectors(
      this.address,
      this.#write([query]),
      ef,
      modulus,
      maxSteps,
      this.#output,
    );
    if (length < 0) throw new Error(`search status ${length}`);
    const view = new DataView(this.memory.bytes.buffer, this.#output);
    const offers = Array.from({ length }, (_, i) => ({
      doc: view.getUint32(8 * i, true),
      distance: view.getFloat32(8 * i + 4, true),
    }));
    if (new Set(offers.map(({ doc }) => doc)).size < length) throw new Error("a document was offered twice");
    return offers.toSorted(byDistance);
  }

  /** Returns all accepted documents by an exhaustive search of the copy, nearest first. */
  exact(query: Float32Array, { modulus = 1 }: SearchOptions = {}): Neighbour[] {
    const least = (vectors: readonly Float32Array[]): number =>
      Math.min(...vectors.map((vector) => exactDistance(this.layout.metric, query, vector)));
    return Array.from(this.documents, ([doc, vectors]) => ({ doc, distance: least(vectors) }))
      .filter(({ doc }) => doc % modulus === 0)
      .toSorted(byDistance);
  }

  /** Returns the share of the ten nearest documents that walks find. Ties count as found, and a scan finds none. */
  recall(queries: readonly Float32Array[], ef: number, options: SearchOptions = {}): number {
    let found = 0;
    for (const query of queries) {
      const tenth = this.exact(query, options)[9]!.distance;
      const limit = tenth + 1e-5 * Math.max(1, Math.abs(tenth));
      const offers = this.search(query, ef, options);
      if (offers.length !== ef) continue;
      found += offers.slice(0, 10).filter(({ distance }) => distance <= limit).length;
    }
    return found / (10 * queries.length);
  }

  /** Throws if an invariant is broken. */
  check(): void {
    this.wasm.checkVectorIndex(this.address);
  }

  /** The number of nodes that no path from the graph's entry reaches. */
  unreachable(): number {
    return this.wasm.unreachableVectors(this.address, this.#output);
  }

  /** Frees the index in steps, and returns their number. */
  release(budget = 10): number {
    let steps = 1;
    while (this.wasm.releaseVectors(this.address, budget) === 0) steps++;
    return steps;
  }

  #write(vectors: readonly Float32Array[]): number {
    for (const [i, vector] of vectors.entries())
      this.memory.bytes.set(new Uint8Array(vector.buffer), this.#input + i * vector.byteLength);
    return this.#input;
  }
}
