// Configuration of the cluster state machine, and the interface through which it queries the keyspace.

import type { Position } from "../log/position.ts";
import type { ReplicaProgress } from "./state/in-sync.ts";
import type { NodeAddress } from "./node.ts";
import type { Interest } from "./bus/interest.ts";
import type { ClientAttributes, NodeId } from "./bus/message.ts";

/** Default offset from the client port to the cluster bus port. */
export const BUS_OFFSET = 10_000;

/** The kind of address given to clients in redirections (cluster-preferred-endpoint-type). */
export type PreferredEndpoint = "ip" | "hostname" | "unknown-endpoint";

/** The cluster configuration directives. A `configured` event can change all of them at run time. */
export interface ClusterOptions {
  /** tls-cluster: the `port` of every node is its TLS port. */
  readonly isTls: boolean;
  /** tls-replication. */
  readonly replicatesOverTls: boolean;
  readonly port: number;
  /** The TLS port, or the plain port if `port` is the TLS port; 0 = none. */
  readonly otherPort: number;
  readonly busPort: number;
  /** cluster-announce-ip; empty = learn the address from the first peer that connects. */
  readonly announceIp: string;
  /** The announced ports; 0 = announce the actual port. */
  readonly announcePort: number;
  readonly announceOtherPort: number;
  readonly announceBusPort: number;
  readonly hostname: string;
  readonly clientAttributes: ClientAttributes | undefined;
  /** See `Attributes`. */
  readonly settingsVersion?: string | undefined;
  readonly preferredEndpoint: PreferredEndpoint;
  readonly nodeTimeoutMs: number;
  readonly manualFailoverTimeoutMs: number;
  readonly requireFullCoverage: boolean;
  readonly migrationBarrier: number;
  readonly allowReplicaMigration: boolean;
  /** cluster-replica-validity-factor; 0 = a replica's data is never too old. */
  readonly validityFactor: number;
  /** repl-ping-replica-period, seconds. */
  readonly replicationPingPeriodSec: number;
  readonly allowReadsWhenDown: boolean;
  readonly allowPubsubShardWhenDown: boolean;
  /** cluster-fast-fail. See `suspectIfDead` in failure.ts. */
  readonly fastFail: "no" | "crash" | "yes";
  /** cluster-write-acks: the least number of replicas in the in-sync list. */
  readonly writeAcks: number;
  /** async-replication. */
  readonly isAsync: boolean;
  /** cluster-replica-no-failover. */
  readonly noFailover: boolean;
  /** True if a node without peers and without slots serves every key (see solo.ts). */
  readonly solo: boolean;
  /** True for an embedded node whose data ends with the process. */
  readonly isTemporary?: boolean;
}

export const DEFAULT_OPTIONS: ClusterOptions = {
  isTls: false,
  replicatesOverTls: false,
  port: 6379,
  otherPort: 0,
  busPort: 16379,
  announceIp: "",
  announcePort: 0,
  announceOtherPort: 0,
  announceBusPort: 0,
  hostname: "",
  clientAttributes: undefined,
  preferredEndpoint: "ip",
  nodeTimeoutMs: 15_000,
  manualFailoverTimeoutMs: 5000,
  requireFullCoverage: true,
  migrationBarrier: 1,
  allowReplicaMigration: true,
  validityFactor: 10,
  replicationPingPeriodSec: 10,
  allowReadsWhenDown: false,
  allowPubsubShardWhenDown: true,
  fastFail: "crash",
  writeAcks: 0,
  isAsync: false,
  noFailover: false,
  solo: true,
};

/** Returns a node's TLS port or plain port. If the node has no such port, returns the one that it has. */
export function portOf(
  options: ClusterOptions,
  node: Pick<ClusterOptions, "port" | "otherPort">,
  isTls = options.isTls,
): number {
  return isTls === options.isTls ? node.port : node.otherPort || node.port;
}

const ELECTION_MIN_MS = 2000;

export const electionMs = ({ nodeTimeoutMs }: ClusterOptions): number =>
  Math.max(2 * nodeTimeoutMs, ELECTION_MIN_MS);

/** The position of the files that a restarted master has loaded, or else of the node's last write. */
export interface DataPosition extends Position {
  readonly hasKeys: boolean;
}

/** Live, read-only view of the keys, the replication offset and the Pub/Sub subscriptions. */
export interface KeyspaceView {
  countKeysInSlot(slot: number): number;
  isEmpty(): boolean;
  /** Returns true if databases are pinned to slots. Default: false. */
  pinsDatabases?(): boolean;
  /** Returns true if the slot has a pinned database with keys on this node. Default: false. */
  hasPinnedKeys?(slot: number): boolean;
  /** Returns false if a MEET from this peer must not end solo mode now. Default: true. */
  admitsPeer?(peer: NodeAddress): boolean;
  /** Returns the slots whose keys the master has announced, in the replication stream, that it will delete. */
  staleSlots?(): ReadonlySet<number>;
  /** Returns the key-by-key migrations that the replication stream shows. */
  openSlots?(): readonly OpenSlot[];
  /** Returns the source's shard ID for each import that the replication stream shows as unconfirmed. */
  unconfirmedImports?(): ReadonlyMap<number, string>;
  /** Returns the target of each slot that the replication stream shows in an atomic export. */
  leavingSlots?(): ReadonlyMap<number, NodeId>;
  /**
   * Returns true if the AOF is enabled. A power failure can then keep a newly written key but lose an earlier
   * change to nodes.conf that was saved without fsync.
   */
  isDurable?(): boolean;
  /**
   * Returns a master's replication offset at this moment. A heartbeat reports the offset together with the
   * master's slots, and replicas assume that both were read at the same time. The offset from the last
   * periodic update would be too old.
   */
  replicationOffset?(): number;
  /** Undefined makes a restarted master serve without a comparison (see failover/in-sync/recovery.ts). */
  dataPosition?(): DataPosition | undefined;
  /** Master: returns the position up to which all awaited replicas have the writes. */
  committedPosition?(): Position;
  /** Master: returns undefined if the node has no replication link. */
  replicaProgress?(id: NodeId): ReplicaProgress | undefined;
  /**
   * Returns the local Pub/Sub subscriptions. The same object is returned until the subscriptions change.
   * Undefined means that this node wants every Pub/Sub message.
   */
  interest?(): Interest | undefined;
}

/** Returns the next random number in [0, 1). */
export type Random = () => number;

export interface OpenSlot {
  readonly slot: number;
  readonly state: "migrating" | "importing";
  /** The other end of the migration. */
  readonly peer: NodeId;
}
