// Decides whether a replica's data is recent enough for a failover.
import type { ClusterState } from "../state.ts";
import type { StepContext } from "../step-context.ts";

/** Returns true if the link to the master has not been up since this process started or joined the shard. */
export function hasNeverSynced({ replication }: ClusterState): boolean {
  return !replication.masterLinkUp && replication.masterLastSeenAtMs === 0;
}

/** Returns true if the link to the master has been down for no longer than a cluster-replica-validity-factor allows. */
export function hasRecentData(
  { state: { options, replication }, nowMs }: StepContext,
  factor: number,
): boolean {
  if (replication.masterLinkUp) return true;
  const ageMs = nowMs - replication.masterLastSeenAtMs - options.nodeTimeoutMs;
  return ageMs <= options.replicationPingPeriodSec * 1000 + options.nodeTimeoutMs * factor;
}
