// Shows a key's slot, owner and value while its name is typed.
import type { VNode } from "preact";
import { useEffect } from "preact/hooks";
import type { KeyDetails, ValuePreview } from "../../keys/model.ts";
import type { Api } from "../../protocol.ts";
import { Card } from "../components/card.tsx";
import { Problems } from "../components/problems.tsx";
import { type Column, Table } from "../components/table.tsx";
import { useDashboard } from "../hooks/dashboard.ts";
import { useRequest } from "../hooks/request.ts";
import { bytes, milliseconds, multiline, orDash } from "../model/format.ts";
import { SeriesChart } from "./series-chart.tsx";

export type Selection = Parameters<Api["key"]>[0];

interface Props {
  readonly selection: Selection | undefined;
  readonly onChange: (selection: Selection | undefined) => void;
}

const DEBOUNCE_MS = 120;

export function Lookup({ selection, onChange }: Props): VNode {
  const { database } = useDashboard();
  const { run, result, error, isPending } = useRequest<KeyDetails | undefined>();
  useEffect(() => {
    void run(async (call) => {
      if (selection === undefined) return undefined;
      // The next keystroke aborts this task before it sends its request.
      await new Promise((resolve) => setTimeout(resolve, DEBOUNCE_MS));
      return call("key", { ...selection, database });
    });
  }, [selection, database]);
  return (
    <Card title="Look up a key">
      <input
        type="text"
        class="code"
        aria-label="Key name"
        placeholder="user:{42}:profile"
        spellcheck={false}
        autocapitalize="off"
        value={selection?.key ?? ""}
        onInput={({ currentTarget: { value } }) => onChange(value === "" ? undefined : { key: value })}
      />
      <Problems error={error} failures={result?.failures} />
      {selection === undefined && (
        <p class="empty">Type a key, or choose one from a list, to see its location and value.</p>
      )}
      {result !== undefined && (
        <div class="stack" aria-busy={isPending}>
          <Details {...result} />
        </div>
      )}
    </Card>
  );
}

function Details({ hashTag, slot, owner = "–", value, failures }: KeyDetails): VNode {
  const hashing = slot === undefined ? {} : { "Hash tag": hashTag ?? "–", Slot: String(slot) };
  return (
    <>
      <Facts facts={{ ...hashing, Owner: owner }} />
      {value !== undefined && <Preview {...value} />}
      {value === undefined && failures.length === 0 && <p class="empty">This key does not exist.</p>}
    </>
  );
}

function Preview({ type, size = "–", memoryBytes, ttlMs, columns, rows, plot, notice }: ValuePreview): VNode {
  const toColumn = (title: string, i: number): Column<readonly string[]> => ({
    title,
    kind: "data",
    cell: (row) => multiline(row[i] ?? ""),
  });
  return (
    <>
      <Facts
        facts={{
          Type: type,
          Size: size,
          Memory: orDash(memoryBytes, bytes),
          TTL: orDash(ttlMs, milliseconds),
        }}
      />
      {plot !== undefined && <SeriesChart plot={plot} />}
      <Table label="Value" columns={columns.map(toColumn)} rows={rows} />
      {notice !== undefined && <p class="small muted">{notice}</p>}
    </>
  );
}

function Facts({ facts }: { readonly facts: Readonly<Record<string, string>> }): VNode {
  return (
    <dl class="facts" aria-live="polite">
      {Object.entries(facts).map(([name, text]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd class="clamped" title={text}>
            {text}
          </dd>
        </div>
      ))}
    </dl>
  );
}
