// The Memory section of INFO.
import type { MemoryStats } from "../../../commands/administration.ts";
import type { SlotMigrations } from "../../../commands/migration.ts";
import { type Field, humanBytes } from "../../../resp/info-fields.ts";
import type { NodeFunctions } from "../../execution/scripting/functions.ts";
import { ratio } from "../info.ts";
import type { Parts } from "../parts.ts";

const percent = (part: number, whole: number): string =>
  `${(whole === 0 ? 0 : (part / whole) * 100).toFixed(2)}%`;

interface MemoryParts extends Parts<"config" | "stats"> {
  readonly functions: NodeFunctions;
  readonly slotMigrations: Pick<SlotMigrations, "jobs">;
}

export function memoryFields(memory: MemoryStats, parts: MemoryParts): readonly Field[] {
  const { config, functions, slotMigrations, stats } = parts;
  const running = slotMigrations.jobs.filter(({ endedAtMs }) => endedAtMs === undefined);
  const { codeBytes, functionCount, libraryCount } = functions.catalogue;
  const { used, scripts, startup, resident } = memory;
  const peak = Math.max(memory.peak, used);
  const dataset = Math.max(0, used - memory.overhead);
  const limit = config.number("maxmemory");
  const exempt = config.value("maxmemory-exempt-databases").join(",");
  return [
    ["used_memory", used],
    ["used_memory_human", humanBytes(used)],
    ["used_memory_rss", resident],
    ["used_memory_rss_human", humanBytes(resident)],
    ["used_memory_peak", peak],
    ["used_memory_peak_human", humanBytes(peak)],
    ["used_memory_peak_time", Math.floor(stats.peakMemoryAtMs / 1000)],
    ["used_memory_peak_perc", percent(used, peak)],
    ["used_memory_overhead", memory.overhead],
    ["used_memory_startup", startup],
    ["used_memory_dataset", dataset],
    ["used_memory_dataset_perc", percent(dataset, used - startup)],
    ["allocator_allocated", memory.engineUsed],
    ["allocator_active", memory.engineActive],
    ["allocator_resident", memory.engineResident],
    ["allocator_muzzy", 0],
    ["total_system_memory", memory.systemMemory],
    ["total_system_memory_human", humanBytes(memory.systemMemory)],
    ["used_memory_lua", scripts.memoryBytes],
    ["used_memory_vm_eval", scripts.memoryBytes],
    ["used_memory_lua_human", humanBytes(scripts.memoryBytes)],
    ["used_memory_scripts_eval", scripts.codeBytes],
    ["number_of_cached_scripts", scripts.count],
    ["number_of_functions", functionCount],
    ["number_of_libraries", libraryCount],
    ["used_memory_vm_functions", functions.memoryBytes],
    ["used_memory_vm_total", scripts.memoryBytes + functions.memoryBytes],
    ["used_memory_vm_total_human", humanBytes(scripts.memoryBytes + functions.memoryBytes)],
    ["used_memory_functions", codeBytes],
    ["used_memory_scripts", scripts.codeBytes + codeBytes],
    ["used_memory_scripts_human", humanBytes(scripts.codeBytes + codeBytes)],
    ["maxmemory", limit],
    ["maxmemory_human", humanBytes(limit)],
    ["maxmemory_policy", config.text("maxmemory-policy")],
    ...(exempt === "" ? [] : [["maxmemory_exempt_databases", exempt] as const]),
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
    ["mem_replica_full_sync_buffer", memory.fullSyncBuffer],
    ["mem_clients_slaves", memory.replicaBuffers],
    ["mem_clients_normal", memory.clientBuffers],
    ["mem_clients_normal_shared", 0],
    ["mem_clients_normal_unshared", 0],
    ["mem_cluster_slot_migration_output_buffer", running.reduce((sum, job) => sum + job.backlogBytes, 0)],
    ["mem_cluster_slot_migration_input_buffer", 0],
    ["mem_cluster_slot_migration_input_buffer_peak", 0],
    ["mem_cluster_links", memory.clusterLinks],
    ["mem_aof_buffer", memory.aofBuffer],
    ["mem_allocator", "slotmesh-wasm"],
    ["mem_overhead_db_hashtable_rehashing", 0],
    ["active_defrag_running", Math.ceil(memory.defragPercent)],
    ["lazyfree_pending_objects", memory.pendingFreeObjects],
    ["lazyfreed_objects", memory.releasedObjects],
    ["memory_ceiling", memory.ceiling],
    ["memory_reserve", memory.reserve],
    ["memory_headroom", memory.headroom],
    ["js_heap_used", memory.jsHeap.liveBytes],
    ["js_heap_total", memory.jsHeap.totalBytes],
  ];
}
