// SINTER, SUNION, SDIFF, and their STORE and CARD variants. The algorithms are in algebra.ts.
import {
  ENCODING_INTSET,
  ENCODING_LISTPACK,
  ENCODING_RECORD,
  EVENT_DEL,
  EVENT_SDIFFSTORE,
  EVENT_SINTERSTORE,
  EVENT_SUNIONSTORE,
  STATE_DB,
  TYPE_SET,
} from "../abi";
import {
  REFUSED_NEGATIVE_LIMIT,
  REFUSED_NUMKEYS_NOT_POSITIVE,
  REFUSED_NUMKEYS_TOO_MANY,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_SYNTAX,
} from "../status";
import { placeIn } from "../keyspace/access";
import { Args, isWord } from "../wire/args";
import { NOT_OPEN, closeWithSet, openReply } from "../wire/deferred";
import { Events } from "../keyspace/events";
import { Overwrite } from "../keyspace/overwrites";
import { lookupWrite } from "../keyspace/expiry";
import { parse, parsedInteger } from "../base/integers";
import { dispose } from "../keyspace/lazyfree";
import { MAX_LINE_BYTES, Reply, replyInteger, replySet } from "../wire/reply";
import {
  INTO_NOTHING,
  INTO_REPLY,
  INTO_SET,
  foundMembers,
  intersect,
  isFirstSmall,
  subtractAll,
  subtractEach,
  unite,
} from "./algebra";
import { SetBuild } from "./build";
import { Sets, gatherSets } from "./gather";
import { SetValue } from "./value";
import { replyMembers } from "./walk";
import { find, removeFound } from "../keyspace/slottable";

/** SINTER key … */
export function sinter(): i32 {
  const refused = gatherSets(1, Args.count() - 1);
  if (refused < 0) return refused;
  return replyStreamed(Reply.written(), INTERSECTION);
}

/** SDIFF key … */
export function sdiff(): i32 {
  const refused = gatherSets(1, Args.count() - 1);
  if (refused < 0) return refused;
  return isFirstSmall() ? replyStreamed(Reply.written(), DIFFERENCE) : replyBuilt(DIFFERENCE);
}

/** SUNION key … */
export function sunion(): i32 {
  const refused = gatherSets(1, Args.count() - 1);
  return refused < 0 ? refused : replyBuilt(UNION);
}

/** SINTERSTORE destination key … */
export function sinterstore(): i32 {
  return storeBuilt(INTERSECTION, EVENT_SINTERSTORE);
}

/** SDIFFSTORE destination key … */
export function sdiffstore(): i32 {
  return storeBuilt(DIFFERENCE, EVENT_SDIFFSTORE);
}

/** SUNIONSTORE destination key … */
export function sunionstore(): i32 {
  return storeBuilt(UNION, EVENT_SUNIONSTORE);
}

const INTERSECTION: u32 = 0;
const UNION: u32 = 1;
const DIFFERENCE: u32 = 2;

/**
 * Writes result members directly to the reply, and fills in the reply's header once the number of members is
 * known.
 */
function replyStreamed(start: u32, operation: u32): i32 {
  const open = openReply();
  let done = open != NOT_OPEN;
  if (done) done = operation == INTERSECTION ? intersect(INTO_REPLY, 0) : subtractEach(INTO_REPLY);
  Sets.end();
  if (done) closeWithSet(open, foundMembers);
  else Reply.truncate(start);
  return done ? 0 : REFUSED_OUT_OF_MEMORY;
}

/**
 * Applies an operation to the input sets (`Sets`) and builds the result as a temporary set (`SetBuild`). If
 * out of memory, frees the partial result and returns false.
 * @param encoding the encoding in which the result starts
 */
function build(operation: u32, encoding: u32): bool {
  if (!SetBuild.begin(encoding)) return false;
  if (operation == INTERSECTION) return intersect(INTO_SET, 0) && SetBuild.preferIntset();
  if (operation == UNION) return unite();
  return isFirstSmall() ? subtractEach(INTO_SET) : subtractAll();
}

function replyBuilt(operation: u32): i32 {
  const start = Reply.written();
  const isBuilt = build(operation, ENCODING_RECORD);
  Sets.end();
  if (!isBuilt) return REFUSED_OUT_OF_MEMORY;
  let done = Reply.reserve(MAX_LINE_BYTES);
  if (done) {
    replySet(SetBuild.count());
    done = replyMembers(SetBuild.entry());
  }
  SetBuild.drop();
  if (done) return 0;
  Reply.truncate(start);
  return REFUSED_OUT_OF_MEMORY;
}

/** Returns the encoding in which Redis starts a stored result. It determines the order of a listpack. */
function storedEncoding(operation: u32): u32 {
  if (operation != INTERSECTION) return ENCODING_INTSET;
  const smallest = Sets.smallest();
  return smallest == 0 || SetValue.isIntset(smallest) ? ENCODING_INTSET : ENCODING_LISTPACK;
}

/** Stores the result of an operation under the key in argument 1. An empty result deletes that key. */
function storeBuilt(operation: u32, event: u32): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const refused = gatherSets(2, Args.count() - 2);
  if (refused < 0) return refused;
  const isBuilt = build(operation, storedEncoding(operation));
  Sets.end();
  if (!isBuilt) return REFUSED_OUT_OF_MEMORY;
  const size = SetBuild.count();
  if (size == 0) return storeEmpty();
  const key = Args.ptr(1);
  const length = Args.length(1);
  const entry = SetBuild.entry();
  // Look up the destination before overwriting it. If the old key has expired, the lookup deletes that key
  // and fires its `expired` event.
  const oldType = Overwrite.typeOf(lookupWrite(Args.slot(), key, length));
  if (!placeIn(load<u32>(STATE_DB), entry)) {
    dispose(entry);
    return REFUSED_OUT_OF_MEMORY;
  }
  Overwrite.report(oldType, TYPE_SET, key, length);
  Events.changed(event, key, length);
  replyInteger(size);
  return 1;
}

/**
 * Deletes the destination because the result is empty. The `del` event fires even if that key has already
 * expired.
 */
function storeEmpty(): i32 {
  const found = find(Args.slot(), Args.ptr(1), Args.length(1));
  if (found != 0) {
    removeFound(Args.slot());
    Events.changed(EVENT_DEL, Args.ptr(1), Args.length(1));
  }
  SetBuild.drop();
  replyInteger(0);
  return found == 0 ? 0 : 1;
}

/** SINTERCARD numkeys key … [LIMIT limit] */
export function sintercard(): i32 {
  return replyCardinality(INTERSECTION);
}

/** SDIFFCARD numkeys key … [LIMIT limit] */
export function sdiffcard(): i32 {
  return replyCardinality(DIFFERENCE);
}

/** SUNIONCARD numkeys key … [APPROX] [LIMIT limit]. The result is exact with APPROX too. */
export function sunioncard(): i32 {
  return replyCardinality(UNION);
}

function replyCardinality(operation: u32): i32 {
  if (!parse(Args.ptr(1), Args.length(1)) || parsedInteger < 1) return REFUSED_NUMKEYS_NOT_POSITIVE;
  if (parsedInteger > <i64>(Args.count() - 2)) return REFUSED_NUMKEYS_TOO_MANY;
  const number = <u32>parsedInteger;
  let limit = u32.MAX_VALUE;
  for (let i = number + 2; i < Args.count(); i++) {
    if (operation == UNION && isWord(i, "APPROX")) continue;
    if (!isWord(i, "LIMIT") || ++i == Args.count()) return REFUSED_SYNTAX;
    if (!parse(Args.ptr(i), Args.length(i)) || parsedInteger < 0) return REFUSED_NEGATIVE_LIMIT;
    limit = parsedInteger == 0 ? u32.MAX_VALUE : <u32>min(parsedInteger, <i64>u32.MAX_VALUE);
  }
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const refused = gatherSets(2, number);
  if (refused < 0) return refused;
  const count = countResult(operation, limit);
  Sets.end();
  if (count < 0) return REFUSED_OUT_OF_MEMORY;
  replyInteger(count);
  return 0;
}

/** Counts up to `limit` members of an operation's result. Returns -1 if out of memory. */
function countResult(operation: u32, limit: u32): i64 {
  if (operation == INTERSECTION) return intersect(INTO_NOTHING, limit) ? <i64>foundMembers : -1;
  if (operation == DIFFERENCE && isFirstSmall())
    return subtractEach(INTO_NOTHING, limit) ? <i64>foundMembers : -1;
  if (!SetBuild.begin(ENCODING_RECORD) || !(operation == UNION ? unite(limit) : subtractAll())) return -1;
  const count = min(SetBuild.count(), limit);
  SetBuild.drop();
  return count;
}
