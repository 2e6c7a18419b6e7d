// The append-only file (AOF): a base with a snapshot of the dataset, and increments with all later changes.
// aof-writer.ts describes what each fsync policy guarantees. This file turns the AOF on and off:
// off -> waiting for the first base -> on.
import { RDB_VERSION } from "../../../../assembly/rdb/format.ts";
import { toUnicode } from "../../../base/byte-text.ts";
import type { AppendOnly } from "../../../commands/administration.ts";
import type { Config } from "../../../config/config.ts";
import { ConfigError } from "../../../config/kinds.ts";
import { monotonicMs } from "../../../io/clock.ts";
import { DiskError, problemOf } from "../../../io/disk.ts";
import { runBlocking } from "../../../io/files/sync-steps.ts";
import { crc32a } from "../../../io/hash.ts";
import type { Log } from "../../../io/serving/log.ts";
import { StartError } from "../../../io/serving/start-error.ts";
import { type AckState, ackStateLines } from "../../../log/aof-ack-state.ts";
import { type AofManifest, nextBase, partsOf, withBase } from "../../../log/aof-manifest.ts";
import { AofStream } from "../../../log/aof-stream.ts";
import { LOADING } from "../../../resp/errors.ts";
import type { Conditions } from "../../base/conditions.ts";
import type { LatencyMonitor } from "../../base/latency-monitor.ts";
import type { NodeRole } from "../../base/role.ts";
import type { NodeStatus } from "../../base/status.ts";
import type { ReplyBarrier } from "../../connections/reply-barrier.ts";
import type { Changes } from "../../writes/changes.ts";
import type { Pauses } from "../../writes/pauses.ts";
import type { DataDirectory } from "../data-directory.ts";
import type { FileCheck, NeededFiles } from "../file-check.ts";
import { dataErrorText, type SnapshotFileParts } from "../snapshot-file.ts";
import type { DataLoad } from "../stepped-load.ts";
import { AofFiles } from "./aof-files.ts";
import { AofLoad } from "./aof-loader.ts";
import type { AofReplayParts } from "./aof-replay.ts";
import { AofRewriter } from "./aof-rewriter.ts";
import { AofRotation, type AofState } from "./aof-rotation.ts";
import { AofWriter } from "./aof-writer.ts";
import { BackPressure } from "./back-pressure.ts";
import type { BucketLink } from "./bucket-link.ts";
import { PositionFile, type ReplicationPosition } from "./position-file.ts";
import { ReceivedBase } from "./received-base.ts";
import { WriteBarrier } from "./write-barrier.ts";

/** The files are checked before replies to writes at most this often, which costs about 1 % of the time. */
const FILE_CHECK_INTERVAL_MS = 1;

/** A base for more memory than this takes over a second to write. */
const LARGE_DATASET_BYTES = 256 << 20;

const NO_AOF_HINT =
  'Set dir to a writable directory with free space, or run without data files: save "" and appendonly no';

interface AofParts {
  readonly config: Config;
  readonly log: Log;
  readonly role: NodeRole;
  readonly status: NodeStatus;
  readonly conditions: Conditions;
  readonly latencyMonitor: LatencyMonitor;
  readonly replyBarrier: ReplyBarrier;
  readonly changes: Changes;
  readonly pauses: Pauses;
  readonly scripting: { readonly hasPartialWrites: boolean };
  readonly dataDirectory: DataDirectory;
  readonly fileCheck: FileCheck;
  readonly snapshotFile: SnapshotFileParts;
  readonly replay: AofReplayParts;
}

export class NodeAof implements AppendOnly, NeededFiles {
  /** Upward links, called when an fsync starts, and when more of the log is durable. */
  onSyncStart!: () => void;
  onSynced!: () => void;
  /** Upward link. See AofStream. */
  currentAckState!: () => AckState | undefined;
  /** Upward link to the cluster bus. Undefined if cluster mode is off. */
  bus: { readonly connectionCount: number } | undefined;
  /** Set before the node starts, if it has a bucket. */
  bucket: BucketLink | undefined;
  readonly files: AofFiles;
  readonly writer: AofWriter;
  readonly rotation: AofRotation;
  readonly rewriter: AofRewriter;
  readonly stream: AofStream;
  readonly #barrier: WriteBarrier;
  readonly #positionFile: PositionFile;
  /** The files are older than the RDB file that was loaded. */
  #isStale = false;
  /** No tick has run since the files were loaded. */
  #isJustLoaded = false;
  #checkedAtMs = -Infinity;
  #checkedTo = 0;

  constructor(private readonly parts: AofParts) {
    const files = (this.files = new AofFiles(parts));
    const { conditions, config, log, role, status } = parts;
    const { memory } = parts.snapshotFile.keyspace;
    const isSaving = (): boolean => this.isRewriting || this.rewriter.rdbSaves.isSaving;
    const hasPeers = (): boolean => this.#hasPeers;
    this.stream = new AofStream(crc32a, () => memory.nowMs);
    this.stream.currentAckState = () => this.currentAckState();
    this.stream.onStop = () => this.bucket?.onGap();
    this.#barrier = new WriteBarrier(parts);
    this.#positionFile = new PositionFile(files, log);
    this.writer = new AofWriter(this.stream, {
      mutations: parts.changes.log,
      changes: parts.changes,
      nowMs: monotonicMs,
      replyBarrier: parts.replyBarrier,
      backPressure: new BackPressure(parts.replay.clients),
      get hasPeers() {
        return hasPeers();
      },
      get isSaving() {
        return isSaving();
      },
      get skipsSync() {
        return config.flag("no-appendfsync-on-rewrite") && isSaving();
      },
      beforeCommit: () => {
        this.#checkFilesAfterWrites();
        return this.#persistBypassedWrites();
      },
      onSyncStart: () => this.onSyncStart(),
      synced: () => this.onSynced(),
      recordLatency: (event, ms) => parts.latencyMonitor.record(event, ms),
      requestRewrite: () => (this.rewriter.isScheduled = true),
      writeError: conditions.aofWriteError,
      exitOnDiskError: (reason) => status.exitOnDiskError(reason),
      closeClients: (connections, reason) => {
        for (const client of parts.replay.clients.all())
          if (connections.has(client.connection)) client.close(reason);
        for (const connection of connections) connection.close?.(); // a bus link must not continue after a gap
      },
      warn: (text) => log.warn(text),
    });
    this.rotation = new AofRotation(parts, files, this.writer, this.#barrier, this);
    this.rewriter = new AofRewriter(parts, files, this.rotation, this.#barrier);
    config.watch("appendfsync", (policy) => {
      this.writer.policy = policy;
      this.rotation.setState(this.state);
      if (!this.rewriter.lastSucceeded && !this.isRewriting)
        this.#barrier.failed("the last AOF rewrite failed");
    });
    config.watch("aof-timestamp-enabled", (isOn) => (this.stream.hasTimestamps = isOn || config.hasBucket));
    const onWritableChanged = (): void =>
      void (this.stream.hidesExpiredKeys = role.isReplica && !config.flag("replica-read-only"));
    config.watch("replica-read-only", onWritableChanged);
    role.changed.on(onWritableChanged);
    config.onChange("appendonly", (isOn) => {
      if (conditions.isLoading) throw LOADING; // a rewrite would replace the files with a partial dataset
      if (isOn) this.#turnOn();
      else this.#turnOff();
      if (!isOn && files.isLost) files.release();
    });
    config.onChange("dir", () => {
      if (!files.hasDirectoryChanged) return;
      if (this.state !== "off")
        throw new ConfigError("the AOF is in use: set appendonly no, change dir, then set appendonly yes");
      // The new base is in the old directory, where the new manifest cannot list it.
      if (this.isRewriting) this.rewriter.fail("dir was changed");
    });
    config.onChange("aof-disable-auto-gc", () => {
      // In the other states, an RDB file may identify the files by their manifest: see `staleFingerprint`.
      if (this.state !== "on") return;
      this.rotation.finishNow();
      runBlocking(files.removeHistorySteps());
    });
  }

  get state(): AofState {
    return this.rotation.state;
  }

  /** True under `appendfsync always` while the first base is missing: nothing may be acknowledged. */
  get lacksBase(): boolean {
    return this.#barrier.isRaised && this.parts.config.value("appendfsync") === "always";
  }

  /** True under `appendfsync always` while the files cannot reproduce everything that was logged. */
  get isBehind(): boolean {
    const isAlways = this.parts.config.value("appendfsync") === "always";
    return this.state !== "off" && isAlways && this.syncedTo < this.loggedTo;
  }

  get isRewriting(): boolean {
    return this.rewriter.isRunning;
  }

  /** End offset of the AOF's log. It does not advance while the AOF is off. */
  get loggedTo(): number {
    return this.stream.end;
  }

  /** Offset up to which the log is durable, or -1 without a base. */
  get syncedTo(): number {
    return this.state === "on" ? this.writer.syncedTo : -1;
  }

  get waitingBytes(): number {
    return this.stream.length;
  }

  get needsFullRate(): boolean {
    if (this.state !== "on") return this.state !== "off";
    return this.writer.hasPendingWork || this.rewriter.isScheduled || this.isRewriting;
  }

  get memoryBytes(): number {
    return this.stream.memoryBytes;
  }

  /** Fingerprint of existing files that no longer receive changes. An RDB file records it as outdated. */
  get staleFingerprint(): string | undefined {
    return this.state === "on" ? undefined : this.files.fingerprint;
  }

  /** Logs the node's position. See AofStream. */
  annotateAckState(isForced?: boolean): void {
    this.stream.annotateAckState(isForced);
  }

  /** CONFIG RESETSTAT. */
  resetStatistics(): void {
    this.rewriter.count = 0;
    this.rewriter.retries.reset();
  }

  /** Returns undefined if there are no files, or if `isStale` returns true for the opened files. Throws StartError. */
  openLoad(isStale = (): boolean => false): DataLoad | undefined {
    this.files.open();
    const { manifest } = this.files;
    this.#isStale = isStale();
    if (this.#isStale)
      this.parts.log.warn(
        "Loading the RDB file instead of the AOF: the RDB file was saved after the AOF was turned off",
      );
    if (this.#isStale || partsOf(manifest).length === 0) return undefined;
    return new AofLoad(this.files, this.parts.replay);
  }

  /**
   * After loading, appends to the existing files or writes a first base. Throws StartError.
   * @param ackState the last state in the loaded files
   * @returns the replication position of the loaded files, if a clean shutdown has saved it
   */
  begin(ackState = this.stream.ackState): ReplicationPosition | undefined {
    const { files, rotation } = this;
    this.stream.ackState = ackState;
    try {
      files.loadManifest();
      files.removeTemporaryFiles();
      files.syncNames();
      const isNew = this.#isStale || partsOf(files.manifest).length === 0;
      const position = this.#positionFile.take();
      rotation.openIncrement(isNew ? rotation.writeBase() : files.manifest);
      this.#isStale = false;
      this.#isJustLoaded = !isNew;
      return isNew ? undefined : position;
    } catch (error) {
      const path = error instanceof DiskError ? error.path : files.directory;
      const hint = partsOf(files.manifest).length === 0 ? `. ${NO_AOF_HINT}` : "";
      throw new StartError(
        `Can't open the append-only file for writing: ${path}: ${dataErrorText(error)}${hint}`,
      );
    }
  }

  /** Makes the whole log durable before shutdown. Logs the cause and returns false on failure. */
  finish(): boolean {
    if (this.state === "off") return true;
    this.parts.log.notice("Syncing the AOF to disk.");
    try {
      if (this.state === "waiting") this.#writeFirstBase();
    } catch (error) {
      this.parts.log.warn(`Writing initial AOF base file failed: ${dataErrorText(error)}`);
      return false;
    }
    this.writer.finish();
    return this.parts.conditions.aofError === undefined;
  }

  /** Empties the dataset with `discard`, then loads the files. Throws StartError. */
  reload(discard: () => void): void {
    const isOn = this.state !== "off";
    if (isOn) this.#turnOff();
    discard();
    const load = this.openLoad();
    while (load?.step() === false);
    if (isOn) this.begin();
  }

  /** @param position the dataset's replication position. It is saved if the files contain that dataset. */
  stop(position?: ReplicationPosition): void {
    this.rewriter.abandon();
    const isComplete = this.writer.stop() && this.state === "on";
    if (isComplete && position !== undefined) this.#positionFile.save(position);
    this.files.release();
  }

  rewriteInBackground(): boolean {
    return this.rewriter.start();
  }

  scheduleRewrite(): void {
    this.rewriter.isScheduled = true;
    this.rewriter.retries.reset();
  }

  tick(): void {
    const { conditions, scripting } = this.parts;
    if (!this.#persistBypassedWrites()) return;
    this.writer.tick();
    // A base must not contain part of the dataset or part of a script's writes.
    if (conditions.isLoading || scripting.hasPartialWrites) return;
    if (this.#isJustLoaded) this.#rewriteLoadedFiles();
    this.rewriter.startIfDue();
  }

  /**
   * Runs a due rewrite synchronously: a process that exits soon, in whatever way, would never finish one in the
   * background. This takes less time than the load did. The next increment is created only after the base, so a kill adds
   * no file.
   */
  #rewriteLoadedFiles(): void {
    const { log } = this.parts;
    const { files, rewriter, rotation, writer } = this;
    this.#isJustLoaded = false;
    const growth = rewriter.dueGrowth;
    if (growth === undefined || this.isRewriting || !this.#mayBlockForRewrite) return;
    log.notice(`Rewriting the AOF at startup on ${growth}% growth`);
    let manifest: AofManifest | undefined;
    try {
      manifest = rotation.writeBase();
      rotation.openIncrement(manifest, this.#ackStateLines);
      rewriter.count++;
      writer.onRewritten();
    } catch (error) {
      rewriter.fail(dataErrorText(error));
      // If the new manifest is in place, the next start would ignore the increment that is still open.
      if (manifest?.base !== undefined && files.mayList(manifest.base)) this.#giveUpFiles();
      else rewriter.retries.suspend(monotonicMs()); // an attempt in the background would add a file in each run
    }
  }

  /** Sentinels and cluster peers take a long stall for a failure, so the background gets two attempts first. */
  get #mayBlockForRewrite(): boolean {
    const isLarge = this.parts.snapshotFile.keyspace.memory.usedBytes > LARGE_DATASET_BYTES;
    if (!isLarge && !this.#hasPeers) return true;
    const unfinishedRewrites = this.files.manifest.increments.length - 1;
    return unfinishedRewrites >= 2 && !(isLarge && this.#hasPeers);
  }

  get #hasPeers(): boolean {
    return (this.bus?.connectionCount ?? 0) > 0;
  }

  /** The annotations with which an increment after a new base must begin. */
  get #ackStateLines(): Uint8Array | undefined {
    const ackState = this.currentAckState();
    return ackState === undefined || ackState.text === "" ? undefined : ackStateLines(ackState, undefined);
  }

  /** Reports nothing while no base can be written. */
  findChange(): string | undefined {
    const { conditions, scripting } = this.parts;
    if (this.state !== "on" || conditions.isLoading || scripting.hasPartialWrites) return undefined;
    return this.files.findChange();
  }

  restore(): void {
    if (!this.files.tryRenewLock()) this.#giveUpFiles();
  }

  /** Postpones writes until a new base is durable. */
  #giveUpFiles(): void {
    this.rewriter.abandon();
    this.files.isLost = true;
    this.rotation.setState("waiting");
    this.scheduleRewrite();
    if (!this.parts.role.isReplica) this.#restoreForQueuedReplies();
    if (this.state === "on") return;
    this.writer.stop();
    this.rewriter.startIfDue();
  }

  #checkFilesAfterWrites(): void {
    if (this.parts.status.isStopped) return; // a late flush must not bring back a deleted directory
    if (this.loggedTo === this.#checkedTo || monotonicMs() - this.#checkedAtMs < FILE_CHECK_INTERVAL_MS)
      return;
    this.#checkedTo = this.loggedTo;
    this.#checkedAtMs = monotonicMs();
    this.parts.fileCheck.check(this);
  }

  /** The node keeps running after a failure, because its memory has the only copy of the data. */
  #restoreForQueuedReplies(): void {
    this.#barrier.ignorePastWrites();
    try {
      if (this.writer.hasQueuedReplies) this.#writeFirstBase();
    } catch (error) {
      this.writer.dropReplies(dataErrorText(error));
      this.rewriter.fail(dataErrorText(error));
    }
  }

  /** Writes the first base if a reply is waiting for it. Returns false if a disk error stopped the node. */
  #persistBypassedWrites(): boolean {
    const { role, scripting, status } = this.parts;
    if (!this.#barrier.wasBypassed || role.isReplica || scripting.hasPartialWrites) return true;
    try {
      if (this.files.isLost) this.#restoreForQueuedReplies();
      else this.#writeFirstBase();
      return true;
    } catch (error) {
      status.exitOnDiskError(
        `Error writing initial AOF base file when the AOF fsync policy is 'always': ${dataErrorText(error)}`,
      );
      return false;
    }
  }

  /** Ends the waiting state synchronously. Buffered replies stay buffered. Throws disk and memory errors. */
  #writeFirstBase(): void {
    const { rewriter, rotation, writer } = this;
    rewriter.abandon();
    rewriter.isScheduled = true; // stays set if a step below throws
    const manifest = rotation.writeBase();
    writer.discardPending(); // the base contains these changes
    rotation.openIncrement(manifest);
    rewriter.isScheduled = false;
    rewriter.lastSucceeded = true;
    writer.onRewritten();
  }

  #turnOn(): void {
    if (this.state !== "off") return;
    this.rotation.setState("waiting");
    this.rewriter.abandon(); // the changes since its snapshot were not logged
    if (this.parts.changes.isInsideUnit ? this.#startAfterTransaction() : this.rewriter.start()) return;
    this.writer.stop();
    this.rotation.setState("off");
    this.rewriter.isScheduled = false;
    throw new ConfigError("Unable to turn on AOF. Check server logs.");
  }

  /** Schedules the first rewrite. Opens an increment now, so that the reply waits for the disk. */
  #startAfterTransaction(): boolean {
    const { log } = this.parts;
    log.warn("A transaction enabled the AOF. The first rewrite starts when the transaction ends.");
    this.scheduleRewrite();
    const problem = problemOf(() => {
      this.files.prepare(false);
      this.rotation.beginIncrement();
    });
    if (problem !== undefined) log.warn(`Can't open the append-only file: ${problem.reason}`);
    return problem === undefined;
  }

  #turnOff(): void {
    this.rotation.isInterrupted = false;
    if (this.state === "off") return;
    this.parts.changes.endUnit(); // inside a transaction, completes the part that was already logged
    this.rewriter.abandon();
    this.rotation.setState("off");
    this.rewriter.isScheduled = false;
    this.writer.stop();
    this.rotation.closedFilesBytes = 0;
  }

  /** Stops logging before the dataset is replaced without a log record. The files stay unchanged. */
  interrupt(): void {
    if (this.state === "off") return;
    this.#turnOff();
    this.rotation.isInterrupted = true;
  }

  /** Ends an interruption by writing the dataset to a new base. Also called when a replica is promoted. */
  resume(): void {
    this.#barrier.ignorePastWrites();
    if (!this.rotation.isInterrupted) return;
    this.rotation.isInterrupted = false;
    this.rotation.setState("waiting");
    try {
      // An empty base is quick to write, and keeps the discarded keys from returning after a crash.
      if (this.parts.snapshotFile.keyspace.keys.databases.total() === 0) return this.#writeFirstBase();
    } catch (error) {
      this.parts.log.warn(`Error writing initial AOF base file: ${dataErrorText(error)}`);
    }
    this.rewriter.start(); // schedules a retry on failure
  }

  /** Returns the file for the RDB of a full sync, or undefined if the AOF is off. */
  receiveBase(): ReceivedBase | undefined {
    if (this.state === "off" && !this.rotation.isInterrupted) return undefined;
    const { files } = this;
    return new ReceivedBase(files.pathOf({ name: `${files.name}.received.base.rdb` }), files.isDurable);
  }

  /** Makes the received RDB, which must equal the dataset, the base. On failure, `resume` writes a base. */
  adoptBase(received: ReceivedBase, rdbVersion: number): void {
    const { files, rewriter, rotation } = this;
    if (!rotation.isInterrupted) return;
    const { config, log } = this.parts;
    const problem = problemOf(() => {
      files.prepare(false);
      const base = nextBase(files.manifest, files.name, true);
      received.moveTo(files.pathOf(base));
      rotation.openIncrement(withBase(files.manifest, base, undefined), this.#ackStateLines);
      log.notice(`Using the RDB received from the master as the AOF base file ${toUnicode(base.name)}`);
    });
    if (problem !== undefined)
      return log.warn(`Cannot use the received RDB as the AOF base: ${problem.reason}`);
    const isOldest =
      rdbVersion <= RDB_VERSION ||
      rdbVersion === this.parts.snapshotFile.snapshots.oldestVersion(config.value("rdb-dialect"));
    // A rewrite converts the base to the configured format, and to the oldest RDB version that holds the data.
    rewriter.isScheduled = !config.flag("aof-use-rdb-preamble") || !isOldest;
    rewriter.lastSucceeded = true;
    rewriter.retries.reset();
  }
}
