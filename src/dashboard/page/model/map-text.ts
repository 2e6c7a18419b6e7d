// The readout of the slot map.
import { count, grouped } from "../../../base/numbers.ts";
import type { Snapshot } from "../../polling/model.ts";
import { isServing } from "./conditions.ts";
import { shortList } from "./format.ts";
import type { Heat } from "./heat.ts";
import { type Owners, slotCount } from "./slots.ts";

const nameOf = ({ nodes }: Snapshot, id: string): string =>
  nodes.find((node) => node.id === id)?.name ?? id.slice(0, 8);

export function describeSlot(slot: number, snapshot: Snapshot, owners: Owners, heat?: Heat): string {
  const owner = owners[slot];
  const parts = [`Slot ${slot}`, owner === undefined ? "no owner" : `owner ${owner.name}`];
  if (!isServing(owner)) parts.push("not served");
  const migration = snapshot.migrations.find(({ slots }) =>
    slots.some(({ start, end }) => start <= slot && slot <= end),
  );
  if (migration !== undefined) parts.push(`migrating to ${nameOf(snapshot, migration.targetId)}`);
  if (heat !== undefined) {
    const value = heat.values[slot] ?? null;
    parts.push(value === null ? "no data" : `${heat.unit}: ${grouped(value)}`);
  }
  return parts.join(" · ");
}

export function describeMigrations(snapshot: Snapshot): string | undefined {
  const moves = snapshot.migrations.map(
    ({ slots, sourceId, targetId }) =>
      `${count(slotCount(slots), "slot")} from ${nameOf(snapshot, sourceId)} to ${nameOf(snapshot, targetId)}`,
  );
  return moves.length === 0 ? undefined : `Migrating ${shortList(moves, 1)}`;
}
