// Starts a manual failover when a shard has enough working nodes, but a lost node keeps it from acknowledging
// writes. That happens if the lost node was a candidate that has fenced the others, or if it was the only in-sync
// replica. In both cases it may have been elected, or still could be. A failover under a shard quorum rules that
// out (eligibility.ts), and ends the fences because of its greater epoch.
import { hasFailed, isBarredFromFailover, isSuspectedOrFailed } from "../../node.ts";
import type { StepContext } from "../../step-context.ts";
import { inviteReplica } from "../failover-invitation.ts";
import { isVoter } from "../majority.ts";
import { startManual } from "../manual-failover.ts";
import { membersOf } from "./members.ts";

/** Call once per second. */
export function unblockShard(step: StepContext): void {
  const { state } = step;
  const { fence, myself, nodes, replication } = state;
  // No epoch ends an unbounded fence.
  const lost = [...(fence?.candidates ?? [])].filter(
    ([id, { untilEpoch }]) => untilEpoch !== Infinity && hasFailed(nodes.get(id) ?? myself),
  );
  for (const [, { untilEpoch }] of lost) state.currentEpoch = Math.max(state.currentEpoch, untilEpoch);

  const { acked } = replication;
  if (acked === undefined || (lost.length === 0 && replication.isBlocked !== true)) return;
  const master = state.shardMasterOf(myself);
  if (master === undefined || !isVoter(master) || isSuspectedOrFailed(master)) return;
  if (state.manual.phase !== "idle" || state.recovery !== undefined) return;
  const missing = membersOf(state, master, acked.epoch).filter(isSuspectedOrFailed);
  const lacksListQuorum = lost.length > 0 || missing.some(({ id }) => acked.inSyncReplicas.includes(id));
  if (lacksListQuorum && missing.length > acked.requiredAcks) return;
  const [successor] = (master === myself ? state.replicasOf(myself) : [myself])
    .filter((node) => !isSuspectedOrFailed(node) && !isBarredFromFailover(node))
    .toSorted((a, b) => b.replicationOffset - a.replicationOffset);
  if (successor === undefined || (successor === myself && !replication.masterLinkUp)) return;
  step.log(
    "warning",
    `A missing node keeps this shard from acknowledging writes (cluster-write-acks). Failing over to ${successor.id} to exclude that node.`,
  );
  if (successor === myself) startManual(step);
  else inviteReplica(step, successor.id);
}
