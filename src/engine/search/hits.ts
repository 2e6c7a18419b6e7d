// Reads the hits of a query from the engine. assembly/search/query/ranking.ts describes a hit.
import { SEARCH_TEXT_FLAG } from "../../../assembly/abi.ts";
import { byteText } from "../../resp/byte-text.ts";
import type { Memory } from "../memory.ts";
import type { Hit, Query, SortValue } from "./model.ts";

const HIT_BYTES = 32;
const SCORE = 8;
const ITEM = 16;
const TEXT = 20;
const DISTANCE = 24;

/** Returns the engine's result as a byte string. */
export function resultText(memory: Memory): string {
  const { ptr, length } = memory.result();
  return byteText(memory.bytes, ptr, ptr + length);
}

/** Returns the page of the query that has just run. */
export function readHits(memory: Memory, { offset, order }: Query): Hit[] {
  const { ptr, length } = memory.result();
  const view = memory.unaligned;
  const hits: Hit[] = [];
  for (let at = ptr + offset * HIT_BYTES; at < ptr + length; at += HIT_BYTES) {
    const distance = view.getFloat32(at + DISTANCE, true);
    memory.wasm.searchReadKey(view.getUint32(at + ITEM, true));
    hits.push({
      key: resultText(memory),
      score: view.getFloat64(at + SCORE, true),
      distance: Number.isNaN(distance) ? undefined : distance,
      sortValue: order.by === "field" ? readSortValue(memory, at) : undefined,
    });
  }
  return hits;
}

function readSortValue({ unaligned: view, bytes }: Memory, hit: number): SortValue | undefined {
  const text = view.getUint32(hit + TEXT, true);
  if (text !== 0) return byteText(bytes, text + 4, text + 4 + view.getUint32(text, true) - SEARCH_TEXT_FLAG);
  const rank = view.getFloat64(hit, true);
  return Number.isNaN(rank) ? undefined : rank;
}
