// Postpones a heartbeat in which a slot owner reports that it is a replica, and that its master has the slots.
// Each peer has its own links, and up to two, so such a heartbeat may have overtaken the new master's claim, or
// may predate the sender's own promotion. Applying it would leave the slots unassigned, and clients would get
// CLUSTERDOWN. Until the claim arrives, the sender redirects the clients.
//
// The heartbeat cannot serve as the master's claim: its bitmap may include slots that the master has given away.
import { firstShared, slotRanges } from "../../base/slot-bitmap.ts";
import type { Header, NodeId } from "../bus/message.ts";
import type { ClusterNode } from "../node.ts";
import type { ClusterState } from "../state.ts";
import type { StepContext } from "../step-context.ts";

/**
 * Returns true if the sender replicates its own replica, although the shard's record still names the sender as master.
 * The sender has then started with an old nodes.conf, and needs its replicas to report its slots.
 */
function isUnrecorded(state: ClusterState, sender: ClusterNode, masterId: NodeId): boolean {
  const record = state.shards.get(state.shardIdOf(sender))?.record;
  const master = state.nodes.get(masterId);
  const isOwnReplica =
    master?.masterId === sender.id && (master === state.myself || master.release === "current");
  return isOwnReplica && record?.master === sender.id && record.isBinding;
}

/**
 * Stores the heartbeat and returns true if it must wait. Any later heartbeat of the sender replaces it. A
 * demotion that the sender still repeats after half the node timeout waits no longer.
 */
export function postponeDemotion(
  { state, nowMs }: StepContext,
  sender: ClusterNode,
  header: Header,
): boolean {
  const { postponedDemotions } = state;
  const sinceMs = postponedDemotions.get(sender.id)?.sinceMs ?? nowMs;
  const isEarly =
    // A node that is still collecting a majority must not count the sender as a voter.
    state.ok && nowMs - sinceMs < state.options.nodeTimeoutMs / 2;
  const mustWait =
    header.master !== null &&
    sender.slotCount > 0 &&
    (isEarly || isUnrecorded(state, sender, header.master)) &&
    firstShared(header.slots, slotRanges(sender.slots)) !== undefined;
  if (mustWait) postponedDemotions.set(sender.id, { sender, header, sinceMs });
  else postponedDemotions.delete(sender.id);
  return mustWait;
}

/** Calls `apply` for the postponed heartbeats of the nodes that have lost their last slot to `claimant`. */
export function resumeDemotions(
  step: StepContext,
  claimant: ClusterNode,
  apply: (step: StepContext, sender: ClusterNode, header: Header) => void,
): void {
  const { postponedDemotions } = step.state;
  for (const { sender, header } of postponedDemotions.values()) {
    if (sender.slotCount > 0 || header.master !== claimant.id) continue;
    postponedDemotions.delete(sender.id);
    apply(step, sender, header);
  }
}
