// Builds a hash from its RDB elements. See ../builder.ts for the shared state and the error convention.
//
// Fields are appended to a listpack without a search. Duplicates are detected, and triples are sorted, in one
// pass at the end.
import { STATE_HASH_MAX_ENTRIES, ENCODING_LISTPACK_EX } from "../../abi";
import {
  builtEntry,
  failOutOfMemory,
  failCorrupt,
  growBuilt,
  convertToRecord,
  replaceBuilt,
  siblingOf,
} from "../builder";
import { appendPair, takeListpack, validateBuilt } from "../listpackbuilder";
import { Entry } from "../../table/entry";
import { tableFrom, fitsListpack, recordBytesFor } from "../../hash/convert";
import { itemIsNew, setItem } from "../../hash/item";
import { LISTPACK_LIMIT, countFields, fieldWidth, isSmallPair, isListpack } from "../../hash/value";
import { LISTPACK_HEAD, Listpack, skipElements } from "../../formats/listpack";
import { NEVER } from "../../base/fieldtime";
import { sortRecords } from "../../heap/sort";
import { alloc, free } from "../../heap/heap";
import { INDEX_BYTES } from "../../table/deadlines";
import { TimedHash } from "../../kinds/timedhash";
import { appendTime, timeBytes, tripleTime } from "../../formats/listpackex";
import { Element } from "../../kinds/element";

/** Prepares an empty hash for `count` calls of `addField`. */
export function expectFields(count: u64, isTimed: bool): bool {
  if (isTimed && !markAsTriples()) return false;
  return count <= load<u32>(STATE_HASH_MAX_ENTRIES) || convertToHashtable();
}

/** Adds a field. A duplicate field means that the input is corrupt. End with `finishFields`. */
export function addField(field: usize, fieldLength: u32, value: usize, length: u32, atMs: u64 = NEVER): bool {
  if (isListpack(builtEntry)) {
    if (staysSmall(fieldLength, length) && fitsListpack(atMs)) {
      if (!appendPair(field, fieldLength, value, length)) return false;
      return !TimedHash.is(builtEntry) || completeTriple(atMs);
    }
    if (!validateFields() || !convertToHashtable()) return false;
  }
  if (!setItem(Entry.value(builtEntry), field, fieldLength, value, length, atMs)) return failOutOfMemory();
  return itemIsNew || failCorrupt();
}

/** Adds the field in `Element` with its time. */
export function addElementField(): bool {
  return addField(Element.text, Element.textLength, Element.value, Element.valueLength, Element.expireAtMs);
}

export function finishFields(): bool {
  return !isListpack(builtEntry) || (validateFields() && (!TimedHash.is(builtEntry) || sortTriples()));
}

/** Makes a listpack from `readTriples` the whole value. */
export function takeTriples(lp: usize, bytes: u32): bool {
  return takeListpack(lp, bytes, 3) && markAsTriples();
}

/** Makes the listpack, which must be empty or consist of triples, that of a timed hash. */
function markAsTriples(): bool {
  Entry.setEncoding(builtEntry, ENCODING_LISTPACK_EX);
  return growBuilt(Entry.valueLength(builtEntry) + INDEX_BYTES);
}

function completeTriple(atMs: u64): bool {
  if (!growBuilt(Entry.valueLength(builtEntry) + timeBytes(atMs))) return false;
  appendTime(Entry.value(builtEntry), atMs);
  return true;
}

function validateFields(): bool {
  return validateBuilt(fieldWidth(builtEntry));
}

@unmanaged
class Triple {
  atMs: u64;
  start: usize;
  end: usize;

  /** The order that `setTripleTime` gives: among equal times the newest is first, unless the time is NEVER. */
  @inline isAfter(other: Triple): bool {
    return this.atMs == other.atMs ? this.atMs != NEVER && this.start < other.start : this.atMs > other.atMs;
  }
}

function sortTriples(): bool {
  const count = countFields(builtEntry);
  const triples = alloc(count * <u32>offsetof<Triple>());
  if (triples == 0) return failOutOfMemory();
  for (let i: u32 = 0, at = Listpack.first(Entry.value(builtEntry)); i < count; i++) {
    const triple = changetype<Triple>(triples + i * offsetof<Triple>());
    triple.atMs = tripleTime(at);
    triple.start = at;
    triple.end = at = skipElements(at, 3);
  }
  const isSorted = sortRecords<Triple>(triples, count) && reorderTriples(triples, count);
  free(triples);
  return isSorted || failOutOfMemory();
}

/** Replaces the listpack with a copy in the order of `triples`. Returns false if out of memory. */
function reorderTriples(triples: usize, count: u32): bool {
  const length = Entry.valueLength(builtEntry);
  const fresh = siblingOf(builtEntry, ENCODING_LISTPACK_EX, length, length);
  if (fresh == 0) return false;
  memory.copy(Entry.value(fresh), Entry.value(builtEntry), length);
  for (let i: u32 = 0, to = Entry.value(fresh) + LISTPACK_HEAD; i < count; i++) {
    const triple = changetype<Triple>(triples + i * offsetof<Triple>());
    memory.copy(to, triple.start, triple.end - triple.start);
    to += triple.end - triple.start;
  }
  replaceBuilt(fresh);
  return true;
}

/** Ignores the number of fields, because a listpack of 65 535 elements or more has to be scanned for it. */
function staysSmall(fieldLength: u32, length: u32): bool {
  if (!isSmallPair(fieldLength, length, 0)) return false;
  return <u64>Entry.valueLength(builtEntry) + fieldLength + length <= <u64>LISTPACK_LIMIT;
}

/** Converts the listpack, which must not have duplicate fields, to a hashtable. */
function convertToHashtable(): bool {
  return convertToRecord(tableFrom(builtEntry), recordBytesFor(builtEntry));
}

/** Converts a loaded listpack to a hashtable if it has more than hash-max-listpack-entries fields. */
export function convertHashIfLarge(): bool {
  if (!isListpack(builtEntry)) return true;
  return countFields(builtEntry) <= load<u32>(STATE_HASH_MAX_ENTRIES) || convertToHashtable();
}
