// Appends an entry to a stream. The entry goes into the stream's last listpack, or into a new listpack if the
// last one is full. The rule for "full" is the same as in redis-server, so the same commands produce the same
// listpacks. entrypack.ts describes the listpack layout. The stream's index maps the first ID of each
// listpack to its address.
import { STATE_STREAM_MAX_BYTES, STATE_STREAM_MAX_ENTRIES } from "../abi";
import { Listpack, LISTPACK_EMPTY, emptyListpack } from "../formats/listpack";
import {
  elementIs,
  integerSize,
  setSearchText,
  writeElement,
  writeInteger,
} from "../formats/listpackelement";
import { alloc, free, resize, sizeOf } from "../heap/heap";
import { Args } from "../wire/args";
import {
  FIXED_ELEMENTS,
  EntryPack,
  SAME_FIELDS,
  SPARE,
  changeInteger,
  shrinkPack,
  integerOf,
} from "./entrypack";
import { insertId } from "./idchange";
import { ID_BYTES, IdCell, addWeight, endCell, findId, isIdBefore } from "./idtree";
import { dropDeletedTail } from "./remove";
import { Stream } from "./stream";

/** Maximum size in bytes of a stream listpack, and therefore of an entry. */
export const MAX_PACK_BYTES: u64 = 1 << 30;
/** Maximum number of bytes to preallocate for a growing listpack. */
const MAX_PREALLOCATED_BYTES: u32 = 4096;

/**
 * Appends an entry whose ID is greater than the stream's last ID. Its `fields` field-value pairs are the
 * request's arguments starting at index `first`.
 * @param bytes total length of the fields and values, at most MAX_PACK_BYTES
 * @returns false if out of memory; the stream is then unchanged
 */
export function appendEntry(stream: usize, ms: u64, seq: u64, first: u32, fields: u32, bytes: u32): bool {
  const index = Stream.index(stream);
  // A new entry normally goes after the last listpack's entries. But in an unordered stream from a file,
  // the new ID may equal the ID of a deleted entry that was the first in its listpack. The index still lists
  // that listpack under this ID and cannot contain an ID twice, so append to that listpack instead.
  const same: usize = Stream.isUnordered(stream) ? findId(index, ms, seq) : 0;
  const tail = same != 0 ? same : endCell(index, false);
  if (tail == 0 || (same == 0 && isFull(load<u32>(tail, ID_BYTES), bytes))) {
    if (!beginPack(stream, tail, ms, seq, first, fields)) return false;
  } else if (!appendToPack(tail, ms, seq, first, fields)) {
    return false;
  }
  addWeight(index, 1);
  const length = Stream.length(stream) + 1;
  Stream.setLength(stream, length);
  Stream.setAdded(stream, Stream.added(stream) + 1);
  Stream.setLast(stream, ms, seq);
  if (length == 1) Stream.setFirst(stream, ms, seq);
  return true;
}

/**
 * Returns true if an entry of `bytes` bytes must start a new listpack (stream-node-max-bytes,
 * stream-node-max-entries).
 */
function isFull(lp: usize, bytes: u32): bool {
  const setting = load<u32>(STATE_STREAM_MAX_BYTES);
  const maxBytes = setting == 0 ? MAX_PACK_BYTES : min<u64>(setting, MAX_PACK_BYTES);
  if (<u64>Listpack.bytes(lp) + bytes >= maxBytes) return true;
  const maxEntries = load<u32>(STATE_STREAM_MAX_ENTRIES);
  return maxEntries != 0 && EntryPack.live(lp) + EntryPack.deleted(lp) >= <i64>maxEntries;
}

/** Returns an upper bound on the size of an argument when encoded as a listpack element. */
function maxElementSize(argument: u32): u32 {
  const length = Args.length(argument);
  return length + (length < 64 ? 2 : length < 4096 ? 4 : 10);
}

/**
 * Returns an upper bound on the encoded size of an entry's arguments, starting at argument `first`. A `step`
 * of 1 counts every argument, and a `step` of 2 counts every second argument.
 */
function maxElementsSize(first: u32, fields: u32, step: u32): u32 {
  let maxSize: u32 = 0;
  const end = first + fields * 2;
  for (let i = first; i < end; i += step) maxSize += maxElementSize(i);
  return maxSize;
}

/** Creates a listpack that contains one entry and adds it to the index. Returns false if out of memory. */
function beginPack(stream: usize, tail: usize, ms: u64, seq: u64, first: u32, fields: u32): bool {
  let preallocated: u32 = 0;
  if (tail != 0) {
    // The new listpack will probably grow to the size of the previous one.
    preallocated = min(Listpack.bytes(load<u32>(tail, ID_BYTES)), MAX_PREALLOCATED_BYTES);
    store<u32>(tail, <u32>shrinkPack(load<u32>(tail, ID_BYTES)), ID_BYTES);
  }
  const maxSize = LISTPACK_EMPTY + 24 + maxElementsSize(first, fields, 1) + SPARE;
  const lp = alloc(max(maxSize, preallocated));
  if (lp == 0) return false;
  const cell = insertId(Stream.index(stream), ms, seq);
  if (cell == 0) {
    free(lp);
    return false;
  }
  store<u32>(cell, <u32>lp, ID_BYTES);
  emptyListpack(lp);
  let at = writeInteger(Listpack.first(lp), 1);
  at = writeInteger(at, 0);
  at = writeInteger(at, fields);
  for (let i = first; i < first + fields * 2; i += 2) at = writeElement(at, Args.ptr(i), Args.length(i));
  at = writeInteger(at, 0);
  writeEntry(lp, at, SAME_FIELDS, 0, 0, first, fields, fields + 4);
  return true;
}

function appendToPack(cell: usize, ms: u64, seq: u64, first: u32, fields: u32): bool {
  let lp = <usize>load<u32>(cell, ID_BYTES);
  const isSame = hasFields(lp, first, fields);
  const msDelta = <i64>(ms - IdCell.ms(cell));
  const seqDelta = <i64>(seq - IdCell.seq(cell));
  const maxSize =
    16 +
    integerSize(msDelta) +
    integerSize(seqDelta) +
    maxElementsSize(isSame ? first + 1 : first, fields, isSame ? 2 : 1);
  const oldSize = Listpack.bytes(lp);
  const need = oldSize + maxSize + SPARE;
  if (need > sizeOf(lp)) {
    let moved = resize(lp, oldSize, max(need, min(oldSize * 2, MAX_PREALLOCATED_BYTES)));
    if (moved == 0) moved = resize(lp, oldSize, need);
    if (moved == 0) return false;
    lp = moved;
    store<u32>(cell, <u32>lp, ID_BYTES);
  }
  const countAt = Listpack.first(lp);
  changeInteger(lp, countAt, integerOf(countAt) + 1);
  writeEntry(lp, Listpack.end(lp), isSame ? SAME_FIELDS : 0, msDelta, seqDelta, first, fields, 0);
  return true;
}

/**
 * Returns true if the new entry has the same field names as the listpack's master entry, which stores the
 * field names of the listpack's first entry.
 */
function hasFields(lp: usize, first: u32, fields: u32): bool {
  let at = Listpack.next(EntryPack.deletedAt(lp));
  if (integerOf(at) != <i64>fields) return false;
  for (let i = first; i < first + fields * 2; i += 2) {
    at = Listpack.next(at);
    const ptr = Args.ptr(i);
    const length = Args.length(i);
    // `elementIs` compares a string element shorter than 64 bytes directly. For any other element, it needs a
    // call to `setSearchText` first.
    const head = <u32>load<u8>(at);
    if (head < 0x80 || head >= 0xc0) setSearchText(ptr, length);
    if (!elementIs(at, ptr, length)) return false;
  }
  return true;
}

/**
 * Writes an entry at the end of a listpack. The caller must have allocated enough space.
 * @param before the number of elements already written but not yet included in the listpack's element count
 */
function writeEntry(
  lp: usize,
  from: usize,
  flags: u32,
  ms: i64,
  seq: i64,
  first: u32,
  fields: u32,
  before: u32,
): void {
  let at = writeInteger(from, flags);
  at = writeInteger(at, ms);
  at = writeInteger(at, seq);
  let elements = fields + FIXED_ELEMENTS;
  if (flags == SAME_FIELDS) {
    for (let i = first + 1; i < first + fields * 2; i += 2)
      at = writeElement(at, Args.ptr(i), Args.length(i));
  } else {
    at = writeInteger(at, fields);
    for (let i = first; i < first + fields * 2; i++) at = writeElement(at, Args.ptr(i), Args.length(i));
    elements += fields + 1;
  }
  at = writeInteger(at, elements);
  store<u8>(at, 0xff);
  Listpack.setBytes(lp, <u32>(at + 1 - lp));
  const word = Listpack.countWord(lp);
  if (word != 65535) Listpack.setCountWord(lp, word + before + elements + 1);
}

/**
 * Sets the stream's last ID (XSETID). Lowering the ID marks the stream as unordered, because a new entry may
 * then reuse the ID of a deleted entry.
 */
export function resetLastId(stream: usize, ms: u64, seq: u64): void {
  if (isIdBefore(ms, seq, Stream.lastMs(stream), Stream.lastSeq(stream))) {
    Stream.setUnordered(stream);
    dropDeletedTail(stream);
  }
  Stream.setLast(stream, ms, seq);
}
