import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { grouped } from "../../../base/numbers.ts";
import type { HotKey, HotKeyResults, RankedField } from "../../keys/model.ts";
import { Button } from "../components/button.tsx";
import { Card } from "../components/card.tsx";
import { Problems } from "../components/problems.tsx";
import { type Column, Table } from "../components/table.tsx";
import { useDashboard } from "../hooks/dashboard.ts";
import { useRequest } from "../hooks/request.ts";
import { bytes, microseconds, orDash, shortList } from "../model/format.ts";
import { keyColumns, type KeyListProps } from "./key-columns.tsx";

const DURATIONS_SECONDS = [1, 5, 15, 60];

const COLUMNS: readonly Column<HotKey>[] = [
  { title: "Requests", kind: "number", cell: ({ requests }) => orDash(requests, grouped) },
  { title: "CPU time", kind: "number", cell: ({ cpuUs }) => orDash(cpuUs, microseconds) },
  { title: "Network", kind: "number", cell: ({ networkBytes }) => orDash(networkBytes, bytes) },
];

const compare = (a: HotKey, b: HotKey, field: RankedField): number => (b[field] ?? 0) - (a[field] ?? 0);

export function HotKeyList({ onSelect }: KeyListProps): VNode {
  const { canChange } = useDashboard().permissions;
  const [seconds, setSeconds] = useState(5);
  const [metric, setMetric] = useState<RankedField>("requests");
  const { run, result, error, isPending } = useRequest<HotKeyResults>();
  const refresh = (): Promise<void> => run((call) => call("hotKeys", { withRequests: true }));
  const track = (): Promise<void> => run((call) => call("trackHotKeys", { seconds, withRequests: true }));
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
        <option value="requests">by requests</option>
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
  const uncounted = result?.uncountedNodes ?? [];
  const hint = canChange
    ? "Track while clients are sending requests."
    : "Tracking from this page needs --allow-changes.";
  return (
    <Card title="Hot keys" tools={tools}>
      <Problems error={error} failures={result?.failures} />
      {result !== undefined && (
        <Table
          label="Hot keys"
          rows={result.items.toSorted((a, b) => compare(a, b, metric) || compare(a, b, "networkBytes"))}
          columns={[...keyColumns(onSelect), ...COLUMNS]}
          empty={result.failures.length > 0 ? undefined : `No hot keys recorded. ${hint}`}
        />
      )}
      {metric === "requests" && uncounted.length > 0 && (
        <p class="small muted">
          {shortList(uncounted, 3)} did not count requests. Keys without a count are ordered by network
          traffic.
        </p>
      )}
    </Card>
  );
}
