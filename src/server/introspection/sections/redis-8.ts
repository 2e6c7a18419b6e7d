// The INFO fields that Redis added after 7.0. INFO has them with `compat-version 8`, and the metrics always read
// them. A field that slotmesh does not measure is omitted.
import { fromUnicode } from "../../../base/byte-text.ts";
import type { SlotMigrations } from "../../../commands/migration.ts";
import { steadyMs } from "../../../io/clock.ts";
import type { Field } from "../../../resp/info-fields.ts";
import { ratio, type Sections } from "../info.ts";
import type { Parts } from "../parts.ts";

/** Memory that slotmesh never uses: jemalloc's, values that replies refer to, and second buffers or tables. */
const ABSENT_MEMORY = [
  "allocator_muzzy",
  "mem_clients_normal_shared",
  "mem_clients_normal_unshared",
  "mem_cluster_slot_migration_input_buffer",
  "mem_cluster_slot_migration_input_buffer_peak",
  "mem_overhead_db_hashtable_rehashing",
];

interface Redis8Parts extends Parts<
  "acl" | "blocking" | "clients" | "commandLogs" | "config" | "persistence" | "pubsub" | "replica" | "stats"
> {
  readonly transactions: {
    readonly watchedKeyCount: number;
    readonly watches: { readonly clientCount: number };
  };
  readonly slotMigrations: Pick<SlotMigrations, "jobs">;
}

export function redis8Sections(parts: Redis8Parts): Partial<Sections> {
  const { clients, persistence, stats } = parts;
  return {
    Server: () => listenerFields(parts),
    Clients: () => clientFields(parts),
    Memory: () => memoryFields(parts),
    Persistence: () => [["rdb_saves_consecutive_failures", persistence.consecutiveFailures]],
    Threads: () => [
      ["io_thread_0", { clients: clients.count, reads: stats.totals.reads, writes: stats.totals.writes }],
    ],
    Stats: () => statsFields(parts),
    Replication: () => masterLinkFields(parts),
  };
}

/** The values are strings instead of attributes, because `bind` repeats. */
function listenerFields({ config }: Redis8Parts): readonly Field[] {
  const binds = config.value("bind").map((host) => `bind=${host}`);
  const onPort = (name: string, port: number): string =>
    port === 0 ? "" : [`name=${name}`, ...binds, `port=${port}`].join(",");
  const path = config.text("unixsocket");
  return [
    onPort("tcp", config.number("port")),
    path === "" ? "" : `name=unix,bind=${path}`,
    onPort("tls", config.number("tls-port")),
  ].flatMap((text, i): Field[] => (text === "" ? [] : [[`listener${i}`, fromUnicode(text)]]));
}

function clientFields({ blocking, clients, pubsub, transactions }: Redis8Parts): readonly Field[] {
  const { all, onDeletion } = blocking.keyCounts();
  return [
    ["pubsub_clients", pubsub.clientCount],
    ["watching_clients", transactions.watches.clientCount],
    ["active_clients", clients.checks.totals().active],
    ["total_watched_keys", transactions.watchedKeyCount],
    ["total_blocking_keys", all],
    ["total_blocking_keys_on_nokey", onDeletion],
  ];
}

function memoryFields({ replica, slotMigrations, stats }: Redis8Parts): readonly Field[] {
  const running = slotMigrations.jobs.filter(({ endedAtMs }) => endedAtMs === undefined);
  return [
    ["used_memory_peak_time", Math.floor(stats.peakMemoryAtMs / 1000)],
    ["mem_replica_full_sync_buffer", replica.machine.bufferedBytes],
    ["mem_cluster_slot_migration_output_buffer", running.reduce((sum, job) => sum + job.backlogBytes, 0)],
    ...ABSENT_MEMORY.map((name): Field => [name, 0]),
  ];
}

function statsFields({ acl, commandLogs, stats: { totals } }: Redis8Parts): readonly Field[] {
  const slow = commandLogs.slow.totals;
  return [
    ["expired_subkeys_active", totals.activelyExpiredFields],
    ["expired_keys_active", totals.activelyExpiredKeys],
    ["evicted_scripts", totals.evictedScripts],
    ["client_query_buffer_limit_disconnections", totals.inputLimitDisconnections],
    ["client_output_buffer_limit_disconnections", totals.outputLimitDisconnections],
    ["eventloop_duration_cmd_sum", Math.floor(totals.batchUs)],
    ["total_client_processing_events", totals.batches],
    ["avg_pipeline_length_sum", totals.pipelinedRequests],
    ["avg_pipeline_length_cnt", totals.pipelines],
    ["avg_pipeline_length", ratio(totals.pipelinedRequests, totals.pipelines)],
    ["slowlog_commands_count", slow.count],
    ["slowlog_commands_time_ms_max", ratio(slow.max, 1000)],
    ["slowlog_commands_time_ms_sum", ratio(slow.sum, 1000)],
    ...acl.denialFields(),
  ];
}

function masterLinkFields({ replica: { machine, link } }: Redis8Parts): readonly Field[] {
  if (machine.master === undefined) return [];
  const fields: Field[] = [
    ["replica_full_sync_buffer_size", machine.bufferedBytes],
    ["replica_full_sync_buffer_peak", link.peakBufferedBytes],
    ["master_current_sync_attempts", link.currentAttempts],
    ["master_total_sync_attempts", link.totalAttempts],
    ["total_disconnect_time_sec", Math.floor(link.downtimeMs(steadyMs()) / 1000)],
  ];
  if (link.upSinceMs !== undefined)
    fields.push(["master_link_up_since_seconds", Math.floor((steadyMs() - link.upSinceMs) / 1000)]);
  return fields;
}
