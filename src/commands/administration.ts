// Interfaces through which administrative commands (CLIENT, CONFIG, INFO, MEMORY, DEBUG, SHUTDOWN and others)
// access the node's clients, configuration, statistics and persistence. Implemented in src/server.
import type { User } from "../acl/users.ts";
import type { HeapShape } from "../engine/shapes.ts";
import type { Reply } from "../resp/reply.ts";
import type { Client } from "./client.ts";

export interface Clients {
  readonly count: number;
  /** Returns all clients in the order in which they connected. */
  all(): Iterable<Client>;
  get(id: number): Client | undefined;
}

/**
 * Read access to the config directives (see config/directives.ts). Names and values are latin1 strings
 * with one character per byte (see base/byte-text.ts).
 */
export interface Configuration {
  readonly mode: "sentinel" | "cluster" | "standalone";
  /** True if cluster mode is on only because that is the default. */
  readonly isClusterByDefault: boolean;
  /** The directives that must not change on this node. */
  readonly fixed: ReadonlySet<string>;
  readonly hasBucket: boolean;
  /** Returns the value of a directive, formatted as for CONFIG GET. */
  text(name: string): string;
  /** Returns the name and value of every directive that matches one of the glob patterns. */
  get(patterns: readonly string[]): ReadonlyMap<string, string>;
  /** Returns true if the directive's value is a secret and must not be logged. */
  isSecret(name: string): boolean;
}

/** The directive-value pairs of a CONFIG SET request, in request order. */
export type ConfigPairs = readonly (readonly [name: string, text: string])[];

export interface ConfigSetError {
  readonly argument: string;
  /** Why the value was rejected. Undefined if the directive is unknown. */
  readonly reason: string | undefined;
}

export const COMMAND_LOG_TYPES = ["slow", "large-request", "large-reply"] as const;
export type CommandLogType = (typeof COMMAND_LOG_TYPES)[number];

export interface CommandLogEntry {
  readonly id: number;
  readonly atSeconds: number;
  /** Microseconds in the slow log, otherwise bytes. */
  readonly value: number;
  readonly args: readonly Uint8Array[];
  readonly address: string;
  readonly clientName: string;
}

export interface CommandLogEntries {
  readonly length: number;
  newest(count: number): readonly CommandLogEntry[];
  reset(): void;
}

/** The events that the latency monitor records. The names are the same as in Redis. */
export type LatencyEvent =
  "command" | "fast-command" | "expire-cycle" | "eviction-cycle" | "aof-write" | "aof-fsync-always";

export interface LatencySeries {
  readonly event: LatencyEvent;
  /** The worst latency of each second in which the event occurred, oldest first. */
  readonly samples: readonly { readonly atSeconds: number; readonly ms: number }[];
  /** The worst latency since the last reset. */
  readonly worstMs: number;
}

export interface LatencyEvents {
  /** The value of `latency-monitor-threshold`. 0 disables the monitor. */
  readonly thresholdMs: number;
  readonly all: readonly LatencySeries[];
  of(name: string): LatencySeries | undefined;
  /**
   * Resets the named event, or all events if no name is given. Returns the number of events that were reset.
   */
  reset(name?: string): number;
}

/** Size of the Lua script cache. */
export interface ScriptStats {
  readonly count: number;
  /** Total length of the scripts' source code. */
  readonly codeBytes: number;
  /** Memory used by the Lua interpreter, including the cached scripts. */
  readonly memoryBytes: number;
}

/**
 * Memory statistics for INFO and MEMORY. Sizes are in bytes. Totals such as `used` count each allocation
 * once.
 */
export interface MemoryStats {
  /** Total allocated by the server: keyspace, buffers and replication backlog. */
  readonly used: number;
  readonly peak: number;
  /** Memory allocated at startup, before any key was stored. */
  readonly startup: number;
  /** The part of `used` that is not keys or values. */
  readonly overhead: number;
  readonly resident: number;
  readonly scripts: ScriptStats;
  /** The JavaScript heap: live bytes after the last garbage collection, and its total size. */
  readonly jsHeap: { readonly liveBytes: number; readonly totalBytes: number };
  /**
   * The next four fields describe the memory of the engine (the WebAssembly module that stores the keyspace).
   * In order: allocated blocks, pages that contain blocks, pages backed by physical memory, and the whole
   * address range.
   */
  readonly engineUsed: number;
  readonly engineActive: number;
  readonly engineResident: number;
  readonly engineReserved: number;
  /** `memory-ceiling`, the reserve below it, and the data that still fits below the reserve. */
  readonly ceiling: number;
  readonly reserve: number;
  readonly headroom: number;
  readonly systemMemory: number;
  readonly backlog: number;
  /** Data waiting to be written to the AOF. */
  readonly aofBuffer: number;
  readonly replicaBuffers: number;
  /** On a replica, the master's stream that is buffered during a full sync. */
  readonly fullSyncBuffer: number;
  /** The Lua interpreters of scripts and functions. */
  readonly interpreters: number;
  readonly clientBuffers: number;
  readonly clusterLinks: number;
  /** Part of `engineUsed`. */
  readonly searchIndexes: number;
  /** The number of deleted objects waiting to be freed (lazy free), and the number freed so far. */
  readonly pendingFreeObjects: number;
  readonly releasedObjects: number;
  /** Percentage of CPU time spent on active defragmentation. 0 if it is not running. */
  readonly defragPercent: number;
}

export interface ShutdownRequest {
  readonly save: boolean | undefined;
  /** True to shut down without waiting for lagging replicas. */
  readonly now: boolean;
  /** True to ignore errors that would otherwise abort the shutdown. */
  readonly force: boolean;
  /** Fails if the node still owns slots. */
  readonly safe?: boolean;
  /** Fails over first, as with `auto-failover-on-shutdown`. */
  readonly failover?: boolean;
  /** True for `stop()` of an embedded node. Its caller may have deleted the data directory already, on purpose. */
  readonly isTeardown?: boolean;
}

export interface Persistence {
  /** Unix time in seconds of the last successful save, or of startup if there was none. */
  readonly lastSaveSeconds: number;
  /** True while a background save is running. */
  readonly isSaving: boolean;
  /**
   * Saves the dataset synchronously. Returns false on failure.
   * @param isAsked true if the save counts in INFO's statistics, as SAVE does. Default: true.
   */
  save(isAsked?: boolean): boolean;
  /**
   * Starts saving a point-in-time snapshot in the background. Returns false if a background save is already
   * running.
   */
  saveInBackground(): boolean;
  /** Schedules a background save to start after the current request or transaction has finished. */
  scheduleSave(): void;
  /** Returns false if no save was scheduled. */
  unscheduleSave(): boolean;
  /** Aborts the background save. The RDB file and the status of the last save stay as they are. */
  abandonSave(): void;
}

/** AOF persistence. */
export interface AppendOnly {
  /** True while an AOF rewrite is running. */
  readonly isRewriting: boolean;
  /**
   * Starts a background rewrite, which writes the current dataset to a new base file. Returns false if it
   * cannot start.
   */
  rewriteInBackground(): boolean;
  /** Schedules a rewrite to start after the current request or transaction has finished. */
  scheduleRewrite(): void;
}

/** Server operations used by the DEBUG subcommands. */
export interface Debugging {
  /** True while the dataset is being loaded. */
  readonly isLoading: boolean;
  /** True if the active expiry cycle is enabled. */
  expiresActively: boolean;
  /** True if the server's periodic background tasks are paused. */
  isCronPaused: boolean;
  /** Makes the server sleep for `ms` before each write to the AOF. */
  delayAppends(ms: number): void;
  /** Sets how often each client's peak reply size (`rbp`) is reset. Undefined restores the default. */
  setReplyPeakResetInterval(everyMs?: number): void;
  /**
   * Lets running snapshots save a key's old value before the key is written. The server does this
   * automatically for the key arguments of a request. A handler must call this method before it writes any
   * other key, as DEBUG POPULATE does. Throws OUT_OF_MEMORY if the key would extend into the memory reserve.
   */
  beforeWrite(key: Uint8Array, valueBytes: number): void;
  /**
   * Sets the size, such as `1kb`, from which a pushed list element gets its own quicklist node. `0` disables
   * the threshold. Returns false if the text is not a valid size.
   */
  setPackedThreshold(text: string): boolean;
  /** Generates a new replication ID, so that replicas need a full sync when they reconnect. */
  changeReplicationId(): void;
  /** Propagates a command to the replicas without executing it here. */
  propagateToReplicas(parts: readonly Uint8Array[]): void;
  /** Replaces the dataset with the contents of the AOF, and replies to the client when that is done. */
  reloadAppendOnly(client: Client): void;
  /**
   * Allocates engine memory that is never freed. The memory is not written, so it uses address space only.
   * Throws OUT_OF_MEMORY.
   */
  reserve(bytes: number): void;
  /** Blocks the whole process. */
  sleep(ms: number): void;
  /** Makes the engine trap, to simulate an internal bug. `kind` is a FAULT_ constant. */
  fault(kind: number): never;
}

export interface Administration {
  readonly version: string;
  readonly isReplica: boolean;
  readonly clients: Clients;
  readonly config: Configuration;
  readonly commandLogs: Readonly<Record<CommandLogType, CommandLogEntries>>;
  readonly latencyMonitor: LatencyEvents;
  readonly persistence: Persistence;
  readonly appendOnly: AppendOnly;
  /** Returns the current Unix time in microseconds. */
  microseconds(): number;
  /**
   * Returns the INFO text for the given lower-case section names. An empty set selects the default sections.
   */
  info(sections: ReadonlySet<string>, reader: User): string;
  memoryStats(): MemoryStats;
  /** Returns the engine's heap statistics by size class. */
  heapShape(): HeapShape;
  /**
   * Returns unused memory to the operating system. The result is false if the platform does not support that.
   */
  purgeMemory(): boolean;
  /**
   * Returns the latency histogram of the command with this command table id, or undefined if the command was
   * never called. `upTo` contains pairs of an upper bound in microseconds and a cumulative call count.
   */
  latencyOf(
    id: number,
  ): { readonly calls: number; readonly upTo: readonly (readonly [number, number])[] } | undefined;
  /** Resets the statistics, for CONFIG RESETSTAT. */
  resetStatistics(): void;
  /**
   * Applies all the pairs of a CONFIG SET, or none of them.
   * @param answer writes the reply, either immediately or after the client has waited. It may throw a
   * ReplyError.
   */
  configure(
    client: Client,
    pairs: ConfigPairs,
    answer: (reply: Reply, refused?: ConfigSetError) => void,
  ): void;
  /**
   * Rewrites the config file, with every directive including defaults if `isWhole` is true. Returns an error
   * message on failure.
   */
  rewriteConfig(isWhole?: boolean): string | undefined;
  /** Pauses all requests, or only writes, until `ctx.steadyMs` reaches `untilMs` or `resumeClients` is called. */
  pauseClients(what: "all" | "write", untilMs: number): void;
  resumeClients(): void;
  /** Unblocks a blocked client. Returns false if the client was not blocked. */
  unblock(client: Client, how: "timeout" | "error"): boolean;
  /**
   * Resolves a host name. The client waits until the lookup finishes.
   * @param answer receives the IP address, or undefined if the lookup failed. It may throw a ReplyError.
   */
  resolveHost(client: Client, name: string, answer: (reply: Reply, ip: string | undefined) => void): void;
  /**
   * Starts a shutdown, which waits for the replicas to catch up and saves the dataset if required. Returns an
   * error message if the shutdown fails immediately. A later failure is sent to the waiting client instead.
   */
  shutdown(client: Client, request: ShutdownRequest): string | undefined;
  /** Aborts a pending shutdown. Returns false if there was none. */
  abortShutdown(): boolean;
  readonly debugging: Debugging;
  warn(text: string): void;
}

/** The metrics, in reply order. */
export const SLOT_METRICS = [
  "key-count",
  "memory-bytes",
  "cpu-usec",
  "network-bytes-in",
  "network-bytes-out",
] as const;

/** The metrics of the METRIC option. Redis has no `command-count`, so the default reply omits it. */
export const SELECTABLE_SLOT_METRICS = [...SLOT_METRICS, "command-count"] as const;

export type SlotMetric = (typeof SELECTABLE_SLOT_METRICS)[number];

/** The node's per-slot statistics. */
export interface SlotStats {
  /** Returns true if the metric is enabled. `key-count` is always enabled. */
  has(metric: SlotMetric): boolean;
  value(metric: Exclude<SlotMetric, "memory-bytes">, slot: number): number;
  /**
   * Measures the memory usage of each slot, then calls `answer` to write the reply. If there are many keys,
   * `answer` is called asynchronously.
   * @param answer receives the number of bytes per slot
   */
  measureMemory(
    client: Client,
    slots: readonly number[],
    answer: (reply: Reply, bytes: SlotBytes) => void,
  ): void;
}

export type SlotBytes = ReadonlyMap<number, number>;
