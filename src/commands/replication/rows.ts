// Command table entries for the replication commands, and for WAIT and WAITAOF.
import { family } from "../family.ts";
import { failover, psync, replconf, replicaof, role, sync, wait, waitaof } from "./replication.ts";

const followRow = {
  arity: 3,
  flags: ["admin", "noscript", "stale", "no_async_loading"],
  complexity: "O(1)",
  summary: "Makes the server follow a master, or nobody.",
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
    summary: "What replicas and their master tell each other besides the data.",
    system: true,
    inStream: true,
    run: replconf,
  },
  {
    name: "psync",
    arity: -3,
    flags: ["admin", "noscript", "no_async_loading", "no_multi"],
    since: "2.8.0",
    summary: "Asks a master for its changes from an offset on, or for a full copy.",
    syntax: "replicationid:string offset:integer",
    run: psync,
  },
  {
    name: "sync",
    arity: 1,
    flags: ["admin", "noscript", "no_async_loading", "no_multi"],
    since: "1.0.0",
    summary: "Asks a master for a full copy and its changes after it.",
    run: sync,
  },
  { ...followRow, name: "replicaof", since: "5.0.0" },
  {
    ...followRow,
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
    summary: "Changes places with a replica that has everything, while writes wait.",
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
    summary: "Says whether this is a master or a replica, of whom, and how far it is.",
    categories: ["admin", "dangerous"],
    run: role,
  },
]);

export const waitFamily = family("generic", [
  {
    name: "wait",
    arity: 3,
    flags: ["noscript"],
    since: "3.0.0",
    complexity: "O(1)",
    summary: "Waits until so many replicas have everything this connection has written.",
    categories: ["-keyspace", "connection"],
    tips: ["request_policy:all_shards", "response_policy:agg_min"],
    syntax: "numreplicas:integer timeout:integer",
    run: wait,
  },
  {
    name: "waitaof",
    arity: 4,
    flags: ["noscript"],
    since: "7.2.0",
    complexity: "O(1)",
    summary:
      "Waits until the append-only files here and on so many replicas have on disk what this connection has written.",
    categories: ["-keyspace", "connection"],
    tips: ["request_policy:all_shards", "response_policy:agg_min"],
    syntax: "numlocal:integer numreplicas:integer timeout:integer",
    run: waitaof,
  },
]);
