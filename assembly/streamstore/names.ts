// A sorted array of pointers to named heap blocks, searched by binary search. It stores the consumer groups
// of a stream, or the consumers of a group. Both are expected to be few.
//
//   names (8 bytes)  | array u32 (0 if empty) | count u32 |
//   named block      | name length u32 | name offset in the block u32 | … | name |
import { Bytes, compare } from "../base/bytes";
import { alloc, free, resize, sizeOf } from "../heap/heap";
import { sortRecords } from "../heap/sort";

/** Index of the name that `findName` last found, or its insertion position if it was not found. */
export let nameIndex: u32 = 0;

export abstract class Names {
  @inline static array(names: usize): usize {
    return load<u32>(names);
  }
  @inline static count(names: usize): u32 {
    return load<u32>(names, 4);
  }
  @inline static at(names: usize, index: u32): usize {
    return load<u32>(load<u32>(names) + (index << 2));
  }
  @inline static set(names: usize, index: u32, block: usize): void {
    store<u32>(load<u32>(names) + (index << 2), <u32>block);
  }
}

export abstract class Name {
  @inline static length(block: usize): u32 {
    return load<u32>(block);
  }
  @inline static ptr(block: usize): usize {
    return block + load<u32>(block, 4);
  }
}

/** Returns the block with the given name, or 0 if there is none. Sets `nameIndex`. */
export function findName(names: usize, ptr: usize, length: u32): usize {
  let low: u32 = 0;
  let high = Names.count(names);
  while (low < high) {
    const middle = (low + high) >> 1;
    const block = Names.at(names, middle);
    const order = compare(Name.ptr(block), Name.length(block), ptr, length);
    if (order == 0) {
      nameIndex = middle;
      return block;
    }
    if (order < 0) low = middle + 1;
    else high = middle;
  }
  nameIndex = low;
  return 0;
}

/** Makes the next `insertName` append its block, in place of a `findName`. End with `sortNames`. */
export function seekNamesEnd(names: usize): void {
  nameIndex = Names.count(names);
}

@unmanaged
class NameCell {
  block: usize;

  isAfter(other: NameCell): bool {
    return isNameAfter(this.block, other.block);
  }
}

function isNameAfter(block: usize, other: usize): bool {
  return compare(Name.ptr(block), Name.length(block), Name.ptr(other), Name.length(other)) > 0;
}

/** Returns false if out of memory. */
export function sortNames(names: usize): bool {
  return sortRecords<NameCell>(Names.array(names), Names.count(names));
}

/** Returns true if the names are sorted and distinct. */
export function areNamesAscending(names: usize): bool {
  for (let i: u32 = 1; i < Names.count(names); i++)
    if (!isNameAfter(Names.at(names, i), Names.at(names, i - 1))) return false;
  return true;
}

/** Grows the array if it is full. Returns false if out of memory. */
function growIfFull(names: usize, count: u32): bool {
  const array = Names.array(names);
  const capacity: u32 = array == 0 ? 0 : sizeOf(array);
  if ((count + 1) << 2 <= capacity) return true;
  const moved = array == 0 ? alloc(8) : resize(array, count << 2, capacity * 2);
  if (moved != 0) store<u32>(names, <u32>moved);
  return moved != 0;
}

/**
 * Allocates a block of `bytes` zeroed bytes followed by the name, and inserts it at `nameIndex`. Must
 * directly follow a failed `findName` for the same name. Returns the block, or 0 if out of memory (nothing is
 * changed then).
 */
export function insertName(names: usize, ptr: usize, length: u32, bytes: u32): usize {
  const count = Names.count(names);
  const block = alloc(bytes + length);
  if (block == 0) return 0;
  if (!growIfFull(names, count)) {
    free(block);
    return 0;
  }
  memory.fill(block, 0, bytes);
  store<u32>(block, length);
  store<u32>(block, bytes, 4);
  Bytes.copy(block + bytes, ptr, length);
  const at = Names.array(names) + (nameIndex << 2);
  memory.copy(at + 4, at, (count - nameIndex) << 2);
  store<u32>(at, <u32>block);
  store<u32>(names, count + 1, 4);
  return block;
}

/**
 * Removes the block at `index` and frees it. The caller must first release anything that the block points to.
 */
export function removeNameAt(names: usize, index: u32): void {
  const count = Names.count(names) - 1;
  free(Names.at(names, index));
  const at = Names.array(names) + (index << 2);
  memory.copy(at, at + 4, (count - index) << 2);
  store<u32>(names, count, 4);
  if (count != 0) return;
  free(Names.array(names));
  store<u32>(names, 0);
}

export function removeLastName(names: usize): void {
  removeNameAt(names, Names.count(names) - 1);
}
