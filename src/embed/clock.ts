// The clock that all embedded nodes of a process share. Tests can advance it.
import { advance, restoreWallClock } from "../io/clock.ts";
import { replaceTime } from "../io/time/real-time.ts";
import type { Node } from "../server/node.ts";
import type { EmbeddedClock } from "./api.ts";
import { readAmount } from "./arguments.ts";
import { createRealClocks } from "./real-clocks.ts";

export const clock: EmbeddedClock = {
  async advance(ms) {
    await advance(readAmount("ms", ms));
  },
};

/** Nodes that were started. The references are weak, so that the memory of a stopped node can be freed. */
const started = new Set<WeakRef<Node>>();
let hasRealClocks = false;

/** Registers a node that has started. The clock is not set back to real time while a registered node runs. */
export function trackNode(node: Node): void {
  started.add(new WeakRef(node));
}

/**
 * Must be called first in `startServer`, `startCluster` and `startSentinels`. If no node is running, sets the
 * clock back to real time.
 */
export function prepareClock(): void {
  if (!hasRealClocks) replaceTime(createRealClocks());
  hasRealClocks = true;
  for (const reference of started) {
    const node = reference.deref();
    if (node === undefined || node.isStopped || node.domain.hasEnded) started.delete(reference);
  }
  if (started.size === 0) restoreWallClock();
}
