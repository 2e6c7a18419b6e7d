// Creates the AOF's base and increment files, switches the writer to them and records them in the manifest.
//
// While the AOF is on, a rewrite saves its manifests in the background. Call `finishNow` before any other change to the
// manifest or the state.
import { toUnicode } from "../../../base/byte-text.ts";
import type { Config } from "../../../config/config.ts";
import { AppendFile } from "../../../io/append-file/append-file.ts";
import { DiskError, exists, remove, rename, sizeOf } from "../../../io/disk.ts";
import { BackgroundSteps, runBlocking, type SyncSteps } from "../../../io/files/sync-steps.ts";
import type { Log } from "../../../io/serving/log.ts";
import {
  type AofManifest,
  type AofPart,
  nextBase,
  nextIncrement,
  withBase,
  withIncrement,
} from "../../../log/aof-manifest.ts";
import { SnapshotFile, type SnapshotFileParts } from "../snapshot-file.ts";
import type { AofFiles } from "./aof-files.ts";
import type { AofWriter } from "./aof-writer.ts";
import { type BucketLink, DETACHED_MARKS_SUFFIX, MARKS_SUFFIX } from "./bucket-link.ts";
import type { WriteBarrier } from "./write-barrier.ts";

/** "waiting": the first base is missing, and changes go to an increment that is not in the manifest yet. */
export type AofState = "off" | "waiting" | "on";

interface AofRotationParts {
  readonly config: Config;
  readonly log: Log;
  readonly snapshotFile: SnapshotFileParts;
}

function* noSteps(): SyncSteps {}

export class AofRotation {
  #state: AofState = "off";
  /** The AOF is enabled, but its state is "off" while the dataset is being replaced. */
  isInterrupted = false;
  /** Size after the last rewrite or at startup. Growth is measured against it. */
  baseBytes = 0;
  /** Size of all files except the current increment. */
  closedFilesBytes = 0;
  /** The file of the last `beginIncrement`. */
  #increment: AppendFile | undefined;
  readonly #commit = new BackgroundSteps();

  constructor(
    private readonly parts: AofRotationParts,
    private readonly files: AofFiles,
    private readonly writer: AofWriter,
    private readonly barrier: WriteBarrier,
    private readonly aof: { readonly bucket: BucketLink | undefined },
  ) {}

  get state(): AofState {
    return this.#state;
  }

  setState(state: AofState): void {
    this.#state = state;
    const { config } = this.parts;
    const isAlways = config.value("appendfsync") === "always";
    this.barrier.set(state === "waiting" && (isAlways || this.files.isLost || config.hasBucket));
  }

  get isSwitching(): boolean {
    return this.writer.isSwitching;
  }

  get sizeBytes(): number {
    return this.closedFilesBytes + this.writer.sizeBytes;
  }

  /** Starts a snapshot for the next base. Throws disk and memory errors. */
  beginBase(): { readonly base: AofPart; readonly file: SnapshotFile } {
    const { config, snapshotFile } = this.parts;
    const isRdb = config.flag("aof-use-rdb-preamble");
    const base = nextBase(this.files.manifest, this.files.name, isRdb);
    const file = new SnapshotFile(snapshotFile, this.files.pathOf(base), {
      isAofBase: true,
      asRequests: !isRdb,
      syncsIncrementally: config.flag("aof-rewrite-incremental-fsync"),
    });
    return { base, file };
  }

  /** Writes a base synchronously and returns its manifest, unsaved. Throws disk and memory errors. */
  writeBase(): AofManifest {
    this.files.prepare(false);
    const { base, file } = this.beginBase();
    file.writeBlocking();
    this.parts.log.notice(`Creating AOF base file ${toUnicode(base.name)}`);
    return withBase(this.files.manifest, base, undefined);
  }

  /**
   * Turns the AOF on and appends to the manifest's last increment, or to a new one. Writes nothing if an
   * increment exists, so a node with a full disk can start and serve reads. Throws DiskError.
   * @param annotations must be on disk before the manifest lists a new increment
   */
  openIncrement(manifest: AofManifest, annotations?: Uint8Array): void {
    const { files } = this;
    const isNew = manifest.increments.length === 0;
    const increment = manifest.increments.at(-1) ?? nextIncrement(manifest, files.name);
    this.parts.log.notice(`${isNew ? "Creating" : "Opening"} AOF incr file ${toUnicode(increment.name)}`);
    const file = new AppendFile(files.pathOf(increment), isNew, files.isDurable);
    try {
      if (annotations !== undefined) {
        file.append([annotations]);
        file.syncNow();
      }
      runBlocking(this.#announce(increment, file, !isNew || this.state === "on"));
      if (isNew) files.save(withIncrement(manifest, increment));
      this.closedFilesBytes = files.sizeBytes() - file.sizeBytes;
      this.baseBytes = manifest.base === undefined ? 0 : sizeOf(files.pathOf(manifest.base));
      this.writer.switchTo(file);
    } catch (error) {
      file.close();
      throw error;
    }
    files.trackAll(file);
    this.setState("on");
    this.isInterrupted = false;
    if (isNew && manifest.base !== undefined) this.aof.bucket?.onBase(files.pathOf(manifest.base));
    runBlocking(files.removeHistorySteps());
  }

  /** Blocks until no manifest is being saved. */
  finishNow(): void {
    this.writer.finishSwitch();
    this.#commit.finishNow();
  }

  /** See `BucketLink.onIncrement`. */
  #announce(increment: AofPart, { sizeBytes }: AppendFile, continuesAof: boolean): SyncSteps {
    if (this.aof.bucket !== undefined) return this.aof.bucket.onIncrement(increment, sizeBytes);
    this.#detachMarks(continuesAof);
    return noSteps();
  }

  /** Puts the next increment into the manifest. */
  *#listingSteps(part: AofPart, announcement: SyncSteps): SyncSteps {
    // A start compares only the last increment with the bucket, so a power failure must not shorten an earlier one.
    const mustSync = this.aof.bucket !== undefined || this.parts.config.value("appendfsync") === "always";
    if (this.state === "on" && mustSync) yield* this.writer.syncFileSteps();
    yield* announcement;
    // In the waiting state, the increment enters the manifest together with its base.
    if (this.state === "on") yield* this.files.saveSteps(withIncrement(this.files.manifest, part));
  }

  /**
   * Call before a server without a bucket changes the AOF. Throws DiskError.
   * @param continuesAof false if the data may come from elsewhere, and so may lack writes that a bucket has
   */
  #detachMarks(continuesAof: boolean): void {
    const { files } = this;
    const marks = files.pathOf({ name: files.name + MARKS_SUFFIX });
    const detached = files.pathOf({ name: files.name + DETACHED_MARKS_SUFFIX });
    if (exists(marks)) rename(marks, detached);
    if (!continuesAof && exists(detached)) remove(detached);
  }

  /**
   * Opens the increment that follows a rewrite's snapshot, unless the AOF is off. Throws DiskError.
   * @param done lets the switch to that increment run in the background. After an error, the previous one continues.
   */
  beginIncrement(done?: (error?: Error) => void): AofPart | undefined {
    const { files, writer } = this;
    if (this.state === "off") return undefined;
    if (this.state === "waiting") writer.stop(); // the base will cover the increment of a failed attempt
    writer.drain(); // before the manifest changes: only the last increment may be truncated
    if (this.aof.bucket !== undefined && this.state === "on") {
      // A start restores a directory that has none of its files, but cannot load one that has only the new increment.
      const change = files.findChange();
      if (change !== undefined) throw new DiskError(files.directory, change);
    }
    const part = nextIncrement(files.manifest, files.name);
    const file = new AppendFile(files.pathOf(part), true, files.isDurable);
    const { sizeBytes } = this;
    const onSwitched = (error?: Error): void => {
      if (error === undefined) {
        files.trackIncrement((this.#increment = file));
        this.closedFilesBytes = sizeBytes;
        this.parts.log.notice(`Creating AOF incr file ${toUnicode(part.name)} on background rewrite`);
      } else file.close();
      done?.(error);
    };
    try {
      const listing = this.#listingSteps(part, this.#announce(part, file, this.state === "on"));
      if (done !== undefined && this.state === "on") {
        writer.switchInBackground(file, listing, onSwitched);
        return part;
      }
      runBlocking(listing);
      writer.switchTo(file);
    } catch (error) {
      file.close();
      throw error;
    }
    onSwitched();
    return part;
  }

  /** Commits a rewrite by saving a manifest that lists its base. Throws DiskError. */
  replaceBase(base: AofPart, increment: AofPart | undefined): void {
    runBlocking(this.#replaceBaseSteps(base, increment));
  }

  /** Like `replaceBase`. Writes continue meanwhile, because both manifests list the current increment. */
  replaceBaseLater(base: AofPart, increment: AofPart | undefined, done: (error?: Error) => void): void {
    this.#commit.start(this.#replaceBaseSteps(base, increment), done);
  }

  *#replaceBaseSteps(base: AofPart, increment: AofPart | undefined): SyncSteps {
    const { config } = this.parts;
    const { files, writer } = this;
    // The annotations of the new increment must be on disk before the old increments are dropped.
    const hasAckState = this.state === "on" && writer.hasAckState;
    if (hasAckState && config.value("appendfsync") === "always") yield writer.nextCommit();
    try {
      if (this.state === "off") this.#detachMarks(false);
      yield* files.saveSteps(withBase(files.manifest, base, increment));
    } catch (error) {
      if (!files.mayList(base)) remove(files.pathOf(base));
      throw error;
    }
    if (this.state !== "off") {
      files.trackAll(this.#increment!);
      this.setState("on");
      this.closedFilesBytes = files.sizeBytes() - writer.sizeBytes;
      this.baseBytes = this.sizeBytes;
      writer.onRewritten();
      this.aof.bucket?.onBase(files.pathOf(base));
    }
    yield* files.removeHistorySteps();
  }
}
