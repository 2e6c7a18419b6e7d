import type { VNode } from "preact";
import { count } from "../../../base/numbers.ts";
import type { NodeState } from "../../polling/model.ts";
import { Card } from "../components/card.tsx";
import { Status } from "../components/status.tsx";
import { type Column, Table } from "../components/table.tsx";
import { useDashboard } from "../hooks/dashboard.ts";
import { nodeCondition } from "../model/conditions.ts";

const COLUMNS: readonly Column<NodeState>[] = [
  { title: "Sentinel", cell: ({ name }) => <b>{name}</b> },
  { title: "State", cell: (node) => <Status {...nodeCondition(node)} /> },
  {
    title: "Details",
    cell: ({ reading }) =>
      reading.kind === "reachable"
        ? `${reading.server}, ${count(reading.clients, "client")}`
        : `${reading.kind}: ${reading.reason}`,
  },
];

export function Sentinels(): VNode {
  const sentinels = useDashboard().snapshot.nodes.filter(({ role }) => role === "sentinel");
  return (
    <Card title="Sentinels">
      <Table label="Sentinels" columns={COLUMNS} rows={sentinels} />
    </Card>
  );
}
