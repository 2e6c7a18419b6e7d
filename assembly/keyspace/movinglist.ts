// The key list of one MIGRATE command. The list keeps a copy of the key names until the target has replied.
//
//   key list:  | end u32 | next u32 | index u32 | mask u32 | older u32 | key | … | index cell u32 | …
//   key:       | length u32 | status u32 (a MIGRATE_ constant) | key bytes | padding to 4 bytes |
//
//     end:    address after the last key
//     next:   address of the next key to write
//     index:  address of the index cells, or 0 if the list is short enough for a linear search
//     mask:   number of index cells minus 1
//     older:  address of the next open list, or 0
//
// The index is a hashtable with linear probing, at most half full. A cell contains the address of a key (the
// first occurrence if the key is listed twice), or 0 if the cell is free.
import { MIGRATE_SENT, MIGRATE_STORED } from "../abi";
import { hashOf } from "../base/siphash";
import { free } from "../heap/heap";

/** Size in bytes of the list's header, and of each key's header. */
export const KEYS_HEAD: u32 = 20;
const HEAD: u32 = 8;

/** The most recently opened list, or 0 if no MIGRATE is running. */
export let newestList: usize = 0;

export abstract class Moving {
  @inline static end(keys: usize): usize {
    return load<u32>(keys);
  }
  @inline static next(keys: usize): usize {
    return load<u32>(keys, 4);
  }
  @inline static setNext(keys: usize, key: usize): void {
    store<u32>(keys, <u32>key, 4);
  }
  @inline static first(keys: usize): usize {
    return keys + KEYS_HEAD;
  }
  @inline static index(keys: usize): usize {
    return load<u32>(keys, 8);
  }
  @inline static mask(keys: usize): u32 {
    return load<u32>(keys, 12);
  }
  @inline static setIndex(keys: usize, index: usize, mask: u32): void {
    store<u32>(keys, <u32>index, 8);
    store<u32>(keys, mask, 12);
  }
  @inline static older(keys: usize): usize {
    return load<u32>(keys, 16);
  }
  @inline static setOlder(keys: usize, older: usize): void {
    store<u32>(keys, <u32>older, 16);
  }
}

export abstract class Key {
  @inline static length(key: usize): u32 {
    return load<u32>(key);
  }
  @inline static status(key: usize): u32 {
    return load<u32>(key, 4);
  }
  @inline static setStatus(key: usize, status: u32): void {
    store<u32>(key, status, 4);
  }
  @inline static bytes(key: usize): usize {
    return key + HEAD;
  }
  @inline static size(length: u32): u32 {
    return (HEAD + length + 3) & ~3;
  }
  @inline static after(key: usize): usize {
    return key + Key.size(Key.length(key));
  }
}

/**
 * Opens a list whose keys have been written up to the address `end`.
 * @param cellCount the number of index cells that fit after `end`: a power of two, or 0 for no index
 */
export function openMoving(keys: usize, end: usize, cellCount: u32): void {
  store<u32>(keys, <u32>end);
  Moving.setNext(keys, Moving.first(keys));
  fillIndex(keys, end, cellCount);
  Moving.setOlder(keys, newestList);
  newestList = keys;
}

/** Closes and frees a list. */
export function closeMoving(keys: usize): void {
  if (newestList == keys) newestList = Moving.older(keys);
  else {
    let newer = newestList;
    while (Moving.older(newer) != keys) newer = Moving.older(newer);
    Moving.setOlder(newer, Moving.older(keys));
  }
  free(keys);
}

function fillIndex(keys: usize, index: usize, cellCount: u32): void {
  if (cellCount == 0) return Moving.setIndex(keys, 0, 0);
  memory.fill(index, 0, (<usize>cellCount) << 2);
  Moving.setIndex(keys, index, cellCount - 1);
  const end = Moving.end(keys);
  for (let key = Moving.first(keys); key < end; key = Key.after(key)) {
    const cell = indexCellOf(keys, Key.bytes(key), Key.length(key));
    if (load<u32>(cell) == 0) store<u32>(cell, <u32>key);
  }
}

/**
 * Returns the index cell that points to the key with this name, or the free cell where it would be inserted.
 */
function indexCellOf(keys: usize, ptr: usize, length: u32): usize {
  const index = Moving.index(keys);
  const mask = Moving.mask(keys);
  let at = (<u32>hashOf(ptr, length)) & mask;
  let cell = index + ((<usize>at) << 2);
  while (load<u32>(cell) != 0 && !isNamed(load<u32>(cell), ptr, length)) {
    at = (at + 1) & mask;
    cell = index + ((<usize>at) << 2);
  }
  return cell;
}

function isNamed(key: usize, ptr: usize, length: u32): bool {
  return Key.length(key) == length && memory.compare(Key.bytes(key), ptr, length) == 0;
}

/** Returns the first key in the list with this name, or 0 if there is none. */
export function findMoving(keys: usize, ptr: usize, length: u32): usize {
  if (Moving.index(keys) != 0) return load<u32>(indexCellOf(keys, ptr, length));
  const end = Moving.end(keys);
  for (let key = Moving.first(keys); key < end; key = Key.after(key))
    if (isNamed(key, ptr, length)) return key;
  return 0;
}

/** Returns true if the list contains the key. */
export function isMoving(keys: usize, ptr: usize, length: u32): bool {
  return findMoving(keys, ptr, length) != 0;
}

/** Returns true if a running MIGRATE, in any database, has sent a key with this name to its target. */
export function isInFlight(ptr: usize, length: u32): bool {
  for (let keys = newestList; keys != 0; keys = Moving.older(keys)) {
    const key = findMoving(keys, ptr, length);
    if (key != 0 && (Key.status(key) == MIGRATE_SENT || Key.status(key) == MIGRATE_STORED)) return true;
  }
  return false;
}
