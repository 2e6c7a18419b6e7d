// The system calls through which a node accesses files. The simulator replaces them with an in-memory disk.
import type { Buffer } from "node:buffer";
import * as nodeFs from "node:fs";

export type Callback = (error: Error | null) => void;
export type FileStats = Pick<
  nodeFs.Stats,
  "ino" | "size" | "nlink" | "mode" | "uid" | "mtimeMs" | "ctimeMs"
> &
  Record<"isFile" | "isDirectory" | "isSymbolicLink" | "isFIFO" | "isSocket", () => boolean>;

/** The subset of node:fs that a node uses. */
export interface FileSystem {
  openSync(path: string, flags: string | number, mode?: number): number;
  closeSync(file: number): void;
  close(file: number, done: Callback): void;
  readSync(file: number, into: Uint8Array, offset: number, length: number, position: number | null): number;
  writeSync(file: number, bytes: Uint8Array, offset: number, length?: number, position?: number): number;
  writevSync(file: number, pieces: readonly Uint8Array[]): number;
  ftruncateSync(file: number, length: number): void;
  fsyncSync(file: number): void;
  fdatasyncSync(file: number): void;
  fsync(file: number, done: Callback): void;
  fdatasync(file: number, done: Callback): void;
  fchmodSync(file: number, mode: number): void;
  fstatSync(file: number): FileStats;
  statSync(path: string): FileStats;
  statSync(path: string, options: { throwIfNoEntry: false }): FileStats | undefined;
  lstatSync: FileSystem["statSync"];
  statfsSync(path: string): { readonly type: number };
  accessSync(path: string, mode: number): void;
  readFileSync(path: string): Buffer;
  readFileSync(path: string, encoding: "utf8" | "latin1"): string;
  appendFileSync(path: string, data: string | Uint8Array, options?: { mode: number }): void;
  renameSync(from: string, to: string): void;
  rmSync(path: string, options?: nodeFs.RmOptions): void;
  mkdirSync(path: string, options: { recursive?: true; mode?: number }): unknown;
  readdirSync(path: string): string[];
  realpathSync(path: string): string;
  /** Replacements for the libc calls in lock.ts and limited-sync.ts. Undefined on the real file system. */
  readonly kernel?: {
    tryLock(file: number): boolean;
    beginSync(file: number): { wait(maxWaitMs: number): boolean };
  };
}

export let fs: FileSystem = nodeFs;

/** Only their owner may use the files and directories that slotmesh creates, because they hold data and passwords. */
export const FILE_MODE = 0o600;
export const DIRECTORY_MODE = 0o700;

/** Opens a file for writing. An existing file becomes private too, unless it is a device or has another owner. */
export function openPrivate(path: string, flags: string | number): number {
  const file = fs.openSync(path, flags, FILE_MODE);
  try {
    const stats = fs.fstatSync(file);
    if (stats.isFile() && (stats.mode & 0o77) !== 0) fs.fchmodSync(file, FILE_MODE);
  } catch {} // some file systems have no modes
  return file;
}

/** Replaces the file system for the whole process. Returns a function that restores the previous one. */
export function replaceFileSystem(replacement: FileSystem): () => void {
  const previous = fs;
  fs = replacement;
  return () => void (fs = previous);
}
