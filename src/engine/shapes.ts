// Reads diagnostic statistics about the heap, hash tables and listpacks of the engine (the WebAssembly
// module). See assembly/services/stats.ts and listpacks.ts.
import { STATE_RESULT_NUMBER } from "../../assembly/abi.ts";
import type { Memory } from "./memory.ts";

/** An allocator size class: blocks of one size, stored in 64 KiB pages. */
export interface SizeClass {
  readonly bytes: number;
  readonly pages: number;
  readonly blocks: number;
  /** Number of blocks that fit in the pages of this class. */
  readonly capacity: number;
}

export interface HeapShape {
  /** Large blocks, which occupy whole pages. */
  readonly large: { readonly blocks: number; readonly pages: number };
  /** Empty pages, and the number of contiguous runs that they form. */
  readonly free: { readonly pages: number; readonly runs: number };
  /** The size classes that are in use, smallest first. */
  readonly classes: readonly SizeClass[];
}

/** Statistics for one hash table, or for all tables of a database (one per non-empty slot). */
export interface TableShape {
  readonly tables: number;
  readonly elements: number;
  readonly buckets: number;
  /** Number of elements in the fullest bucket. */
  readonly longest: number;
  /**
   * Histogram of bucket sizes: the number of buckets that occupy 1 cache line, 2 cache lines, and so on. The
   * last entry also counts all larger buckets.
   */
  readonly byLines: readonly number[];
}

/** A listpack element: its offset, its encoded size and its content. */
export interface PackedElement {
  readonly offset: number;
  readonly bytes: number;
  readonly text: Uint8Array;
}

/** A quicklist node, which is one listpack. */
export interface ListNode {
  readonly elements: number;
  readonly bytes: number;
  /** Compressed size in bytes; 0 if the node is not compressed. */
  readonly compressedBytes: number;
}

export function heapShape(memory: Memory): HeapShape {
  memory.wasm.heapStats();
  const [largePages = 0, large = 0, freePages = 0, runs = 0, ...rest] = words(memory);
  const classes = Array.from({ length: rest.length / 4 }, (_, i) => {
    const [bytes = 0, pages = 0, blocks = 0, capacity = 0] = rest.slice(i * 4, i * 4 + 4);
    return { bytes, pages, blocks, capacity };
  });
  return {
    large: { blocks: large, pages: largePages },
    free: { pages: freePages, runs },
    classes: classes.filter(({ pages }) => pages > 0).toSorted((a, b) => a.bytes - b.bytes),
  };
}

export function databaseShape(memory: Memory, database: number): TableShape {
  memory.wasm.databaseTableStats(database);
  return tableShape(memory);
}

/**
 * Returns statistics for a value in the selected database, or undefined if it is not a hash table. `key` is a
 * slice of linear memory.
 */
export function valueShape(memory: Memory, key: { ptr: number; length: number }): TableShape | undefined {
  return memory.wasm.valueTableStats(key.ptr, key.length) === 0 ? undefined : tableShape(memory);
}

/**
 * Returns the elements of a listpack-encoded value, or an empty array for any other value. `key` is a slice
 * of linear memory.
 */
export function packedElements(memory: Memory, key: { ptr: number; length: number }): PackedElement[] {
  const elements: PackedElement[] = [];
  for (let at = 0; ;) {
    const offset = memory.wasm.listpackElement(key.ptr, key.length, at) >>> 0;
    if (offset === 0) return elements;
    at = memory.getF64(STATE_RESULT_NUMBER);
    elements.push({ offset, bytes: at - offset, text: memory.copy(memory.result()) });
  }
}

/**
 * Returns the nodes of a list from head to tail, or an empty array for any other value. `key` is a slice of
 * linear memory.
 */
export function listNodes(memory: Memory, key: { ptr: number; length: number }): ListNode[] {
  const nodes: ListNode[] = [];
  for (let node = 0; memory.wasm.listNode(key.ptr, key.length, node) !== 0;) {
    const [next = 0, elements = 0, bytes = 0, compressedBytes = 0] = words(memory);
    nodes.push({ elements, bytes, compressedBytes });
    if (next === 0) break;
    node = next;
  }
  return nodes;
}

function tableShape(memory: Memory): TableShape {
  const [tables = 0, elements = 0, buckets = 0, longest = 0, ...byLines] = words(memory);
  return { tables, elements, buckets, longest, byLines };
}

function words(memory: Memory): number[] {
  const { ptr, length } = memory.result();
  return Array.from(memory.u32.subarray(ptr >>> 2, (ptr + length) >>> 2));
}
