// Lists the keys of all masters that match a pattern.
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { count } from "../../../base/numbers.ts";
import type { KeyPage } from "../../keys/model.ts";
import { Button } from "../components/button.tsx";
import { Card } from "../components/card.tsx";
import { Problems } from "../components/problems.tsx";
import { Table } from "../components/table.tsx";
import { useDashboard } from "../hooks/dashboard.ts";
import { useRequest } from "../hooks/request.ts";
import { scanMore } from "../model/key-results.ts";
import { keyColumns, type KeyListProps } from "./key-columns.tsx";

export function Browser({ onSelect }: KeyListProps): VNode {
  const { database } = useDashboard();
  const [typed, setTyped] = useState("*");
  const { run, result, error, isPending } = useRequest<KeyPage & { readonly pattern: string }>();
  const scan = (pattern: string, earlier?: KeyPage): Promise<void> =>
    run(async (call) => ({
      ...(await scanMore(earlier, (cursor) => call("scan", { pattern, cursor, database }))),
      pattern,
    }));
  useEffect(() => void scan(typed || "*"), [database]);

  function onSubmit(event: Event): void {
    event.preventDefault();
    void scan(typed || "*");
  }

  const isComplete = result?.cursor === undefined;
  const summary = result && `${count(result.items.length, "key")} found${isComplete ? "" : " so far"}`;
  return (
    <Card title="Browse">
      <form class="row" onSubmit={onSubmit}>
        <input
          type="text"
          class="code grow"
          aria-label="Pattern"
          placeholder="user:*"
          spellcheck={false}
          autocapitalize="off"
          value={typed}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
        <button type="submit">Search</button>
      </form>
      <Problems error={error} failures={result?.failures} />
      <Table
        label="Matching keys"
        rows={result?.items ?? []}
        columns={[...keyColumns(onSelect), { title: "Type", cell: ({ type }) => type }]}
      />
      <footer class="row">
        <p class="grow small muted" role="status">
          {isPending ? "Scanning…" : summary}
        </p>
        <Button isDisabled={isPending || isComplete} onClick={() => scan(result!.pattern, result)}>
          Load more
        </Button>
      </footer>
    </Card>
  );
}
