// Writes a point-in-time snapshot to an RDB file or an AOF base, synchronously or in steps between requests.
// The file replaces an existing one only when it is complete.
import { monotonicUs, nowMs, soon, steadyMs } from "../../io/clock.ts";
import { DiskError } from "../../io/disk.ts";
import { NewFile } from "../../io/new-file.ts";
import { randomHex } from "../../io/random.ts";
import { timestampLine } from "../../log/aof-stream.ts";
import { encodeSelect } from "../../log/record-stream.ts";
import { RequestSink } from "../../rdb/as-requests.ts";
import { codecOf, KeyspaceSink, type KeyspaceParts } from "../../rdb/keyspace-sink.ts";
import { RdbReader } from "../../rdb/reader.ts";
import { Snapshot } from "../../rdb/snapshot.ts";
import { RdbWriter, type RdbOrigin } from "../../rdb/writer.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { NodeFunctions } from "../execution/scripting/functions.ts";
import type { Config } from "../../config/config.ts";
import type { Stats } from "../base/stats.ts";
import type { Changes } from "../writes/changes.ts";
import type { Snapshots } from "./snapshots.ts";
import type { SplitSlots } from "./split-slots.ts";
import { StepPacer } from "../base/step-pacer.ts";
import type { StoredCatalog } from "./stored-catalog.ts";

/** Time limit of one background step. */
const BUDGET_US = 500;
/** Work time between two 4 ms rests. Clients get most of the time, because none waits for a save. */
const WORK_US = 2000;

export interface SnapshotFileParts {
  readonly config: Config;
  readonly stats: Stats;
  readonly keyspace: KeyspaceParts;
  readonly changes: Changes;
  readonly functions: NodeFunctions;
  readonly snapshots: Snapshots;
  readonly splitSlots: SplitSlots;
  readonly storedCatalog: StoredCatalog;
  readonly isDurable: boolean;
}

interface SnapshotFileOptions {
  readonly isAofBase: boolean;
  /** Writes commands instead of an RDB. */
  readonly asRequests?: boolean;
  /** Returns the replication history to record. Called after all pending changes were logged. */
  history?(): RdbOrigin["replication"];
  readonly newerThan?: string | undefined;
  /** Does not replace a file that exists when the snapshot is complete. */
  readonly keepsExisting?: boolean;
  /** Starts syncing while the file is being written. */
  readonly syncsIncrementally: boolean;
}

export class SnapshotFile {
  readonly startedAtMs = nowMs();
  readonly #steadyStartMs = steadyMs();
  /** Changes since the previous save that this snapshot includes. */
  readonly changes: number;
  readonly #keysTotal: number;
  readonly #file: NewFile;
  readonly #snapshot: Snapshot;
  #isFinished = false;

  /** Takes the snapshot. Throws disk and memory errors. */
  constructor(
    private readonly parts: SnapshotFileParts,
    path: string,
    private readonly options: SnapshotFileOptions,
  ) {
    const { config, changes, snapshots } = parts;
    const { keys, memory, rdb } = parts.keyspace;
    changes.handleEvents();
    changes.flush();
    this.changes = changes.sinceSave;
    this.#keysTotal = keys.databases.total();
    this.#file = new NewFile(path, parts.isDurable, options.keepsExisting);
    const hasChecksum = config.flag("rdbchecksum") && options.asRequests !== true;
    const writer = new RdbWriter(
      hasChecksum ? (crc, bytes) => rdb.crc64(crc, bytes) : undefined,
      options.asRequests === true ? this.#requestWriter() : (bytes) => this.#file.write(bytes),
      snapshots.oldestVersion(config.value("rdb-dialect")),
    );
    const replication = options.history?.();
    const { newerThan } = options;
    // Data that expires or is evicted meanwhile may be missing, although replicas at this offset have it.
    const countDropped = (): number => changes.expiredKeys + changes.evictedKeys + keys.expiry.expiredFields;
    const droppedBefore = countDropped();
    const origin = {
      finalReplId: () => (countDropped() === droppedBefore ? undefined : randomHex(20)),
      createdAtMs: this.startedAtMs,
      usedMemory: memory.usedBytes,
      aofBase: options.isAofBase,
      controlRecords: parts.splitSlots.controlRecords,
      libraries: parts.functions.serializedLibraries,
      indexes: parts.storedCatalog.indexes,
      ...(replication === undefined ? {} : { replication }),
      ...(newerThan === undefined ? {} : { newerThan }),
    };
    try {
      this.#snapshot = new Snapshot(snapshots.source, writer, origin);
    } catch (error) {
      this.#file.abandon();
      throw error;
    }
  }

  get progress(): { readonly seconds: number; readonly keysDone: number; readonly keysTotal: number } {
    return { seconds: this.seconds, keysDone: this.#snapshot.keysDone, keysTotal: this.#keysTotal };
  }

  /** True if the snapshot is complete, and `keepsExisting` has kept another file. */
  get isDiscarded(): boolean {
    return this.#file.isDiscarded;
  }

  get seconds(): number {
    return Math.floor((steadyMs() - this.#steadyStartMs) / 1000);
  }

  /** Throws disk and memory errors, and then removes the partial file. */
  writeBlocking(): void {
    try {
      this.#snapshot.complete();
      this.#file.finish();
      this.#isFinished = true;
    } catch (error) {
      this.abandon();
      throw error;
    }
  }

  /**
   * Writes in the background. Calls `ended` with the error or undefined, unless it is abandoned first.
   * @param mayFinish the file keeps its temporary name until this returns true
   */
  write(ended: (problem: unknown) => void, mayFinish = (): boolean => true): void {
    const fail = (problem: unknown): void => {
      if (this.#isFinished) return;
      this.abandon();
      ended(problem);
    };
    this.parts.snapshots.add(this.#snapshot, { onFailed: fail });
    const pacer = new StepPacer(this.parts.stats, WORK_US);
    const step = (): void => {
      if (this.#isFinished) return;
      const endUs = monotonicUs() + BUDGET_US;
      try {
        this.#snapshot.step(() => monotonicUs() < endUs);
      } catch (error) {
        return fail(error);
      }
      if (this.options.syncsIncrementally) this.#file.syncAhead();
      if (this.#isDelayed) return pacer.rest(step);
      if (!this.#snapshot.isDone) return pacer.next(step);
      if (!mayFinish()) return pacer.rest(step);
      this.parts.snapshots.remove(this.#snapshot);
      this.#file.finishLater((problem) => {
        if (this.#isFinished) return;
        if (problem !== undefined) return fail(problem);
        this.#isFinished = true;
        ended(undefined);
      });
    };
    soon(step);
  }

  /** `rdb-key-save-delay` slows down a save for tests. */
  get #isDelayed(): boolean {
    const delayMs = this.parts.config.number("rdb-key-save-delay") / 1000;
    return delayMs > 0 && steadyMs() < this.#steadyStartMs + this.#snapshot.keysDone * delayMs;
  }

  /** Removes the partial file and keeps the existing one. */
  abandon(): void {
    if (this.#isFinished) return;
    this.#isFinished = true;
    this.parts.snapshots.remove(this.#snapshot);
    this.#file.abandon();
  }

  /** Returns a function that converts RDB bytes to commands and writes them. */
  #requestWriter(): (bytes: Uint8Array) => void {
    const { config, keyspace } = this.parts;
    const checker = new KeyspaceSink(keyspace, {
      isInsideCommands: true,
      aux: () => {},
      shouldKeep: () => false,
    });
    let selected = -1;
    if (config.flag("aof-timestamp-enabled"))
      this.#file.write(timestampLine(Math.floor(this.startedAtMs / 1000)));
    const requests = new RequestSink(checker, keyspace.rdb, ({ database }, request) => {
      if (database !== selected) this.#file.write(encodeSelect(database));
      selected = database;
      if (request instanceof Uint8Array) return this.#file.write(request);
      for (const bytes of [request.head, ...request.blocks, request.tail]) this.#file.write(bytes);
    });
    const reader = new RdbReader(requests, codecOf(keyspace.rdb), false);
    // Copy the bytes: they are in engine memory, which may grow and detach while the value is parsed.
    return (bytes) => reader.feed(bytes.slice());
  }
}

/** Returns the message of a disk or memory error. Rethrows any other error, which is a bug. */
export function dataErrorText(error: unknown): string {
  if (error instanceof DiskError || error instanceof ReplyError) return error.message;
  throw error;
}
