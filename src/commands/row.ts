// Types for a row, which is one entry of the command table. COMMAND, key extraction, ACL categories and
// routing are all derived from a command's row.
import type { Args } from "../engine/args.ts";
import type { EngineCommand } from "../engine/exports.ts";
import type { Flag } from "./flags.ts";
import type { KeyFinder } from "./key-finders.ts";
import type { KeySpec } from "./keyspec.ts";

/**
 * The `group` field of COMMAND DOCS, except that it shows `module` for a built-in module. All rows of a command
 * family have the same group.
 */
export type Group =
  | "bf"
  | "bitmap"
  | "cf"
  | "cluster"
  | "cms"
  | "connection"
  | "generic"
  | "geo"
  | "hash"
  | "hyperloglog"
  | "json"
  | "list"
  | "pubsub"
  | "scripting"
  | "search"
  | "sentinel"
  | "server"
  | "set"
  | "sorted-set"
  | "stream"
  | "string"
  | "tdigest"
  | "timeseries"
  | "topk"
  | "transactions"
  | "vectorset";

/** ACL categories, in the order COMMAND INFO prints them. */
export const aclCategories = [
  "keyspace",
  "read",
  "write",
  "set",
  "sortedset",
  "list",
  "hash",
  "string",
  "bitmap",
  "hyperloglog",
  "geo",
  "stream",
  "pubsub",
  "admin",
  "fast",
  "slow",
  "blocking",
  "dangerous",
  "connection",
  "transaction",
  "scripting",
  "json",
  "bloom",
  "search",
  "cuckoo",
  "cms",
  "topk",
  "tdigest",
  "timeseries",
] as const;
export type AclCategory = (typeof aclCategories)[number];

/** All that a row states about a command, except its handlers (family.ts). */
export interface CommandSpec {
  /** The lower-case name. For a subcommand, this excludes the name of its container command. */
  readonly name: string;
  /** The number of arguments, including the command and subcommand names. -N means at least N. */
  readonly arity: number;
  readonly flags: readonly Flag[];
  /** The flags that COMMAND INFO shows, where Redis declares fewer than apply. Default: `flags`. */
  readonly shownFlags?: readonly Flag[];
  readonly keys?: readonly KeySpec[];
  /**
   * The key specs that COMMAND INFO shows, where Redis declares fewer keys than the command reads. Routing, ACL
   * checks, tracking and COMMAND GETKEYS use `keys`. Default: `keys`.
   */
  readonly shownKeys?: readonly KeySpec[];
  /**
   * Custom key finder. Routing uses it instead of the key specs, and COMMAND GETKEYS uses it where the specs
   * are not sufficient.
   */
  readonly findKeys?: KeyFinder;
  /**
   * Returns true if the request also uses the keys that its keys' values name: the source and the destinations of a time
   * series. Snapshots and key-by-key migration treat those like the request's own keys.
   */
  readonly usesLinkedKeys?: (args: Args) => boolean;
  /** The arguments that ACL checks as channels: the first one, all of them, or all of them as patterns. */
  readonly channels?: "first" | "all" | "patterns";
  /** True if the request needs read permission for the key at index `at`, although its spec lacks `access`. */
  readonly readsKey?: (args: Args, at: number) => boolean;
  /**
   * The most memory that the command can need per byte of its request, if it finds out only while it runs. No key is
   * evicted for a request whose worst case exceeds an empty node.
   */
  readonly maxGrowth?: (args: Args) => number;
  /** The command carries or deletes the keys of whole slots, so its user needs read and write access to all keys. */
  readonly needsAllKeys?: true;
  /**
   * The databases that ACL checks: the selected one, all of them, or those that the arguments name. The function returns
   * the indexes of these arguments, and a command with keys needs the selected database too. Default: "selected" for a
   * command with keys or in @keyspace, @read, @write or @search.
   */
  readonly databases?: "selected" | "all" | ((args: Args) => readonly number[]);
  /**
   * For a command that acts on keys which it does not name: the commands that have the same effect on one key. A
   * rule that is older than the command, such as `+@all -@hash`, must not open a way around their denial.
   */
  readonly equivalents?: readonly string[];
  /** Returns the full name of another command that the request runs. The user needs the permission for both. */
  readonly wraps?: (args: Args) => string | undefined;
  /** True for a request that a user may send without the permission for the command. */
  readonly needsNoPermission?: (args: Args) => boolean;
  /** The version of Redis, or of the module if the command has the flag `module`. */
  readonly since: string;
  /** Starts with the big-O formula, if one applies. Like all prose in a row, it is never a peer's text. */
  readonly complexity?: string;
  readonly summary: string;
  /** The arguments in the notation of syntax.ts: `key value [condition(NX | XX)] [GET ^6.2.0]`. */
  readonly syntax?: string;
  /** ACL categories to add to (`name`) or remove from (`-name`) those that the group and flags imply. */
  readonly categories?: readonly (AclCategory | `-${AclCategory}`)[];
  readonly tips?: readonly string[];
  /**
   * In a cluster, the command concerns every node, although Redis's tips do not say so or define no merge. "any" returns
   * one of the equal replies, and "joined" concatenates the arrays.
   */
  readonly onAllNodes?: "any" | "joined";
  /** The command has no keys, and the HTTP API lets any one master of a cluster answer it. */
  readonly anyMasterAnswers?: true;
  /** The command has no keys, and the owner of a pinned database answers it for the proxy. `usesDatabase` implies this. */
  readonly pinnedOwnerAnswers?: true;
  /** The position of a blocking command's timeout. Default: the last argument. */
  readonly timeoutAt?: number;
  /** The command blocks until the earlier writes of its connection are safe. Its timeout is in milliseconds. */
  readonly waitsForWrites?: true;
  /**
   * How the command gives an expiry time, which `import --follow` must find:
   * - `absolute`: as its second argument, in Unix milliseconds.
   * - `other`: as its second argument, but relative or in seconds.
   * - `option`: after an option such as PXAT.
   */
  readonly expiry?: "absolute" | "other" | "option";
  /** Options that apply to all keys together. The proxy does not split a request that has one of them. */
  readonly atomicWith?: readonly string[];
  readonly history?: readonly (readonly [since: string, change: string])[];
  readonly deprecated?: { readonly since: string; readonly replacedBy: string };
  /**
   * The command is rejected like a write while persistence is failing, so that health checks notice the
   * problem.
   */
  readonly failsOnDiskError?: true;
  /**
   * The command waits like a write while a manual failover pauses the master. The replica may have been
   * promoted already, and a new configEpoch of this node would take the slots back and lose the replica's writes.
   */
  readonly waitsForFailover?: true;
  /**
   * The command changes the state of its connection, or turns the connection into a stream. Read this field through
   * the function of the same name, which adds the transaction and login commands.
   */
  readonly usesConnectionState?: true;
  /** In a cluster, any node runs the command for all shards, so a replica accepts it even if it is a write. */
  readonly coversCluster?: true;
  /** The command names no key, but uses the keys of the selected database. */
  readonly usesDatabase?: true;
  /** The command lists the names of keys, or the indexes or labels that lead to them. A read-only HTTP token may not run it. */
  readonly listsNames?: true;
  /** The command changes the client's database. */
  readonly selectsDatabase?: true;
  /** The command does not clear the client's ASKING flag, even if it is rejected. */
  readonly keepsAsking?: true;
  /**
   * The command deletes any expired keys that it encounters. These deletions are independent of each other,
   * so they are propagated separately and not as one transaction.
   */
  readonly deletesExpiredKeys?: true;
  /**
   * Set for commands that are not queued inside MULTI. `refused`: the handler rejects the command. `ends`:
   * the command discards the transaction. `executes`: the command runs the transaction.
   */
  readonly duringMulti?: "refused" | "ends" | "executes";
  /** The command is allowed for a RESP2 client in subscribed mode. */
  readonly whileSubscribed?: true;
  /** The command is allowed in the replication stream although it is not a write. */
  readonly allowedInReplicationStream?: true;
  /**
   * The slow part of the command, which the server may do in steps before it runs the command. Other clients are
   * served between the steps.
   */
  readonly preparation?: "payload" | "claimIndex" | "trim" | "addAndTrim" | "slotFlush";
  /**
   * The command is a read, but changes its key when it is replayed. Like a write, it waits until a snapshot has saved
   * the key, and while the key is being migrated or prepared.
   */
  readonly rewritesKey?: true;
  /** What a replica needs in order to apply the write, and Redis 7.0 lacks. A module's write needs the module's type. */
  readonly replicaFeature?: ReplicaFeature;
  /** The command moves keys to another server (MIGRATE). */
  readonly migratesKeys?: true;
  /**
   * Set if the command runs a script or a function, which may also write keys that the request does not
   * declare. The value describes the command's first argument: source code (EVAL), a SHA-1 digest (EVALSHA)
   * or a function name (FCALL).
   */
  readonly runs?: "script" | "digest" | "function";
  /** The command is internal. COMMAND DOCS flags it as `syscmd`. */
  readonly system?: true;
  /**
   * An engine command that runs before the handler in `run`, as a fast path. It returns LEFT_TO_HANDLER for the
   * requests that it does not serve, for example to report an error.
   */
  readonly shortcut?: EngineCommand;
  /**
   * A short request takes about as long as GET, so it may share its time measurement with other commands.
   * Default: true if the command has the `fast` flag, except for streams.
   */
  readonly isQuick?: boolean;
  readonly subcommands?: readonly this[];
  /** The command is also available in sentinel mode. */
  readonly sentinel?: true;
}

/** Returns the value of a command's `request_policy` or `response_policy` tip, such as `all_shards`. */
export const policyOf = (
  command: CommandSpec | undefined,
  kind: "request" | "response",
): string | undefined => command?.tips?.find((tip) => tip.startsWith(`${kind}_policy:`))?.split(":")[1];

/** Returns true if a command reads or writes all keys of a database, like KEYS and FLUSHALL. */
export function coversKeyspace(command: CommandSpec): boolean {
  const { keys = [], flags, name } = command;
  const usesData = flags.includes("readonly") || flags.includes("write");
  return usesData && keys.length === 0 && (policyOf(command, "request") !== undefined || name === "swapdb");
}

/** See server/replication/replica-features.ts. */
export type ReplicaFeature = "nack" | "producers" | "fieldExpiry" | "hsetex" | "keyLocking";
