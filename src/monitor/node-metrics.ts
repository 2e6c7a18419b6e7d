// Computes a node's metrics from consecutive INFO replies.
import type { CommandLink } from "../client/command-link.ts";
import { processMs } from "../io/clock.ts";
import { infoFields, serverIn } from "../resp/info-fields.ts";
import { sum } from "../admin/counts.ts";
import type { NodeMetrics } from "./model.ts";

/** One request per section, because Redis 6 accepts only one section name. */
const SECTIONS = ["clients", "memory", "replication", "keyspace", "commandstats"] as const;
/** Commands that monitors and replicas send. They would distort the figures of the application. */
const BACKGROUND_COMMANDS = /^cmdstat_(info|cluster|ping|replconf|memory|config|acl|slowlog|hotkeys)\b/;

export interface InfoSample {
  readonly atMs: number;
  readonly fields: ReadonlyMap<string, string>;
  readonly keysByDatabase: Readonly<Record<number, number>>;
  readonly calls: number;
  readonly commandUs: number;
}

export async function sampleInfo(link: CommandLink): Promise<InfoSample> {
  const sections = await Promise.all(SECTIONS.map((section) => link.text("INFO", section)));
  const fields = infoFields(sections.join(""));
  const keysByDatabase: Record<number, number> = {};
  const totals = { calls: 0, commandUs: 0 };
  for (const [name, value] of fields) {
    if (/^db\d+$/.test(name))
      keysByDatabase[Number(name.slice(2))] = Number(/^keys=(\d+)/.exec(value)?.[1] ?? 0);
    if (!name.startsWith("cmdstat_") || BACKGROUND_COMMANDS.test(name)) continue;
    const [, calls = 0, usec = 0] = /^calls=(\d+),usec=(\d+)/.exec(value) ?? [];
    totals.calls += Number(calls);
    totals.commandUs += Number(usec);
  }
  return { atMs: processMs(), fields, keysByDatabase, ...totals };
}

export async function serverOf(link: CommandLink): Promise<string> {
  return serverIn(infoFields(await link.text("INFO", "server")));
}

export function metricsOf(server: string, now: InfoSample, before: InfoSample | undefined): NodeMetrics {
  const link = linkState(now);
  const internalClients = link === "up" ? 2 : 1; // the monitor, and a replica's master
  return {
    server,
    keys: sum(Object.values(now.keysByDatabase)),
    keysByDatabase: now.keysByDatabase,
    memoryBytes: Number(now.fields.get("used_memory") ?? 0),
    clients: Math.max(0, Number(now.fields.get("connected_clients") ?? 0) - internalClients),
    link,
    ...(before && ratesBetween(before, now)),
  };
}

function ratesBetween(before: InfoSample, now: InfoSample): Pick<NodeMetrics, "opsPerSecond" | "latencyUs"> {
  const calls = now.calls - before.calls;
  const commandUs = now.commandUs - before.commandUs;
  if (calls < 0 || commandUs < 0) return {}; // CONFIG RESETSTAT
  return {
    opsPerSecond: Math.round((calls * 1000) / (now.atMs - before.atMs)),
    latencyUs: calls > 0 ? commandUs / calls : undefined,
  };
}

function linkState({ fields }: InfoSample): NodeMetrics["link"] {
  if (fields.get("role") !== "slave") return undefined;
  if (fields.get("master_link_status") === "up") return "up";
  return fields.get("master_sync_in_progress") === "1" ? "syncing" : "down";
}

/** The two nodes are not sampled at the same instant, so a replica can appear to be ahead. */
export function lagBetween(master: InfoSample, replica: InfoSample): number | undefined {
  const isSameHistory = master.fields.get("master_replid") === replica.fields.get("master_replid");
  if (linkState(replica) !== "up" || !isSameHistory) return undefined;
  const offsetOf = ({ fields }: InfoSample): number => Number(fields.get("master_repl_offset"));
  return Math.max(0, offsetOf(master) - offsetOf(replica));
}
