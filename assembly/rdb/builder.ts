// Shared state of the value builders, which construct a value from its RDB elements. The value is built in an
// "entry", the heap block that contains a key and its value. The entry stays outside the keyspace until the
// value is complete, and is then inserted in one step.
//
// The builders work on one entry at a time, `builtEntry`. A caller that builds a value over several steps must
// call `resumeBuild` before each step. After the step, the caller must save `builtEntry`, because the entry may
// have moved.
//
// Builder functions return true on success. On failure they set `buildError`. The value can then still be
// freed, even if it contains a partial element.
import { ENCODING_RECORD } from "../abi";
import { REFUSED_OUT_OF_MEMORY } from "../status";
import { Entry, createEntry, entrySize, canHoldValue } from "../table/entry";
import { free, roundUp, sizeOf } from "../heap/heap";
import { RDB_PAYLOAD_DAMAGED } from "./format";
import { releaseRecord } from "../kinds/kind";

const MIN_SPARE_BYTES: u32 = 512;

/** The entry under construction. `resumeBuild` sets it, and any builder function may move it. */
export let builtEntry: usize = 0;
/** The reason for the last failure: REFUSED_OUT_OF_MEMORY or RDB_PAYLOAD_DAMAGED. */
export let buildError: i32 = 0;

export function resumeBuild(entry: usize): void {
  builtEntry = entry;
}

/** Records an out-of-memory failure and returns false. */
export function failOutOfMemory(): bool {
  buildError = REFUSED_OUT_OF_MEMORY;
  return false;
}

/** Records that the input is corrupt (for example, a duplicate member) and returns false. */
export function failCorrupt(): bool {
  buildError = RDB_PAYLOAD_DAMAGED;
  return false;
}

/**
 * Allocates an entry with the same key, type and expiry, and an uninitialized value. Returns 0 if out of
 * memory.
 */
export function siblingOf(entry: usize, encoding: u32, length: u32, capacity: u32): usize {
  const expireAtMs = Entry.expires(entry) ? Entry.expireAt(entry) : 0;
  const type = Entry.type(entry);
  return createEntry(Entry.key(entry), Entry.keyLength(entry), type, encoding, length, capacity, expireAtMs);
}

/**
 * Like `siblingOf`, with a copy of a record as the value. Returns 0 if `record` is 0 or if out of memory, and
 * then frees the record's blocks.
 */
export function siblingWithRecord(entry: usize, record: usize, length: u32): usize {
  if (record == 0) return 0;
  const fresh = siblingOf(entry, ENCODING_RECORD, length, length);
  if (fresh == 0) assert(releaseRecord(Entry.type(entry), record, u32.MAX_VALUE));
  else memory.copy(Entry.value(fresh), record, length);
  return fresh;
}

/** Replaces an inline value with a record, as in `siblingWithRecord`. */
export function convertToRecord(record: usize, length: u32): bool {
  const fresh = siblingWithRecord(builtEntry, record, length);
  if (fresh == 0) return failOutOfMemory();
  replaceBuilt(fresh);
  return true;
}

/**
 * Grows the value to `length` bytes. If the entry has to be reallocated, it gets spare capacity where
 * memory allows: 50%, and at least MIN_SPARE_BYTES.
 */
export function growBuilt(length: u32): bool {
  if (canHoldValue(builtEntry, length)) {
    Entry.setValueLength(builtEntry, length);
    return true;
  }
  const oldLength = Entry.valueLength(builtEntry);
  const encoding = Entry.encoding(builtEntry);
  let fresh = siblingOf(builtEntry, encoding, length, length + max(length >> 1, MIN_SPARE_BYTES));
  if (fresh == 0) fresh = siblingOf(builtEntry, encoding, length, length);
  if (fresh == 0) return failOutOfMemory();
  memory.copy(Entry.value(fresh), Entry.value(builtEntry), oldLength);
  replaceBuilt(fresh);
  return true;
}

/** Releases the value's spare capacity if the entry would fit in a smaller heap block. */
export function trimBuilt(): void {
  const length = Entry.valueLength(builtEntry);
  if (
    roundUp(entrySize(Entry.keyLength(builtEntry), length, Entry.expires(builtEntry))) == sizeOf(builtEntry)
  )
    return;
  const fresh = siblingOf(builtEntry, Entry.encoding(builtEntry), length, length);
  if (fresh == 0) return;
  memory.copy(Entry.value(fresh), Entry.value(builtEntry), length);
  replaceBuilt(fresh);
}

/** Replaces the value with a copy of the bytes at `ptr`. */
export function fillBuilt(encoding: u32, ptr: usize, length: u32): bool {
  const fresh = siblingOf(builtEntry, encoding, length, length);
  if (fresh == 0) return failOutOfMemory();
  memory.copy(Entry.value(fresh), ptr, length);
  replaceBuilt(fresh);
  return true;
}

/**
 * Makes `fresh` the entry under construction. Frees the previous entry's block, but nothing that its value
 * points to.
 */
export function replaceBuilt(fresh: usize): void {
  free(builtEntry);
  builtEntry = fresh;
}
