// Serializes a value of any type in RDB format; a large value is written in several steps. The encoding is
// the one that redis-server uses, so redis-server can load it, and small values are byte-identical.
//
//   string, listpack, intset   one string with the value's bytes
//   list                       node count, then the nodes                              nodesout.ts
//   set, hash                  count, then the members, or the fields and values       membersout.ts
//   hash with field expiry     depends on the dialect                                  hash/out.ts
//   sorted set                 count, then the members and scores                      scoredout.ts
//   stream                     listpack count, the listpacks, metadata and groups      stream/out.ts
//   extended                   module ID, then the kind's fields                       module/out.ts
import {
  ENCODING_INT,
  ENCODING_INTSET,
  ENCODING_LISTPACK,
  ENCODING_RECORD,
  TYPE_EXTENDED,
  TYPE_HASH,
  TYPE_LIST,
  TYPE_NONE,
  TYPE_SET,
  TYPE_STREAM,
  TYPE_STRING,
  TYPE_ZSET,
} from "../abi";
import { Listpack, listpackCount } from "../formats/listpack";
import { elementLength, elementPtr, readText } from "../formats/listpackelement";
import { Quicklist } from "../quicklist/quicklist";
import { Entry } from "../table/entry";
import { countMembers } from "../table/members";
import {
  RDB_NODE_PACKED,
  RDB_TYPE_LIST_QUICKLIST_2,
  RDB_TYPE_MODULE,
  RDB_TYPE_SET,
  RDB_TYPE_SET_INTSET,
  RDB_TYPE_STRING,
  RDB_TYPE_ZSET_2,
  RDB_TYPE_ZSET_LISTPACK,
} from "./format";
import { MembersOut } from "./membersout";
import { NodesOut } from "./nodesout";
import { ScoredOut } from "./scoredout";
import { StreamOut } from "./stream/out";
import { rdbTypeOfStream } from "./stream/type";
import { LongText, writeText } from "./text";
import { Out, reserve, writeInteger, writeLength, writeString } from "./write";
import { TimesOut, TriplesOut, rdbTypeOfHash } from "./hash/out";
import { TimedHash } from "../kinds/timedhash";
import { countFields } from "../hash/value";
import { INDEX_BYTES } from "../table/deadlines";
import { ModuleOut } from "./module/out";

/**
 * The value in progress: NOTHING, TEXT for a value written as one string, or the TYPE_ constant of a large
 * collection.
 */
let writing: u32 = 0;
const NOTHING: u32 = TYPE_NONE;
const TEXT: u32 = TYPE_STRING;
/** A listpackex that is written field by field. */
const TRIPLES: u32 = 16;
/** Address and length of the string when `writing` is TEXT. */
let text: usize = 0;
let textLength: u32 = 0;

/** Returns the RDB type under which the value of a keyspace entry is written. */
export function rdbTypeOf(entry: usize): u32 {
  const encoding = Entry.encoding(entry);
  switch (Entry.type(entry)) {
    case TYPE_STRING:
      return RDB_TYPE_STRING;
    case TYPE_LIST:
      return RDB_TYPE_LIST_QUICKLIST_2;
    case TYPE_SET:
      if (encoding == ENCODING_INTSET) return RDB_TYPE_SET_INTSET;
      return encoding == ENCODING_LISTPACK || encoding == ENCODING_RECORD ? RDB_TYPE_SET : unreachable();
    case TYPE_HASH:
      return rdbTypeOfHash(entry);
    case TYPE_STREAM:
      return rdbTypeOfStream(Entry.value(entry));
    case TYPE_ZSET:
      if (encoding == ENCODING_LISTPACK) return RDB_TYPE_ZSET_LISTPACK;
      return encoding == ENCODING_RECORD ? RDB_TYPE_ZSET_2 : unreachable();
    case TYPE_EXTENDED:
      return RDB_TYPE_MODULE;
    default:
      return unreachable();
  }
}

/**
 * Writes a value, or the start of a large one. The caller must then call `writeMore` while `isWriting`
 * returns true. Returns false if out of memory.
 */
export function writeValue(entry: usize): bool {
  const value = Entry.value(entry);
  const type = Entry.type(entry);
  endWriting();
  if (Entry.encoding(entry) == ENCODING_INT) return writeInteger(Entry.integer(entry));
  if (TimedHash.hasExpiringField(entry) && !TimesOut.beforeHash(entry)) return false;
  if (TriplesOut.isNeeded(entry)) {
    writing = TRIPLES;
    TriplesOut.begin(value);
    return writeCount(countFields(entry));
  }
  if (Entry.encoding(entry) != ENCODING_RECORD) {
    if (type == TYPE_SET && Entry.encoding(entry) == ENCODING_LISTPACK) return writeSetListpack(value);
    if (type == TYPE_LIST && !writeNodeHead()) return false;
    text = value;
    textLength = unpaddedLength(entry);
    return writeWhole(0);
  }
  writing = type;
  switch (type) {
    case TYPE_LIST:
      NodesOut.begin(value);
      return writeCount(Quicklist.nodes(value));
    case TYPE_SET:
    case TYPE_HASH:
      MembersOut.begin(value, type == TYPE_HASH);
      return writeCount(countMembers(value));
    case TYPE_ZSET:
      ScoredOut.begin(value, countMembers(value));
      return writeCount(countMembers(value));
    case TYPE_STREAM:
      return StreamOut.begin(value);
    case TYPE_EXTENDED:
      return ModuleOut.begin(value);
    default:
      return unreachable();
  }
}

function unpaddedLength(entry: usize): u32 {
  return Entry.valueLength(entry) - (TimedHash.is(entry) ? INDEX_BYTES : 0);
}

/** Writes a value that is serialized as a single string. For a long string, performs only the next step. */
function writeWhole(budget: u32): bool {
  const isWritten = writeText(text, textLength, budget);
  writing = LongText.isOpen() ? TEXT : NOTHING;
  return isWritten;
}

/**
 * Writes the two bytes that precede the listpack of a short list. RDB stores such a list as a quicklist with
 * one node: the node count is 1, and RDB_NODE_PACKED marks the node as a listpack.
 */
function writeNodeHead(): bool {
  if (!reserve(2)) return false;
  Out.byte(1);
  Out.byte(RDB_NODE_PACKED);
  return true;
}

/** Writes a set listpack member by member, because RDB version 10 has no type for it. */
function writeSetListpack(lp: usize): bool {
  if (!writeCount(listpackCount(lp))) return false;
  for (let at = Listpack.first(lp); !Listpack.isEnd(at); at = Listpack.next(at)) {
    readText(at);
    if (!writeString(elementPtr, elementLength)) return false;
  }
  return true;
}

function writeCount(count: u32): bool {
  if (!reserve(8)) return false;
  writeLength(count);
  return true;
}

/** Returns true if the value in progress is unfinished. */
export function isWriting(): bool {
  switch (writing) {
    case NOTHING:
      return false;
    case TEXT:
      return true;
    case TRIPLES:
      return TriplesOut.isOpen();
    case TYPE_LIST:
      return NodesOut.isOpen();
    case TYPE_SET:
    case TYPE_HASH:
      return MembersOut.isOpen();
    case TYPE_ZSET:
      return ScoredOut.isOpen();
    case TYPE_STREAM:
      return StreamOut.isOpen();
    case TYPE_EXTENDED:
      return ModuleOut.isOpen();
    default:
      return unreachable();
  }
}

/**
 * Continues the value in progress until it is finished, the output buffer contains at least `budget` bytes,
 * or one step of a long string has run. Returns false if out of memory.
 */
export function writeMore(budget: u32): bool {
  switch (writing) {
    case NOTHING:
      return true;
    case TEXT:
      return writeWhole(budget);
    case TRIPLES:
      return TriplesOut.more(budget);
    case TYPE_LIST:
      return NodesOut.more(budget);
    case TYPE_SET:
    case TYPE_HASH:
      return MembersOut.more(budget);
    case TYPE_ZSET:
      return ScoredOut.more(budget);
    case TYPE_STREAM:
      return StreamOut.more(budget);
    case TYPE_EXTENDED:
      return ModuleOut.more(budget);
    default:
      return unreachable();
  }
}

/** Discards the state of the value in progress, so that the value may change again. */
export function endWriting(): void {
  writing = NOTHING;
}

/** Size of a saved `WriteCursor` in bytes. */
export const CURSOR_BYTES: u32 = 40;
const POSITION: usize = 12;

/**
 * The saved position in a partially written value. The position stays valid if the value moves in memory, but
 * not if the value is modified. The first three fields are the state of an unfinished long string (see
 * text.ts).
 *
 *   | phase u32 | compression job u32 | bytes copied u32 | type-specific position, up to 28 bytes |
 */
export abstract class WriteCursor {
  static save(to: usize): void {
    store<u32>(to, LongText.phase());
    store<u32>(to, <u32>LongText.job(), 4);
    store<u32>(to, LongText.copied(), 8);
    if (isWriting() && writing != TEXT) {
      if (writing == TYPE_LIST) NodesOut.suspend(to + POSITION);
      else if (writing == TRIPLES) TriplesOut.suspend(to + POSITION);
      else if (writing == TYPE_ZSET) ScoredOut.suspend(to + POSITION);
      else if (writing == TYPE_STREAM) StreamOut.suspend(to + POSITION);
      else if (writing == TYPE_SET || writing == TYPE_HASH) MembersOut.suspend(to + POSITION);
      else if (writing == TYPE_EXTENDED) ModuleOut.suspend(to + POSITION);
      else unreachable();
    }
    LongText.suspend();
    endWriting();
  }

  /** Returns the compression job (text.ts) owned by a saved cursor, or 0 if there is none. */
  @inline static job(cursor: usize): usize {
    return load<u32>(cursor, 4);
  }

  /** Resumes writing the unfinished value of `entry` from a saved cursor. */
  static resume(from: usize, entry: usize): void {
    const value = Entry.value(entry);
    writing = Entry.encoding(entry) == ENCODING_RECORD ? Entry.type(entry) : TEXT;
    if (TriplesOut.isNeeded(entry)) writing = TRIPLES;
    LongText.resume(load<u32>(from), load<u32>(from, 4), load<u32>(from, 8));
    text = value;
    textLength = unpaddedLength(entry);
    if (writing == TEXT) return;
    if (writing == TYPE_LIST) NodesOut.resume(from + POSITION, value);
    else if (writing == TRIPLES) TriplesOut.resume(from + POSITION, value);
    else if (writing == TYPE_ZSET) ScoredOut.resume(from + POSITION, value);
    else if (writing == TYPE_STREAM) StreamOut.resume(from + POSITION, value);
    else if (writing == TYPE_SET) MembersOut.resume(from + POSITION, value, false);
    else if (writing == TYPE_HASH) MembersOut.resume(from + POSITION, value, true);
    else if (writing == TYPE_EXTENDED) ModuleOut.resume(from + POSITION, value);
    else unreachable();
  }
}
