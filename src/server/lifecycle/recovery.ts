// Loads the data of the previous run from disk, and recovers the slot migrations that were in progress.
import type { Config } from "../../config/config.ts";
import { NO_ID } from "../../replication/history.ts";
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
    persistence.beginLoading(isMaster, (history) => {
      if (replication.ackState.isFromOtherShard(history.ackText)) return;
      replication.ackState.restore(history.ackText);
      replication.position.restoreFromRdb(history, isMaster);
    });
  if (!persistence.continueLoading(budgetUs)) return false;
  const { annotatedAckState: ackState } = persistence;
  const hasEpoch = replication.ackState.restore(ackState?.text);
  const isUsable = !replication.ackState.isFromOtherShard(ackState?.text);
  if (config.flag("appendonly")) {
    const position = parts.aof.begin(ackState);
    if (position !== undefined && isUsable) replication.position.restoreFromAof(position, isMaster);
    // Replayed commands do not count, except those that failed.
    const { replayErrors } = parts.stats.totals;
    parts.admin.resetStatistics();
    parts.stats.totals.replayErrors = replayErrors;
  }
  persistence.hasLoaded = true;
  persistence.dumpRecord.onLoaded(persistence.hasLoadedAof);
  if (hasEpoch) replication.position.continueFrom({ replId: NO_ID, offset: ackState!.offset }, isMaster);
  else if (cluster !== undefined && isMaster && isUsable)
    replication.position.continueFrom(persistence.annotatedPosition, true);
  replication.ackState.isRestored = true;
  if (!isMaster) return true;
  // Delete the keys that this node must not have before the cluster sees them.
  replication.transitions.becomeMaster();
  parts.frame.run(() => parts.slotDeletions.finish());
  return true;
}
