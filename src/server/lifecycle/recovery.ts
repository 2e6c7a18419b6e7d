// Loads the data of the previous run from disk, and recovers the slot migrations that were in progress.
import type { Config } from "../../config/config.ts";
import type { Stats } from "../base/stats.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { SlotDeletions } from "../migration/atomic/slot-deletions.ts";
import type { NodeAof } from "../persistence/aof/aof.ts";
import type { NodePersistence } from "../persistence/persistence.ts";
import type { NodeReplication } from "../replication/replication.ts";
import type { ExecutionFrame } from "../writes/frame.ts";

interface RecoveryParts {
  readonly config: Config;
  readonly stats: Stats;
  readonly frame: ExecutionFrame;
  readonly persistence: NodePersistence;
  readonly aof: NodeAof;
  readonly replication: NodeReplication;
  readonly slotDeletions: SlotDeletions;
  readonly cluster: Cluster | undefined;
  readonly admin: { resetStatistics(): void };
}

/** Loads a part of the data. Returns true once all data is in memory. */
export function recoverStep(parts: RecoveryParts, budgetUs?: number): boolean {
  const { cluster, config, persistence, replication } = parts;
  const isMaster = cluster?.isMaster ?? config.value("replicaof") === undefined;
  if (!persistence.isLoading)
    persistence.beginLoading(isMaster, (history) => replication.position.restoreFromRdb(history, isMaster));
  if (!persistence.continueLoading(budgetUs)) return false;
  const ackedPosition = replication.ackState.restore(persistence.annotatedAckState);
  if (config.flag("appendonly")) {
    const position = parts.aof.begin(persistence.annotatedAckState);
    if (position !== undefined) replication.position.restoreFromAof(position, isMaster);
    // Replayed commands do not count, except those that failed.
    const { replayErrors } = parts.stats.totals;
    parts.admin.resetStatistics();
    parts.stats.totals.replayErrors = replayErrors;
  }
  const annotated = ackedPosition ?? (isMaster ? persistence.annotatedPosition : undefined);
  if (cluster !== undefined) replication.position.continueFrom(annotated, isMaster);
  replication.ackState.isRestored = true;
  if (!isMaster) return true;
  // Delete the keys that this node must not have before the cluster sees them.
  replication.transitions.becomeMaster();
  parts.frame.run(() => parts.slotDeletions.finish());
  return true;
}
