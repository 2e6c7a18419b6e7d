// CPU scheduling hints for machines with few cores. A client on the same machine needs a core to process the
// reply that it has just received. The hints keep this process's background work from delaying such a client.
import { readdirSync, readFileSync } from "node:fs";
import { monotonicMs } from "./clock.ts";
import { addressOf, libc } from "./native.ts";
import { canUseTrick } from "./runtime-tricks.ts";

/** Numbers of the sched_getattr and sched_setattr system calls, which have no libc wrappers. */
const CALLS: Readonly<Record<string, Readonly<Record<"get" | "set", number>>>> = {
  x64: { get: 315, set: 314 },
  arm64: { get: 275, set: 274 },
};
const calls =
  canUseTrick("jitThreadPriority") && process.platform === "linux" ? CALLS[process.arch] : undefined;

/** The simulator turns the hints off: its clients need no core, and a busy machine would starve it. */
export const schedulingHints = { areOn: true };

/** Yields the CPU to other runnable threads. */
export function yieldCpu(): void {
  if (schedulingHints.areOn) libc?.sched_yield();
}

const THREADS = "/proc/self/task";
/**
 * The names of the threads that compile JavaScript and WebAssembly. The runtime keeps the last 15 characters.
 * Bun 1.5 has one pool of helper threads, which also assist the garbage collector's own thread.
 */
const COMPILERS = new Set(["JITWorker\n", "t Helper Thread\n", "HelperThread\n"]);
const NICE = 10;
/** Longest time slice that the kernel accepts, in nanoseconds. */
const MAX_TIME_SLICE_NS = 100_000_000n;
/** Interval between scans for compiler threads, which exit when idle and are started again on demand. */
const SCAN_INTERVAL_MS = 250;

/** `struct sched_attr`, and the offsets of its nice value and its time slice. */
const attributes = new DataView(new ArrayBuffer(56));
const NICE_AT = 16;
const TIME_SLICE_AT = 24;

let scannedAtMs = -Infinity;
let lastScan: readonly string[] = [];
/** Threads that two scans have checked. One is not enough, because a new thread has its parent's name at first. */
let known: readonly string[] = [];

/**
 * Lowers the priority of the runtime's JIT compiler threads. Call this function periodically while latency
 * matters. By default, a compiler thread can run for milliseconds before a client is scheduled. Once the
 * compiler thread has a higher nice value and a longer time slice, any thread that wakes up preempts it
 * (Linux 6.12 and later, man 2 sched_setattr). The lower priority does not slow down the JIT warm-up of a new
 * node.
 */
export function deprioritizeJitThreads(): void {
  if (!schedulingHints.areOn) return;
  const nowMs = monotonicMs();
  if (libc === undefined || calls === undefined || nowMs - scannedAtMs < SCAN_INTERVAL_MS) return;
  scannedAtMs = nowMs;
  try {
    const threads = readdirSync(THREADS);
    for (const thread of threads) if (!known.includes(thread) && isCompiler(thread)) lowerPriority(thread);
    known = threads.filter((thread) => lastScan.includes(thread));
    lastScan = threads;
  } catch {} // the thread has just exited, or /proc is unavailable
}

const isCompiler = (thread: string): boolean =>
  COMPILERS.has(readFileSync(`${THREADS}/${thread}/comm`, "latin1"));

function lowerPriority(thread: string): void {
  const at = addressOf(new Uint8Array(attributes.buffer));
  if (libc?.syscall(calls!.get, Number(thread), at, attributes.byteLength, 0, 0) !== 0) return;
  attributes.setInt32(NICE_AT, Math.max(attributes.getInt32(NICE_AT, true), NICE), true);
  attributes.setBigUint64(TIME_SLICE_AT, MAX_TIME_SLICE_NS, true);
  libc.syscall(calls!.set, Number(thread), at, 0, 0, 0);
}
