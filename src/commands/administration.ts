// What the connection and server families ask of the node: its clients, its configuration, what it has counted.
import type { HeapShape } from "../engine/shapes.ts";
import type { Reply } from "../resp/reply.ts";
import type { Client } from "./context.ts";

export interface Clients {
  readonly count: number;
  /** In the order they connected. */
  all(): Iterable<Client>;
  get(id: number): Client | undefined;
}

/** Directives by name; see server/config/directives.ts. Names and values stand for bytes, see resp/byte-text.ts. */
export interface Configuration {
  readonly mode: "sentinel" | "cluster" | "standalone";
  /** True if cluster mode is on only because that is the default. */
  readonly isClusterByDefault: boolean;
  /** As CONFIG GET shows it. */
  text(name: string): string;
  /** Spelling and text of every directive the patterns name. */
  get(patterns: readonly string[]): ReadonlyMap<string, string>;
  /** Whether its value is a secret, kept out of logs. */
  isSecret(name: string): boolean;
}

/** What CONFIG SET is given, in its order. */
export type Pairs = readonly (readonly [name: string, text: string])[];

export interface SettingRefused {
  readonly argument: string;
  /** Undefined = there is no such directive. */
  readonly reason: string | undefined;
}

export interface SlowEntry {
  readonly id: number;
  readonly atSeconds: number;
  readonly us: number;
  readonly args: readonly Uint8Array[];
  readonly address: string;
  readonly clientName: string;
}

export interface SlowEntries {
  readonly length: number;
  newest(count: number): readonly SlowEntry[];
  reset(): void;
}

/** What can keep clients waiting, by Redis's names. */
export type LatencyEvent =
  "command" | "fast-command" | "expire-cycle" | "eviction-cycle" | "aof-write" | "aof-fsync-always";

export interface LatencySeries {
  readonly event: LatencyEvent;
  /** The longest of each second that had one, oldest first. */
  readonly samples: readonly { readonly atSeconds: number; readonly ms: number }[];
  /** Of all since it was forgotten last. */
  readonly worstMs: number;
}

export interface LatencyEvents {
  /** `latency-monitor-threshold`; 0 = nothing is watched. */
  readonly thresholdMs: number;
  readonly all: readonly LatencySeries[];
  of(name: string): LatencySeries | undefined;
  /** Forgets one, or all. @returns how many there were */
  reset(name?: string): number;
}

/** Scripts that are kept, and what they take. */
export interface ScriptFacts {
  readonly count: number;
  /** Of their texts. */
  readonly codeBytes: number;
  /** Of the interpreter, all of them included. */
  readonly memoryBytes: number;
}

/** Bytes, each counted in one place only. */
export interface MemoryFacts {
  /** All the server has allocated: keyspace, buffers, backlog. */
  readonly used: number;
  readonly peak: number;
  /** What it had allocated before its first key. */
  readonly startup: number;
  /** Of `used`, what is not keys and values. */
  readonly overhead: number;
  readonly resident: number;
  readonly scripts: ScriptFacts;
  /** The JavaScript heap: bytes alive after its last collection, and bytes of its blocks. */
  readonly scriptHeap: { readonly liveBytes: number; readonly totalBytes: number };
  /** Linear memory of the engine: in blocks, in pages that hold blocks, backed by the system, and addressable. */
  readonly engineUsed: number;
  readonly engineActive: number;
  readonly engineResident: number;
  readonly engineReserved: number;
  readonly machine: number;
  readonly backlog: number;
  /** What waits to be written to the append-only file. */
  readonly aofBuffer: number;
  readonly replicaBuffers: number;
  readonly clientBuffers: number;
  readonly clusterLinks: number;
  /** Deleted keys and values whose memory is still to be given back, and those for which that is done. */
  readonly waitingObjects: number;
  readonly releasedObjects: number;
  /** The share of the time spent on emptying sparse pages; 0 = none is. */
  readonly defragPercent: number;
}

export interface ShutdownRequest {
  readonly save: boolean | undefined;
  /** Does not wait for replicas that lag. */
  readonly now: boolean;
  /** Goes on where an error would stop it. */
  readonly force: boolean;
}

/** What DEBUG RELOAD is to do. */
export interface ReloadRequest {
  /** Deletes all keys before: otherwise those of the file join them. */
  readonly empties: boolean;
  /** Keys of the file may take the place of keys that are there. */
  readonly merges: boolean;
}

/** The data on disk. */
export interface Persistence {
  /** Unix seconds of the last save that succeeded, or of the start. */
  readonly lastSaveSeconds: number;
  /** Whether a background save is under way. */
  readonly isSaving: boolean;
  /**
   * Writes everything before it returns; false = it could not.
   * @param isAsked by SAVE, whose saves INFO counts; that is so unless told
   */
  save(isAsked?: boolean): boolean;
  /** Writes the data as it is now while requests go on; false = such a save is under way. */
  saveInBackground(): boolean;
  /** As `saveInBackground`, in a moment: what runs now shall be over. */
  scheduleSave(): void;
  /** Loads the file while everything waits; false = it could not, the data are as they were and the log says why. */
  reload(request: ReloadRequest): boolean;
}

/** The append-only file. */
export interface AppendOnly {
  /** Whether a rewrite is under way. */
  readonly isRewriting: boolean;
  /** Writes the data as they are now to a new base while requests go on; false = that cannot be. */
  rewriteInBackground(): boolean;
  /** As `rewriteInBackground`, in a moment: what runs now shall be over. */
  scheduleRewrite(): void;
}

/** What DEBUG needs. */
export interface Debugging {
  /** The data are on their way into memory. */
  readonly isLoading: boolean;
  /** Whether keys are looked for that have expired. */
  expiresActively: boolean;
  /** Nothing is done that the server does by itself now and then. */
  isCronPaused: boolean;
  /** Holds everything for so long before each write to the append-only file. */
  delayAppends(ms: number): void;
  /** How often the most that a client's replies took is measured anew; undefined = as usual. */
  measureReplies(everyMs?: number): void;
  /** A key is about to change that the request does not name. */
  beforeWrite(key: Uint8Array): void;
  /** Elements that are pushed to a list get a node of their own from this size on, as `1kb`; `0` = none does for that. False = it is no size. */
  separate(text: string): boolean;
  /** From here on the data has a history nobody else knows. */
  beginHistory(): void;
  /** Sends replicas a request that was not run here. */
  tellReplicas(parts: readonly Uint8Array[]): void;
  /** Replaces the data by what the append-only file holds, and answers the client then. */
  reloadAppendOnly(client: Client): void;
  /** Takes so many bytes of the engine's memory for good; nothing is written there, so the system gives none. Throws OUT_OF_MEMORY. */
  reserve(bytes: number): void;
  /** Holds the whole process. */
  sleep(ms: number): void;
  /** Lets the engine fail by a FAULT_ constant, as a defect of ours would. */
  fault(kind: number): never;
}

export interface Administration {
  /** Of slotmesh. */
  readonly version: string;
  readonly isReplica: boolean;
  readonly clients: Clients;
  readonly config: Configuration;
  readonly slowlog: SlowEntries;
  readonly latencyMonitor: LatencyEvents;
  readonly persistence: Persistence;
  readonly appendOnly: AppendOnly;
  /** Unix microseconds, now. */
  microseconds(): number;
  /** The text of INFO for these sections, in lower case; none = the default ones. */
  info(sections: ReadonlySet<string>): string;
  memoryFacts(): MemoryFacts;
  /** What the engine's heap holds, size by size. */
  heapShape(): HeapShape;
  /** Gives memory that holds nothing back to the system; false = this system takes none. */
  purgeMemory(): boolean;
  /** How long a row's calls took, if it had any: counts of calls up to each limit at which they grow. */
  latencyOf(
    id: number,
  ): { readonly calls: number; readonly upTo: readonly (readonly [number, number])[] } | undefined;
  /** CONFIG RESETSTAT. */
  resetStatistics(): void;
  /**
   * CONFIG SET: sets all pairs or none.
   * @param answer writes the reply, now or, where the client has to wait, later; it may throw a ReplyError
   */
  configure(client: Client, pairs: Pairs, answer: (reply: Reply, refused?: SettingRefused) => void): void;
  /** CONFIG REWRITE, of every directive if that is asked for; why it could not be done, if so. */
  rewriteConfig(isWhole?: boolean): string | undefined;
  /** Holds clients' requests, all or just writes, until this moment unless `resumeClients` comes first. */
  pauseClients(what: "all" | "write", untilMs: number): void;
  resumeClients(): void;
  /** Ends a client's blocking command; false = it was in none. */
  unblock(client: Client, how: "timeout" | "error"): boolean;
  /**
   * Finds the address behind a host name. The client waits for it.
   * @param answer told the address, undefined = there is none; it may throw a ReplyError
   */
  lookUp(client: Client, name: string, answer: (reply: Reply, ip: string | undefined) => void): void;
  /**
   * Saves what is to be saved and begins to end the process, once replicas have everything; why the server goes on, if so
   * and if the client need not wait to be told.
   */
  shutdown(client: Client, request: ShutdownRequest): string | undefined;
  /** Whether there was a shutdown to abort. */
  abortShutdown(): boolean;
  readonly debugging: Debugging;
  warn(text: string): void;
}
