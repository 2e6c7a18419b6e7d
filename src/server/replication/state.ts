// The state that the master side and the replica side share, and the interfaces to the higher layers.
import type { IndexBuildState, NodeId } from "../../cluster/bus/message.ts";
import type { ClusterState } from "../../cluster/state.ts";
import type { Client } from "../../commands/client.ts";
import { randomHex } from "../../io/random.ts";
import { History } from "../../replication/history.ts";
import { NO_EPOCH } from "../../log/position.ts";
import { Emitter } from "../base/emitter.ts";

export interface ClusterMembership {
  readonly id: NodeId;
  readonly state: Readonly<ClusterState>;
  /** Notifies the cluster state machine of a change that cannot wait for the next tick. */
  reportReplication(): void;
}

/** The progress of the search indexes. See IndexMaintenance. */
export interface IndexProgress {
  readonly buildState: IndexBuildState | undefined;
  countImportWork(): number | undefined;
}

/** The slots that are being exported. A full sync transfers this list with the data. */
export interface SlotExports {
  readonly controlRecords: readonly string[];
  readonly staleSlots: ReadonlySet<number>;
  onStaleRecord(slots: readonly number[]): void;
  markLeaving(slots: readonly number[], target: NodeId): void;
  reset(): void;
}

export class ReplicationState {
  /** Upward link. Undefined if cluster mode is off. */
  cluster: ClusterMembership | undefined;
  /** Upward link. */
  exports!: SlotExports;
  /** Upward link. */
  indexes!: IndexProgress;
  /** Emitted when the role, the master link or the loading state may have changed. */
  readonly changed = new Emitter();
  /** Emitted for each control record in the master's stream that is not about replication. */
  readonly controlRecordReceived = new Emitter<[client: Client, text: string]>();

  readonly history = new History(randomHex(20));
  /**
   * Whether `history` describes this replica's data. It is lost after a failed full sync, for example. An
   * unconfirmed history may belong to another shard: it is good for a PSYNC, but not for an election.
   */
  historyStatus: "valid" | "unconfirmed" | "lost" = "valid";
  /** True from becoming a replica with data that no other node shares, until the first sync. */
  awaitsFirstSync = false;
  /** True if this node, as a replica, has made its own write or skipped a command since the last full sync. */
  mayDifferFromStream = false;
  /** True if the reason is a write that this replica has made on its own (local-writes.ts). */
  hasLocalWrites = false;
  /** True from a full sync with Redis 8 or later until the first vector set arrives (vector-updates.ts). */
  awaitsVectorWarning = false;
  /** The position that the AOF has restored, until this node's first sync as a master or a replica. */
  restored: { readonly replId: string; readonly offset: number } | undefined;
  /** On a replica, the database that is selected in the master's stream. */
  streamDatabase = 0;
  /** The epoch of this node's position (log/position.ts). */
  epoch = NO_EPOCH;
  /** Identifies this process with its present data, in the in-sync list. */
  session = randomHex(4);
  /** The state of the FAILOVER command, as INFO prints it. */
  failover: "no-failover" | "waiting-for-sync" | "failover-in-progress" = "no-failover";

  get hasHistory(): boolean {
    return this.historyStatus === "valid";
  }

  /** False without cluster mode, and for a solo node. */
  get isClusterMember(): boolean {
    return this.cluster?.state.solo === false;
  }

  /** The node ID of this replica's master, in cluster mode. */
  get masterId(): NodeId | undefined {
    return this.cluster?.state.myself.masterId ?? undefined;
  }

  /** Starts a history that no other node shares. */
  renewHistory(): void {
    this.history.renew(randomHex(20));
  }

  /** Records that the data no longer matches its history. */
  forgetHistory(isReplica: boolean): void {
    this.epoch = NO_EPOCH;
    if (isReplica) this.historyStatus = "lost";
    else this.renewHistory();
  }
}
