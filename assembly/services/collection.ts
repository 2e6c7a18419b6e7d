// Transfers collection elements between this WebAssembly module and the TypeScript implementation of SORT.
// The elements of a list, set or sorted set are copied into one buffer, whose format is independent of the
// value's encoding. `setList` creates a list from such a buffer.
//
//   | length u32 | bytes | padding to 4 bytes | length u32 | ...
import {
  ENCODING_LISTPACK,
  STATE_RESULT_NUMBER,
  STATE_RESULT_PTR,
  TYPE_LIST,
  TYPE_NONE,
  TYPE_SET,
  TYPE_ZSET,
} from "../abi";
import { REFUSED_OUT_OF_MEMORY, REFUSED_WRONG_TYPE } from "../status";
import { Bytes } from "../base/bytes";
import { slotOf } from "../base/crc16";
import { fieldOf } from "../hash/access";
import { alloc, free, resize, sizeOf } from "../heap/heap";
import { returnString } from "../keyspace/access";
import { Events } from "../keyspace/events";
import { lookup, lookupRead, lookupWrite } from "../keyspace/expiry";
import { find, removeFound } from "../keyspace/slottable";
import { Element } from "../kinds/element";
import { beginElements, nextElement } from "../kinds/kind";
import { convertBeforeGrowth } from "../list/encoding";
import { hasRoomToPush } from "../list/lists";
import { List, createList, openList, pushElement } from "../list/value";
import { ESTIMATED_OVERHEAD } from "../quicklist/limit";
import { WHOLE_TEXT } from "../rdb/text";
import { SetValue } from "../set/value";
import { Entry } from "../table/entry";
import { unpack } from "../zset/change";
import { Zset } from "../zset/zset";

const HEAD: u32 = 4;
const INITIAL_CAPACITY: u32 = 4096;

let block: usize = 0;
let length: u32 = 0;

/**
 * Looks up a key for SORT and stores its element count in STATE_RESULT_NUMBER. As in Redis, a
 * listpack-encoded sorted set is converted to the encoding for large sorted sets.
 * @returns the key's TYPE_ constant (TYPE_NONE if the key is missing), or REFUSED_WRONG_TYPE if the type
 * cannot be sorted
 */
export function collectionOf(key: usize, keyLength: u32): i32 {
  const entry = lookupRead(slotOf(key, keyLength), key, keyLength);
  const type = entry == 0 ? <u32>TYPE_NONE : Entry.type(entry);
  if (entry != 0 && type != TYPE_LIST && type != TYPE_SET && type != TYPE_ZSET) return REFUSED_WRONG_TYPE;
  store<f64>(STATE_RESULT_NUMBER, entry == 0 ? 0 : <f64>countElements(entry));
  // The conversion may fail when memory is full, which is harmless because the listpack can still be read. A
  // large listpack is not converted: a snapshot or DUMP may be partway through writing it, so a read command
  // must not move it.
  const isListpack = type == TYPE_ZSET && Entry.encoding(entry) == ENCODING_LISTPACK;
  if (isListpack && Entry.valueLength(entry) <= WHOLE_TEXT) unpack(entry);
  return <i32>type;
}

function countElements(entry: usize): u32 {
  if (Entry.type(entry) == TYPE_SET) return SetValue.count(entry);
  if (Entry.type(entry) == TYPE_LIST) {
    openList(entry);
    return List.count();
  }
  if (Entry.type(entry) != TYPE_ZSET) unreachable();
  Zset.open(entry);
  return Zset.count();
}

/**
 * Copies `count` elements, starting at index `from`, into a buffer and stores its address in
 * STATE_RESULT_PTR. The range must be in bounds. The caller must call `freeElements` afterwards.
 * @returns 0 or a REFUSED_ code
 */
export function listElements(key: usize, keyLength: u32, from: u32, count: u32): i32 {
  length = 0;
  block = alloc(INITIAL_CAPACITY);
  if (block == 0) return REFUSED_OUT_OF_MEMORY;
  if (count > 0 && !copyElements(lookup(slotOf(key, keyLength), key, keyLength), from, count))
    return REFUSED_OUT_OF_MEMORY;
  store<u32>(STATE_RESULT_PTR, <u32>block);
  return 0;
}

export function freeElements(): void {
  if (block != 0) free(block);
  block = 0;
}

function copyElements(entry: usize, from: u32, count: u32): bool {
  beginElements(entry);
  for (let left = from; left > 0; left--) {
    // The iteration ends early only when it runs out of memory.
    if (!nextElement()) return false;
  }
  for (let left = count; left > 0; left--) {
    if (!nextElement() || !add(Element.text, Element.textLength)) return false;
  }
  return true;
}

function add(ptr: usize, size: u32): bool {
  const need = (HEAD + size + 3) & ~3;
  if (need > sizeOf(block) - length) {
    const capacity = <u64>length + max<u64>(need, length);
    if (capacity > 0xf0000000) return false;
    const moved = resize(block, length, <u32>capacity);
    if (moved == 0) return false;
    block = moved;
  }
  store<u32>(block + length, size);
  Bytes.copy(block + length + HEAD, ptr, size);
  length += need;
  return true;
}

/**
 * Reads the string or the hash field that a BY or GET pattern names for an element, and returns it by reference.
 * @param star the offset of the star in the pattern
 * @param arrow the offset of the `->` before a field name, or else the pattern's length
 * @returns 1, 0 if the value is missing or the key has another type, or a REFUSED_ code
 */
export function patternValueOf(
  pattern: usize,
  patternLength: u32,
  star: u32,
  arrow: u32,
  element: usize,
  size: u32,
): i32 {
  const keyLength = arrow - 1 + size;
  const key = alloc(max(keyLength, 1));
  if (key == 0) return REFUSED_OUT_OF_MEMORY;
  Bytes.copy(key, pattern, star);
  Bytes.copy(key + star, element, size);
  Bytes.copy(key + star + size, pattern + star + 1, arrow - star - 1);
  const entry = lookupRead(slotOf(key, keyLength), key, keyLength);
  let status = 0;
  if (entry != 0 && arrow == patternLength) status = returnString(entry);
  else if (entry != 0) status = fieldOf(key, keyLength, pattern + arrow + 2, patternLength - arrow - 2);
  free(key);
  return status == REFUSED_WRONG_TYPE ? 0 : status;
}

/**
 * Sets a key to a list, overwriting a value of any type.
 * @param elements a buffer in the format above, with at least one element
 * @param bytes size of the buffer
 * @returns 1 or a REFUSED_ code
 */
export function setList(key: usize, keyLength: u32, elements: usize, bytes: u32): i32 {
  if (!hasRoomToPush(bytes)) return REFUSED_OUT_OF_MEMORY;
  const slot = slotOf(key, keyLength);
  const exists = lookupWrite(slot, key, keyLength) != 0;
  if (exists) {
    removeFound(slot);
    find(slot, key, keyLength);
  }
  const wanted = exists ? Events.suppressCreated() : 0; // an overwritten key does not count as new
  const isCreated = createList(slot, key, keyLength, bytes);
  if (exists) Events.restoreWanted(wanted);
  if (!isCreated) return REFUSED_OUT_OF_MEMORY;
  for (let at = elements; at < elements + bytes;) {
    const size = load<u32>(at);
    // Redis fills quicklist nodes here, and converts a single node to a listpack afterwards.
    if (!convertBeforeGrowth(size + ESTIMATED_OVERHEAD, 1)) return REFUSED_OUT_OF_MEMORY;
    if (!pushElement(at + HEAD, size, false)) return REFUSED_OUT_OF_MEMORY;
    at += (HEAD + size + 3) & ~3;
  }
  if (exists) Events.listGrown(key, keyLength);
  return 1;
}
