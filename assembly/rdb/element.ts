// Decodes RDB-encoded elements into the value under construction (builder.ts). Depending on the RDB type, the
// elements come one by one, or together in a single string (a "blob") such as a listpack, ziplist, zipmap or
// intset.
import {
  EMBSTR_LIMIT,
  ENCODING_EMBSTR,
  ENCODING_INT,
  ENCODING_INTSET,
  ENCODING_LISTPACK,
  ENCODING_RAW,
  TYPE_HASH,
  TYPE_LIST,
  TYPE_STREAM,
  TYPE_STRING,
  TYPE_ZSET,
  ENCODING_LISTPACK_EX,
  ENCODING_RECORD,
  TYPE_EXTENDED,
  TYPE_SET,
} from "../abi";
import { REFUSED_OUT_OF_MEMORY } from "../status";
import { parseDouble, parsedDouble } from "../base/double";
import { builtEntry, buildError, fillBuilt, failCorrupt } from "./builder";
import { addNode, addToList } from "./listbuilder";
import {
  addElementField,
  addField,
  convertHashIfLarge,
  expectFields,
  finishFields,
  takeTriples,
} from "./hash/builder";
import { takeListpack } from "./listpackbuilder";
import { addToSet, expectMembers, finishMembers, takeIntset, takeSetListpack } from "./setbuilder";
import { addScored, packScored, takeScoredListpack } from "./zsetbuilder";
import { Entry } from "../table/entry";
import { parse, parsedInteger } from "../base/integers";
import { Intset } from "../formats/intset";
import { Listpack } from "../formats/listpack";
import { isListpack } from "../formats/listpackcheck";
import {
  RDB_NODE_PACKED,
  RDB_NODE_PLAIN,
  RDB_TYPE_HASH,
  RDB_TYPE_HASH_LISTPACK,
  RDB_TYPE_HASH_ZIPLIST,
  RDB_TYPE_HASH_ZIPMAP,
  RDB_TYPE_LIST,
  RDB_TYPE_LIST_QUICKLIST,
  RDB_TYPE_LIST_QUICKLIST_2,
  RDB_TYPE_LIST_ZIPLIST,
  RDB_TYPE_SET,
  RDB_TYPE_SET_INTSET,
  RDB_TYPE_SET_LISTPACK,
  RDB_TYPE_STRING,
  RDB_TYPE_ZSET,
  RDB_TYPE_ZSET_2,
  RDB_TYPE_ZSET_LISTPACK,
  RDB_TYPE_ZSET_ZIPLIST,
} from "./format";
import {
  Input,
  doubleRead,
  lengthRead,
  readDouble,
  readLength,
  readString,
  readTextDouble,
  stringReadLength,
  stringRead,
} from "./read";
import { beginZiplist, nextInZiplist, ziplistIsValid, ziplistLength, ziplistPtr } from "../formats/ziplist";
import {
  beginZipmap,
  nextInZipmap,
  zipmapField,
  zipmapFieldLength,
  zipmapIsValid,
  zipmapValue,
  zipmapValueLength,
} from "../formats/zipmap";
import { presize } from "../table/growth";
import { TableRecord } from "../table/record";
import { hasFieldTimes, isTriplesType, readTimedField, readTriples } from "./hash/in";

const INTEGER: usize = memory.data(8);

/** Returns true if a value of this RDB type is stored as a single string. */
export function isBlob(type: u32): bool {
  switch (type) {
    case RDB_TYPE_STRING:
    case RDB_TYPE_HASH_ZIPMAP:
    case RDB_TYPE_LIST_ZIPLIST:
    case RDB_TYPE_SET_INTSET:
    case RDB_TYPE_ZSET_ZIPLIST:
    case RDB_TYPE_HASH_ZIPLIST:
    case RDB_TYPE_HASH_LISTPACK:
    case RDB_TYPE_ZSET_LISTPACK:
    case RDB_TYPE_SET_LISTPACK:
      return true;
    default:
      return false;
  }
}

/**
 * Returns `isAdded`, the result of a builder function. If it is false, marks `Input` as out of memory or
 * corrupt, according to `buildError`.
 */
function checked(isAdded: bool): bool {
  if (!isAdded) Input.refuse(buildError == REFUSED_OUT_OF_MEMORY);
  return isAdded;
}

/** Chooses the encoding and the table size for a value of `count` elements. Returns false if out of memory. */
export function expectElements(type: u32, count: u64): bool {
  if (Entry.type(builtEntry) == TYPE_LIST || isTriplesType(type)) return true;
  if (type == RDB_TYPE_SET && !checked(expectMembers(count))) return false;
  if (Entry.type(builtEntry) == TYPE_HASH && !checked(expectFields(count, hasFieldTimes(type)))) return false;
  // A false count must not make a short payload expensive. Each element takes at least one byte.
  const likelyCount = min<u64>(count, max<u32>(Input.left(), 1024));
  if (Entry.encoding(builtEntry) == ENCODING_RECORD) presize(Entry.value(builtEntry), likelyCount);
  return true;
}

/**
 * Reads the next element and adds it to the value. If `isKept` is false, the element is only read and is then
 * discarded. Returns false if the input is incomplete or corrupt, or if out of memory.
 */
export function addElement(type: u32, isKept: bool): bool {
  if (type == RDB_TYPE_LIST_QUICKLIST || type == RDB_TYPE_LIST_QUICKLIST_2) return addListNode(type, isKept);
  if (!readString(0)) return false;
  const ptr = stringRead;
  const length = stringReadLength;
  if (type == RDB_TYPE_HASH) {
    if (!readString(1)) return false;
    return !isKept || checked(addField(ptr, length, stringRead, stringReadLength));
  }
  if (type == RDB_TYPE_ZSET || type == RDB_TYPE_ZSET_2) {
    const isRead = type == RDB_TYPE_ZSET ? readTextDouble() : readDouble();
    return isRead && (!isKept || checked(addScored(ptr, length, doubleRead)));
  }
  if (type == RDB_TYPE_LIST) return !isKept || checked(addToList(ptr, length));
  if (type == RDB_TYPE_SET) return !isKept || checked(addToSet(ptr, length));
  return checked(failCorrupt());
}

/** Like `addElement`, for a hash with expiring fields. `earliestMs` is the time in the value's head. */
export function addTimedElement(type: u32, earliestMs: u64, isKept: bool): bool {
  if (isTriplesType(type)) return readTriples() && checked(takeTriples(stringRead, stringReadLength));
  return readTimedField(type, earliestMs) && (!isKept || checked(addElementField()));
}

/** Reads the next quicklist node. Its listpack is validated even if the value is not kept. */
function addListNode(type: u32, isKept: bool): bool {
  let form: u64 = RDB_NODE_PACKED;
  if (type == RDB_TYPE_LIST_QUICKLIST_2) {
    if (!readLength()) return false;
    form = lengthRead;
  }
  if (!readString(0)) return false;
  if (form == RDB_NODE_PLAIN)
    return !isKept || checked(stringReadLength > 0 ? addToList(stringRead, stringReadLength) : failCorrupt());
  if (form != RDB_NODE_PACKED) return checked(failCorrupt());
  if (type == RDB_TYPE_LIST_QUICKLIST) return checked(takeZiplist(stringRead, stringReadLength));
  if (!isKept) return checked(isListpack(stringRead, stringReadLength) || failCorrupt());
  return checked(addNode(stringRead, stringReadLength));
}

/** Reads the single string that contains the whole value. The result is as for `addElement`. */
export function takeBlob(type: u32): bool {
  return readString(0) && checked(takeText(type, stringRead, stringReadLength));
}

function takeText(type: u32, ptr: usize, length: u32): bool {
  switch (type) {
    case RDB_TYPE_STRING:
      return takeString(ptr, length);
    case RDB_TYPE_SET_INTSET:
      return takeIntset(ptr, length);
    case RDB_TYPE_HASH_LISTPACK:
      return takeListpack(ptr, length, 2);
    case RDB_TYPE_SET_LISTPACK:
      return takeSetListpack(ptr, length);
    case RDB_TYPE_HASH_ZIPMAP:
      return takeZipmap(ptr, length);
    case RDB_TYPE_ZSET_LISTPACK:
      return takeScoredListpack(ptr, length);
    case RDB_TYPE_LIST_ZIPLIST:
    case RDB_TYPE_HASH_ZIPLIST:
    case RDB_TYPE_ZSET_ZIPLIST:
      return takeZiplist(ptr, length);
    default:
      return failCorrupt();
  }
}

function takeString(ptr: usize, length: u32): bool {
  if (parse(ptr, length)) {
    store<i64>(INTEGER, parsedInteger);
    return fillBuilt(ENCODING_INT, INTEGER, 8);
  }
  return fillBuilt(length <= <u32>EMBSTR_LIMIT ? ENCODING_EMBSTR : ENCODING_RAW, ptr, length);
}

function takeZipmap(ptr: usize, bytes: u32): bool {
  if (!beginZipmap(ptr, bytes)) return failCorrupt();
  while (nextInZipmap()) {
    if (!addField(zipmapField, zipmapFieldLength, zipmapValue, zipmapValueLength)) return false;
  }
  return zipmapIsValid || failCorrupt();
}

/** Loads a ziplist that contains list elements, or the pairs of a hash or sorted set. */
function takeZiplist(ptr: usize, bytes: u32): bool {
  if (!beginZiplist(ptr, bytes)) return failCorrupt();
  if (Entry.type(builtEntry) == TYPE_LIST) {
    while (nextInZiplist()) if (!addToList(ziplistPtr, ziplistLength)) return false;
    return ziplistIsValid || failCorrupt();
  }
  while (nextInZiplist()) {
    const first = ziplistPtr;
    const length = ziplistLength;
    if (!nextInZiplist()) return failCorrupt();
    if (!addPair(first, length, ziplistPtr, ziplistLength)) return false;
  }
  return ziplistIsValid || failCorrupt();
}

function addPair(first: usize, length: u32, second: usize, secondLength: u32): bool {
  if (Entry.type(builtEntry) == TYPE_HASH) return addField(first, length, second, secondLength);
  if (Entry.type(builtEntry) != TYPE_ZSET) unreachable();
  return parseDouble(second, secondLength) ? addScored(first, length, parsedDouble) : failCorrupt();
}

/** Returns true if the value under construction is an empty collection, which must not be stored. */
export function isBuiltEmpty(): bool {
  switch (Entry.type(builtEntry)) {
    case TYPE_LIST:
    case TYPE_SET:
    case TYPE_HASH:
    case TYPE_ZSET:
      return hasNoElements(Entry.value(builtEntry), Entry.encoding(builtEntry));
    // An empty stream is valid: it still has its last ID and its groups.
    case TYPE_STRING:
    case TYPE_STREAM:
    case TYPE_EXTENDED:
      return false;
    default:
      return unreachable();
  }
}

function hasNoElements(value: usize, encoding: u32): bool {
  if (encoding == ENCODING_LISTPACK || encoding == ENCODING_LISTPACK_EX) return Listpack.isEmpty(value);
  if (encoding == ENCODING_INTSET) return Intset.count(value) == 0;
  if (encoding == ENCODING_RECORD) return TableRecord.count(value) == 0;
  return unreachable();
}

/** Runs the checks that need all elements, and converts the value to the encoding that suits its size. */
export function finishBuilt(type: u32): bool {
  switch (Entry.type(builtEntry)) {
    case TYPE_HASH:
      return (
        (type == RDB_TYPE_HASH_LISTPACK || isTriplesType(type) || finishFields()) && convertHashIfLarge()
      );
    case TYPE_SET:
      return finishMembers(type == RDB_TYPE_SET_LISTPACK);
    case TYPE_ZSET:
      return packScored();
    case TYPE_STRING:
    case TYPE_LIST:
    case TYPE_STREAM:
    case TYPE_EXTENDED:
      return true;
    default:
      return unreachable();
  }
}
