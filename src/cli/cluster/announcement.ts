// Formats what `slotmesh cluster` prints when all nodes are ready: a table, or one line of JSON with
// `--json`.
import { columns } from "../../admin/table.ts";
import { inColour } from "../../io/terminal.ts";
import type { ClusterPlan } from "./cluster-plan.ts";
import type { Ready } from "./formation.ts";

export interface Announcement {
  readonly ready: Ready;
  readonly plan: ClusterPlan;
  /** The directory that contains the nodes' files. */
  readonly dir: string;
  readonly tookMs: number;
  /** Returns the PID of the node on a port, or undefined if this command did not start that node. */
  readonly pidOf: (port: number) => number | undefined;
}

export const ROLE_COLOURS = { master: "green", replica: "cyan", sentinel: "yellow" } as const;

export function tableOf({ ready, plan, dir, tookMs, pidOf }: Announcement): string {
  const { headline, rows, summary, next } = ready;
  const { host, password, sentinelPorts } = plan;
  const cells = rows.map(({ port, role, serves }) => [`${port}`, `${pidOf(port) ?? "-"}`, role, serves]);
  const [head = "", ...lines] = columns([["port ", "process", "role", "serves"], ...cells]);
  const retention = plan.dir === undefined ? "removed on exit" : "kept for the next start";
  const where = host === "127.0.0.1" ? "" : `-h ${host} `;
  const auth = password === undefined || sentinelPorts.length > 0 ? "" : " --askpass";
  return [
    inColour(headline, "bold"),
    inColour(head, "dim"),
    ...rows.map(({ role }, i) =>
      lines[i]!.replace(role, inColour(role, role === "-" ? "red" : ROLE_COLOURS[role])),
    ),
    `ready in ${(tookMs / 1000).toFixed(2)} s, ${summary}; files in ${dir}, ${retention}`,
    `next: ${inColour(`redis-cli ${where}${next}${auth}`, "bold")}   (Ctrl-C stops all nodes)`,
    "",
  ].join("\n");
}

export function jsonOf({ ready, plan: { host }, dir, pidOf }: Announcement): string {
  const nodes = ready.rows.map(({ port, role, jsonFields }) => ({
    port,
    pid: pidOf(port),
    role,
    ...jsonFields,
  }));
  return `${JSON.stringify({ host, dir, nodes })}\n`;
}
