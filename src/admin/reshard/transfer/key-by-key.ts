// Moves a group of slots with SETSLOT and MIGRATE, which all servers support:
//
// 1. The target starts importing, and then the source starts migrating. Clients get ASK for missing keys.
// 2. The source sends its keys.
// 3. The target takes the slots and announces them, and then the source closes them.
//
// Each step is pipelined for the whole group. After a failure, only a slot with keys on both nodes stays open.
// Clients still reach all of its keys, and moving the slot again continues with step 2.
import { rangesOf } from "../../../base/slot-bitmap.ts";
import { ignoreLoading, NodeReplyError, OperatorError } from "../../../client/errors.ts";
import { pollUntil } from "../../../io/time/polling.ts";
import type { ReplyValue } from "../../../resp/reply-reader.ts";
import type { LiveNode } from "../../live-cluster.ts";
import { rangesText, viewOf } from "../../node-view.ts";
import { IncompleteMigration, type OnProgress } from "./atomic.ts";
import type { Pair } from "./dialect.ts";
import { KeySender } from "./key-sender.ts";
import { isOpenBetween, isTakenBy, readSlotStates, type SlotStates } from "./open-slots.ts";

/**
 * The limits of a group. They keep slots open only briefly, let Ctrl-C wait for the current group, and bound the
 * time for which a slotmesh node saves nodes.conf, as it does for each SETSLOT.
 */
export const MAX_GROUP = { slots: 32, keys: 1000 } as const;
export const MAY_BE_OPEN = "Some of these slots may still be open, with keys that clients cannot reach.";
const EPOCH_WAIT = { intervalMs: 20, timeoutMs: 30_000 };

const countKeys = async (node: LiveNode, slot: number): Promise<number> =>
  Number(await node.ask("CLUSTER", "COUNTKEYSINSLOT", slot));

/** Returns the slots in which the node has no keys. */
async function emptySlots(node: LiveNode, slots: readonly number[]): Promise<number[]> {
  const counts = await Promise.all(slots.map((slot) => countKeys(node, slot)));
  return slots.filter((_, i) => counts[i] === 0);
}

async function setSlots(node: LiveNode, slots: readonly number[], ...state: string[]): Promise<void> {
  await Promise.all(slots.map((slot) => node.ask("CLUSTER", "SETSLOT", slot, ...state)));
}

/** A node that was a master a moment ago replies with LOADING only during its first full sync as a replica. */
async function isReplica(node: LiveNode): Promise<boolean> {
  const view = await viewOf(node).catch(ignoreLoading);
  return view === undefined || view.myself.masterId !== undefined;
}

const without = (slots: readonly number[], others: readonly number[]): number[] =>
  slots.filter((slot) => !others.includes(slot));

export class KeyByKeyMigration {
  readonly #source: LiveNode;
  readonly #target: LiveNode;

  /** @param onMoved receives the slots that the target has taken, even if other slots of the group fail */
  constructor(
    private readonly pair: Pair,
    private readonly onMoved: (slots: readonly number[]) => void,
  ) {
    this.#source = pair.source.node;
    this.#target = pair.target.node;
  }

  /** Rejects with an IncompleteMigration that names the slots that stay open. */
  async move(group: readonly number[], onProgress: OnProgress): Promise<void> {
    const sender = await KeySender.open(this.#source, this.#target);
    await this.#moveWith(sender, group, onProgress).finally(() => sender.close());
  }

  async #moveWith(sender: KeySender, group: readonly number[], onProgress: OnProgress): Promise<void> {
    const slots = await this.#prepare(group);
    let keysSent = 0;
    try {
      await setSlots(this.#source, slots, "MIGRATING", this.#target.id);
      await sender.send(slots, (keyCount) => onProgress((keysSent += keyCount)));
      await this.#assign(slots);
    } catch (error) {
      if (!(error instanceof OperatorError)) throw error;
      throw new IncompleteMigration(`${error.message}\n${await this.#recover(slots)}`, { cause: error });
    }
  }

  #readStates(): Promise<[source: SlotStates, target: SlotStates]> {
    return Promise.all([readSlotStates(this.#source), readSlotStates(this.#target)]);
  }

  /** Makes the target import the slots that it does not own yet, and returns them. */
  async #prepare(group: readonly number[]): Promise<number[]> {
    const [source, target] = await this.#readStates();
    const taken = group.filter((slot) => target.owned.has(slot));
    await this.#closeOnSource(taken.filter((slot) => isTakenBy(source, target, slot)));
    this.onMoved(taken);
    const slots = without(group, taken);
    const fresh = slots.filter((slot) => !isOpenBetween(source, target, slot));
    const changed = fresh.find(
      (slot) => !source.owned.has(slot) || source.migrating.has(slot) || target.importing.has(slot),
    );
    if (changed !== undefined)
      throw new IncompleteMigration(`slot ${changed} was moved or opened after the plan was made`);
    try {
      await setSlots(this.#target, fresh, "IMPORTING", this.#source.id);
      const [used] = without(fresh, await emptySlots(this.#target, fresh));
      if (used !== undefined)
        throw new IncompleteMigration(
          `the target already has keys in slot ${used}, which it does not own. They would become visible to clients`,
        );
    } catch (error) {
      await Promise.allSettled([setSlots(this.#target, fresh, "STABLE")]);
      throw error;
    }
    return slots;
  }

  /** Transfers the ownership of open slots. A source deletes its keys in a slot when it learns of a new owner. */
  async #assign(slots: readonly number[]): Promise<void> {
    if (slots.length === 0) return;
    const empty = await emptySlots(this.#source, slots);
    // The states are read after the count, because a source that has become a replica may be empty too.
    const [source, target] = await this.#untilEpochKnown();
    const changed = slots.find((slot) => !empty.includes(slot) || !isOpenBetween(source, target, slot));
    if (changed !== undefined)
      throw new OperatorError(`a failover or another tool changed slot ${changed} during its migration`);
    await setSlots(this.#target, slots, "NODE", this.#target.id);
    this.onMoved(slots);
    await this.#closeOnSource(slots);
  }

  /**
   * Waits until the target knows the source's configEpoch, so that it claims the slots with a greater one.
   * Otherwise the source's next heartbeat would win the slots back, and the target would delete their keys.
   */
  async #untilEpochKnown(): Promise<readonly [source: SlotStates, target: SlotStates]> {
    const states = await pollUntil(async () => {
      const [source, target] = await this.#readStates();
      const { id, configEpoch, masterId } = source.view.myself;
      const { myself, nodes } = target.view;
      const isKnown = nodes.some((line) => line.id === id && line.configEpoch === configEpoch);
      const isCollision = configEpoch !== 0 && configEpoch === myself.configEpoch;
      return ((isKnown && !isCollision) || masterId !== undefined) && ([source, target] as const);
    }, EPOCH_WAIT);
    if (states !== undefined) return states;
    throw new OperatorError("the target has not learned the source's configEpoch: check the cluster bus");
  }

  async #closeOnSource(slots: readonly number[]): Promise<void> {
    try {
      await setSlots(this.#source, slots, "NODE", this.#target.id);
    } catch (error) {
      // A master that loses its last slot may become a replica, which closes its slots and rejects SETSLOT.
      if (!(error instanceof NodeReplyError && (await isReplica(this.#source)))) throw error;
    }
  }

  /** Closes each slot whose keys are all on one node. Returns a sentence about the remaining slots. */
  async #recover(slots: readonly number[]): Promise<string> {
    try {
      const [, target] = await this.#readStates();
      const importing = slots.filter((slot) => target.importing.has(slot));
      const reverted = await this.#revert(await emptySlots(this.#target, importing));
      await this.#assign(await emptySlots(this.#source, without(importing, reverted)));
      const states = await this.#readStates();
      const open = slots.filter((slot) => states.some(({ view }) => view.myself.openSlots.includes(slot)));
      if (open.length === 0) return "No slot was left open.";
      if (open.every((slot) => isOpenBetween(...states, slot)))
        return `Left open, with all keys available to clients: slot ${rangesText(rangesOf(open))}.`;
    } catch (error) {
      if (!(error instanceof OperatorError)) throw error;
    }
    return MAY_BE_OPEN;
  }

  /**
   * Leaves slots with the source, unless a redirected client has just written to the target.
   * @returns the slots that were closed
   */
  async #revert(slots: readonly number[]): Promise<number[]> {
    const counts = await Promise.all(slots.map((slot) => this.#stopImport(slot)));
    const empty = slots.filter((_, i) => counts[i] === 0);
    await setSlots(this.#target, without(slots, empty), "IMPORTING", this.#source.id);
    await setSlots(this.#source, empty, "STABLE");
    return empty;
  }

  /** Closes a slot on the target, and returns the number of keys that the target has in it. */
  async #stopImport(slot: number): Promise<number> {
    const target = this.#target;
    if (this.pair.target.dialect !== "redis") {
      await setSlots(target, [slot], "STABLE");
      return await countKeys(target, slot);
    }
    // Redis 8 counts no keys in a closed slot of another node.
    const [, , , replies] = await Promise.all([
      target.ask("MULTI"),
      countKeys(target, slot),
      setSlots(target, [slot], "STABLE"),
      target.ask("EXEC"),
    ]);
    return Number((replies as readonly ReplyValue[])[0]);
  }
}
