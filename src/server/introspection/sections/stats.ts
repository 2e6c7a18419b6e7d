// The Stats section of INFO, and CONFIG RESETSTAT.
import type { Field } from "../../../resp/info-fields.ts";
import { OPERATION_CHANNEL, OPERATIONS_FIELD } from "../../../resp/operation-channel.ts";
import type { Stats } from "../../base/stats.ts";
import { canRun } from "../../search/cluster/access.ts";
import { ratio } from "../info.ts";
import type { Parts } from "../parts.ts";

interface StatsParts extends Parts<
  "stats" | "keys" | "changes" | "eviction" | "defrag" | "tracking" | "pubsub"
> {
  readonly migration: { readonly cachedLinkCount: number };
}

interface ResetParts extends StatsParts, Parts<"aof" | "commandLogs" | "memory"> {
  readonly slotStats: { reset(): void };
}

export function resetStatistics(parts: ResetParts): void {
  const { aof, changes, defrag, eviction, keys, memory, slotStats, stats } = parts;
  stats.reset(memory.usedBytes);
  stats.peakMemoryAtMs = memory.nowMs;
  parts.commandLogs.slow.resetTotals();
  keys.databases.resetLookups();
  keys.reclaim.resetLazyFreed();
  keys.expiry.resetExpiredFields();
  defrag.resetStatistics();
  changes.expiredKeys = 0;
  changes.evictedKeys = 0;
  eviction.exceededMs = 0;
  aof.resetStatistics();
  slotStats.reset();
}

export function statsFields(parts: StatsParts & Parts<"acl" | "commandLogs" | "table">): readonly Field[] {
  const { changes, defrag, eviction, migration, pubsub, stats, tracking } = parts;
  const { lookups } = parts.keys.databases;
  const { totals } = stats;
  const slow = parts.commandLogs.slow.totals;
  const { currentExceededMs } = eviction;
  const kilobytes = (rate: Parameters<Stats["rate"]>[0]): string => (stats.rate(rate) / 1024).toFixed(2);
  // An application's user must not be able to block the repairs and the operators.
  const operations = [...(pubsub.subscribersOf("channel", OPERATION_CHANNEL) ?? [])].filter(
    ({ name, user }) => name === OPERATION_CHANNEL && canRun(parts.table, user, "config|get"),
  ).length;
  return [
    ["total_connections_received", totals.connections],
    ["total_commands_processed", totals.commands],
    ["instantaneous_ops_per_sec", Math.floor(stats.rate("commands"))],
    ["total_net_input_bytes", totals.inputBytes],
    ["total_net_output_bytes", totals.outputBytes],
    ["total_net_repl_input_bytes", totals.replicationInputBytes],
    ["total_net_repl_output_bytes", totals.replicationOutputBytes],
    ["instantaneous_input_kbps", kilobytes("inputBytes")],
    ["instantaneous_output_kbps", kilobytes("outputBytes")],
    ["instantaneous_input_repl_kbps", kilobytes("replicationInputBytes")],
    ["instantaneous_output_repl_kbps", kilobytes("replicationOutputBytes")],
    ["rejected_connections", totals.rejectedConnections],
    ["sync_full", totals.fullSyncs],
    ["sync_partial_ok", totals.partialSyncs],
    ["sync_partial_err", totals.partialSyncsRefused],
    ["expired_subkeys", parts.keys.expiry.expiredFields],
    ["expired_subkeys_active", totals.activelyExpiredFields],
    ["expired_keys", changes.expiredKeys],
    ["expired_keys_active", totals.activelyExpiredKeys],
    ["expired_stale_perc", (totals.expiredFraction * 100).toFixed(2)],
    ["expired_time_cap_reached_count", totals.expireTimeCapCount],
    ["expire_cycle_cpu_milliseconds", Math.floor(totals.expireCycleMs)],
    ["evicted_keys", changes.evictedKeys],
    ["evicted_clients", totals.evictedClients],
    ["evicted_scripts", totals.evictedScripts],
    ["total_eviction_exceeded_time", Math.floor(eviction.exceededMs + currentExceededMs)],
    ["current_eviction_exceeded_time", Math.floor(currentExceededMs)],
    ["keyspace_hits", lookups.hits],
    ["keyspace_misses", lookups.misses],
    ["pubsub_channels", pubsub.channelCount],
    ["pubsub_patterns", pubsub.patternCount],
    ["pubsubshard_channels", pubsub.shardChannelCount],
    ...(operations === 0 ? [] : [[OPERATIONS_FIELD, operations] as const]),
    ["latest_fork_usec", 0],
    ["total_forks", 0],
    ["migrate_cached_sockets", migration.cachedLinkCount],
    ["slave_expires_tracked_keys", 0],
    ["active_defrag_hits", defrag.movedBlocks],
    ["active_defrag_misses", 0],
    ["active_defrag_key_hits", 0],
    ["active_defrag_key_misses", 0],
    ["total_active_defrag_time", Math.floor(defrag.totalMs)],
    ["current_active_defrag_time", 0],
    ["tracking_total_keys", tracking.keyCount],
    ["tracking_total_items", tracking.itemCount],
    ["tracking_total_prefixes", tracking.prefixCount],
    ["unexpected_error_replies", totals.replayErrors],
    ["total_error_replies", totals.errorReplies],
    ["dump_payload_sanitizations", 0],
    ["total_reads_processed", totals.reads],
    ["total_writes_processed", totals.writes],
    ["io_threaded_reads_processed", 0],
    ["io_threaded_writes_processed", 0],
    ["client_query_buffer_limit_disconnections", totals.inputLimitDisconnections],
    ["client_output_buffer_limit_disconnections", totals.outputLimitDisconnections],
    ["reply_buffer_shrinks", 0],
    ["reply_buffer_expands", 0],
    ["eventloop_duration_cmd_sum", Math.floor(totals.batchUs)],
    ["total_client_processing_events", totals.batches],
    ["avg_pipeline_length_sum", totals.pipelinedRequests],
    ["avg_pipeline_length_cnt", totals.pipelines],
    ["avg_pipeline_length", ratio(totals.pipelinedRequests, totals.pipelines)],
    ["slowlog_commands_count", slow.count],
    ["slowlog_commands_time_ms_max", ratio(slow.max, 1000)],
    ["slowlog_commands_time_ms_sum", ratio(slow.sum, 1000)],
    ...parts.acl.denialFields(),
  ];
}
