// Carries unfinished slot migrations through a failover. The replication stream has the state of each migration in order
// with the keys, and commits with them, whereas a heartbeat can be lost or late.
import { addSlot } from "../base/slot-bitmap.ts";
import type { NodeId } from "./bus/message.ts";
import { applyClaim } from "./claims.ts";
import type { SlotClaim } from "./events.ts";
import { type ClusterNode, isMaster, isReplica } from "./node.ts";
import { maxAcceptedEpoch } from "./packet-validation.ts";
import { openImport } from "./stale-keys.ts";
import type { ClusterState } from "./state.ts";
import type { StepContext } from "./step-context.ts";
import { reopenTakenBack, restoreUnconfirmed } from "./unconfirmed-imports.ts";

/** Replica: applies a claim from the replication stream, unless the bus has already brought a later one. */
export function applyLoggedClaim(step: StepContext, { node: id, epoch, slots }: SlotClaim): void {
  const { state } = step;
  const node = state.nodes.get(id);
  if (!isReplica(state.myself) || node === undefined || !isMaster(node)) return;
  if (epoch < node.configEpoch || epoch > maxAcceptedEpoch(state)) return;
  node.configEpoch = epoch;
  state.currentEpoch = Math.max(state.currentEpoch, epoch);
  step.saveSoon();
  const claimed = state.slots.claimedBy(node);
  for (const slot of slots) addSlot(claimed, slot);
  applyClaim(step, node, epoch, claimed, false);
}

/** Continues the former master's key-by-key migrations. Call it when this promoted replica has taken its slots. */
export function reopenSlots(step: StepContext): void {
  const { keyspace, state } = step;
  const { myself, slots } = state;
  for (const { slot, state: kind, peer } of keyspace.openSlots?.() ?? []) {
    const owner = slots.owner(slot);
    const other = kind === "importing" ? (owner ?? shardMasterOf(state, peer)) : shardMasterOf(state, peer);
    if (other === undefined || other === myself || slots.migrating.has(slot)) continue;
    if (kind === "importing") openImport(step, slot, other.id);
    else if (owner === myself) slots.migrating.set(slot, other.id);
  }
  restoreUnconfirmed(step);
  reopenTakenBack(step);
}

/**
 * Makes this promoted replica neither serve nor claim the slots that its master was exporting, until the target has
 * replied. The target may be serving them, and this node's greater configEpoch would take them away.
 */
export function freezeLeavingSlots({ keyspace, state }: StepContext): void {
  const { myself, slots } = state;
  state.transferEpoch = 0;
  for (const [slot, target] of keyspace.leavingSlots?.() ?? []) {
    // A master that was itself promoted during the transfer has never claimed the slot.
    const owner = slots.owner(slot);
    if (owner !== undefined && !state.areInOneShard(owner, myself)) continue;
    slots.assign(slot, myself);
    slots.unmarkDeparted(slot);
    if (state.nodes.has(target)) slots.leaving.set(slot, target);
  }
}

/** Returns the current master of a node's shard. */
function shardMasterOf(state: ClusterState, id: NodeId): ClusterNode | undefined {
  const node = state.nodes.get(id);
  return node && (state.successorOf(node) ?? state.shardMasterOf(node));
}
