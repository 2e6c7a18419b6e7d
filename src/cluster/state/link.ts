// The state of one cluster bus connection. ../links.ts opens and replaces links.
import type { Interest } from "../bus/interest.ts";
import type { Header, LinkId, NodeId } from "../bus/message.ts";
import type { BusAddress, ClusterNode } from "../node.ts";
import type { StreamPosition } from "./handovers.ts";

/** Publisher's state for one link: the last request and the peer's subscription summary. */
export interface PeerInterest {
  askedAtMs: number;
  /** Bytes published since the last request. */
  bytes: number;
  answer: { readonly interest: Interest; readonly askedAtMs: number } | undefined;
}

/** Subscriber's state for one link: the summary that the peer is filtering by. */
export interface AdvertisedInterest {
  readonly interest: Interest;
  ticksLeft: number;
  /**
   * Local subscriptions are numbered in sequence. `addedNumber` is the last subscription sent to the peer in
   * an `interestAdded`. `ackedNumber` is the last subscription that the peer acknowledged.
   */
  addedNumber: number;
  ackedNumber: number;
}

/** A candidate address of a known node, which is being verified (see ../gossip/probes.ts). */
export interface Probe extends BusAddress {
  readonly nodeId: NodeId;
  /** True if the address comes from the reply to another probe. */
  readonly isReported: boolean;
}

/** The schedule for resolving a hostname (see ../gossip/hostnames.ts). */
export interface Lookup {
  /** Delay between the end of the last lookup and the next one. */
  readonly retryMs: number;
  /** When the next lookup may start; Infinity while one is running. */
  readonly dueAtMs: number;
}

/** A cluster bus connection, outbound or inbound. */
export interface Link {
  readonly id: LinkId;
  readonly inbound: boolean;
  /** See `sendRecordOnNewLink` in ../failover/in-sync/records.ts. */
  isRecordSent?: boolean;
  /**
   * The node at the other end. Undefined for a probe, and for an inbound link until a known node sends a packet
   * on it.
   */
  node: ClusterNode | undefined;
  readonly probe?: Probe;
  /** The reply that has verified the probe's address. */
  probeReply?: { readonly header: Header; readonly atMs: number };
  readonly createdAtMs: number;
  /** When the last message arrived. Once `node` is set, any received bytes count. */
  lastReceivedAtMs: number;
  receivedCount?: number;
  readonly remoteIp: string;
  /** This node's IP address on the link. */
  readonly localIp: string;
  /**
   * True once this link has carried the long list of known nodes that a newly joined peer receives (see
   * ../gossip/heartbeats.ts).
   */
  isWelcomed?: true;
  /** Inbound link: the id of a sender that was unknown when its packet arrived. */
  unknownSenderId?: NodeId;
  /**
   * True if the peer has offered slotmesh's compact packet format, which shows that it is a slotmesh node. The
   * two nodes can then share this one connection for both directions, instead of opening one each.
   */
  isShareable?: true;
  /**
   * The peer's Pub/Sub subscriptions, and the subscriptions that this node has advertised to the peer (see
   * ../bus/pubsub.ts).
   */
  peerInterest?: PeerInterest;
  advertised?: AdvertisedInterest;
  /** Set while the peer numbers this node's Pub/Sub messages, so that none may be skipped (see ../handover.ts). */
  forwardsAllUntilMs?: number | undefined;
  /** The peer's last Pub/Sub message, while the peer forwards all of them. */
  position?: StreamPosition | undefined;
}
