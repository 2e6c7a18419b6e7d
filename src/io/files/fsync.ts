// Wraps fsync so that it gives the same guarantee on every runtime and operating system. On failure, the
// functions throw the system's error or pass it to their callback.
import { dirname } from "node:path";
import { essentialLibc, lastSystemError } from "../native.ts";
import { codeOf } from "../reason.ts";
import { runtimeName } from "../runtime.ts";
import { scheduleMicrotask } from "../time/tasks.ts";
import { type Callback, fs } from "./file-system.ts";

const F_FULLFSYNC = 51;
/** Error codes that mean that the file system does not implement the call. */
const UNSUPPORTED = ["EINVAL", "ENOSYS", "ENOTSUP", "EOPNOTSUPP", "ENOTTY"];
/**
 * Error codes that mean that directories cannot be opened or synced. This is always the case on Windows, and
 * also on some network and FUSE mounts.
 */
const NO_DIRECTORY_SYNC = new Set([...UNSUPPORTED, "EBADF", "EPERM", "EISDIR"]);

/** Blocks until the file's data and metadata are on disk. */
export function syncFile(file: number): void {
  fs.fsyncSync(file);
  flushDriveCache(file);
}

/** Blocks until the file's data and length are on disk. */
export function syncData(file: number): void {
  fs.fdatasyncSync(file);
  flushDriveCache(file);
}

export function syncFileInBackground(file: number, done: Callback): void {
  fs.fsync(file, (error) => done(error ?? errorOf(() => flushDriveCache(file))));
}

export function syncDataInBackground(file: number, done: Callback): void {
  fs.fdatasync(file, (error) => done(error ?? errorOf(() => flushDriveCache(file))));
}

/**
 * Calls `change`, which modifies the directory that contains `path` (for example by a rename), and blocks
 * until the modification is on disk. On systems that cannot sync directories, only calls `change`.
 * @param change runs after the directory was opened, so running out of descriptors leaves the directory
 * unchanged
 */
export function syncDirectory(path: string, change: () => void): void {
  const directory = openAndChange(path, change);
  if (directory === undefined) return;
  const error = unlessUnsupported(errorOf(() => syncFile(directory)));
  fs.closeSync(directory);
  if (error !== null) throw error;
}

/**
 * Like `syncDirectory`, without blocking. Throws if opening the directory or `change` fails. Otherwise calls
 * `done` with the result of the sync.
 */
export function syncDirectoryInBackground(path: string, change: () => void, done: Callback): void {
  const directory = openAndChange(path, change);
  if (directory === undefined) return scheduleMicrotask(() => done(null));
  syncFileInBackground(directory, (error) => {
    fs.closeSync(directory);
    done(unlessUnsupported(error));
  });
}

/**
 * Opens the directory that contains `path`, then calls `change`. Returns the directory's descriptor, or
 * undefined on systems that cannot open directories.
 */
function openAndChange(path: string, change: () => void): number | undefined {
  let directory: number | undefined;
  const error =
    unlessUnsupported(errorOf(() => (directory = fs.openSync(dirname(path), "r")))) ?? errorOf(change);
  if (error === null) return directory;
  if (directory !== undefined) fs.closeSync(directory);
  throw error;
}

/** On macOS, fsync leaves the data in the drive's cache. Node and Deno flush that cache themselves; Bun does not. */
function flushDriveCache(file: number): void {
  if (runtimeName !== "Bun" || process.platform !== "darwin" || fs.kernel) return;
  if (essentialLibc()?.fcntl(file, F_FULLFSYNC) !== -1) return;
  const error = lastSystemError();
  if (!UNSUPPORTED.includes(codeOf(error))) throw error;
}

function unlessUnsupported(error: Error | null): Error | null {
  const code = codeOf(error);
  return NO_DIRECTORY_SYNC.has(code) || (code === "EACCES" && process.platform === "win32") ? null : error;
}

export function errorOf(call: () => unknown): Error | null {
  try {
    call();
    return null;
  } catch (error) {
    return error as Error;
  }
}
