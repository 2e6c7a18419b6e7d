// A search index in the engine's memory (assembly/search/). It stores the documents that it is given, and knows
// nothing of the keyspace. Keys are byte strings.
import * as abi from "../../../assembly/abi.ts";
import { OUT_OF_MEMORY } from "../../resp/errors.ts";
import type { Memory } from "../memory.ts";
import { Corpora, type Corpus, EMPTY_CORPUS } from "./corpora.ts";
import { encodeDocument } from "./document.ts";
import { SEARCH_TIMED_OUT, TOO_MANY_EXPANSIONS } from "./errors.ts";
import { type HitView, readHits, resultText, visitHits } from "./hits.ts";
import { Input } from "./input.ts";
import type {
  EngineIndexStats,
  FieldLayout,
  Filter,
  Hits,
  IndexedDocument,
  Query,
  Revision,
  Scan,
  Statistics,
  Visibility,
} from "./model.ts";
import { hasScores, usesStatistics } from "./model.ts";
import { encodeQuery, type QueryContext } from "./query.ts";

const NO_ID = -1;
const MAX_U32 = 0xffff_ffff;

const ALGORITHMS = { FLAT: abi.VECTOR_FLAT, HNSW: abi.VECTOR_HNSW };
const METRICS = { L2: abi.VECTOR_L2, IP: abi.VECTOR_IP, COSINE: abi.VECTOR_COSINE };

const NO_CONTENT: IndexedDocument = { terms: new Map(), length: 0, score: 0, values: [], sortValues: [] };

export const COUNT_ALL: Query = {
  filter: { kind: "all" },
  nearest: undefined,
  order: { by: "score" },
  offset: 0,
  limit: 0,
  needsScores: false,
};

const u32 = (value: number): number => Math.min(value, MAX_U32);

/** Slots whose documents affect no result and no score. */
export interface Hidden {
  readonly bitmap: Uint8Array;
  hasKey(key: string): boolean;
}

export class EngineIndex {
  #handle: number;
  readonly #corpora = new Corpora();
  #hidden: Hidden | undefined;

  /** Throws OUT_OF_MEMORY. */
  constructor(
    private readonly memory: Memory,
    private readonly layouts: readonly FieldLayout[],
  ) {
    this.#handle = memory.wasm.searchCreate(layouts.length);
    if (this.#handle === NO_ID) throw OUT_OF_MEMORY;
    if (layouts.every((layout, field) => this.#addField(layout, field))) return;
    while (!this.release(MAX_U32));
    throw OUT_OF_MEMORY;
  }

  /**
   * Adds or replaces a document. Only the parts that have changed are indexed again.
   * @param recheckAtMs the time after which `dueKeys` returns the key, or 0 for never
   * @returns false if out of memory. The index then lacks the key.
   */
  put(key: string, document: IndexedDocument, recheckAtMs: number): boolean {
    const { memory, layouts } = this;
    const input = new Input();
    const { recordBytes, vectorsAt, patchAt } = encodeDocument(input, memory, layouts, document, recheckAtMs);
    const keyAt = input.length;
    input.text(key);
    if (!input.send(memory)) {
      this.remove(key);
      return false;
    }
    const isSearchable = document === NO_CONTENT ? 0 : 1;
    const before = this.#trackedCorpus(key);
    const isStored = memory.wasm.searchPut(
      this.#handle,
      recordBytes,
      vectorsAt,
      patchAt,
      keyAt,
      isSearchable,
      document.length,
      document.score,
      document.revision?.usage ?? MAX_U32,
    );
    if (before !== undefined) this.#corpora.record(key, before, this.#trackedCorpus(key)!);
    return isStored !== 0;
  }

  /** Returns undefined if a patch cannot change the key's document. */
  revisionOf(key: string): (Revision & { readonly recheckAtMs: number }) | undefined {
    const { memory } = this;
    const doc = this.#find(key);
    const usage = doc === NO_ID ? MAX_U32 : memory.wasm.searchRevision(this.#handle, doc);
    if (usage === MAX_U32) return undefined;
    const { ptr, length } = memory.result();
    const fingerprints: number[] = [];
    for (let at = ptr; at < ptr + length; at += 8) fingerprints.push(memory.unaligned.getFloat64(at, true));
    return { fingerprints, usage, recheckAtMs: memory.getF64(abi.STATE_RESULT_NUMBER) };
  }

  /** Like `put`, for a key that no query sees. The index keeps it only for its recheck. */
  putExcluded(key: string, recheckAtMs: number): boolean {
    return this.put(key, NO_CONTENT, recheckAtMs);
  }

  /** Never fails. Does nothing if the index lacks the key. */
  remove(key: string): void {
    const { wasm } = this.memory;
    const doc = this.#find(key);
    if (doc === NO_ID) return;
    const before = this.#trackedCorpus(key);
    wasm.searchRemove(this.#handle, doc);
    if (before !== undefined) this.#corpora.record(key, before, this.#trackedCorpus(key)!);
  }

  /** Call whenever the hidden slots change. */
  hide(hidden: Hidden | undefined): void {
    this.#hidden = hidden;
    this.#corpora.clear();
  }

  /** Returns the figures of the whole index, or undefined if no change of the key needs to be recorded. */
  #trackedCorpus(key: string): Corpus | undefined {
    return this.#corpora.isEmpty || this.#hidden?.hasKey(key) === true ? undefined : this.#wholeCorpus();
  }

  #wholeCorpus(): Corpus {
    const { wasm } = this.memory;
    return {
      documents: wasm.searchDocumentCount(this.#handle),
      length: wasm.searchTotalLength(this.#handle),
    };
  }

  /** Returns the keys whose recheck time is before `nowMs`, earliest first. They stay due until they are put or removed. */
  dueKeys(nowMs: number, limit: number): string[] {
    const keys: string[] = [];
    while (keys.length < limit) {
      const doc = this.memory.wasm.searchDue(this.#handle, keys.length, nowMs);
      if (doc === NO_ID) break;
      keys.push(this.#keyOf(doc));
    }
    return keys;
  }

  /**
   * Removes up to `budget` documents of the slots in a bitmap.
   * @param cursor 0, or the result of the previous step
   * @returns the next cursor, or 0 when done
   */
  removeSlots(slots: Uint8Array, cursor: number, budget: number): number {
    const input = new Input();
    input.bytes(slots);
    input.send(this.memory); // a bitmap fits in the engine's static memory
    const hidden = this.#hidden?.bitmap;
    if (hidden === undefined || slots.some((bits, i) => (bits & ~hidden[i]!) !== 0)) this.#corpora.clear();
    return this.memory.wasm.searchRemoveSlots(this.#handle, cursor, u32(budget));
  }

  /**
   * Throws OUT_OF_MEMORY or one of errors.ts.
   * @param isOverdue polled about once per millisecond of work. It must not throw or call the engine.
   */
  search(query: Query, visibility: Visibility, isOverdue: () => boolean): Hits {
    const read = (total: number): Hits => ({ total, hits: readHits(this.memory, query, isOverdue) });
    return this.#run(query, visibility, this.#contextOf(query, visibility, isOverdue), isOverdue, read);
  }

  /** Like `search`, but calls `visit` for each hit. `visit` may throw and may read keys, but must change nothing. */
  scan(query: Scan, visibility: Visibility, isOverdue: () => boolean, visit: (hit: HitView) => void): void {
    const context = this.#contextOf(query, visibility, isOverdue);
    visitHits(this.memory, visit, (finish) => this.#run(query, visibility, context, isOverdue, finish));
  }

  /** Like `scan`, for the distinct tags that the visible documents have in a field, in byte order. */
  visitTags(
    field: number,
    visibility: Visibility,
    isOverdue: () => boolean,
    visit: (tag: string) => void,
  ): void {
    const { memory } = this;
    const query: Scan = {
      ...COUNT_ALL,
      filter: { kind: "tag", field, pattern: { kind: "prefix", text: "" } },
    };
    const read = (): void => {
      const { ptr, length } = memory.result();
      for (let at = ptr; at < ptr + length; at += 4) {
        memory.wasm.searchReadKey(memory.unaligned.getUint32(at, true));
        visit(resultText(memory).slice(abi.SEARCH_RANGE_BYTES));
      }
    };
    const context = { permitted: EMPTY_CORPUS, hiddenSlots: this.#invisibleSlots(visibility) };
    this.#run(query, visibility, context, isOverdue, read, "searchTags");
  }

  #invisibleSlots({ slots }: Visibility): Uint8Array | undefined {
    const hidden = this.#hidden?.bitmap;
    return slots?.map((bits, i) => ~bits | (hidden?.[i] ?? 0)) ?? hidden;
  }

  /**
   * Counts the visible documents, and those with each term of a filter. With `slots`, it tests every document.
   * @param filter must have no ranges, circles or vectors
   */
  statistics(filter: Filter, visibility: Visibility, isOverdue: () => boolean): Statistics {
    const permitted = this.#corpusOf(visibility, isOverdue);
    const context = { permitted, hiddenSlots: this.#invisibleSlots(visibility) };
    const read = (): Uint32Array => {
      const { ptr, length } = this.memory.result();
      return new Uint32Array(this.memory.bytes.slice(ptr, ptr + length).buffer);
    };
    const query = { ...COUNT_ALL, filter };
    return {
      ...permitted,
      terms: this.#run(query, visibility, context, isOverdue, read, "searchTermCounts"),
    };
  }

  #run<T>(
    query: Scan,
    visibility: Visibility,
    context: QueryContext,
    isOverdue: () => boolean,
    read: (total: number) => T,
    call: "searchRun" | "searchTags" | "searchTermCounts" = "searchRun",
  ): T {
    const { memory } = this;
    const input = new Input();
    encodeQuery(input, this.layouts, query, visibility, context, (key) => this.#find(key));
    if (!input.send(memory)) throw OUT_OF_MEMORY;
    memory.isSearchOverdue = isOverdue;
    try {
      const total = memory.wasm[call](this.#handle);
      if (total === abi.SEARCH_NO_MEMORY) throw OUT_OF_MEMORY;
      if (total === abi.SEARCH_OVERDUE) throw SEARCH_TIMED_OUT;
      if (total === abi.SEARCH_TOO_MANY_TERMS) throw TOO_MANY_EXPANSIONS;
      return read(total);
    } finally {
      memory.isSearchOverdue = undefined;
      memory.wasm.searchEnd();
    }
  }

  /** Like the statistics of the whole index, those of the permitted keys include all slots that are not hidden. */
  #contextOf(query: Scan, { keyPatterns }: Visibility, isOverdue: () => boolean): QueryContext {
    const isNeeded = hasScores(query) && usesStatistics(query.scorer) && query.statistics === undefined;
    const permitted = isNeeded ? this.#corpusOf({ slots: undefined, keyPatterns }, isOverdue) : EMPTY_CORPUS;
    return { permitted, hiddenSlots: this.#hidden?.bitmap };
  }

  #corpusOf(visibility: Visibility, isOverdue: () => boolean): Corpus {
    const { slots, keyPatterns } = visibility;
    const measure = (): Corpus => ({
      documents: this.search(COUNT_ALL, visibility, isOverdue).total,
      length: this.memory.wasm.searchResultLength(),
    });
    if (slots !== undefined) return measure();
    if ((keyPatterns ?? this.#hidden) === undefined) return this.#wholeCorpus();
    return this.#corpora.of(keyPatterns ?? ["*"], measure);
  }

  stats(): EngineIndexStats {
    const { memory } = this;
    const stats = memory.wasm.searchStats(this.#handle) >>> 0;
    const figure = (index: number): number => memory.getF64(stats + 8 * index);
    return {
      documents: figure(0),
      documentIds: figure(1),
      terms: figure(2),
      records: figure(3),
      postingBytes: figure(4),
      documentBytes: figure(5),
      totalBytes: figure(6),
      vectorBytes: this.layouts.map(({ type }, field) =>
        type === "VECTOR" ? memory.wasm.searchFieldBytes(this.#handle, field) : 0,
      ),
    };
  }

  /** Frees about `budget` blocks, and returns true once the index is gone. No other method may be called from now on. */
  release(budget: number): boolean {
    if (
      this.#handle !== NO_ID &&
      this.memory.wasm.searchRelease(this.#handle, u32(Math.max(budget, 1))) !== 0
    )
      this.#handle = NO_ID;
    return this.#handle === NO_ID;
  }

  /** Returns false if out of memory. */
  #addField(layout: FieldLayout, field: number): boolean {
    if (layout.type !== "VECTOR") return true;
    const { algorithm, metric, dimensions, m, efConstruction } = layout;
    const options = [
      ALGORITHMS[algorithm],
      METRICS[metric],
      dimensions,
      u32(m),
      u32(efConstruction),
    ] as const;
    return this.memory.wasm.searchAddVectors(this.#handle, field, ...options) !== 0;
  }

  #keyOf(doc: number): string {
    this.memory.wasm.searchKeyOf(this.#handle, doc);
    return resultText(this.memory);
  }

  #find(key: string): number {
    const input = new Input();
    input.text(key);
    return input.send(this.memory) ? this.memory.wasm.searchFind(this.#handle) : this.#scanFor(key);
  }

  /** Finds a long key when there is no memory to pass it to the engine. */
  #scanFor(key: string): number {
    let doc = NO_ID;
    do doc = this.memory.wasm.searchFindByLength(this.#handle, doc + 1, key.length);
    while (doc !== NO_ID && this.#keyOf(doc) !== key);
    return doc;
  }
}
