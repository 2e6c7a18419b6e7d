// The state of elections, manual failovers and epoch reservations. A "candidate" is a replica that tries to
// replace its master. Its "siblings" are that master's other replicas.
import type { SlotBitmap } from "../../base/slot-bitmap.ts";
import type { StreamPosition } from "../../log/aof-position.ts";
import type { NodeId } from "../bus/message.ts";

/** State of this replica's attempt to replace its master. */
export type Election =
  /** No election. `reason`, if set, is why this replica cannot start one. */
  | { readonly phase: "idle"; readonly reason?: string }
  /** Waiting so that other candidates, such as siblings with more data, can request votes first. */
  | {
      readonly phase: "delayed";
      readonly sinceMs: number;
      /** Number of other failed masters whose replicas go first. */
      readonly mastersAhead: number;
    }
  | {
      readonly phase: "voting";
      readonly epoch: number;
      /** The other voters that were known when the election started. */
      readonly voters: ReadonlySet<NodeId>;
      readonly votes: Set<NodeId>;
      /** Voters that have already voted for another node in this epoch. */
      readonly denials: Set<NodeId>;
      readonly endAtMs: number;
      readonly askedAtMs: number;
      /** When to retry in a new epoch; Infinity while this epoch can still be won. */
      readonly retryAtMs: number;
      /** True if any request has declared a list quorum (see ../failover/write-acks/eligibility.ts). */
      readonly usesListQuorum: boolean;
      /** Set once the candidate has had a shard quorum (see `Quorums` in failover/write-acks/eligibility.ts). */
      readonly witnesses: readonly NodeId[] | undefined;
    }
  /** The last attempt failed. The next attempt may start at `untilMs`. */
  | { readonly phase: "backoff"; readonly untilMs: number };

/** What a returning master knows about elections that could replace it. See ../failover/reinstatement.ts. */
export interface Reinstatement {
  /** The peers that flag this master, with the time of their last heartbeat. */
  readonly flaggedAtMs: Map<NodeId, number>;
  /** The peers that have replied without a flag. */
  readonly confirmed: Set<NodeId>;
  /** The candidates that have received a vote, with the time at which the vote expires. */
  readonly votesEndAtMs: Map<NodeId, number>;
  readonly askedAtMs: Map<NodeId, number>;
}

/** State of a CLUSTER FAILOVER, on the master or on the replica. */
export type ManualFailover =
  | { readonly phase: "idle" }
  /** Master: writes are paused so that `replica` can take over. */
  | {
      readonly phase: "yielding";
      readonly replica: NodeId;
      readonly endAtMs: number;
      /** `replica`, and the replicas of earlier attempts that may still win. */
      readonly candidates: readonly NodeId[];
    }
  /** Master: writes are paused until the candidates can no longer win (see ../failover-abort.ts). */
  | { readonly phase: "aborting"; readonly candidates: readonly NodeId[]; readonly sinceMs: number }
  /** Replica: waiting for the paused master's final offset. */
  | { readonly phase: "waiting"; readonly endAtMs: number; readonly askedAtMs: number }
  /** Replica: waiting until it has applied the stream up to the master's final offset. */
  | {
      readonly phase: "catchingUp";
      readonly offset: number;
      readonly endAtMs: number;
      readonly masterEpoch: number;
    }
  /** Replica: may request votes. */
  | {
      readonly phase: "ready";
      readonly endAtMs: number;
      /** True if this replica has all of the master's data that still exists. */
      readonly hasAllData: boolean;
      /** The configEpoch of the paused master. A master with a later one has resumed. */
      readonly masterEpoch?: number;
      /**
       * The replicas that must be fenced, as reported by a restarted master (see
       * ../failover/write-acks/recovery.ts).
       */
      readonly inSyncReplicas?: readonly NodeId[] | undefined;
    };

/**
 * A fence, used with cluster-write-acks. A fenced replica sends no acknowledgements to its master, because a
 * candidate (another replica) may be replacing that master. See ../failover/write-acks/fencing.ts.
 */
export interface Fence {
  /**
   * A candidate asks this replica for its replication offset, and that request fences this replica. Maps each
   * such candidate to the last epoch in which it may win, and to its request's token while a reply is due. The
   * map is never modified in place, because a step may be rolled back (see ../checkpoint.ts).
   */
  readonly candidates: ReadonlyMap<
    NodeId,
    { readonly untilEpoch: number; readonly token?: string | undefined }
  >;
  /**
   * When to next ask the candidates how their elections ended. `isOverdue` is true once they have been asked.
   */
  readonly inquireAtMs: number;
  readonly isOverdue: boolean;
}

/** How much of a shard's history a node has. */
export interface LogPosition extends StreamPosition {
  /** The epoch of the last list of in-sync replicas in the node's data; -1 if there is none. */
  readonly epoch: number;
  /** See `AckedWrites` in ../state.ts. */
  readonly isInSync: boolean;
}

/** A node's reply to a status request. */
export interface ReplicaStatus extends LogPosition {
  /** See `AckedWrites` in ../state.ts. */
  readonly isComplete: boolean;
  /** When the request was sent, by the requester's clock. */
  readonly askedAtMs: number;
  /** The last epoch for which a candidate may use this status. */
  readonly untilEpoch: number;
  /**
   * Undefined if the replica has not synced in this shard since it started.
   * `isRecent` is true if it was linked to the requester within the default limit of cluster-replica-validity-factor.
   */
  readonly lastWrite?: StreamPosition & { readonly isRecent: boolean };
}

/** The position of the files that a master has loaded, or of a replica's last write. See ../failover/restart.ts. */
export interface DataPosition extends StreamPosition {
  readonly hasKeys: boolean;
}

export type ReplicaStatuses = Map<NodeId, ReplicaStatus>;

/**
 * What this node has learned about the replacement of its shard's master. The object is immutable, because
 * the changes made while handling an event may be rolled back (../checkpoint.ts).
 */
export interface ShardChange {
  readonly sinceMs: number;
  /** Former replicas of the master that have been promoted or now replicate another node. */
  readonly members: readonly NodeId[];
  /** The number of slots that each node took from the master. */
  readonly takers: ReadonlyMap<NodeId, number>;
  /**
   * Set once the master has no slots left. `replicas` lists the replicas whose current role is still unknown,
   * and `untilMs` is the deadline for their replies.
   */
  readonly pending?: { readonly replicas: readonly NodeId[]; readonly untilMs: number };
}

/** The part of a `ShardChange` that nodes.conf contains. */
export interface SavedShardChange {
  /** The member that took slots from the master. */
  successor?: NodeId;
  readonly takers: Map<NodeId, number>;
  isRejoining: boolean;
}

/** An epoch that this node has requested, and may use once a majority has voted for it. */
export interface Reservation {
  readonly slots: SlotBitmap;
  /** The node that owns the slots, or may have taken them. */
  readonly from: NodeId;
  readonly votes: Set<NodeId>;
  /** Voters that have already voted for another node in this epoch. */
  readonly denials: Set<NodeId>;
  readonly askedAtMs: number;
  /** When to retry in a new epoch. */
  retryAtMs: number;
  isGranted: boolean;
}

/** What a replica knows of the earlier masters of its shard (see failover/write-acks/rivals.ts). */
export interface KnownEpochs {
  /** The epoch of the list in the replica's data; 0 if it has none. */
  readonly listEpoch: number;
  /** The configEpoch of the latest earlier master whose writes the replica may have acknowledged. */
  readonly masterEpoch: number;
}
