// One node of the cluster as this one sees it, itself included.
import {
  FLAG_FAIL,
  FLAG_HANDSHAKE,
  FLAG_MASTER,
  FLAG_NOADDR,
  FLAG_NOFAILOVER,
  FLAG_PFAIL,
  FLAG_REPLICA,
  type GossipEntry,
  type LinkId,
  type NodeId,
  type SlotBitmap,
} from "./bus/message.ts";
import { intern } from "./interning.ts";
import { emptyBitmap } from "./bus/slot-bitmap.ts";

/** The replica of a failed master that a voter stays with for a while. */
export interface Favourite {
  readonly id: NodeId;
  /** When it had our vote for the first time. */
  readonly sinceMs: number;
  /** The first of its siblings that were refused for its sake, and go before it. */
  readonly rival?: NodeId;
}

export interface ClusterNode {
  /** Random while in handshake. */
  id: NodeId;
  /** Small number that stands for the node in the slot table; never 0. */
  readonly ordinal: number;
  flags: number;
  ip: string;
  port: number;
  otherPort: number;
  busPort: number;
  hostname: string;
  /** Whom a replica says it follows; that node may be unknown to us yet. */
  masterId: NodeId | null;
  configEpoch: number;
  /** Slots it owns, kept by SlotTable alone. */
  slots: SlotBitmap;
  /** Others hold the same bitmap, so it stays as it is: the node gets another with its next change. */
  areSlotsShared: boolean;
  slotCount: number;
  /** Another number for each set of slots it had: what is worked out from the set holds as long as this does. */
  slotsVersion: number;
  readonly createdAtMs: number;
  /** When we came to know it; 0 = before this process began. */
  knownSinceMs: number;
  /** When the PING that waits for its PONG was sent; 0 = none waits. A lost link does not reset it. */
  pingSentAtMs: number;
  pongReceivedAtMs: number;
  /** True from the end of our handshake until the node shows that it knows us too (see gossip/handshake.ts). */
  isJoinPending: boolean;
  /** When the handshake completed, or when MEET was last repeated. */
  metAtMs: number;
  /** Last bytes of any kind from it. */
  dataReceivedAtMs: number;
  /** When FAIL was set. */
  failedAtMs: number;
  /** When a replica of this master last asked for our vote, after it had failed. */
  heirAskedAtMs: number;
  /** When we last voted for a replica of this master. */
  votedAtMs: number;
  /** When a replica of this master was last refused because our own replica had our vote. */
  heirWaitsAtMs: number;
  /** Whom for. */
  votedFor: Favourite | undefined;
  /** Nodes that may be taking slots of this one, for we have voted for that (see requests/reservations.ts). */
  takers: readonly Taker[];
  /** The epoch it last said it has every acknowledged write in. */
  vouchedEpoch: number;
  replicationOffset: number;
  replicationOffsetAtMs: number;
  /** Masters that report it as failing, and when they last did. */
  reports: Map<NodeId, number> | undefined;
  /** Our link to it, being made or up. */
  link: LinkId | undefined;
  linkUp: boolean;
  linkCreatedAtMs: number;
  /** During a handshake: the oldest link, which stays open while `link` retries. */
  earlierLink: LinkId | undefined;
  /** Its link to us, once it spoke on it. */
  inbound: LinkId | undefined;
  /** Its next heartbeat tells it whom we have forgotten, for it may know them still. */
  isToForget: boolean;
  /** What gossip said of it last. */
  gossiped: GossipEntry | undefined;
  /** Nodes this one is to be told about as soon as its link is up (see gossip/heartbeats.ts). */
  untold: Set<NodeId> | undefined;
}

export interface Taker {
  readonly id: NodeId;
  /** Which it takes them with. */
  readonly epoch: number;
  readonly votedAtMs: number;
}

export interface NodeAddress {
  readonly ip: string;
  readonly port: number;
  readonly otherPort: number;
  readonly busPort: number;
}

const NO_SLOTS = emptyBitmap();
const NOBODY: readonly Taker[] = [];

/** A thousand nodes that know each other hold a million of these: what few of them need is made when it is needed. */
export function createNode(id: NodeId, ordinal: number, flags: number, nowMs: number): ClusterNode {
  return {
    // What each tick reads of every node comes first, and so lies side by side in memory.
    flags,
    link: undefined,
    linkUp: false,
    pingSentAtMs: 0,
    pongReceivedAtMs: 0,
    masterId: null,
    untold: undefined,
    isJoinPending: false,

    id: intern(id),
    ordinal,
    ip: "",
    port: 0,
    otherPort: 0,
    busPort: 0,
    hostname: "",
    configEpoch: 0,
    slots: NO_SLOTS,
    areSlotsShared: true,
    slotCount: 0,
    slotsVersion: 0,
    createdAtMs: nowMs,
    knownSinceMs: nowMs,
    metAtMs: 0,
    dataReceivedAtMs: 0,
    failedAtMs: 0,
    heirAskedAtMs: 0,
    votedAtMs: 0,
    heirWaitsAtMs: 0,
    votedFor: undefined,
    takers: NOBODY,
    vouchedEpoch: 0,
    replicationOffset: 0,
    replicationOffsetAtMs: 0,
    reports: undefined,
    linkCreatedAtMs: 0,
    earlierLink: undefined,
    inbound: undefined,
    isToForget: false,
    gossiped: undefined,
  };
}

export function setAddress(node: ClusterNode, address: NodeAddress): void {
  node.ip = intern(address.ip);
  node.port = address.port;
  node.otherPort = address.otherPort;
  node.busPort = address.busPort;
}

export const addressKey = ({ ip, busPort }: NodeAddress): string => `${ip}@${busPort}`;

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

export function addFlags(node: Flags, flags: number): void {
  node.flags |= flags;
}

export function dropFlags(node: Flags, flags: number): void {
  node.flags &= ~flags;
}
