// Writes members of the sorted set selected with `Zset.open` to the reply. With scores, RESP2 uses a flat
// array of alternating members and scores, and RESP3 uses an array of [member, score] pairs.
import { STATE_PROTOCOL } from "../abi";
import { REFUSED_OUT_OF_MEMORY } from "../status";
import { MAX_LINE_BYTES, Reply, replyArray, replyBulk, replyDouble } from "../wire/reply";
import {
  cellLength,
  cellMember,
  cellScore,
  nextCell,
  previousCell,
  readCell,
  readCellMember,
  seekCell,
} from "./zset";

/** Returns true if each member-score pair is an array of its own (RESP3). */
export function pairsAreNested(): bool {
  return load<u32>(STATE_PROTOCOL) == 3;
}

/** Replies with an array of `count` members, starting at rank `from`. Returns 0 or a REFUSED_ code. */
export function replyCells(from: u32, count: u32, isReverse: bool, withScores: bool): i32 {
  const start = Reply.written();
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const isNested = withScores && pairsAreNested();
  replyArray(withScores && !isNested ? count << 1 : count);
  if (replyElements(from, count, isReverse, withScores, isNested)) return 0;
  Reply.truncate(start);
  return REFUSED_OUT_OF_MEMORY;
}

/** Like `replyCells`, without the array header. Returns false if out of memory. */
export function replyElements(
  from: u32,
  count: u32,
  isReverse: bool,
  withScores: bool,
  isNested: bool,
): bool {
  if (count != 0) seekCell(from);
  for (let left = count; left > 0; left--) {
    if (!replyCell(withScores, isNested)) return false;
    if (left == 1) break;
    if (isReverse) previousCell();
    else nextCell();
  }
  return true;
}

/**
 * Replies with the member at the iteration cursor (`seekCell` in zset.ts). Returns false if out of memory.
 */
export function replyCell(withScores: bool, isNested: bool): bool {
  if (withScores) readCell();
  else readCellMember();
  if (!Reply.reserve(cellLength + 3 * MAX_LINE_BYTES)) return false;
  if (isNested) replyArray(2);
  replyBulk(cellMember, cellLength);
  if (withScores) replyDouble(cellScore);
  return true;
}
