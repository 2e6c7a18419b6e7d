// Builds the replies of the read-only CLUSTER subcommands as plain data. The command handlers encode them as
// RESP.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { slotRanges, type SlotRange } from "../../base/slot-bitmap.ts";
import { type Field, renderFields } from "../../resp/info-fields.ts";
import type { BodyType, LinkId, NodeId } from "../bus/message.ts";
import { countFailureReportsOf } from "../failure.ts";
import { hasFailed, isInHandshake, isMaster, isReplica, isSuspected, type ClusterNode } from "../node.ts";
import { describeNode } from "../nodes-conf.ts";
import type { ClusterState, MessageCounts } from "../state.ts";
import { type ClientOrigin, hostFor, ipFor, portFor } from "./client-address.ts";
import { refuse, truncateAtNul, type Refusal } from "./request.ts";

type State = Readonly<ClusterState>;

/** Names of the message types in CLUSTER INFO, in output order. */
const TYPE_NAMES = [
  ["ping", "ping"],
  ["pong", "pong"],
  ["meet", "meet"],
  ["fail", "fail"],
  ["publish", "publish"],
  ["authRequest", "auth-req"],
  ["authAck", "auth-ack"],
  ["update", "update"],
  ["mfStart", "mfstart"],
  ["module", "module"],
  ["publishShard", "publishshard"],
] as const satisfies readonly (readonly [BodyType, string])[];

/**
 * Returns the CLUSTER INFO text, with CRLF after each line.
 * @param linksOverLimit number of links closed for exceeding cluster-link-sendbuf-limit
 */
export const describeInfo = (state: State, linksOverLimit: number): string =>
  renderFields(clusterInfoFields(state, linksOverLimit));

export function clusterInfoFields(state: State, linksOverLimit: number): readonly Field[] {
  const shardMaster = state.shardMasterOf(state.myself) ?? state.myself;
  const counts = countSlots(state);
  return [
    ["cluster_state", state.ok || (state.solo && state.addressCheck?.phase !== "conflict") ? "ok" : "fail"],
    ["cluster_slots_assigned", state.slots.assigned],
    ["cluster_slots_ok", counts.ok],
    ["cluster_slots_pfail", counts.suspected],
    ["cluster_slots_fail", counts.failed],
    ["cluster_known_nodes", state.nodes.size],
    ["cluster_size", state.size],
    ["cluster_current_epoch", state.currentEpoch],
    ["cluster_my_epoch", shardMaster.configEpoch],
    ...messageLines(state.sent, "sent"),
    ...messageLines(state.received, "received"),
    ["total_cluster_links_buffer_limit_exceeded", linksOverLimit],
    ...lineIfAny("total_cluster_links_refused", state.malformed),
    ...lineIfAny("total_cluster_messages_unknown", state.received.get("unknown")),
  ];
}

/** Returns the field, or no field if the count is zero. Used for the fields that Redis does not have. */
const lineIfAny = (name: string, count = 0): Field[] => (count === 0 ? [] : [[name, count]]);

function countSlots(state: State): { ok: number; suspected: number; failed: number } {
  const counts = { ok: 0, suspected: 0, failed: 0 };
  for (const node of state.nodes.values()) {
    const kind = hasFailed(node) ? "failed" : isSuspected(node) ? "suspected" : "ok";
    counts[kind] += node.slotCount;
  }
  return counts;
}

function messageLines(counts: MessageCounts, direction: "sent" | "received"): Field[] {
  const lines: Field[] = [];
  let total = 0;
  for (const [type, name] of TYPE_NAMES) {
    const count = counts.get(type) ?? 0;
    total += count;
    if (count > 0) lines.push([`cluster_stats_messages_${name}_${direction}`, count]);
  }
  return [...lines, [`cluster_stats_messages_${direction}`, total]];
}

// --- SLOTS and SHARDS ---

export interface SlotsNode {
  /** Undefined is sent as null, which means that clients keep the host they connected to. */
  readonly host: string | undefined;
  readonly port: number;
  readonly id: NodeId;
  /** The node's other addresses (`ip`, `hostname`) and its `availability-zone`. */
  readonly metadata: readonly (readonly [name: string, value: string])[];
}

/** One entry of CLUSTER SLOTS: a slot range and the nodes that serve it, master first. */
export interface SlotEntry extends SlotRange {
  readonly nodes: readonly SlotsNode[];
}

export function listSlots(state: State, client?: ClientOrigin): SlotEntry[] {
  if (state.solo)
    return [{ start: 0, end: SLOT_COUNT - 1, nodes: [endpointOf(state, state.myself, client)] }];
  const entries: SlotEntry[] = [];
  for (const owner of state.nodes.values()) {
    if (owner.slotCount === 0) continue;
    const nodes = serversOf(state, owner).map((node) => endpointOf(state, node, client));
    for (const range of slotRanges(owner.slots)) entries.push({ ...range, nodes });
  }
  return entries.toSorted((a, b) => a.start - b.start);
}

/** Returns the slots from `start` to `end`, inclusive, that this node's shard serves. */
export function shardSlots(state: State, start: number, end: number): number[] {
  const master = state.shardMasterOf(state.myself);
  const slots: number[] = [];
  for (let slot = start; slot <= end; slot++)
    if (state.solo || (master !== undefined && state.slots.owner(slot) === master)) slots.push(slot);
  return slots;
}

/** Returns the master and its replicas that have data and have not failed. */
function serversOf(state: State, master: ClusterNode): ClusterNode[] {
  const replicas = state.replicasOf(master);
  return [master, ...replicas.filter((node) => !hasFailed(node) && offsetOf(state, node) > 0)];
}

function offsetOf(state: State, node: ClusterNode): number {
  return node === state.myself ? state.replication.offset : node.replicationOffset;
}

function endpointOf(state: State, node: ClusterNode, client?: ClientOrigin): SlotsNode {
  const { preferredEndpoint: preferred } = state.options;
  const metadata: [string, string][] = [];
  if (preferred !== "ip") metadata.push(["ip", ipFor(state.options, node, client)]);
  if (preferred !== "hostname" && node.hostname !== "") metadata.push(["hostname", node.hostname]);
  const zone = node.clientAttributes?.availabilityZone;
  if (zone !== undefined) metadata.push(["availability-zone", zone]);
  return {
    host: hostFor(state.options, node, client),
    port: portFor(state.options, node, client),
    id: node.id,
    metadata,
  };
}

export interface ShardNode {
  readonly id: NodeId;
  /** 0 = the node has no such port. */
  readonly port: number;
  readonly tlsPort: number;
  readonly ip: string;
  /** Undefined is sent as null. */
  readonly endpoint: string | undefined;
  /** Empty if the node announces no hostname. */
  readonly hostname: string;
  readonly role: "master" | "replica";
  readonly replicationOffset: number;
  readonly health: "online" | "loading" | "fail";
  readonly availabilityZone: string | undefined;
}

/** One entry of CLUSTER SHARDS: a master with its replicas, and the slots they serve. */
export interface ShardsEntry {
  readonly slots: readonly SlotRange[];
  readonly nodes: readonly ShardNode[];
}

/** Lists a replaced master in its former shard. */
export function listShards(state: State, client?: ClientOrigin): ShardsEntry[] {
  const masters = state.nodes.all.filter((node) => isMaster(node) && !isInHandshake(node));
  const owners = masters.filter(({ slotCount }) => slotCount > 0);
  const ownerByShardId = new Map(owners.map((owner) => [state.shardIdOf(owner), owner]));
  const shards = new Map(masters.map((master) => [master, [master, ...state.replicasOf(master)]]));
  for (const [master, members] of shards) {
    const successor = master.slotCount === 0 ? ownerByShardId.get(state.shardIdOf(master)) : undefined;
    if (successor === undefined) continue;
    shards.get(successor)!.push(...members);
    shards.delete(master);
  }
  return Array.from(shards, ([master, members]) => ({
    slots: state.solo ? [{ start: 0, end: SLOT_COUNT - 1 }] : slotRanges(master.slots),
    nodes: members.map((node) => shardNode(state, node, client)),
  }));
}

function shardNode(state: State, node: ClusterNode, client?: ClientOrigin): ShardNode {
  const replicationOffset = offsetOf(state, node);
  const isLoading = isReplica(node) && replicationOffset === 0;
  const [port, tlsPort] = state.options.isTls ? [node.otherPort, node.port] : [node.port, node.otherPort];
  const { clientPort, clientTlsPort, availabilityZone } = node.clientAttributes ?? {};
  return {
    id: node.id,
    port: port && (clientPort ?? port),
    tlsPort: tlsPort && (clientTlsPort ?? tlsPort),
    ip: ipFor(state.options, node, client),
    endpoint: hostFor(state.options, node, client),
    hostname: node.hostname,
    role: isMaster(node) ? "master" : "replica",
    replicationOffset,
    health: hasFailed(node) ? "fail" : isLoading ? "loading" : "online",
    availabilityZone,
  };
}

// --- LINKS, REPLICAS, COUNT-FAILURE-REPORTS ---

export interface LinkEntry {
  /** The id with which the server looks up the link's buffers. */
  readonly link: LinkId;
  readonly direction: "to" | "from";
  readonly node: NodeId;
  readonly createdAtMs: number;
}

/**
 * Returns the cluster bus connections to and from known nodes. A connection that is used in both directions
 * is listed twice.
 */
export function listLinks(state: State): LinkEntry[] {
  const entries: LinkEntry[] = [];
  for (const node of state.nodes.values()) {
    const ends = [
      ["to", node.link],
      ["from", node.inbound],
    ] as const;
    for (const [direction, id] of ends) {
      const link = id === undefined ? undefined : state.links.get(id);
      if (link === undefined) continue;
      entries.push({
        link: link.id,
        direction,
        node: node.id,
        createdAtMs: state.clock.toWall(link.createdAtMs),
      });
    }
  }
  return entries;
}

/** Returns the CLUSTER REPLICAS reply: one CLUSTER NODES line per replica. */
export function listReplicas(state: State, id: string, client?: ClientOrigin): string[] | Refusal {
  const node = state.nodes.get(id);
  if (node === undefined) return refuse(`Unknown node ${truncateAtNul(id)}`);
  if (isReplica(node)) return refuse("The specified node is not a master");
  return state.replicasOf(node).map((replica) => describeNode(state, replica, client));
}

export function countReports(state: State, id: string, nowMs: number): number | Refusal {
  const node = state.nodes.get(id);
  if (node === undefined) return refuse(`Unknown node ${truncateAtNul(id)}`);
  return countFailureReportsOf(node, state.options.nodeTimeoutMs, state.clock.fromSteady(nowMs));
}
