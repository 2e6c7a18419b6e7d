// Types and constructors for the instances that a sentinel monitors: masters, their replicas, and the other
// sentinels (peers) of each master. A server is a master or a replica. In protocol output, a replica is
// called `slave`.
import type { Failover } from "./phase.ts";
import type { InstanceLink } from "./link.ts";

export interface Address {
  /** An IP address, or a hostname if `resolve-hostnames` is enabled. */
  readonly host: string;
  /** TCP port. 0 marks an invalid address, to which no connection is attempted. */
  readonly port: number;
}

export type Role = "master" | "replica";

interface Monitored {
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
interface MonitoredServer extends Monitored {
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

function createMonitored(name: string, address: Address, link: InstanceLink): Monitored {
  return {
    name,
    address,
    runId: undefined,
    link,
    isDown: false,
    downSinceMs: 0,
    helloSentAtMs: 0,
  };
}

function createMonitoredServer(
  role: Role,
  name: string,
  address: Address,
  link: InstanceLink,
  nowMs: number,
): MonitoredServer {
  return {
    ...createMonitored(name, address, link),
    infoAtMs: 0,
    info: undefined,
    reportedRole: role,
    reportedRoleAtMs: nowMs,
    masterHost: undefined,
    masterPort: 0,
    masterChangedAtMs: nowMs,
    isLinkedToMaster: false,
    linkDownMs: 0,
    priority: DEFAULT_PRIORITY,
    offset: 0,
    isAnnounced: true,
    isScriptKilled: false,
  };
}

export function createMaster(
  name: string,
  address: Address,
  settings: MasterSettings,
  link: InstanceLink,
  nowMs: number,
): Master {
  return {
    ...createMonitoredServer("master", name, address, link, nowMs),
    kind: "master",
    replicas: new Map(),
    sentinels: new Map(),
    settings,
    configEpoch: 0,
    formerAddress: undefined,
    isObjectivelyDown: false,
    objectivelyDownSinceMs: 0,
    votedFor: undefined,
    voteEpoch: 0,
    failover: { phase: "none" },
    lastAttemptAtMs: 0,
    awaitsVoters: false,
    delayLoggedForMs: 0,
    rebootSinceMs: undefined,
  };
}

export function createReplica(
  master: Master,
  name: string,
  address: Address,
  link: InstanceLink,
  nowMs: number,
): Replica {
  return {
    ...createMonitoredServer("replica", name, address, link, nowMs),
    kind: "replica",
    master,
    reconfiguration: "not asked",
    reconfigSentAtMs: 0,
  };
}

export function createPeer(
  master: Master,
  id: string,
  address: Address,
  link: InstanceLink,
  nowMs: number,
): Peer {
  return {
    ...createMonitored(id, address, link),
    kind: "sentinel",
    master,
    runId: id,
    reportsMasterDown: false,
    votedFor: undefined,
    voteEpoch: 0,
    lastReplyAtMs: nowMs,
    hasPendingQuery: false,
    lastHelloAtMs: nowMs,
  };
}
