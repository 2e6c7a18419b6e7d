// The Persistence section of INFO.
import { steadyMs, toWallMs } from "../../../io/clock.ts";
import type { Field } from "../../../resp/info-fields.ts";
import type { NodeAof } from "../../persistence/aof/aof.ts";
import type { LoadProgress } from "../../persistence/stepped-load.ts";
import type { Parts } from "../parts.ts";

type PersistenceParts = Parts<"conditions" | "changes" | "persistence" | "aof" | "replica">;

export function persistenceFields(parts: PersistenceParts): readonly Field[] {
  const { aof, changes, conditions, persistence, replica } = parts;
  const { progress, loaded } = persistence;
  const loading = persistence.loading ?? replica.loading;
  const { keysDone, keysTotal } = progress ?? aof.rewriter.progress ?? { keysDone: 0, keysTotal: 0 };
  return [
    ["loading", loading === undefined ? 0 : 1],
    ["async_loading", replica.isLoadingAsync ? 1 : 0],
    ["current_cow_peak", 0],
    ["current_cow_size", 0],
    ["current_cow_size_age", 0],
    ["current_fork_perc", keysTotal === 0 ? "0.00" : ((keysDone / keysTotal) * 100).toFixed(2)],
    ["current_save_keys_processed", keysDone],
    ["current_save_keys_total", keysTotal],
    ["rdb_changes_since_last_save", changes.sinceSave],
    ["rdb_bgsave_in_progress", progress === undefined ? 0 : 1],
    ["rdb_last_save_time", persistence.lastSaveSeconds],
    ["rdb_last_bgsave_status", persistence.lastSucceeded ? "ok" : "err"],
    ["rdb_last_bgsave_time_sec", persistence.lastSeconds],
    ["rdb_current_bgsave_time_sec", progress?.seconds ?? -1],
    ["rdb_saves", persistence.saves],
    ["rdb_saves_consecutive_failures", persistence.consecutiveFailures],
    ["rdb_last_cow_size", 0],
    ["rdb_last_load_keys_expired", loaded.expired],
    ["rdb_last_load_keys_loaded", loaded.keys],
    ["aof_enabled", aof.state === "off" ? 0 : 1],
    ["aof_rewrite_in_progress", aof.isRewriting ? 1 : 0],
    ["aof_rewrite_scheduled", aof.rewriter.isScheduled ? 1 : 0],
    ["aof_last_rewrite_time_sec", aof.rewriter.lastSeconds],
    ["aof_current_rewrite_time_sec", aof.rewriter.progress?.seconds ?? -1],
    ["aof_last_bgrewrite_status", aof.rewriter.lastSucceeded ? "ok" : "err"],
    ["aof_rewrites", aof.rewriter.count],
    ["aof_rewrites_consecutive_failures", aof.rewriter.retries.failures],
    ["aof_last_write_status", conditions.aofError === undefined ? "ok" : "err"],
    ["aof_last_cow_size", 0],
    ["module_fork_in_progress", 0],
    ["module_fork_last_cow_size", 0],
    ...(aof.state === "off" ? [] : aofLines(aof)),
    ...(aof.bucket?.infoFields ?? []),
    ...(loading === undefined ? [] : loadingLines(loading)),
  ];
}

function aofLines(aof: NodeAof): readonly Field[] {
  return [
    ["aof_current_size", aof.rotation.sizeBytes],
    ["aof_base_size", aof.rotation.baseBytes],
    ["aof_pending_rewrite", aof.rewriter.isScheduled ? 1 : 0],
    ["aof_buffer_length", aof.waitingBytes],
    ["aof_pending_bio_fsync", aof.writer.isSyncing ? 1 : 0],
    ["aof_delayed_fsync", 0], // a write never waits for a running fsync
  ];
}

function loadingLines({ sinceMs, loadedBytes, totalBytes, usedMemory }: LoadProgress): readonly Field[] {
  const seconds = Math.floor(steadyMs() / 1000) - Math.floor(sinceMs / 1000);
  // If the size is unknown, the recorded memory usage is a rough estimate, so progress stays below 100%.
  const whole = totalBytes ?? usedMemory;
  const share = whole === 0 ? 0 : (loadedBytes / whole) * 100;
  const bytesLeft = whole === 0 ? 1 : Math.max(whole - loadedBytes, totalBytes === undefined ? 1 : 0);
  return [
    ["loading_start_time", Math.floor(toWallMs(sinceMs) / 1000)],
    ["loading_total_bytes", totalBytes ?? 0],
    ["loading_rdb_used_mem", usedMemory],
    ["loading_loaded_bytes", loadedBytes],
    ["loading_loaded_perc", Math.min(share, totalBytes === undefined ? 99.99 : 100).toFixed(2)],
    ["loading_eta_seconds", seconds === 0 ? 1 : Math.floor((seconds * bytesLeft) / (loadedBytes + 1))],
  ];
}
