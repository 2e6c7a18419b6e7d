// The clock that all embedded nodes of a process share. Tests can advance it, and return it to real time.
import { advance, ensureAhead, nowMs, restoreSteadyClock, restoreWallClock } from "../../io/clock.ts";
import { exists, listDirectory, problemOf, realPath } from "../../io/disk.ts";
import { replaceTime } from "../../io/time/real-time.ts";
import type { Node } from "../../server/node.ts";
import type { EmbeddedClock } from "../api.ts";
import { readAmount } from "../validation/arguments.ts";
import { createRealClocks } from "./real-clocks.ts";

/** The calls of `advance` and of `reset` that are in progress. A call waits for earlier calls of the other kind. */
const advances = new Set<Promise<void>>();
const resets = new Set<Promise<void>>();

export const clock: EmbeddedClock = {
  now: () => Math.floor(nowMs()),
  async advance(ms) {
    const amountMs = readAmount("ms", ms);
    await runAfter(resets, advances, () => advance(amountMs));
  },
  reset: () => runAfter(advances, resets, resetClock),
};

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

async function resetClock(): Promise<void> {
  const aheadMs = restoreWallClock();
  for (const node of started) node.deref()?.onClockSetBack(aheadMs);
  for (const path of aheadMsByDirectory.keys()) aheadMsByDirectory.set(path, 0);
}

/** Nodes that were started. The references are weak, so that the memory of a stopped node can be freed. */
const started = new Set<WeakRef<Node>>();
/** For the real path of each node directory, the furthest that the clock was ahead before it was set back. */
const aheadMsByDirectory = new Map<string, number>();
let pendingStarts = 0;
let hasRealClocks = false;

/** Registers a node that has started. The clock is not set back to real time while a registered node runs. */
export function trackNode(node: Node): void {
  started.add(new WeakRef(node));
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
  const aheadMs = restoreWallClock();
  restoreSteadyClock();
  for (const [path, earlierMs] of aheadMsByDirectory) {
    aheadMsByDirectory.set(path, Math.max(earlierMs, aheadMs));
    problemOf(() => {
      if (!exists(path)) aheadMsByDirectory.delete(path);
    });
  }
}
