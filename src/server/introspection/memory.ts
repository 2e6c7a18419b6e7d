// Memory accounting for MEMORY and INFO.
import type { Administration, MemoryStats } from "../../commands/administration.ts";
import { heapShape } from "../../engine/shapes.ts";
import { jsHeapUsage, machineBytes, residentBytes } from "../../io/process.ts";
import type { Config } from "../../config/config.ts";
import type { Keys } from "../../engine/keys.ts";
import type { Memory } from "../../engine/memory.ts";
import type { Backlog } from "../../replication/backlog.ts";
import type { Stats } from "../base/stats.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Clients } from "../connections/clients.ts";
import type { NodeFunctions } from "../execution/scripting/functions.ts";
import type { NodeScripting } from "../execution/scripting/scripting.ts";
import type { NodeAof } from "../persistence/aof/aof.ts";
import type { Defrag } from "../writes/defrag.ts";
import type { IdleMemory } from "../writes/idle-memory.ts";

export interface MemoryParts {
  readonly config: Config;
  readonly memory: Memory;
  readonly keys: Keys;
  readonly stats: Stats;
  readonly backlog: Backlog;
  readonly clients: Clients;
  readonly defrag: Defrag;
  readonly idleMemory: IdleMemory;
  readonly scripting: NodeScripting;
  readonly functions: NodeFunctions;
  readonly aof: NodeAof;
  readonly master: { readonly fullSyncBytes: number };
  readonly cluster: Cluster | undefined;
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
  let replicaBuffers = parts.master.fullSyncBytes;
  let clientBuffers = 0;
  let jsHeapBytes = replicaBuffers;
  for (const client of clients.all()) {
    if (client.kind === "replica") replicaBuffers += client.memoryBytes;
    else clientBuffers += client.memoryBytes;
    jsHeapBytes += client.jsHeapBytes;
  }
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
  return {
    used: engineUsed + aofBuffer + logged + jsHeapBytes + clusterLinks + lua,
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
    systemMemory: machineBytes(),
    backlog: backlogBytes,
    aofBuffer,
    replicaBuffers,
    clientBuffers,
    clusterLinks,
    pendingFreeObjects: keys.lazyFreePendingObjects,
    releasedObjects: keys.lazyFreedObjects,
    defragPercent: defrag.percent,
  };
}
