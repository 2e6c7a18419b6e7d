// The index of one VECTOR field or vector set: the documents' vectors, and for HNSW a graph over them.
import { VECTOR_HNSW } from "../abi";
import { equal } from "../base/bytes";
import { alloc, free } from "../heap/heap";
import { relocate } from "../heap/sparse";
import { DefragBudget, RELOCATED } from "../kinds/relocation";
import { Graph } from "./graph";
import { insertNode } from "./insertion";
import { prepareVector } from "./kernels";
import { Accepts, Offer, Spend, scanStore, searchGraph } from "./query";
import { removeNode } from "./removal";
import { NO_NODE, VectorStore } from "./store";

/** Visiting this many nodes costs one unit of a budget, because few nodes have a block of their own. */
const NODES_PER_UNIT: u32 = 8;

@unmanaged
export class VectorIndex {
  store: VectorStore;
  /** 0 for FLAT. */
  graphBlock: usize;

  /** Returns 0 if out of memory. `m` and `efConstruction` are clamped (graph.ts). */
  static create(algorithm: u32, metric: u32, dimensions: u32, m: u32, efConstruction: u32): usize {
    const block = alloc(offsetof<VectorIndex>());
    if (block == 0) return 0;
    const vectors = VectorStore.create(metric, dimensions);
    if (vectors != 0) {
      const index = changetype<VectorIndex>(block);
      index.store = changetype<VectorStore>(vectors);
      index.graphBlock = algorithm == VECTOR_HNSW ? Graph.create(index.store, m, efConstruction) : 0;
      if (algorithm != VECTOR_HNSW || index.hasGraph()) return block;
      free(vectors);
    }
    free(block);
    return 0;
  }

  /**
   * Replaces a document's vectors with the `count` vectors at `vectors`, which the call may overwrite. A vector that
   * keeps its value and position keeps its links. Returns false if out of memory, and the document then has none.
   */
  set(doc: u32, vectors: usize, count: u32): bool {
    const kept = this.truncate(doc, count);
    if (count > kept && !this.reserve(doc, count - kept)) {
      this.remove(doc);
      return false;
    }
    const bytes = this.store.vectorBytes;
    let node = this.store.firstNode(doc);
    for (let i: u32 = 0; i < count; i++, node = this.store.owner(node).next) {
      const vector = vectors + i * bytes;
      prepareVector(this.store.metric, vector, bytes);
      if (i >= kept) node = this.store.add(doc);
      else if (equal(this.store.vector(node), vector, bytes)) continue;
      else if (this.hasGraph()) removeNode(this.graph(), node);
      memory.copy(this.store.vector(node), vector, bytes);
      if (this.hasGraph()) insertNode(this.graph(), node, count);
    }
    return true;
  }

  /** Makes room for `count` further vectors of a document. Returns false if out of memory. */
  reserve(doc: u32, count: u32): bool {
    return this.store.reserve(doc, count) && (!this.hasGraph() || this.graph().reserve(this.count() + count));
  }

  /** Removes a document's vectors, if it has any. Never fails. */
  remove(doc: u32): void {
    this.truncate(doc, 0);
  }

  /** Returns the number of vectors. */
  @inline count(): u32 {
    return this.store.count;
  }

  /** Converts a query vector, in place, to the form that `distance` and `search` expect. */
  prepareQuery(query: usize): void {
    prepareVector(this.store.metric, query, this.store.vectorBytes);
  }

  /** Returns the distance to the document's nearest vector, or NaN if it has none. */
  distance(doc: u32, query: usize): f32 {
    const first = this.store.firstNode(doc);
    return first == NO_NODE ? NaN : this.store.leastDistance(query, first);
  }

  /** Returns the work of `distance`. */
  stepsOf(doc: u32): u32 {
    return this.store.steps(this.store.countOf(doc));
  }

  /**
   * Offers at least `ef` near documents, or all accepted ones if there are fewer: each once, in no order. The
   * callbacks may call only `stepsOf` and `distance`. Returns a status (query.ts).
   */
  search(query: usize, ef: u32, accepts: Accepts, offer: Offer, spend: Spend): i32 {
    if (!this.hasGraph()) return scanStore(this.store, query, accepts, offer, spend);
    return searchGraph(this.graph(), query, ef, accepts, offer, spend);
  }

  /** Frees a part of the index, which is then unusable. Returns true once everything is freed, this record too. */
  release(budget: u32): bool {
    const vectors = this.store;
    const steps = this.hasGraph()
      ? <u32>min<u64>(vectors.count, <u64>max(budget, 1) * NODES_PER_UNIT)
      : vectors.count;
    const left = vectors.count - steps;
    if (this.hasGraph()) for (let node = left; node < vectors.count; node++) this.graph().freeLevels(node);
    vectors.count = left;
    if (left != 0) return false;
    // Shrinking a column that keeps rows may allocate, which a release must not do.
    this.shrink();
    if (this.hasGraph()) free(this.graphBlock);
    free(changetype<usize>(vectors));
    free(changetype<usize>(this));
    return true;
  }

  /** Defragments all blocks but this record, within the `DefragBudget`. Returns the next cursor, or RELOCATED. */
  relocate(cursor: u32): u32 {
    if (cursor == 0) this.relocateRecords();
    if (!this.hasGraph()) return RELOCATED;
    for (let node = cursor; node < this.count();) {
      const vertex = this.graph().vertex(node++);
      if (vertex.upperLinks != 0) vertex.upperLinks = relocate(vertex.upperLinks);
      if (node % NODES_PER_UNIT == 0 && --DefragBudget.left <= 0) return node;
    }
    return RELOCATED;
  }

  bytes(): f64 {
    return this.store.bytes() + (this.hasGraph() ? this.graph().bytes() : 0);
  }

  @inline hasGraph(): bool {
    return this.graphBlock != 0;
  }

  @inline graph(): Graph {
    return changetype<Graph>(this.graphBlock);
  }

  /** Removes a document's vectors after the first `maxCount`. Returns the number that remain. */
  private truncate(doc: u32, maxCount: u32): u32 {
    let count = this.store.countOf(doc);
    for (; count > maxCount; count--) {
      const node = this.store.owner(this.store.firstNode(doc)).previous;
      if (this.hasGraph()) {
        removeNode(this.graph(), node);
        if (node != this.count() - 1) this.graph().renumber(this.count() - 1, node);
      }
      this.store.remove(node);
    }
    this.shrink();
    return count;
  }

  private shrink(): void {
    this.store.shrink();
    if (this.hasGraph()) this.graph().shrink();
  }

  private relocateRecords(): void {
    this.store = changetype<VectorStore>(relocate(changetype<usize>(this.store)));
    this.store.relocateColumns();
    if (!this.hasGraph()) return;
    this.graphBlock = relocate(this.graphBlock);
    this.graph().store = this.store;
    this.graph().relocateColumns();
  }
}
