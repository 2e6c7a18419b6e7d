// INFO: what the node knows of itself, in sections of `field:value` lines. Names and order are Redis 7.0's, so that
// tools read it; what Redis counts and this server does not have at all (forks, modules, scripts) is truly zero.
import type { MemoryStats } from "../../commands/administration.ts";
import type { Row } from "../../commands/table.ts";
import { multiplexingApi } from "../../io/process.ts";
import { fromUnicode } from "../../resp/byte-text.ts";
import { REDIS_VERSION } from "../../resp/compatibility.ts";
import { type Field, renderSections, type Section } from "../../resp/info-fields.ts";
import type { Config } from "../../config/config.ts";
import type { NodeAof } from "../persistence/aof/aof.ts";
import type { LoadProgress } from "../persistence/stepped-load.ts";
import type { ReplicaStatus } from "../replication/replica-status.ts";
import type { Stats } from "../base/stats.ts";

/** The data on disk. */
export interface PersistenceFacts {
  /** Since the last save. */
  readonly changes: number;
  readonly lastSaveSeconds: number;
  readonly lastSucceeded: boolean;
  /** Of the last background save; -1 = there was none. */
  readonly lastSeconds: number;
  readonly saves: number;
  /** The background save under way. */
  readonly progress:
    { readonly seconds: number; readonly keysDone: number; readonly keysTotal: number } | undefined;
  /** What the start found on disk. */
  readonly loaded: { readonly keys: number; readonly expired: number };
  /** Data on its way into memory. */
  readonly loading: LoadProgress | undefined;
  /** A full sync is arriving while the old data is served. */
  readonly isLoadingAsync: boolean;
  readonly aof: NodeAof;
  readonly aofError: string | undefined;
}

/** The append-only file. */
/** What INFO asks the node. Each is read when INFO runs. */
export interface InfoFacts {
  readonly config: Config;
  readonly stats: Stats;
  readonly rows: readonly Row[];
  readonly process: {
    readonly version: string;
    readonly runtime: string;
    readonly operatingSystem: string;
    readonly executable: string;
    /** `systemd`, `upstart` or `no`. */
    readonly serviceManager: string;
    readonly id: number;
    readonly runId: string;
    readonly startedAtMs: number;
    readonly port: number;
    /** Milliseconds until a shutdown waits no longer for others; undefined = none is under way. */
    readonly shutdownInMs: number | undefined;
    cpuSeconds(): { readonly user: number; readonly system: number };
    /** Of the thread that serves requests; undefined = not known. */
    threadCpuSeconds(): { readonly user: number; readonly system: number } | undefined;
  };
  readonly clients: {
    readonly connected: number;
    readonly blocked: number;
    /** Those of them that wait no longer than they said. */
    readonly timed: number;
    readonly tracking: number;
    readonly largestInputBytes: number;
    readonly largestOutputBytes: number;
    readonly clusterLinkCount: number;
  };
  /** Whether nodes.conf could be saved the last time; undefined = cluster mode is off. */
  readonly isClusterSaved: boolean | undefined;
  /** What is kept for clients that track keys. */
  readonly pubsub: {
    readonly channelCount: number;
    readonly patternCount: number;
    readonly shardChannelCount: number;
  };
  readonly migration: { readonly cachedLinkCount: number };
  readonly functions: {
    readonly libraryCount: number;
    readonly functionCount: number;
    /** Of the texts of libraries. */
    readonly codeBytes: number;
    /** Of their interpreter. */
    readonly memoryBytes: number;
  };
  readonly tracking: { readonly keyCount: number; readonly itemCount: number; readonly prefixCount: number };
  memory(): MemoryStats;
  readonly persistence: PersistenceFacts;
  /** Keys looked for and found or not, and found expired, since CONFIG RESETSTAT. */
  readonly lookups: { readonly hits: number; readonly misses: number; readonly expired: number };
  /** Keys evicted since then, and how long memory was above its ceiling, in all and by now. */
  readonly eviction: {
    readonly keys: number;
    readonly exceededMs: number;
    readonly currentExceededMs: number;
  };
  /** Blocks moved since then to empty pages, and the time that took. */
  readonly defrag: { readonly movedBlocks: number; readonly totalMs: number };
  /** Lines of the replication section, from whoever replicates. */
  replication(): readonly Field[];
  replicas(): readonly ReplicaStatus[];
  /** Fields of CLUSTER INFO; none if cluster mode is off. */
  clusterInfo(): readonly Field[];
  /** Lines of the sentinel section; undefined = this is a server. */
  sentinel(): readonly Field[] | undefined;
  /** By database number, those that hold keys. */
  keyspace(): readonly { database: number; keys: number; expires: number; averageTtlMs: number }[];
  nowUs(): number;
}

/** `1.5M`, as INFO's `_human` lines write bytes. */
export function humanBytes(bytes: number): string {
  if (bytes < 1024) return `${bytes}B`;
  let unit = 0;
  let size = bytes / 1024;
  while (size >= 1024 && unit < 4) {
    size /= 1024;
    unit++;
  }
  return `${size.toFixed(2)}${"KMGTP"[unit]}`;
}

const percent = (part: number, whole: number): string =>
  `${whole === 0 ? "0.00" : ((part / whole) * 100).toFixed(2)}%`;
const ratio = (part: number, whole: number): string => (whole === 0 ? 0 : part / whole).toFixed(2);

const SECTIONS: Readonly<Record<string, (facts: InfoFacts) => readonly Field[]>> = {
  Server: serverSection,
  Clients: clientsSection,
  Memory: memorySection,
  Persistence: persistenceSection,
  Stats: (facts) => [...trafficLines(facts), ...keyspaceLines(facts), ...errorLines(facts)],
  Replication: (facts) => facts.replication(),
  CPU: cpuSection,
  Modules: () => [],
  Commandstats: commandSection,
  Errorstats: ({ stats }) =>
    Array.from(stats.errors, ([code, count]) => [`errorstat_${code}`, { count }] as const).toSorted(
      ([a], [b]) => (a < b ? -1 : 1),
    ),
  Latencystats: latencySection,
  Cluster: ({ config, isClusterSaved }) => [
    ["cluster_enabled", config.flag("cluster-enabled") ? 1 : 0],
    ...(isClusterSaved === undefined
      ? []
      : [["cluster_config_last_write_status", isClusterSaved ? "ok" : "err"] as const]),
  ],
  Keyspace: keyspaceSection,
  Sentinel: (facts) => facts.sentinel() ?? [],
};

/** What a sentinel tells; the last of these is its alone. */
const SENTINEL_SECTIONS = new Set(["Server", "Clients", "Stats", "CPU", "Sentinel"]);

/** Left out unless asked for. */
const NON_DEFAULT_SECTIONS = new Set(["Commandstats", "Latencystats"]);

/** Whether the node has this section: a Sentinel has few, and a server lacks the Sentinel section. */
export const hasSection = ({ config }: InfoFacts, name: string): boolean =>
  config.isSentinel ? SENTINEL_SECTIONS.has(name) : name !== "Sentinel";

/** Reads the fields of the node's sections that `isWanted` accepts. */
export const readSections = (facts: InfoFacts, isWanted: (name: string) => boolean): readonly Section[] =>
  Object.entries(SECTIONS)
    .filter(([name]) => hasSection(facts, name) && isWanted(name))
    .map(([name, fields]) => [name, fields(facts)]);

/**
 * @param requested section names in lower case; none = the default ones
 * @returns text that stands for bytes
 */
export function renderInfo(facts: InfoFacts, requested: ReadonlySet<string>): string {
  const all = requested.has("all") || requested.has("everything");
  const byDefault = requested.size === 0 || requested.has("default");
  const isWanted = (name: string): boolean =>
    all || (byDefault && !NON_DEFAULT_SECTIONS.has(name)) || requested.has(name.toLowerCase());
  return renderSections(readSections(facts, isWanted));
}

function serverSection(facts: InfoFacts): readonly Field[] {
  const { process, config } = facts;
  const nowUs = facts.nowUs();
  const uptime = Math.floor((nowUs / 1000 - process.startedAtMs) / 1000);
  return [
    ["redis_version", REDIS_VERSION],
    ["slotmesh_version", process.version],
    ["redis_git_sha1", "00000000"],
    ["redis_git_dirty", 0],
    ["redis_build_id", "0"],
    ["redis_mode", config.mode],
    ["os", fromUnicode(process.operatingSystem)],
    ["arch_bits", 64],
    ["monotonic_clock", "POSIX clock_gettime"],
    ["multiplexing_api", multiplexingApi],
    ["atomicvar_api", "none"],
    ["gcc_version", "0.0.0"],
    ["runtime", process.runtime],
    ["process_id", process.id],
    ["process_supervised", process.serviceManager],
    ["run_id", process.runId],
    ["tcp_port", process.port],
    ["server_time_usec", Math.floor(nowUs)],
    ["uptime_in_seconds", uptime],
    ["uptime_in_days", Math.floor(uptime / 86400)],
    ["hz", config.number("hz")],
    ["configured_hz", config.number("hz")],
    ["lru_clock", Math.floor(nowUs / 1e6) % 2 ** 24],
    ["executable", fromUnicode(process.executable)],
    ["config_file", fromUnicode(config.file ?? "")],
    ["io_threads_active", 0],
    ...(process.shutdownInMs === undefined
      ? []
      : [["shutdown_in_milliseconds", process.shutdownInMs] as const]),
  ];
}

function clientsSection({ clients, config }: InfoFacts): readonly Field[] {
  return [
    ["connected_clients", clients.connected],
    ["cluster_connections", clients.clusterLinkCount],
    ["maxclients", config.number("maxclients")],
    ["client_recent_max_input_buffer", clients.largestInputBytes],
    ["client_recent_max_output_buffer", clients.largestOutputBytes],
    ["blocked_clients", clients.blocked],
    ["tracking_clients", clients.tracking],
    ["clients_in_timeout_table", clients.timed],
  ];
}

function memorySection({ memory: measure, config, functions }: InfoFacts): readonly Field[] {
  const memory = measure();
  const { used, scripts, startup, resident } = memory;
  const peak = Math.max(memory.peak, used);
  const dataset = Math.max(0, used - memory.overhead);
  const limit = config.number("maxmemory");
  return [
    ["used_memory", used],
    ["used_memory_human", humanBytes(used)],
    ["used_memory_rss", resident],
    ["used_memory_rss_human", humanBytes(resident)],
    ["used_memory_peak", peak],
    ["used_memory_peak_human", humanBytes(peak)],
    ["used_memory_peak_perc", percent(used, peak)],
    ["used_memory_overhead", memory.overhead],
    ["used_memory_startup", startup],
    ["used_memory_dataset", dataset],
    ["used_memory_dataset_perc", percent(dataset, used - startup)],
    ["allocator_allocated", memory.engineUsed],
    ["allocator_active", memory.engineActive],
    ["allocator_resident", memory.engineResident],
    ["total_system_memory", memory.systemMemory],
    ["total_system_memory_human", humanBytes(memory.systemMemory)],
    ["used_memory_lua", scripts.memoryBytes],
    ["used_memory_vm_eval", scripts.memoryBytes],
    ["used_memory_lua_human", humanBytes(scripts.memoryBytes)],
    ["used_memory_scripts_eval", scripts.codeBytes],
    ["number_of_cached_scripts", scripts.count],
    ["number_of_functions", functions.functionCount],
    ["number_of_libraries", functions.libraryCount],
    ["used_memory_vm_functions", functions.memoryBytes],
    ["used_memory_vm_total", scripts.memoryBytes + functions.memoryBytes],
    ["used_memory_vm_total_human", humanBytes(scripts.memoryBytes + functions.memoryBytes)],
    ["used_memory_functions", functions.codeBytes],
    ["used_memory_scripts", scripts.codeBytes + functions.codeBytes],
    ["used_memory_scripts_human", humanBytes(scripts.codeBytes + functions.codeBytes)],
    ["maxmemory", limit],
    ["maxmemory_human", humanBytes(limit)],
    ["maxmemory_policy", config.text("maxmemory-policy")],
    ["allocator_frag_ratio", ratio(memory.engineActive, memory.engineUsed)],
    ["allocator_frag_bytes", memory.engineActive - memory.engineUsed],
    ["allocator_rss_ratio", ratio(memory.engineResident, memory.engineActive)],
    ["allocator_rss_bytes", memory.engineResident - memory.engineActive],
    ["rss_overhead_ratio", ratio(resident, memory.engineResident)],
    ["rss_overhead_bytes", resident - memory.engineResident],
    ["mem_fragmentation_ratio", ratio(resident, used)],
    ["mem_fragmentation_bytes", resident - used],
    ["mem_not_counted_for_evict", used - memory.engineUsed],
    ["mem_replication_backlog", memory.backlog],
    ["mem_total_replication_buffers", memory.backlog + memory.replicaBuffers],
    ["mem_clients_slaves", memory.replicaBuffers],
    ["mem_clients_normal", memory.clientBuffers],
    ["mem_cluster_links", memory.clusterLinks],
    ["mem_aof_buffer", memory.aofBuffer],
    ["mem_allocator", "slotmesh-wasm"],
    ["active_defrag_running", Math.ceil(memory.defragPercent)],
    ["lazyfree_pending_objects", memory.pendingFreeObjects],
    ["lazyfreed_objects", memory.releasedObjects],
    ["js_heap_used", memory.jsHeap.liveBytes],
    ["js_heap_total", memory.jsHeap.totalBytes],
  ];
}

function persistenceSection({ persistence, nowUs }: InfoFacts): readonly Field[] {
  const { progress, loaded, loading, aof } = persistence;
  const { keysDone, keysTotal } = progress ?? aof.rewriter.progress ?? { keysDone: 0, keysTotal: 0 };
  return [
    ["loading", loading === undefined ? 0 : 1],
    ["async_loading", persistence.isLoadingAsync ? 1 : 0],
    ["current_cow_peak", 0],
    ["current_cow_size", 0],
    ["current_cow_size_age", 0],
    ["current_fork_perc", keysTotal === 0 ? "0.00" : ((keysDone / keysTotal) * 100).toFixed(2)],
    ["current_save_keys_processed", keysDone],
    ["current_save_keys_total", keysTotal],
    ["rdb_changes_since_last_save", persistence.changes],
    ["rdb_bgsave_in_progress", progress === undefined ? 0 : 1],
    ["rdb_last_save_time", persistence.lastSaveSeconds],
    ["rdb_last_bgsave_status", persistence.lastSucceeded ? "ok" : "err"],
    ["rdb_last_bgsave_time_sec", persistence.lastSeconds],
    ["rdb_current_bgsave_time_sec", progress?.seconds ?? -1],
    ["rdb_saves", persistence.saves],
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
    ["aof_last_write_status", persistence.aofError === undefined ? "ok" : "err"],
    ["aof_last_cow_size", 0],
    ["module_fork_in_progress", 0],
    ["module_fork_last_cow_size", 0],
    ...(aof.state === "off" ? [] : aofLines(aof)),
    ...(loading === undefined ? [] : loadingLines(loading, nowUs())),
  ];
}

function aofLines(aof: NodeAof): readonly Field[] {
  return [
    ["aof_current_size", aof.rotation.sizeBytes],
    ["aof_base_size", aof.rotation.baseBytes],
    ["aof_pending_rewrite", aof.rewriter.isScheduled ? 1 : 0],
    ["aof_buffer_length", aof.waitingBytes],
    ["aof_pending_bio_fsync", aof.writer.isSyncing ? 1 : 0],
    ["aof_delayed_fsync", aof.writer.delayedSyncs],
  ];
}

function loadingLines(
  { sinceMs, loadedBytes, totalBytes, usedMemory }: LoadProgress,
  nowUs: number,
): readonly Field[] {
  const seconds = Math.floor(nowUs / 1e6) - Math.floor(sinceMs / 1000);
  // Where nobody said how long the data is, what it took in memory stands for it, badly: all of it never seems to be there.
  const whole = totalBytes ?? usedMemory;
  const share = whole === 0 ? 0 : (loadedBytes / whole) * 100;
  const bytesLeft = whole === 0 ? 1 : Math.max(whole - loadedBytes, totalBytes === undefined ? 1 : 0);
  return [
    ["loading_start_time", Math.floor(sinceMs / 1000)],
    ["loading_total_bytes", totalBytes ?? 0],
    ["loading_rdb_used_mem", usedMemory],
    ["loading_loaded_bytes", loadedBytes],
    ["loading_loaded_perc", Math.min(share, totalBytes === undefined ? 99.99 : 100).toFixed(2)],
    ["loading_eta_seconds", seconds === 0 ? 1 : Math.floor((seconds * bytesLeft) / (loadedBytes + 1))],
  ];
}

function trafficLines({ stats }: InfoFacts): readonly Field[] {
  const { totals } = stats;
  const kilobytes = (rate: Parameters<Stats["rate"]>[0]): string => (stats.rate(rate) / 1024).toFixed(2);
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
  ];
}

function keyspaceLines({
  stats: { totals },
  lookups,
  eviction,
  defrag,
  tracking,
  pubsub,
  migration,
}: InfoFacts): readonly Field[] {
  return [
    ["expired_keys", lookups.expired],
    ["expired_stale_perc", (totals.expiredFraction * 100).toFixed(2)],
    ["expired_time_cap_reached_count", totals.expireTimeCapCount],
    ["expire_cycle_cpu_milliseconds", Math.floor(totals.expireCycleMs)],
    ["evicted_keys", eviction.keys],
    ["evicted_clients", totals.evictedClients],
    ["total_eviction_exceeded_time", Math.floor(eviction.exceededMs)],
    ["current_eviction_exceeded_time", Math.floor(eviction.currentExceededMs)],
    ["keyspace_hits", lookups.hits],
    ["keyspace_misses", lookups.misses],
    ["pubsub_channels", pubsub.channelCount],
    ["pubsub_patterns", pubsub.patternCount],
    ["pubsubshard_channels", pubsub.shardChannelCount],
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
  ];
}

function errorLines({ stats: { totals } }: InfoFacts): readonly Field[] {
  return [
    ["unexpected_error_replies", 0],
    ["total_error_replies", totals.errorReplies],
    ["dump_payload_sanitizations", 0],
    ["total_reads_processed", totals.reads],
    ["total_writes_processed", totals.writes],
    ["io_threaded_reads_processed", 0],
    ["io_threaded_writes_processed", 0],
    ["reply_buffer_shrinks", 0],
    ["reply_buffer_expands", 0],
  ];
}

function cpuSection({ process }: InfoFacts): readonly Field[] {
  const { user, system } = process.cpuSeconds();
  const thread = process.threadCpuSeconds();
  return [
    ["used_cpu_sys", system.toFixed(6)],
    ["used_cpu_user", user.toFixed(6)],
    ["used_cpu_sys_children", "0.000000"],
    ["used_cpu_user_children", "0.000000"],
    ...(thread === undefined
      ? []
      : ([
          ["used_cpu_sys_main_thread", thread.system.toFixed(6)],
          ["used_cpu_user_main_thread", thread.user.toFixed(6)],
        ] as const)),
  ];
}

/** The counters of one command. */
export interface CommandCounters {
  readonly name: string;
  readonly calls: number;
  readonly us: number;
  readonly rejected: number;
  readonly failed: number;
}

/** Returns the commands that were called or rejected since the last reset. */
export function commandCounters({ stats, rows }: InfoFacts): readonly CommandCounters[] {
  return rows
    .map(({ id, fullName }) => ({
      name: fullName,
      calls: stats.calls[id] ?? 0,
      us: Math.floor(stats.us[id] ?? 0),
      rejected: stats.rejected[id] ?? 0,
      failed: stats.failed[id] ?? 0,
    }))
    .filter(({ calls, rejected, failed }) => calls > 0 || rejected > 0 || failed > 0);
}

function commandSection(facts: InfoFacts): readonly Field[] {
  return commandCounters(facts).map(({ name, calls, us, rejected, failed }) => [
    `cmdstat_${name}`,
    { calls, usec: us, usec_per_call: ratio(us, calls), rejected_calls: rejected, failed_calls: failed },
  ]);
}

/** The latency of one command at each configured percentile, rounded to a nanosecond. */
export interface CommandLatency {
  readonly name: string;
  readonly points: readonly { readonly percentile: number; readonly us: number }[];
}

export function commandLatencies({ stats, rows, config }: InfoFacts): readonly CommandLatency[] {
  if (!config.flag("latency-tracking")) return [];
  const percentiles = config.value("latency-tracking-info-percentiles");
  return rows.flatMap(({ id, fullName }) => {
    const histogram = stats.latency[id];
    if (histogram === undefined) return [];
    const usAt = (percentile: number): number => Math.round(histogram.percentile(percentile)) / 1000;
    return {
      name: fullName,
      points: percentiles.map((percentile) => ({ percentile, us: usAt(percentile) })),
    };
  });
}

function latencySection(facts: InfoFacts): readonly Field[] {
  return commandLatencies(facts).map(({ name, points }) => [
    `latency_percentiles_usec_${name}`,
    // Not attributes: the same percentile may be configured twice.
    points.map(({ percentile, us }) => `p${percentile}=${us.toFixed(3)}`).join(","),
  ]);
}

function keyspaceSection(facts: InfoFacts): readonly Field[] {
  return facts
    .keyspace()
    .map(({ database, keys, expires, averageTtlMs }) => [
      `db${database}`,
      { keys, expires, avg_ttl: Math.floor(averageTtlMs) },
    ]);
}
