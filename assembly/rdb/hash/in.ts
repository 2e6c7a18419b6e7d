// Decodes and validates the RDB types of hashes with expiring fields.
//
//   Redis 24   | earliest time i64 | count | per field: time - earliest + 1 (0 for none), field, value |
//   Redis 22   | count | per field: time (0 for none), field, value |
//   Redis 25   | earliest time i64 | listpack of triples (formats/listpackex.ts) |
//   Redis 23   | listpack of triples |
//   Valkey 22  | count | per field: field, value, time i64 (-1 for none) |
//
// Expired fields are loaded too, as in Redis. A master then deletes them and propagates the deletions.
// Each reader returns false if the input is incomplete or corrupt, or if out of memory.
import { NEVER } from "../../base/fieldtime";
import { Listpack, countElements, skipElements } from "../../formats/listpack";
import { isListpack } from "../../formats/listpackcheck";
import { elementInteger, readElement } from "../../formats/listpackelement";
import { Element } from "../../kinds/element";
import {
  RDB_TYPE_HASH_LISTPACK_EX,
  RDB_TYPE_HASH_LISTPACK_EX_PRE_GA,
  RDB_TYPE_HASH_METADATA,
  RDB_TYPE_HASH_METADATA_PRE_GA,
  RDB_TYPE_HASH_VALKEY,
} from "../format";
import { Input, lengthRead, readLength, readString, stringReadLength, stringRead } from "../read";

/** The latest time that Redis's types can contain. */
const MAX_STORED_TIME: u64 = 0xffffffffffff;

/** Results of `readHead`: the earliest time or 0, and the number of elements. A listpack is one element. */
export let headTimeMs: u64 = 0;
export let headCount: u64 = 0;

export function isTriplesType(type: u32): bool {
  return type == RDB_TYPE_HASH_LISTPACK_EX || type == RDB_TYPE_HASH_LISTPACK_EX_PRE_GA;
}

export function hasFieldTimes(type: u32): bool {
  return (
    isTriplesType(type) ||
    type == RDB_TYPE_HASH_METADATA ||
    type == RDB_TYPE_HASH_METADATA_PRE_GA ||
    type == RDB_TYPE_HASH_VALKEY
  );
}

function refuse(): bool {
  Input.refuse(false);
  return false;
}

/** Reads what precedes the elements of a collection. For the types without times, that is only the count. */
export function readHead(type: u32): bool {
  headTimeMs = 0;
  headCount = 1;
  if (type == RDB_TYPE_HASH_METADATA || type == RDB_TYPE_HASH_LISTPACK_EX) {
    const at = Input.take(8);
    if (at == 0) return false;
    headTimeMs = load<u64>(at);
  }
  if (isTriplesType(type)) return true;
  if (headTimeMs > MAX_STORED_TIME + 1) return refuse();
  if (!readLength()) return false;
  headCount = lengthRead;
  return true;
}

/** Reads a field, its value and its time into `Element`. `earliestMs` is the value's `headTimeMs`. */
export function readTimedField(type: u32, earliestMs: u64): bool {
  if (type == RDB_TYPE_HASH_VALKEY) return readPair() && readValkeyTime();
  if (!readLength()) return false;
  const atMs = type == RDB_TYPE_HASH_METADATA && lengthRead != 0 ? earliestMs + lengthRead - 1 : lengthRead;
  if (max(atMs, lengthRead) > MAX_STORED_TIME) return refuse();
  Element.expireAtMs = atMs == 0 ? NEVER : atMs;
  return readPair();
}

function readPair(): bool {
  if (!readString(0)) return false;
  Element.text = stringRead;
  Element.textLength = stringReadLength;
  if (!readString(1)) return false;
  Element.value = stringRead;
  Element.valueLength = stringReadLength;
  return true;
}

function readValkeyTime(): bool {
  const at = Input.take(8);
  if (at == 0) return false;
  Element.expireAtMs = max<u64>(1, load<u64>(at)); // -1 becomes NEVER
  return load<i64>(at) >= -1 || refuse();
}

/** Reads a listpack of triples into `stringRead` and `stringReadLength`. Does not check for duplicate fields. */
export function readTriples(): bool {
  return readString(0) && (areTriples(stringRead, stringReadLength) || refuse());
}

/** Returns true for a valid listpack of triples whose times are in range and in order. */
export function areTriples(lp: usize, bytes: u32): bool {
  if (!isListpack(lp, bytes) || countElements(lp) % 3 != 0) return false;
  let previousMs: u64 = 0;
  for (let at = Listpack.first(lp); !Listpack.isEnd(at); at = Listpack.next(at)) {
    at = skipElements(at, 2);
    if (!readElement(at) || <u64>elementInteger > MAX_STORED_TIME) return false;
    const atMs = elementInteger == 0 ? NEVER : <u64>elementInteger;
    if (atMs < previousMs) return false;
    previousMs = atMs;
  }
  return true;
}
