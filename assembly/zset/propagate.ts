// Rewrites the sorted set writes that some replicas would reject: those with an option that only Redis 8 or only
// Valkey has, and those with a number that Valkey cannot parse. A function that returns false is out of memory.
import { RECORDED, REFUSED_OUT_OF_MEMORY } from "../status";
import { parseDouble, parsedDouble } from "../base/double";
import { renderDouble } from "../base/doubletext";
import { Args } from "../wire/args";
import { RECORD_HEAD, Record } from "../wire/record";
import { Result, storeResult } from "./result";
import { Zset, cellLength, cellMember, cellScore, nextCell, readCell, seekCell } from "./zset";

const SCORE_BYTES: u32 = 32;
const SCORE: usize = memory.data(SCORE_BYTES);
const MEMBERS_PER_RECORD: u32 = 1024;

/** Like `storeResult`. If `isRewritten` is true, the result is propagated as DEL and ZADD. */
export function storeAndPropagate(event: u32, keyAt: u32, isRewritten: bool): i32 {
  if (isRewritten && !recordResult(keyAt)) {
    Result.drop();
    return REFUSED_OUT_OF_MEMORY;
  }
  const changes = storeResult(event, keyAt);
  return isRewritten && changes > 0 ? changes | RECORDED : changes;
}

function recordResult(keyAt: u32): bool {
  Record.begin();
  if (!recordCommand("DEL", keyAt, 0)) return false;
  const count = Result.count();
  Zset.openRecord(Result.record());
  for (let i: u32 = 0; i < count; i++) {
    const isFirst = i % MEMBERS_PER_RECORD == 0;
    if (isFirst && !recordCommand("ZADD", keyAt, min(count - i, MEMBERS_PER_RECORD) * 2)) return false;
    if (i == 0) seekCell(0);
    else nextCell();
    readCell();
    if (!recordScore(cellScore) || !recordBytes(cellMember, cellLength)) return false;
  }
  return true;
}

/** Records a ZADD or ZINCRBY request with decimal scores. The first score is argument `first`. */
export function recordDecimalScores(first: u32): bool {
  Record.begin();
  if (!Record.reserve(RECORD_HEAD)) return false;
  Record.request(Args.count());
  for (let i: u32 = 0; i < Args.count(); i++) {
    const isScore = i >= first && (i - first) % 2 == 0 && parseDouble(Args.ptr(i), Args.length(i));
    if (!(isScore ? recordScore(parsedDouble) : recordBytes(Args.ptr(i), Args.length(i)))) return false;
  }
  return true;
}

export function recordRemovedRanks(from: u32, count: u32): bool {
  Record.begin();
  if (!recordCommand("ZREMRANGEBYRANK", 1, 2) || !Record.reserve(RECORD_HEAD * 2)) return false;
  Record.integer(from);
  Record.integer(from + count - 1);
  return true;
}

/** Starts a command that has `more` arguments after its key. */
function recordCommand(name: string, keyAt: u32, more: u32): bool {
  if (!Record.reserve(RECORD_HEAD * 2 + name.length)) return false;
  Record.request(2 + more);
  Record.text(name);
  return recordBytes(Args.ptr(keyAt), Args.length(keyAt));
}

function recordScore(score: f64): bool {
  return recordBytes(SCORE, renderDouble(score, SCORE));
}

function recordBytes(ptr: usize, length: u32): bool {
  if (!Record.reserve(RECORD_HEAD + length)) return false;
  Record.bytes(ptr, length);
  return true;
}
