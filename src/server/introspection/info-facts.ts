// What INFO tells of a node, read from it when INFO runs.
import { clusterInfoFields } from "../../cluster/requests/replies.ts";
import type { MemoryStats } from "../../commands/administration.ts";
import { nowMs, nowUs } from "../../io/clock.ts";
import { executable, operatingSystem, processId, cpuSeconds, threadCpuSeconds } from "../../io/process.ts";
import { serviceManager } from "../../io/service-manager.ts";
import { runtime } from "../../io/runtime.ts";
import { randomHex } from "../../io/random.ts";
import type { Field } from "../../resp/info-fields.ts";
import { sentinelFields } from "../../sentinel/commands/fields.ts";
import { type ReplicaStatus, replicaStatus } from "../replication/replica-status.ts";
import type { InfoFacts } from "./info.ts";
import type { Node } from "../node.ts";
import { VERSION } from "../../config/version.ts";

export class NodeFacts implements InfoFacts {
  readonly rows;
  readonly config;
  readonly stats;
  readonly nowUs = nowUs;
  readonly process;
  readonly #startedAtMs = nowMs();

  constructor(
    private readonly node: Node,
    readonly memory: () => MemoryStats,
  ) {
    this.rows = node.table.rows;
    this.config = node.config;
    this.stats = node.stats;
    this.process = {
      version: VERSION,
      runtime,
      operatingSystem: operatingSystem(),
      executable,
      serviceManager: serviceManager(this.config.value("supervised")) ?? "no",
      id: processId,
      runId: randomHex(20),
      startedAtMs: this.#startedAtMs,
      get port(): number {
        return node.port;
      },
      get shutdownInMs(): number | undefined {
        return node.shutdown.remainingMs;
      },
      cpuSeconds,
      threadCpuSeconds,
    };
  }

  get pubsub(): InfoFacts["pubsub"] {
    return this.node.pubsub;
  }

  get functions(): InfoFacts["functions"] {
    const { catalogue, memoryBytes } = this.node.functions;
    const { libraryCount, functionCount, codeBytes } = catalogue;
    return { libraryCount, functionCount, codeBytes, memoryBytes };
  }

  get migration(): InfoFacts["migration"] {
    return this.node.migration;
  }

  get tracking(): InfoFacts["tracking"] {
    return this.node.tracking;
  }

  get clients(): InfoFacts["clients"] {
    let blocked = 0;
    let largestInputBytes = 0;
    let largestOutputBytes = 0;
    for (const client of this.node.clients.all()) {
      if (client.isWaiting) blocked++;
      largestInputBytes = Math.max(largestInputBytes, client.inputBytes);
      largestOutputBytes = Math.max(largestOutputBytes, client.outputBytes);
    }
    const clusterLinkCount = this.node.cluster?.bus.connectionCount ?? 0;
    return {
      connected: this.node.clients.count - this.node.replication.master.replicas.length,
      blocked,
      timed: this.node.blockedClients.withTimeoutCount,
      tracking: this.node.tracking.clientCount,
      largestInputBytes,
      largestOutputBytes,
      clusterLinkCount,
    };
  }

  get isClusterSaved(): boolean | undefined {
    return this.node.cluster?.isSaved;
  }

  get persistence(): InfoFacts["persistence"] {
    const { aof, persistence, changes, loading } = this.node;
    const { lastSaveSeconds, lastSucceeded, lastSeconds, saves, progress, loaded } = persistence;
    return {
      changes: changes.sinceSave,
      lastSaveSeconds,
      lastSucceeded,
      lastSeconds,
      saves,
      progress,
      loaded,
      loading,
      isLoadingAsync: this.node.replication.replica.isLoadingAsync,
      aof,
      aofError: this.node.conditions.aofError,
    };
  }

  get lookups(): InfoFacts["lookups"] {
    const { keys, changes } = this.node;
    return { ...keys.lookups, expired: changes.expiredKeys };
  }

  get eviction(): InfoFacts["eviction"] {
    const { eviction, changes } = this.node;
    const { exceededMs, currentExceededMs } = eviction;
    return { keys: changes.evictedKeys, exceededMs: exceededMs + currentExceededMs, currentExceededMs };
  }

  get defrag(): InfoFacts["defrag"] {
    return this.node.defrag;
  }

  sentinel(): readonly Field[] | undefined {
    const { sentinel } = this.node;
    return sentinel === undefined ? undefined : sentinelFields(sentinel.state, nowMs());
  }

  clusterInfo(): readonly Field[] {
    const { cluster } = this.node;
    return cluster === undefined ? [] : clusterInfoFields(cluster.state, cluster.linksOverLimit);
  }

  replication(): readonly Field[] {
    return this.node.replication.fields();
  }

  replicas(): readonly ReplicaStatus[] {
    return this.node.replication.master.replicas.map(replicaStatus);
  }

  keyspace(): ReturnType<InfoFacts["keyspace"]> {
    const { keys, databaseCount } = this.node;
    return Array.from({ length: databaseCount }, (_, database) => ({
      database,
      keys: keys.size(database),
      expires: keys.expiring(database),
      averageTtlMs: keys.averageTtlMs(database),
    })).filter((line) => line.keys > 0);
  }
}
