// Cluster bus message types, independent of any encoding. The state machine uses only these types, and the
// codecs convert them to and from bytes. Messages are shared between receivers and must not be modified.
import type { Interest, SubscriptionKey } from "./interest.ts";

/** 40 lower-case hex digits. */
export type NodeId = string;

/**
 * Identifies a bus connection. Outbound ids are positive and assigned by the state machine. Inbound ids are
 * negative and assigned by the bus.
 */
export type LinkId = number;

/** A bit set over all slots: slot n is bit n & 7 of byte n >> 3; 2048 bytes. */
export type SlotBitmap = Uint8Array;

// Node flags, with the values used on the wire.
export const FLAG_MASTER = 1;
export const FLAG_REPLICA = 2;
export const FLAG_PFAIL = 4;
export const FLAG_FAIL = 8;
export const FLAG_MYSELF = 16;
/** The node is known by address only: its real id comes with its first PONG. */
export const FLAG_HANDSHAKE = 32;
/** A different node replies at this node's last known address. Cleared when a new address is learned. */
export const FLAG_NOADDR = 64;
/**
 * The node has not yet shown that it knows the local node, so each new link to it starts with MEET instead of
 * PING.
 */
export const FLAG_MEET = 128;
/**
 * Marks a master that has, or once had, replicas. Only such a master can be the target of replica migration.
 */
export const FLAG_MIGRATE_TO = 256;
export const FLAG_NOFAILOVER = 512;

/** The sender's state, included in every message. A replica sends its master's slots and configEpoch. */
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
  /** True if the master has paused writes for a manual failover, so `offset` is final. */
  readonly paused: boolean;
  /** True if voters should vote although the master has not failed (manual failover). */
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

/** A node removed by CLUSTER FORGET, with its remaining time on the blacklist. */
export interface Forgotten {
  readonly id: NodeId;
  readonly forSec: number;
}

/**
 * The extensions that follow a heartbeat's gossip section. An absent hostname means that the sender has none.
 */
export interface Extensions {
  readonly hostname?: string;
  /** Nodes removed by CLUSTER FORGET. Supported since Redis 7.2; older versions skip this extension. */
  readonly forgotten?: readonly Forgotten[];
  /** True if the sender can read slotmesh's compact frames (see compact/frame.ts) on this link. */
  readonly readsCompact?: true;
}

/** Messages with which slotmesh nodes exchange their Pub/Sub subscriptions (see pubsub.ts). */
export type InterestBody =
  /** Requests the peer's subscriptions. `askedAtMs` is the requester's time, and the reply echoes it. */
  | { readonly type: "interestRequest"; readonly askedAtMs: number }
  | { readonly type: "interestReply"; readonly askedAtMs: number; readonly interest: Interest }
  /**
   * Adds one subscription to the summary in the sender's last `interestReply`. The receiver echoes `number`
   * in an `interestAck`.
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
   * A message type that this version does not know. Such a message shows that the link is alive and is
   * otherwise ignored.
   */
  | { readonly type: "unknown"; readonly code: number };

export type BodyType = Body["type"];

export interface BusMessage {
  readonly header: Header;
  readonly body: Body;
}
