// The listpack that stores a run of stream entries. The layout matches redis-server element for element, so
// the in-memory format is also the RDB format.
//
//   listpack: | live count | deleted count | field count | field … | 0 | entry | entry | …
//   entry:    | flags | ms delta | seq delta | field count | field, value … | element count |
//             | flags | ms delta | seq delta | value …                      | element count |
//
// The elements up to the 0 are the master entry, which lists the field names of the first entry. An entry
// with the same field names stores only its values (second form). IDs are stored as deltas from the master
// ID: the ID of the first entry, under which the stream indexes the listpack. The trailing element count
// allows backward iteration. A deleted entry is only flagged, and stays until the whole listpack is freed.
import { Listpack, replaceBytes } from "../formats/listpack";
import { elementInteger, integerSize, readElement, writeInteger } from "../formats/listpackelement";
import { NewAddress, alloc, free, roundUp, sizeOf } from "../heap/heap";
import { isIdBefore } from "./idtree";

/** Entry flags. */
export const DELETED: u32 = 1;
export const SAME_FIELDS: u32 = 2;
/** Elements that every entry has before its fields and values: the flags and the two parts of the ID. */
export const FIXED_ELEMENTS: u32 = 3;
/**
 * Spare bytes allocated after a listpack. Deleting entries can lengthen the encoding of the deleted count,
 * and a deletion must not need to allocate.
 */
export const SPARE: u32 = 4;

export abstract class EntryPack {
  /** Returns the number of entries that are not deleted. */
  @inline static live(lp: usize): i64 {
    return integerOf(Listpack.first(lp));
  }
  @inline static deletedAt(lp: usize): usize {
    return Listpack.next(Listpack.first(lp));
  }
  @inline static deleted(lp: usize): i64 {
    return integerOf(EntryPack.deletedAt(lp));
  }
}

/** Returns the value of an integer element. */
export function integerOf(at: usize): i64 {
  const head = <u32>load<u8>(at);
  if (head < 0x80) return head;
  assert(readElement(at), "expected an integer element in a stream listpack");
  return elementInteger;
}

/**
 * Replaces the integer element at `at`. The listpack must have enough spare space. Returns the change in size
 * in bytes.
 */
export function changeInteger(lp: usize, at: usize, value: i64): i32 {
  const oldSize = <u32>(Listpack.next(at) - at);
  const size = integerSize(value);
  if (size != oldSize) replaceBytes(lp, at, oldSize, size, 0);
  writeInteger(at, value);
  return <i32>size - <i32>oldSize;
}

/** Subtracts `more` from the listpack's live count and adds it to the deleted count. */
export function countDeleted(lp: usize, more: u32): void {
  changeInteger(lp, Listpack.first(lp), EntryPack.live(lp) - more);
  const at = EntryPack.deletedAt(lp);
  changeInteger(lp, at, integerOf(at) + more);
}

export function flagDeleted(flagsAt: usize): void {
  store<u8>(flagsAt, load<u8>(flagsAt) | (<u8>DELETED));
}

/** Copies a listpack into a new block of at least `capacity` bytes. Returns 0 if out of memory. */
export function copyPack(lp: usize, capacity: u32): usize {
  const bytes = Listpack.bytes(lp);
  const copy = alloc(max(capacity, bytes + SPARE));
  if (copy != 0) memory.copy(copy, lp, bytes);
  return copy;
}

/**
 * Releases the unused capacity of a listpack that will not grow any more. Returns the listpack's address,
 * which may have changed.
 */
export function shrinkPack(lp: usize): NewAddress {
  if (roundUp(Listpack.bytes(lp) + SPARE) >= sizeOf(lp)) return lp;
  const shrunk = copyPack(lp, 0);
  if (shrunk == 0) return lp;
  free(lp);
  return shrunk;
}

/**
 * Results of `isEntryPack`: the IDs of the first and last entry, and whether all IDs are strictly ascending.
 */
export let packFirstMs: u64 = 0;
export let packFirstSeq: u64 = 0;
export let packLastMs: u64 = 0;
export let packLastSeq: u64 = 0;
export let isPackOrdered: bool = true;

/**
 * Validates the stream structure of a listpack that is already known to be a well-formed listpack. Checks
 * that every numeric element is an integer, and that the element counts and the live and deleted counts are
 * correct.
 */
export function isEntryPack(lp: usize, ms: u64, seq: u64): bool {
  let at = Listpack.first(lp);
  const end = Listpack.end(lp);
  const live = countAt(at, end);
  if (live < 0) return false;
  at = Listpack.next(at);
  const deleted = countAt(at, end);
  if (deleted < 0) return false;
  at = Listpack.next(at);
  const fields = countAt(at, end);
  if (fields < 0) return false;
  at = skipWithin(Listpack.next(at), fields, end);
  if (at == 0 || countAt(at, end) != 0) return false;
  at = Listpack.next(at);
  let seen: i64 = 0;
  let seenDeleted: i64 = 0;
  while (at < end) {
    const flags = <u32>load<u8>(at);
    if (flags > (DELETED | SAME_FIELDS)) return false;
    const msAt = Listpack.next(at);
    if (msAt == end || !readElement(msAt)) return false;
    const entryMs = ms + elementInteger;
    const seqAt = Listpack.next(msAt);
    if (seqAt == end || !readElement(seqAt)) return false;
    trackId(entryMs, seq + elementInteger, seen == 0);
    at = Listpack.next(seqAt);
    let elements = fields;
    let own: i64 = fields + FIXED_ELEMENTS;
    if ((flags & SAME_FIELDS) == 0) {
      const count = at == end ? -1 : countAt(at, end);
      if (count < 0) return false;
      at = Listpack.next(at);
      elements = count * 2;
      own = elements + FIXED_ELEMENTS + 1;
    }
    at = skipWithin(at, elements, end);
    if (at == 0 || countAt(at, end) != own) return false;
    at = Listpack.next(at);
    seen++;
    if ((flags & DELETED) != 0) seenDeleted++;
  }
  return seen - seenDeleted == live && seenDeleted == deleted && seen != 0;
}

function trackId(ms: u64, seq: u64, isFirst: bool): void {
  if (isFirst) {
    packFirstMs = ms;
    packFirstSeq = seq;
    isPackOrdered = true;
  } else if (!isIdBefore(packLastMs, packLastSeq, ms, seq)) {
    isPackOrdered = false;
  }
  packLastMs = ms;
  packLastSeq = seq;
}

/** Returns the count stored at `at`, or -1 if the element is missing, not an integer or out of range. */
function countAt(at: usize, end: usize): i64 {
  return at < end && readElement(at) && elementInteger >= 0 && elementInteger <= (<i64>u32.MAX_VALUE) >> 2
    ? elementInteger
    : -1;
}

/**
 * Returns the address of the element `count` positions after `at`, or 0 if the listpack has no such element.
 */
function skipWithin(at: usize, count: i64, end: usize): usize {
  let to = at;
  for (let left = count; left > 0; left--) {
    if (to >= end) return 0;
    to = Listpack.next(to);
  }
  return to < end ? to : 0;
}
