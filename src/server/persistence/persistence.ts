// The data on disk: dump.rdb, written at once (SAVE, the end of the node), or little by little between requests
// (BGSAVE, save points), and read at the start. A file is complete before it takes the old one's place.
import type { Persistence } from "../../commands/administration.ts";
import { LOOKUP_PEEK } from "../../engine/keys.ts";
import { monotonicMs, nowMs } from "../../io/clock.ts";
import { absolute, DiskError, exists, removeLater } from "../../io/disk.ts";
import { keyText, RdbError, type RdbKey } from "../../rdb/reader.ts";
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
import { type LoadOptions, readAofFingerprint, openDump, verifiesRdb } from "./dump-loader.ts";
import { DataFileLock } from "./data-file-lock.ts";
import { cannotLoad } from "./load-errors.ts";
import type { DataLoad, Loaded, LoadProgress } from "./stepped-load.ts";
import { dataErrorText, SnapshotFile, type SnapshotFileParts } from "./snapshot-file.ts";

/** After a background save failed, save points wait this long before the next. */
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

export class NodePersistence implements Persistence {
  /** The last time everything was on disk; the start counts as one. */
  savedAtMs = nowMs();
  /** The same by a clock that nobody sets back: save points count from it. */
  savedAtClockMs = monotonicMs();
  /** How long it took; -1 = there was none. */
  lastSeconds = -1;
  /** How often SAVE, BGSAVE or a save point has begun one. DEBUG RELOAD and the end of the node do not count. */
  saves = 0;
  /** How many files were begun, whatever for. */
  filesStarted = 0;
  #loaded: Loaded = { keys: 0, expired: 0 };
  /** The file on its way into memory. */
  #load: DataLoad | undefined;
  #triedAtMs = -Infinity;
  #isScheduled = false;
  #running: SnapshotFile | undefined;
  /** What a master's copy holds, on its way to disk. Nobody asked for it: whatever else saves goes before it. */
  #fullSyncSave: SnapshotFile | undefined;
  /** A database was flushed that it had not written yet: it begins again. */
  #isFullSyncSaveDue = false;

  readonly #fileLock: DataFileLock;
  readonly #name: DataFileName;
  /** Returns the replication history that an RDB file records. Set by replication. */
  currentHistory: () => RdbOrigin["replication"] = () => undefined;

  constructor(private readonly parts: PersistenceParts) {
    const { aof, dataDirectory } = parts;
    this.#fileLock = new DataFileLock(dataDirectory, "dbfilename");
    this.#name = new DataFileName(parts, "dbfilename", (name) => exists(absolute(name, this.directory)));
    aof.rewriter.rdbSaves = this;
    dataDirectory.changed.on(() => {
      // Another node may use the old file now.
      if (this.#running === undefined && this.#fullSyncSave === undefined) this.#fileLock.release();
    });
  }

  get directory(): string {
    return this.parts.dataDirectory.path;
  }

  /** Absolute path of the file; empty where `dbfilename` is: then there is none, and none can be written. */
  get path(): string {
    const name = this.parts.config.path("dbfilename");
    return name && absolute(name, this.directory);
  }

  get lastSaveSeconds(): number {
    return Math.floor(this.savedAtMs / 1000);
  }

  /** Whether there are save points: without them nothing is written unless somebody asks. */
  get hasSavePoints(): boolean {
    return this.parts.config.value("save").length > 0;
  }

  get isSaving(): boolean {
    return this.#running !== undefined;
  }

  get lastSucceeded(): boolean {
    return !this.parts.conditions.hasSaveFailed.value;
  }

  /** Of the save under way, if one is. */
  get progress(): SnapshotFile["progress"] | undefined {
    return this.#running?.progress;
  }

  /** What the start found in the file, so far. */
  get loaded(): Loaded {
    return this.#load?.loaded ?? this.#loaded;
  }

  /** The file on its way into memory; undefined = it is there, or there is none. */
  get loading(): LoadProgress | undefined {
    return this.#load?.progress;
  }

  get isLoading(): boolean {
    return this.#load !== undefined;
  }

  /** Writes the file while everything waits; false = it could not be, and the log says why. */
  save(isRequested = true): boolean {
    if (isRequested) this.saves++;
    return this.#saveBlocking();
  }

  #saveBlocking(): boolean {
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

  /** @param isFinal for the end of the node, uncounted. As with `save`, a failure leaves writes alone if the node goes on */
  saveInBackground(isFinal = false): boolean {
    if (this.#running !== undefined) return false;
    this.#triedAtMs = monotonicMs();
    this.#isScheduled = false;
    if (!isFinal) this.saves++;
    try {
      const running = this.#startSnapshot();
      this.#running = running;
      this.parts.log.notice("Background saving started");
      running.write((problem) => this.#onSaveEnded(running, problem, isFinal));
    } catch (error) {
      this.#failed(error, isFinal);
    }
    return true;
  }

  scheduleSave(): void {
    this.#isScheduled = true;
  }

  /**
   * A master's copy has taken the place of the data. As with Redis the file is left that such a copy is loaded from, so that a
   * replica which is killed comes back with data, save points or not; and a node that writes nothing else to disk is rid of it
   * where `rdb-del-sync-files` says so, which costs it an older file too.
   * @param wasEmpty there were no data before
   */
  persistFullSync(wasEmpty: boolean): void {
    const { config, log } = this.parts;
    const how = config.value("repl-diskless-load");
    const keepsFile = how === "disabled" || (how === "on-empty-db" && !wasEmpty);
    // The append-only file begins anew with the copy, and is what a start reads; nobody starts again with what need not last.
    if (!keepsFile || config.flag("appendonly") || !this.parts.dataDirectory.isDurable || this.path === "")
      return;
    if (this.hasSavePoints || !config.flag("rdb-del-sync-files")) return this.#saveFullSync();
    try {
      this.#lockFile();
      if (!exists(this.path)) return;
      log.notice("Removing the RDB file after the full sync. This replica has persistence disabled");
      removeLater(this.path);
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
      });
    } catch (error) {
      fail(error);
    }
  }

  /** Gives up what is being written: its data is about to be replaced, or is written anew. */
  abandon(): void {
    this.#abandonFullSyncSave();
    this.abandonSave();
  }

  /** Gives up the save under way, if one is. */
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
   * FLUSHALL has run: where there are save points the empty data set is saved before the client is answered, as in Redis. A
   * crash must not bring back what was deleted.
   * @param changes of FLUSHALL, which are counted when it has been answered
   */
  saveFlushed(changes: number): void {
    if (this.hasSavePoints && this.#saveBlocking()) this.parts.changes.sinceSave -= changes;
  }

  /** Saves when a save point says so, but no half of what a script changes. To be called now and then. */
  tick(): void {
    const { config, changes, conditions, scripting } = this.parts;
    if (this.#running !== undefined || conditions.isLoading || scripting.hasPartialWrites) return;
    if (this.#isFullSyncSaveDue) this.#saveFullSync();
    const now = monotonicMs();
    if (!this.lastSucceeded && now - this.#triedAtMs <= RETRY_MS) return;
    if (this.#isScheduled) return void this.saveInBackground();
    const seconds = (now - this.savedAtClockMs) / 1000;
    const due = config
      .value("save")
      .find((point) => changes.sinceSave >= point.changes && seconds > point.seconds);
    if (due === undefined) return;
    this.parts.log.notice(`${due.changes} changes in ${due.seconds} seconds. Saving...`);
    this.saveInBackground();
  }

  /**
   * Begins to load the append-only file where it is on, or the dump, if there is one: `continueLoading` does it. A dump that was
   * saved after the append-only file was turned off goes before it. Throws StartError when it cannot be read.
   * @param isMaster keys that have expired are left out, where nobody else decides when they do
   * @param onHistory told of the history the data is part of, before the first key
   */
  beginLoading(isMaster: boolean, onHistory: (history: NonNullable<RdbOrigin["replication"]>) => void): void {
    const { aof, config, snapshotFile } = this.parts;
    this.#name.resolve(this.hasSavePoints);
    aof.files.resolveName(false);
    if (this.hasSavePoints && this.path !== "") this.#lockAtStartup();
    // Without an append-only file yet, the data of a dump begin one.
    this.#load =
      (config.flag("appendonly") ? aof.openLoad(readAofFingerprint(this.path)) : undefined) ??
      openDump(this.path, snapshotFile.keyspace, { ...this.#loadOptions(isMaster), onHistory });
  }

  /** Reserves the file for this node, which may change `path`. Throws DiskError. */
  #lockFile(): void {
    this.#name.resolve(true);
    this.#fileLock.acquire(this.path);
  }

  #lockAtStartup(): void {
    try {
      this.#fileLock.acquireForReading(this.path);
    } catch (error) {
      throw error instanceof DiskError ? new StartError(`cannot use ${this.path}: ${error.reason}`) : error;
    }
  }

  /** A step of the load; true = it is over. Throws StartError when the file cannot be loaded. */
  continueLoading(budgetUs?: number): boolean {
    const load = this.#load;
    if (load === undefined) return true;
    if (!load.step(budgetUs)) return false;
    this.#loaded = load.loaded;
    this.#load = undefined;
    if (load instanceof AofLoad) return true;
    if (this.parts.snapshotFile.keyspace.keys.total() !== this.#loaded.keys)
      throw cannotLoad(this.path, "the file contains a duplicated key");
    this.parts.changes.sinceSave = 0;
    return true;
  }

  /** The node ends, maybe before its data is in memory. */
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
    const { functions, keyspace } = this.parts.snapshotFile;
    const validation = {
      notice: () => {},
      keeps: ({ database, key }: RdbKey): boolean => {
        if (adds && keyspace.keys.hasIn(database, key, LOOKUP_PEEK))
          throw new RdbError(`key ${keyText(key)} already exists`);
        return false;
      },
      library: (code: Uint8Array): void => functions.check(code, adds),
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

  /** @param how differs from a load at the start. @returns undefined when there is no file. Throws StartError */
  #loadBlocking(how: Partial<LoadOptions>): Loaded | undefined {
    const options = this.#loadOptions(!this.parts.role.isReplica);
    const load = openDump(this.path, this.parts.snapshotFile.keyspace, {
      ...options,
      onHistory: () => {},
      ...how,
    });
    while (load?.step() === false);
    return load?.loaded;
  }

  #loadOptions(isMaster: boolean): Omit<LoadOptions, "onHistory"> {
    const { changes, config, log } = this.parts;
    const { functions, keyspace } = this.parts.snapshotFile;
    return {
      isMaster,
      verifiesChecksum: verifiesRdb(config, keyspace.rdb),
      expired: (database, key) => changes.propagate(database, ["DEL", key]),
      library: (code) => functions.loadFromRdb(code),
      notice: (text) => log.notice(text),
    };
  }

  /** Begins a file with the data as it is now. Throws what the disk or memory refuses. */
  #startSnapshot(): SnapshotFile {
    this.filesStarted++;
    if (this.path === "") throw new DiskError(this.path, "dbfilename is empty");
    this.#lockFile();
    this.#abandonFullSyncSave();
    return new SnapshotFile(this.parts.snapshotFile, this.path, {
      isAofBase: false,
      history: this.currentHistory,
      newerThan: this.parts.aof.staleFingerprint,
      syncsIncrementally: this.parts.config.flag("rdb-save-incremental-fsync"),
    });
  }

  #onSaveEnded(running: SnapshotFile, problem: unknown, isFinal: boolean): void {
    this.#running = undefined;
    if (problem === SNAPSHOT_ABORTED) {
      // A database was flushed that it had not written yet.
      this.parts.log.warn(
        "Background saving aborted because its snapshot is outdated: a new save is scheduled",
      );
      return this.scheduleSave();
    }
    this.lastSeconds = running.seconds;
    if (problem !== undefined) return this.#failed(problem, isFinal);
    this.parts.log.notice("Background saving terminated with success: DB saved on disk");
    this.parts.changes.sinceSave -= running.changes;
    this.#succeeded();
  }

  #succeeded(): void {
    this.savedAtMs = nowMs();
    this.savedAtClockMs = monotonicMs();
    this.parts.conditions.hasSaveFailed.value = false;
  }

  #failed(error: unknown, isFinal: boolean): void {
    this.parts.log.warn(`Background saving error: ${this.path}: ${dataErrorText(error)}`);
    if (isFinal) return;
    this.parts.conditions.hasSaveFailed.value = true;
  }
}
