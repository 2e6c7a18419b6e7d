// Limits the garbage of a process under Bun. JavaScriptCore lets its heap grow to a multiple of the live size
// before it collects, and it counts WebAssembly memory as live heap. In a node, only Bun's timer would then start
// minor collections, once per second, and garbage that survives them could grow to several times the data's size.
import { canUseTrick } from "../runtime-tricks.ts";
import { builtin } from "../runtime.ts";

export interface HeapUsage {
  /** The size after the last collection, including buffers and WebAssembly memory. */
  readonly sizeBytes: number;
  /** The part of that size that is JavaScript objects. Buffers that are newer than the collection reduce it. */
  readonly objectBytes: number;
  /** The current size of the blocks that hold objects, live or not. */
  readonly blockBytes: number;
}

export interface Heap {
  /** Returns undefined if the runtime cannot report it now. */
  usage(): HeapUsage | undefined;
  requestMinorCollection(): void;
  requestFullCollection(usage: HeapUsage): void;
}

const { Bun } = globalThis as { readonly Bun?: { gc(isSynchronous: boolean): void } };
const BALLAST_BYTES = 2 ** 30;

/** The heap of this process. Undefined on Node and Deno, whose young generation has a fixed limit. */
export const bunHeap: Heap | undefined = Bun && {
  usage() {
    try {
      const { heapUsed, heapTotal, external } = process.memoryUsage();
      return { sizeBytes: heapUsed, objectBytes: Math.max(0, heapUsed - external), blockBytes: heapTotal };
    } catch {
      return undefined; // it opens a file in /proc, and the process may be out of descriptors
    }
  },

  requestMinorCollection: () => Bun.gc(false),

  // Bun's full collections block the thread. JavaScriptCore makes its next concurrent collection a full one if the
  // heap has doubled in a minor collection, so this simulates that growth with buffers that only declare a
  // length. They take no memory, and nothing reads them.
  requestFullCollection({ sizeBytes }) {
    if (!canUseTrick("concurrentCollection")) return Bun.gc(true);
    const { ptr, toArrayBuffer } = builtin("bun:ffi");
    const length = Math.ceil((2 * sizeBytes) / BALLAST_BYTES);
    const ballast = Array.from({ length }, () => toArrayBuffer(ptr(new Uint8Array(1)), 0, BALLAST_BYTES));
    builtin("bun:jsc").edenGC();
    for (const buffer of ballast) (buffer as { transfer?(length: number): void }).transfer?.(0);
    Bun.gc(false);
  },
};

/** Minor collections become frequent when the blocks exceed the live objects by this much, and still grow. */
const MAX_YOUNG_BYTES = 12 * 2 ** 20;
/** A minor collection takes milliseconds even with little garbage. */
const MINOR_INTERVAL_MS = 300;
/** The runtime does not report the allocation rate, so frequent collections end after this time. */
const FREQUENT_MINORS_MS = 5000;

/** A full collection starts when the heap has grown by this much, and by a quarter of the objects' size. */
const MAX_OLD_GARBAGE_BYTES = 6 * 2 ** 20;
const FULL_INTERVAL_MS = 3000;

/** Starts collections earlier than the runtime would. A node whose heap does not grow gets none. */
export class NodeGarbageLimiter {
  #blockBytes = Infinity;
  #frequentMinorsUntilMs = 0;
  #nextMinorAtMs = 0;
  /** The heap's smallest size since the last full collection was requested. */
  #smallestBytes = Infinity;
  #nextFullAtMs = 0;
  /** The usage at the first check after the last collection, and the size of the engine's memory at that check. */
  #collected: HeapUsage | undefined;
  #engineBytes = 0;

  constructor(
    private readonly heap: Heap,
    private readonly readEngineBytes: () => number,
  ) {}

  /** Call about ten times per second. */
  check(atMs: number): void {
    const usage = this.heap.usage();
    if (usage === undefined) return;
    if (usage.sizeBytes !== this.#collected?.sizeBytes) {
      this.#collected = usage;
      this.#discountEngineGrowth();
    }
    this.#limitOld(atMs, this.#collected);
    this.#limitYoung(atMs, usage.blockBytes, this.#collected.objectBytes);
  }

  /** A memory that grows gets a new buffer, whose whole length the runtime adds to the heap's size. */
  #discountEngineGrowth(): void {
    const engineBytes = this.readEngineBytes();
    if (engineBytes > this.#engineBytes) this.#smallestBytes += engineBytes;
    this.#engineBytes = engineBytes;
  }

  #limitOld(atMs: number, usage: HeapUsage): void {
    this.#smallestBytes = Math.min(this.#smallestBytes, usage.sizeBytes);
    const maxGrowthBytes = Math.max(MAX_OLD_GARBAGE_BYTES, usage.objectBytes / 4);
    if (usage.sizeBytes - this.#smallestBytes < maxGrowthBytes || atMs < this.#nextFullAtMs) return;
    this.#smallestBytes = Infinity;
    this.#nextFullAtMs = atMs + FULL_INTERVAL_MS;
    this.#nextMinorAtMs = atMs + MINOR_INTERVAL_MS;
    this.heap.requestFullCollection(usage);
  }

  #limitYoung(atMs: number, blockBytes: number, objectBytes: number): void {
    if (blockBytes > this.#blockBytes && blockBytes - objectBytes > MAX_YOUNG_BYTES)
      this.#frequentMinorsUntilMs = atMs + FREQUENT_MINORS_MS;
    this.#blockBytes = blockBytes;
    if (atMs >= this.#frequentMinorsUntilMs || atMs < this.#nextMinorAtMs) return;
    this.#nextMinorAtMs = atMs + MINOR_INTERVAL_MS;
    this.heap.requestMinorCollection();
  }
}

/**
 * For a tool, whose pauses delay no client. On Bun, runs a full garbage collection if the heap has grown by
 * `slackBytes` since its smallest size after the last collection. Call the result often.
 */
export function toolGarbageLimiter(slackBytes: number): () => void {
  let smallestBytes = Infinity;
  // Only `heapTotal` includes the objects since the last collection. They count half, because minor collections
  // usually free them at a lower cost.
  const heapBytes = (): number => {
    const { heapUsed, heapTotal } = process.memoryUsage();
    return heapUsed + heapTotal / 2;
  };
  return () => {
    if (Bun === undefined) return;
    const sizeBytes = heapBytes();
    smallestBytes = Math.min(smallestBytes, sizeBytes);
    if (sizeBytes - smallestBytes < slackBytes) return;
    Bun.gc(true);
    smallestBytes = heapBytes();
  };
}
