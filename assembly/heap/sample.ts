// A set of distinct random picks, for commands such as SRANDMEMBER. One heap block contains the picks in
// insertion order, followed by a hash table (at most half full) that detects duplicates:
//
//   | picks: u32 each | hash table: u32 each, a power of two in length, 0 = empty |
//
// A pick is identified by a non-zero number, such as a member's address. Only one sample can exist at a time.
import { alloc, free } from "./heap";

/** Maximum number of picks. For a larger size, `begin` fails as if out of memory. */
const MAX_SIZE: u32 = 1 << 27;

let block: usize = 0;
let table: usize = 0;
let mask: u32 = 0;
let count: u32 = 0;

export abstract class Sample {
  /**
   * Allocates a sample for up to `size` picks. Returns false if out of memory; otherwise the caller must call
   * `end`.
   */
  static begin(size: u32): bool {
    if (size > MAX_SIZE) return false;
    const capacity: u32 = 0x80000000 >> (clz(size | 1) - 2);
    block = alloc((size + capacity) << 2);
    if (block == 0) return false;
    table = block + (size << 2);
    memory.fill(table, 0, capacity << 2);
    mask = capacity - 1;
    count = 0;
    return true;
  }
  static end(): void {
    free(block);
  }
  /** Adds a pick. Returns false if it is already in the sample. */
  static add(token: usize): bool {
    const number = <u32>token;
    const position = findPosition(number);
    if (load<u32>(position) != 0) return false;
    store<u32>(position, number);
    store<u32>(block + (count << 2), number);
    count++;
    return true;
  }
  @inline static has(number: u32): bool {
    return load<u32>(findPosition(number)) != 0;
  }
  @inline static count(): u32 {
    return count;
  }
  /** Returns the pick at `index`, in insertion order. */
  @inline static at(index: u32): u32 {
    return load<u32>(block + (index << 2));
  }
}

/**
 * Returns the address of the table element that contains `number`, or of the empty element where it belongs.
 */
function findPosition(number: u32): usize {
  // Multiplicative hash. A pick may be an address, which is a multiple of four. The lowest bits of the
  // product are then always zero, so discard them.
  let i = (number * 0x9e3779b1) >> 4;
  let position = table + ((i & mask) << 2);
  while (load<u32>(position) != 0 && load<u32>(position) != number) position = table + ((++i & mask) << 2);
  return position;
}
