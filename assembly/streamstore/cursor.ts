// Iterator over the entries of a stream in an ID range, forwards or backwards. The iterator's state is
// global, so only one iteration can be active. The stream's entries must not change during the iteration, but
// its pending entries lists may.
//
//   beginEntries(stream, fromMs, fromSeq, toMs, toSeq, false);
//   while (nextEntry()) … Found.ms, Found.seq, Found.fields; beginFields(); nextField() …
//
// The entries are stored in listpacks (entrypack.ts). Each listpack starts with a "master entry" that lists
// shared field names, and stores IDs as deltas from its "master ID". The stream's index (idtree.ts) has one
// "cell" per listpack, with the master ID and the listpack's address.
import { Listpack, skipElements } from "../formats/listpack";
import { DELETED, EntryPack, SAME_FIELDS, integerOf } from "./entrypack";
import { ID_BYTES, IdCell, endCell, previousCell, seekAfter, seekId, seekUpTo } from "./idtree";
import { Stream } from "./stream";

/** The current entry. */
export abstract class Found {
  static ms: u64 = 0;
  static seq: u64 = 0;
  /** Number of field-value pairs. */
  static fields: u32 = 0;
  /** Address of the flags element, and address of the first field or value. */
  static flagsAt: usize = 0;
  static at: usize = 0;
  static hasOwnFields: bool = false;
  /** The listpack that contains the entry, and the address of the field names in its master entry. */
  static lp: usize = 0;
  static namesAt: usize = 0;
}

let stream: usize = 0;
let fromMs: u64 = 0;
let fromSeq: u64 = 0;
let toMs: u64 = 0;
let toSeq: u64 = 0;
let isBackward: bool = false;
/** True if the iteration also returns entries that are flagged as deleted. */
let includesDeleted: bool = false;

/** The current listpack's master ID, the number of fields in its master entry, and its end address. */
let masterMs: u64 = 0;
let masterSeq: u64 = 0;
let masterFields: u32 = 0;
let end: usize = 0;
/**
 * In a forward iteration, the address of the next entry. In a backward iteration, the address of the entry
 * read last, or initially the end of the listpack.
 */
let position: usize = 0;
/** True if `position` has not yet been advanced past the current entry (forwards only). */
let isInside: bool = false;

export function beginEntries(
  subject: usize,
  startMs: u64,
  startSeq: u64,
  endMs: u64,
  endSeq: u64,
  backward: bool,
): void {
  stream = subject;
  fromMs = startMs;
  fromSeq = startSeq;
  toMs = endMs;
  toSeq = endSeq;
  isBackward = backward;
  includesDeleted = false;
  isInside = false;
  const index = Stream.index(subject);
  let cell = backward ? seekUpTo(index, toMs, toSeq) : seekUpTo(index, fromMs, fromSeq);
  if (cell == 0) cell = endCell(index, true);
  enter(cell);
}

/** Starts a forward iteration over all entries of a stream. */
export function beginAll(subject: usize): void {
  beginEntries(subject, 0, 0, u64.MAX_VALUE, u64.MAX_VALUE, false);
}

/** Returns true if the stream has an entry with this ID, and moves the iterator to that entry. */
export function seekEntry(subject: usize, ms: u64, seq: u64): bool {
  beginEntries(subject, ms, seq, ms, seq, false);
  return nextEntry();
}

/** Moves the iterator to the stream's last entry. Returns false if the stream is empty. */
export function seekNewest(subject: usize): bool {
  beginEntries(subject, 0, 0, u64.MAX_VALUE, u64.MAX_VALUE, true);
  return nextEntry();
}

/** Starts an iteration over the listpack that an index cell points to, for `nextInPack`. */
export function beginPack(subject: usize, cell: usize): void {
  beginAll(subject);
  enter(cell);
}

/** Like `nextEntry`, but returns false at the end of the current listpack. */
export function nextInPack(): bool {
  do {
    if (isInside) skipEntry(skipElements(Found.at, Found.hasOwnFields ? Found.fields * 2 : Found.fields));
    if (position == end) return false;
    readHead(position);
    isInside = true;
  } while (isHidden());
  return true;
}

/** Makes the current iteration also return deleted entries. */
export function includeDeleted(): void {
  includesDeleted = true;
}

/** Continues in the listpack that an index cell points to. A `cell` of 0 ends the iteration. */
function enter(cell: usize): void {
  if (cell == 0) {
    Found.lp = 0;
    return;
  }
  const lp = <usize>load<u32>(cell, ID_BYTES);
  Found.lp = lp;
  masterMs = IdCell.ms(cell);
  masterSeq = IdCell.seq(cell);
  const fieldsAt = Listpack.next(EntryPack.deletedAt(lp));
  masterFields = <u32>integerOf(fieldsAt);
  Found.namesAt = Listpack.next(fieldsAt);
  end = Listpack.end(lp);
  if (isBackward) position = end;
  else position = Listpack.next(skipElements(Found.namesAt, masterFields));
}

/** Advances to the next entry. Returns false at the end of the range. */
export function nextEntry(): bool {
  if (isInside) skipEntry(skipElements(Found.at, Found.hasOwnFields ? Found.fields * 2 : Found.fields));
  while (Found.lp != 0) {
    if (isBackward) {
      const countAt = Listpack.previous(position);
      const elements = <u32>integerOf(countAt);
      if (elements == 0) {
        enterNext();
        continue;
      }
      let at = countAt;
      for (let left = elements; left > 0; left--) at = Listpack.previous(at);
      position = at;
      readHead(at);
      if (isHidden() || isAfter()) continue;
      if (isBefore()) return finish();
      return true;
    }
    if (position == end) {
      enterNext();
      continue;
    }
    readHead(position);
    if (!isHidden() && !isBefore()) {
      if (isAfter()) return finish();
      isInside = true;
      return true;
    }
    skipEntry(skipElements(Found.at, Found.hasOwnFields ? Found.fields * 2 : Found.fields));
  }
  return false;
}

/**
 * Advances past the current entry. `countAt` is the address of the entry's trailing element count. A caller
 * that has read all fields uses this function so that `nextEntry` need not iterate over the fields again.
 */
export function skipEntry(countAt: usize): void {
  position = Listpack.next(countAt);
  isInside = false;
}

function finish(): bool {
  Found.lp = 0;
  return false;
}

function enterNext(): void {
  const index = Stream.index(stream);
  if (!isBackward) return enter(seekAfter(index, masterMs, masterSeq));
  const cell = seekId(index, masterMs, masterSeq);
  enter(cell == 0 ? 0 : previousCell(index));
}

function isHidden(): bool {
  return !includesDeleted && (load<u8>(Found.flagsAt) & (<u8>DELETED)) != 0;
}

function isBefore(): bool {
  return Found.ms != fromMs ? Found.ms < fromMs : Found.seq < fromSeq;
}

function isAfter(): bool {
  return Found.ms != toMs ? Found.ms > toMs : Found.seq > toSeq;
}

/** Decodes the flags, ID and field count of the entry at `at` into `Found`. */
function readHead(at: usize): void {
  Found.flagsAt = at;
  const msAt = at + 2;
  const seqAt = Listpack.next(msAt);
  Found.ms = masterMs + integerOf(msAt);
  Found.seq = masterSeq + integerOf(seqAt);
  Found.hasOwnFields = (load<u8>(at) & (<u8>SAME_FIELDS)) == 0;
  const next = Listpack.next(seqAt);
  Found.fields = Found.hasOwnFields ? <u32>integerOf(next) : masterFields;
  Found.at = Found.hasOwnFields ? Listpack.next(next) : next;
}

// --- Fields and values of the current entry ----------------------------------------------------------------

/** Addresses of the listpack elements of a field and its value. Set by `nextField`, and valid until its next call. */
export let fieldAt: usize = 0;
export let valueAt: usize = 0;
let nextName: usize = 0;
let nextValue: usize = 0;

export function beginFields(): void {
  nextName = Found.namesAt;
  nextValue = Found.at;
}

/** Advances to the next field. Call it at most `Found.fields` times per entry. */
export function nextField(): void {
  if (Found.hasOwnFields) {
    fieldAt = nextValue;
    valueAt = Listpack.next(fieldAt);
  } else {
    fieldAt = nextName;
    valueAt = nextValue;
    nextName = Listpack.next(fieldAt);
  }
  nextValue = Listpack.next(valueAt);
}

/** Call after reading all fields of an entry, so that `nextEntry` does not have to skip them again. */
export function endFields(): void {
  if (!isBackward) skipEntry(nextValue);
}

/** Reads the ID of a listpack's last entry, deleted or not, into `Found`. Ends any active iteration. */
export function readLastEntry(cell: usize): void {
  isBackward = true;
  enter(cell);
  const countAt = Listpack.previous(end);
  let at = countAt;
  for (let left = <u32>integerOf(countAt); left > 0; left--) at = Listpack.previous(at);
  readHead(at);
  Found.lp = 0;
}

/** Returns the master ID of the listpack that contains the current entry. */
export function foundMasterMs(): u64 {
  return masterMs;
}
export function foundMasterSeq(): u64 {
  return masterSeq;
}
