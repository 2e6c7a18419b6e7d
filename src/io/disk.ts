// File system helpers that report failures as DiskError. Nearly all are synchronous. `replaceFile` replaces
// small files atomically: the new content is on disk before the rename, so a crash leaves either the old file
// or the new file.
import {
  chmodSync,
  constants,
  mkdtempSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  symlinkSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, isAbsolute, join, resolve } from "node:path";
import { FaultDomain, type Resource } from "./fault-domain.ts";
import { syncDirectory, syncFile } from "./files/fsync.ts";
import { removeLargeFile, removeOpenFile, renameOver } from "./files/open-file-names.ts";
import { directorySync, fileSync, runBlocking, type SyncSteps } from "./files/sync-steps.ts";
import { codeOf, reasonOf } from "./reason.ts";
import { DIRECTORY_MODE, FILE_MODE, fs, openPrivate } from "./files/file-system.ts";

/**
 * The value to store in a file descriptor field after the file is closed. The old descriptor number may be
 * reused for another file, whereas the system always rejects -1.
 */
export const NO_FILE = -1;

/** A file system error, with the operating system's description as its message. */
export class DiskError extends Error {
  override readonly name = "DiskError";

  constructor(
    readonly path: string,
    readonly reason: string,
    /** The system's error code, such as `EACCES`. Empty if unknown. */
    readonly code = "",
  ) {
    super(reason);
  }
}

/**
 * Formats an error, prefixed with the path if the error is a DiskError. Use this function for messages that
 * do not otherwise mention the path.
 */
export const pathAndReasonOf = (error: unknown): string =>
  error instanceof DiskError ? `${error.path}: ${error.reason}` : reasonOf(error);

/** Runs a file system operation and converts any exception to a DiskError. */
export function attempt<T>(path: string, run: () => T): T {
  try {
    return run();
  } catch (error) {
    throw new DiskError(path, reasonOf(error), codeOf(error));
  }
}

/** Converts the error argument of a node:fs callback to a DiskError. Returns undefined on success. */
export const asDiskError = (path: string, error: Error | null): DiskError | undefined =>
  error === null ? undefined : new DiskError(path, reasonOf(error));

/** Runs `work` and returns the DiskError that it throws, or undefined on success. */
export function problemOf(work: () => void): DiskError | undefined {
  try {
    work();
    return undefined;
  } catch (error) {
    if (error instanceof DiskError) return error;
    throw error;
  }
}

/**
 * Resolves a path to an absolute path. Throws DiskError if the working directory is needed and has been
 * deleted. Without this check, Bun's `resolve` would fall back to the directory of the Bun executable, and
 * data would be read and written there.
 */
export function absolute(path: string, base = "."): string {
  if (isAbsolute(path) || isAbsolute(base)) return resolve(base, path);
  return resolve(
    attempt("the working directory", () => process.cwd()),
    base,
    path,
  );
}

/**
 * Returns true if the path exists. Only ENOENT counts as absent; other errors throw DiskError, because a
 * caller might overwrite an inaccessible file that it believes to be missing.
 */
export function exists(path: string): boolean {
  try {
    fs.statSync(path);
    return true;
  } catch (error) {
    if (codeOf(error) === "ENOENT") return false;
    throw new DiskError(path, reasonOf(error));
  }
}

/** Returns true if the path is a regular file or a symbolic link to a regular file. Throws DiskError. */
export const isFile = (path: string): boolean =>
  exists(path) && attempt(path, () => fs.statSync(path).isFile());

/** Returns true if the path is a directory or a symbolic link to a directory. Throws DiskError. */
export const isDirectory = (path: string): boolean =>
  exists(path) && attempt(path, () => fs.statSync(path).isDirectory());

/**
 * Returns the modification time in Unix milliseconds, or 0 if `stat` fails. The error is not reported here,
 * because the caller gets it when reading the file.
 */
export function changedAtMs(path: string): number {
  try {
    return fs.statSync(path).mtimeMs;
  } catch {
    return 0;
  }
}

/**
 * Returns a token that changes whenever the file is modified or replaced, even by a file with the same
 * modification time. Returns an empty string if `stat` fails. The error is not reported here, because the
 * caller gets it when reading the file.
 */
export function versionOf(path: string): string {
  try {
    const stats = fs.statSync(path);
    // Use only the inode for a pipe, whose timestamps change whenever it is read.
    return stats.isFile() ? [stats.ino, stats.size, stats.mtimeMs, stats.ctimeMs].join() : String(stats.ino);
  } catch {
    return "";
  }
}

/** Like `versionOf`, but a change of owner or mode keeps the token. Throws DiskError. */
export function contentVersionOf(path: string): string {
  const { ino, size, mtimeMs } = attempt(path, () => fs.statSync(path));
  return [ino, size, Math.floor(mtimeMs)].join();
}

/** Reads a file as UTF-8. Throws DiskError. */
export const readText = (path: string): string => attempt(path, () => fs.readFileSync(path, "utf8"));

/** Reads a file as a string with one character per byte. Throws DiskError. */
export const readByteText = (path: string): string => attempt(path, () => fs.readFileSync(path, "latin1"));

/** Reads standard input to its end, as a string with one character per byte. */
export const readStandardInput = (): string => attempt("standard input", () => readFileSync(0, "latin1"));

export const append = (path: string, data: string | Uint8Array): void =>
  attempt(path, () => fs.appendFileSync(path, data, { mode: FILE_MODE }));

/** Like `append`, but blocks until the file and its name are on disk. */
export function appendDurably(path: string, data: string): void {
  append(path, data);
  attempt(path, () => {
    const file = fs.openSync(path, "a");
    try {
      syncDirectory(path, () => syncFile(file));
    } finally {
      fs.closeSync(file);
    }
  });
}

export const remove = (path: string): void => attempt(path, () => fs.rmSync(path, { force: true }));

/** Deletes a file at once. Except on Windows, its blocks are freed in the background. Errors are ignored. */
export const removeLarge = (path: string): void =>
  void problemOf(() => attempt(path, () => removeLargeFile(path)));

/** Truncates a file and syncs it. Throws DiskError. */
export function truncate(path: string, length: number): void {
  attempt(path, () => {
    const file = fs.openSync(path, "r+");
    try {
      fs.ftruncateSync(file, length);
      syncFile(file);
    } finally {
      fs.closeSync(file);
    }
  });
}

/** Returns the size of a file in bytes. Throws DiskError. */
export const sizeOf = (path: string): number => attempt(path, () => fs.statSync(path).size);

/**
 * Renames a file. A symbolic link is recreated so that it still points to the same target. Throws DiskError.
 */
export const rename = (from: string, to: string): void =>
  attempt(to, () => {
    if (!fs.lstatSync(from).isSymbolicLink()) return fs.renameSync(from, to);
    fs.rmSync(to, { force: true });
    symlinkSync(realpathSync(from), to);
    fs.rmSync(from);
  });

/** Creates a private directory and its parents if they do not exist. Throws DiskError. */
export const makeDirectory = (path: string): void => {
  attempt(path, () => fs.mkdirSync(path, { recursive: true, mode: DIRECTORY_MODE }));
};

const temporaryDirectories = new Set<string>();
let exitHook: unknown;

export function removeAtExit(directory: string): void {
  exitHook ??= process.once("exit", () => temporaryDirectories.forEach((path) => removeDirectory(path)));
  temporaryDirectories.add(directory);
}

/** Creates a temporary directory, which is removed at process exit at the latest. Throws DiskError. */
export function makeTemporaryDirectory(prefix: string): string {
  const path = attempt(tmpdir(), () => mkdtempSync(join(tmpdir(), prefix)));
  removeAtExit(path);
  return path;
}

/**
 * Returns a directory that only the current user can access. All of the user's processes get the same path,
 * so `slotmesh chaos` can find the control socket of `slotmesh cluster` there. Throws DiskError.
 */
export function userDirectory(): string {
  const user = process.getuid?.() ?? 0;
  const path = join(tmpdir(), `slotmesh-${user}`);
  return attempt(path, () => {
    fs.mkdirSync(path, { recursive: true, mode: DIRECTORY_MODE });
    const stats = fs.lstatSync(path); // another user may have created it, possibly as a symbolic link
    // Windows reports no owner or mode, and gives each user a temporary directory.
    const isPrivate = process.platform === "win32" || (stats.uid === user && (stats.mode & 0o77) === 0);
    if (!stats.isDirectory() || !isPrivate)
      throw new DiskError(path, "Not a private directory of the current user");
    return path;
  });
}

/**
 * Maximum removal attempts. Bun silently leaves a directory partly removed if another thread deletes a file
 * in it at the same time.
 */
const MAX_REMOVE_ATTEMPTS = 100;

/** Removes a directory recursively. Throws DiskError. */
export function removeDirectory(path: string): void {
  let left = MAX_REMOVE_ATTEMPTS;
  // Windows keeps a deleted file in its directory until a background thread has closed it.
  const retries = process.platform === "win32" ? { maxRetries: 5, retryDelay: 20 } : {};
  do attempt(path, () => fs.rmSync(path, { recursive: true, force: true, ...retries }));
  while (--left > 0 && exists(path));
  temporaryDirectories.delete(path);
}

export const directoryOf = (path: string): string => dirname(path);

/** Resolves the symbolic links in an existing path. Throws DiskError. */
export const realPath = (path: string): string => attempt(path, () => fs.realpathSync(path));

/**
 * Returns the total size of the files in a directory whose names end with `ending`, or 0 if the directory
 * cannot be read.
 */
export function bytesInDirectory(path: string, ending: string): number {
  try {
    const names = fs.readdirSync(path).filter((name) => name.endsWith(ending));
    return names.reduce((sum, name) => sum + fs.statSync(join(path, name)).size, 0);
  } catch {
    return 0;
  }
}

/** Returns the sorted names in a directory, or an empty array if it does not exist. Throws DiskError. */
export const listDirectory = (path: string): readonly string[] =>
  exists(path) ? attempt(path, () => fs.readdirSync(path).toSorted()) : [];

/**
 * Returns the reason why a directory cannot be entered or, with `mustBeWritable`, written to. Returns
 * undefined if it is usable.
 */
export function checkDirectoryAccess(path: string, mustBeWritable = true): string | undefined {
  try {
    attempt(path, () => {
      if (!fs.statSync(path).isDirectory()) throw new DiskError(path, "Not a directory");
      fs.accessSync(path, mustBeWritable ? constants.W_OK | constants.X_OK : constants.X_OK);
    });
    return undefined;
  } catch (error) {
    return reasonOf(error);
  }
}

/** Returns true if the path exists and this process may execute it. */
export function isExecutable(path: string): boolean {
  try {
    fs.accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/**
 * Throws DiskError if the path is a special file, such as /dev/null or a pipe, which must never be replaced.
 * A directory is accepted here, because the system itself refuses to replace a directory with a file.
 */
export function refuseSpecialFile(path: string): void {
  attempt(path, () => {
    const stats = fs.statSync(path, { throwIfNoEntry: false });
    if (stats === undefined || stats.isFile() || stats.isDirectory()) return;
    throw new DiskError(path, "Not a regular file");
  });
}

/**
 * Reads a file that is about to be rewritten, with one character per byte. Returns an empty string if the
 * file does not exist. Throws DiskError. A pipe is rejected too: the pipe may have supplied the content at
 * startup, but a second read would block.
 */
export function readBeforeRewrite(path: string): string {
  refuseSpecialFile(path);
  return exists(path) ? readByteText(path) : "";
}

/**
 * Throws DiskError if the path is a pipe, because opening a pipe for writing blocks until the pipe has a
 * reader.
 */
export function refusePipe(path: string): void {
  if (attempt(path, () => fs.statSync(path, { throwIfNoEntry: false }))?.isFIFO() === true)
    throw new DiskError(path, "Not a regular file");
}

/** Removes a Unix socket file if it exists. Throws DiskError if the path is not a socket. */
export function removeSocket(path: string): void {
  attempt(path, () => {
    const stats = fs.lstatSync(path, { throwIfNoEntry: false });
    if (stats === undefined) return;
    if (!stats.isSocket()) throw new DiskError(path, "The path exists and is not a socket");
    fs.rmSync(path);
  });
}

/** Sets the file's permission bits, like `chmod`. Throws DiskError. */
export const setMode = (path: string, mode: number): void => attempt(path, () => chmodSync(path, mode));

/**
 * Returns the path of the file to replace. A symbolic link is resolved, so that the link remains and its
 * target is replaced. Throws DiskError for a special file.
 */
export function replaceablePath(path: string): string {
  refuseSpecialFile(path);
  return attempt(path, () => {
    if (fs.lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() !== true) return path;
    return exists(path) ? realpathSync(path) : resolve(dirname(path), readlinkSync(path));
  });
}

const TEMPORARY = ".tmp-";

/** Returns the temporary path at which the replacement for `path` is written. */
export const temporaryOf = (path: string): string => `${path}${TEMPORARY}${process.pid}`;

/** Returns true if `other` is `path` itself or one of its temporary files. */
export const isVersionOf = (path: string, other: string): boolean =>
  other === path || other.startsWith(path + TEMPORARY);

/**
 * Replaces a file atomically: writes a temporary file in the same directory, fsyncs it, renames it and fsyncs
 * the directory. The new file is private. Throws DiskError.
 * @param isDurable false if the file need not survive a crash. The fsyncs are then skipped, and the old file
 * is deleted just before the rename.
 */
export function replaceFile(name: string, data: string | Uint8Array, isDurable = true): void {
  runBlocking(replaceFileSteps(name, data, isDurable));
}

/**
 * The steps of `replaceFile`.
 * @param onRenamed called when the path leads to the new file, which a power failure may still undo
 */
export function* replaceFileSteps(
  name: string,
  data: string | Uint8Array,
  isDurable: boolean,
  onRenamed?: () => void,
): SyncSteps {
  const path = replaceablePath(name);
  const temporary = temporaryOf(path);
  const bytes = typeof data === "string" ? new TextEncoder().encode(data) : data;
  let isRenamed = false;
  const replace = (): void => {
    if (isRenamed) return;
    // If durability is not needed, delete the target first. Some file systems flush a file that is renamed
    // over an existing file, and that flush would be the slowest step.
    if (!isDurable) fs.rmSync(path, { force: true });
    renameOver(temporary, path);
    isRenamed = true;
    onRenamed?.();
  };
  try {
    const file = openPrivate(temporary, "w");
    try {
      for (let at = 0; at < bytes.length;) at += fs.writeSync(file, bytes, at);
      if (isDurable) yield fileSync(file, temporary);
    } finally {
      fs.closeSync(file);
    }
    if (isDurable) yield directorySync(path, replace);
    else replace();
  } catch (error) {
    throw new DiskError(path, reasonOf(error), codeOf(error));
  } finally {
    if (!isRenamed) problemOf(() => attempt(path, () => removeOpenFile(temporary)));
  }
}

/** Reads a file sequentially. Every method throws DiskError. */
export class InputFile implements Resource {
  readonly #domain = FaultDomain.current;
  readonly sizeBytes: number;
  #file: number;
  #buffer = new Uint8Array(0);

  constructor(private readonly path: string) {
    refuseSpecialFile(path); // opening a pipe would block until it has a writer
    this.#file = attempt(path, () => fs.openSync(path, "r"));
    this.#domain?.own(this);
    this.sizeBytes = attempt(path, () => fs.fstatSync(this.#file).size);
  }

  /**
   * Reads up to `length` bytes into a buffer that the next call reuses. Returns undefined at the end of the
   * file.
   */
  read(length: number): Uint8Array | undefined {
    if (this.#buffer.length < length) this.#buffer = new Uint8Array(length);
    const count = attempt(this.path, () => fs.readSync(this.#file, this.#buffer, 0, length, null));
    return count === 0 ? undefined : this.#buffer.subarray(0, count);
  }

  /** Reads up to `length` bytes at offset `from` into a new buffer. Does not affect `read`. */
  readAt(from: number, length: number): Uint8Array {
    const bytes = new Uint8Array(length);
    const count = attempt(this.path, () => fs.readSync(this.#file, bytes, 0, length, from));
    return bytes.subarray(0, count);
  }

  close(): void {
    this.#domain?.disown(this);
    this.abort();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  abort(): void {
    const file = this.#file;
    this.#file = NO_FILE;
    if (file !== NO_FILE) fs.closeSync(file);
  }
}

/**
 * A temporary file that buffers bytes on disk until they are read back in order. The file is unlinked right
 * after it is opened, so it disappears when the process exits at the latest. Every method throws DiskError.
 */
export class Spool implements Resource {
  readonly #domain = FaultDomain.current;
  #file: number;
  #written = 0;
  #read = 0;

  /** @param directory where to create the file */
  constructor(private readonly directory: string) {
    const path = `${directory}/temp-${process.pid}-${performance.now()}.rdb`;
    this.#file = attempt(path, () => fs.openSync(path, "w+", FILE_MODE));
    this.#domain?.own(this);
    remove(path);
  }

  get sizeBytes(): number {
    return this.#written;
  }

  write(bytes: Uint8Array): void {
    attempt(this.directory, () => {
      for (let at = 0; at < bytes.length;) {
        const count = fs.writeSync(this.#file, bytes, at, bytes.length - at, this.#written);
        at += count;
        this.#written += count;
      }
    });
  }

  /**
   * Reads up to `length` of the next bytes into a new buffer. Returns undefined once everything has been
   * read.
   */
  read(length: number): Uint8Array | undefined {
    if (this.#read === this.#written) return undefined;
    const bytes = this.readAt(this.#read, length);
    this.#read += bytes.length;
    return bytes;
  }

  /** Reads up to `length` bytes at offset `from` into a new buffer, which is empty at the end of the file. */
  readAt(from: number, length: number): Uint8Array {
    const bytes = new Uint8Array(Math.min(length, this.#written - from));
    if (bytes.length === 0) return bytes;
    return attempt(this.directory, () => {
      const count = fs.readSync(this.#file, bytes, 0, bytes.length, from);
      if (count === 0) throw new DiskError(this.directory, "the temporary file was truncated");
      return bytes.subarray(0, count);
    });
  }

  /** Closes the file on another thread, because freeing the blocks of a large file is slow. */
  close(): void {
    this.#domain?.disown(this);
    const file = this.#file;
    this.#file = NO_FILE;
    if (file !== NO_FILE) fs.close(file, () => {});
  }

  abort(): void {
    const file = this.#file;
    this.#file = NO_FILE;
    if (file !== NO_FILE) fs.closeSync(file);
  }
}
