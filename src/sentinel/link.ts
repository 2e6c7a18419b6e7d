// A link holds a sentinel's connections to one instance (a master, a replica or another sentinel), with their
// pending replies and PING timestamps. Another sentinel counts as a separate instance for each master that
// both sentinels monitor. Those instances share one link, so one PING per second suffices for any number of
// masters.
import type { ReplyValue } from "../resp/reply-reader.ts";
import type { Instance, Master, Peer } from "./instance.ts";

/** Identifies a connection. The state machine allocates these IDs and never reuses them. */
export type ChannelId = number;

/** Describes how to handle the reply to a request. Replies arrive in request order. */
export type PendingReply =
  | { readonly type: "ignored" }
  | { readonly type: "ping" | "info" | "hello"; readonly instance: Instance }
  /** SENTINEL IS-MASTER-DOWN-BY-ADDR. */
  | { readonly type: "state"; readonly peer: Peer }
  | ReplicaCheck;

/** Collects the replies to the requests that verify a master's replicas (replica-discovery.ts). */
export interface ReplicaCheck {
  readonly type: "replicas";
  readonly instance: Master;
  /** The number of requests. */
  readonly count: number;
  readonly replies: ReplyValue[];
}

export interface InstanceLink {
  /**
   * The instances that use this link. A link to a master or replica has one owner. A link to another sentinel
   * has one owner for each master that both sentinels monitor.
   */
  readonly owners: Set<Instance>;
  /** The command connection, either connecting or established. */
  commands: ChannelId | undefined;
  /**
   * The Pub/Sub connection that receives hello messages. A link to another sentinel has no such connection.
   */
  hellos: ChannelId | undefined;
  /** Number of replies still expected on the hello connection, up to and including the reply to SUBSCRIBE. */
  helloRepliesDue: number;
  /** Time at which the command connection was opened. */
  commandsSinceMs: number;
  /** Time at which the hello connection was opened. */
  hellosSinceMs: number;
  /** Time of the last message on the hello connection, including this sentinel's own hellos. */
  lastHelloAtMs: number;
  /** Local IP address of the command connection. Empty until the connection is established. */
  localIp: string;
  /** The replies still expected on the command connection, oldest first. */
  pendingReplies: PendingReply[];
  /** Time of the last connection attempt. */
  lastConnectAttemptAtMs: number;
  /**
   * Time of the oldest PING without a valid reply, or 0 if there is no such PING. Losing the connection does
   * not reset this time.
   */
  pingPendingSinceMs: number;
  /** Time of the last PING sent. */
  pingSentAtMs: number;
  /** Time of the last PING reply of any kind. */
  lastPingReplyAtMs: number;
  /** Time of the last valid PING reply (PONG, LOADING or MASTERDOWN). */
  availableAtMs: number;
}

/**
 * Creates a link. The link starts as if a PING were pending, so that an instance that never replies becomes
 * SDOWN.
 */
export function createLink(nowMs: number): InstanceLink {
  return {
    owners: new Set(),
    commands: undefined,
    hellos: undefined,
    helloRepliesDue: 0,
    commandsSinceMs: 0,
    hellosSinceMs: 0,
    lastHelloAtMs: 0,
    localIp: "",
    pendingReplies: [],
    lastConnectAttemptAtMs: 0,
    pingPendingSinceMs: nowMs,
    pingSentAtMs: 0,
    lastPingReplyAtMs: nowMs,
    availableAtMs: nowMs,
  };
}

/** Returns true if all connections that the instance needs are established or connecting. */
export const isConnected = ({ kind, link }: Instance): boolean =>
  link.commands !== undefined && (kind === "sentinel" || link.hellos !== undefined);
