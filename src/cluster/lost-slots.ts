// Slots that another node's claim took from this one while it held keys of them. The keys must go: whoever asks for them
// is sent to the new owner, and they would be old when the slot comes back. But not at once. `redis-cli --cluster fix`
// makes a node the owner of a slot first, and opens the slot at the others, to fetch their keys, after that; what the
// new owner says on the bus may come in between. So the keys stay for a moment, and for good where the slot was opened,
// given back or made nobody's meanwhile.
import { isMaster } from "./node.ts";
import type { Turn } from "./turn.ts";

/**
 * What an operator's tool needs from one step of a fix to the next, and more. Counted in ticks, for a node that stood
 * still has yet to hear what the tool said meanwhile.
 */
const KEEP_TICKS = 20;

/**
 * An heir has slots of ours: we were away, though our clock may not tell, as when a whole machine was suspended. What others have got
 * from the heir since, and claim in these moments, they have newer copies of too.
 */
export function noteReplaced({ state }: Turn): void {
  state.replacedTicks = KEEP_TICKS;
}

export function noteLost(turn: Turn, lost: readonly number[]): void {
  for (const slot of lost) turn.state.lostSlots.set(slot, KEEP_TICKS);
}

/**
 * Replica: it has caught up with a master that lost this slot. Keys that remain after the master had time to delete them are keys that
 * the master keeps (see stale-keys.ts).
 */
export function watchRemainingKeys({ state, keyspace }: Turn, slot: number): void {
  if (keyspace.countKeysInSlot(slot) > 0) state.lostSlots.set(slot, 2 * KEEP_TICKS);
}

/** At every tick: deletes what is left of slots lost long enough ago. */
export function deleteLostKeys(turn: Turn): void {
  const { lostSlots, slots, myself } = turn.state;
  if (turn.state.replacedTicks > 0) turn.state.replacedTicks--;
  const due: number[] = [];
  for (const [slot, ticks] of lostSlots) {
    if (ticks > 0) {
      lostSlots.set(slot, ticks - 1);
      continue;
    }
    lostSlots.delete(slot);
    if (turn.keyspace.countKeysInSlot(slot) === 0 || slots.unverified.has(slot)) continue;
    const owner = slots.owner(slot);
    const stays = !isMaster(myself) || owner === undefined || owner === myself || slots.importing.has(slot);
    if (!stays) due.push(slot);
    else if (slots.unmarkGiven(slot)) turn.saveSoon();
  }
  if (due.length > 0) turn.do({ type: "deleteSlotKeys", slots: due });
}
