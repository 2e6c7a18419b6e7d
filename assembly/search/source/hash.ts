// WebAssembly exports that read the fields of a hash for a search index. They skip expired fields. A field is
// identified by its position (hash/value.ts), which is 0 if there is no such field.
import { SOURCE_BUFFER_BYTES } from "../../abi";
import { Bytes } from "../../base/bytes";
import { NEVER } from "../../base/fieldtime";
import { Listpack, skipElements } from "../../formats/listpack";
import { Live } from "../../hash/live";
import {
  fieldTime,
  fieldWidth,
  isListpack,
  readField,
  readValue,
  lastReadLength,
  lastReadPtr,
} from "../../hash/value";
import { Entry } from "../../table/entry";
import { ItemExpiry } from "../../table/itemexpiry";
import { MemberIterator } from "../../table/memberiterator";
import { setResult, sourceBuffer } from "./document";
import { FINGERPRINT } from "./fingerprint";

/** The state of the iteration over a hashtable, which is not the position of a field. */
const ITERATOR: usize = memory.data(sizeof<u64>(), 8);

export function sourceFindField(entry: usize, name: usize, length: u32): usize {
  return Live.find(entry, name, length);
}

/** Returns the field after the one that the previous call returned. `previous` is 0 for the first field. */
export function sourceNextField(entry: usize, previous: usize): usize {
  if (isListpack(entry)) {
    const next = previous == 0 ? Live.first(entry) : skipElements(previous, fieldWidth(entry));
    return Listpack.isEnd(next) ? 0 : next;
  }
  const record = Entry.value(entry);
  let at = previous == 0 ? MemberIterator.first(record) : MemberIterator.next(record, load<u64>(ITERATOR));
  while (at != 0 && ItemExpiry.hasExpired(record, MemberIterator.item(at)))
    at = MemberIterator.next(record, at);
  store<u64>(ITERATOR, at);
  return at == 0 ? 0 : MemberIterator.item(at);
}

/** Sets the result to all names and values, each after a byte with its length. Returns false if they do not fit. */
export function sourcePackFields(entry: usize): bool {
  let used: u32 = 0;
  for (let at = sourceNextField(entry, 0); at != 0; at = sourceNextField(entry, at))
    for (let part = 0; part < 2; part++, used += 1 + lastReadLength) {
      if (part == 0) readField(entry, at);
      else readValue(entry, at);
      if (lastReadLength > 255 || used + lastReadLength >= <u32>SOURCE_BUFFER_BYTES) return false;
      store<u8>(sourceBuffer() + used, lastReadLength);
      Bytes.copy(sourceBuffer() + used + 1, lastReadPtr, lastReadLength);
    }
  setResult(sourceBuffer(), used);
  return true;
}

export function sourceFieldName(entry: usize, position: usize): void {
  readField(entry, position);
  setResult(lastReadPtr, lastReadLength);
}

export function sourceFieldValue(entry: usize, position: usize): void {
  readValue(entry, position);
  setResult(lastReadPtr, lastReadLength);
}

/** Returns a field's expiry time in Unix milliseconds, or Infinity. */
export function sourceFieldExpiry(entry: usize, position: usize): f64 {
  const atMs = fieldTime(entry, position);
  return atMs == NEVER ? Infinity : <f64>atMs;
}

/** Continues a fingerprint with a field's value. `position` may be 0. Returns NaN if the document is too large. */
export function sourceFieldFingerprint(entry: usize, position: usize, previous: f64): f64 {
  FINGERPRINT.begin(previous);
  if (position != 0) {
    readValue(entry, position);
    FINGERPRINT.addText(lastReadPtr, lastReadLength);
  }
  return FINGERPRINT.end();
}
