// Finds, appends and removes elements in a hash bucket. A bucket is a linked list (a "chain") of 64-byte
// blocks ("lines"): the first line plus any overflow lines. The layout is in bucket.ts.
//
// A "cell" is the 4-byte word in a line that points to an element. Lines are 64-byte aligned, so a cell's
// address also identifies its line.
import { Bucket, LANES, LINE, NEXT, TAGS, bucketOf } from "./bucket";
import { Element } from "./element";
import { alloc, free } from "../heap/heap";

export abstract class Cell {
  @inline static of(line: usize, index: u32): usize {
    return line + (index << 2);
  }
  @inline static line(cell: usize): usize {
    return cell & ~63;
  }
  @inline static index(cell: usize): u32 {
    return ((<u32>cell) & 63) >> 2;
  }
  @inline static element(cell: usize): usize {
    return load<u32>(cell);
  }
  @inline static setElement(cell: usize, element: usize): void {
    store<u32>(cell, <u32>element);
  }
}

export abstract class Chain {
  /**
   * Returns the cell of a key, or 0 if not found. `record` is the header of a table that has at least one
   * bucket. `isItem` is true if the table contains the members of a collection, and false if it contains
   * keys.
   */
  @inline static find(record: usize, hash: u64, key: usize, length: u32, isItem: bool): usize {
    let line = bucketOf(record, hash);
    const tag = Bucket.tagOf(hash);
    do {
      let matches = Bucket.matches(line, tag);
      while (matches != 0) {
        const cell = Cell.of(line, ctz(matches));
        if (Element.hasKey(Cell.element(cell), key, length, isItem)) return cell;
        matches &= matches - 1;
      }
      line = Bucket.next(line);
    } while (line != 0);
    return 0;
  }
}

/**
 * Appends an element to a chain, adding an overflow line if the chain is full.
 * @param spare a preallocated line to use for overflow, or 0 to allocate a line when needed
 * @returns the line that received the element, or 0 if out of memory
 */
export function appendToChain(first: usize, element: usize, tag: u8, spare: usize): usize {
  let line = first;
  for (let next = Bucket.next(line); next != 0; next = Bucket.next(line)) line = next;
  const taken = Bucket.taken(line);
  if (taken != LANES) {
    Bucket.put(line, ctz(~taken), element, tag);
    return line;
  }
  const fresh = spare != 0 ? spare : alloc(LINE);
  if (fresh == 0) return 0;
  Bucket.clear(fresh);
  store<u32>(line, <u32>fresh, NEXT);
  Bucket.put(fresh, 0, element, tag);
  return fresh;
}

/** True if the last `takeFromChain` freed the chain's last overflow line. */
export let hasFreedLine: bool = false;

/**
 * Removes and returns the element in `cell` of the chain that starts at `first`. The chain's last element is
 * moved into the vacated cell.
 */
export function takeFromChain(first: usize, cell: usize): usize {
  const element = Cell.element(cell);
  let last = first;
  let before: usize = 0;
  for (let next = Bucket.next(last); next != 0; next = Bucket.next(last)) {
    before = last;
    last = next;
  }
  const end = 31 - clz(Bucket.taken(last));
  Bucket.put(Cell.line(cell), Cell.index(cell), Bucket.entry(last, end), Bucket.tag(last, end));
  store<u8>(last + end, 0, TAGS);
  hasFreedLine = end == 0 && before != 0;
  if (hasFreedLine) {
    store<u32>(before, 0, NEXT);
    free(last);
  }
  return element;
}

/** Returns the number of elements in a chain. */
export function chainLength(first: usize): u32 {
  let length: u32 = 0;
  for (let line = first; line != 0; line = Bucket.next(line)) length += <u32>popcnt(Bucket.taken(line));
  return length;
}
