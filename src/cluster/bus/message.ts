// Types of the messages that nodes exchange on the cluster bus, independent of any encoding. The cluster's
// protocol logic (the state machine, ../machine.ts) uses only these types. The codecs in this folder convert
// them to and from bytes. One message object may be passed to several receivers, so it must not be modified.
//
// A "heartbeat" is a PING, PONG or MEET message. Its "gossip" section describes some of the other nodes that
// the sender knows.
import type { SlotBitmap } from "../../base/slot-bitmap.ts";
import type { Interest, SubscriptionKey } from "./interest.ts";

/** 40 lower-case hex digits. */
export type NodeId = string;

/**
 * Identifies a link, which is one cluster bus connection. A link that this node opened has a positive id,
 * assigned by the state machine. A link that a peer opened has a negative id, assigned by bus.ts.
 */
export type LinkId = number;

// Node flags, with the values used on the wire.
export const FLAG_MASTER = 1;
export const FLAG_REPLICA = 2;
export const FLAG_PFAIL = 4;
export const FLAG_FAIL = 8;
export const FLAG_MYSELF = 16;
/** The node is known only by its address and has a placeholder id. Its first PONG supplies the real id. */
export const FLAG_HANDSHAKE = 32;
/**
 * The node's address is unknown, because a node with a different id replied at the last known address.
 * Cleared when a new address is learned.
 */
export const FLAG_NOADDR = 64;
/**
 * The flagged node may not know the local node yet. The local node therefore starts each new link to it with
 * MEET instead of PING.
 */
export const FLAG_MEET = 128;
/**
 * Marks a master that has, or once had, replicas. If such a master has no working replica left, a spare
 * replica of another master may switch to it (replica migration).
 */
export const FLAG_MIGRATE_TO = 256;
export const FLAG_NOFAILOVER = 512;
/**
 * Valkey 8 and later set this flag to accept Pub/Sub messages with a short header. slotmesh never sets the
 * flag, and so always receives full headers.
 */
export const FLAG_LIGHT_HEADER = 2048;

/**
 * The sender's state, included in every message. If the sender is a replica, `slots` and `configEpoch` are
 * those of its master.
 */
export interface Header {
  readonly sender: NodeId;
  readonly master: NodeId | null;
  readonly slots: SlotBitmap;
  readonly currentEpoch: number;
  readonly configEpoch: number;
  /** Replication offset in bytes. */
  readonly offset: number;
  /** Announced IP address; empty = use the packet's source address. */
  readonly ip: string;
  readonly port: number;
  /**
   * The node's second client port: the TLS port if `port` is plaintext, or the plaintext port if `port` is
   * TLS. 0 = none.
   */
  readonly otherPort: number;
  readonly busPort: number;
  readonly flags: number;
  readonly clusterOk: boolean;
  /**
   * True if the sender is a master that has paused writes for a manual failover. `offset` then no longer
   * grows, and the replica can catch up with it.
   */
  readonly paused: boolean;
  /**
   * Set in the vote request of a manual failover. Asks the masters to vote for the sender although its master
   * has not failed.
   */
  readonly forceAck: boolean;
}

export interface GossipEntry {
  readonly id: NodeId;
  readonly pingSentAtSec: number;
  readonly pongReceivedAtSec: number;
  readonly ip: string;
  readonly port: number;
  readonly otherPort: number;
  readonly busPort: number;
  readonly flags: number;
}

/**
 * A node that was removed by CLUSTER FORGET. For the next `forSec` seconds, gossip about the node must not
 * add it again.
 */
export interface Forgotten {
  readonly id: NodeId;
  readonly forSec: number;
}

/** What a node announces for clients only: `availability-zone` and the `cluster-announce-client-*` directives. */
export interface ClientAttributes {
  readonly availabilityZone?: string;
  readonly clientIpv4?: string;
  readonly clientIpv6?: string;
  readonly clientPort?: number;
  readonly clientTlsPort?: number;
}

/** Whether a node's search indexes can answer for all of its keys. */
export type IndexBuildState = "built" | "building";

/** The extensions that only some peers are sent (see ../gossip/attributes.ts). */
export interface Attributes extends ClientAttributes {
  readonly shardId?: string;
  /** Identifies the users and settings that the sender has (server/settings/sync.ts). It reveals none of them. */
  readonly settingsVersion?: string;
  /** Sent by a replica that has search indexes. Elections prefer a replica whose indexes are built. */
  readonly indexes?: IndexBuildState;
  /** See base/protocol-level.ts. */
  readonly protocolLevel?: number;
}

/**
 * Optional fields that follow a heartbeat's gossip section. If `hostname` is absent, the sender has no
 * hostname.
 */
export interface Extensions {
  readonly hostname?: string;
  readonly attributes?: Attributes;
  /** Nodes removed by CLUSTER FORGET. Supported since Redis 7.2; older versions skip this extension. */
  readonly forgotten?: readonly Forgotten[];
  /**
   * True if the sender can read compact frames on this link. Compact frames are a smaller encoding of these
   * messages, which only slotmesh nodes support (see compact/frame.ts).
   */
  readonly readsCompact?: true;
}

/**
 * Messages with which a slotmesh node learns which Pub/Sub channels a peer's clients have subscribed to. The
 * node then forwards only matching messages to that peer (see pubsub.ts). An `Interest` is a summary of one
 * node's subscriptions.
 */
export type InterestBody =
  /**
   * Asks the peer for its summary. `askedAtMs` is the time of the request on the requester's clock. The
   * `interestReply` repeats that value.
   */
  | { readonly type: "interestRequest"; readonly askedAtMs: number }
  | { readonly type: "interestReply"; readonly askedAtMs: number; readonly interest: Interest }
  /**
   * Reports a subscription that was made after the sender's last `interestReply`. The receiver adds `key` to
   * its copy of the summary. It then replies with an `interestAck` that repeats `number`, the subscription's
   * sequence number.
   */
  | { readonly type: "interestAdded"; readonly number: number; readonly key: SubscriptionKey }
  | { readonly type: "interestAck"; readonly number: number };

export type Body =
  | InterestBody
  | {
      readonly type: "ping" | "pong" | "meet";
      readonly gossip: readonly GossipEntry[];
      readonly extensions: Extensions;
    }
  | { readonly type: "fail"; readonly node: NodeId }
  | { readonly type: "publish" | "publishShard"; readonly channel: Uint8Array; readonly payload: Uint8Array }
  | { readonly type: "authRequest" | "authAck" | "mfStart" }
  | {
      readonly type: "update";
      readonly node: NodeId;
      readonly configEpoch: number;
      readonly slots: SlotBitmap;
    }
  | {
      readonly type: "module";
      readonly moduleId: Uint8Array;
      readonly kind: number;
      readonly payload: Uint8Array;
    }
  /**
   * A message of a type that this version does not know. The receiver takes it as a sign that the link is
   * alive, and ignores its contents.
   */
  | { readonly type: "unknown"; readonly code: number };

export type BodyType = Body["type"];

export interface BusMessage {
  readonly header: Header;
  readonly body: Body;
}
