// Delayed deletion of the keys in slots that another node's claim has taken from this node. The keys must be
// deleted: clients are redirected to the new owner, and the keys would be stale if the slot came back.
//
// The delay is for `redis-cli --cluster fix`. It first assigns a slot to one node, and then opens the slot on
// the other nodes to fetch their keys. The new owner's claim may arrive over the bus between these two steps.
// The deletion is canceled if the slot becomes importing, returns to this node or becomes unassigned during
// the delay.
import { isMaster } from "./node.ts";
import type { StepContext } from "./step-context.ts";

/**
 * The delay, comfortably longer than the time between two steps of a fix. It is counted in ticks because a
 * stalled node has not yet read the commands sent during the stall.
 */
const KEEP_TICKS = 20;

/**
 * Records that a promoted replica has taken slots from this master. The master was therefore offline, even if
 * its clock shows no gap (a suspended host). For the next KEEP_TICKS, any other claimant is also assumed to
 * have newer data, migrated from the promoted replica.
 */
export function noteReplaced({ state }: StepContext): void {
  state.replacedTicks = KEEP_TICKS;
}

export function noteLost(step: StepContext, lost: readonly number[]): void {
  for (const slot of lost) step.state.lostSlots.set(slot, KEEP_TICKS);
}

/**
 * Replica: called once it has caught up with a master that lost this slot. If keys remain after the master
 * has had time to delete them, the master is keeping them and they are not stale (see stale-keys.ts).
 */
export function watchRemainingKeys({ state, keyspace }: StepContext, slot: number): void {
  if (keyspace.countKeysInSlot(slot) > 0) state.lostSlots.set(slot, 2 * KEEP_TICKS);
}

/** Called at every tick. Deletes the remaining keys of lost slots whose delay has expired. */
export function deleteLostKeys(step: StepContext): void {
  const { lostSlots, slots, myself } = step.state;
  if (step.state.replacedTicks > 0) step.state.replacedTicks--;
  const due: number[] = [];
  for (const [slot, ticks] of lostSlots) {
    if (ticks > 0) {
      lostSlots.set(slot, ticks - 1);
      continue;
    }
    lostSlots.delete(slot);
    if (step.keyspace.countKeysInSlot(slot) === 0 || slots.unverified.has(slot)) continue;
    const owner = slots.owner(slot);
    const stays = !isMaster(myself) || owner === undefined || owner === myself || slots.importing.has(slot);
    if (!stays) due.push(slot);
    else if (slots.unmarkDeparted(slot)) step.saveSoon();
  }
  if (due.length > 0) step.do({ type: "deleteSlotKeys", slots: due });
}
