// The files of the append-only file: where they lie, what their manifest says, and the one file that servers before Redis 7
// had instead.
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
  removeLater,
  rename,
  replaceFile,
  sizeOf,
} from "../../../io/disk.ts";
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
import { bytesOf, toUnicode } from "../../../resp/byte-text.ts";
import { syncDirectory } from "../../../io/files/fsync.ts";
import { journalOf } from "../../../io/journal.ts";
import { recoverFromJournal } from "../../../io/append-file/sync-journal.ts";
import { DataFileName, type DataFileParts } from "../data-file-name.ts";
import { DataFileLock } from "../data-file-lock.ts";
import { cannotLoad } from "../load-errors.ts";

/** What follows `appendfilename` in the name of a base that is still being written. */
const TEMPORARY_BASE = /^\.(?:\d+|received)\.base\.(?:aof|rdb)\.tmp-\d+$/;

export class AofFiles {
  #manifest = NO_FILES;
  /** Where that file lies. */
  #manifestDirectory: string | undefined;

  /** The base is the single file of a server before Redis 7, and is still in its old place. */
  #isLegacy = false;

  readonly #fileLock: DataFileLock;
  readonly #fileName: DataFileName;

  constructor(private readonly parts: DataFileParts) {
    this.#fileLock = new DataFileLock(parts.dataDirectory, "appendfilename");
    this.#fileName = new DataFileName(
      parts,
      "appendfilename",
      (name) =>
        exists(absolute(`${name}.manifest`, this.directory)) ||
        exists(absolute(name, parts.dataDirectory.path)),
    );
  }

  /** See `DataFileName.resolve`. */
  resolveName(willWrite: boolean): void {
    this.#fileName.resolve(willWrite);
  }

  /** As the file says it. */
  get manifest(): AofManifest {
    return this.#manifest;
  }

  /** `appendfilename`, as text that stands for bytes. */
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

  /** Reads the manifest, if there is one, unless that was done. Throws DiskError, also when it cannot be understood. */
  loadManifest(): void {
    if (this.#manifestDirectory === this.directory) return;
    this.#isLegacy = false;
    this.resolveName(true);
    this.#fileLock.acquireForReading(this.#legacyPath);
    this.#manifest = this.#read();
    this.#manifestDirectory = this.directory;
  }

  #read(): AofManifest {
    const path = this.#manifestPath;
    try {
      refuseSpecialFile(path); // reading a pipe would wait for somebody to write into it
      return exists(path) ? parseManifest(readByteText(path)) : NO_FILES;
    } catch (error) {
      throw error instanceof ManifestError ? new DiskError(path, error.message) : error;
    }
  }

  /**
   * Tells the files that are there from what they were before and will be later, and from copies of them; undefined = there are
   * none that can be read.
   */
  get fingerprint(): string | undefined {
    try {
      const last = partsOf(this.#read()).at(-1);
      return last && `${Math.floor(changedAtMs(this.#manifestPath))}-${sizeOf(this.pathOf(last))}`;
    } catch (error) {
      if (error instanceof DiskError) return undefined;
      throw error;
    }
  }

  /** Reads the manifest again, or uses an old single file as the base where that is all there is. Throws StartError. */
  open(): void {
    this.#manifestDirectory = undefined;
    try {
      this.loadManifest();
      this.#findLegacyFile();
      if (!this.#isLegacy && !exists(this.#manifestPath)) this.#rejectOrphanedFiles();
      for (const part of this.#manifest.increments) recoverFromJournal(this.pathOf(part));
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      const isManifest = error.path === this.#manifestPath;
      const headline = isManifest ? "FATAL AOF MANIFEST FILE ERROR in" : "Can't open the append-only file";
      throw cannotLoad(error.path, error.message, headline);
    }
  }

  /**
   * Files may be added from here on. There is a manifest before the first of them, so that after a crash files it does not
   * name are known for a beginning that came to no end, and not for data whose manifest is lost. Throws DiskError.
   * @param isOn the files are being written; otherwise somebody may have removed them since they were seen last
   */
  prepare(isOn: boolean): void {
    this.#makeDirectory();
    this.loadManifest();
    if (exists(this.#manifestPath)) return;
    if (!isOn) {
      this.#rejectOrphanedFiles();
      this.#manifest = withoutFiles(this.#manifest);
    }
    this.save(this.#manifest);
  }

  /** Throws DiskError; `manifest` is unchanged then. */
  save(manifest: AofManifest): void {
    replaceFile(this.#manifestPath, bytesOf(formatManifest(manifest)), this.isDurable);
    this.#manifest = manifest;
    this.#manifestDirectory = this.directory;
  }

  /** Whether the manifest on disk may list the file. After `save` has failed, the old or the new manifest may be there. */
  mayList({ name }: AofPart): boolean {
    try {
      return partsOf(this.#read()).some((part) => part.name === name);
    } catch (error) {
      if (error instanceof DiskError) return true;
      throw error;
    }
  }

  /** Deletes the incomplete base files that a killed process left. Throws DiskError. */
  removeTemporaryFiles(): void {
    for (const file of listDirectory(this.directory)) {
      if (
        file.startsWith(toUnicode(this.name)) &&
        TEMPORARY_BASE.test(file.slice(toUnicode(this.name).length))
      )
        problemOf(() => remove(absolute(file, this.directory)));
    }
  }

  /** The data are to be kept elsewhere from now on. */
  get hasDirectoryChanged(): boolean {
    return this.#manifestDirectory !== undefined && this.#manifestDirectory !== this.directory;
  }

  /** Whether somebody has removed the file that is written last. */
  get isLastFileMissing(): boolean {
    const last = this.#manifest.increments.at(-1);
    try {
      return last !== undefined && !exists(this.pathOf(last));
    } catch {
      return false; // it cannot be seen, and may well be there
    }
  }

  /** Deletes files that count no more, unless `aof-disable-auto-gc` says to keep them. */
  removeHistory(): void {
    const { config, log } = this.parts;
    const { history } = this.#manifest;
    if (history.length === 0 || config.flag("aof-disable-auto-gc")) return;
    for (const part of history) {
      log.notice(`Removing the history file ${toUnicode(part.name)} in the background`);
      for (const path of [this.pathOf(part), journalOf(this.pathOf(part))]) removeLater(path);
    }
    try {
      this.save(withoutHistory(this.#manifest));
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      log.warn(`Error trying to write the AOF manifest file: ${error.reason}`); // it names files that are not there: no harm
    }
  }

  /** The node ends: another may use them. */
  release(): void {
    this.#fileLock.release();
    this.#manifestDirectory = undefined;
  }

  /** Bytes of all files that make up the data. Throws DiskError. */
  sizeBytes(): number {
    return partsOf(this.#manifest).reduce((sum, part) => sum + sizeOf(this.pathOf(part)), 0);
  }

  /** Where servers before Redis 7 kept the one file they had; who holds it, holds ours. */
  get #legacyPath(): string {
    return absolute(toUnicode(this.name), this.parts.dataDirectory.path);
  }

  get #manifestPath(): string {
    return this.pathOf({ name: `${this.name}.manifest` });
  }

  /**
   * Files without a manifest are somebody's data all the same, and a new beginning would write over them. Throws DiskError
   * where there are some.
   */
  #rejectOrphanedFiles(): void {
    const found = listDirectory(this.directory).find(
      (file) =>
        file.startsWith(`${toUnicode(this.name)}.`) &&
        /\.\d+\.(?:incr\.aof|base\.(?:aof|rdb))$/.test(file) &&
        sizeOf(absolute(file, this.directory)) > 0,
    );
    if (found !== undefined)
      throw new DiskError(this.#manifestPath, `the manifest is missing, but ${found} contains data`);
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
   * Moves an old single file into the directory. Called once it has loaded, so that a refused file stays where it was. The manifest is
   * saved first: after a crash between the two steps the base is missing, and the next start repeats them. Throws DiskError.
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
