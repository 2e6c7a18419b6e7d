// SRANDMEMBER: returns random members without removing them.
import {
  REFUSED_COUNT_RANGE,
  REFUSED_NOT_INTEGER,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_SYNTAX,
  REFUSED_WRONG_TYPE,
} from "../status";
import { Args } from "../wire/args";
import { lookupRead } from "../keyspace/expiry";
import { parse, parsedInteger } from "../base/integers";
import { MAX_LINE_BYTES, Reply, replyArray, replyNull } from "../wire/reply";
import { Sample } from "../heap/sample";
import { beginDraws, drawSample, drawToken, memberOfToken, tokenAt } from "./draw";
import { replyMember } from "./member";
import { SetValue } from "./value";
import { SetWalk, replyMembers } from "./walk";
import { isSet } from "./sets";

/** Minimum number of bytes that a member takes in a reply. */
const MIN_MEMBER_REPLY_BYTES: i64 = 6;
/** Upper bound on the size of a reply: the 4 GiB of WebAssembly memory. */
const REPLY_LIMIT: i64 = 1 << 32;

/** SRANDMEMBER key [count] */
export function srandmember(): i32 {
  if (Args.count() > 3) return REFUSED_SYNTAX;
  if (Args.count() == 3 && !parse(Args.ptr(2), Args.length(2))) return REFUSED_NOT_INTEGER;
  const count = parsedInteger;
  if (Args.count() == 3 && count == i64.MIN_VALUE) return REFUSED_COUNT_RANGE;
  const set = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (set != 0 && !isSet(set)) return REFUSED_WRONG_TYPE;
  const start = Reply.written();
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  let done = true;
  if (Args.count() == 2) {
    if (set == 0) replyNull();
    else done = replyRandom(set, 1);
  } else if (set == 0 || count == 0) {
    replyArray(0);
  } else {
    done = count < 0 ? replyRepeated(set, -count) : replyDistinct(set, count);
  }
  if (done) return 0;
  Reply.truncate(start);
  return REFUSED_OUT_OF_MEMORY;
}

/** Replies with `count` random members, which may repeat. */
function replyRepeated(set: usize, count: i64): bool {
  if (count > REPLY_LIMIT / MIN_MEMBER_REPLY_BYTES) return false;
  replyArray(<u32>count);
  return replyRandom(set, <u32>count);
}

function replyRandom(set: usize, count: u32): bool {
  beginDraws(set, count);
  for (let i: u32 = 0; i < count; i++) {
    memberOfToken(set, drawToken(set));
    if (!replyMember()) return false;
  }
  return true;
}

/** Replies with `count` distinct members, or with all members if the set has fewer. */
function replyDistinct(set: usize, count: i64): bool {
  const all = SetValue.count(set);
  const size = <u32>min(count, <i64>all);
  replyArray(size);
  if (size == all) return replyMembers(set);
  // Randomly select either the members to return or the members to leave out, whichever are fewer.
  const rest = all - size;
  if (!drawSample(set, min(size, rest))) return false;
  const done = size <= rest ? replySample(set) : replyOthers(set);
  Sample.end();
  return done;
}

function replySample(set: usize): bool {
  for (let i: u32 = 0; i < Sample.count(); i++) {
    memberOfToken(set, Sample.at(i));
    if (!replyMember()) return false;
  }
  return true;
}

function replyOthers(set: usize): bool {
  for (let position = SetWalk.first(set); position != 0; position = SetWalk.next(set, position)) {
    if (!Sample.has(tokenAt(set, position)) && !replyMember()) return false;
  }
  return true;
}
