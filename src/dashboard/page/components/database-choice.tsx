import type { VNode } from "preact";
import { useEffect } from "preact/hooks";
import { databaseText } from "../../../admin/pinned/location.ts";
import { sum } from "../../../base/numbers.ts";
import { useDashboard } from "../hooks/dashboard.ts";
import { useRequest } from "../hooks/request.ts";

/** Higher databases are listed only if they have keys. */
const MAX_EMPTY_CHOICES = 256;

/** Chooses the database of the Keys and Console views. Renders nothing if there is only one database. */
export function DatabaseChoice(): VNode | null {
  const { snapshot, database, setDatabase } = useDashboard();
  const { run, result } = useRequest<{ readonly count: number }>();
  useEffect(() => void run((call) => call("databases", {})), [snapshot.kind]);

  const keyCounts = snapshot.nodes.flatMap(({ role, reading }) =>
    role === "master" && reading.kind === "reachable" ? [reading.keysByDatabase ?? {}] : [],
  );
  const numbers = new Set([
    ...Array(Math.min(result?.count ?? 1, MAX_EMPTY_CHOICES)).keys(),
    ...keyCounts.flatMap((counts) => Object.keys(counts).map(Number)),
    database,
  ]);
  if (numbers.size === 1) return null;
  const textOf = (number: number): string => {
    const text = databaseText(number, sum(keyCounts.map((counts) => counts[number] ?? 0)));
    const owner = snapshot.nodes.find(({ databases }) => databases?.includes(number));
    return owner === undefined ? text : `${text} on ${owner.name}`;
  };
  return (
    <label class="row">
      <span class="small muted">Database</span>
      <select value={database} onChange={(event) => setDatabase(Number(event.currentTarget.value))}>
        {[...numbers].map((number) => (
          <option key={number} value={number}>
            {textOf(number)}
          </option>
        ))}
      </select>
    </label>
  );
}
