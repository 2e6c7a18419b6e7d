// Deletes, after a delay, the keys in slots that another node has taken from this node by announcing
// (claiming) them on the cluster bus. The keys must be deleted: clients are redirected to the new owner, and
// the keys would be stale if the slot came back.
//
// The delay is for `redis-cli --cluster fix`. That tool first assigns a slot to one node. It then sets the
// slot to importing on the other nodes, in order to fetch their keys. The new owner's claim may arrive over
// the cluster bus between these two steps. The deletion is canceled if the slot becomes importing, returns to
// this node or becomes unassigned during the delay.
import { isMaster } from "./node.ts";
import type { StepContext } from "./step-context.ts";

/**
 * The delay in ticks of 100 ms. It is much longer than the time between the two steps of `redis-cli --cluster
 * fix`. The delay is counted in ticks because no ticks occur while the process is suspended or blocked. After
 * such a pause, the node thus still has time to read the tool's second command.
 */
const KEEP_TICKS = 20;

/**
 * Records that a promoted replica has taken slots from this master. The failover shows that this master was
 * offline, even if it did not notice (for example, because its machine was suspended).
 *
 * For the next KEEP_TICKS, this master treats its keys as outdated in every slot that it loses, whichever
 * node takes the slot. The promoted replica may have changed the keys and then migrated the slot to that
 * node.
 */
export function noteReplaced({ state }: StepContext): void {
  state.replacedTicks = KEEP_TICKS;
}

export function noteLost(step: StepContext, lost: readonly number[]): void {
  for (const slot of lost) step.state.lostSlots.set(slot, KEEP_TICKS);
}

/**
 * Called on a replica that has caught up with its master after the master lost this slot. Waits long enough
 * for the master to delete the slot's keys. If keys remain after that, the master is keeping them on purpose,
 * so they are not stale (see stale-keys.ts).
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
    if (!isMaster(myself) && step.keyspace.staleSlots?.().has(slot) === true) continue;
    const owner = slots.owner(slot);
    const stays = !isMaster(myself) || owner === undefined || owner === myself || slots.importing.has(slot);
    if (!stays) due.push(slot);
    else if (slots.unmarkDeparted(slot)) step.saveSoon();
  }
  if (due.length > 0) step.do({ type: "deleteSlotKeys", slots: due });
}
