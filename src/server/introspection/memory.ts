// Memory accounting for MEMORY and INFO.
import type { Administration, MemoryStats } from "../../commands/administration.ts";
import { heapShape } from "../../engine/shapes.ts";
import { jsHeapUsage, machineBytes, residentBytes } from "../../io/process.ts";
import type { Parts } from "./parts.ts";

interface MemoryParts extends Parts<
  | "config"
  | "memory"
  | "keys"
  | "stats"
  | "backlog"
  | "clients"
  | "defrag"
  | "idleMemory"
  | "scripting"
  | "functions"
  | "aof"
  | "cluster"
  | "replica"
> {
  readonly maintenance: { readonly usedBytes: number };
  readonly master: { readonly fullSyncBytes: number };
}

export function memoryAdmin(
  parts: MemoryParts,
): Pick<Administration, "memoryStats" | "heapShape" | "purgeMemory"> {
  const { idleMemory, memory } = parts;
  const startupBytes = memory.usedBytes;
  return {
    memoryStats: () => measure(parts, startupBytes),
    heapShape: () => heapShape(memory),
    purgeMemory() {
      idleMemory.purge();
      return idleMemory.isSupported;
    },
  };
}

function measure(parts: MemoryParts, startupBytes: number): MemoryStats {
  const { aof, backlog, clients, cluster, config, defrag, functions, keys, memory, scripting, stats } = parts;
  const totals = clients.totals.read();
  let replicaBuffers = parts.master.fullSyncBytes + totals.replicaBytes;
  const clientBuffers = totals.normalBytes;
  const jsHeapBytes = parts.master.fullSyncBytes + totals.jsHeapBytes;
  const engineUsed = memory.usedBytes;
  // Backlog beyond `repl-backlog-size` is retained for lagging replicas, and counts as their buffers.
  const logged = backlog.memoryBytes;
  const hasReplicas = replicaBuffers > 0;
  const backlogBytes = hasReplicas ? Math.min(logged, config.number("repl-backlog-size")) : logged;
  replicaBuffers += logged - backlogBytes;
  const clusterLinks = cluster?.bus.waitingBytes ?? 0;
  const aofBuffer = aof.memoryBytes;
  const scripts = scripting.facts;
  const lua = scripts.memoryBytes + functions.memoryBytes;
  const buffers = aofBuffer + backlogBytes + replicaBuffers + clientBuffers + clusterLinks + lua;
  const used = engineUsed + aofBuffer + logged + jsHeapBytes + clusterLinks + lua;
  stats.observeMemory(used, memory.nowMs);
  return {
    used,
    peak: stats.peakMemoryBytes,
    startup: startupBytes,
    overhead: startupBytes + buffers,
    resident: residentBytes(),
    scripts,
    jsHeap: jsHeapUsage(),
    engineUsed,
    engineActive: memory.activeBytes,
    engineResident: memory.activeBytes + memory.idleBytes,
    engineReserved: memory.bytes.length,
    ceiling: config.number("memory-ceiling"),
    reserve: memory.ceiling.reserveBytes,
    headroom: Math.max(0, memory.ceiling.headroomBytes),
    systemMemory: machineBytes(),
    backlog: backlogBytes,
    aofBuffer,
    replicaBuffers,
    fullSyncBuffer: parts.replica.machine.bufferedBytes,
    interpreters: lua,
    clientBuffers,
    clusterLinks,
    searchIndexes: parts.maintenance.usedBytes,
    pendingFreeObjects: keys.reclaim.lazyFreePendingObjects,
    releasedObjects: keys.reclaim.lazyFreedObjects,
    defragPercent: defrag.percent,
  };
}
