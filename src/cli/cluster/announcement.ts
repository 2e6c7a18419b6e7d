// Formats what `slotmesh cluster` prints when all nodes are ready: a table, or one line of JSON with
// `--json`.
import { DEFAULT_USER } from "../../acl/users.ts";
import { type CliAccess, redisCliWith } from "../../admin/text/redis-cli.ts";
import type { Login } from "../../admin/users/login.ts";
import { toUnicode } from "../../base/byte-text.ts";
import { columns } from "../../base/table.ts";
import { inColour } from "../../io/terminal.ts";
import { type RestAccess, environmentLines } from "../rest/endpoint.ts";
import type { ClusterPlan } from "./cluster-plan.ts";
import type { Ready } from "./formation.ts";
import type { OwnProxy } from "./own-proxy.ts";

export interface Announcement {
  readonly ready: Ready;
  readonly plan: ClusterPlan;
  /** The directory that contains the nodes' files. */
  readonly dir: string;
  /** The files that a client needs. Undefined without TLS. */
  readonly tls: CliAccess["tls"];
  /** The credentials for the suggested command. The password is not printed. */
  readonly login: Login;
  readonly tookMs: number;
  /** The dashboard's URL. Undefined without `--dashboard`. */
  readonly dashboard?: string | undefined;
  /** Undefined without `--rest`. */
  readonly rest?: RestAccess | undefined;
  /** Undefined without `--proxy-port`. */
  readonly proxy?: OwnProxy["endpoint"] | undefined;
  /** Returns the PID of the node on a port, or undefined if this command did not start that node. */
  readonly pidOf: (port: number) => number | undefined;
}

export const ROLE_COLOURS = { master: "green", replica: "cyan", sentinel: "yellow" } as const;

export function tableOf(announcement: Announcement): string {
  const { ready, plan, dir, tls, login, tookMs, pidOf, dashboard, rest, proxy } = announcement;
  const { headline, rows, summary, next } = ready;
  const { host } = plan;
  const cells = rows.map(({ port, role, serves }) => [`${port}`, `${pidOf(port) ?? "-"}`, role, serves]);
  const [head = "", ...lines] = columns([["port ", "process", "role", "serves"], ...cells]);
  const retention = plan.dir === undefined ? "removed on exit" : "kept for the next start";
  const where = host === "127.0.0.1" ? "" : `-h ${host} `;
  const databases = plan.isPinned
    ? "append /1 for a pinned database"
    : "other databases than 0 need --cluster-pinned-databases yes";
  const auth = login.password === "" ? "" : " --askpass";
  const redisCli = redisCliWith({
    tls,
    user: login.name === DEFAULT_USER ? undefined : toUnicode(login.name),
  });
  return [
    inColour(headline, "bold"),
    inColour(head, "dim"),
    ...rows.map(({ role }, i) =>
      lines[i]!.replace(role, inColour(role, role === "-" ? "red" : ROLE_COLOURS[role])),
    ),
    `ready in ${(tookMs / 1000).toFixed(2)} s, ${summary}; files in ${dir}, ${retention}`,
    ...(proxy === undefined ? [] : [`proxy: ${inColour(proxy.url, "bold")}   (${databases})`]),
    ...(dashboard === undefined ? [] : [`dashboard: ${inColour(dashboard, "bold")}`]),
    ...(rest === undefined ? [] : environmentLines(rest)),
    `next: ${inColour(`${redisCli} ${where}${next}${auth}`, "bold")}   (Ctrl-C stops all nodes)`,
    "",
  ].join("\n");
}

export function jsonOf({
  ready,
  plan: { host },
  dir,
  tls,
  pidOf,
  dashboard,
  rest,
  proxy,
}: Announcement): string {
  const nodes = ready.rows.map(({ port, role, jsonFields }) => ({
    port,
    pid: pidOf(port),
    role,
    ...jsonFields,
  }));
  const tlsFiles = tls && { ca: tls.caCertFile || undefined, cert: tls.certFile, key: tls.keyFile };
  return `${JSON.stringify({ host, dir, tlsFiles, dashboard, rest, proxy, nodes })}\n`;
}
