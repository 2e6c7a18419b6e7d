// Formats the output of `slotmesh status`: a table, or one line of JSON with `--json`.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { WAIT_REMEDY, waitText } from "../../admin/health/waiting-shards.ts";
import { namesOf } from "../../admin/live-cluster.ts";
import { countSlots, type NodeLine, rangesText } from "../../admin/node-view.ts";
import { locationLines } from "../../admin/pinned/location.ts";
import type { ClusterStatus, NodeStats } from "../../admin/status.ts";
import { count, countOf, grouped, sizeText } from "../../base/numbers.ts";
import { columns } from "../../base/table.ts";
import { inColour } from "../../io/terminal.ts";
import { ROLE_COLOURS } from "../cluster/announcement.ts";

const MEGABYTE = 2 ** 20;
const HEAD = [
  "node",
  "role",
  "serves",
  "slots",
  "keys",
  "memory",
  "ops/s",
  "clients",
  "links",
  "maxmemory",
  "lag",
];
/** Number of leading text columns, which are left-aligned. The numeric columns are right-aligned. */
const TEXT_COLUMNS = 3;

/** The statistics cells of a node that does not respond. */
const EMPTY_CELLS: readonly string[] = ["", "", "", "", "", "", ""];

const UNSAFE_PLACEMENT = "placement is unsafe: one failure domain can take slots down (see slotmesh doctor)";

const roleOf = ({ masterId }: NodeLine): "master" | "replica" =>
  masterId === undefined ? "master" : "replica";

const slotsOf = (nodes: readonly NodeLine[]): number => countSlots(nodes.flatMap(({ slots }) => slots));

export function statusTable(status: ClusterStatus): string {
  const { isOk, unreachable, unwritable, nodes, stats, differingUsers, isPlacementUnsafe } = status;
  const nameOf = namesOf(nodes);
  const inOrder = nodes.toSorted((a, b) => a.ip.localeCompare(b.ip) || a.port - b.port);
  const rows = inOrder.map((line) => {
    const { id, masterId, slots } = line;
    const own = stats.get(id);
    const hasStats = typeof own === "object";
    const link = hasStats && own.isReplicating === false ? ", link down" : "";
    const serves = masterId === undefined ? rangesText(slots) : `replica of ${nameOf(masterId)}${link}`;
    const slotCount = masterId === undefined ? grouped(countSlots(slots)) : "";
    const cells = hasStats ? cellsOf(own, nodes.length - 1) : EMPTY_CELLS;
    return [nameOf(id), roleOf(line), serves, slotCount, ...cells];
  });
  const [head = "", ...lines] = columns([HEAD, ...rows], TEXT_COLUMNS);
  const served = countOf(slotsOf(nodes) - slotsOf(unreachable), SLOT_COUNT, "slot");
  const missing = unreachable.length === 0 ? "" : `, ${grouped(slotsOf(unreachable))} unreachable`;
  const refusing = unwritable.length === 0 ? "" : `, ${grouped(slotsOf(unwritable))} refusing writes`;
  const state = inColour(isOk ? "ok" : "fail", isOk ? "green" : "red");
  return [
    `cluster ${state}: ${count(nodes.length, "node")}, ${served} served${missing}${refusing}`,
    inColour(head, "dim"),
    ...lines.map((text, i) => {
      const line = inOrder[i]!;
      const own = stats.get(line.id);
      if (typeof own === "string") return inColour(`${text.trimEnd()}  ${own}`, "red");
      return text.replace(roleOf(line), (role) => inColour(role, ROLE_COLOURS[roleOf(line)]));
    }),
    ...status.waiting.map((shard) => inColour(`${waitText(shard, nameOf)}. ${WAIT_REMEDY}`, "red")),
    ...locationLines(status.databases ?? [], nameOf),
    ...inOrder.flatMap(({ id }) => {
      const own = stats.get(id);
      const problem = typeof own === "object" ? own.health.problem : undefined;
      return problem === undefined ? [] : inColour(`${nameOf(id)} ${problem.text}`, "yellow");
    }),
    ...Array.from(differingUsers, ([id, names]) =>
      inColour(`users differ on ${nameOf(id)}: ${names.join(", ")} (see slotmesh acl --help)`, "yellow"),
    ),
    ...(isPlacementUnsafe ? [inColour(UNSAFE_PLACEMENT, "yellow")] : []),
    "",
  ].join("\n");
}

const megabytes = (bytes: number): string => `${(bytes / MEGABYTE).toFixed(1)} MB`;

const cellsOf = (
  { keys, memoryBytes, maxMemoryBytes, opsPerSecond, clients, links, health }: NodeStats,
  others: number,
): string[] => [
  grouped(keys),
  megabytes(memoryBytes),
  grouped(opsPerSecond),
  grouped(clients),
  `${links}/${others}`,
  maxMemoryBytes === 0 ? "none" : megabytes(maxMemoryBytes),
  health.lagBytes === undefined ? "-" : sizeText(health.lagBytes),
];

/** Scripts depend on these key names, so they are spelled out and do not follow the names in NodeStats. */
const jsonStats = (stats: NodeStats): Readonly<Record<string, string | number | boolean | undefined>> => ({
  keys: stats.keys,
  memoryBytes: stats.memoryBytes,
  opsPerSecond: stats.opsPerSecond,
  clients: stats.clients,
  links: stats.links,
  isFollowing: stats.isReplicating,
  maxMemoryBytes: stats.maxMemoryBytes,
  lagBytes: stats.health.lagBytes,
  problem: stats.health.problem?.kind,
});

export function statusJson({
  isOk,
  unreachable,
  waiting,
  nodes,
  stats,
  differingUsers,
  databases,
}: ClusterStatus): string {
  const each = nodes.map((line) => {
    const { id, ip: host, port, masterId, slots } = line;
    const own = stats.get(id);
    return {
      id,
      host,
      port,
      role: roleOf(line),
      masterId,
      slots: slots.map(({ start, end }) => [start, end]),
      ...(typeof own === "object" ? jsonStats(own) : { failure: own }),
      waitingFor: waiting.find((shard) => shard.masterId === id)?.awaitedIds,
      differingUsers: differingUsers.get(id),
    };
  });
  return `${JSON.stringify({ state: isOk ? "ok" : "fail", unreachableSlots: slotsOf(unreachable), nodes: each, databases })}\n`;
}
