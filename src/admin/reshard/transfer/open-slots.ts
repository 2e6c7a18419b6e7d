// Reads the slots that a master has open for a key-by-key migration.
import { slotsIn } from "../../../base/slot-bitmap.ts";
import { readClusterNodes } from "../../listed-secrets.ts";
import type { LiveNode } from "../../live-cluster.ts";
import { type NodeView, parseView } from "../../node-view.ts";

export interface SlotStates {
  readonly view: NodeView;
  readonly owned: ReadonlySet<number>;
  /** The target's ID by slot. */
  readonly migrating: ReadonlyMap<number, string>;
  /** The source's ID by slot. */
  readonly importing: ReadonlyMap<number, string>;
}

export async function readSlotStates(node: LiveNode): Promise<SlotStates> {
  const text = await readClusterNodes(node);
  const view = parseView(text);
  const { slots, migratingSlots } = view.myself;
  return {
    view,
    owned: new Set(slotsIn(slots)),
    migrating: new Map(migratingSlots.map(({ slot, targetId }) => [slot, targetId])),
    importing: new Map(
      Array.from(text.matchAll(/ \[(\d+)-<-(\w+)\]/g), ([, slot, id]) => [Number(slot), id!]),
    ),
  };
}

/**
 * True if the source owns the slot, and each end names the other. A Valkey target keeps its open slots when a
 * failover makes it a replica, so its role counts too.
 */
export const isOpenBetween = (source: SlotStates, target: SlotStates, slot: number): boolean =>
  source.owned.has(slot) &&
  target.view.myself.masterId === undefined &&
  source.migrating.get(slot) === target.view.myself.id &&
  target.importing.get(slot) === source.view.myself.id;

/** True if the target has taken the slot, and only the source still has it open. */
export const isTakenBy = (source: SlotStates, target: SlotStates, slot: number): boolean =>
  source.migrating.get(slot) === target.view.myself.id &&
  target.owned.has(slot) &&
  !target.migrating.has(slot);
