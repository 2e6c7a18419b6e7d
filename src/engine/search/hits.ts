// Reads the hits of a query from the engine. assembly/search/query/ranking.ts describes a hit.
import { SEARCH_TEXT_FLAG } from "../../../assembly/abi.ts";
import { byteText } from "../../resp/byte-text.ts";
import type { Memory } from "../memory.ts";
import { MAX_RESULT_BYTES, RESULTS_TOO_LARGE, SEARCH_TIMED_OUT } from "./errors.ts";
import type { Hit, Query, SortValue } from "./model.ts";

const HIT_BYTES = 32;
const SCORE = 8;
const ITEM = 16;
const TEXT = 20;
const DISTANCE = 24;
const HITS_PER_POLL = 4096;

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
