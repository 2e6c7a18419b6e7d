// The append-only file: every change on disk, so that a crash costs a second's writes or, with `appendfsync always`, none
// that was acknowledged. It is a base, with all data as they were at one moment, and the changes since, in increments; a
// rewrite in the background makes a new base when they have grown long.
//
//   off -> waiting for its first base, while what changes gathers in an increment of its own -> on
//
// After a full sync the received RDB becomes the base (received-base.ts). With `appendfsync always`, no write is acknowledged while
// the first base is missing (write-barrier.ts).
import { RDB_VERSION } from "../../../../assembly/rdb/format.ts";
import type { AppendOnly } from "../../../commands/administration.ts";
import { monotonicMs } from "../../../io/clock.ts";
import { AppendFile } from "../../../io/append-file/append-file.ts";
import { DiskError, problemOf, remove, sizeOf } from "../../../io/disk.ts";
import {
  type AofManifest,
  type AofPart,
  nextBase,
  nextIncrement,
  partsOf,
  withBase,
  withIncrement,
} from "../../../log/aof-manifest.ts";
import { AofStream } from "../../../log/aof-stream.ts";
import { toUnicode } from "../../../resp/byte-text.ts";
import { LOADING, SNAPSHOT_ABORTED } from "../../../resp/errors.ts";
import { ConfigError } from "../../../config/kinds.ts";
import { StartError } from "../../../io/serving/start-error.ts";
import type { Conditions } from "../../base/conditions.ts";
import type { LatencyMonitor } from "../../base/latency-monitor.ts";
import type { ReplyBarrier } from "../../connections/reply-barrier.ts";
import type { ExecutionFrame } from "../../writes/frame.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { NodeDatabases } from "../databases.ts";
import type { NodePersistence } from "../persistence.ts";
import { dataErrorText, SnapshotFile, type SnapshotFileHost } from "../snapshot-file.ts";
import type { DataLoad } from "../stepped-load.ts";
import { AofFiles, type AofFilesHost } from "./aof-files.ts";
import { AofLoad } from "./aof-loader.ts";
import type { AofReplayHost } from "./aof-replay.ts";
import { AofWriter } from "./aof-writer.ts";
import { ReceivedBase } from "./received-base.ts";
import { RetryLimit } from "./retry-limit.ts";
import { WriteBarrier, type WriteBarrierParts } from "./write-barrier.ts";

export interface AofHost extends SnapshotFileHost, AofFilesHost, AofReplayHost, WriteBarrierParts {
  readonly conditions: Conditions;
  readonly latencyMonitor: LatencyMonitor;
  readonly replyBarrier: ReplyBarrier;
  readonly databases: NodeDatabases;
  readonly frame: ExecutionFrame;
  readonly persistence: NodePersistence;
  readonly cluster: Cluster | undefined;
  readonly replication: { readonly isReplicating: boolean };
  readonly scripting: { readonly hasPartialWrites: boolean };
  /** The data are on their way into memory. */
  readonly isLoading: boolean;
  /** Nothing can be promised any more: the node ends at once. */
  exitOnDiskError(reason: string): void;
}

type AofState = "off" | "waiting" | "on";

interface Rewrite {
  readonly file: SnapshotFile;
  readonly base: AofPart;
  /** The increment that was begun with it; undefined = nothing is logged. */
  readonly newIncrement: AofPart | undefined;
  /** How often a dump had been begun before it. */
  readonly dumpsStarted: number;
}

export class NodeAof implements AppendOnly {
  readonly #stream: AofStream;
  #state: AofState = "off";
  /** How the last rewrite ended, and how long it took; -1 = there was none. */
  lastSucceeded = true;
  lastSeconds = -1;
  rewrites = 0;
  isScheduled = false;
  /** Bytes of all files when they were rewritten last. */
  baseBytes = 0;
  /** Told when a sync begins, and when more of the log is on disk. */
  onSyncStart: () => void = () => {};
  onSynced: () => void = () => {};
  readonly #limit = new RetryLimit();
  readonly #files: AofFiles;
  readonly #writer: AofWriter;
  readonly #barrier: WriteBarrier;
  /** Bytes of all files but the increment at hand. */
  #closedFilesBytes = 0;
  #rewrite: Rewrite | undefined;
  /** What the files hold is older than what was loaded. */
  #isStale = false;
  /** It is on, but for the time the data take to be replaced. */
  #isInterrupted = false;

  constructor(private readonly host: AofHost) {
    const { config, log } = host;
    this.#stream = new AofStream(() => host.memory.nowMs);
    this.#files = new AofFiles(host);
    this.#barrier = new WriteBarrier(host);
    this.#writer = new AofWriter(this.#stream, {
      mutations: host.mutations,
      nowMs: monotonicMs,
      replyBarrier: host.replyBarrier,
      get hasPeers() {
        return (host.cluster?.bus.connectionCount ?? 0) > 0;
      },
      get isSaving() {
        return isSaving();
      },
      get skipsSync() {
        return config.flag("no-appendfsync-on-rewrite") && isSaving();
      },
      beforeCommit: () => this.#persistBypassedWrites(),
      onSyncStart: () => this.onSyncStart(),
      synced: () => this.onSynced(),
      recordLatency: (event, ms) => host.latencyMonitor.record(event, ms),
      requestRewrite: () => (this.isScheduled = true),
      writeError: host.conditions.aofWriteError,
      exitOnDiskError: (reason) => host.exitOnDiskError(reason),
      notice: (text) => log.notice(text),
      warn: (text) => log.warn(text),
    });
    const isSaving = (): boolean => this.isRewriting || host.persistence.isSaving;
    config.watch("appendfsync", (policy) => {
      this.#writer.policy = policy;
      this.#setState(this.state);
      if (!this.lastSucceeded && !this.isRewriting) this.#barrier.failed("the last AOF rewrite failed");
    });
    config.watch("aof-timestamp-enabled", (isOn) => (this.#stream.hasTimestamps = isOn));
    config.onChange("appendonly", (isOn) => {
      if (host.isLoading) throw LOADING; // a rewrite of half the data would take the place of all of it
      if (isOn) this.#turnOn();
      else this.#turnOff();
    });
    config.onChange("dir", () => {
      if (!this.#files.hasDirectoryChanged) return;
      if (this.state !== "off")
        throw new ConfigError("the AOF is in use: set appendonly no, change dir, then set appendonly yes");
      if (!this.isRewriting) return;
      // Its base lies where the data were kept, and the manifest that is to name it is another one now.
      this.#abandonRewrite();
      log.warn("Background AOF rewrite terminated with error: dir was changed");
      this.#onRewriteFailed("dir was changed");
    });
    config.onChange("aof-disable-auto-gc", () => {
      // Until there is a base a dump may know the files by their manifest: see `staleFingerprint`.
      if (this.state === "on") this.#files.removeHistory();
    });
  }

  get state(): AofState {
    return this.#state;
  }

  #setState(state: AofState): void {
    this.#state = state;
    this.#barrier.set(state === "waiting" && this.#isAlways);
  }

  get #isAlways(): boolean {
    return this.host.config.value("appendfsync") === "always";
  }

  /** True under `appendfsync always` while the first base is missing: nothing may be acknowledged. */
  get lacksBase(): boolean {
    return this.#barrier.isRaised;
  }

  /** True under `appendfsync always` while the files cannot reproduce everything that was logged. */
  get isBehind(): boolean {
    return this.state !== "off" && this.#isAlways && this.syncedTo < this.loggedTo;
  }

  get isRewriting(): boolean {
    return this.#rewrite !== undefined;
  }

  /** Seconds since the rewrite under way began; -1 = none is. */
  get currentSeconds(): number {
    return this.#rewrite?.file.seconds ?? -1;
  }

  get progress(): SnapshotFile["progress"] | undefined {
    return this.#rewrite?.file.progress;
  }

  get sizeBytes(): number {
    return this.#closedFilesBytes + this.#writer.sizeBytes;
  }

  /** Where the log of this file ends; it stands still while there is none. */
  get loggedTo(): number {
    return this.#stream.end;
  }

  /** Up to where the disk has it, and what came before it; -1 = nothing is promised, for want of a first base. */
  get syncedTo(): number {
    return this.state === "on" ? this.#writer.syncedTo : -1;
  }

  get isSyncing(): boolean {
    return this.#writer.isSyncing;
  }

  get delayedSyncs(): number {
    return this.#writer.delayedSyncs;
  }

  delayWrites(ms: number): void {
    this.#writer.writeDelayMs = ms;
  }

  /** CONFIG RESETSTAT. */
  resetStatistics(): void {
    this.rewrites = this.#writer.delayedSyncs = 0;
    this.#limit.reset();
  }

  get failures(): number {
    return this.#limit.failures;
  }

  get waitingBytes(): number {
    return this.#stream.length;
  }

  get memoryBytes(): number {
    return this.#stream.memoryBytes;
  }

  /** Why the disk does not take what is logged; undefined = it does. */
  get writeError(): string | undefined {
    return this.host.conditions.aofError;
  }

  /** Of files that are there, but lack what changes now, since nothing is logged to them. */
  get staleFingerprint(): string | undefined {
    return this.state === "on" ? undefined : this.#files.fingerprint;
  }

  /**
   * What brings back the data that the files hold; undefined = there are none, or newer ones. Throws StartError.
   * @param staleFingerprint of the files that a dump is newer than
   */
  openLoad(staleFingerprint?: string): DataLoad | undefined {
    this.#files.open();
    const { manifest, fingerprint } = this.#files;
    this.#isStale = fingerprint !== undefined && fingerprint === staleFingerprint;
    if (this.#isStale)
      this.host.log.warn(
        "Loading the RDB file instead of the AOF: the RDB file was saved after the AOF was turned off",
      );
    return this.#isStale || partsOf(manifest).length === 0 ? undefined : new AofLoad(this.#files, this.host);
  }

  /** Called at the start: switches to this node's own files if the configured ones belong to another node. */
  resolveName(): void {
    this.#files.resolveName(false);
  }

  /** Goes on in the files that are there, or begins with what is in memory. Throws StartError when the disk refuses. */
  begin(): void {
    try {
      this.#files.loadManifest();
      this.#files.removeTemporaryFiles();
      const { manifest } = this.#files;
      const isNew = this.#isStale || partsOf(manifest).length === 0;
      this.#openIncrement(isNew ? this.#withNewBase() : manifest);
      this.#isStale = false;
    } catch (error) {
      const path = error instanceof DiskError ? error.path : this.#files.directory;
      throw new StartError(`Can't open the append-only file for writing: ${path}: ${dataErrorText(error)}`);
    }
  }

  /** All that was logged is on disk, so that the node may end; false = it cannot be, and the log says why. */
  finish(): boolean {
    if (this.state === "off") return true;
    this.host.log.notice("Calling fsync() on the AOF file.");
    try {
      if (this.state === "waiting") this.#writeFirstBase();
    } catch (error) {
      this.host.log.warn(`Writing initial AOF base file failed: ${dataErrorText(error)}`);
      return false;
    }
    this.#writer.finish();
    return this.writeError === undefined;
  }

  /** Replaces the data by what the files hold, as a start would. Throws StartError when they cannot be loaded. */
  reload(): void {
    const isOn = this.state !== "off";
    if (isOn) this.#turnOff();
    this.host.frame.run(() => this.host.databases.discard(false));
    const load = this.openLoad();
    while (load?.step() === false);
    if (isOn) this.begin();
  }

  /** The node ends. */
  stop(): void {
    this.#abandonRewrite();
    this.#writer.stop();
    this.#files.release();
  }

  /** Begins a rewrite; false = it could not, and the log says why. */
  rewriteInBackground(): boolean {
    const { host } = this;
    const { log, changes } = host;
    this.isScheduled = false;
    try {
      this.#files.prepare(this.state === "on");
      changes.handleEvents();
      changes.flush();
      const newIncrement = this.#beginIncrement();
      this.rewrites++;
      const base = nextBase(this.#files.manifest, this.#files.name, host.config.flag("aof-use-rdb-preamble"));
      const rewrite = {
        file: this.#baseFile(base),
        base,
        newIncrement,
        dumpsStarted: host.persistence.filesStarted,
      };
      this.#rewrite = rewrite;
      log.notice("Background append only file rewriting started");
      rewrite.file.write((problem) => this.#onRewriteEnded(rewrite, problem));
      return true;
    } catch (error) {
      log.warn(`Can't rewrite append only file in background: ${dataErrorText(error)}`);
      this.#onRewriteFailed(dataErrorText(error));
      return false;
    }
  }

  /** As `rewriteInBackground`, in a moment. */
  scheduleRewrite(): void {
    this.isScheduled = true;
    this.#limit.reset();
  }

  /** To be called now and then. */
  tick(): void {
    if (!this.#persistBypassedWrites()) return;
    this.#writer.tick();
    if (this.state === "on" && this.#files.isLastFileMissing) this.#recreate();
    if (this.isRewriting || this.host.isLoading || !this.#limit.allows(monotonicMs())) return;
    if (this.host.scripting.hasPartialWrites) return; // a base must not contain part of a script's writes
    if (this.isScheduled) return void this.rewriteInBackground();
    const growth = this.#growth;
    if (growth === undefined) return;
    this.host.log.notice(`Starting automatic rewriting of AOF on ${growth}% growth`);
    this.rewriteInBackground();
  }

  /** The system writes on to a file without a name, and nobody would miss anything until the next start. */
  #recreate(): void {
    this.host.log.warn("The AOF was deleted while in use: scheduling a rewrite to recreate it");
    this.#abandonRewrite();
    this.#setState("waiting");
    this.scheduleRewrite();
  }

  /** By how many percent the files have grown, if that is too much. */
  get #growth(): number | undefined {
    if (this.state !== "on") return undefined;
    const { config } = this.host;
    const limit = config.number("auto-aof-rewrite-percentage");
    if (limit === 0 || this.sizeBytes <= config.number("auto-aof-rewrite-min-size")) return undefined;
    const growth = Math.floor((this.sizeBytes * 100) / Math.max(1, this.baseBytes)) - 100;
    return growth >= limit ? growth : undefined;
  }

  /**
   * Blocks until the first base is on disk, if a reply is waiting for it. Returns false if the disk failed and the node has stopped.
   */
  #persistBypassedWrites(): boolean {
    const { host } = this;
    if (!this.#barrier.wasBypassed || host.replication.isReplicating || host.scripting.hasPartialWrites)
      return true;
    try {
      this.#writeFirstBase();
      return true;
    } catch (error) {
      host.exitOnDiskError(
        `Error writing initial AOF base file when the AOF fsync policy is 'always': ${dataErrorText(error)}`,
      );
      return false;
    }
  }

  /** Ends the waiting state with a blocking write. Held replies stay held. Throws what the disk or memory refuses. */
  #writeFirstBase(): void {
    this.#abandonRewrite();
    this.isScheduled = true; // until it has succeeded
    const manifest = this.#withNewBase();
    this.#writer.discardPending(); // the base has these records
    this.#openIncrement(manifest);
    this.isScheduled = false;
    this.lastSucceeded = true;
    this.#writer.onRewritten();
  }

  /** Writes a base while everything waits. Throws what the disk or memory refuses. */
  #withNewBase(): AofManifest {
    this.#files.prepare(false);
    const { manifest, name } = this.#files;
    const base = nextBase(manifest, name, this.host.config.flag("aof-use-rdb-preamble"));
    this.#baseFile(base).writeBlocking();
    this.host.log.notice(`Creating AOF base file ${toUnicode(base.name)}`);
    return withBase(manifest, base, undefined);
  }

  /**
   * Logs to the last increment of the manifest, or to a new one, which it names then. Throws DiskError; nothing is written
   * where an increment is there, so that a node with a full disk can start and be read.
   */
  #openIncrement(manifest: AofManifest): void {
    const last = manifest.increments.at(-1);
    const increment = last ?? nextIncrement(manifest, this.#files.name);
    this.host.log.notice(
      `${last === undefined ? "Creating" : "Opening"} AOF incr file ${toUnicode(increment.name)}`,
    );
    const file = new AppendFile(this.#files.pathOf(increment), last === undefined, this.host.isDurable);
    try {
      if (last === undefined) this.#files.save(withIncrement(manifest, increment));
      this.#closedFilesBytes = this.#files.sizeBytes() - file.sizeBytes;
      const { base } = manifest;
      this.baseBytes = base === undefined ? 0 : sizeOf(this.#files.pathOf(base));
      this.#writer.switchTo(file);
    } catch (error) {
      file.close();
      throw error;
    }
    this.#setState("on");
    this.#isInterrupted = false;
    this.#files.removeHistory();
  }

  #baseFile(base: AofPart): SnapshotFile {
    return new SnapshotFile(this.host, this.#files.pathOf(base), {
      isAofBase: true,
      asRequests: !this.host.config.flag("aof-use-rdb-preamble"),
      syncsIncrementally: this.host.config.flag("aof-rewrite-incremental-fsync"),
    });
  }

  /** What changes from here on is not in the base to come. Throws DiskError. */
  #beginIncrement(): Rewrite["newIncrement"] {
    if (this.state === "off") return undefined;
    if (this.state === "waiting") this.#writer.stop(); // of an attempt that failed: the base will have it
    this.#writer.drain(); // before the manifest names another: only the last may end too early
    const part = nextIncrement(this.#files.manifest, this.#files.name);
    const file = new AppendFile(this.#files.pathOf(part), true, this.host.isDurable);
    const closedFilesBytes = this.sizeBytes;
    try {
      // Without a base before it, it counts once there is one.
      if (this.state === "on") this.#files.save(withIncrement(this.#files.manifest, part));
      this.#writer.switchTo(file);
    } catch (error) {
      file.close();
      throw error;
    }
    this.#closedFilesBytes = closedFilesBytes;
    this.host.log.notice(`Creating AOF incr file ${toUnicode(part.name)} on background rewrite`);
    return part;
  }

  #onRewriteEnded(rewrite: Rewrite, problem: unknown): void {
    const { log } = this.host;
    this.#rewrite = undefined;
    this.lastSeconds = rewrite.file.seconds;
    const isStale =
      problem === undefined &&
      this.state === "off" &&
      rewrite.dumpsStarted !== this.host.persistence.filesStarted;
    if (isStale) remove(this.#files.pathOf(rewrite.base));
    if (problem === SNAPSHOT_ABORTED || isStale) {
      // A database was flushed that it had not written yet. Or, while nothing is logged, a dump was begun after it, which would
      // look older than these files.
      log.warn("Background AOF rewrite aborted because its snapshot is outdated: a new rewrite is scheduled");
      this.isScheduled = true;
      return;
    }
    try {
      if (problem !== undefined) throw problem;
      this.#replaceBase(rewrite);
    } catch (error) {
      log.warn(`Background AOF rewrite terminated with error: ${dataErrorText(error)}`);
      return this.#onRewriteFailed(dataErrorText(error));
    }
    this.lastSucceeded = true;
    this.#limit.reset();
    log.notice("Background AOF rewrite finished successfully");
  }

  /** The new base is in its place: it counts once the manifest says so. Throws DiskError. */
  #replaceBase({ base, newIncrement }: Rewrite): void {
    try {
      this.#files.save(withBase(this.#files.manifest, base, newIncrement));
    } catch (error) {
      if (!this.#files.mayList(base)) remove(this.#files.pathOf(base));
      throw error;
    }
    if (this.state !== "off") {
      this.#setState("on");
      this.#closedFilesBytes = this.#files.sizeBytes() - this.#writer.sizeBytes;
      this.baseBytes = this.sizeBytes;
      this.#writer.onRewritten();
    }
    this.#files.removeHistory();
  }

  #onRewriteFailed(reason: string): void {
    this.#barrier.failed(reason);
    this.lastSucceeded = false;
    this.#limit.failed(monotonicMs());
    if (this.state === "waiting") this.isScheduled = true;
  }

  #turnOn(): void {
    if (this.state !== "off") return;
    this.#setState("waiting");
    this.#abandonRewrite(); // what has changed since it began is nowhere
    if (this.host.changes.isInsideUnit ? this.#startAfterTransaction() : this.rewriteInBackground()) return;
    this.#writer.stop();
    this.#setState("off");
    this.isScheduled = false;
    throw new ConfigError("Unable to turn on AOF. Check server logs.");
  }

  /** Schedules the first rewrite. Opens an increment already, so that the writer holds the transaction's reply. */
  #startAfterTransaction(): boolean {
    const { log } = this.host;
    log.warn(
      "AOF was enabled during a transaction. An AOF background was scheduled to start after the transaction.",
    );
    this.scheduleRewrite();
    const problem = problemOf(() => {
      this.#files.prepare(false);
      this.#beginIncrement();
    });
    if (problem !== undefined) log.warn(`Can't open the append-only file: ${problem.reason}`);
    return problem === undefined;
  }

  #turnOff(): void {
    this.#isInterrupted = false;
    if (this.state === "off") return;
    this.host.changes.endUnit(); // in a transaction, what was written before this ends here
    this.#setState("off");
    this.isScheduled = false;
    this.#abandonRewrite();
    this.#writer.stop();
    this.#closedFilesBytes = 0;
  }

  /** The data are about to be replaced or dropped, which no record tells: the files stay as they are. */
  interrupt(): void {
    if (this.state === "off") return;
    this.#turnOff();
    this.#isInterrupted = true;
  }

  /** What is in memory now goes to a new base. Also called when a replica is promoted. */
  resume(): void {
    this.#barrier.ignorePastWrites();
    if (!this.#isInterrupted) return;
    this.#isInterrupted = false;
    this.#setState("waiting");
    try {
      // An empty base takes no time, and then the discarded keys cannot come back after a crash.
      if (this.host.keys.total() === 0) return this.#writeFirstBase();
    } catch (error) {
      this.host.log.warn(`Error writing initial AOF base file: ${dataErrorText(error)}`);
    }
    this.rewriteInBackground(); // tried again where that fails
  }

  /** A full sync starts. Returns the file for its RDB, or undefined if the AOF is off. */
  receiveBase(): ReceivedBase | undefined {
    if (this.state === "off" && !this.#isInterrupted) return undefined;
    const path = this.#files.pathOf({ name: `${this.#files.name}.received.base.rdb` });
    return new ReceivedBase(path, this.host.isDurable);
  }

  /**
   * The received RDB was loaded and is exactly what memory contains: it replaces the AOF's files. If that fails, `resume` writes a base.
   */
  adoptBase(received: ReceivedBase, rdbVersion: number): void {
    if (!this.#isInterrupted) return;
    const { config, log } = this.host;
    const problem = problemOf(() => {
      this.#files.prepare(false);
      const base = nextBase(this.#files.manifest, this.#files.name, true);
      received.moveTo(this.#files.pathOf(base));
      this.#openIncrement(withBase(this.#files.manifest, base, undefined));
      log.notice(`Using the RDB received from the master as the AOF base file ${toUnicode(base.name)}`);
    });
    if (problem !== undefined)
      return log.warn(`Cannot use the received RDB as the AOF base: ${problem.reason}`);
    // The base is to end up in the configured format, and in an RDB version that Redis 7.0 reads.
    this.isScheduled = !config.flag("aof-use-rdb-preamble") || rdbVersion > RDB_VERSION;
    this.lastSucceeded = true;
    this.#limit.reset();
  }

  #abandonRewrite(): void {
    this.#rewrite?.file.abandon();
    this.#rewrite = undefined;
  }
}
