// Keeps other nodes from a file that this node writes over and over: by a lock on a file beside it, `<path>.lock`.
import { DiskError } from "../../io/disk.ts";
import { codeOf, reasonOf } from "../../io/reason.ts";
import { type FileLock, lockFile } from "../../io/lock.ts";
import type { DataDirectory } from "./data-directory.ts";

export class DataFileLock {
  #lock: { readonly path: string; release(): void } | undefined;
  readonly #inUse: string;

  constructor(
    private readonly directory: DataDirectory,
    directive: "dbfilename" | "appendfilename",
  ) {
    this.#inUse = `the file is in use by another node: give each node its own dir or its own ${directive}`;
  }

  /** Makes sure that no other node writes this file; one held before is let go. Throws DiskError. */
  acquire(path: string): void {
    if (!this.directory.isDurable || this.#lock?.path === path) return;
    const lock = lockBeside(path);
    if (lock === undefined) throw new DiskError(path, this.#inUse);
    this.release();
    this.#lock = { path, release: lock.release };
  }

  /** As `acquire`, but only another node is an obstacle: what else is wrong shows when the file is written. */
  acquireForReading(path: string): void {
    try {
      this.acquire(path);
    } catch (error) {
      if (!(error instanceof DiskError) || error.reason === this.#inUse) throw error;
    }
  }

  release(): void {
    this.#lock?.release();
    this.#lock = undefined;
  }
}

/** What is wrong with the lock is told with its name; that the directory is gone, as of the file itself. Throws DiskError. */
function lockBeside(path: string): FileLock | undefined {
  const name = `${path}.lock`;
  try {
    return lockFile(name);
  } catch (error) {
    throw new DiskError(path, codeOf(error) === "ENOENT" ? reasonOf(error) : `${name}: ${reasonOf(error)}`);
  }
}
