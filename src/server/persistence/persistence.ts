// RDB persistence: SAVE, BGSAVE, save points and the final save, and loading the RDB file or AOF at startup.
import type { AckState } from "../../log/aof-ack-state.ts";
import type { StreamPosition } from "../../log/aof-position.ts";
import type { Persistence } from "../../commands/administration.ts";
import { LOOKUP_PEEK } from "../../engine/keys.ts";
import { monotonicMs, nowMs } from "../../io/clock.ts";
import { absolute, DiskError, exists, problemOf, removeLarge } from "../../io/disk.ts";
import { changeAt } from "../../io/files/tracked-file.ts";
import { keyText, RdbError } from "../../rdb/errors.ts";
import type { RdbKey } from "../../rdb/sink.ts";
import type { RdbOrigin } from "../../rdb/writer.ts";
import { SNAPSHOT_ABORTED } from "../../resp/errors.ts";
import type { Conditions } from "../base/conditions.ts";
import type { Log } from "../../io/serving/log.ts";
import { StartError } from "../../io/serving/start-error.ts";
import type { Config } from "../../config/config.ts";
import type { NodeRole } from "../base/role.ts";
import type { Changes } from "../writes/changes.ts";
import type { DataDirectory } from "./data-directory.ts";
import type { NodeAof } from "./aof/aof.ts";
import { AofLoad } from "./aof/aof-loader.ts";
import { DataFileName } from "./data-file-name.ts";
import { type LoadOptions, openDump, verifiesRdb } from "./dump-loader.ts";
import { DataFileLock } from "./data-file-lock.ts";
import { DumpRecord } from "./dump-record.ts";
import type { NeededFiles } from "./file-check.ts";
import { cannotLoad } from "./load-errors.ts";
import type { DataLoad, Loaded, LoadProgress } from "./stepped-load.ts";
import { dataErrorText, SnapshotFile, type SnapshotFileParts } from "./snapshot-file.ts";

/** Automatic saves wait this long after a failed background save. */
const RETRY_MS = 5000;

interface PersistenceParts {
  readonly config: Config;
  readonly log: Log;
  readonly role: NodeRole;
  readonly conditions: Conditions;
  readonly changes: Changes;
  readonly scripting: { readonly hasPartialWrites: boolean };
  readonly dataDirectory: DataDirectory;
  readonly aof: NodeAof;
  readonly snapshotFile: SnapshotFileParts;
}

export class NodePersistence implements Persistence, NeededFiles {
  /** Time of the last successful save, or of startup. */
  savedAtMs = nowMs();
  /** The same on the monotonic clock, which save points use. */
  savedAtClockMs = monotonicMs();
  /** Duration of the last background save; -1 before the first. */
  lastSeconds = -1;
  /** Saves started by SAVE, BGSAVE or a save point. DEBUG RELOAD and shutdown do not count. */
  saves = 0;
  consecutiveFailures = 0;
  /** RDB files started for any reason. */
  filesStarted = 0;
  /** The replication position that the annotations of the loaded AOF give. */
  annotatedPosition: StreamPosition | undefined;
  annotatedAckState: AckState | undefined;
  hasLoadedAof = false;
  /** True once the start has loaded all data, or has found none. */
  hasLoaded = false;
  #loaded: Loaded = { keys: 0, expired: 0 };
  #load: DataLoad | undefined;
  #failedAtMs = -Infinity;
  #wasTriedKeepingExisting = false;
  #isScheduled = false;
  #running: SnapshotFile | undefined;
  /** Saves the dataset of a full sync. Any other save preempts it. */
  #fullSyncSave: SnapshotFile | undefined;
  /** A flush aborted that save, so it must restart. */
  #isFullSyncSaveDue = false;
  /** The RDB file that was loaded or saved last. */
  #savedPath: string | undefined;
  /** The value of `filesStarted` at the last successful save. */
  #savedFileNumber = 0;

  readonly #fileLock: DataFileLock;
  readonly #name: DataFileName;
  readonly dumpRecord: DumpRecord;
  /** Upward link. Returns the replication history that an RDB file records. */
  currentHistory!: () => RdbOrigin["replication"];

  constructor(private readonly parts: PersistenceParts) {
    const { dataDirectory } = parts;
    this.#fileLock = new DataFileLock(dataDirectory, "dbfilename");
    this.#name = new DataFileName(parts, "dbfilename", (name) => exists(absolute(name, this.directory)));
    this.dumpRecord = new DumpRecord(parts);
    problemOf(() => this.#separateAof()); // the load reports an unusable directory
    dataDirectory.changed.on(() => {
      // Another node may use the old file now.
      if (this.#running === undefined && this.#fullSyncSave === undefined) this.#fileLock.release();
    });
  }

  get directory(): string {
    return this.parts.dataDirectory.path;
  }

  /** Absolute path of the RDB file. Empty if `dbfilename` is empty, which disables loading and saving. */
  get path(): string {
    const name = this.parts.config.path("dbfilename");
    return name && absolute(name, this.directory);
  }

  get lastSaveSeconds(): number {
    return Math.floor(this.savedAtMs / 1000);
  }

  get hasSavePoints(): boolean {
    return this.parts.config.value("save").length > 0;
  }

  get isSaving(): boolean {
    return this.#running !== undefined;
  }

  get lastSucceeded(): boolean {
    return !this.parts.conditions.hasSaveFailed.value;
  }

  get progress(): SnapshotFile["progress"] | undefined {
    return this.#running?.progress;
  }

  get loaded(): Loaded {
    return this.#load?.loaded ?? this.#loaded;
  }

  get loading(): LoadProgress | undefined {
    return this.#load?.progress;
  }

  get isLoading(): boolean {
    return this.#load !== undefined;
  }

  save(isRequested = true): boolean {
    if (isRequested) this.saves++;
    try {
      this.#startSnapshot().writeBlocking();
    } catch (error) {
      this.parts.log.warn(`Write error saving DB on disk: ${dataErrorText(error)}`);
      return false;
    }
    this.parts.log.notice("DB saved on disk");
    this.parts.changes.sinceSave = 0;
    this.#succeeded();
    return true;
  }

  /**
   * @param isFinal true for the save at shutdown. It is not counted, and its failure does not stop writes.
   * @param keepsExisting true to keep a file that exists when the save ends
   */
  saveInBackground(isFinal = false, keepsExisting = false): boolean {
    if (this.#running !== undefined) return false;
    this.#wasTriedKeepingExisting = keepsExisting;
    this.#isScheduled = false;
    if (!isFinal) this.saves++;
    try {
      const running = this.#startSnapshot(keepsExisting);
      this.#running = running;
      this.parts.log.notice("Background saving started");
      running.write((problem) => this.#onSaveEnded(running, problem, isFinal));
    } catch (error) {
      this.#failed(error, isFinal);
    }
    return true;
  }

  /**
   * Synchronously replaces the files that a restart may load with the current dataset. Creates no RDB file
   * unless one is being written or must supersede an outdated AOF. Logs the cause of a failure.
   */
  rewriteFiles(): boolean {
    const { aof } = this.parts;
    if ((aof.state !== "off" || aof.isRewriting) && !aof.rewriter.runBlocking()) return false;
    const isNeeded = this.isSaving || exists(this.path) || aof.staleFingerprint !== undefined;
    if (this.path === "" || !isNeeded) return true;
    this.abandonSave();
    return this.save(false);
  }

  scheduleSave(): void {
    this.#isScheduled = true;
  }

  /**
   * Saves the dataset soon if a restart would load the RDB file. Returns a function that is true once that file has
   * everything that the node has now.
   */
  requestSave(): () => boolean {
    const { config, dataDirectory } = this.parts;
    const isNeeded = (): boolean =>
      this.hasSavePoints && !config.flag("appendonly") && dataDirectory.isDurable && this.path !== "";
    const { filesStarted } = this;
    if (isNeeded()) this.scheduleSave();
    return () => !isNeeded() || this.#savedFileNumber > filesStarted;
  }

  unscheduleSave(): boolean {
    const wasScheduled = this.#isScheduled;
    this.#isScheduled = false;
    return wasScheduled;
  }

  /**
   * Call after a full sync. Like Redis, keeps an RDB file even without save points, so that a killed replica
   * restarts with data. With `rdb-del-sync-files`, a node without persistence deletes its RDB file instead,
   * even an older one.
   * @param wasEmpty true if the dataset was empty before the sync
   */
  persistFullSync(wasEmpty: boolean): void {
    const { config, log } = this.parts;
    const disklessLoad = config.value("repl-diskless-load");
    const keepsFile = disklessLoad === "disabled" || (disklessLoad === "on-empty-db" && !wasEmpty);
    // With the AOF on, startup loads its new base instead. A temporary directory is never loaded again.
    if (!keepsFile || config.flag("appendonly") || !this.parts.dataDirectory.isDurable || this.path === "")
      return;
    if (this.hasSavePoints || !config.flag("rdb-del-sync-files")) return this.#saveFullSync();
    try {
      this.#lockFile();
      if (!exists(this.path)) return;
      log.notice("Removing the RDB file after the full sync. This replica has persistence disabled");
      removeLarge(this.path);
    } catch (error) {
      log.warn(`Cannot remove the RDB file: ${this.path}: ${dataErrorText(error)}`);
    }
  }

  #saveFullSync(): void {
    const fail = (problem: unknown): void =>
      this.parts.log.warn(
        `Cannot save the data of the full sync, which is now only in memory: ${this.path}: ${dataErrorText(problem)}`,
      );
    try {
      const file = this.#startSnapshot();
      this.#fullSyncSave = file;
      file.write((problem) => {
        this.#fullSyncSave = undefined;
        if (problem === SNAPSHOT_ABORTED) this.#isFullSyncSaveDue = true;
        else if (problem !== undefined) fail(problem);
        else this.parts.changes.sinceSave -= file.changes;
        if (problem === undefined) this.#onWritten();
      });
    } catch (error) {
      fail(error);
    }
  }

  /** Aborts all saves, because the dataset is about to be replaced or saved again. */
  abandon(): void {
    this.#abandonFullSyncSave();
    this.abandonSave();
  }

  abandonSave(): void {
    if (this.#running === undefined) return;
    this.parts.log.warn("Background saving aborted");
    this.#running.abandon();
    this.#running = undefined;
  }

  #abandonFullSyncSave(): void {
    this.#fullSyncSave?.abandon();
    this.#fullSyncSave = undefined;
    this.#isFullSyncSaveDue = false;
  }

  /**
   * Saves the empty dataset before FLUSHALL replies, if save points exist. As in Redis, a crash must not
   * bring the keys back.
   * @param changes those of FLUSHALL, which are added to `sinceSave` after this call
   */
  saveFlushed(changes: number): void {
    if (this.hasSavePoints && this.save(false)) this.parts.changes.sinceSave -= changes;
  }

  findChange(): string | undefined {
    return this.#findDeletion() ?? this.#fileLock.findChange();
  }

  /** Only a missing file counts: an operator may put another one in place, for the next start or for DEBUG RELOAD. */
  #findDeletion(): string | undefined {
    const isNeeded = this.hasSavePoints && !this.parts.config.flag("appendonly");
    return isNeeded && this.#savedPath === this.path ? changeAt(this.path) : undefined;
  }

  restore(): void {
    const canSave = this.#canStartSave && !this.#isRetryDelayed && this.#fullSyncSave === undefined;
    if (canSave && this.#findDeletion() !== undefined) this.saveInBackground(false, true);
    this.#fileLock.renew();
  }

  /** A snapshot must not contain part of the dataset or part of a script's writes. */
  get #canStartSave(): boolean {
    const { conditions, scripting } = this.parts;
    return this.#running === undefined && !conditions.isLoading && !scripting.hasPartialWrites;
  }

  get #isRetryDelayed(): boolean {
    return !this.lastSucceeded && monotonicMs() - this.#failedAtMs <= RETRY_MS;
  }

  /** Starts a save that is due. */
  tick(): void {
    const { config, changes, conditions } = this.parts;
    this.dumpRecord.update();
    if (!this.#canStartSave) return;
    if (this.#isFullSyncSaveDue) this.#saveFullSync();
    if (this.#isRetryDelayed) return;
    if (this.#isScheduled) {
      this.saveInBackground();
      return;
    }
    const seconds = (monotonicMs() - this.savedAtClockMs) / 1000;
    const due = config
      .value("save")
      .find((point) => changes.sinceSave >= point.changes && seconds > point.seconds);
    if (due !== undefined) {
      this.parts.log.notice(`${due.changes} changes in ${due.seconds} seconds. Saving...`);
      this.saveInBackground();
    } else if (conditions.isStoppedBySaveError) {
      // A node that refuses writes gets no more changes, so it may never reach a save point.
      this.saveInBackground(false, this.#wasTriedKeepingExisting && this.#savedPath === this.path);
    }
  }

  /**
   * Opens the AOF if it is enabled, or else the RDB file, for `continueLoading`. An RDB file that was saved
   * after the AOF was turned off takes precedence. Throws StartError.
   * @param isMaster a master skips expired keys
   * @param onHistory receives the file's replication history before the first key, and again if it changes
   */
  beginLoading(isMaster: boolean, onHistory: (history: NonNullable<RdbOrigin["replication"]>) => void): void {
    const { aof, config, snapshotFile } = this.parts;
    this.lockFiles();
    const hasAof = config.flag("appendonly");
    if (!hasAof) this.dumpRecord.requireCurrentDump();
    // If no AOF exists yet, the RDB file supplies its first dataset.
    this.#load =
      (hasAof ? aof.openLoad(() => this.dumpRecord.supersedesAof(this.#isAofImplied)) : undefined) ??
      openDump(this.path, snapshotFile.keyspace, { ...this.#loadOptions(isMaster), onHistory });
  }

  /** Reserves the file for this node, which may change `path`. Throws DiskError. */
  #lockFile(): void {
    this.#name.resolve(true);
    this.#fileLock.acquire(this.path);
  }

  /** Chooses and locks the files at startup. Throws StartError. */
  lockFiles(): void {
    const { aof, config } = this.parts;
    this.#name.resolve(this.hasSavePoints);
    aof.files.fileName.resolve(false);
    try {
      if (this.hasSavePoints && this.path !== "") this.#fileLock.acquireForReading(this.path);
      if (config.flag("appendonly")) aof.files.lock();
    } catch (error) {
      throw error instanceof DiskError ? new StartError(`cannot use ${error.path}: ${error.reason}`) : error;
    }
  }

  get #isAofImplied(): boolean {
    const { config } = this.parts;
    return (
      !config.loaded.has("appendonly") && !config.hasBucket && config.shared?.usesEntry("appendonly") !== true
    );
  }

  /** Standalone servers can share a directory by setting only `dbfilename`, so the AOF's default name follows it. */
  #separateAof(): void {
    const { aof, config, dataDirectory } = this.parts;
    const hasOwnDump = this.path !== "" && !config.isDefault("dbfilename");
    if (
      !hasOwnDump ||
      !dataDirectory.isDurable ||
      config.mode !== "standalone" ||
      config.loaded.has("appendfilename")
    )
      return;
    const { hasData } = aof.files.fileName;
    const derived = `appendonly-${config
      .path("dbfilename")
      .replace(/\.rdb$/, "")
      .replaceAll(/\s/g, "_")}.aof`;
    const hasDefaultAof = hasData(config.path("appendfilename")) && !this.dumpRecord.isForOtherDump;
    if (hasData(derived) || (this.#isAofImplied && !hasDefaultAof))
      config.recordPath("appendfilename", derived);
  }

  /** Runs one step and returns true when loading is complete. Throws StartError. */
  continueLoading(budgetUs?: number): boolean {
    const load = this.#load;
    if (load === undefined) return true;
    if (!load.step(budgetUs)) return false;
    this.#loaded = load.loaded;
    this.#load = undefined;
    if (load instanceof AofLoad) {
      this.hasLoadedAof = true;
      this.annotatedPosition = load.position;
      this.annotatedAckState = load.ackState;
      return true;
    }
    if (this.parts.snapshotFile.keyspace.keys.databases.total() !== this.#loaded.keys)
      throw cannotLoad(this.path, "the file contains a duplicated key");
    this.parts.changes.sinceSave = 0;
    this.#savedPath = this.path;
    return true;
  }

  stop(): void {
    this.#load?.close();
    this.#abandonFullSyncSave();
    this.#fileLock.release();
  }

  /**
   * Validates the file for DEBUG RELOAD, so that a corrupt file costs no data. Logs the cause of a failure.
   * @param adds true if the file's keys and functions must not exist yet
   */
  validateFile(adds: boolean): boolean {
    const { functions, keyspace, storedCatalog } = this.parts.snapshotFile;
    const validation = {
      notice: () => {},
      keeps: ({ database, key }: RdbKey): boolean => {
        if (adds && keyspace.keys.hasIn(database, key, LOOKUP_PEEK))
          throw new RdbError(`key ${keyText(key)} already exists`);
        return false;
      },
      library: (code: Uint8Array): void => functions.check(code, adds),
      indexes: storedCatalog.checker,
    };
    try {
      if (this.#loadBlocking(validation) === undefined) throw new StartError(`${this.path} does not exist`);
    } catch (error) {
      if (!(error instanceof StartError)) throw error;
      this.parts.log.warn(`DEBUG RELOAD failed, the data in memory is unchanged: ${error.message}`);
      return false;
    }
    return true;
  }

  /** Loads the validated file synchronously. */
  reload(overwriteKeys: boolean): void {
    const library = (code: Uint8Array): void =>
      this.parts.snapshotFile.functions.loadFromRdb(code, overwriteKeys);
    this.#loaded = this.#loadBlocking({ library }) ?? this.#loaded;
  }

  /** Returns undefined if the file does not exist. Throws StartError. */
  #loadBlocking(overrides: Partial<LoadOptions>): Loaded | undefined {
    const options = this.#loadOptions(!this.parts.role.isReplica);
    const load = openDump(this.path, this.parts.snapshotFile.keyspace, {
      ...options,
      onHistory: () => {},
      ...overrides,
    });
    while (load?.step() === false);
    return load?.loaded;
  }

  #loadOptions(isMaster: boolean): Omit<LoadOptions, "onHistory"> {
    const { changes, config, log } = this.parts;
    const { functions, keyspace, storedCatalog } = this.parts.snapshotFile;
    return {
      isMaster,
      verifiesChecksum: verifiesRdb(config, keyspace.rdb),
      expired: (database, key) => changes.propagate(database, ["DEL", key]),
      library: (code) => functions.loadFromRdb(code),
      indexes: storedCatalog.createLoader(),
      notice: (text) => log.notice(text),
    };
  }

  /** Throws disk and memory errors. */
  #startSnapshot(keepsExisting = false): SnapshotFile {
    this.filesStarted++;
    if (this.path === "") throw new DiskError(this.path, "dbfilename is empty");
    this.#lockFile();
    this.#abandonFullSyncSave();
    const file = new SnapshotFile(this.parts.snapshotFile, this.path, {
      isAofBase: false,
      keepsExisting,
      history: this.currentHistory,
      newerThan: this.parts.aof.staleFingerprint,
      syncsIncrementally: this.parts.config.flag("rdb-save-incremental-fsync"),
    });
    this.dumpRecord.onSaving(file.startedAtMs);
    return file;
  }

  #onSaveEnded(running: SnapshotFile, problem: unknown, isFinal: boolean): void {
    this.#running = undefined;
    if (problem === SNAPSHOT_ABORTED) {
      this.parts.log.warn(
        "Background saving aborted because its snapshot is outdated: a new save is scheduled",
      );
      return this.scheduleSave();
    }
    this.lastSeconds = running.seconds;
    if (problem !== undefined) return this.#failed(problem, isFinal);
    if (running.isDiscarded) {
      this.parts.log.notice("Background saving discarded, because another file has replaced the deleted one");
      return this.#clearFailure();
    }
    this.parts.log.notice("Background saving terminated with success: DB saved on disk");
    this.parts.changes.sinceSave -= running.changes;
    this.#succeeded();
  }

  #onWritten(): void {
    this.#savedPath = this.path;
    this.dumpRecord.onSaved();
  }

  #succeeded(): void {
    this.#onWritten();
    this.#savedFileNumber = this.filesStarted;
    this.savedAtMs = nowMs();
    this.savedAtClockMs = monotonicMs();
    this.#clearFailure();
  }

  #clearFailure(): void {
    this.parts.conditions.hasSaveFailed.value = false;
    this.consecutiveFailures = 0;
  }

  #failed(error: unknown, isFinal: boolean): void {
    this.parts.log.warn(`Background saving error: ${this.path}: ${dataErrorText(error)}`);
    if (isFinal) return;
    this.#failedAtMs = monotonicMs();
    this.parts.conditions.hasSaveFailed.value = true;
    this.consecutiveFailures++;
  }
}
