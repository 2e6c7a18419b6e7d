// Reads the hits of a query from the engine. assembly/search/query/ranking.ts describes a hit.
import { SEARCH_TEXT_FLAG } from "../../../assembly/abi.ts";
import { byteText } from "../../base/byte-text.ts";
import type { Memory } from "../memory.ts";
import { MAX_RESULT_BYTES, RESULTS_TOO_LARGE, SEARCH_TIMED_OUT } from "./errors.ts";
import type { Hit, Query, SortValue } from "./model.ts";

const HIT_BYTES = 32;
const SCORE = 8;
const ITEM = 16;
const TEXT = 20;
const DISTANCE = 24;
const RECORD = 28;
const HITS_PER_POLL = 4096;
/** The size of the cache of sorted texts, and of the longest text in it. */
const CACHE_BITS = 12;
const MAX_CACHED_BYTES = 64;
const HASH_FACTOR = 0x9e3779b1;

/** Returns the engine's result as a byte string. */
export function resultText(memory: Memory): string {
  const { ptr, length } = memory.result();
  return byteText(memory.bytes, ptr, ptr + length);
}

/** Returns the page of the query that has just run. Throws RESULTS_TOO_LARGE or SEARCH_TIMED_OUT. */
export function readHits(memory: Memory, { offset, order }: Query, isOverdue: () => boolean): Hit[] {
  const { ptr, length } = memory.result();
  const view = memory.unaligned;
  const hits: Hit[] = [];
  let textBytes = 0;
  for (let at = ptr + offset * HIT_BYTES; at < ptr + length; at += HIT_BYTES) {
    const distance = view.getFloat32(at + DISTANCE, true);
    memory.wasm.searchReadKey(view.getUint32(at + ITEM, true));
    const key = resultText(memory);
    const sortValue = order.by === "field" ? readSortValue(memory, at) : undefined;
    textBytes += key.length + (typeof sortValue === "string" ? sortValue.length : 0);
    if (textBytes > MAX_RESULT_BYTES) throw RESULTS_TOO_LARGE;
    hits.push({
      key,
      score: view.getFloat64(at + SCORE, true),
      distance: Number.isNaN(distance) ? undefined : distance,
      sortValue,
    });
    if (hits.length % HITS_PER_POLL === 0 && isOverdue()) throw SEARCH_TIMED_OUT;
  }
  return hits;
}

function readSortValue({ unaligned: view, bytes }: Memory, hit: number): SortValue | undefined {
  const text = view.getUint32(hit + TEXT, true);
  if (text !== 0) return byteText(bytes, text + 4, text + 4 + view.getUint32(text, true) - SEARCH_TEXT_FLAG);
  const rank = view.getFloat64(hit, true);
  return Number.isNaN(rank) ? undefined : rank;
}

/** One hit in the engine's memory. It is valid only during its visit. */
export class HitView {
  at = 0;
  /** By their hash. A field often has few distinct values, and a comparison costs far less than a new string. */
  readonly #texts: ({ text: string; start: number; tail: number } | undefined)[] = [];

  constructor(private readonly memory: Memory) {}

  key(): string {
    this.memory.wasm.searchReadKey(this.memory.unaligned.getUint32(this.at + ITEM, true));
    return resultText(this.memory);
  }

  score(): number {
    return this.memory.unaligned.getFloat64(this.at + SCORE, true);
  }

  distance(): number | undefined {
    const distance = this.memory.unaligned.getFloat32(this.at + DISTANCE, true);
    return Number.isNaN(distance) ? undefined : distance;
  }

  sortValue(field: number): SortValue | undefined {
    const { unaligned: view, wasm } = this.memory;
    const value = wasm.searchSortValue(view.getUint32(this.at + RECORD, true), field) >>> 0;
    if (value === 0) return undefined;
    const length = view.getUint32(value, true) - SEARCH_TEXT_FLAG;
    return length < 0 ? view.getFloat64(value + 4, true) : this.#text(value + 4, length);
  }

  #text(start: number, length: number): string {
    const { bytes, unaligned: view } = this.memory;
    if (length > MAX_CACHED_BYTES) return byteText(bytes, start, start + length);
    // A record pads a text to whole words.
    const whole = length & ~3;
    const tail = whole === length ? 0 : view.getInt32(start + whole, true) << (8 * (whole + 4 - length));
    let hash = tail;
    for (let i = 0; i < whole; i += 4) hash = Math.imul(hash, HASH_FACTOR) ^ view.getInt32(start + i, true);
    const place = Math.imul(hash, HASH_FACTOR) >>> (32 - CACHE_BITS);
    const cached = this.#texts[place];
    let equal = 0;
    if (cached !== undefined && cached.tail === tail && cached.text.length === length) {
      while (
        equal < whole &&
        view.getInt32(cached.start + equal, true) === view.getInt32(start + equal, true)
      )
        equal += 4;
      if (equal === whole) return cached.text;
    }
    return (this.#texts[place] = { text: byteText(bytes, start, start + length), start, tail }).text;
  }
}

/**
 * Visits the hits of a query: the batches that the engine passes while it runs, and then its result.
 * @param run runs the query, and calls `finish` while its result is valid
 */
export function visitHits(
  memory: Memory,
  visit: (hit: HitView) => void,
  run: (finish: () => void) => void,
): void {
  const hit = new HitView(memory);
  const visitAll = (ptr: number, length: number): void => {
    for (hit.at = ptr; hit.at < ptr + length; hit.at += HIT_BYTES) visit(hit);
  };
  // An exception must not pass through the engine, which has yet to free the query's memory.
  const failures: unknown[] = [];
  memory.takeSearchHits = (ptr, length) => {
    try {
      visitAll(ptr, length);
    } catch (error) {
      failures.push(error);
    }
    return failures.length === 0;
  };
  try {
    run(() => visitAll(memory.result().ptr, memory.result().length));
  } catch (error) {
    throw failures[0] ?? error;
  } finally {
    memory.takeSearchHits = undefined;
  }
}
