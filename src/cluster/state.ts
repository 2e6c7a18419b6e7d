// This node's view of the cluster: nodes, slots, links, epochs and failover state. The methods here only keep
// these parts consistent with each other. The protocol decisions are made in the other modules of this
// folder.
//
// Terms used in this file:
// - A "step" is the handling of one event. A "tick" is the timer event that occurs every 100 ms. An "effect"
//   is an action that a step asks the server to perform.
// - A node's "claim" is the set of slots that it announces as its own. If two nodes claim a slot, the greater
//   configEpoch wins.
// - An "atomic slot migration" copies the keys of some slots to a target master, and then transfers
//   ownership of all those slots at once. The target first "reserves" a new epoch for its claim, by a vote of the masters.
import {
  FLAG_HANDSHAKE,
  FLAG_MASTER,
  FLAG_MIGRATE_TO,
  FLAG_MYSELF,
  FLAG_NOADDR,
  FLAG_NOFAILOVER,
  FLAG_REPLICA,
  type BodyType,
  type Forgotten,
  type LinkId,
  type Header,
  type IndexBuildState,
  type NodeId,
} from "./bus/message.ts";
import { RunningClock } from "./clock.ts";
import {
  addFlags,
  addressKey,
  createNode,
  dropFlags,
  isInHandshake,
  isMaster,
  isReplica,
  type ClusterNode,
} from "./node.ts";
import { intern } from "./interning.ts";
import { NodeMap } from "./node-map.ts";
import type { Election, ManualFailover, ShardChange, Reservation } from "./state/failover.ts";
import { type Campaign, type MasterStatus, SERVING, type StoredShard, type Term } from "./state/in-sync.ts";
import type { ClusterOptions, Random } from "./options.ts";
import { SlotTable } from "./slot-table.ts";
import type { Link, Lookup } from "./state/link.ts";
import { Handovers } from "./state/handovers.ts";

/** How long a forgotten node stays on the blacklist. Gossip about a blacklisted node is ignored. */
export const BLACKLIST_MS = 60_000;

/**
 * Limit on known nodes, so that a peer's gossip cannot grow the table without bound. The largest clusters
 * have about 1000 nodes.
 */
const MAX_NODES = 4096;

/** Replication status of this node, as last reported by the server. */
export interface ReplicationFacts {
  /** Replication offset: bytes of the stream produced (master) or applied (replica). */
  readonly offset: number;
  /** Replica: true if the link to the master is up. */
  readonly masterLinkUp: boolean;
  /** When the link to the master was last alive; 0 = never. */
  readonly masterLastSeenAtMs: number;
  /** True if writes are paused after a `pauseWrites` effect and no longer committing, so `offset` is final. */
  readonly writesPaused: boolean;
  /** Replica: true while a full sync is being loaded, replacing the previous data. */
  readonly isLoadingFullSync?: true;
  /** Replica: set if it has search indexes. */
  readonly indexes?: IndexBuildState;
  /** Identifies this process with its present data (see `Member`). Undefined while that data is not the shard's. */
  readonly session?: string | undefined;
  /** True once the AOF has failed or hung for the node timeout. */
  readonly isDiskFailing?: true;
}

export const NOTHING_REPLICATED: ReplicationFacts = {
  offset: 0,
  masterLinkUp: false,
  masterLastSeenAtMs: 0,
  writesPaused: false,
};

export type MessageCounts = Map<BodyType, number>;

/**
 * The part of the state that is rolled back as a whole if nodes.conf cannot be saved: the file's contents,
 * and everything that must stay consistent with them. checkpoint.ts finds these fields by itself. It copies
 * collections and nodes; any other object must be replaced, not modified, after a checkpoint.
 */
export class PersistedState {
  readonly nodes = new NodeMap();
  readonly slots = new SlotTable();
  readonly links = new Map<LinkId, Link>();
  /** The hostnames of unreachable peers. */
  readonly lookups = new Map<string, Lookup>();
  readonly blacklist = new Map<NodeId, number>();
  /**
   * A PING from an unknown node normally starts no handshake. The nodes in this set are exceptions, so that a
   * MEET whose handshake failed can still complete (see gossip/handshake.ts). A node that sent a MEET is stored
   * by id. A node that did not answer this node's MEET in time is stored by `addressKey`.
   */
  readonly expectedPeers = new Set<string>();
  /**
   * Ticks skip the per-peer checks until this time (see tick.ts). Code that adds a node, removes a link,
   * queues gossip for a peer or changes the node timeout must reset this field to 0.
   */
  peersDueAtMs = 0;
  readonly sent: MessageCounts = new Map();
  currentEpoch = 0;
  lastVoteEpoch = 0;
  /** cluster_state: false = fail. */
  ok = false;
  /**
   * True if this node can reach a majority of the masters, and has been able to for long enough to learn of
   * any failover or slot change (see health.ts). Its view of the cluster and its data are then up to date.
   */
  isCurrent = false;
  /** Number of masters that own at least one slot. */
  size = 0;
  /** True in solo mode, in which a node without peers serves every key (see solo.ts). */
  solo = false;
  /** Set while a solo node's address may belong to a cluster. address-check.ts defines the phases. */
  addressCheck:
    | { readonly phase: "waiting" | "watching"; readonly untilMs: number }
    | { readonly phase: "conflict" }
    | undefined = undefined;
  /**
   * Time at which solo mode ended. Reset to undefined once this node has dealt with the keys that it stored in solo
   * mode, by claiming their slots or setting those slots to importing (see solo.ts).
   */
  unsettledSinceMs: number | undefined = undefined;
  /**
   * Slots that this node claimed because they contained keys. The value is the time until which those keys
   * are kept even if another node wins the slot (see solo.ts).
   */
  readonly claimedForKeys = new Map<number, number>();
  /**
   * Maps a former master to the promoted replica that replaced it. The former master now replicates that
   * node.
   */
  readonly replacedBy = new Map<NodeId, NodeId>();
  /** Heartbeats that wait for another master's claim, by sender. See gossip/demotions.ts. */
  readonly postponedDemotions = new Map<NodeId, { sender: ClusterNode; header: Header; sinceMs: number }>();
  /**
   * Slots lost to another node that still contain keys, with the number of ticks until the keys are deleted
   * (see lost-slots.ts).
   */
  readonly lostSlots = new Map<number, number>();
  /**
   * Countdown in ticks that starts when a replica replaces this master. While it is above 0, this node treats
   * its keys in slots that it has lost as outdated.
   */
  replacedTicks = 0;
  /** Set while this node knows that its shard's master is being replaced (see failover/successor.ts). */
  shardChange: ShardChange | undefined = undefined;
  /**
   * The epochs that this node has requested for atomic slot migrations. A target uses such an epoch to take
   * slots. A source uses one to take slots back from a failed target (see requests/reservations.ts).
   */
  readonly reservations = new Map<number, Reservation>();
  /**
   * The lowest epoch that a migration target has reserved to take slots from this node (see
   * requests/ownership-transfer.ts).
   */
  transferEpoch = Infinity;
  election: Election = { phase: "idle" };
  manual: ManualFailover = { phase: "idle" };
  /** The in-sync protocol (failover/in-sync/records.ts): what this node has saved about each shard, by shard ID. */
  readonly shards = new Map<string, StoredShard>();
  status: MasterStatus = SERVING;
  campaign: Campaign | undefined = undefined;
  term: Term | undefined = undefined;
}

/** Adds the volatile part, which a rollback leaves alone: observations, counters and timers. */
export class ClusterState extends PersistedState {
  /**
   * Maps each node that this node has marked FAIL to the time at which the delayed FAIL broadcast is due (see
   * gossip/fail-broadcast.ts).
   */
  readonly delayedFails = new Map<NodeId, number>();
  /** The nodes that replied most recently, oldest first (see gossip/heartbeats.ts). */
  readonly recentResponders: NodeId[] = [];
  /**
   * Masters that own slots and have no working replica, with the time this was first seen (see
   * failover/replica-migration.ts).
   */
  orphanedAtMs = new Map<NodeId, number>();
  readonly received: MessageCounts = new Map();
  malformed = 0;
  /** True once an established solo node has logged that a cluster uses its address. */
  hasReportedForeignCluster = false;
  /**
   * The error from the last attempt to save nodes.conf; undefined if it succeeded. While set, this node does
   * not vote or take a new epoch.
   */
  saveError: string | undefined;
  /**
   * True while the data set is loading. The node replies to peers and votes, but ignores role and slot
   * changes because it cannot act on them. Later heartbeats report these changes again.
   */
  isLoading = false;
  /** When this process last resumed after being suspended or blocked for longer than the node timeout. */
  resumedAtMs = -Infinity;
  /**
   * Local Pub/Sub subscriptions are numbered in sequence. `lastSubscription` is the number of the latest one.
   * `knownSubscription` is the number of the latest one that all publishing peers know about.
   */
  lastSubscription = 0;
  knownSubscription = 0;
  readonly handovers = new Handovers();
  /**
   * Ticks until the last subscription list that this node sent to a peer expires; 0 = no peer has a valid
   * list (see bus/pubsub.ts).
   */
  advertisedTicksLeft = 0;
  replication = NOTHING_REPLICATED;
  myself: ClusterNode;

  constructor(
    myId: NodeId,
    public options: ClusterOptions,
    readonly random: Random,
    nowMs: number,
    readonly clock = new RunningClock(nowMs),
  ) {
    super();
    this.myself = this.addNode(myId, FLAG_MYSELF | FLAG_MASTER, nowMs);
  }

  addNode(id: NodeId, flags: number, nowMs: number): ClusterNode {
    const node = createNode(id, this.slots.takeOrdinal(), flags, nowMs);
    this.slots.register(node);
    this.nodes.set(node.id, node);
    this.peersDueAtMs = 0;
    return node;
  }

  /**
   * Removes a node with its slots, its failure reports and any open migration to or from it. The caller
   * closes its links.
   */
  removeNode(node: ClusterNode): void {
    this.slots.unregister(node);
    this.nodes.delete(node.id);
    this.replacedBy.delete(node.id);
    this.postponedDemotions.delete(node.id);
    for (const { record } of this.shards.values()) {
      const ids = [record.master, ...record.list.map(({ id }) => id)];
      if (ids.includes(node.id) && !ids.some((id) => this.nodes.has(id))) this.shards.delete(record.shardId);
    }
    this.expectedPeers.delete(node.id);
    this.expectedPeers.delete(addressKey(node));
    for (const other of this.nodes.values()) {
      other.reports?.delete(node.id);
      other.pendingNews?.delete(node.id);
    }
    for (const [slot, id] of this.slots.migrating) if (id === node.id) this.slots.migrating.delete(slot);
    for (const [slot, id] of this.slots.importing) if (id === node.id) this.slots.importing.delete(slot);
  }

  renameNode(node: ClusterNode, id: NodeId): void {
    this.nodes.delete(node.id);
    node.id = intern(id);
    node.defaultShardId = undefined;
    this.nodes.set(node.id, node);
  }

  /**
   * Returns true if this node must leave one of its own slots out of its claim. This happens while a
   * migration target may be taking the slot. For example, the target has reserved epoch 7, and this node's
   * configEpoch has meanwhile risen to 8. If this node still claimed the slot, its claim would wrongly beat
   * the target's claim.
   */
  isUnclaimed(slot: number): boolean {
    return this.slots.leaving.has(slot) && this.myself.configEpoch >= this.transferEpoch;
  }

  /** Returns the master that has this node's slots after a failover. A replaced master appears as one without slots until it returns. */
  successorOf(node: ClusterNode): ClusterNode | undefined {
    if (node.slotCount > 0) return undefined;
    const shardId = this.shardIdOf(node);
    return this.peers().find((peer) => peer.slotCount > 0 && this.shardIdOf(peer) === shardId);
  }

  /** Returns the master of a replica, if it is known. */
  masterOf(node: ClusterNode): ClusterNode | undefined {
    return node.masterId === null ? undefined : this.nodes.get(node.masterId);
  }

  /** Returns the master of the node's shard: the node itself, or the master that it replicates. */
  shardMasterOf(node: ClusterNode): ClusterNode | undefined {
    return isMaster(node) ? node : this.masterOf(node);
  }

  /**
   * Returns the ID of the node's shard. By default, it is the reversed node id of the shard's first master, so
   * that the replicas of a master that announces no shard ID agree too.
   */
  shardIdOf(node: ClusterNode): string {
    const master = this.shardMasterOf(node) ?? node;
    return master.shardId ?? (master.defaultShardId ??= intern(defaultShardId(master.id)));
  }

  areInOneShard(a: ClusterNode, b: ClusterNode): boolean {
    return this.shardIdOf(a) === this.shardIdOf(b);
  }

  /**
   * Returns true if the node is a replica in this node's shard: it replicates this node or this node's
   * master.
   */
  isReplicaInShard({ masterId }: ClusterNode): boolean {
    return masterId !== null && masterId === (this.myself.masterId ?? this.myself.id);
  }

  /** Makes this master the first node of a new shard, which has no record. */
  leaveShardId(): void {
    this.myself.shardId = this.randomId();
    this.campaign = this.term = undefined;
    if (this.status.kind !== "yielding") this.status = SERVING;
  }

  /**
   * Returns the replicas sorted by id. The order is the same on every node, because clients compare the
   * replies of several nodes.
   */
  replicasOf(master: ClusterNode): ClusterNode[] {
    const replicas: ClusterNode[] = [];
    for (const node of this.nodes.values()) {
      if (isReplica(node) && node.masterId === master.id) replicas.push(node);
    }
    return replicas.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  }

  /**
   * Makes a node a master.
   * @returns false if it was already a master
   */
  setMasterRole(node: ClusterNode): boolean {
    if (isMaster(node)) return false;
    node.votedAtMs = 0; // the recorded vote was about an earlier period in which the node was a master
    node.votedFor = undefined;
    if (node.masterId !== null) node.shardId = this.shardIdOf(node);
    if (node !== this.myself && node.masterId !== null) addFlags(node, FLAG_MIGRATE_TO);
    node.masterId = null;
    dropFlags(node, FLAG_REPLICA);
    addFlags(node, FLAG_MASTER);
    return true;
  }

  /** Makes a node the replica of `masterId`, and unassigns its slots. */
  setReplicaRole(node: ClusterNode, masterId: NodeId): void {
    const master = this.nodes.get(masterId);
    // A master that still appears as a replica was promoted without this node's knowledge. Its shard is the same.
    if (master !== undefined && master.masterId !== null) master.shardId = this.shardIdOf(master);
    if (isMaster(node)) this.slots.clear(node);
    dropFlags(node, FLAG_MASTER | FLAG_MIGRATE_TO);
    addFlags(node, FLAG_REPLICA);
    node.masterId = intern(masterId);
    if (master !== undefined) addFlags(master, FLAG_MIGRATE_TO);
    // If this node is migrating slots to `node`, make the new master of `node` the target. ASK redirections
    // then still lead to the keys that have already moved. If the new master is this node, end the migration.
    const { migrating } = this.slots;
    for (const [slot, id] of migrating) {
      if (id !== node.id || master === undefined) continue;
      if (master === this.myself) migrating.delete(slot);
      else migrating.set(slot, masterId);
    }
  }

  /**
   * Blacklists a node, and makes the next heartbeat to every peer list the forgotten nodes. Otherwise any
   * peer's gossip could add the node again.
   */
  forget(id: NodeId, nowMs: number, forMs = BLACKLIST_MS): void {
    for (const [other, untilMs] of this.blacklist) if (untilMs < nowMs) this.blacklist.delete(other);
    this.blacklist.set(id, nowMs + forMs);
    for (const node of this.peers()) node.needsForgottenList = true;
  }

  /** Returns the blacklisted nodes with their remaining time. */
  forgotten(nowMs: number): readonly Forgotten[] {
    const forgotten: Forgotten[] = [];
    for (const [id, untilMs] of this.blacklist)
      if (untilMs > nowMs) forgotten.push({ id, forSec: Math.floor((untilMs - nowMs) / 1000) });
    return forgotten;
  }

  isBlacklisted(id: NodeId, nowMs: number): boolean {
    const untilMs = this.blacklist.get(id);
    if (untilMs === undefined) return false;
    if (untilMs > nowMs) return true;
    this.blacklist.delete(id);
    return false;
  }

  /** Returns all nodes except this node and nodes in handshake. */
  peers(): readonly ClusterNode[] {
    return this.nodes.peers;
  }

  get peerCount(): number {
    return this.nodes.size - 1 - this.handshakeCount;
  }

  get handshakeCount(): number {
    let count = 0;
    for (const node of this.nodes.values()) if (isInHandshake(node)) count++;
    return count;
  }

  /** True if the limit on known nodes has not been reached. */
  get canAddNode(): boolean {
    return this.nodes.size < MAX_NODES;
  }

  handshakeInProgress(ip: string, busPort: number): ClusterNode | undefined {
    for (const node of this.nodes.values()) {
      if (isInHandshake(node) && node.ip === ip && node.busPort === busPort) return node;
    }
    return undefined;
  }

  /** Records that the outbound link to a node is gone. */
  unlink(node: ClusterNode): void {
    node.link = undefined;
    node.linkUp = false;
    this.peersDueAtMs = 0;
  }

  /**
   * Marks a node NOADDR, because a different node replies at its address. A node with a hostname keeps its bus
   * port, at which the addresses of that name are probed.
   */
  clearAddress(node: ClusterNode): void {
    addFlags(node, FLAG_NOADDR);
    node.ip = "";
    node.port = 0;
    node.otherPort = 0;
    if (node.hostname === "") node.busPort = 0;
  }

  endHandshake(node: ClusterNode, id: NodeId, role: number): void {
    dropFlags(node, FLAG_HANDSHAKE);
    this.renameNode(node, id);
    addFlags(node, role);
  }

  randomId(): NodeId {
    return randomId(this.random);
  }

  /** Applies new options, including the address and flags that this node announces. */
  configure(options: ClusterOptions): void {
    const { myself } = this;
    if (options.announceIp !== "") myself.ip = options.announceIp;
    else if (this.options.announceIp !== "") myself.ip = inboundLocalIp(this.links.values());
    this.options = options;
    this.peersDueAtMs = 0;
    myself.port = options.announcePort || options.port;
    myself.otherPort = options.announceOtherPort || options.otherPort;
    myself.busPort = options.announceBusPort || options.busPort;
    myself.hostname = options.hostname;
    myself.clientAttributes = options.clientAttributes;
    myself.settingsVersion = options.settingsVersion;
    if (options.noFailover) addFlags(myself, FLAG_NOFAILOVER);
    else dropFlags(myself, FLAG_NOFAILOVER);
  }
}

/**
 * Returns the local IP address that peers have connected to. If there is none, returns "" and the next PING
 * supplies it.
 */
function inboundLocalIp(links: Iterable<Link>): string {
  for (const link of links) if (link.inbound && link.localIp !== "") return link.localIp;
  return "";
}

export function randomId(random: Random): NodeId {
  let id = "";
  for (let i = 0; i < 40; i++) id += Math.floor(random() * 16).toString(16);
  return id;
}

/**
 * Returns true if the node is a redis-server: it has opened its own connection to this node, and has not
 * offered slotmesh's compact packet format on that connection.
 */
export const isRedisServer = ({ links }: ClusterState, { link, inbound }: ClusterNode): boolean =>
  inbound !== undefined && inbound !== link && links.get(inbound)?.isShareable !== true;

/**
 * Master: returns true if writes are paused and the replica may take over at the current offset. Returns
 * false while an atomic slot migration is handing over some of this master's slots (see
 * requests/ownership-transfer.ts). Otherwise the promoted replica and the migration's target could both
 * claim those slots.
 */
export function isOffsetFinal({ replication, slots, status }: Readonly<ClusterState>): boolean {
  return (
    status.kind === "yielding" && status.isListed && replication.writesPaused && slots.leaving.size === 0
  );
}

/** Returns true during a manual failover, on its master and on its replica. */
export const isFailingOver = ({ manual, status }: Readonly<ClusterState>): boolean =>
  manual.phase !== "idle" || status.kind === "yielding";

/** The ID of a shard whose first master has this ID. */
export const defaultShardId = (id: NodeId): string => id.split("").toReversed().join("");

/** Returns the greatest epoch that this node knows of. */
export function greatestEpoch({ currentEpoch, nodes }: Readonly<ClusterState>): number {
  let greatest = currentEpoch;
  for (const node of nodes.values()) greatest = Math.max(greatest, node.configEpoch);
  return greatest;
}
