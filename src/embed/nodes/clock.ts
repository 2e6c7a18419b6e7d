// The clock that all embedded nodes of a process share. Tests can advance, freeze or replace it, and return it to real time.
import {
  advance,
  ensureAhead,
  fakeKeyTime,
  isKeyTimeFake,
  keyTimeMs,
  restoreSteadyClock,
  restoreWallClock,
  untilSoon,
} from "../../io/clock.ts";
import { exists, listDirectory, problemOf, realPath } from "../../io/disk.ts";
import { replaceTime, wallMs } from "../../io/time/real-time.ts";
import type { Node } from "../../server/node.ts";
import type { EmbeddedClock } from "../api.ts";
import { readAmount } from "../validation/arguments.ts";
import { invalid } from "../validation/values.ts";
import { createRealClocks } from "./real-clocks.ts";

/** The latest expiry time of a hash field, in the year 4199. */
const MAX_FOLLOWED_MS = 2 ** 46 - 1;

/** The calls in progress of `advance`, and of the methods that switch the clock's source. Only advances overlap. */
const advances = new Set<Promise<void>>();
const switches = new Set<Promise<void>>();

export const clock: Required<EmbeddedClock> = {
  now: () => Math.floor(keyTimeMs()),
  async advance(ms) {
    const amountMs = readAmount("ms", ms);
    await runAfter(switches, advances, () => advance(amountMs));
  },
  freeze: () =>
    switchSource(() => {
      const frozenMs = clock.now();
      fakeKeyTime(() => frozenMs);
    }),
  async follow(now = () => Date.now()) {
    if (typeof now !== "function") throw invalid("now", "a function", now);
    await switchSource(() => fakeKeyTime(keepLastValid(now)));
  },
  reset: () => switchSource(resetClock),
};

/** Runs `change` after the calls in progress, or synchronously if there are none. */
async function switchSource(change: () => void): Promise<void> {
  const earlier = new Set([...advances, ...switches]);
  if (earlier.size === 0) change();
  else await runAfter(earlier, switches, async () => change());
}

/** Wraps a test's time source. While the source fails, the wrapper returns the last valid time. */
function keepLastValid(now: () => unknown): () => number {
  let lastMs = clock.now();
  let isReading = false;
  return () => {
    if (isReading) return lastMs; // `now` has called `clock.now`
    isReading = true;
    try {
      const ms = now();
      if (typeof ms === "number" && ms >= 0 && ms <= MAX_FOLLOWED_MS) lastMs = ms;
    } catch {
      // The error would crash the node that reads the time.
    }
    isReading = false;
    return lastMs;
  };
}

/** Runs `work` once the `earlier` calls have ended, or at once if there are none. Lists it in `own` meanwhile. */
function runAfter(
  earlier: ReadonlySet<Promise<void>>,
  own: Set<Promise<void>>,
  work: () => Promise<void>,
): Promise<void> {
  const done = (earlier.size === 0 ? work() : Promise.allSettled(earlier).then(work)).finally(() =>
    own.delete(done),
  );
  own.add(done);
  return done;
}

function resetClock(): void {
  const aheadMs = restoreWallClock();
  for (const node of started) node.deref()?.onClockSetBack(aheadMs);
  for (const path of aheadMsByDirectory.keys()) aheadMsByDirectory.set(path, 0);
}

/** Nodes that were started. The references are weak, so that the memory of a stopped node can be freed. */
const started = new Set<WeakRef<Node>>();
/** For the real path of each node directory, the furthest that the clock was ahead before it was set back. */
const aheadMsByDirectory = new Map<string, number>();
let pendingStops = 0;
let pendingStarts = 0;
let hasRealClocks = false;

/** Registers a node that has started. The clock is not set back to real time while a registered node runs. */
export function trackNode(node: Node): void {
  started.add(new WeakRef(node));
}

/** A stop reads the node's input for two event-loop iterations, and closes the node's ports and files in the third. */
const STOP_ITERATIONS = 3;

/** Lets a node's stop get ahead of new starts. Returns a promise that settles like `stopping`. */
export function trackStop<T>(stopping: Promise<T>): Promise<T> {
  pendingStops++;
  return stopping.finally(() => pendingStops--);
}

/**
 * Must be called before a node is constructed in `dir`. Advances the clock again if it was set back since the
 * directory was first used, because keys that have expired would otherwise return. Throws DiskError.
 */
export function resumeClock(dir: string): void {
  const path = realPath(dir);
  const aheadMs = aheadMsByDirectory.get(path) ?? 0;
  if (aheadMs > 0 && listDirectory(path).length > 0) ensureAhead(aheadMs);
  else aheadMsByDirectory.set(path, 0);
}

/**
 * Runs `startServer`, `startCluster` or `startSentinels`. If no node is running or starting, sets the clock back
 * to real time first.
 */
export async function withClock<Handle>(launch: () => Promise<Handle>): Promise<Handle> {
  if (pendingStops > 0) for (let i = 0; i < STOP_ITERATIONS; i++) await untilSoon();
  if (!hasRealClocks) replaceTime(createRealClocks());
  hasRealClocks = true;
  for (const reference of started) {
    const node = reference.deref();
    if (node === undefined || node.isStopped || node.domain.hasEnded) started.delete(reference);
  }
  if (started.size === 0 && pendingStarts === 0) setClockBack();
  pendingStarts++;
  try {
    return await launch();
  } finally {
    pendingStarts--;
  }
}

function setClockBack(): void {
  const followedAheadMs = isKeyTimeFake() ? keyTimeMs() - wallMs() : 0;
  const aheadMs = Math.max(followedAheadMs, restoreWallClock());
  restoreSteadyClock();
  for (const [path, earlierMs] of aheadMsByDirectory) {
    aheadMsByDirectory.set(path, Math.max(earlierMs, aheadMs));
    problemOf(() => {
      if (!exists(path)) aheadMsByDirectory.delete(path);
    });
  }
}
