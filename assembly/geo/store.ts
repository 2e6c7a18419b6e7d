// Stores the matches of a geospatial search in a sorted set.
import { RECORDED, REFUSED_OUT_OF_MEMORY } from "../abi";
import { renderDouble } from "../base/doubletext";
import { Args } from "../wire/args";
import { RECORD_HEAD, Record } from "../wire/record";
import { Result, addResult, storeResult } from "../zset/result";
import { cellLength, cellMember, readCell, seekCell } from "../zset/zset";
import { Points } from "./points";
import { POLYGON, Shape } from "./shape";

const SCORE_BYTES: u32 = 32;
const SCORE: usize = memory.data(SCORE_BYTES);
const MEMBERS_PER_RECORD: u32 = 1024;

/**
 * Stores the first `count` points in the key at argument `target`, and replies with their number. Only Valkey
 * can repeat a polygon search, so the result of such a search is propagated as DEL and ZADD.
 */
export function storePoints(count: u32, target: u32, isDistanceStored: bool, event: u32): i32 {
  const isRecorded = Shape.kind == POLYGON;
  if (isRecorded) {
    Record.begin();
    if (!recordCommand("DEL", target, 0)) return REFUSED_OUT_OF_MEMORY;
  }
  Result.begin();
  for (let i: u32 = 0; i < count; i++) {
    seekCell(Points.rank(i));
    readCell();
    const score = isDistanceStored ? Points.distance(i) / Shape.unit : Points.score(i);
    const hasRoom = !isRecorded || recordMember(target, i, count, score);
    if (hasRoom && addResult(cellMember, cellLength, score)) continue;
    Result.drop();
    return REFUSED_OUT_OF_MEMORY;
  }
  const changes = storeResult(event, target);
  if (changes <= 0) return changes;
  // Each stored member counts as one change.
  return max(changes, <i32>count) + (isRecorded ? RECORDED : 0);
}

/** Records the current member, which is number `index` of `count`. Returns false if out of memory. */
function recordMember(target: u32, index: u32, count: u32, score: f64): bool {
  const isFirst = index % MEMBERS_PER_RECORD == 0;
  if (isFirst && !recordCommand("ZADD", target, min(count - index, MEMBERS_PER_RECORD) * 2)) return false;
  if (!Record.reserve(RECORD_HEAD * 2 + SCORE_BYTES + cellLength)) return false;
  Record.bytes(SCORE, renderDouble(score, SCORE));
  Record.bytes(cellMember, cellLength);
  return true;
}

/** Starts a command that has `more` arguments after its key. Returns false if out of memory. */
function recordCommand(name: string, key: u32, more: u32): bool {
  if (!Record.reserve(RECORD_HEAD * 3 + Args.length(key))) return false;
  Record.request(2 + more);
  Record.text(name);
  Record.bytes(Args.ptr(key), Args.length(key));
  return true;
}
