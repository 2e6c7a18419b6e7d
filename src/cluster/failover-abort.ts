// Ends the election of a replica that its master has agreed to, but that has not taken over in time. The replica
// may have won and then stalled before its announcement. Its claim would discard every write that the master
// accepts from now on, so no timeout lets the master resume. Writes stay paused until one of these happens:
//
// 1. The replica announces its promotion.
// 2. The replica confirms that it is still a replica, after it has received the master's request to give up.
// 3. A majority of the masters votes for a new configEpoch of the master, which beats any claim of the replica.
//
// A master with in-sync replicas resumes immediately, because fences protect its writes
// (failover/write-acks/fencing.ts).
import { slotRanges, slotsIn } from "../base/slot-bitmap.ts";
import { ASK_EVERY_MS, requestStatus, sendToPeer } from "./failover/write-acks/messages.ts";
import { resumeAfterAbort } from "./failover/manual-failover.ts";
import { ping } from "./gossip/heartbeats.ts";
import { type ClusterNode, hasFailed } from "./node.ts";
import { canBeElected, reserveEpoch, useEpoch } from "./requests/reservations.ts";
import type { StepContext } from "./step-context.ts";

/** Master: advances the abort. Call at every tick, and when a reply or a vote may complete it. */
export function driveAbort(step: StepContext): void {
  const { state, nowMs } = step;
  const { manual, myself } = state;
  if (manual.phase !== "aborting" || state.isLoading) return;
  const pending = state
    .replicasOf(myself)
    .filter((node) => manual.candidates.includes(node.id) && !hasTimedOut(node, manual.sinceMs));
  if (pending.length === 0 || state.replication.acked !== undefined) return resumeAfterAbort(step);
  for (const node of pending) {
    // The link keeps the order, so the status shows the replica's role after it has given up.
    sendToPeer(step, node, "abortFailover");
    requestStatus(step, node);
    if (node.dialect !== "slotmesh") ping(step, node);
  }
  if (nowMs - manual.sinceMs < ASK_EVERY_MS || !state.isCurrent) return;
  // A master that is about to exit needs no epoch. It would only take the slots from a winner that can still serve.
  if (step.keyspace.isShuttingDown?.() === true) return;
  // Without a vote, only the replica's failure shows that it is not serving clients.
  if (!canBeElected(step) && !pending.every(hasFailed)) return;
  const reserved = reserveEpoch(step, slotsIn(slotRanges(myself.slots)), myself.id);
  if ("error" in reserved) return;
  step.beginDurableChange();
  useEpoch(step, Number(reserved.status));
  resumeAfterAbort(step);
}

/** Redis and Valkey report no status. Their own timeout starts before the master's, so a later packet suffices. */
const hasTimedOut = ({ dialect, replicationOffsetAtMs }: ClusterNode, sinceMs: number): boolean =>
  dialect !== "slotmesh" && replicationOffsetAtMs > sinceMs + ASK_EVERY_MS;
