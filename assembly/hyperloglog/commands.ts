// PFADD, PFCOUNT and PFMERGE. A sparse HyperLogLog is modified in a scratch copy, the draft (sparse.ts), and
// stored back on success.
import { ENCODING_RAW, EVENT_MODIFIED, EVENT_PFADD, TYPE_STRING } from "../abi";
import { REFUSED_HLL_CORRUPT, REFUSED_OUT_OF_MEMORY } from "../status";
import { Args } from "../wire/args";
import { slotOf } from "../base/crc16";
import { isReplayed } from "../base/replay";
import { xxh3 } from "../base/xxh3";
import { Entry } from "../table/entry";
import { Events } from "../keyspace/events";
import { lookupRead, lookupWrite } from "../keyspace/expiry";
import { Loan } from "../heap/loans";
import { extendString } from "../keyspace/stringvalue";
import { createValue, replaceValue } from "../keyspace/value";
import { MAX_LINE_BYTES, Reply, replyInteger, replyOk } from "../wire/reply";
import { areRunsValid, estimateRegisters, estimateSparse } from "./estimate";
import { Hll, REGISTER_COUNT, checkHll } from "./format";
import { elementIndex, elementRank, hashElement } from "./hash";
import { REGISTERS, mergeDense, raiseDense } from "./registers";
import { CORRUPT, DRAFT, Draft, MAX_SPARSE_BYTES, TOO_DENSE, mergeSparse, raiseSparse } from "./sparse";

/** Recent estimates, by the hash of the whole value: | hash u64 | estimate u64 |. */
const RECENT_COUNT: u32 = 1024;
const RECENT: usize = memory.data(RECENT_COUNT * 16, 8);

/** PFADD key [element …] */
export function pfadd(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const slot = Args.slot();
  const entry = lookupWrite(slot, Args.ptr(1), Args.length(1));
  let hll = DRAFT;
  if (entry == 0) {
    Draft.empty();
  } else {
    const refused = checkHll(entry);
    if (refused < 0) return refused;
    Entry.setEncoding(entry, ENCODING_RAW);
    // If the request has no elements, skip the copy. The registers are not read then, so corrupt registers
    // must not cause an error.
    if (!Hll.isSparse(Entry.value(entry)) || Args.count() == 2) hll = Entry.value(entry);
    else if (!Draft.copy(Entry.value(entry), Entry.valueLength(entry))) return REFUSED_HLL_CORRUPT;
  }
  let changes = i32(entry == 0);
  for (let i: u32 = 2; i < Args.count(); i++) {
    hashElement(Args.ptr(i), Args.length(i));
    const raised = Hll.isSparse(hll) ? raiseDraft() : i32(raiseDense(hll, elementIndex, elementRank));
    if (raised == CORRUPT) return REFUSED_HLL_CORRUPT;
    changes += raised;
  }
  if (changes > 0) {
    Hll.makeStale(hll);
    if (hll == DRAFT && !storeDraft(slot, 1, entry)) return REFUSED_OUT_OF_MEMORY;
    Events.changed(EVENT_PFADD, Args.ptr(1), Args.length(1));
  }
  replyInteger(i32(changes > 0));
  return changes;
}

/**
 * Adds the most recently hashed element to the draft, and converts the draft to the dense encoding if needed.
 * Returns 1 if a register changed, 0 if not, or CORRUPT.
 */
function raiseDraft(): i32 {
  Draft.rewind();
  const raised = raiseSparse(elementIndex, elementRank);
  if (raised != TOO_DENSE) return raised;
  if (Draft.makeDense()) return i32(raiseDense(DRAFT, elementIndex, elementRank));
  // Only the conversion validates all runs. If the request has succeeded before, the value stayed sparse under a
  // higher hll-sparse-max-bytes.
  Draft.rewind();
  return isReplayed() && raiseSparse(elementIndex, elementRank, MAX_SPARSE_BYTES) == 1 ? 1 : CORRUPT;
}

/**
 * Stores the draft under a key. The most recent key lookup must have been for this key. Returns false if out
 * of memory.
 * @param key argument index of the key
 * @param entry the key's entry (the heap block with the key and its value), or 0 if the key does not exist
 */
export function storeDraft(slot: u32, key: u32, entry: usize): bool {
  const length = Draft.length();
  let stored: usize = 0;
  if (entry == 0) {
    stored = createValue(slot, Args.ptr(key), Args.length(key), TYPE_STRING, ENCODING_RAW, length, length);
  } else if (Hll.isSparse(DRAFT)) {
    stored = extendString(slot, entry, length);
    if (stored != 0) Entry.setValueLength(stored, length);
  } else {
    // A dense HyperLogLog has a fixed size, so allocate no spare capacity.
    stored = Entry.valueLength(entry) == length ? entry : replaceValue(entry, ENCODING_RAW, length);
  }
  if (stored == 0) return false;
  memory.copy(Entry.value(stored), DRAFT, length);
  return true;
}

/** PFCOUNT key … */
export function pfcount(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  if (Args.count() == 2) return countOne();
  const refused = mergeAll();
  if (refused < 0) return refused;
  replyInteger(estimateRegisters());
  return 0;
}

/**
 * Runs PFCOUNT for a single key. Redis caches the estimate in the value's header, which makes the read a write. Here,
 * only a replayed PFCOUNT does so, because a replica's value must stay byte-identical to its master's.
 */
function countOne(): i32 {
  const entry = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (entry == 0) {
    replyInteger(0);
    return 0;
  }
  const refused = checkHll(entry);
  if (refused < 0) return refused;
  const hll = Entry.value(entry);
  Entry.setEncoding(entry, ENCODING_RAW);
  if (!Hll.isStale(hll)) {
    replyInteger(Hll.estimate(hll));
    return 0;
  }
  const hash = xxh3(hll, Entry.valueLength(entry));
  const recent = RECENT + (<u32>hash % RECENT_COUNT) * 16;
  let estimate = load<u64>(recent, 8);
  if (load<u64>(recent) != hash) {
    if (Hll.isSparse(hll)) {
      estimate = estimateSparse(hll, Entry.valueLength(entry));
      if (!areRunsValid) return REFUSED_HLL_CORRUPT;
    } else {
      memory.fill(REGISTERS, 0, REGISTER_COUNT);
      mergeDense(hll);
      estimate = estimateRegisters();
    }
    store<u64>(recent, hash);
    store<u64>(recent, estimate, 8);
  }
  replyInteger(estimate);
  if (!isReplayed()) return 0;
  Loan.recall(entry);
  Hll.setEstimate(hll, estimate);
  Events.changed(EVENT_MODIFIED, Args.ptr(1), Args.length(1));
  return 1;
}

/** PFMERGE destkey [sourcekey …] */
export function pfmerge(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const refused = mergeAll();
  if (refused < 0) return refused;
  const slot = Args.slot();
  const entry = lookupWrite(slot, Args.ptr(1), Args.length(1));
  if (entry == 0) Draft.empty();
  else if (!Draft.copy(Entry.value(entry), Entry.valueLength(entry))) return REFUSED_HLL_CORRUPT;
  // `mergeAll` included the destination, so REGISTERS already contains the final result.
  if (hasDense || !raiseAll()) Draft.takeRegisters();
  Hll.makeStale(DRAFT);
  if (!storeDraft(slot, 1, entry)) return REFUSED_OUT_OF_MEMORY;
  Events.changed(EVENT_PFADD, Args.ptr(1), Args.length(1));
  replyOk();
  return 1;
}

/** True if any input of the last `mergeAll` was dense. */
let hasDense: bool = false;

/**
 * Merges all keys of the request into REGISTERS, a scratch array with one byte per register. Returns 0 or a
 * REFUSED_ code.
 */
function mergeAll(): i32 {
  memory.fill(REGISTERS, 0, REGISTER_COUNT);
  hasDense = false;
  for (let i: u32 = 1; i < Args.count(); i++) {
    const entry = lookupRead(slotOf(Args.ptr(i), Args.length(i)), Args.ptr(i), Args.length(i));
    if (entry == 0) continue;
    const refused = checkHll(entry);
    if (refused < 0) return refused;
    const hll = Entry.value(entry);
    if (!Hll.isSparse(hll)) {
      mergeDense(hll);
      hasDense = true;
    } else if (!mergeSparse(hll, Entry.valueLength(entry))) {
      return REFUSED_HLL_CORRUPT;
    }
  }
  return 0;
}

/** Merges REGISTERS into the sparse draft. Returns false if the result needs the dense encoding. */
function raiseAll(): bool {
  for (let first: u32 = 0; first < REGISTER_COUNT; first += 16) {
    const nonzero = i8x16.bitmask(i8x16.ne(v128.load(REGISTERS + first), i8x16.splat(0)));
    for (let left = nonzero; left != 0; left &= left - 1) {
      const index = first + ctz(left);
      if (raiseSparse(index, load<u8>(REGISTERS + index)) == TOO_DENSE) return false;
    }
  }
  return true;
}
