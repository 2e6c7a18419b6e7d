// Command table entries for the replication commands, and for the WAIT commands.
import { family } from "../family.ts";
import {
  failover,
  psync,
  replconf,
  replicaof,
  role,
  sync,
  wait,
  waitaof,
  waitbucket,
} from "./replication.ts";

const replicaofRow = {
  arity: 3,
  flags: ["admin", "noscript", "stale", "no_async_loading"],
  complexity: "O(1)",
  summary: "Makes the server a replica of a master, or promotes it with NO ONE.",
  syntax: "args(host-port(host port:integer) | no-one(NO ONE))",
  run: replicaof,
} as const;

export const replicationFamily = family("server", [
  {
    name: "replconf",
    arity: -1,
    flags: ["admin", "noscript", "loading", "stale", "allow_busy"],
    since: "3.0.0",
    complexity: "O(1)",
    summary: "Exchanges internal replication settings and acknowledgements between a replica and its master.",
    system: true,
    allowedInReplicationStream: true,
    usesConnectionState: true,
    run: replconf,
  },
  {
    name: "psync",
    arity: -3,
    flags: ["admin", "noscript", "no_async_loading", "no_multi"],
    databases: "all",
    since: "2.8.0",
    summary: "Requests a partial resync from an offset, falling back to a full sync (sent by replicas).",
    syntax: "replicationid:string offset:integer",
    usesConnectionState: true,
    run: psync,
  },
  {
    name: "sync",
    arity: 1,
    flags: ["admin", "noscript", "no_async_loading", "no_multi"],
    databases: "all",
    since: "1.0.0",
    summary: "Requests a full sync followed by the replication stream (sent by replicas).",
    usesConnectionState: true,
    run: sync,
  },
  { ...replicaofRow, name: "replicaof", since: "5.0.0" },
  {
    ...replicaofRow,
    name: "slaveof",
    since: "1.0.0",
    deprecated: { since: "5.0.0", replacedBy: "`REPLICAOF`" },
  },
  {
    name: "failover",
    arity: -1,
    flags: ["admin", "noscript", "stale"],
    since: "6.2.0",
    complexity: "O(1)",
    summary: "Pauses writes and swaps roles with a replica once it has caught up.",
    syntax: "[TO target(host port [FORCE])] [ABORT] [TIMEOUT milliseconds]",
    run: failover,
  },
  {
    name: "role",
    sentinel: true,
    arity: 1,
    flags: ["noscript", "loading", "stale", "fast"],
    since: "2.8.12",
    complexity: "O(1)",
    summary: "Returns the server's replication role, its offset, and its master or replicas.",
    categories: ["admin", "dangerous"],
    run: role,
  },
]);

/** Redis also has these commands in @blocking, but a stored `+@blocking` would then gain them. */
const WAIT_CATEGORIES = ["-keyspace", "-blocking", "connection"] as const;

export const waitFamily = family("generic", [
  {
    name: "wait",
    waitsForWrites: true,
    arity: 3,
    flags: ["blocking"],
    since: "3.0.0",
    complexity: "O(1)",
    summary: "Waits until a number of replicas have acknowledged this connection's writes.",
    categories: WAIT_CATEGORIES,
    tips: ["request_policy:all_shards", "response_policy:agg_min"],
    syntax: "numreplicas:integer timeout:integer",
    run: wait,
  },
  {
    name: "waitaof",
    waitsForWrites: true,
    arity: 4,
    flags: ["blocking"],
    since: "7.2.0",
    complexity: "O(1)",
    summary:
      "Waits until this connection's writes are fsynced to the local AOF, to the AOFs of replicas, or both.",
    categories: WAIT_CATEGORIES,
    tips: ["request_policy:all_shards", "response_policy:agg_min"],
    syntax: "numlocal:integer numreplicas:integer timeout:integer",
    run: waitaof,
  },
  {
    name: "waitbucket",
    waitsForWrites: true,
    arity: 2,
    flags: ["noscript", "no_multi"],
    since: "7.0.0",
    complexity: "O(1)",
    summary:
      "Waits until the bucket of a slotmesh server has all earlier writes. Returns 1, or 0 after the timeout in milliseconds.",
    categories: ["-keyspace", "connection"],
    syntax: "timeout:integer",
    run: waitbucket,
  },
]);
