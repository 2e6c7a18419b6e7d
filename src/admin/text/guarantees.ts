// Describes what a configuration can lose and how long its failover takes, for `init` and `doctor`.
import { count } from "../../base/numbers.ts";
import type { Name } from "../../config/directives.ts";

/** Returns a directive's value on each node that has the directive. */
export type ValuesOf = (name: Name) => readonly string[];

/** The time that an election adds to the detection of a failure. */
const ELECTION_MS = 1000;

/**
 * Where the nodes differ, the lines describe the weakest setting.
 * @param followsRedisRules true if some shard has no in-sync list, because of Redis or Valkey masters
 */
export function guaranteeLines(valuesOf: ValuesOf, isCluster: boolean, followsRedisRules = false): string[] {
  const lacksTimestamps =
    valuesOf("appendonly").includes("yes") && valuesOf("aof-timestamp-enabled").includes("no");
  const exception = valuesOf("maxmemory-exempt-databases").some(Boolean)
    ? " outside its maxmemory-exempt-databases"
    : "";
  return [
    ...(isCluster ? [failoverLoss(valuesOf, followsRedisRules), failoverTime(valuesOf)] : []),
    diskLoss(valuesOf, isCluster ? "a whole shard" : "the server"),
    ...(valuesOf("maxmemory-policy").some((policy) => policy !== "noeviction")
      ? [`A full node evicts keys${exception}. With maxmemory-policy noeviction, it refuses writes instead.`]
      : []),
    ...(lacksTimestamps
      ? ["restore --until cannot go back to a time without aof-timestamp-enabled yes."]
      : []),
  ];
}

function failoverLoss(valuesOf: ValuesOf, followsRedisRules: boolean): string {
  const loss = "A failover can lose the latest acknowledged writes.";
  if (followsRedisRules) return `${loss} min-replicas-to-write limits the loss.`;
  if (valuesOf("async-replication").includes("yes")) return `${loss} async-replication no prevents that.`;
  const acks = Math.min(...valuesOf("cluster-write-acks").map(Number));
  const alone =
    acks > 0
      ? `With cluster-write-acks ${acks}, each is on at least ${count(acks + 1, "node")}.`
      : "A master without in-sync replicas keeps writing, and has the only copy. With cluster-write-acks 1, it refuses writes instead.";
  return `A failover loses no acknowledged write. ${alone}`;
}

function failoverTime(valuesOf: ValuesOf): string {
  const timeoutMs = Math.max(0, ...valuesOf("cluster-node-timeout").map(Number));
  // A peer that goes silent is pinged up to half a timeout later.
  const longestSec = Math.ceil((1.5 * timeoutMs + ELECTION_MS) / 1000);
  const time = `A failover takes about ${timeoutMs / 1000} to ${longestSec} s (cluster-node-timeout ${timeoutMs}).`;
  const fastFail = valuesOf("cluster-fast-fail");
  if (fastFail.length === 0) return time;
  return fastFail.includes("no")
    ? `${time} cluster-fast-fail crash would skip the wait when only a process crashes.`
    : `${time} If only a process crashes, it starts immediately.`;
}

function diskLoss(valuesOf: ValuesOf, unit: string): string {
  if (valuesOf("appendonly").includes("no")) {
    const loss = valuesOf("save").includes("") ? "all its keys" : "the writes since its last snapshot";
    return `A crash of ${unit} can lose ${loss}. appendonly yes prevents that.`;
  }
  const event = `A power failure of ${unit}`;
  if (valuesOf("appendfsync").includes("no"))
    return `${event} can lose all writes that the kernel has not flushed. appendfsync always prevents that.`;
  if (valuesOf("no-appendfsync-on-rewrite").includes("yes"))
    return `${event} can lose all writes since a running save or rewrite began. no-appendfsync-on-rewrite no and appendfsync always prevent that.`;
  return valuesOf("appendfsync").includes("everysec")
    ? `${event} can lose about the last second of writes. appendfsync always prevents that.`
    : `${event} loses no acknowledged write (appendfsync always).`;
}
