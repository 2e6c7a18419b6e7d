import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { count } from "../../../base/numbers.ts";
import type { BigKeys } from "../../keys/model.ts";
import { Button } from "../components/button.tsx";
import { Card } from "../components/card.tsx";
import { Problems } from "../components/problems.tsx";
import { type Column, Table } from "../components/table.tsx";
import { useDashboard } from "../hooks/dashboard.ts";
import { useRequest } from "../hooks/request.ts";
import { bytes } from "../model/format.ts";
import { mergeBigKeys } from "../model/key-results.ts";
import { keyColumns, type KeyListProps } from "./key-columns.tsx";

const COLUMNS: readonly Column<BigKeys["items"][number]>[] = [
  { title: "Type", cell: ({ type }) => type },
  { title: "Memory", kind: "number", cell: ({ memoryBytes }) => bytes(memoryBytes) },
];

/** A scan updates the list after each request, until it has examined all keys or the user pauses it. */
export function BigKeyList({ onSelect }: KeyListProps): VNode {
  const { database } = useDashboard();
  const { run, result, error, isPending } = useRequest<BigKeys>();
  const [isPaused, setPaused] = useState(false);
  const unfinished = result?.cursor === undefined ? undefined : result;
  const scan = (): Promise<void> =>
    run(async (call) =>
      mergeBigKeys(unfinished, await call("bigKeys", { cursor: unfinished?.cursor, database })),
    );
  useEffect(() => {
    if (unfinished !== undefined && !isPaused) void scan();
  }, [unfinished]);

  const isScanning = !isPaused && (isPending || unfinished !== undefined);
  function toggle(): void {
    setPaused(isScanning);
    if (!isScanning) void scan();
  }

  const startLabel = unfinished ? "Continue" : "Scan";
  const summary = result && `${count(result.scanned, "key")} examined${unfinished ? " so far" : ""}`;
  const tools = (
    <>
      <p class="small muted" role="status" aria-live={isScanning ? "off" : "polite"}>
        {summary}
      </p>
      <Button onClick={toggle}>{isScanning ? "Pause" : startLabel}</Button>
    </>
  );
  return (
    <Card title="Big keys" tools={tools}>
      <Problems error={error} failures={result?.failures} />
      <Table
        label="Big keys"
        rows={result?.items ?? []}
        columns={[...keyColumns(onSelect), ...COLUMNS]}
        empty={
          result === undefined ? "Scan the masters for the keys that use the most memory." : "No keys found."
        }
      />
    </Card>
  );
}
