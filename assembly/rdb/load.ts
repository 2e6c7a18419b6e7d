// Incremental loader for an RDB-encoded value of any type. The input may be split at any byte, and it is
// untrusted because it can come from RESTORE or from a peer. The value is built outside the keyspace
// (builder.ts) and stored once it is complete.
//
//   load state (68 bytes):
//     | entry u32 | RDB type u16 | counted u8 | kept u8 | left u64 | read u32 | written u32 |
//     | state of stream/builder.ts or module/in.ts, 40 bytes | next open value u32 |
//
//     entry:    the heap block with the key and the value under construction
//     kept:     0 if the value is only validated
//     counted:  0 until the element count has been read
//     left:     the number of remaining elements, once the count has been read
//     read, written:  progress in a long string. A hash keeps its earliest expiry time here, as a u64.
//
// An element is consumed completely or not at all. If an element is incomplete, the caller must pass its
// bytes again, followed by more input.
import {
  ENCODING_EMBSTR,
  ENCODING_INTSET,
  ENCODING_LISTPACK,
  ENCODING_RAW,
  ENCODING_RECORD,
  STATE_ACCESS_CLOCK,
  STATE_RESULT_LENGTH,
  STATE_RESULT_NUMBER,
  STATE_RESULT_PTR,
  TYPE_EXTENDED,
  TYPE_HASH,
  TYPE_LIST,
  TYPE_SET,
  TYPE_STREAM,
  TYPE_STRING,
  TYPE_ZSET,
} from "../abi";
import { REFUSED_OUT_OF_MEMORY, REFUSED_WITH_TEXT } from "../status";
import { lzfExpand, lzfRead, lzfWritten } from "../base/lzf";
import { emptyListpack, LISTPACK_EMPTY } from "../formats/listpack";
import { alloc, free } from "../heap/heap";
import { placeAsNew } from "../keyspace/access";
import { dispose } from "../keyspace/lazyfree";
import { createEmptySet } from "../set/add";
import { STREAM_BYTES, Stream } from "../streamstore/stream";
import { Entry, createEntry } from "../table/entry";
import { ZSET_RECORD } from "../zset/zset";
import { builtEntry, buildError, replaceBuilt, siblingOf, resumeBuild, trimBuilt } from "./builder";
import {
  addElement,
  isBlob,
  isBuiltEmpty,
  expectElements,
  finishBuilt,
  takeBlob,
  addTimedElement,
} from "./element";
import {
  RDB_PAYLOAD_DAMAGED,
  RDB_TYPE_HASH,
  RDB_TYPE_HASH_LISTPACK,
  RDB_TYPE_HASH_ZIPLIST,
  RDB_TYPE_HASH_ZIPMAP,
  RDB_TYPE_LIST,
  RDB_TYPE_LIST_QUICKLIST,
  RDB_TYPE_LIST_QUICKLIST_2,
  RDB_TYPE_LIST_ZIPLIST,
  RDB_TYPE_MODULE,
  RDB_TYPE_SET,
  RDB_TYPE_SET_INTSET,
  RDB_TYPE_SET_LISTPACK,
  RDB_TYPE_STREAM,
  RDB_TYPE_STREAM_2,
  RDB_TYPE_STREAM_3,
  RDB_TYPE_STREAM_4,
  RDB_TYPE_STREAM_5,
  RDB_TYPE_STRING,
  RDB_TYPE_ZSET,
  RDB_TYPE_ZSET_2,
  RDB_TYPE_ZSET_LISTPACK,
  RDB_TYPE_ZSET_ZIPLIST,
  RDB_VALUE_EMPTY,
  RDB_VALUE_OPEN,
  RDB_VALUE_SHORT,
  RDB_VALUE_WHOLE,
} from "./format";
import { hasFieldTimes, headCount, headTimeMs, readHead } from "./hash/in";
import { trackLoaded } from "./loaded";
import { Field } from "./module/field";
import { readModulePart } from "./module/in";
import { Input, rawPacked, rawPtr, rawSize, readRaw } from "./read";
import { STREAM_STATE_BYTES, isStreamWhole, readStreamPart } from "./stream/builder";
import { WHOLE_TEXT } from "./text";

const EARLIEST_TIME: usize = 16;
const PART_STATE: u32 = 24;
const NEXT_OPEN: u32 = PART_STATE + STREAM_STATE_BYTES;
const VALUE_BYTES: u32 = NEXT_OPEN + 4;
/** Head of the list of all load states. Compaction must find these values, which are not in the keyspace. */
const FIRST_OPEN: usize = memory.data(4);
/** The usual load state. A heap block would be an obstacle to compaction, because the host has its address. */
const STATIC_STATE: usize = memory.data(VALUE_BYTES);

/** Accessors for the load state. */
export abstract class Value {
  @inline static firstOpen(): usize {
    return load<u32>(FIRST_OPEN);
  }
  @inline static nextOpen(value: usize): usize {
    return load<u32>(value + NEXT_OPEN);
  }
  @inline static built(value: usize): usize {
    return load<u32>(value);
  }
  @inline static setBuilt(value: usize, entry: usize): void {
    store<u32>(value, <u32>entry);
  }
  @inline static type(value: usize): u32 {
    return load<u16>(value, 4);
  }
  @inline static isKept(value: usize): bool {
    return load<u8>(value, 7) != 0;
  }
  @inline static isCounted(value: usize): bool {
    return load<u8>(value, 6) != 0;
  }
  /**
   * Progress in a long string: `read` is the number of compressed bytes read, and `written` is the number of
   * uncompressed bytes written.
   */
  @inline static read(value: usize): u32 {
    return load<u32>(value, 16);
  }
  @inline static written(value: usize): u32 {
    return load<u32>(value, 20);
  }
  @inline static setProgress(value: usize, read: u32, written: u32): void {
    store<u32>(value, read, 16);
    store<u32>(value, written, 20);
  }
  @inline static left(value: usize): u64 {
    return load<u64>(value, 8);
  }
  /** Sets the number of remaining elements, and marks the count as read. */
  @inline static setLeft(value: usize, left: u64): void {
    store<u8>(value, 1, 6);
    store<u64>(value, left, 8);
  }
}

/** Maps an RDB type to a TYPE_ constant. Returns 0 for an unsupported type. */
function typeOf(type: u32): u32 {
  switch (type) {
    case RDB_TYPE_STRING:
      return TYPE_STRING;
    case RDB_TYPE_LIST:
    case RDB_TYPE_LIST_ZIPLIST:
    case RDB_TYPE_LIST_QUICKLIST:
    case RDB_TYPE_LIST_QUICKLIST_2:
      return TYPE_LIST;
    case RDB_TYPE_SET:
    case RDB_TYPE_SET_INTSET:
    case RDB_TYPE_SET_LISTPACK:
      return TYPE_SET;
    case RDB_TYPE_ZSET:
    case RDB_TYPE_ZSET_2:
    case RDB_TYPE_ZSET_ZIPLIST:
    case RDB_TYPE_ZSET_LISTPACK:
      return TYPE_ZSET;
    case RDB_TYPE_HASH:
    case RDB_TYPE_HASH_ZIPMAP:
    case RDB_TYPE_HASH_ZIPLIST:
    case RDB_TYPE_HASH_LISTPACK:
      return TYPE_HASH;
    case RDB_TYPE_STREAM:
    case RDB_TYPE_STREAM_2:
    case RDB_TYPE_STREAM_3:
    case RDB_TYPE_STREAM_4:
    case RDB_TYPE_STREAM_5:
      return TYPE_STREAM;
    case RDB_TYPE_MODULE:
      return TYPE_EXTENDED;
    default:
      return hasFieldTimes(type) ? TYPE_HASH : 0;
  }
}

/**
 * Starts loading a value for `key`. The address of the load state is returned in STATE_RESULT_PTR.
 * @param expireAtMs expiry time, or 0 for none
 * @param isKept false to only validate the value, as far as that is possible without storing its elements
 * @returns 0 on success, RDB_PAYLOAD_DAMAGED or REFUSED_OUT_OF_MEMORY
 */
export function rdbOpen(type: u32, key: usize, keyLength: u32, expireAtMs: f64, isKept: bool): i32 {
  const valueType = typeOf(type);
  if (valueType == 0) return RDB_PAYLOAD_DAMAGED;
  const entry = newBuilt(valueType, key, keyLength, expireAtMs);
  if (entry == 0) return REFUSED_OUT_OF_MEMORY;
  const value = Value.firstOpen() == 0 ? STATIC_STATE : alloc(VALUE_BYTES);
  if (value == 0) {
    dispose(entry);
    return REFUSED_OUT_OF_MEMORY;
  }
  store<u32>(value + NEXT_OPEN, <u32>Value.firstOpen());
  store<u32>(FIRST_OPEN, <u32>value);
  Value.setBuilt(value, entry);
  store<u32>(value, type, 4);
  store<u8>(value, <u8>isKept, 7);
  memory.fill(value + PART_STATE, 0, STREAM_STATE_BYTES);
  if (isBlob(type)) Value.setLeft(value, 1);
  store<u32>(STATE_RESULT_PTR, <u32>value);
  return 0;
}

function newBuilt(type: u32, key: usize, keyLength: u32, expireAtMs: f64): usize {
  if (type == TYPE_STRING) return createEntry(key, keyLength, type, ENCODING_EMBSTR, 0, 0, expireAtMs);
  if (type == TYPE_SET) return createEmptySet(key, keyLength, ENCODING_INTSET, expireAtMs);
  if (type == TYPE_ZSET) {
    const set = createEntry(key, keyLength, type, ENCODING_RECORD, ZSET_RECORD, ZSET_RECORD, expireAtMs);
    if (set != 0) memory.fill(Entry.value(set), 0, ZSET_RECORD);
    return set;
  }
  if (type == TYPE_STREAM) {
    const stream = createEntry(key, keyLength, type, ENCODING_RECORD, STREAM_BYTES, STREAM_BYTES, expireAtMs);
    if (stream != 0) Stream.init(Entry.value(stream));
    return stream;
  }
  if (type == TYPE_EXTENDED) return createEntry(key, keyLength, type, ENCODING_RAW, 0, 0, expireAtMs);
  if (type != TYPE_LIST && type != TYPE_HASH) unreachable();
  const size = LISTPACK_EMPTY;
  const entry = createEntry(key, keyLength, type, ENCODING_LISTPACK, size, size, expireAtMs);
  if (entry != 0) emptyListpack(Entry.value(entry));
  return entry;
}

/**
 * Passes the next input bytes to the loader. The number of bytes consumed is returned in STATE_RESULT_LENGTH.
 * The result is one of:
 * - RDB_VALUE_WHOLE: the value is complete.
 * - RDB_VALUE_OPEN: the caller must pass the unconsumed bytes again, followed by at least STATE_RESULT_NUMBER
 *   more bytes.
 * - RDB_VALUE_EMPTY or an error code: the caller must call `rdbClose`. The text of REFUSED_WITH_TEXT describes
 *   an unsupported value.
 */
export function rdbFeed(value: usize, ptr: usize, length: u32): i32 {
  Input.begin(ptr, length);
  let taken = ptr;
  let outcome: i32 = RDB_VALUE_OPEN;
  while (outcome == RDB_VALUE_OPEN && readNext(value)) {
    taken = Input.at();
    if (hasPlainElements(Value.type(value))) {
      taken = readElements(value);
      if (Value.left(value) != 0) break;
    }
    if (Value.isCounted(value) && Value.left(value) == 0) outcome = finishValue(value);
  }
  if (Input.isOutOfMemory()) return REFUSED_OUT_OF_MEMORY;
  if (Input.isDamaged()) return Input.isUnsupported() ? REFUSED_WITH_TEXT : RDB_PAYLOAD_DAMAGED;
  store<u32>(STATE_RESULT_LENGTH, <u32>(taken - ptr));
  store<f64>(STATE_RESULT_NUMBER, <f64>Input.wanted());
  return outcome;
}

/**
 * Reads the element count or the next element. Returns false if the input is incomplete or corrupt, or if out
 * of memory.
 */
function readNext(value: usize): bool {
  if (Entry.type(Value.built(value)) == TYPE_STREAM) return readNextStreamPart(value);
  if (Value.type(value) == RDB_TYPE_MODULE) return readNextModulePart(value);
  const type = Value.type(value);
  resumeBuild(Value.built(value));
  if (!Value.isCounted(value)) return readCount(value, type);
  let isRead: bool;
  if (hasFieldTimes(type))
    isRead = addTimedElement(type, load<u64>(value, EARLIEST_TIME), Value.isKept(value));
  else isRead = isBlob(type) ? takeBlob(type) : addElement(type, Value.isKept(value));
  Value.setBuilt(value, builtEntry);
  if (isRead) Value.setLeft(value, Value.left(value) - 1);
  return isRead;
}

/** Reads elements up to the last one or the first failure. Returns the address after the last complete element. */
function readElements(value: usize): usize {
  const type = Value.type(value);
  const isKept = Value.isKept(value);
  let left = Value.left(value);
  let taken = Input.at();
  for (; left != 0 && addElement(type, isKept); left--) taken = Input.at();
  Value.setBuilt(value, builtEntry);
  Value.setLeft(value, left);
  return taken;
}

/** Returns true for the RDB types that consist of a count and that many short elements. */
export function hasPlainElements(type: u32): bool {
  return type == RDB_TYPE_HASH || type == RDB_TYPE_SET || type == RDB_TYPE_ZSET_2;
}

function readCount(value: usize, type: u32): bool {
  if (!readHead(type)) return false;
  Value.setLeft(value, headCount);
  store<u64>(value, headTimeMs, EARLIEST_TIME);
  const isPrepared = !Value.isKept(value) || expectElements(type, headCount);
  Value.setBuilt(value, builtEntry);
  return isPrepared;
}

function readNextStreamPart(value: usize): bool {
  resumeBuild(Value.built(value));
  if (!readStreamPart(value + PART_STATE, Value.type(value), Value.isKept(value))) return false;
  if (isStreamWhole(value + PART_STATE)) Value.setLeft(value, 0);
  return true;
}

function readNextModulePart(value: usize): bool {
  resumeBuild(Value.built(value));
  if (!readModulePart(value + PART_STATE, Value.isKept(value))) return false;
  Value.setBuilt(value, builtEntry);
  if (Field.isEnd()) Value.setLeft(value, 0);
  return true;
}

/**
 * Finishes a fully read value: converts it to the encoding that suits its size and releases spare capacity.
 */
function finishValue(value: usize): i32 {
  if (!Value.isKept(value)) return RDB_VALUE_WHOLE;
  resumeBuild(Value.built(value));
  if (isBuiltEmpty()) return RDB_VALUE_EMPTY;
  const isFinished = finishBuilt(Value.type(value));
  if (isFinished) trimBuilt();
  Value.setBuilt(value, builtEntry);
  return isFinished ? RDB_VALUE_WHOLE : buildError;
}

/**
 * Resumes building a long string of `size` bytes, and allocates it on the first call. Returns false if out of
 * memory.
 */
function resumeLongString(value: usize, size: u32): bool {
  resumeBuild(Value.built(value));
  if (Entry.valueLength(builtEntry) == size) return true;
  const fresh = siblingOf(builtEntry, ENCODING_RAW, size, size);
  if (fresh == 0) return false;
  replaceBuilt(fresh);
  Value.setBuilt(value, fresh);
  Value.setProgress(value, 0, 0);
  return true;
}

/**
 * Appends the next bytes of a long uncompressed string. The rest of the string does not have to be available
 * yet.
 * @param size the total length of the string
 * @returns RDB_VALUE_OPEN, RDB_VALUE_WHOLE or REFUSED_OUT_OF_MEMORY
 */
export function rdbFeedBytes(value: usize, ptr: usize, length: u32, size: u32): i32 {
  if (!resumeLongString(value, size)) return REFUSED_OUT_OF_MEMORY;
  const written = Value.written(value);
  memory.copy(Entry.value(builtEntry) + written, ptr, length);
  Value.setProgress(value, 0, written + length);
  return written + length == size ? RDB_VALUE_WHOLE : RDB_VALUE_OPEN;
}

/**
 * Copies or decompresses the next part of a long string. The string's complete RDB encoding must be passed on
 * every call.
 * @param budget the approximate number of bytes to produce in this call
 * @returns RDB_VALUE_OPEN, RDB_VALUE_WHOLE, RDB_VALUE_SHORT (use `rdbFeed` instead) or an error code
 */
export function rdbFeedText(value: usize, ptr: usize, length: u32, budget: u32): i32 {
  Input.begin(ptr, length);
  if (!readRaw()) return RDB_PAYLOAD_DAMAGED;
  if (rawSize <= WHOLE_TEXT) return RDB_VALUE_SHORT;
  if (!resumeLongString(value, rawSize)) return REFUSED_OUT_OF_MEMORY;
  const text = Entry.value(builtEntry);
  const done = Value.written(value);
  if (rawPacked == 0) {
    const piece = min(budget, rawSize - done);
    memory.copy(text + done, rawPtr + done, piece);
    Value.setProgress(value, 0, done + piece);
  } else {
    if (!lzfExpand(rawPtr, rawPacked, text, rawSize, Value.read(value), done, budget))
      return RDB_PAYLOAD_DAMAGED;
    Value.setProgress(value, lzfRead, lzfWritten);
  }
  return Value.written(value) == rawSize ? RDB_VALUE_WHOLE : RDB_VALUE_OPEN;
}

/**
 * Stores a completed value under its key, replacing any existing value, and frees the load state. Returns 1
 * or REFUSED_OUT_OF_MEMORY.
 */
export function rdbStore(value: usize, database: u32): i32 {
  const entry = Value.built(value);
  if (!ASC_NO_ASSERT) trackLoaded(entry);
  Entry.setClock(entry, load<u32>(STATE_ACCESS_CLOCK));
  if (!placeAsNew(database, entry)) return REFUSED_OUT_OF_MEMORY;
  freeState(value);
  return 1;
}

/** Frees the load state of a completed value, and returns the value's entry. The caller takes ownership. */
export function detachEntry(value: usize): usize {
  const entry = Value.built(value);
  if (!ASC_NO_ASSERT) trackLoaded(entry);
  freeState(value);
  return entry;
}

/** Frees a value that was not stored, and its load state. */
export function rdbClose(value: usize): void {
  dispose(Value.built(value));
  freeState(value);
}

function freeState(value: usize): void {
  let link = FIRST_OPEN;
  while (<usize>load<u32>(link) != value) link = load<u32>(link) + NEXT_OPEN;
  store<u32>(link, <u32>Value.nextOpen(value));
  if (value != STATIC_STATE) free(value);
}
