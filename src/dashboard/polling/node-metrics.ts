// Computes a node's metrics from consecutive INFO replies.
import { sum } from "../../base/numbers.ts";
import { readInfo, type Requester } from "../../client/info.ts";
import { processMs } from "../../io/clock.ts";
import { attributesIn, type Info, keyCountsIn, numberIn } from "../../resp/info-fields.ts";
import type { NodeMetrics } from "./model.ts";

const SECTIONS = ["clients", "memory", "replication", "cluster", "keyspace", "commandstats"] as const;
/** Commands that monitors and replicas send. They would distort the figures of the application. */
const BACKGROUND_COMMANDS = /^cmdstat_(info|cluster|ping|replconf|memory|config|acl|slowlog|hotkeys)\b/;

export interface InfoSample {
  readonly atMs: number;
  readonly fields: Info;
  readonly keysByDatabase: Readonly<Record<number, number>>;
  readonly calls: number;
  readonly commandUs: number;
}

export async function sampleInfo(server: Requester): Promise<InfoSample> {
  const fields = await readInfo(server, ...SECTIONS);
  const commands = [...fields.keys()]
    .filter((name) => name.startsWith("cmdstat_") && !BACKGROUND_COMMANDS.test(name))
    .map((name) => attributesIn(fields, name));
  return {
    atMs: processMs(),
    fields,
    keysByDatabase: Object.fromEntries(keyCountsIn(fields)),
    calls: sum(commands.map((command) => numberIn(command, "calls"))),
    commandUs: sum(commands.map((command) => numberIn(command, "usec"))),
  };
}

export function metricsOf(server: string, now: InfoSample, before: InfoSample | undefined): NodeMetrics {
  const link = linkState(now);
  const internalClients = link === "up" ? 2 : 1; // the monitor, and a replica's master
  return {
    server,
    keys: sum(Object.values(now.keysByDatabase)),
    keysByDatabase: now.keysByDatabase,
    memoryBytes: numberIn(now.fields, "used_memory"),
    clients: Math.max(0, numberIn(now.fields, "connected_clients") - internalClients),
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
