// The node's administration as handlers see it: what CONFIG, CLIENT, INFO, MEMORY and SHUTDOWN ask for.
import { heapShape, type HeapShape } from "../../engine/shapes.ts";
import type { Administration, MemoryStats, ShutdownRequest } from "../../commands/administration.ts";
import type { Client } from "../../commands/context.ts";
import { nowUs } from "../../io/clock.ts";
import { contained } from "../../io/fault-domain.ts";
import { resolveHost } from "../../io/dns.ts";
import { readBeforeRewrite, DiskError } from "../../io/disk.ts";
import { rewriteFile } from "../../io/files/rewrite-file.ts";
import { machineBytes, residentBytes, jsHeapUsage } from "../../io/process.ts";
import { bytesOf } from "../../resp/byte-text.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { connectionOf } from "../connections/client.ts";
import type { Clients } from "../connections/clients.ts";
import type { Config } from "../../config/config.ts";
import { rewriteConfiguration } from "../../config/rewrite.ts";
import { configure } from "./configure.ts";
import { NodeDebugging } from "./debugging.ts";
import { renderInfo } from "./info.ts";
import type { LatencyMonitor } from "../base/latency-monitor.ts";
import { NodeFacts } from "./info-facts.ts";
import type { Node } from "../node.ts";
import type { Slowlog } from "../execution/slowlog.ts";
import { VERSION } from "../../config/version.ts";

export class Admin implements Administration {
  readonly version = VERSION;
  readonly clients: Clients;
  readonly config: Config;
  readonly slowlog: Slowlog;
  readonly latencyMonitor: LatencyMonitor;
  readonly persistence: Administration["persistence"];
  readonly appendOnly: Administration["appendOnly"];
  readonly debugging: NodeDebugging;
  readonly facts: NodeFacts;
  readonly #startupBytes: number;

  constructor(private readonly node: Node) {
    const { config, clients, latencyMonitor, stats } = node;
    this.latencyMonitor = latencyMonitor;
    this.slowlog = node.slowlog;
    this.clients = clients;
    this.config = config;
    this.persistence = node.persistence;
    this.appendOnly = node.aof;
    this.debugging = new NodeDebugging(node);
    this.#startupBytes = node.memory.usedBytes;
    this.facts = new NodeFacts(node, () => this.memoryStats());
    config.watch("latency-tracking", (isOn) => (stats.tracksLatency = isOn));
    config.onChange("requirepass", (password) => {
      // Without a password whoever is connected is the default user.
      if (password === "") for (const client of clients.all()) client.authenticated = true;
    });
  }

  get isReplica(): boolean {
    return this.node.role.isReplica;
  }

  microseconds(): number {
    return nowUs();
  }

  info(sections: ReadonlySet<string>): string {
    return renderInfo(this.facts, sections);
  }

  heapShape(): HeapShape {
    return heapShape(this.node.memory);
  }

  memoryStats(): MemoryStats {
    const { memory, keys, stats, backlog } = this.node;
    let replicaBuffers = this.node.replication.master.fullSyncBytes;
    let clientBuffers = 0;
    let jsHeapBytes = replicaBuffers;
    for (const client of this.clients.all()) {
      if (client.kind === "replica") replicaBuffers += client.memoryBytes;
      else clientBuffers += client.memoryBytes;
      jsHeapBytes += client.jsHeapBytes;
    }
    const engineUsed = memory.usedBytes;
    // What replicas that lag keep of the backlog beyond its size is told as theirs.
    const logged = backlog.memoryBytes;
    const hasReplicas = replicaBuffers > 0;
    const backlogBytes = hasReplicas ? Math.min(logged, this.config.number("repl-backlog-size")) : logged;
    replicaBuffers += logged - backlogBytes;
    const clusterLinks = this.node.cluster?.bus.waitingBytes ?? 0;
    const aofBuffer = this.node.aof.memoryBytes;
    const scripts = this.node.scripting.facts;
    const lua = scripts.memoryBytes + this.node.functions.memoryBytes;
    const buffers = aofBuffer + backlogBytes + replicaBuffers + clientBuffers + clusterLinks + lua;
    return {
      used: engineUsed + aofBuffer + logged + jsHeapBytes + clusterLinks + lua,
      peak: stats.peakMemoryBytes,
      startup: this.#startupBytes,
      overhead: this.#startupBytes + buffers,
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
      defragPercent: this.node.defrag.percent,
    };
  }

  purgeMemory(): boolean {
    const { idleMemory } = this.node;
    idleMemory.purge();
    return idleMemory.isSupported;
  }

  latencyOf(id: number): ReturnType<Administration["latencyOf"]> {
    const times = this.node.stats.latency[id];
    return times === undefined || times.count === 0
      ? undefined
      : { calls: times.count, upTo: times.cumulative() };
  }

  resetStatistics(): void {
    const { stats, memory, keys, changes, eviction } = this.node;
    stats.reset(memory.usedBytes);
    keys.resetLookups();
    keys.resetLazyFreed();
    this.node.defrag.resetStatistics();
    changes.expiredKeys = 0;
    changes.evictedKeys = 0;
    eviction.exceededMs = 0;
    this.node.aof.resetStatistics();
    this.node.slotStats.reset();
  }

  configure(...args: Parameters<Administration["configure"]>): void {
    configure(this.node, ...args);
  }

  rewriteConfig(includesDefaults = false): string | undefined {
    const { file } = this.config;
    if (file === undefined) return "The server is running without a config file";
    try {
      const old = readBeforeRewrite(file);
      rewriteFile(file, bytesOf(rewriteConfiguration(old, this.config, { includesDefaults })));
      return undefined;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.warn(`CONFIG REWRITE failed: ${error.reason}`);
      return `Rewriting config file: ${error.reason}`;
    }
  }

  pauseClients(what: "all" | "write", untilMs: number): void {
    this.node.pauses.begin("operator", what, untilMs);
  }

  resumeClients(): void {
    this.node.pauses.end("operator");
  }

  unblock(client: Client, how: "timeout" | "error"): boolean {
    const found = this.clients.get(client.id);
    return found !== undefined && this.node.blockedClients.unblock(found, how);
  }

  resolveHost(client: Client, name: string, answer: (reply: Reply, ip: string | undefined) => void): void {
    const { blockedClients } = this.node;
    const connection = connectionOf(client);
    blockedClients.block(connection, 0, {});
    const found = contained((ip: string | undefined) =>
      blockedClients.unblockWithReply(connection, (reply) => answer(reply, ip)),
    );
    void resolveHost(name).then(found);
  }

  shutdown(client: Client, request: ShutdownRequest): string | undefined {
    const { node } = this;
    if (request.save !== false && node.scripting.busy !== undefined) throw node.scripting.busy;
    const connection = connectionOf(client);
    node.log.write("warning", "User requested shutdown...");
    let isAnswered = false;
    let refusal: string | undefined;
    node.shutdown.request(request, (answer) => {
      if (!isAnswered) return void ([isAnswered, refusal] = [true, answer]);
      if (answer !== undefined)
        node.blockedClients.unblockWithError(connection, new ReplyError(`ERR ${answer}`));
    });
    if (!isAnswered) node.blockedClients.block(connection, 0, {});
    isAnswered = true;
    return refusal;
  }

  abortShutdown(): boolean {
    return this.node.shutdown.abort();
  }

  warn(text: string): void {
    this.node.log.warn(text);
  }
}
