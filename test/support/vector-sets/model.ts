// A vector set of clustered vectors. It generates the writes, and measures a server's recall against an exact search.
import type { Random } from "../random.ts";
import type { Argument, Plain } from "../resp.ts";
import { clustered, exactDistance } from "../search/vectors.ts";

export interface Requester {
  must(...request: Argument[]): Promise<Plain>;
}

export interface Variant {
  /** Also the key. */
  readonly name: string;
  readonly options: readonly Argument[];
  readonly reduced?: number;
  readonly hasAttributes?: true;
}

export const VARIANTS: readonly Variant[] = [
  { name: "int8", options: [], hasAttributes: true },
  { name: "float", options: ["NOQUANT"], hasAttributes: true },
  { name: "binary", options: ["BIN"], hasAttributes: true },
  { name: "sparse", options: ["NOQUANT", "M", 6] },
  { name: "reduced", options: ["Q8"], reduced: 24, hasAttributes: true },
  { name: "reduced-binary", options: ["BIN"], reduced: 40 },
];

const DIMENSIONS = 72;
const NEIGHBOURS = 10;
const QUERIES = 40;
/** The attribute `group` has this many values. One element in as many has no attributes. */
const GROUPS = 20;
const TIE = 1e-6;

interface Entry {
  readonly vector: Float32Array;
  readonly group: number | undefined;
}

const bytesOf = (vector: Float32Array): Buffer => Buffer.from(vector.buffer);

export class ModelSet {
  readonly key: string;
  readonly #entries = new Map<string, Entry>();
  readonly #draw: () => Float32Array;
  readonly #queries: readonly Float32Array[];
  #nextId = 0;

  constructor(
    private readonly random: Random,
    private readonly variant: Variant,
  ) {
    this.key = variant.name;
    this.#draw = clustered(random, { dimensions: DIMENSIONS, count: 8, spread: 1 });
    this.#queries = Array.from({ length: QUERIES }, this.#draw);
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Like the other writes, changes the model, and returns the requests that change a server in the same way. */
  add(count: number): Argument[][] {
    return Array.from({ length: count }, () => {
      const group = this.#nextId % (GROUPS + 1);
      const hasGroup = this.variant.hasAttributes && group < GROUPS;
      return this.#write(`e${this.#nextId++}`, hasGroup ? group : undefined);
    });
  }

  /** Gives existing elements new vectors. */
  update(count: number): Argument[][] {
    return this.#choose(count).map((element) => this.#write(element, this.#entries.get(element)!.group));
  }

  regroup(count: number): Argument[][] {
    return this.#choose(count).map((element) => {
      const group = this.random.below(GROUPS);
      this.#entries.set(element, { ...this.#entries.get(element)!, group });
      return ["VSETATTR", this.key, element, JSON.stringify({ group })];
    });
  }

  remove(count: number): Argument[][] {
    return this.#choose(count).map((element) => {
      this.#entries.delete(element);
      return ["VREM", this.key, element];
    });
  }

  /**
   * Returns the share of the results that are among the nearest of the original vectors, so quantization lowers it.
   * Rejects if a result is not allowed.
   * @param groups selects the elements whose group is below this number
   */
  async recall(server: Requester, options: readonly Argument[] = [], groups?: number): Promise<number> {
    const allowed = new Map(
      [...this.#entries].filter(([, { group }]) => groups === undefined || group! < groups),
    );
    const filter = groups === undefined ? [] : ["FILTER", `.group < ${groups}`];
    let hits = 0;
    for (const query of this.#queries) {
      const distanceOf = ({ vector }: Entry): number => exactDistance("COSINE", query, vector);
      const limit = Float64Array.from(allowed.values(), distanceOf).toSorted()[NEIGHBOURS - 1]!;
      for (const element of new Set(await this.#search(server, query, [...options, ...filter]))) {
        if (!allowed.has(element))
          throw new Error(`VSIM ${this.key} ${filter.join(" ")} returned ${element}`);
        if (distanceOf(allowed.get(element)!) <= limit) hits++;
      }
    }
    return hits / (QUERIES * NEIGHBOURS);
  }

  /** Returns the recall against the server's own VSIM … TRUTH, so only the graph lowers it. */
  async graphRecall(server: Requester, options: readonly Argument[] = []): Promise<number> {
    const scoresOf = async (query: Float32Array, ...more: Argument[]): Promise<number[]> =>
      (await this.#search(server, query, ["WITHSCORES", ...options, ...more]))
        .filter((_, i) => i % 2 === 1)
        .map(Number);
    let hits = 0;
    for (const query of this.#queries) {
      const [found, exact] = await Promise.all([scoresOf(query), scoresOf(query, "TRUTH")]);
      hits += found.filter((score) => score >= exact.at(-1)! - TIE).length;
    }
    return hits / (QUERIES * NEIGHBOURS);
  }

  async #search(server: Requester, query: Float32Array, options: readonly Argument[]): Promise<string[]> {
    return (await server.must(
      "VSIM",
      this.key,
      "FP32",
      bytesOf(query),
      "COUNT",
      NEIGHBOURS,
      ...options,
    )) as string[];
  }

  #choose(count: number): string[] {
    return this.random.shuffle([...this.#entries.keys()]).slice(0, count);
  }

  #write(element: string, group: number | undefined): Argument[] {
    const { reduced, options } = this.variant;
    const vector = this.#draw();
    this.#entries.set(element, { vector, group });
    return [
      "VADD",
      this.key,
      ...(reduced === undefined ? [] : ["REDUCE", reduced]),
      "FP32",
      bytesOf(vector),
      element,
      ...options,
      ...(group === undefined ? [] : ["SETATTR", JSON.stringify({ group })]),
    ];
  }
}
