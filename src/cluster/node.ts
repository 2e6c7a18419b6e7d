// The record that is kept for each known cluster node, including the local node, and helpers for its flags.
import { emptyBitmap, type SlotBitmap } from "../base/slot-bitmap.ts";
import {
  FLAG_FAIL,
  FLAG_HANDSHAKE,
  FLAG_MASTER,
  FLAG_NOADDR,
  FLAG_NOFAILOVER,
  FLAG_PFAIL,
  FLAG_REPLICA,
  type ClientAttributes,
  type GossipEntry,
  type LinkId,
  type IndexBuildState,
  type NodeId,
} from "./bus/message.ts";
import { intern } from "./interning.ts";
import type { StreamPosition } from "./state/handovers.ts";

/**
 * The replica of a failed master that the local node voted for. For the duration of an election, the local node denies
 * its vote to that master's other replicas.
 */
export interface PreferredCandidate {
  readonly id: NodeId;
  /** When the local node began to prefer this replica. */
  readonly sinceMs: number;
  /**
   * Another replica of that master, which was denied a vote although it is a better candidate (it has a
   * greater offset, or the same offset and a smaller id). It becomes the preferred candidate if replica `id`
   * asks again without having won.
   */
  readonly nextCandidate?: NodeId;
}

/** The bus extensions that a peer knows. `redis` is Redis 7.2 and later, or Valkey 7.2. */
export type BusDialect = "redis7.0" | "redis" | "valkey" | "slotmesh";

export interface ClusterNode {
  /** Node id; a random placeholder during the handshake. */
  id: NodeId;
  /** Small integer that identifies the node in the slot table (slot-table.ts); never 0. */
  readonly ordinal: number;
  flags: number;
  ip: string;
  port: number;
  otherPort: number;
  busPort: number;
  hostname: string;
  clientAttributes: ClientAttributes | undefined;
  /** The shard ID that the node announced or inherited. Read it with `ClusterState.shardIdOf`. */
  shardId: string | undefined;
  /** A cache of `ClusterState.shardIdOf`, which a replica needs for each ACK. */
  defaultShardId: string | undefined;
  /** See `Attributes`. */
  settingsVersion: string | undefined;
  /** See `Attributes`. Undefined for this node itself. */
  indexes: IndexBuildState | undefined;
  /** According to the node's last heartbeat. */
  dialect: BusDialect;
  /**
   * `foreign`: Redis, Valkey or the previous release of slotmesh, which keep no in-sync list. Undefined until the node's
   * heartbeats show it.
   */
  release: "current" | "foreign" | undefined;
  /** Replica: the id of its master, which may not be a known node yet. */
  masterId: NodeId | null;
  configEpoch: number;
  /** The slots that the node owns. Only slot-table.ts modifies them. */
  slots: SlotBitmap;
  /** True if `slots` is referenced elsewhere and must be copied before the next change. */
  areSlotsShared: boolean;
  slotCount: number;
  /** Changes whenever `slots` changes. Used to invalidate values derived from the slots. */
  slotsVersion: number;
  readonly createdAtMs: number;
  /** When the node became known; 0 = it was loaded from nodes.conf. */
  knownSinceMs: number;
  /** When the outstanding PING was sent; 0 = none is outstanding. Losing the link does not reset it. */
  pingSentAtMs: number;
  pongReceivedAtMs: number;
  /**
   * True from the end of the handshake until the peer shows that it knows the local node too (see
   * gossip/handshake.ts).
   */
  isJoinPending: boolean;
  /** When the handshake completed, or when MEET was last repeated. */
  metAtMs: number;
  /** When any data was last received from the node. 0 until a whole packet has arrived. */
  dataReceivedAtMs: number;
  /** The node's last Pub/Sub message, if it was numbered (see handover.ts). Outlives the link. */
  lastPosition: StreamPosition | undefined;
  /** When FAIL was set. */
  failedAtMs: number;
  /** True if the node has flagged itself FAIL, to be replaced (failover/in-sync/resignation.ts). */
  hasResigned: boolean;
  /** True from the node's announcement of a clean shutdown until it has a new link. */
  isShuttingDown: boolean;
  /** When a replica of this master last requested a vote while the master was marked FAIL. */
  candidateAskedAtMs: number;
  /** When the local node last voted for a replica of this master. */
  votedAtMs: number;
  /**
   * When the local node last denied a vote to a replica of this master while the local node's own replica was
   * taking over (see `shouldDeferOwnReplica` in failover/voting.ts).
   */
  candidateDeferredAtMs: number;
  /** The replica of this master that the local node voted for. */
  votedFor: PreferredCandidate | undefined;
  /**
   * The votes that the local node has given to other masters that want to take slots from this node in an
   * atomic slot migration (see requests/reservations.ts).
   */
  pendingTransfers: readonly PendingTransfer[];
  replicationOffset: number;
  replicationOffsetAtMs: number;
  /** Failure reports: the masters that report the node as failing, with the time of their last report. */
  reports: Map<NodeId, number> | undefined;
  /** The link used to send to the node, connecting or connected. */
  link: LinkId | undefined;
  linkUp: boolean;
  linkCreatedAtMs: number;
  /** True if the node's bus port refused the last link that was lost: its process was not running. */
  wasLinkRefused: boolean;
  /** During a handshake: the oldest link, which stays open while the handshake is retried on `link`. */
  earlierLink: LinkId | undefined;
  /** The link that the node uses to send to the local node, once a packet has arrived on it. */
  inbound: LinkId | undefined;
  /**
   * True if the next heartbeat to the node must list the nodes removed by CLUSTER FORGET, because the node
   * may still know them.
   */
  needsForgottenList: boolean;
  /** The last gossip entry built for the node. */
  cachedGossip: GossipEntry | undefined;
  /**
   * Ids of nodes to include in the next gossip to this node, as soon as its link is up (see
   * gossip/heartbeats.ts).
   */
  pendingNews: Set<NodeId> | undefined;
}

export interface PendingTransfer {
  readonly id: NodeId;
  /**
   * The epoch that the local node voted for. The migration's target (`id`) will use it as its configEpoch
   * when it takes the slots.
   */
  readonly epoch: number;
  readonly votedAtMs: number;
}

export interface BusAddress {
  readonly ip: string;
  readonly busPort: number;
}

export interface NodeAddress extends BusAddress {
  readonly port: number;
  readonly otherPort: number;
}

const NO_SLOTS = emptyBitmap();
const NO_TRANSFERS: readonly PendingTransfer[] = [];

/**
 * Creates a node record. In a 1000-node cluster, each node keeps 1000 records, a million in total. Rarely
 * used collections are therefore allocated lazily.
 */
export function createNode(id: NodeId, ordinal: number, flags: number, nowMs: number): ClusterNode {
  return {
    // The fields that every tick reads come first, so that they are adjacent in memory.
    flags,
    link: undefined,
    linkUp: false,
    wasLinkRefused: false,
    pingSentAtMs: 0,
    pongReceivedAtMs: 0,
    masterId: null,
    pendingNews: undefined,
    isJoinPending: false,

    id: intern(id),
    ordinal,
    ip: "",
    port: 0,
    otherPort: 0,
    busPort: 0,
    hostname: "",
    clientAttributes: undefined,
    shardId: undefined,
    defaultShardId: undefined,
    settingsVersion: undefined,
    indexes: undefined,
    dialect: "redis7.0",
    release: undefined,
    configEpoch: 0,
    slots: NO_SLOTS,
    areSlotsShared: true,
    slotCount: 0,
    slotsVersion: 0,
    createdAtMs: nowMs,
    knownSinceMs: nowMs,
    metAtMs: 0,
    dataReceivedAtMs: 0,
    lastPosition: undefined,
    failedAtMs: 0,
    hasResigned: false,
    isShuttingDown: false,
    candidateAskedAtMs: 0,
    votedAtMs: 0,
    candidateDeferredAtMs: 0,
    votedFor: undefined,
    pendingTransfers: NO_TRANSFERS,
    replicationOffset: 0,
    replicationOffsetAtMs: 0,
    reports: undefined,
    linkCreatedAtMs: 0,
    earlierLink: undefined,
    inbound: undefined,
    needsForgottenList: false,
    cachedGossip: undefined,
  };
}

export function setAddress(node: ClusterNode, address: NodeAddress): void {
  node.ip = intern(address.ip);
  node.port = address.port;
  node.otherPort = address.otherPort;
  node.busPort = address.busPort;
}

export const addressKey = ({ ip, busPort }: BusAddress): string => `${ip}@${busPort}`;

type Flags = Pick<ClusterNode, "flags">;

const has =
  (flag: number) =>
  (node: Flags): boolean =>
    (node.flags & flag) !== 0;

export const isMaster = has(FLAG_MASTER);
export const isReplica = has(FLAG_REPLICA);
export const isInHandshake = has(FLAG_HANDSHAKE);
export const isSuspected = has(FLAG_PFAIL);
export const hasFailed = has(FLAG_FAIL);
export const hasNoAddress = has(FLAG_NOADDR);
export const isSuspectedOrFailed = has(FLAG_PFAIL | FLAG_FAIL);
export const isBarredFromFailover = has(FLAG_NOFAILOVER);

export const isForeign = ({ release }: ClusterNode): boolean => release === "foreign";

export function addFlags(node: Flags, flags: number): void {
  node.flags |= flags;
}

export function dropFlags(node: Flags, flags: number): void {
  node.flags &= ~flags;
}
