// The state of the in-sync protocol (../failover/in-sync/records.ts).
import type { Position } from "../../log/position.ts";
import type { NodeId } from "../bus/message.ts";

/** Orders the records of one shard: by epoch, then by version. */
export interface Stamp {
  readonly epoch: number;
  readonly version: number;
}

/** One process of a node. The session changes when the node restarts or discards its data. */
export interface Member {
  readonly id: NodeId;
  readonly session: string;
}

/** The session of a node that announces none, such as a Redis replica. */
export const NO_SESSION = "0";

/** A shard's master and in-sync list. Only the winner of an epoch writes records with that epoch. */
export interface ShardRecord extends Stamp {
  readonly shardId: string;
  readonly master: NodeId;
  /** Includes the master. */
  readonly list: readonly Member[];
  /** False if Redis's rules apply: a change needs no quorum, and an unlisted replica can be elected. */
  readonly isBinding: boolean;
  /** The master's position when it was elected, or when a node last left the list. An unlisted node can have the last copy of earlier writes. */
  readonly floor: Position;
}

/**
 * The nodes that decide on a shard's records, as of the record with this stamp. A quorum is a majority of every set.
 * There are two sets while the voters change, and none if the record is not binding.
 */
export interface VoterSets extends Stamp {
  readonly sets: readonly (readonly NodeId[])[];
}

/** What nodes.conf contains about one shard. */
export interface StoredShard {
  /** The newest record that this node has seen. */
  readonly record: ShardRecord;
  /** This node acknowledges no record of an earlier epoch. */
  readonly promisedEpoch: number;
  /** The candidate of `promisedEpoch`. A restart loses it, and the candidate then needs a new epoch. */
  readonly promisedTo?: NodeId | undefined;
  /** Only the shard's own nodes receive the sets, so that nodes.conf does not grow with the square of the cluster. */
  readonly voters?: VoterSets | undefined;
}

/** This node's attempt to win an epoch of its shard. */
export interface Campaign {
  readonly epoch: number;
  readonly promises: Set<NodeId>;
  askedAtMs: number;
  /** When to retry in a new epoch. Infinity until a node has refused. */
  retryAtMs: number;
}

/** The state of a master that has won the epoch of its shard's record. */
export interface Term {
  /** The master that has sent this promoted replica the data with which the epoch began. */
  readonly predecessor: NodeId | undefined;
  readonly startedAtMs: number;
  /** The listed nodes that have yet to connect to this master, and still have time for it. */
  readonly attaching: readonly NodeId[];
  /** True once a quorum has acknowledged a record of this epoch. Nothing commits before that. */
  readonly isConfirmed: boolean;
  /** The processes that the record leaves out, but that writes wait for until a quorum has acknowledged it. */
  readonly removing: readonly Member[];
  /** True once this master has changed the voter sets. Every candidate then has the first set, so its majority decides a record. */
  readonly hasChangedVoters: boolean;
  /** Set while the record needs a quorum. */
  readonly pendingSinceMs: number | undefined;
  /** The nodes that have acknowledged the record. The value is true if the node has its voter sets too. */
  readonly acks: Map<NodeId, boolean>;
  readonly sentAtMs: number;
  /** The cluster's masters that may lack the present list. */
  readonly uninformed: Set<NodeId>;
  /** Set once this master needs a new epoch: a node has promised a later one, or has claimed this master's slots. */
  readonly challenge: { readonly sinceMs: number; readonly isClaim: boolean } | undefined;
  /** Since when fewer replicas have been in sync than `cluster-write-acks` requires. */
  readonly shortSinceMs: number | undefined;
  /** True once that many replicas have been in sync. */
  readonly hadEnough: boolean;
  readonly resignedAtMs: number;
  readonly resignationCount: number;
}

/** A node's reply to a recovering master. */
export interface NodeStatus extends Position {
  readonly session: string;
  readonly isMaster: boolean;
}

/** Whether a master may serve. A replica's status is always `serving`. */
export type MasterStatus =
  | { readonly kind: "serving" }
  /** The master may lack committed writes, and compares its data with the shard's other nodes. */
  | {
      readonly kind: "recovering";
      readonly sinceMs: number;
      /** True if the node that has replaced this master was in its list or had later data, and therefore knows of its slot migrations. */
      readonly isSuccessorInformed: boolean;
      readonly replies: Map<NodeId, NodeStatus>;
      askedAtMs: number;
      /** The nodes without which the comparison cannot end. */
      waitingFor: readonly NodeId[];
      /** The replica that was last asked to take over. */
      successor?: NodeId;
    }
  /** Writes are paused for the manual failover of replica `to`. */
  | {
      readonly kind: "yielding";
      readonly to: NodeId;
      readonly endAtMs: number;
      /** True once the voters would elect that replica. A Redis replica requests its votes only once. */
      readonly isListed: boolean;
    }
  /** Writes wait for a node that does not reply, and no quorum has removed that node. */
  | { readonly kind: "blocked" };

export const SERVING: MasterStatus = { kind: "serving" };

export const recovering = (sinceMs: number, isSuccessorInformed = false): MasterStatus => ({
  kind: "recovering",
  sinceMs,
  isSuccessorInformed,
  replies: new Map(),
  askedAtMs: -Infinity,
  waitingFor: [],
});

/** A master's view of one replica's replication link. */
export interface ReplicaProgress {
  readonly session: string;
  /** `inSync`: writes wait for the replica, and it has all earlier writes. */
  readonly phase: "catchingUp" | "inSync" | "lagging";
}
