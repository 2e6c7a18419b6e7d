// The AOF's directory and manifest, and the migration of a single-file AOF from before Redis 7.
import { bytesOf, toUnicode } from "../../../base/byte-text.ts";
import type { AppendFile } from "../../../io/append-file/append-file.ts";
import { recoverFromJournal } from "../../../io/append-file/sync-journal.ts";
import {
  absolute,
  attempt,
  changedAtMs,
  directoryOf,
  DiskError,
  exists,
  isFile,
  listDirectory,
  makeDirectory,
  problemOf,
  readByteText,
  refuseSpecialFile,
  remove,
  removeLarge,
  rename,
  replaceFileSteps,
  sizeOf,
} from "../../../io/disk.ts";
import { syncDirectory } from "../../../io/files/fsync.ts";
import { runBlocking, type SyncSteps } from "../../../io/files/sync-steps.ts";
import { ClosedFile, type TrackedFile } from "../../../io/files/tracked-file.ts";
import { journalOf } from "../../../io/journal.ts";
import {
  type AofManifest,
  type AofPart,
  formatManifest,
  ManifestError,
  NO_FILES,
  parseManifest,
  partsOf,
  withoutFiles,
  withoutHistory,
} from "../../../log/aof-manifest.ts";
import { DataFileLock } from "../data-file-lock.ts";
import { DataFileName, type DataFileParts } from "../data-file-name.ts";
import { cannotLoad } from "../load-errors.ts";

/** The suffix after `appendfilename` of an incomplete base file, position file or file of marks. */
const TEMPORARY_FILE = /^\.(?:(?:\d+|received)\.base\.(?:aof|rdb)|position|bucket)\.tmp-\d+$/;

export class AofFiles {
  /** The files were deleted or changed while the AOF was on, and no new base has replaced them yet. */
  isLost = false;
  /** The manifest and the files that it lists, by path. Valid while the AOF is on. */
  readonly #tracked = new Map<string, TrackedFile>();
  #manifest = NO_FILES;
  /** The directory from which `#manifest` was read. */
  #manifestDirectory: string | undefined;
  /** The base is a single-file AOF that is still in its old location. */
  #isLegacy = false;
  readonly #fileLock: DataFileLock;
  readonly fileName: DataFileName;

  constructor(private readonly parts: DataFileParts) {
    this.#fileLock = new DataFileLock(parts.dataDirectory, "appendfilename");
    const hasData = (name: string): boolean =>
      exists(absolute(`${name}.manifest`, this.directory)) ||
      exists(absolute(name, parts.dataDirectory.path));
    this.fileName = new DataFileName(parts, "appendfilename", hasData);
  }

  get manifest(): AofManifest {
    return this.#manifest;
  }

  /** `appendfilename`, as byte text. */
  get name(): string {
    return this.parts.config.text("appendfilename");
  }

  get isDurable(): boolean {
    return this.parts.dataDirectory.isDurable;
  }

  get directory(): string {
    return absolute(this.parts.config.path("appenddirname"), this.parts.dataDirectory.path);
  }

  pathOf({ name }: Pick<AofPart, "name">): string {
    return this.#isLegacy && name === this.name
      ? this.#legacyPath
      : absolute(toUnicode(name), this.directory);
  }

  /** Reads the manifest once per directory. Throws DiskError, also for a malformed manifest. */
  loadManifest(): void {
    if (this.#manifestDirectory === this.directory) return;
    this.#isLegacy = false;
    this.lock();
    this.#manifest = this.#read();
    this.#manifestDirectory = this.directory;
  }

  /** Reserves the files for this node, which may change `name`. Throws DiskError if another node uses them. */
  lock(): void {
    this.fileName.resolve(true);
    this.#fileLock.acquireForReading(this.#legacyPath);
  }

  #read(): AofManifest {
    const path = this.manifestPath;
    try {
      refuseSpecialFile(path); // reading a pipe would block
      return exists(path) ? parseManifest(readByteText(path)) : NO_FILES;
    } catch (error) {
      throw error instanceof ManifestError ? new DiskError(path, error.message) : error;
    }
  }

  /**
   * Distinguishes the current files from earlier and later versions and from copies. Undefined if no files
   * are readable.
   */
  get fingerprint(): string | undefined {
    return this.#describeEnd(() => String(Math.floor(changedAtMs(this.manifestPath))));
  }

  /** Like `fingerprint`, but equal for copies. */
  get end(): string | undefined {
    return this.#describeEnd(({ name }) => name);
  }

  #describeEnd(label: (last: AofPart) => string): string | undefined {
    try {
      const last = partsOf(this.#read()).at(-1);
      return last && `${label(last)}-${sizeOf(this.pathOf(last))}`;
    } catch (error) {
      if (error instanceof DiskError) return undefined;
      throw error;
    }
  }

  /** Rereads the manifest, or falls back to a single-file AOF. Throws StartError. */
  open(): void {
    this.#manifestDirectory = undefined;
    try {
      this.loadManifest();
      this.#findLegacyFile();
      if (!this.#isLegacy && !exists(this.manifestPath)) this.#rejectOrphanedFiles();
      for (const part of this.#manifest.increments) recoverFromJournal(this.pathOf(part));
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      const isManifest = error.path === this.manifestPath;
      const headline = isManifest ? "FATAL AOF MANIFEST FILE ERROR in" : "Can't open the append-only file";
      throw cannotLoad(error.path, error.message, headline);
    }
  }

  /**
   * Call before adding files. Saves a manifest first, so that after a crash unlisted files are recognized as
   * an unfinished attempt, not as data with a lost manifest. Throws DiskError.
   * @param isOn false if the files are not in use, and so may have been deleted since the last read
   */
  prepare(isOn: boolean): void {
    this.#makeDirectory();
    this.loadManifest();
    this.#fileLock.acquireForReading(this.#legacyPath); // another node may own the directory by now
    if (exists(this.manifestPath)) return;
    if (!isOn && !this.isLost) {
      this.#rejectOrphanedFiles();
      this.#manifest = withoutFiles(this.#manifest);
    }
    this.save(this.#manifest);
  }

  /** Throws DiskError; `manifest` is unchanged then. */
  save(manifest: AofManifest): void {
    runBlocking(this.saveSteps(manifest));
  }

  *saveSteps(manifest: AofManifest): SyncSteps {
    const path = this.manifestPath;
    const track = (): unknown => this.#tracked.set(path, new ClosedFile(path));
    yield* replaceFileSteps(path, bytesOf(formatManifest(manifest)), this.isDurable, track);
    this.#manifest = manifest;
    this.#manifestDirectory = this.directory;
  }

  /** Whether the manifest on disk may list the file. After a failed `save`, it may be the old or new one. */
  mayList({ name }: AofPart): boolean {
    try {
      return partsOf(this.#read()).some((part) => part.name === name);
    } catch (error) {
      if (error instanceof DiskError) return true;
      throw error;
    }
  }

  /** Deletes the incomplete files that a killed process left. Throws DiskError. */
  removeTemporaryFiles(): void {
    const prefix = toUnicode(this.name);
    for (const file of listDirectory(this.directory))
      if (file.startsWith(prefix) && TEMPORARY_FILE.test(file.slice(prefix.length)))
        problemOf(() => remove(absolute(file, this.directory)));
  }

  /** A killed process may have left the directory or the manifest under a name that a power failure would take back. */
  syncNames(): void {
    if (!this.isDurable || !exists(this.directory)) return;
    for (const path of [this.directory, this.manifestPath])
      attempt(path, () => syncDirectory(path, () => {}));
  }

  get hasDirectoryChanged(): boolean {
    return this.#manifestDirectory !== undefined && this.#manifestDirectory !== this.directory;
  }

  /** Records that the files on disk contain the dataset. `findChange` compares with this state. */
  trackAll(increment: AppendFile): void {
    this.isLost = false;
    this.#tracked.clear();
    for (const path of [this.manifestPath, ...partsOf(this.#manifest).map((part) => this.pathOf(part))])
      this.#tracked.set(path, path === increment.path ? increment : new ClosedFile(path));
  }

  trackIncrement(increment: AppendFile): void {
    this.#tracked.set(increment.path, increment);
  }

  findChange(): string | undefined {
    let change: string | undefined;
    for (const file of this.#tracked.values()) change ??= file.findChange();
    return change ?? this.#fileLock.findChange();
  }

  /** Returns true if only the lock file had changed, and this node has the lock again. */
  tryRenewLock(): boolean {
    return problemOf(() => this.#fileLock.renew()) === undefined && this.findChange() === undefined;
  }

  /** Deletes the files that a rewrite has replaced. */
  *removeHistorySteps(): SyncSteps {
    const { config, log } = this.parts;
    const { history } = this.#manifest;
    if (history.length === 0 || config.flag("aof-disable-auto-gc")) return;
    for (const part of history) {
      log.notice(`Removing the history file ${toUnicode(part.name)} in the background`);
      for (const path of [this.pathOf(part), journalOf(this.pathOf(part))]) removeLarge(path);
    }
    try {
      yield* this.saveSteps(withoutHistory(this.#manifest));
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      // A manifest that lists deleted files is harmless.
      log.warn(`Error trying to write the AOF manifest file: ${error.reason}`);
    }
  }

  /** Call only while the AOF is off. */
  isUsedByOtherNode(): boolean {
    const problem = problemOf(() => this.lock());
    this.release();
    return problem !== undefined;
  }

  /** Lets another node use the files. */
  release(): void {
    this.isLost = false;
    this.#fileLock.release();
    this.#manifestDirectory = undefined;
  }

  /** Size of the base and all increments. Throws DiskError. */
  sizeBytes(): number {
    return partsOf(this.#manifest).reduce((sum, part) => sum + sizeOf(this.pathOf(part)), 0);
  }

  /** The location of a single-file AOF. Its lock also protects the multi-part AOF. */
  get #legacyPath(): string {
    return absolute(toUnicode(this.name), this.parts.dataDirectory.path);
  }

  get manifestPath(): string {
    return this.pathOf({ name: `${this.name}.manifest` });
  }

  /** Throws DiskError if data files exist without a manifest, because a new AOF would overwrite them. */
  #rejectOrphanedFiles(): void {
    const found = listDirectory(this.directory).find(
      (file) =>
        file.startsWith(`${toUnicode(this.name)}.`) &&
        /\.\d+\.(?:incr\.aof|base\.(?:aof|rdb))$/.test(file) &&
        sizeOf(absolute(file, this.directory)) > 0,
    );
    if (found !== undefined)
      throw new DiskError(this.manifestPath, `the manifest is missing, but ${found} contains data`);
  }

  #makeDirectory(): void {
    const { directory } = this;
    const make = (): void => makeDirectory(directory);
    if (!this.isDurable || exists(directory) || !exists(directoryOf(directory))) make();
    else attempt(directory, () => syncDirectory(directory, make));
  }

  #findLegacyFile(): void {
    const { base, increments } = this.#manifest;
    const isHalfMigrated = base?.name === this.name && !exists(this.pathOf(base));
    if (increments.length > 0 || (base !== undefined && !isHalfMigrated) || !isFile(this.#legacyPath)) return;
    this.#isLegacy = true;
    this.#manifest = { ...NO_FILES, base: { name: this.name, seq: 1 }, baseSeq: 1 };
  }

  /**
   * Moves a single-file AOF into the directory. Called after loading, so that a rejected file stays in place.
   * The manifest is saved first: after a crash between the two steps the base is missing, and the next start
   * repeats them. Throws DiskError.
   */
  migrateLegacyFile(): void {
    if (!this.#isLegacy) return;
    const old = this.#legacyPath;
    this.#makeDirectory();
    this.save(this.#manifest);
    rename(old, absolute(toUnicode(this.name), this.directory));
    this.#isLegacy = false;
    this.parts.log.notice(
      `Successfully migrated an old-style AOF file (${old}) into the AOF directory (${this.directory})`,
    );
  }
}
