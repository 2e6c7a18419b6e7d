// Solo mode: a node that has never met another node and owns no slot serves every key, in all its
// databases (see server/cluster/solo-databases.ts). Solo mode ends when the node joins a cluster. The node
// then "settles" the slots that contain keys, so that no key is lost. To "claim" a slot is to announce
// ownership of it.
//
// 1. If the node knows no other node, it claims those slots.
// 2. Otherwise it first waits for the other nodes' claims. It then claims the slots that are still
//    unassigned. A slot that another node owns is set to importing.
// 3. Two nodes may have joined with keys in the same slot, and both claim it. If this node loses such a slot
//    within a minute, it keeps the keys and sets the slot to importing.
import { SLOT_COUNT } from "../../assembly/abi.ts";
import { isMaster } from "./node.ts";
import { openImport } from "./stale-keys.ts";
import type { ClusterState } from "./state.ts";
import type { StepContext } from "./step-context.ts";

/** Time to wait for other nodes' slot claims, counted from when the most recent node was added. */
const SETTLE_MS = 2000;

/**
 * After claiming a slot because the slot contains keys, this node keeps those keys for this long even if
 * another node wins the slot.
 */
const KEEP_MS = 60_000;

/** Returns true if the state qualifies for solo mode: no peers, no assigned slots and no epochs. */
export function isAlone(state: ClusterState): boolean {
  return (
    state.options.solo &&
    state.nodes.size === 1 &&
    isMaster(state.myself) &&
    state.slots.assigned === 0 &&
    state.currentEpoch === 0 &&
    state.myself.configEpoch === 0
  );
}

/** Explains why a solo node with keys in these databases, which do not include 0, cannot join a cluster. */
export function otherDatabasesText(databases: readonly number[]): string {
  const subject =
    databases.length === 1 ? `database ${databases[0]} has` : `databases ${databases.join(", ")} have`;
  return `${subject} keys, and a cluster has only database 0. Move the keys to database 0 with MOVE, or to another server with MIGRATE`;
}

/**
 * Ends solo mode. Call it after the change that makes this node part of a cluster, such as MEET or ADDSLOTS.
 */
export function endSolo(step: StepContext): void {
  const { state } = step;
  if (!state.solo) return;
  state.solo = false;
  state.addressCheck = undefined;
  step.markTopologyChanged();
  step.saveSoon();
  state.unsettledSinceMs = step.nowMs;
}

/** A master that was offline may not know a slot's owner. */
const mayLackClaims = ({ isCurrent, myself, slots }: ClusterState): boolean =>
  !isCurrent && myself.slotCount > 0 && slots.assigned > myself.slotCount;

/**
 * Called after every cluster event. Settles the slots that contain keys once the wait for other nodes' claims
 * is over.
 */
export function settleWhenDue(step: StepContext): void {
  const { state, nowMs } = step;
  if (state.unsettledSinceMs === undefined || state.isLoading || mayLackClaims(state)) return;
  let latestMs = state.unsettledSinceMs;
  if (state.nodes.size > 1) {
    for (const node of state.nodes.values())
      if (node !== state.myself) latestMs = Math.max(latestMs, node.createdAtMs);
    if (nowMs - latestMs < SETTLE_MS) return;
  }
  state.unsettledSinceMs = undefined;
  settleSlotsWithKeys(step, true);
}

/**
 * Handles the slots that contain keys but that this node does not own. An unassigned slot is claimed. A slot
 * with another owner is set to importing from that owner. The exception is a slot in `slots.departed`: it
 * has moved to another shard, so its keys are old copies whose deletion is pending. Such a slot may only
 * seem unassigned, because its owner was replaced and nodes.conf does not have the successor's claim yet.
 * @param mayClaim false to leave unassigned slots to `settleWhenDue`
 */
export function settleSlotsWithKeys(step: StepContext, mayClaim: boolean): void {
  const { state, keyspace } = step;
  const { myself, slots } = state;
  if (!isMaster(myself) || state.solo || keyspace.isEmpty()) return;
  let changed = 0;
  for (let slot = 0; slot < SLOT_COUNT; slot++) {
    const owner = slots.owner(slot);
    if (owner === myself || slots.importing.has(slot) || keyspace.countKeysInSlot(slot) === 0) continue;
    if (slots.departed.has(slot)) continue;
    if (owner === undefined && !mayClaim) {
      state.unsettledSinceMs = step.nowMs;
      continue;
    }
    changed++;
    if (owner === undefined) {
      slots.assign(slot, myself);
      state.claimedForKeys.set(slot, step.nowMs + KEEP_MS);
      step.log("warning", `I have keys for unassigned slot ${slot}. Taking responsibility for it.`);
    } else {
      openImport(step, slot, owner.id);
      step.log(
        "warning",
        `Slot ${slot} belongs to ${owner.id} but has keys on this node, so it is now marked as importing`,
      );
    }
  }
  if (changed === 0) return;
  step.saveNow();
  step.markTopologyChanged();
  step.pending.announce = true;
}

/**
 * Returns true if this node recently claimed the slot because it contained keys. Those keys may be the only
 * copy, so they are kept when another node takes the slot.
 */
export function keepsKeys(step: StepContext, slot: number): boolean {
  const untilMs = step.state.claimedForKeys.get(slot);
  return untilMs !== undefined && step.nowMs < untilMs;
}
