// Memory accounting for MEMORY and INFO.
import type { Administration, MemoryStats } from "../../commands/administration.ts";
import { heapShape } from "../../engine/shapes.ts";
import { monotonicMs } from "../../io/clock.ts";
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

/** The operating system's figures come from files in /proc. Redis samples them at the same interval. */
export const SAMPLE_MS = 100;

class ProcessSample {
  readonly takenAtMs = monotonicMs();
  readonly resident = residentBytes();
  readonly jsHeap = jsHeapUsage();
  readonly systemMemory = machineBytes();
}

export function memoryAdmin(
  parts: MemoryParts,
): Pick<Administration, "memoryStats" | "heapShape" | "purgeMemory"> {
  const { idleMemory, memory } = parts;
  const startupBytes = memory.usedBytes;
  let sample: ProcessSample | undefined;
  return {
    memoryStats() {
      if (sample === undefined || monotonicMs() - sample.takenAtMs >= SAMPLE_MS) sample = new ProcessSample();
      return measure(parts, startupBytes, sample);
    },
    heapShape: () => heapShape(memory),
    purgeMemory() {
      idleMemory.purge();
      sample = undefined;
      return idleMemory.isSupported;
    },
  };
}

function measure(parts: MemoryParts, startupBytes: number, sample: ProcessSample): MemoryStats {
  const { aof, backlog, clients, cluster, config, defrag, functions, keys, memory, scripting, stats } = parts;
  const totals = clients.checks.totals();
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
    resident: sample.resident,
    scripts,
    jsHeap: sample.jsHeap,
    engineUsed,
    engineActive: memory.activeBytes,
    engineResident: memory.activeBytes + memory.idleBytes,
    engineReserved: memory.bytes.length,
    ceiling: config.number("memory-ceiling"),
    reserve: memory.ceiling.reserveBytes,
    headroom: Math.max(0, memory.ceiling.headroomBytes),
    systemMemory: sample.systemMemory,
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
