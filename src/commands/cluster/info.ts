// Handlers for the read-only CLUSTER subcommands. Most of them encode data from cluster/requests/replies.ts
// as RESP.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { describeNodes } from "../../cluster/nodes-conf.ts";
import {
  countReports,
  describeInfo,
  listLinks,
  listReplicas,
  listShards,
  listSlots,
  type SlotsNode,
  type ShardNode,
} from "../../cluster/requests/replies.ts";
import type { Args } from "../../engine/args.ts";
import { BAD_SLOT, BAD_SLOT_OR_COUNT, CLUSTER_DISABLED, ReplyError } from "../../resp/errors.ts";
import type { Reply, Slice } from "../../resp/reply.ts";
import { integerAt } from "../arguments.ts";
import type { ClusterApi, Context } from "../context.ts";
import { writeHelp, type HelpLine } from "../help.ts";
import { type Field, renderFields } from "../../resp/info-fields.ts";

/** Returns the node's cluster interface. Throws CLUSTER_DISABLED if cluster mode is off. */
export function clusterOf(ctx: Context): ClusterApi {
  const { cluster } = ctx.server;
  if (cluster === undefined) throw CLUSTER_DISABLED;
  return cluster;
}

export function info(ctx: Context, _args: Args, reply: Reply): void {
  const { state, bus } = clusterOf(ctx);
  reply.verbatim("txt", describeInfo(state, bus.linksOverLimit) + renderFields(migrationFields(ctx)));
}

/** Counters of Redis's fallback for slots that it cannot detach at once. slotmesh has no such fallback. */
const ACTIVE_TRIM_FIELDS = [
  "active_trim_running",
  "active_trim_current_job_keys",
  "active_trim_current_job_trimmed",
  "stats_active_trim_started",
  "stats_active_trim_completed",
  "stats_active_trim_cancelled",
].map((name): Field => [`cluster_slot_migration_${name}`, 0]);

function migrationFields({ server }: Context): readonly Field[] {
  const active = server.slotMigrations.jobs.filter(({ endedAtMs }) => endedAtMs === undefined);
  return [["cluster_slot_migration_active_tasks", active.length], ...ACTIVE_TRIM_FIELDS];
}

export function nodes(ctx: Context, _args: Args, reply: Reply): void {
  reply.verbatim("txt", describeNodes(clusterOf(ctx).state, ctx.client));
}

export function myId(ctx: Context, _args: Args, reply: Reply): void {
  reply.bulk(clusterOf(ctx).state.myself.id);
}

export function myShardId(ctx: Context, _args: Args, reply: Reply): void {
  const { state } = clusterOf(ctx);
  reply.bulk(state.shardIdOf(state.myself));
}

export function replicas(ctx: Context, args: Args, reply: Reply): void {
  const found = listReplicas(clusterOf(ctx).state, args.latin1(2), ctx.client);
  if ("error" in found) throw new ReplyError(found.error);
  reply.array(found.length);
  for (const line of found) reply.bulk(line);
}

export function countFailureReports(ctx: Context, args: Args, reply: Reply): void {
  const { state, nowMs } = clusterOf(ctx);
  const found = countReports(state, args.latin1(2), nowMs);
  if (typeof found !== "number") throw new ReplyError(found.error);
  reply.integer(found);
}

// --- Slots and keys ---

export function keySlot(ctx: Context, args: Args, reply: Reply): void {
  clusterOf(ctx);
  reply.integer(ctx.keys.clusterSlotOf(ctx.client.database, args.at(2)));
}

export function countKeysInSlot(ctx: Context, args: Args, reply: Reply): void {
  clusterOf(ctx);
  const slot = integerAt(args, 2);
  if (slot < 0n || slot >= SLOT_COUNT) throw BAD_SLOT;
  const pinnedSlot = ctx.keys.pinned.slotOf(ctx.client.database);
  if (pinnedSlot === undefined) reply.integer(ctx.keys.slots.countInSlot(Number(slot)));
  else reply.integer(pinnedSlot === Number(slot) ? ctx.keys.databases.size() : 0);
}

export function keysInSlot(ctx: Context, args: Args, reply: Reply): void {
  clusterOf(ctx);
  const slot = integerAt(args, 2);
  const count = integerAt(args, 3);
  if (slot < 0n || slot >= SLOT_COUNT || count < 0n) throw BAD_SLOT_OR_COUNT;
  const found: Slice[] = [];
  const add = (key: Slice): void => void found.push(key);
  const pinnedSlot = ctx.keys.pinned.slotOf(ctx.client.database);
  if (pinnedSlot === undefined) ctx.keys.slots.keysInSlot(Number(slot), Number(count), add);
  else if (pinnedSlot === Number(slot))
    for (let hashSlot = 0; hashSlot < SLOT_COUNT && found.length < count; hashSlot++)
      ctx.keys.slots.keysInSlot(hashSlot, Number(count) - found.length, add);
  reply.array(found.length);
  for (const key of found) reply.bulk(key);
}

// --- SLOTS, SHARDS and LINKS ---

export function slots(ctx: Context, _args: Args, reply: Reply): void {
  const { state } = clusterOf(ctx);
  const entries = listSlots(state, ctx.client);
  const ownHost = state.solo ? localHostOf(ctx) : "";
  reply.array(entries.length);
  for (const entry of entries) {
    reply.array(2 + entry.nodes.length);
    reply.integer(entry.start);
    reply.integer(entry.end);
    for (const node of entry.nodes)
      writeEndpoint(node.host === "" ? { ...node, host: ownHost } : node, reply);
  }
}

/**
 * Returns the local IP address of the client's connection. A node without peers has not learned its own IP
 * address, so it reports this address instead.
 */
function localHostOf({ client }: Context): string {
  if (client.isUnixSocket) return "";
  const { localAddress } = client;
  return localAddress.slice(0, localAddress.lastIndexOf(":")).replace(/^\[|\]$/g, "");
}

function writeEndpoint({ host, port, id, metadata }: SlotsNode, reply: Reply): void {
  reply.array(4);
  if (host === undefined) reply.null();
  else reply.bulk(host);
  reply.integer(port);
  reply.bulk(id);
  reply.map(metadata.length);
  for (const [name, value] of metadata) {
    reply.bulk(name);
    reply.bulk(value);
  }
}

export function shards(ctx: Context, _args: Args, reply: Reply): void {
  const { state } = clusterOf(ctx);
  const found = listShards(state, ctx.client);
  const ownHost = state.solo ? localHostOf(ctx) : "";
  reply.array(found.length);
  for (const shard of found) {
    reply.map(2);
    reply.bulk("slots");
    reply.array(shard.slots.length * 2);
    for (const { start, end } of shard.slots) {
      reply.integer(start);
      reply.integer(end);
    }
    reply.bulk("nodes");
    reply.array(shard.nodes.length);
    for (const node of shard.nodes) {
      const { ip, endpoint } = node;
      const known = { ip: ip === "" ? ownHost : ip, endpoint: endpoint === "" ? ownHost : endpoint };
      writeShardNode({ ...node, ...known }, reply);
    }
  }
}

function writeShardNode(node: ShardNode, reply: Reply): void {
  const ports = [
    ["port", node.port],
    ["tls-port", node.tlsPort],
  ] as const;
  const nonZeroPorts = ports.filter(([, port]) => port !== 0);
  const hasHostname = node.hostname !== "";
  const zone = node.availabilityZone;
  reply.map(6 + nonZeroPorts.length + (hasHostname ? 1 : 0) + (zone === undefined ? 0 : 1));
  field("id", node.id, reply);
  for (const [name, port] of nonZeroPorts) {
    reply.bulk(name);
    reply.integer(port);
  }
  field("ip", node.ip, reply);
  field("endpoint", node.endpoint ?? "", reply); // an unknown endpoint is "" here but null in CLUSTER SLOTS
  if (hasHostname) field("hostname", node.hostname, reply);
  field("role", node.role, reply);
  reply.bulk("replication-offset");
  reply.integer(node.replicationOffset);
  field("health", node.health, reply);
  if (zone !== undefined) field("availability-zone", zone, reply);
}

export function links(ctx: Context, _args: Args, reply: Reply): void {
  const cluster = clusterOf(ctx);
  const found = listLinks(cluster.state);
  reply.array(found.length);
  for (const { link, direction, node, createdAtMs } of found) {
    const queued = cluster.bus.queuedBytes(link);
    reply.map(6);
    field("direction", direction, reply);
    field("node", node, reply);
    reply.bulk("create-time");
    reply.integer(createdAtMs);
    field("events", queued > 0 ? "rw" : "r", reply);
    // The send queue has no spare capacity, so the allocated and used sizes are equal.
    reply.bulk("send-buffer-allocated");
    reply.integer(queued);
    reply.bulk("send-buffer-used");
    reply.integer(queued);
  }
}

function field(name: string, value: string, reply: Reply): void {
  reply.bulk(name);
  reply.bulk(value);
}

// --- HELP ---

const helpLines: readonly HelpLine[] = [
  ["ADDSLOTS <slot> [<slot> ...]", "Assign unassigned slots to this node."],
  [
    "ADDSLOTSRANGE <start slot> <end slot> [<start slot> <end slot> ...]",
    "Assign ranges of unassigned slots to this node.",
  ],
  ["BUMPEPOCH", "Raise this node's config epoch above all others."],
  ["CANCELSLOTMIGRATIONS", "Cancel the atomic slot migrations from this node."],
  ["COUNT-FAILURE-REPORTS <node-id>", "Count the masters that report a node as failing."],
  ["COUNTKEYSINSLOT <slot>", "Count this node's keys in a slot."],
  ["DELSLOTS <slot> [<slot> ...]", "Mark slots as unassigned on this node."],
  [
    "DELSLOTSRANGE <start slot> <end slot> [<start slot> <end slot> ...]",
    "Mark ranges of slots as unassigned on this node.",
  ],
  ["FAILOVER [FORCE|TAKEOVER]", "Promote this replica to replace its master."],
  ["FORGET <node-id>", "Remove a node from this node's node table."],
  ["GETKEYSINSLOT <slot> <count>", "List up to <count> of this node's keys in a slot."],
  ["GETSLOTMIGRATIONS", "List the atomic slot migrations from and to this node."],
  ["FLUSHSLOT <slot> [ASYNC|SYNC]", "Delete this node's keys in a slot."],
  ["FLUSHSLOTS", "Mark all of this node's slots as unassigned."],
  ["INFO", "Show the cluster state and statistics."],
  ["KEYSLOT <key>", "Show the hash slot of a key."],
  ["LINKS", "List the cluster bus links."],
  ["MEET <ip> <port> [<bus-port>]", "Join this node and another node into one cluster."],
  [
    "MIGRATESLOTS SLOTSRANGE <start slot> <end slot> [...] NODE <node-id> [SLOTSRANGE ...]",
    "Migrate slots atomically from this node to other nodes.",
  ],
  [
    "MIGRATION (IMPORT <start slot> <end slot> [...]|STATUS (ID <task-id>|ALL)|CANCEL (ID <task-id>|ALL))",
    "Import slots atomically into this node, or list or cancel atomic slot migrations.",
  ],
  ["MYID", "Show this node's ID."],
  ["MYSHARDID", "Show the ID of this node's shard."],
  ["NODES", "List all nodes as text: ID, address, flags, master, ping times, epoch, link state, slots."],
  [
    "RECOVER (CLAIM <epoch> [<start slot> <end slot> ...]|MARK <start slot> <end slot> ...|FILL|FINISH)",
    "Run a step of slotmesh recover: take lost slots, close them on a replica, let this connection fill them, or serve them.",
  ],
  ["REPLICAS <node-id>", "List the replicas of a master."],
  ["REPLICATE (<node-id>|NO ONE)", "Make this node a replica of a master, or this replica an empty master."],
  ["RESET [HARD|SOFT]", "Make this node forget its cluster. Default: SOFT."],
  ["SAVECONFIG", "Write the cluster configuration to disk."],
  ["SET-CONFIG-EPOCH <epoch>", "Set the config epoch of a new node."],
  [
    "SETSLOT <slot> (IMPORTING <node-id>|MIGRATING <node-id>|STABLE|NODE <node-id>) [TIMEOUT <ms>]",
    "Start or stop a key-by-key migration of a slot, or assign the slot to a node.",
  ],
  ["SHARDS", "List the shards with their slots and nodes."],
  [
    "SLOT-STATS (SLOTSRANGE <start slot> <end slot>|ORDERBY <metric> [LIMIT <n>] [ASC|DESC])",
    "Show key counts and resource usage for this shard's slots.",
  ],
  ["SLOTS", "List the slot ranges and the nodes that serve them."],
];

export function help(ctx: Context, _args: Args, reply: Reply): void {
  clusterOf(ctx);
  writeHelp("CLUSTER", helpLines, reply);
}
