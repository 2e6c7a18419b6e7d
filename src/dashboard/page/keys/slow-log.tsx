import type { VNode } from "preact";
import { useEffect } from "preact/hooks";
import type { Merged, SlowCommand } from "../../keys/model.ts";
import { Button } from "../components/button.tsx";
import { Card } from "../components/card.tsx";
import { Problems } from "../components/problems.tsx";
import { type Column, Table } from "../components/table.tsx";
import { useRequest } from "../hooks/request.ts";
import { clock, microseconds, multiline } from "../model/format.ts";

const COLUMNS: readonly Column<SlowCommand>[] = [
  { title: "Time", cell: ({ atMs }) => `${new Date(atMs).toLocaleDateString()} ${clock(atMs)}` },
  { title: "Node", cell: ({ node }) => node },
  { title: "Duration", kind: "number", cell: ({ durationUs }) => microseconds(durationUs) },
  { title: "Command", kind: "data", cell: ({ command }) => <div class="excerpt">{multiline(command)}</div> },
  { title: "Client", cell: ({ clientAddress }) => clientAddress },
  { title: "Client name", kind: "data", cell: ({ clientName }) => clientName },
];

export function SlowLog(): VNode {
  const { run, result, error, isPending } = useRequest<Merged<SlowCommand>>();
  const refresh = (): Promise<void> => run((call) => call("slowLog", {}));
  useEffect(() => void refresh(), []);
  return (
    <Card
      title="Slow log"
      tools={
        <Button isDisabled={isPending} onClick={refresh}>
          Refresh
        </Button>
      }
    >
      <Problems error={error} failures={result?.failures} />
      {result !== undefined && (
        <Table
          label="Slow commands"
          rows={result.items}
          columns={COLUMNS}
          empty={result.failures.length > 0 ? undefined : "No slow commands recorded."}
        />
      )}
    </Card>
  );
}
