// Builds a hash from its RDB elements. See ../builder.ts for the shared state and the error convention.
import { STATE_HASH_MAX_ENTRIES, ENCODING_LISTPACK_EX } from "../../abi";
import { built, failOutOfMemory, failCorrupt, growBuilt, convertToRecord } from "../builder";
import { appendText, takeListpack } from "../listpackbuilder";
import { Entry } from "../../table/entry";
import { tableFrom, fitsListpack, recordBytesFor } from "../../hash/convert";
import { itemIsNew, setItem } from "../../hash/item";
import { LISTPACK_LIMIT, countFields, isSmallPair, findField, isListpack } from "../../hash/value";
import { Listpack } from "../../formats/listpack";
import { NEVER } from "../../base/fieldtime";
import { INDEX_BYTES } from "../../table/deadlines";
import { TimedHash } from "../../kinds/timedhash";
import { NO_TIME_BYTES, appendNoTime, setTripleTime, timeGrowth } from "../../formats/listpackex";
import { Element } from "../../kinds/element";

/** Adds a field. A duplicate field means that the input is corrupt. */
export function addField(field: usize, fieldLength: u32, value: usize, length: u32, atMs: u64 = NEVER): bool {
  if (isListpack(built) && findField(built, field, fieldLength) != 0) return failCorrupt();
  return addNewField(field, fieldLength, value, length, atMs);
}

/** Like `addField`, without the search of a listpack for a duplicate. */
export function addNewField(field: usize, fieldLength: u32, value: usize, length: u32, atMs: u64): bool {
  if (isListpack(built)) {
    if (staysSmall(fieldLength, length) && fitsListpack(atMs)) {
      const offset = Listpack.bytes(Entry.value(built)) - 1;
      if (!appendText(field, fieldLength) || !appendText(value, length)) return false;
      return !TimedHash.is(built) || appendTime(offset, atMs);
    }
    if (!convertToHashtable()) return false;
  }
  if (!setItem(Entry.value(built), field, fieldLength, value, length, atMs)) return failOutOfMemory();
  return itemIsNew || failCorrupt();
}

/** Adds the field in `Element` with its time. A hash is built either only with this function or without it. */
export function addTimedField(): bool {
  if (!TimedHash.is(built) && !markAsTriples()) return false;
  return addField(Element.text, Element.textLength, Element.value, Element.valueLength, Element.expireAtMs);
}

/** Makes a listpack from `readTriples` the whole value. */
export function takeTriples(lp: usize, bytes: u32): bool {
  return takeListpack(lp, bytes, 3) && markAsTriples();
}

/** Makes the listpack, which must be empty or consist of triples, that of a timed hash. */
export function markAsTriples(): bool {
  Entry.setEncoding(built, ENCODING_LISTPACK_EX);
  return growBuilt(Entry.valueLength(built) + INDEX_BYTES);
}

/** Completes the last triple, which starts at `offset`, and moves it to its sorted position. */
function appendTime(offset: u32, atMs: u64): bool {
  if (!growBuilt(Entry.valueLength(built) + NO_TIME_BYTES)) return false;
  appendNoTime(Entry.value(built));
  if (!growBuilt(Entry.valueLength(built) + timeGrowth(Entry.value(built) + offset, atMs))) return false;
  setTripleTime(Entry.value(built), Entry.value(built) + offset, atMs);
  return true;
}

function staysSmall(fieldLength: u32, length: u32): bool {
  if (!isSmallPair(fieldLength, length, countFields(built) + 1)) return false;
  return <u64>Entry.valueLength(built) + fieldLength + length <= <u64>LISTPACK_LIMIT;
}

/** Converts the listpack, which must not have duplicate fields, to a hashtable. */
function convertToHashtable(): bool {
  return convertToRecord(tableFrom(built), recordBytesFor(built));
}

/** Converts a loaded listpack to a hashtable if it has more than hash-max-listpack-entries fields. */
export function convertHashIfLarge(): bool {
  if (!isListpack(built)) return true;
  return countFields(built) <= load<u32>(STATE_HASH_MAX_ENTRIES) || convertToHashtable();
}
