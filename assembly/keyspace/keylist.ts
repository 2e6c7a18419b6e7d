// Builds a list of keys to return to the TypeScript host, as a growable array of (ptr, length, type) triples.
// The pointers refer to the stored keys and are valid only until the next call that may modify the keyspace.
import { STATE_RESULT_LENGTH, STATE_RESULT_PTR } from "../abi";
import { Entry } from "../table/entry";
import { allocBuffer, resizeBuffer } from "../heap/buffers";
import { free, sizeOf } from "../heap/heap";
import { reportedType } from "../kinds/kind";

const TRIPLE: u32 = 12;
const MAX_RETAINED_CAPACITY: u32 = 65536;

let list: usize = 0;
let count: u32 = 0;

/** Empties the list, and frees it if it is larger than `keptBytes`. */
export function beginList(keptBytes: u32 = MAX_RETAINED_CAPACITY): void {
  count = 0;
  if (list == 0 || sizeOf(list) <= keptBytes) return;
  free(list);
  list = 0;
}

/**
 * Appends the key of a keyspace entry (table/entry.ts). `type` overrides the reported type. Returns false if
 * out of memory.
 */
export function addToList(entry: usize, type: u32 = reportedType(entry)): bool {
  if (list == 0) {
    list = allocBuffer(1024);
    if (list == 0) return false;
  }
  if ((count + 1) * TRIPLE > sizeOf(list)) {
    const moved = resizeBuffer(list, count * TRIPLE, sizeOf(list) * 2);
    if (moved == 0) return false;
    list = moved;
  }
  const at = list + count * TRIPLE;
  store<u32>(at, <u32>Entry.key(entry));
  store<u32>(at, Entry.keyLength(entry), 4);
  store<u32>(at, type, 8);
  count++;
  return true;
}

export abstract class List {
  @inline static count(): u32 {
    return count;
  }
  @inline static key(index: u32): usize {
    return load<u32>(list + index * TRIPLE);
  }
  @inline static keyLength(index: u32): u32 {
    return load<u32>(list + index * TRIPLE, 4);
  }
  @inline static type(index: u32): i32 {
    return load<i32>(list + index * TRIPLE, 8);
  }
}

/**
 * Stores the list's address and key count in STATE_RESULT_PTR and STATE_RESULT_LENGTH, and returns the count.
 */
export function endList(): i32 {
  store<u32>(STATE_RESULT_PTR, <u32>list);
  store<u32>(STATE_RESULT_LENGTH, count);
  return <i32>count;
}
