// The text alternative of the slot map.
import type { VNode } from "preact";
import { grouped } from "../../../base/numbers.ts";
import type { NodeState } from "../../polling/model.ts";
import { Status } from "../components/status.tsx";
import { type Column, Table } from "../components/table.tsx";
import { useDashboard } from "../hooks/dashboard.ts";
import { nodeCondition } from "../model/conditions.ts";
import { orDash, percent, rangeList } from "../model/format.ts";
import { type Heat, shareOf } from "../model/heat.ts";
import { slotOwners } from "../model/shards.ts";
import { rangesWhere, slotCount } from "../model/slots.ts";

const MAX_RANGES = 100;

const COLUMNS: readonly Column<NodeState>[] = [
  { title: "Owner", cell: ({ name }) => name },
  { title: "State", cell: (node) => <Status {...nodeCondition(node)} /> },
  { title: "Ranges", kind: "data", cell: ({ slots }) => rangeList(slots, MAX_RANGES) },
  { title: "Slots", kind: "number", cell: ({ slots }) => grouped(slotCount(slots)) },
];

const heatColumns = (heat: Heat): Column<NodeState>[] => [
  { title: heat.unit, kind: "number", cell: ({ id }) => orDash(heat.ownerTotals.get(id), grouped) },
  { title: "Share", kind: "number", cell: (node) => orDash(shareOf(node, heat), percent) },
];

export function SlotTable({ heat }: { readonly heat: Heat | undefined }): VNode {
  const { snapshot, owners } = useDashboard();
  const unassigned = rangesWhere((slot) => owners[slot] === undefined);
  return (
    <>
      <Table
        label="Slots by owner"
        columns={heat === undefined ? COLUMNS : [...COLUMNS, ...heatColumns(heat)]}
        rows={slotOwners(snapshot.nodes)}
      />
      {unassigned.length > 0 && <p>Slots without an owner: {rangeList(unassigned, MAX_RANGES)}</p>}
    </>
  );
}
