// The state of elections, manual failovers and epoch reservations. A "candidate" is a replica that tries to
// replace its master. Its "siblings" are that master's other replicas.
import type { SlotBitmap } from "../../base/slot-bitmap.ts";
import type { NodeId } from "../bus/message.ts";
import type { Stamp } from "./in-sync.ts";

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
    }
  /** The last attempt failed. The next attempt may start at `untilMs`. */
  | { readonly phase: "backoff"; readonly untilMs: number };

/** State of a CLUSTER FAILOVER on the replica. The master's side is its status (in-sync.ts). */
export type ManualFailover =
  | { readonly phase: "idle" }
  /** Waiting for the paused master's final offset. */
  | { readonly phase: "waiting"; readonly endAtMs: number; readonly askedAtMs: number }
  /** Waiting until it has applied the stream up to the master's final offset. */
  | {
      readonly phase: "catchingUp";
      readonly offset: number;
      readonly endAtMs: number;
      readonly masterEpoch: number;
    }
  /** May request votes. */
  | {
      readonly phase: "ready";
      readonly endAtMs: number;
      /** True if this replica has caught up with the paused master. */
      readonly hasAllData: boolean;
      /** The configEpoch of the paused master. A master with a later one has resumed. */
      readonly masterEpoch?: number;
      /** While the shard's record has this stamp, this replica may run without being listed (../failover/in-sync/recovery.ts). */
      readonly nomination?: Stamp | undefined;
    };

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
