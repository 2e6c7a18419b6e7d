// Selects the replica to promote in a Sentinel failover. A replica is eligible if it is reachable, its
// `replica-priority` is not 0, and it was connected to the master recently enough. A replica that already
// reports the master role is preferred. After that, the lowest `replica-priority` wins, then the highest
// replication offset.
import type { Master, Replica } from "./instance.ts";
import { isConnected } from "./link.ts";
import type { StepContext } from "./step-context.ts";

/**
 * Maximum age of an eligible replica's last valid PING reply, in PING periods. While the master is up, the
 * replica's last INFO reply may be at most INFO_PERIODS INFO periods old.
 */
const PING_PERIODS = 5;
const INFO_PERIODS = 3;
/**
 * How long a replica may have been disconnected before its master went down, in multiples of
 * `down-after-milliseconds`.
 */
const DOWN_AFTER_TIMES = 10;

export function bestReplica(step: StepContext, master: Master): Replica | undefined {
  return [...master.replicas.values()]
    .filter((replica) => isEligible(step, replica))
    .toSorted(
      (a, b) =>
        // Prefer a replica that is already a master. Another sentinel may have promoted this replica before
        // crashing, and the replica may have accepted writes since.
        Number(b.reportedRole === "master") - Number(a.reportedRole === "master") ||
        a.priority - b.priority ||
        b.offset - a.offset ||
        // A negative `linkDownMs` means that the replica has never synchronized. Sort such a replica last: it
        // has no data, even if its offset equals another replica's.
        Number(a.linkDownMs < 0) - Number(b.linkDownMs < 0) ||
        byRunId(a, b),
    )[0];
}

/** Orders replicas by run ID. Replicas with an unknown run ID sort last. */
function byRunId({ runId: a = "~" }: Replica, { runId: b = "~" }: Replica): number {
  return a < b ? -1 : Number(a > b);
}

function isEligible({ state, nowMs }: StepContext, replica: Replica): boolean {
  const { master, link, priority, infoAtMs, linkDownMs } = replica;
  const { pingPeriod, infoPeriod } = state.timings;
  if (replica.isDown || !isConnected(replica) || priority === 0) return false;
  if (nowMs - link.availableAtMs > pingPeriod * PING_PERIODS) return false;
  const infoValidMs = master.isDown ? pingPeriod * PING_PERIODS : infoPeriod * INFO_PERIODS;
  if (nowMs - infoAtMs > infoValidMs) return false;
  const masterDownMs = master.isDown ? nowMs - master.downSinceMs : 0;
  return linkDownMs <= masterDownMs + master.settings.downAfterMs * DOWN_AFTER_TIMES;
}
