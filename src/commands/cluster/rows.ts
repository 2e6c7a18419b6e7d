// Command table entries for CLUSTER and its subcommands, and for ASKING, READONLY and READWRITE.
import { family } from "../family.ts";
import type { Command } from "../row.ts";
import { changeCluster, meet, asking, readOnly, readWrite } from "./cluster.ts";
import { migration } from "./redis-migrations.ts";
import { syncSlots } from "./slot-migrations.ts";
import { cancelSlotMigrations, getSlotMigrations, migrateSlots } from "./valkey-migrations.ts";
import {
  countFailureReports,
  countKeysInSlot,
  help,
  info,
  keySlot,
  keysInSlot,
  links,
  myId,
  nodes,
  replicas,
  shards,
  slots,
} from "./info.ts";
import { slotStats } from "./slot-stats.ts";

const readFlags = ["stale"] as const;

const adminReadFlags = ["admin", "stale"] as const;

const perNode = "O(N) where N is the total number of Cluster nodes";

const adminWriteFlags = ["admin", "stale", "no_async_loading"] as const;

const nondeterministic = ["nondeterministic_output"] as const;

const perSlot = "O(N) where N is the total number of hash slot arguments";

const perRange =
  "O(N) where N is the total number of the slots between the start slot and end slot arguments.";

const ranges = "start-slot_end-slot(start-slot:integer end-slot:integer)...";

const mutatingSubcommands: readonly Command[] = [
  {
    name: "addslots",
    arity: -3,
    flags: adminWriteFlags,
    since: "3.0.0",
    complexity: perSlot,
    summary: "Assigns unassigned slots to this node.",
    syntax: "slot...",
    run: changeCluster,
  },
  {
    name: "addslotsrange",
    arity: -4,
    flags: adminWriteFlags,
    since: "7.0.0",
    complexity: perRange,
    summary: "Assigns ranges of unassigned slots to this node.",
    syntax: ranges,
    run: changeCluster,
  },
  {
    name: "bumpepoch",
    arity: 2,
    flags: adminWriteFlags,
    tips: nondeterministic,
    since: "3.0.0",
    complexity: "O(1)",
    summary: "Raises the config epoch of this node above all others.",
    run: changeCluster,
  },
  {
    name: "delslots",
    arity: -3,
    flags: adminWriteFlags,
    since: "3.0.0",
    complexity: perSlot,
    summary: "Marks slots as unassigned on this node.",
    syntax: "slot...",
    run: changeCluster,
  },
  {
    name: "delslotsrange",
    arity: -4,
    flags: adminWriteFlags,
    since: "7.0.0",
    complexity: perRange,
    summary: "Marks ranges of slots as unassigned on this node.",
    syntax: ranges,
    run: changeCluster,
  },
  {
    name: "failover",
    arity: -2,
    flags: adminWriteFlags,
    since: "3.0.0",
    complexity: "O(1)",
    summary: "Promotes this replica to replace its master.",
    syntax: "[options(FORCE | TAKEOVER)]",
    run: changeCluster,
  },
  {
    name: "flushslots",
    arity: 2,
    flags: adminWriteFlags,
    since: "3.0.0",
    complexity: "O(1)",
    summary: "Marks all slots of this node as unassigned.",
    run: changeCluster,
  },
  {
    name: "forget",
    arity: 3,
    flags: adminWriteFlags,
    since: "3.0.0",
    complexity: "O(1)",
    summary: "Removes a node from this node's node table.",
    syntax: "node-id",
    run: changeCluster,
  },
  {
    name: "meet",
    arity: -4,
    flags: adminWriteFlags,
    since: "3.0.0",
    complexity: "O(1)",
    summary: "Joins this node and another node into one cluster.",
    history: [["4.0.0", "Added the optional `cluster_bus_port` argument."]],
    syntax: "ip port [cluster_bus_port:integer ^4.0.0]",
    run: meet,
  },
  {
    name: "replicate",
    arity: 3,
    flags: adminWriteFlags,
    since: "3.0.0",
    complexity: "O(1)",
    summary: "Makes this node a replica of a master.",
    syntax: "node-id",
    run: changeCluster,
  },
  {
    name: "reset",
    arity: -2,
    flags: ["admin", "noscript", "stale"],
    since: "3.0.0",
    complexity:
      "O(N) where N is the number of known nodes. The command may execute a FLUSHALL as a side effect.",
    summary: "Makes this node forget its cluster.",
    syntax: "[hard_soft(HARD | SOFT)]",
    run: changeCluster,
  },
  {
    name: "saveconfig",
    arity: 2,
    flags: adminWriteFlags,
    since: "3.0.0",
    complexity: "O(1)",
    summary: "Writes the cluster configuration of this node to disk.",
    run: changeCluster,
  },
  {
    name: "set-config-epoch",
    arity: 3,
    flags: adminWriteFlags,
    since: "3.0.0",
    complexity: "O(1)",
    summary: "Sets the config epoch of a new node.",
    syntax: "config-epoch:integer",
    run: changeCluster,
  },
  {
    name: "setslot",
    arity: -4,
    flags: adminWriteFlags,
    since: "3.0.0",
    complexity: "O(1)",
    summary: "Starts or stops a key-by-key migration of a slot, or assigns the slot to a node.",
    syntax: "slot subcommand(IMPORTING node-id | MIGRATING node-id | NODE node-id | STABLE)",
    run: changeCluster,
  },
];

/**
 * The subcommands for atomic slot migration. MIGRATION comes from Redis 8.4, and the other names come from
 * Valkey 9.
 */
const migrationSubcommands: readonly Command[] = [
  {
    name: "cancelslotmigrations",
    arity: 2,
    flags: adminWriteFlags,
    since: "9.0.0",
    complexity: "O(N), where N is the number of slot migration operations being cancelled.",
    summary: "Cancels the atomic slot migrations from this node.",
    run: cancelSlotMigrations,
  },
  {
    name: "getslotmigrations",
    arity: 2,
    flags: adminWriteFlags,
    since: "9.0.0",
    complexity: "O(N), where N is the number of active slot import and export jobs.",
    summary: "Lists atomic slot migrations in Valkey's format.",
    run: getSlotMigrations,
  },
  {
    name: "migrateslots",
    needsAllKeys: true,
    arity: -4,
    flags: adminWriteFlags,
    since: "9.0.0",
    complexity:
      "O(N) where N is the total number of the slots between all start slot and end slot arguments.",
    summary: "Migrates slots atomically from this node to other nodes.",
    syntax:
      "migration-group(slotsrange-token=SLOTSRANGE range(start-slot:integer end-slot:integer)... " +
      "node-token=NODE node-id)...",
    run: migrateSlots,
  },
  {
    name: "migration",
    needsAllKeys: true,
    arity: -4,
    flags: adminWriteFlags,
    since: "8.4.0",
    complexity: perRange,
    summary: "Imports slots atomically into this node, or lists or cancels atomic slot migrations.",
    syntax:
      "subcommand(IMPORT import(start-slot:integer end-slot:integer)... | " +
      "CANCEL cancel(ID task-id | ALL) | STATUS status([ID task-id] | [ALL]))",
    run: migration,
  },
  {
    name: "syncslots",
    needsAllKeys: true,
    arity: -4,
    flags: adminWriteFlags,
    allowedInReplicationStream: true,
    since: "9.0.0",
    complexity: "Depends on subcommand.",
    summary: "Carries internal messages between the source and target of an atomic slot migration.",
    syntax: "subcommand argument...",
    run: syncSlots,
  },
];

const readOnlySubcommands: readonly Command[] = [
  {
    name: "count-failure-reports",
    arity: 3,
    flags: adminReadFlags,
    tips: nondeterministic,
    since: "3.0.0",
    complexity: "O(N) where N is the number of failure reports",
    summary: "Counts the masters that report a node as failing.",
    syntax: "node-id",
    run: countFailureReports,
  },
  {
    name: "countkeysinslot",
    arity: 3,
    flags: readFlags,
    since: "3.0.0",
    complexity: "O(1)",
    summary: "Counts this node's keys in a slot.",
    syntax: "slot",
    run: countKeysInSlot,
  },
  {
    name: "getkeysinslot",
    arity: 4,
    flags: readFlags,
    tips: nondeterministic,
    since: "3.0.0",
    complexity: "O(log(N)) where N is the number of requested keys",
    summary: "Lists this node's keys in a slot.",
    syntax: "slot count",
    run: keysInSlot,
  },
  {
    name: "help",
    arity: 2,
    flags: ["loading", "stale"],
    since: "5.0.0",
    complexity: "O(1)",
    summary: "Lists the subcommands of CLUSTER.",
    run: help,
  },
  {
    name: "info",
    arity: 2,
    flags: readFlags,
    tips: nondeterministic,
    since: "3.0.0",
    complexity: "O(1)",
    summary: "Returns the cluster state and statistics as seen by this node.",
    run: info,
  },
  {
    name: "keyslot",
    arity: 3,
    flags: readFlags,
    since: "3.0.0",
    complexity: "O(N) where N is the number of bytes in the key",
    summary: "Computes the hash slot of a key.",
    syntax: "key:string",
    run: keySlot,
  },
  {
    name: "links",
    arity: 2,
    flags: readFlags,
    tips: nondeterministic,
    since: "7.0.0",
    complexity: perNode,
    summary: "Lists the cluster bus links of this node.",
    run: links,
  },
  {
    name: "myid",
    arity: 2,
    flags: readFlags,
    since: "3.0.0",
    complexity: "O(1)",
    summary: "Returns this node's ID.",
    run: myId,
  },
  {
    name: "nodes",
    arity: 2,
    flags: readFlags,
    tips: nondeterministic,
    since: "3.0.0",
    complexity: perNode,
    summary: "Lists all nodes with their state and slots, as text.",
    run: nodes,
  },
  {
    name: "replicas",
    arity: 3,
    flags: adminReadFlags,
    tips: nondeterministic,
    since: "5.0.0",
    complexity: "O(1)",
    summary: "Lists the replicas of a master.",
    syntax: "node-id",
    run: replicas,
  },
  {
    name: "shards",
    arity: 2,
    flags: readFlags,
    tips: nondeterministic,
    since: "7.0.0",
    complexity: "O(N) where N is the total number of cluster nodes",
    summary: "Lists the shards with their slots and nodes.",
    run: shards,
  },
  {
    name: "slaves",
    arity: 3,
    flags: adminReadFlags,
    tips: nondeterministic,
    since: "3.0.0",
    complexity: "O(1)",
    summary: "Lists the replicas of a master.",
    deprecated: { since: "5.0.0", replacedBy: "`CLUSTER REPLICAS`" },
    syntax: "node-id",
    run: replicas,
  },
  {
    name: "slot-stats",
    arity: -4,
    flags: ["stale", "loading"],
    tips: ["nondeterministic_output", "request_policy:all_shards"],
    since: "8.2.0",
    complexity:
      "O(N) where N is the total number of slots based on arguments. O(N*log(N)) with ORDERBY subcommand.",
    summary: "Returns key counts and resource usage for the slots of this shard.",
    syntax:
      "filter(SLOTSRANGE slotsrange(start-slot:integer end-slot:integer) | ORDERBY orderby(metric:string [LIMIT limit:integer] [order(ASC | DESC)]))",
    run: slotStats,
  },
  {
    name: "slots",
    arity: 2,
    flags: readFlags,
    tips: nondeterministic,
    since: "3.0.0",
    complexity: perNode,
    summary: "Lists the slot ranges and the nodes that serve them.",
    deprecated: { since: "7.0.0", replacedBy: "`CLUSTER SHARDS`" },
    history: [
      ["4.0.0", "Added node IDs."],
      ["7.0.0", "Added additional networking metadata field."],
    ],
    run: slots,
  },
];

export const clusterFamily = family("cluster", [
  {
    name: "cluster",
    arity: -2,
    flags: [],
    since: "3.0.0",
    complexity: "Depends on subcommand.",
    summary: "Groups the subcommands that inspect and manage the cluster.",
    subcommands: [...mutatingSubcommands, ...migrationSubcommands, ...readOnlySubcommands],
  },
  {
    name: "asking",
    arity: 1,
    flags: ["fast"],
    categories: ["connection"],
    since: "3.0.0",
    complexity: "O(1)",
    summary: "Allows the next command to access a slot that is being imported.",
    keepsAsking: true,
    run: asking,
  },
  {
    name: "readonly",
    arity: 1,
    flags: ["loading", "stale", "fast"],
    categories: ["connection"],
    since: "3.0.0",
    complexity: "O(1)",
    summary: "Allows this connection to read from a cluster replica.",
    run: readOnly,
  },
  {
    name: "readwrite",
    arity: 1,
    flags: ["loading", "stale", "fast"],
    categories: ["connection"],
    since: "3.0.0",
    complexity: "O(1)",
    summary: "Turns off READONLY mode for this connection.",
    run: readWrite,
  },
]);
