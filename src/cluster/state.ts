// Everything a node knows of its cluster, and the few ways it changes. Decisions are made elsewhere; here the parts
// are kept consistent with each other.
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
  type NodeId,
} from "./bus/message.ts";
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
import type { Holdings } from "./failover/heirs/recovery.ts";
import { NodeMap } from "./node-map.ts";
import type { Reservation } from "./requests/reservations.ts";
import type { ClusterOptions, Random } from "./options.ts";
import type { Told, Wanted } from "./bus/publications.ts";
import { SlotTable } from "./slot-table.ts";
import type { ShardChange } from "./failover/successor.ts";

/** How long a node stays forgotten: gossip about it is ignored meanwhile. */
export const BLACKLIST_MS = 60_000;

/** No more nodes are known at a time, however many a peer speaks of: the largest clusters have a quarter of that. */
const MOST_NODES = 4096;

/** A connection of the bus, outbound or inbound. */
export interface Link {
  readonly id: LinkId;
  readonly inbound: boolean;
  /** Whom it leads to; an inbound one belongs to nobody until a known node spoke on it. */
  node: ClusterNode | undefined;
  readonly createdAtMs: number;
  /** When a message last came in on it; of a node we know, any bytes. */
  heardAtMs: number;
  /** Packets received on it. */
  receivedCount?: number;
  readonly remoteIp: string;
  /** Our own address on it. */
  readonly localIp: string;
  /** A newcomer at its other end was told of many nodes. */
  isWelcomed?: true;
  /** Who spoke on an inbound one before we knew that node. */
  stranger?: NodeId;
  /** Both ends are nodes of ours: each may speak on it as if it had made it. */
  isShareable?: true;
  /** What the other end wants of our publications, and what it knows of what we want (see publications.ts). */
  wanted?: Wanted;
  told?: Told;
}

/** What this node replicates and who replicates it, as the replication side last said. */
export interface ReplicationFacts {
  /** Bytes of the stream produced or processed. */
  readonly offset: number;
  /** A replica's link to its master is up. */
  readonly masterLinkUp: boolean;
  /** When that link was last alive; 0 = never. */
  readonly masterLastSeenAtMs: number;
  /** Writes are held as `pauseWrites` asked, so `offset` is final. */
  readonly writesPaused: boolean;
  /** A replica: a full copy is on its way into memory, in place of what it had. */
  readonly isLoadingCopy?: true;
  /** A replica: its master acknowledges writes once replicas have them. */
  readonly acked?: AckedWrites;
}

export const NOTHING_REPLICATED: ReplicationFacts = {
  offset: 0,
  masterLinkUp: false,
  masterLastSeenAtMs: 0,
  writesPaused: false,
};

/** What a replica's stream says of the writes that were acknowledged (replication/holders.ts). */
export interface AckedWrites {
  /** The history that offsets count in. */
  readonly replId: string;
  /** The configEpoch of the master that said it. */
  readonly epoch: number;
  /** How many of the holders have each. */
  readonly copies: number;
  readonly holders: readonly NodeId[];
  /** This replica is one, and has all it may have been counted for. */
  readonly isHolder: boolean;
  /** It acknowledges nothing any more, as `withholdAcks` asked. */
  readonly isWithheld: boolean;
}

/** A replica acknowledges nothing, since siblings may be taking their master's place. */
export interface Withholding {
  /** Who asked, and the question that was not answered yet. Never changed in place: a step may be undone (picture.ts). */
  readonly candidates: ReadonlyMap<NodeId, string | undefined>;
  /** When they are asked next how their elections ended, and whether they have been. */
  readonly inquireAtMs: number;
  readonly isOverdue: boolean;
}

/** A replica's try to take its failed master's place. */
export type Election =
  /** With the reason, if there is one, why the last look found none to be begun. */
  | { readonly phase: "idle"; readonly reason?: string }
  /** Waiting for better-placed replicas to go first. */
  | {
      readonly phase: "delayed";
      readonly sinceMs: number;
      /** Other failed masters, whose replicas go first. */
      readonly mastersAhead: number;
    }
  | {
      readonly phase: "voting";
      readonly epoch: number;
      readonly votes: Set<NodeId>;
      /** Their votes in this epoch went to others. */
      readonly denials: Set<NodeId>;
      readonly endAtMs: number;
      readonly askedAtMs: number;
      /** When votes are asked for in a fresh epoch; Infinity = this one can still be won. */
      readonly againAtMs: number;
    }
  /** The last try failed; the next may begin after a pause. */
  | { readonly phase: "resting"; readonly untilMs: number };

/** A failover asked for by CLUSTER FAILOVER, as each side sees it. */
export type ManualFailover =
  | { readonly phase: "idle" }
  /** Master: writes are held, this replica takes over. */
  | { readonly phase: "yielding"; readonly replica: NodeId; readonly endAtMs: number }
  /** Replica: waits for the offset at which the master stands still. */
  | { readonly phase: "waiting"; readonly endAtMs: number; readonly askedAtMs: number }
  /** Replica: waits until its own data reaches that offset. */
  | { readonly phase: "catchingUp"; readonly offset: number; readonly endAtMs: number }
  /** Replica: may ask for votes. */
  | {
      readonly phase: "ready";
      readonly endAtMs: number;
      /** All that there is of the master's data is here. */
      readonly hasAll: boolean;
      /** Those that were not started anew, as a master that was has found them (failover/heirs/recovery.ts). */
      readonly holders?: readonly NodeId[] | undefined;
    };

export type MessageCounts = Map<BodyType, number>;

export class ClusterState {
  readonly nodes = new NodeMap();
  readonly slots = new SlotTable();
  readonly links = new Map<LinkId, Link>();
  readonly blacklist = new Map<NodeId, number>();
  /** Unknown peers whose PING restarts a handshake: the ids of MEET senders, and the `addressKey`s of our own expired MEETs. */
  readonly expectedPeers = new Set<string>();
  /** Nodes whose failure we have seen the quorum for, and when we are to broadcast it (see gossip/fail-broadcast.ts). */
  readonly delayedFails = new Map<NodeId, number>();
  /** Who has answered us last, oldest first (see gossip/heartbeats.ts). */
  readonly lastAnswered: NodeId[] = [];
  /**
   * Ticks have nothing to do for other nodes before this moment (see tick.ts). Whoever adds a node, takes its link, gives it news or
   * changes the timeout sets it to 0.
   */
  peersDueAtMs = 0;
  /** Masters with slots that have no working replica, and since when we see that (see replica-migration.ts). */
  orphanedAtMs = new Map<NodeId, number>();
  readonly sent: MessageCounts = new Map();
  readonly received: MessageCounts = new Map();
  malformed = 0;
  /** Why nodes.conf could not be saved the last time; undefined = it could. No promise is made meanwhile. */
  saveFault: string | undefined;
  currentEpoch = 0;
  lastVoteEpoch = 0;
  /** cluster_state: false = fail. */
  ok = false;
  /** This node reaches a majority of the masters and has for a while: what it holds is not out of date. */
  current = false;
  /** Masters that own at least one slot. */
  size = 0;
  /** A node alone that serves every key (see solo.ts). */
  solo = false;
  /**
   * The data set is on its way into memory. The node answers its peers, votes, and takes no notice of roles and slots, which
   * it could not act on: they are told again.
   */
  isLoading = false;
  /** When this process last went on after it had stood still for longer than the others wait. */
  wokeAtMs = -Infinity;
  /** Slots that hold keys wait to be settled, since this moment (see solo.ts). */
  unsettledSinceMs: number | undefined;
  /** Slots we claimed because they held keys when we came into the cluster, and until when that is respected. */
  readonly claimedForKeys = new Map<number, number>();
  /** Masters that follow one of their own replicas now, and whom: it has replaced them. */
  readonly heirs = new Map<NodeId, NodeId>();
  /** Slots others took from us that held keys, and for how many ticks more those are kept (see lost-slots.ts). */
  readonly lostSlots = new Map<number, number>();
  /** We were replaced, and for so many ticks more what others claim of ours is taken for newer than what we have. */
  replacedTicks = 0;
  /** Set while the shard's master is being replaced, as far as this node knows (see failover/successor.ts). */
  shardChange: ShardChange | undefined;
  /** Epochs for slots that this node takes whole, or takes back. */
  readonly reservations = new Map<number, Reservation>();
  /** The least epoch set aside for a node that takes slots of ours whole (see requests/handover.ts). */
  epochSetAside = Infinity;
  /** Subscriptions of clients here, as they are numbered: the last, and the last that all who publish know of. */
  lastSubscription = 0;
  knownSubscription = 0;
  /** Ticks until the last answer about subscriptions ends; 0 = no link has one (see bus/publications.ts). */
  answerTicksLeft = 0;
  election: Election = { phase: "idle" };
  manual: ManualFailover = { phase: "idle" };
  /** What siblings have of our master's stream, and when they were asked last; 0 = they were not (see heirs/standing.ts). */
  readonly standings: Holdings = new Map();
  askedSiblingsAtMs = 0;
  /** Answers to what was asked before that count no more. */
  standingsSinceMs = 0;
  withholding: Withholding | undefined;
  /** A master that was started anew hears its replicas before it serves (see heirs/recovery.ts). */
  recovery: Holdings | undefined;
  replication = NOTHING_REPLICATED;
  myself: ClusterNode;

  constructor(
    myId: NodeId,
    public options: ClusterOptions,
    readonly random: Random,
    nowMs: number,
  ) {
    this.myself = this.addNode(myId, FLAG_MYSELF | FLAG_MASTER, nowMs);
  }

  addNode(id: NodeId, flags: number, nowMs: number): ClusterNode {
    const node = createNode(id, this.slots.takeOrdinal(), flags, nowMs);
    this.slots.enroll(node);
    this.nodes.set(node.id, node);
    this.peersDueAtMs = 0;
    return node;
  }

  /** Forgets a node: its slots, its reports, its links' owner. The caller closes the links. */
  removeNode(node: ClusterNode): void {
    this.slots.dismiss(node);
    this.nodes.delete(node.id);
    this.heirs.delete(node.id);
    this.expectedPeers.delete(node.id);
    this.expectedPeers.delete(addressKey(node));
    for (const other of this.nodes.values()) {
      other.reports?.delete(node.id);
      other.untold?.delete(node.id);
    }
    for (const [slot, id] of this.slots.migrating) if (id === node.id) this.slots.migrating.delete(slot);
    for (const [slot, id] of this.slots.importing) if (id === node.id) this.slots.importing.delete(slot);
  }

  renameNode(node: ClusterNode, id: NodeId): void {
    this.nodes.delete(node.id);
    node.id = intern(id);
    this.nodes.set(node.id, node);
  }

  /**
   * Whether we leave it to another node to claim this slot of ours. It may be taking it with the epoch that was set aside,
   * which ours has reached meanwhile: its claim would lose to ours.
   */
  isUnclaimed(slot: number): boolean {
    return this.slots.leaving.has(slot) && this.myself.configEpoch >= this.epochSetAside;
  }

  /** The master of a replica, as far as it is known. */
  masterOf(node: ClusterNode): ClusterNode | undefined {
    return node.masterId === null ? undefined : this.nodes.get(node.masterId);
  }

  /** The master whose slots a node speaks for: itself, or the one it follows. */
  mastersSeat(node: ClusterNode): ClusterNode | undefined {
    return isMaster(node) ? node : this.masterOf(node);
  }

  /** Whether a replica has the same master as we have, or us: what it holds is what we hold. */
  isOfOurShard({ masterId }: ClusterNode): boolean {
    return masterId !== null && masterId === (this.myself.masterId ?? this.myself.id);
  }

  /** Whether a replica may still take our place, or, once we have replaced a master, that one's. */
  mayInherit(node: ClusterNode): boolean {
    if (!isReplica(node)) return false;
    const master = this.masterOf(node);
    return master === undefined || master === this.myself || master.slotCount === 0;
  }

  /** In an order that all nodes share: clients compare what several tell them. */
  replicasOf(master: ClusterNode): ClusterNode[] {
    const replicas: ClusterNode[] = [];
    for (const node of this.nodes.values()) {
      if (isReplica(node) && node.masterId === master.id) replicas.push(node);
    }
    return replicas.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  }

  /** Makes a node a master. @returns false when it was one */
  turnIntoMaster(node: ClusterNode): boolean {
    if (isMaster(node)) return false;
    node.votedAtMs = 0; // that was about slots it had before
    node.votedFor = undefined;
    if (node !== this.myself && node.masterId !== null) addFlags(node, FLAG_MIGRATE_TO);
    node.masterId = null;
    dropFlags(node, FLAG_REPLICA);
    addFlags(node, FLAG_MASTER);
    return true;
  }

  /** Makes a node the replica of another, dropping slots it held. */
  turnIntoReplica(node: ClusterNode, masterId: NodeId): void {
    if (isMaster(node)) this.slots.clear(node);
    dropFlags(node, FLAG_MASTER | FLAG_MIGRATE_TO);
    addFlags(node, FLAG_REPLICA);
    node.masterId = intern(masterId);
    const master = this.nodes.get(masterId);
    if (master !== undefined) addFlags(master, FLAG_MIGRATE_TO);
    // Slots we hand over to it go to whoever took its place, and so do clients of the keys that are there already.
    const { migrating } = this.slots;
    for (const [slot, id] of migrating) {
      if (id !== node.id || master === undefined) continue;
      if (master === this.myself) migrating.delete(slot);
      else migrating.set(slot, masterId);
    }
  }

  /** All peers are to hear of it: any of them would bring the node back. */
  forget(id: NodeId, nowMs: number, forMs = BLACKLIST_MS): void {
    this.blacklist.set(id, nowMs + forMs);
    for (const node of this.peers()) node.isToForget = true;
  }

  /** Who is forgotten at this moment, and for how long. */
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

  /** Nodes with an identity of their own, this one left out. */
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

  /** Whether another node may be known. */
  get hasRoom(): boolean {
    return this.nodes.size < MOST_NODES;
  }

  handshakeInProgress(ip: string, busPort: number): boolean {
    for (const node of this.nodes.values()) {
      if (isInHandshake(node) && node.ip === ip && node.busPort === busPort) return true;
    }
    return false;
  }

  /** Our link to a node is gone. */
  unlink(node: ClusterNode): void {
    node.link = undefined;
    node.linkUp = false;
    this.peersDueAtMs = 0;
  }

  /** Somebody else answers where this node was. */
  loseAddress(node: ClusterNode): void {
    addFlags(node, FLAG_NOADDR);
    node.ip = "";
    node.port = 0;
    node.otherPort = 0;
    node.busPort = 0;
  }

  endHandshake(node: ClusterNode, id: NodeId, role: number): void {
    dropFlags(node, FLAG_HANDSHAKE);
    this.renameNode(node, id);
    addFlags(node, role);
  }

  randomId(): NodeId {
    return randomId(this.random);
  }

  /** Takes the configuration over into what others see of us. */
  configure(options: ClusterOptions): void {
    const { myself } = this;
    if (options.announceIp !== "") myself.ip = options.announceIp;
    else if (this.options.announceIp !== "") myself.ip = reachedAt(this.links.values());
    this.options = options;
    this.peersDueAtMs = 0;
    myself.port = options.announcePort || options.port;
    myself.otherPort = options.announceOtherPort || options.otherPort;
    myself.busPort = options.announceBusPort || options.busPort;
    myself.hostname = options.hostname;
    if (options.noFailover) addFlags(myself, FLAG_NOFAILOVER);
    else dropFlags(myself, FLAG_NOFAILOVER);
  }
}

/** The address peers have reached us at; empty = the next PING will tell. */
function reachedAt(links: Iterable<Link>): string {
  for (const link of links) if (link.inbound && link.localIp !== "") return link.localIp;
  return "";
}

export function randomId(random: Random): NodeId {
  let id = "";
  for (let i = 0; i < 40; i++) id += Math.floor(random() * 16).toString(16);
  return id;
}

/** A redis-server: it has a connection of its own to us, on which it has offered no more than Redis's protocol. */
export const isForeign = ({ links }: ClusterState, { link, inbound }: ClusterNode): boolean =>
  inbound !== undefined && inbound !== link && links.get(inbound)?.isShareable !== true;
