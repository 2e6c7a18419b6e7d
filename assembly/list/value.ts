// Storage of a list. A short list is one listpack stored inline in the key's entry (the heap block that
// contains the key). A longer list is a quicklist.
//
//   ENCODING_LISTPACK  | listpack |          at most MAX_INLINE_BYTES, and within the limits of one node
//   ENCODING_RECORD    | quicklist header |
//
// Commands see both encodings as a sequence of chunks: either the quicklist's nodes, or the single chunk
// INLINE. All functions operate on the current list, which `openList` sets. Before an operation that may
// resize the entry, the most recent key lookup must have been for this list's key.
import { NewAddress } from "../heap/heap";
import { ENCODING_LISTPACK, ENCODING_RECORD, TYPE_LIST } from "../abi";
import { Entry } from "../table/entry";
import { canAddElement } from "../quicklist/limit";
import { Node, copyNode, freeNode, spliceNode } from "../quicklist/node";
import { readNode, decompressNode } from "../quicklist/compression";
import {
  LISTPACK_EMPTY,
  LISTPACK_HEAD,
  Listpack,
  emptyListpack,
  listpackCount,
  replaceBytes,
  seekElement,
  skipElements,
} from "../formats/listpack";
import { elementSize, writeElement } from "../formats/listpackelement";
import {
  QUICKLIST_BYTES,
  Quicklist,
  emptyQuicklist,
  linkNode,
  popQuicklist,
  prepareRange,
  pushQuicklist,
  removeElement,
  removeRange,
  seekNode,
  foundNodeIndex,
  foundNode,
} from "../quicklist/quicklist";
import { find } from "../keyspace/slottable";
import { createValue, replaceValue, resizeValue } from "../keyspace/value";

/** The chunk value for the inline listpack. All other chunk values are node addresses. */
const INLINE: usize = 1;
/** Maximum size of an inline listpack. It is small because a change at the front moves the whole listpack. */
export const MAX_INLINE_BYTES: u32 = 1024;

let entry: usize = 0;

/** Results of `seekChunk`: the chunk, and the element's index within it. */
export let foundChunk: usize = 0;
export let foundIndex: u32 = 0;

export function isInline(chunk: usize): bool {
  return chunk == INLINE;
}

export abstract class List {
  @inline static isInline(): bool {
    return Entry.encoding(entry) == ENCODING_LISTPACK;
  }
  /**
   * Returns true if OBJECT ENCODING reports `listpack`. Such a list grows in its only chunk, because
   * encoding.ts has checked the limits.
   */
  @inline static isListpack(): bool {
    return List.isInline() || !Quicklist.isConverted(List.value());
  }
  /** Returns the address of the inline listpack or of the quicklist header. */
  @inline static value(): usize {
    return Entry.value(entry);
  }
  /** Returns the number of elements. */
  @inline static count(): u32 {
    return List.isInline() ? listpackCount(List.value()) : Quicklist.count(List.value());
  }
}

/**
 * Returns true if an inline listpack can take one more element of `length` bytes, whose encoded size is
 * `size`.
 */
export function fitsInline(lp: usize, size: u32, length: u32): bool {
  const bytes = Listpack.bytes(lp);
  return <u64>bytes + size <= MAX_INLINE_BYTES && canAddElement(bytes, listpackCount(lp), length);
}

/** Makes the list in the given entry the current list. */
export function openList(list: usize): void {
  entry = list;
}

/**
 * Adds an empty list and makes it the current list. The most recent key lookup must have been a miss for this
 * key. Returns false if out of memory.
 */
export function createList(slot: u32, key: usize, keyLength: u32, capacity: u32): bool {
  const inlineCapacity = min(max(capacity, LISTPACK_EMPTY), MAX_INLINE_BYTES);
  const created = createValue(
    slot,
    key,
    keyLength,
    TYPE_LIST,
    ENCODING_LISTPACK,
    LISTPACK_EMPTY,
    inlineCapacity,
  );
  if (created == 0) return false;
  // Look the new entry up, because only the most recently found entry can be resized.
  entry = find(slot, key, keyLength);
  emptyListpack(List.value());
  return true;
}

/**
 * Converts the current list from an inline listpack to a quicklist. Returns false if out of memory; nothing
 * is changed then.
 */
export function convertToQuicklist(): bool {
  const lp = List.value();
  const count = listpackCount(lp);
  const node: usize = count == 0 ? 0 : copyNode(lp, count);
  if (count != 0 && node == 0) return false;
  const moved = replaceValue(entry, ENCODING_RECORD, QUICKLIST_BYTES);
  if (moved == 0) {
    if (node != 0) freeNode(node);
    return false;
  }
  entry = moved;
  emptyQuicklist(List.value());
  if (node != 0) linkNode(List.value(), node, 0);
  return true;
}

/** Adds an element at the head or tail. Returns false if out of memory; the elements are then unchanged. */
export function pushElement(ptr: usize, length: u32, atFront: bool): bool {
  if (List.isInline()) {
    const lp = List.value();
    const size = elementSize(ptr, length);
    if (Listpack.bytes(lp) + size <= MAX_INLINE_BYTES) {
      const at = spliceInline(atFront ? LISTPACK_HEAD : Listpack.bytes(lp) - 1, 0, size, 1);
      if (at != 0) writeElement(at, ptr, length);
      return at != 0;
    }
    if (!convertToQuicklist()) return false;
  }
  return pushQuicklist(List.value(), ptr, length, atFront, List.isListpack());
}

/**
 * Returns the first or last element, and decompresses its node so that `popElement` cannot fail. Returns 0 if
 * out of memory.
 */
export function endElement(atFront: bool): usize {
  if (List.isInline()) return endOf(List.value(), atFront);
  const list = List.value();
  const node = atFront ? Quicklist.head(list) : Quicklist.tail(list);
  return decompressNode(node) ? endOf(Node.listpack(node), atFront) : 0;
}

function endOf(lp: usize, atFront: bool): usize {
  return atFront ? Listpack.first(lp) : Listpack.last(lp);
}

/** Removes the first or last element. Must follow `endElement` for the same end. */
export function popElement(atFront: bool): void {
  if (!List.isInline()) return popQuicklist(List.value(), atFront);
  const lp = List.value();
  const end = Listpack.end(lp);
  const at = endOf(lp, atFront);
  const bytes = <u32>((atFront ? Listpack.next(at) : end) - at);
  assert(spliceInline(<u32>(at - lp), bytes, 0, -1) != 0);
}

/**
 * Replaces `oldSize` bytes at `offset` of the inline listpack with an uninitialised gap of `size` bytes, and
 * adds `more` to the element count. Returns the gap's address, or 0 if out of memory.
 */
function spliceInline(offset: u32, oldSize: u32, size: u32, more: i32): usize {
  const total = Listpack.bytes(List.value()) - oldSize + size;
  if (size > oldSize) {
    const moved = resizeValue(entry, total);
    if (moved == 0) return 0;
    entry = moved;
    return replaceBytes(List.value(), List.value() + offset, oldSize, size, more);
  }
  replaceBytes(List.value(), List.value() + offset, oldSize, size, more);
  entry = resizeValue(entry, total);
  return List.value() + offset;
}

// --- Chunks -------------------------------------------------------------------------------------------------------

export abstract class Chunk {
  /** Returns the first chunk of the current list, or the last if `fromFront` is false. */
  @inline static first(fromFront: bool): usize {
    if (List.isInline()) return INLINE;
    return fromFront ? Quicklist.head(List.value()) : Quicklist.tail(List.value());
  }
  /** Returns the next chunk, or the previous one if `fromFront` is false. Returns 0 at the end. */
  @inline static next(chunk: usize, fromFront: bool): usize {
    if (chunk == INLINE) return 0;
    return fromFront ? Node.next(chunk) : Node.prev(chunk);
  }
  @inline static count(chunk: usize): u32 {
    return chunk == INLINE ? listpackCount(List.value()) : Node.count(chunk);
  }
  /**
   * Returns a chunk's listpack for reading, or 0 if out of memory. The listpack is valid until the list
   * changes or other chunks are read.
   */
  @inline static read(chunk: usize): usize {
    return chunk == INLINE ? List.value() : readNode(chunk);
  }
  /** Returns the listpack of a writable (uncompressed) chunk. */
  @inline static listpack(chunk: usize): usize {
    return chunk == INLINE ? List.value() : Node.listpack(chunk);
  }
}

/** Finds the element at `index`, which must be in range. Sets `foundChunk` and `foundIndex`. */
export function seekChunk(index: u32): void {
  foundChunk = INLINE;
  foundIndex = index;
  if (List.isInline()) return;
  seekNode(List.value(), index);
  foundChunk = foundNode;
  foundIndex = foundNodeIndex;
}

/**
 * Decompresses a chunk so that elements can be removed from it. The chunk value stays valid. Returns false if
 * out of memory.
 */
export function unpackChunk(chunk: usize): bool {
  return chunk == INLINE || decompressNode(chunk);
}

/**
 * Prepares a chunk to grow by `growth` bytes: decompresses a compressed node, or converts an inline list that
 * would become too long to a quicklist.
 * @returns the chunk to use from now on, or 0 if out of memory (nothing is changed then)
 */
export function writableChunk(chunk: usize, growth: u32): NewAddress {
  if (chunk != INLINE) return decompressNode(chunk) ? chunk : 0;
  if (Listpack.bytes(List.value()) + growth <= MAX_INLINE_BYTES) return chunk;
  return convertToQuicklist() ? Quicklist.head(List.value()) : 0;
}

/** Like `spliceInline`, for any chunk returned by `writableChunk`. Also updates the list's element count. */
export function spliceChunk(chunk: usize, offset: u32, oldSize: u32, size: u32, more: i32): usize {
  if (chunk == INLINE) return spliceInline(offset, oldSize, size, more);
  const at = spliceNode(chunk, offset, oldSize, size, more);
  if (at != 0) Quicklist.addCount(List.value(), more);
  return at;
}

/** Removes one element from a writable chunk. Removing the last element of a node frees the node. */
export function removeFromChunk(chunk: usize, offset: u32, bytes: u32): void {
  if (chunk == INLINE) assert(spliceInline(offset, bytes, 0, -1) != 0);
  else removeElement(List.value(), chunk, offset, bytes);
}

/**
 * Prepares the removal of `count` elements starting at `start`, so that `removeElements` cannot fail. Returns
 * false if out of memory.
 */
export function prepareRemoval(start: u32, count: u32): bool {
  return count == 0 || List.isInline() || prepareRange(List.value(), start, count);
}

/**
 * Removes `count` elements starting at `start`. The range must exist, and `prepareRemoval` must have
 * succeeded for it.
 */
export function removeElements(start: u32, count: u32): void {
  if (count == 0) return;
  if (!List.isInline()) return removeRange(List.value(), start, count);
  const lp = List.value();
  const oldSize = listpackCount(lp);
  const at = seekElement(lp, start, oldSize);
  const to = start + count == oldSize ? Listpack.end(lp) : skipElements(at, count);
  assert(spliceInline(<u32>(at - lp), <u32>(to - at), 0, -(<i32>count)) != 0);
}
