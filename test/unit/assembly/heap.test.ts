// Tests the memory allocator of the WebAssembly engine. Small blocks are rounded up to a size class and come
// from slabs (pages divided into blocks of one size). A large block is a run of whole pages.
import { expect, test } from "bun:test";
import { Memory } from "../../../src/engine/memory.ts";
import { Random, seeded } from "../../support/random.ts";

const MIB = 1 << 20;

function makeHeap(limitBytes: number): Memory {
  return new Memory({ seed: [1, 2, 3, 4], limitBytes });
}

function someSize(random: Random): number {
  return random.weighted<number>([
    [8, () => random.below(200)],
    [4, () => random.below(3000)],
    [2, () => random.below(40_000)],
    [1, () => random.below(500_000)],
  ]);
}

function isAll(bytes: Uint8Array, mark: number): boolean {
  return (
    bytes.length === 0 ||
    (bytes[0] === mark && Buffer.compare(bytes.subarray(1), bytes.subarray(0, -1)) === 0)
  );
}

/** Allocated blocks, each filled with a marker byte in order to detect stray writes. */
class Blocks {
  readonly all: { ptr: number; length: number; mark: number }[] = [];

  constructor(private readonly heap: Memory) {}

  add(length: number, mark: number): boolean {
    const ptr = this.heap.wasm.alloc(length) >>> 0;
    if (ptr === 0) return false;
    expect(this.heap.wasm.sizeOf(ptr)).toBeGreaterThanOrEqual(length);
    expect(ptr % 4).toBe(0);
    if (length % 64 === 0 && length > 0) expect(ptr % 64).toBe(0);
    this.heap.bytes.fill(mark, ptr, ptr + length);
    this.all.push({ ptr, length, mark });
    return true;
  }

  check(index: number): void {
    const { ptr, length, mark } = this.all[index]!;
    if (!isAll(this.heap.bytes.subarray(ptr, ptr + length), mark))
      throw new Error(`the block at ${ptr} (${length} bytes) was overwritten`);
  }

  resize(index: number, length: number): void {
    const block = this.all[index]!;
    this.check(index);
    const ptr = this.heap.wasm.resize(block.ptr, Math.min(block.length, length), length) >>> 0;
    if (ptr === 0) return;
    const kept = { ptr, length: Math.min(block.length, length), mark: block.mark };
    this.all[index] = kept;
    this.check(index);
    this.heap.bytes.fill(block.mark, ptr, ptr + length);
    kept.length = length;
  }

  remove(index: number): void {
    this.check(index);
    this.heap.free(this.all[index]!.ptr);
    this.all[index] = this.all.at(-1)!;
    this.all.pop();
  }
}

/**
 * Takes the heap's idle (freed) pages, as the server does before it returns them to the OS. Overwrites the
 * pages, because their contents are undefined after that.
 */
function releaseIdlePages(heap: Memory, limit: number): void {
  for (let run = heap.takeIdle(limit); run !== undefined; run = heap.takeIdle(limit)) {
    heap.bytes.fill(0xaa, run.ptr, run.ptr + run.length);
  }
}

test("blocks never overlap under random allocation, resizing and freeing", async () => {
  await seeded((random) => {
    const heap = makeHeap(64 * MIB);
    const before = heap.usedBytes;
    const blocks = new Blocks(heap);
    for (let i = 0; i < 40_000; i++) {
      const n = blocks.all.length;
      if (random.chance(0.01)) releaseIdlePages(heap, random.below(3 * MIB));
      if (random.chance(0.001)) heap.wasm.beginQuarantine();
      if (random.chance(0.001)) heap.wasm.endQuarantine();
      const wantsMore = random.below(3000) > n;
      if (n === 0 || (wantsMore && random.chance(0.7))) blocks.add(someSize(random), random.below(256));
      else if (random.chance(0.3)) blocks.resize(random.below(n), someSize(random));
      else blocks.remove(random.below(n));
    }
    blocks.all.forEach((_, i) => blocks.check(i));
    while (blocks.all.length > 0) blocks.remove(blocks.all.length - 1);
    expect(heap.usedBytes).toBe(before);
    releaseIdlePages(heap, 2 ** 30);
    expect(heap.idleBytes).toBe(0);
  });
});

test("a value of 1, 2 or 4 KiB with a short key takes at most a sixteenth more than the value", () => {
  const heap = makeHeap(64 * MIB);
  const keyAndHeaderBytes = 64;
  for (const valueBytes of [1024, 2048, 4096])
    expect(heap.wasm.sizeOf(heap.alloc(valueBytes + keyAndHeaderBytes))).toBeLessThanOrEqual(
      (valueBytes * 17) / 16,
    );
});

test("freed pages count as idle until they are returned to the OS", () => {
  const heap = makeHeap(64 * MIB);
  const start = heap.activeBytes;
  expect(heap.idleBytes).toBe(0);
  const a = heap.alloc(8 * MIB);
  const b = heap.alloc(MIB);
  expect(heap.activeBytes - start).toBe(9 * MIB);
  heap.free(a);
  expect(heap.idleBytes).toBe(8 * MIB);
  expect(heap.takeIdle(3 * MIB)).toEqual({ ptr: a, length: 3 * MIB });
  expect(heap.takeIdle(MIB)).toEqual({ ptr: a + 3 * MIB, length: MIB });
  expect(heap.idleBytes).toBe(4 * MIB);
  // This allocation reuses the pages that were returned to the OS, and none of the idle ones.
  expect(heap.alloc(4 * MIB)).toBe(a);
  expect(heap.idleBytes).toBe(4 * MIB);
  expect(heap.wasm.resize(b, MIB, MIB / 2)).toBe(b);
  expect(heap.idleBytes).toBe(4.5 * MIB);
  releaseIdlePages(heap, 2 ** 30);
  expect(heap.idleBytes).toBe(0);
  expect(heap.takeIdle(MIB)).toBeUndefined();
});

test("sparsely used slabs are quarantined: they are not used for allocation until the quarantine ends", () => {
  const heap = makeHeap(64 * MIB);
  const blocks = Array.from({ length: 50_000 }, () => heap.alloc(100));
  const kept = blocks.filter((ptr, i) => i % 10 === 0 || (heap.free(ptr), false));
  const sparse = heap.wasm.sparseBytes();
  expect(sparse).toBeGreaterThan(4 * MIB);
  const pages = new Set(kept.map((ptr) => ptr >>> 16));
  expect(heap.wasm.beginQuarantine()).toBeGreaterThan(pages.size - 2);
  const moved = kept.map((ptr) => {
    const fresh = heap.alloc(100);
    heap.free(ptr);
    return fresh;
  });
  expect(heap.wasm.sparseBytes()).toBeLessThan(MIB / 4);
  expect(heap.idleBytes).toBeGreaterThan(4 * MIB);
  for (const ptr of moved) heap.free(ptr);
  // Slabs that are still quarantined become usable again when the quarantine ends.
  const again = Array.from({ length: 5000 }, () => heap.alloc(100));
  again.forEach((ptr, i) => i % 9 !== 0 && heap.free(ptr));
  expect(heap.wasm.beginQuarantine()).toBeGreaterThan(0);
  heap.wasm.endQuarantine();
  const active = heap.activeBytes;
  for (let i = 0; i < 4000; i++) heap.alloc(100);
  expect(heap.activeBytes).toBe(active);
});

test("freed small blocks coalesce into a large run of pages", () => {
  const heap = makeHeap(24 * MIB);
  const blocks = new Blocks(heap);
  for (let size = 8; blocks.add(size, size & 255); size = (size % 2000) + 24);
  const full = heap.bytes.length;
  expect(full).toBeGreaterThan(22 * MIB);
  while (blocks.all.length > 0) blocks.remove(blocks.all.length - 1);
  // Each size class may keep one empty page at any address, so request much less than the whole heap.
  const run = heap.wasm.alloc(8 * MIB) >>> 0;
  expect(run).not.toBe(0);
  expect(heap.bytes.length).toBe(full);
});

test("alloc returns 0 at the memory limit and succeeds again after blocks are freed", () => {
  const heap = makeHeap(8 * MIB);
  const taken: number[] = [];
  for (let ptr = heap.wasm.alloc(1000); ptr !== 0; ptr = heap.wasm.alloc(1000)) taken.push(ptr);
  expect(taken.length).toBeGreaterThan(3000);
  expect(heap.wasm.alloc(100_000)).toBe(0);
  expect(heap.bytes.length).toBeLessThanOrEqual(8 * MIB);
  for (const ptr of taken.splice(0, 500)) heap.free(ptr);
  for (let i = 0; i < 490; i++) expect(heap.wasm.alloc(1000)).not.toBe(0);
});

test("allocations can use the upper half of the 4 GiB address space, and fail beyond it", () => {
  const heap = makeHeap(2 ** 32);
  expect(heap.wasm.alloc(0xffffffff) >>> 0).toBe(0);
  const a = heap.wasm.alloc(2 ** 31) >>> 0;
  expect(a).not.toBe(0);
  expect(heap.wasm.alloc(2 ** 31) >>> 0).toBe(0);
  const b = heap.wasm.alloc(2 ** 30) >>> 0;
  expect(b).toBeGreaterThan(2 ** 31);
  heap.bytes[b + 2 ** 30 - 1] = 7;
  heap.free(a);
  expect(heap.wasm.alloc(2 ** 31) >>> 0).toBe(a);
});

test("reserve grows memory once, and ignores sizes that are invalid or exceed the limit", () => {
  const heap = makeHeap(64 * MIB);
  heap.wasm.reserve(32 * MIB);
  const { length } = heap.bytes;
  for (let taken = 0; taken < 32 * MIB; taken += 512) heap.alloc(512);
  expect(heap.bytes.length).toBe(length);
  for (const bytes of [-1, 0, NaN, Infinity, 1e300, 2 ** 32, 63 * MIB]) heap.wasm.reserve(bytes);
  expect(heap.bytes.length).toBe(length);
});

test("a large block grows in place if the following pages are free", () => {
  const heap = makeHeap(64 * MIB);
  const a = heap.alloc(MIB);
  heap.bytes.fill(9, a, a + MIB);
  expect(heap.wasm.resize(a, MIB, 20 * MIB)).toBe(a);
  const b = heap.alloc(MIB);
  const moved = heap.wasm.resize(a, MIB, 24 * MIB);
  expect(moved).not.toBe(a);
  expect(isAll(heap.bytes.subarray(moved, moved + MIB), 9)).toBe(true);
  expect(heap.wasm.resize(b, 0, 100_000)).toBe(b);
});

test("a small block is only slightly larger than the requested size", () => {
  const heap = makeHeap(64 * MIB);
  for (let length = 1; length <= 1024; length++) {
    const waste = heap.wasm.sizeOf(heap.wasm.alloc(length) >>> 0) - Math.max(length, 8);
    const maxWaste = length <= 64 ? 3 : length > 128 && length <= 512 ? length / 16 : length / 8;
    if (waste > maxWaste) throw new Error(`a block for ${length} bytes wastes ${waste} bytes`);
  }
});
