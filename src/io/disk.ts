// Files: small whole ones are read and replaced here. A replacement is on disk before it is seen under its name, so a
// crash leaves the old file or the new one, never a part.
import {
  accessSync,
  appendFileSync,
  chmodSync,
  close as closeFile,
  closeSync,
  constants,
  fstatSync,
  ftruncateSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  readSync,
  realpathSync,
  renameSync,
  rm,
  rmSync,
  statSync,
  symlinkSync,
  writeSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, isAbsolute, join, resolve } from "node:path";
import { FaultDomain, type Resource } from "./fault-domain.ts";
import { syncDirectory, syncFile } from "./files/fsync.ts";
import { renameOver } from "./files/open-file-names.ts";
import { codeOf, reasonOf } from "./reason.ts";

/** Stands for a file that was closed: its number may be another file's by now, and this one the system refuses. */
export const NO_FILE = -1;

/** What the disk refused, in the operating system's words. */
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

/** What went wrong, and on the disk where: for an operator who was not told of the path. */
export const placeAndReasonOf = (error: unknown): string =>
  error instanceof DiskError ? `${error.path}: ${error.reason}` : reasonOf(error);

/** Runs what touches the disk; what the system refuses becomes a DiskError. */
export function attempt<T>(path: string, run: () => T): T {
  try {
    return run();
  } catch (error) {
    throw new DiskError(path, reasonOf(error), codeOf(error));
  }
}

/** What a callback of node:fs is told, as a DiskError; undefined = nothing was wrong. */
export const asDiskError = (path: string, error: Error | null): DiskError | undefined =>
  error === null ? undefined : new DiskError(path, reasonOf(error));

/** What the disk refused; undefined = nothing. */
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
 * Throws DiskError where the path begins in a working directory that has been removed: `resolve` would take the one of the
 * runtime's program in its place under Bun, and data would be read and written there.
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
 * Whether there is something of this name. Only the system's "no such file" is a no: what cannot be reached may well be
 * there, and whoever took it for absent would write over it. Throws DiskError.
 */
export function exists(path: string): boolean {
  try {
    statSync(path);
    return true;
  } catch (error) {
    if (codeOf(error) === "ENOENT") return false;
    throw new DiskError(path, reasonOf(error));
  }
}

/** Whether a regular file has this name, or a link to one. Throws DiskError. */
export const isFile = (path: string): boolean => exists(path) && attempt(path, () => statSync(path).isFile());

/** When the file was written last, Unix milliseconds; 0 = it cannot be seen: reading it tells why. */
export function changedAtMs(path: string): number {
  try {
    return statSync(path).mtimeMs;
  } catch {
    return 0;
  }
}

/**
 * Another text whenever somebody has written into the file or put another in its place, be that as old as the first; empty =
 * nothing can be seen there: reading it tells why.
 */
export function versionOf(path: string): string {
  try {
    const about = statSync(path);
    // A pipe changes whenever it is read.
    return about.isFile() ? [about.ino, about.size, about.mtimeMs, about.ctimeMs].join() : String(about.ino);
  } catch {
    return "";
  }
}

/** The file's text, read as UTF-8. Throws DiskError. */
export const readText = (path: string): string => attempt(path, () => readFileSync(path, "utf8"));

/** The file's bytes, a character for each. Throws DiskError. */
export const readByteText = (path: string): string => attempt(path, () => readFileSync(path, "latin1"));

/** Everything standard input has until it ends, a character for each byte. */
export const readStandardInput = (): string => attempt("standard input", () => readFileSync(0, "latin1"));

export const append = (path: string, data: string | Uint8Array): void =>
  attempt(path, () => appendFileSync(path, data));

export const remove = (path: string): void => attempt(path, () => rmSync(path, { force: true }));

/** The same of a file that may be large, whose blocks take long to be given back: nobody waits for it. */
export const removeLater = (path: string): void => rm(path, { force: true }, () => {});

/** Truncates a file and syncs it. Throws DiskError. */
export function truncate(path: string, length: number): void {
  attempt(path, () => {
    const file = openSync(path, "r+");
    try {
      ftruncateSync(file, length);
      syncFile(file);
    } finally {
      closeSync(file);
    }
  });
}

/** Bytes of a file. Throws DiskError. */
export const sizeOf = (path: string): number => attempt(path, () => statSync(path).size);

/** A symbolic link leads to the same file from its new place. Throws DiskError. */
export const rename = (from: string, to: string): void =>
  attempt(to, () => {
    if (!lstatSync(from).isSymbolicLink()) return renameSync(from, to);
    rmSync(to, { force: true });
    symlinkSync(realpathSync(from), to);
    rmSync(from);
  });

/** Makes the directory, and those above it, if they are not there. Throws DiskError. */
export const makeDirectory = (path: string): void => {
  attempt(path, () => mkdirSync(path, { recursive: true }));
};

const temporaryDirectories = new Set<string>();
let exitHook: unknown;

/** A new directory, removed when this process ends if it was not before. Throws DiskError. */
export function makeTemporaryDirectory(prefix: string): string {
  exitHook ??= process.once("exit", () => temporaryDirectories.forEach((path) => removeDirectory(path)));
  const path = attempt(tmpdir(), () => mkdtempSync(join(tmpdir(), prefix)));
  temporaryDirectories.add(path);
  return path;
}

/** Where processes of this user find each other; nobody else can look into it. It stays. Throws DiskError. */
export function userDirectory(): string {
  const user = process.getuid?.() ?? 0;
  const path = join(tmpdir(), `slotmesh-${user}`);
  return attempt(path, () => {
    mkdirSync(path, { recursive: true, mode: 0o700 });
    const there = lstatSync(path); // another user may have made it, or a link
    // Windows reports no owner or mode, and gives each user a temporary directory.
    const isPrivate = process.platform === "win32" || (there.uid === user && (there.mode & 0o77) === 0);
    if (!there.isDirectory() || !isPrivate)
      throw new DiskError(path, "It is not a directory of this user alone");
    return path;
  });
}

/** Bun leaves a directory half removed, and says nothing, when another thread removes a file in it meanwhile. */
const REMOVALS = 100;

/** Removes a directory and all in it. Throws DiskError. */
export function removeDirectory(path: string): void {
  let left = REMOVALS;
  // Windows keeps a deleted file in its directory until a background thread has closed it.
  const retries = process.platform === "win32" ? { maxRetries: 5, retryDelay: 20 } : {};
  do attempt(path, () => rmSync(path, { recursive: true, force: true, ...retries }));
  while (--left > 0 && exists(path));
  temporaryDirectories.delete(path);
}

export const directoryOf = (path: string): string => dirname(path);

/** Bytes of the files in a directory whose names end so; 0 when it cannot be read. */
export function bytesInDirectory(path: string, ending: string): number {
  try {
    const names = readdirSync(path).filter((name) => name.endsWith(ending));
    return names.reduce((sum, name) => sum + statSync(join(path, name)).size, 0);
  } catch {
    return 0;
  }
}

/** Names in a directory, sorted; none when it is not there. Throws DiskError. */
export const listDirectory = (path: string): readonly string[] =>
  exists(path) ? attempt(path, () => readdirSync(path).toSorted()) : [];

/** Why this directory cannot be entered or, if `mustBeWritable`, written to. Undefined if it can. */
export function directoryFault(path: string, mustBeWritable = true): string | undefined {
  try {
    attempt(path, () => {
      if (!statSync(path).isDirectory()) throw new DiskError(path, "Not a directory");
      accessSync(path, mustBeWritable ? constants.W_OK | constants.X_OK : constants.X_OK);
    });
    return undefined;
  } catch (error) {
    return reasonOf(error);
  }
}

/** Whether there is a file of this name that this process may run. */
export function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/**
 * No file may take the place of a device such as /dev/null, or of a pipe; of a directory the system refuses it itself.
 * Throws DiskError.
 */
export function refuseSpecialFile(path: string): void {
  attempt(path, () => {
    const there = statSync(path, { throwIfNoEntry: false });
    if (there === undefined || there.isFile() || there.isDirectory()) return;
    throw new DiskError(path, "Not a regular file");
  });
}

/**
 * The bytes of a file that is to be written anew, a character for each; empty = there is none. A pipe may have given its text
 * at the start, and reading it again would wait for somebody to write. Throws DiskError.
 */
export function readOld(path: string): string {
  refuseSpecialFile(path);
  return exists(path) ? readByteText(path) : "";
}

/** Opening a pipe to write into it would wait for somebody to read. Throws DiskError. */
export function refusePipe(path: string): void {
  if (attempt(path, () => statSync(path, { throwIfNoEntry: false }))?.isFIFO() === true)
    throw new DiskError(path, "Not a regular file");
}

/** Removes the file of a unix socket, if there is one. Throws DiskError where something else has its name. */
export function removeSocket(path: string): void {
  attempt(path, () => {
    const there = lstatSync(path, { throwIfNoEntry: false });
    if (there === undefined) return;
    if (!there.isSocket()) throw new DiskError(path, "It is there already, and no socket");
    rmSync(path);
  });
}

/** Who may read, write and run the file, as `chmod` has it. Throws DiskError. */
export const setMode = (path: string, mode: number): void => attempt(path, () => chmodSync(path, mode));

/**
 * The path of the file that is to be replaced: a symbolic link stays, and what it leads to is replaced. Throws DiskError where
 * that is no regular file.
 */
export function replaceablePath(path: string): string {
  refuseSpecialFile(path);
  return attempt(path, () => {
    if (lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() !== true) return path;
    return exists(path) ? realpathSync(path) : resolve(dirname(path), readlinkSync(path));
  });
}

const TEMPORARY = ".tmp-";

/** Where a file is written until it takes the place of the one at `path`. */
export const temporaryOf = (path: string): string => `${path}${TEMPORARY}${process.pid}`;

/** Whether `other` is the file at `path`, or one that a process wrote to take its place. */
export const isVersionOf = (path: string, other: string): boolean =>
  other === path || other.startsWith(path + TEMPORARY);

/**
 * Replaces the file whole: a temporary file beside it, fsync, rename, fsync of the directory. Throws DiskError.
 * @param isLasting false = the file need not outlive this machine's next crash: no fsync
 */
export function replaceFile(name: string, data: string | Uint8Array, isLasting = true): void {
  const path = replaceablePath(name);
  attempt(path, () => {
    const temporary = temporaryOf(path);
    const bytes = typeof data === "string" ? new TextEncoder().encode(data) : data;
    try {
      const file = openSync(temporary, "w", 0o644);
      try {
        for (let at = 0; at < bytes.length;) at += writeSync(file, bytes, at);
        if (isLasting) syncFile(file);
      } finally {
        closeSync(file);
      }
      // Some file systems write a file out before it takes another's place, which takes longer than all the rest.
      if (!isLasting) rmSync(path, { force: true });
      const replace = (): void => renameOver(temporary, path);
      if (isLasting) syncDirectory(path, replace);
      else replace();
    } catch (error) {
      try {
        rmSync(temporary, { force: true });
      } catch {} // what went wrong first is told
      throw error;
    }
  });
}

/** A file read from its beginning to its end. Every method throws DiskError. */
export class InputFile implements Resource {
  readonly #domain = FaultDomain.current;
  readonly sizeBytes: number;
  #file: number;
  #buffer = new Uint8Array(0);

  constructor(private readonly path: string) {
    refuseSpecialFile(path); // opening a pipe would wait for somebody to write into it
    this.#file = attempt(path, () => openSync(path, "r"));
    this.#domain?.own(this);
    this.sizeBytes = attempt(path, () => fstatSync(this.#file).size);
  }

  /** Up to `length` of the next bytes, whose memory is used again; undefined = all were read. */
  read(length: number): Uint8Array | undefined {
    if (this.#buffer.length < length) this.#buffer = new Uint8Array(length);
    const count = attempt(this.path, () => readSync(this.#file, this.#buffer, 0, length, null));
    return count === 0 ? undefined : this.#buffer.subarray(0, count);
  }

  close(): void {
    this.#domain?.disown(this);
    this.abort();
  }

  abort(): void {
    const file = this.#file;
    this.#file = NO_FILE;
    if (file !== NO_FILE) closeSync(file);
  }
}

/**
 * Bytes put aside on disk, to be read once in the same order. The file has no name any more: it vanishes with the
 * process at the latest. Every method throws DiskError.
 */
export class Spool implements Resource {
  readonly #domain = FaultDomain.current;
  #file: number;
  #written = 0;
  #read = 0;

  /** @param directory where there is room */
  constructor(private readonly directory: string) {
    const path = `${directory}/temp-${process.pid}-${performance.now()}.rdb`;
    this.#file = attempt(path, () => openSync(path, "w+", 0o600));
    this.#domain?.own(this);
    remove(path);
  }

  get sizeBytes(): number {
    return this.#written;
  }

  write(bytes: Uint8Array): void {
    attempt(this.directory, () => {
      for (let at = 0; at < bytes.length;) {
        const count = writeSync(this.#file, bytes, at, bytes.length - at, this.#written);
        at += count;
        this.#written += count;
      }
    });
  }

  /** Up to `length` bytes, fresh ones; undefined = all were read. */
  read(length: number): Uint8Array | undefined {
    if (this.#read === this.#written) return undefined;
    const bytes = this.readAt(this.#read, length);
    this.#read += bytes.length;
    return bytes;
  }

  /** Up to `length` bytes from a place on, fresh ones; none at the end. */
  readAt(from: number, length: number): Uint8Array {
    const bytes = new Uint8Array(Math.min(length, this.#written - from));
    if (bytes.length === 0) return bytes;
    return attempt(this.directory, () => {
      const count = readSync(this.#file, bytes, 0, bytes.length, from);
      if (count === 0) throw new DiskError(this.directory, "the file was cut");
      return bytes.subarray(0, count);
    });
  }

  /** Its blocks are given back on another thread: of a large file that takes long. */
  close(): void {
    this.#domain?.disown(this);
    const file = this.#file;
    this.#file = NO_FILE;
    if (file !== NO_FILE) closeFile(file, () => {});
  }

  abort(): void {
    const file = this.#file;
    this.#file = NO_FILE;
    if (file !== NO_FILE) closeSync(file);
  }
}
