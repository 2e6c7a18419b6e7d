// CLUSTER RECOVER, with which `slotmesh recover` rebuilds a cluster from a minority of its nodes. No master votes.
import { type SlotRange, slotsIn } from "../../base/slot-bitmap.ts";
import { takeOver } from "../failover/election.ts";
import { overrideRecord } from "../failover/in-sync/list-changes.ts";
import { type ClusterNode, isReplica, isSuspectedOrFailed } from "../node.ts";
import { hasNextEpoch, MAX_RECOVERY_EPOCH } from "../packet-validation.ts";
import { UNFILLED } from "../slot-table.ts";
import { greatestEpoch } from "../state.ts";
import type { StepContext } from "../step-context.ts";
import { type Answer, type ClusterRequest, OK, refuse } from "./request.ts";

type Claim = ClusterRequest & { readonly type: "claimLostSlots" };

const isReachable = (node: ClusterNode | undefined): boolean =>
  node !== undefined && node.linkUp && !isSuspectedOrFailed(node);

/**
 * Takes at least the given configEpoch, replaces the master if this node is a replica, removes the unreachable nodes from the in-sync list, and takes the given slots as
 * unfilled. All of this is one durable change.
 */
export function claimLostSlots(step: StepContext, { epoch, ranges }: Claim): Answer {
  const { state } = step;
  const { myself, slots } = state;
  const master = state.masterOf(myself);
  const taken = slotsIn(ranges).filter((slot) => slots.owner(slot) !== myself);
  const reachable = [master, ...taken.map((slot) => slots.owner(slot))].find(isReachable);
  if (reachable !== undefined) return refuse(`The master ${reachable.id} is reachable`);
  if (state.solo) return refuse("This node is not a member of a cluster");
  if (isReplica(myself) && master === undefined)
    return refuse("I'm a replica but my master is unknown to me");
  if (!hasNextEpoch(greatestEpoch(state))) return refuse("No greater epoch is left");
  step.beginDurableChange();
  state.currentEpoch = Math.max(Math.min(epoch, MAX_RECOVERY_EPOCH), greatestEpoch(state) + 1);
  myself.configEpoch = state.currentEpoch;
  step.log(
    "warning",
    `CLUSTER RECOVER: new configEpoch ${myself.configEpoch}, ${taken.length} unfilled slots`,
  );
  if (master === undefined) overrideRecord(step);
  else takeOver(step, master);
  for (const slot of taken) {
    slots.close(slot);
    slots.assign(slot, myself);
    slots.migrating.set(slot, UNFILLED);
  }
  step.markTopologyChanged();
  step.pending.announce = true;
  return OK;
}

/**
 * Records on a replica which slots are unfilled, so that they stay closed after a failover. A slot without a reachable
 * owner counts too, because the replica must know before its master claims that slot.
 */
export function markUnfilled(step: StepContext, ranges: readonly SlotRange[]): Answer {
  const { myself, slots } = step.state;
  for (const slot of isReplica(myself) ? slotsIn(ranges) : []) {
    const owner = slots.owner(slot);
    if (owner?.id === myself.masterId || !isReachable(owner)) slots.migrating.set(slot, UNFILLED);
  }
  step.saveNow();
  step.markTopologyChanged();
  return OK;
}

/** Serves the unfilled slots to all clients. */
export function finishRecovery(step: StepContext): Answer {
  const { migrating } = step.state.slots;
  for (const [slot, target] of migrating) if (target === UNFILLED) migrating.delete(slot);
  // Otherwise a restart could close the slots again, and a second fill would bring back deleted keys.
  step.saveNow();
  step.markTopologyChanged();
  return OK;
}
