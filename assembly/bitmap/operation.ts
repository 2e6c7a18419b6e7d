// BITOP: looks up the source strings and stores their combination (combine.ts) in the destination.
import { ENCODING_INT, ENCODING_RAW, EVENT_DEL, EVENT_SET, TYPE_STRING } from "../abi";
import {
  LEFT_TO_HANDLER,
  REFUSED_BITOP_NOT,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_SYNTAX,
  REFUSED_WRONG_TYPE,
} from "../status";
import { Args, isWord } from "../wire/args";
import { slotOf } from "../base/crc16";
import { Entry, createEntry, isString, stringBytes, stringLength } from "../table/entry";
import { isHll } from "../hyperloglog/propagate";
import { Events } from "../keyspace/events";
import { Overwrite } from "../keyspace/overwrites";
import { lookupRead, lookupWrite } from "../keyspace/expiry";
import { alloc, free } from "../heap/heap";
import { MAX_LINE_BYTES, Reply, replyInteger } from "../wire/reply";
import { find, foundHash, insert, removeFound, replaceFound } from "../keyspace/slottable";
import { AND, ANDOR, DIFF, DIFF1, NOT, ONE, OR, SOURCE, XOR, combine } from "./combine";

const UNKNOWN: u32 = u32.MAX_VALUE;

/** The length of the most recent result, in bytes. */
let resultLength: u32 = 0;

/** BITOP operation destkey key … */
export function bitop(): i32 {
  const operation = operationAt(1);
  if (operation == UNKNOWN) return REFUSED_SYNTAX;
  // The handler propagates these requests in another form.
  if (operation > NOT || hasHllSource()) return LEFT_TO_HANDLER;
  const changes = storeBitop();
  if (changes >= 0) replyInteger(resultLength);
  return changes;
}

/**
 * Runs the current BITOP request, whose operation must be valid, without replying. Returns the number of
 * changes or a REFUSED_ code.
 */
export function storeBitop(): i32 {
  const operation = operationAt(1);
  const count = Args.count() - 3;
  if (operation == NOT && count != 1) return REFUSED_BITOP_NOT;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const sources = alloc(count * SOURCE);
  if (sources == 0) return REFUSED_OUT_OF_MEMORY;
  const length = collectSources(sources, count);
  const done = length < 0 ? REFUSED_WRONG_TYPE : storeCombined(operation, sources, count, <u32>length);
  free(sources);
  return done;
}

/** Returns true if a source of the current BITOP request is a HyperLogLog. */
export function hasHllSource(): bool {
  for (let i: u32 = 3; i < Args.count(); i++)
    if (isHll(find(slotOf(Args.ptr(i), Args.length(i)), Args.ptr(i), Args.length(i)))) return true;
  return false;
}

function operationAt(index: u32): u32 {
  if (isWord(index, "AND")) return AND;
  if (isWord(index, "OR")) return OR;
  if (isWord(index, "XOR")) return XOR;
  if (isWord(index, "NOT")) return NOT;
  if (isWord(index, "DIFF")) return DIFF;
  if (isWord(index, "DIFF1")) return DIFF1;
  if (isWord(index, "ANDOR")) return ANDOR;
  return isWord(index, "ONE") ? ONE : UNKNOWN;
}

/**
 * Fills in a descriptor for each source key. Returns the length of the longest string, or -1 if a key has the
 * wrong type.
 */
function collectSources(sources: usize, count: u32): i32 {
  let longest: u32 = 0;
  for (let i: u32 = 0; i < count; i++) {
    const key = Args.ptr(i + 3);
    const keyLength = Args.length(i + 3);
    const source = sources + i * SOURCE;
    const entry = lookupRead(slotOf(key, keyLength), key, keyLength);
    if (entry != 0 && !isString(entry)) return -1;
    const length = entry == 0 ? 0 : stringLength(entry);
    store<u32>(source, entry == 0 ? 0 : <u32>stringBytes(entry, source + 8));
    store<u32>(source, length, 4);
    longest = max(longest, length);
  }
  return <i32>longest;
}

function storeCombined(operation: u32, sources: usize, count: u32, length: u32): i32 {
  const slot = Args.slot();
  const key = Args.ptr(2);
  const keyLength = Args.length(2);
  resultLength = length;
  if (length == 0) {
    // An empty result deletes the destination. The `del` event fires even if that key has already expired.
    if (find(slot, key, keyLength) == 0) return 0;
    removeFound(slot);
    Events.changed(EVENT_DEL, key, keyLength);
    return 1;
  }
  const old = lookupWrite(slot, key, keyLength);
  const oldType = Overwrite.typeOf(old);
  if (old != 0 && canOverwriteInPlace(old, length, sources, count)) {
    Entry.setEncoding(old, ENCODING_RAW);
    combine(operation, Entry.value(old), length, sources, count);
    Overwrite.report(oldType, TYPE_STRING, key, keyLength);
    Events.changed(EVENT_SET, key, keyLength);
    return 1;
  }
  const hash = foundHash;
  const fresh = createEntry(key, keyLength, TYPE_STRING, ENCODING_RAW, length, length, 0);
  if (fresh == 0) return REFUSED_OUT_OF_MEMORY;
  combine(operation, Entry.value(fresh), length, sources, count);
  if (old != 0) {
    Entry.inheritFrequency(fresh, old);
    replaceFound(slot, fresh);
  } else if (!insert(slot, fresh, hash)) {
    free(fresh);
    return REFUSED_OUT_OF_MEMORY;
  }
  Overwrite.report(oldType, TYPE_STRING, key, keyLength);
  Events.changed(EVENT_SET, key, keyLength);
  return 1;
}

/**
 * Returns true if the result can overwrite the destination in place. The destination must be a string of the
 * same length, without a TTL and not integer-encoded. The destination may also be the first or second source,
 * because each byte of these two sources is read before it is overwritten. It must not be a later source.
 */
function canOverwriteInPlace(old: usize, length: u32, sources: usize, count: u32): bool {
  if (!isString(old) || Entry.encoding(old) == ENCODING_INT) return false;
  if (Entry.expires(old) || Entry.valueLength(old) != length) return false;
  for (let i: u32 = 2; i < count; i++)
    if (load<u32>(sources + i * SOURCE) == <u32>Entry.value(old)) return false;
  return true;
}
