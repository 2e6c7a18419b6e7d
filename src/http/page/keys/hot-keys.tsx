import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { HotKey, RankedField, Merged } from "../../../admin/keys/model.ts";
import { Button } from "../components/button.tsx";
import { Card } from "../components/card.tsx";
import { Problems } from "../components/problems.tsx";
import { type Column, Table } from "../components/table.tsx";
import { useDashboard } from "../hooks/dashboard.ts";
import { useRequest } from "../hooks/request.ts";
import { bytes, microseconds, orDash } from "../model/format.ts";
import { keyColumns, type KeyListProps } from "./key-columns.tsx";

const DURATIONS_SECONDS = [1, 5, 15, 60];

const COLUMNS: readonly Column<HotKey>[] = [
  { title: "CPU time", kind: "number", cell: ({ cpuUs }) => orDash(cpuUs, microseconds) },
  { title: "Network", kind: "number", cell: ({ networkBytes }) => orDash(networkBytes, bytes) },
];

export function HotKeyList({ onSelect }: KeyListProps): VNode {
  const { canChange } = useDashboard().permissions;
  const [seconds, setSeconds] = useState(5);
  const [metric, setMetric] = useState<RankedField>("cpuUs");
  const { run, result, error, isPending } = useRequest<Merged<HotKey>>();
  const refresh = (): Promise<void> => run((call) => call("hotKeys", {}));
  const track = (): Promise<void> => run((call) => call("trackHotKeys", { seconds }));
  useEffect(() => void refresh(), []);
  const tools = (
    <>
      <p class="small muted" role="status">
        {isPending && "Collecting…"}
      </p>
      <select
        aria-label="Order"
        value={metric}
        onChange={(event) => setMetric(event.currentTarget.value as RankedField)}
      >
        <option value="cpuUs">by CPU time</option>
        <option value="networkBytes">by network</option>
      </select>
      {canChange && (
        <select
          aria-label="Tracking time"
          value={seconds}
          onChange={(event) => setSeconds(Number(event.currentTarget.value))}
        >
          {DURATIONS_SECONDS.map((each) => (
            <option value={each}>{each} s</option>
          ))}
        </select>
      )}
      <Button isDisabled={isPending} onClick={canChange ? track : refresh}>
        {canChange ? "Track" : "Refresh"}
      </Button>
    </>
  );
  const hint = canChange
    ? "Track while clients are sending requests."
    : "Tracking from this page needs --allow-changes.";
  return (
    <Card title="Hot keys" tools={tools}>
      <Problems error={error} failures={result?.failures} />
      {result !== undefined && (
        <Table
          label="Hot keys"
          rows={result.items.toSorted((a, b) => (b[metric] ?? 0) - (a[metric] ?? 0))}
          columns={[...keyColumns(onSelect), ...COLUMNS]}
          empty={result.failures.length > 0 ? undefined : `No hot keys recorded. ${hint}`}
        />
      )}
    </Card>
  );
}
