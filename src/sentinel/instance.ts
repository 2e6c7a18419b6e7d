// The types of the instances that a sentinel monitors: masters, their replicas, and the other
// sentinels (peers) of each master. A server is a master or a replica. In protocol output, a replica is
// called `slave`.
import type { ReplyValue } from "../resp/reply-reader.ts";

export interface Address {
  /** An IP address, or a hostname if `resolve-hostnames` is enabled. */
  readonly host: string;
  /** TCP port. 0 marks an invalid address, to which no connection is attempted. */
  readonly port: number;
}

export type Role = "master" | "replica";

export interface Monitored {
  /** The configured name of a master, the `ip:port` of a replica, or the ID of a sentinel. */
  readonly name: string;
  address: Address;
  /**
   * For a server, the run ID, which is undefined until the first INFO reply. For a sentinel, the sentinel ID,
   * which survives restarts.
   */
  runId: string | undefined;
  link: InstanceLink;
  /**
   * True if the instance is SDOWN (subjectively down). The usual cause is that it has sent no valid PING
   * reply for `down-after-milliseconds` (see availability.ts).
   */
  isDown: boolean;
  /** Time at which the instance last became SDOWN, or 0 if it never has. */
  downSinceMs: number;
  /** Time at which this sentinel last published a hello message on this instance. */
  helloSentAtMs: number;
}

/** State of a master or replica, mostly taken from its INFO replies. */
export interface MonitoredServer extends Monitored {
  /** Time of the last INFO reply, or 0 if there has been none. */
  infoAtMs: number;
  info: string | undefined;
  reportedRole: Role;
  reportedRoleAtMs: number;
  /** Host of the server's master, from the last INFO reply in which the server was a replica. */
  masterHost: string | undefined;
  masterPort: number;
  /** Time at which the server became a replica or changed its master. */
  masterChangedAtMs: number;
  isLinkedToMaster: boolean;
  /** Downtime of the replication link according to the last INFO reply, or 0 if the link was up. */
  linkDownMs: number;
  /** The server's `replica-priority`. 0 means never promote. */
  priority: number;
  offset: number;
  /** The server's `replica-announced` setting. */
  isAnnounced: boolean;
  /** True if SCRIPT KILL was sent because the server was SDOWN and replied -BUSY. */
  isScriptKilled: boolean;
}

export interface Master extends MonitoredServer {
  readonly kind: "master";
  readonly replicas: Map<string, Replica>;
  /** The other sentinels that monitor this master, by ID. */
  readonly sentinels: Map<string, Peer>;
  readonly settings: MasterSettings;
  /** Epoch of the failover that produced the current address. */
  configEpoch: number;
  /** The master's address before that failover, or undefined if unknown. */
  formerAddress: Address | undefined;
  /** True if ODOWN: at least `quorum` sentinels consider the master down. */
  isObjectivelyDown: boolean;
  objectivelyDownSinceMs: number;
  /** ID of the sentinel that this sentinel last voted for in `voteEpoch`. */
  votedFor: string | undefined;
  voteEpoch: number;
  failover: Failover;
  /**
   * Time of the last failover attempt, by this sentinel or by the sentinel that it voted for. The wait before
   * the next attempt starts at this time. 0 if there has been no attempt.
   */
  lastAttemptAtMs: number;
  /**
   * True if the last failover attempt had too few reachable sentinels to elect a leader. The next attempt
   * starts as soon as enough sentinels are reachable again.
   */
  awaitsVoters: boolean;
  /**
   * The value of `lastAttemptAtMs` for which "Next failover delay" was logged, so that it is logged once per
   * attempt.
   */
  delayLoggedForMs: number;
  /**
   * Time at which a restart of the master was detected. Undefined if there was none or the master has since
   * replied PONG.
   */
  rebootSinceMs: number | undefined;
}

export interface Replica extends MonitoredServer {
  readonly kind: "replica";
  readonly master: Master;
  /** Progress of switching this replica to the promoted replica during a failover. */
  reconfiguration: "not asked" | "asked" | "synchronising" | "done";
  reconfigSentAtMs: number;
}

/** Another sentinel. There is one Peer for each master that both sentinels monitor. */
export interface Peer extends Monitored {
  readonly kind: "sentinel";
  readonly master: Master;
  /** True if this peer reported that the master is down. */
  reportsMasterDown: boolean;
  /** ID of the sentinel that this peer voted for in `voteEpoch`. */
  votedFor: string | undefined;
  voteEpoch: number;
  /** Time of the last reply to IS-MASTER-DOWN-BY-ADDR. */
  lastReplyAtMs: number;
  /** True while an IS-MASTER-DOWN-BY-ADDR request is pending. */
  hasPendingQuery: boolean;
  /** Time of the last hello from this peer. */
  lastHelloAtMs: number;
}

export type Server = Master | Replica;
export type Instance = Server | Peer;

/** The phases of a Sentinel failover. Each phase has only its own fields. */
export type Failover =
  | { readonly phase: "none" }
  /**
   * This sentinel is collecting votes. A forced failover (SENTINEL FAILOVER) needs no votes, and the master
   * need not be down.
   */
  | {
      readonly phase: "electing";
      readonly epoch: number;
      readonly isForced: boolean;
      /**
       * True once votes have been requested from the other sentinels. This happens only after this sentinel's
       * own vote is on disk.
       */
      readonly isRequestSent: boolean;
      readonly sinceMs: number;
    }
  /**
   * A replica is selected but has not reported the master role yet. `isRequestSent` is true once SLAVEOF NO
   * ONE was sent.
   */
  | {
      readonly phase: "promoting";
      readonly epoch: number;
      readonly isForced: boolean;
      readonly replica: Replica;
      readonly isRequestSent: boolean;
      readonly sinceMs: number;
    }
  /**
   * The promotion is confirmed, and the other replicas are being reconfigured. The failover can no longer be
   * aborted.
   */
  | {
      readonly phase: "promoted";
      readonly epoch: number;
      readonly isForced: boolean;
      readonly replica: Replica;
      readonly sinceMs: number;
    };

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

/**
 * A link holds a sentinel's connections to one instance (a master, a replica or another sentinel), with their
 * pending replies and PING timestamps. Another sentinel counts as a separate instance for each master that
 * both sentinels monitor. Those instances share one link, so one PING per second suffices for any number of
 * masters.
 */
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

export interface MasterSettings {
  quorum: number;
  downAfterMs: number;
  failoverTimeoutMs: number;
  /** Maximum number of replicas that are reconfigured at the same time during a failover. */
  parallelSyncs: number;
  /** A restarted master becomes SDOWN if it does not reply PONG within this time. 0 disables this check. */
  rebootDownAfterMs: number;
  /**
   * Credentials for the master and its replicas. In this and the next three settings, an empty string means
   * not set.
   */
  user: string;
  password: string;
  notificationScript: string;
  reconfigScript: string;
  /** False to log in to every listed replica, even if it may lack `password` (`verify-replicas`). */
  verifiesReplicas: boolean;
  /** The `rename-command` mapping, from the lowercase command name to its name on the servers. */
  readonly renamed: Map<string, string>;
}

export const DEFAULT_PRIORITY = 100;

export const masterOf = (instance: Instance): Master =>
  instance.kind === "master" ? instance : instance.master;

/** Formats `host:port`, with an IPv6 address in brackets. */
export const formatHostPort = (host: string, port: number): string =>
  host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
