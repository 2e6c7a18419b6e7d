// Keeps other nodes from writing this node's data file, with a lock on `<path>.lock`.
import { DiskError } from "../../io/disk.ts";
import { PathLock } from "../../io/files/path-lock.ts";
import { codeOf, reasonOf } from "../../io/reason.ts";
import { type FileLock, lockFile, NO_LOCKS } from "../../io/lock.ts";
import type { DataDirectory } from "./data-directory.ts";

export class DataFileLock {
  #lock: PathLock | undefined;
  #path = "";
  readonly #inUse: string;

  constructor(
    private readonly directory: DataDirectory,
    directive: "dbfilename" | "appendfilename",
  ) {
    this.#inUse = `the file is in use by another node: give each node its own dir or its own ${directive}`;
  }

  /** Locks the file and releases the previous lock. Throws DiskError. */
  acquire(path: string): void {
    if (!this.directory.isDurable) return;
    if (this.#lock !== undefined && this.#path === path) return this.renew();
    const lock = lockBeside(path);
    if (lock === undefined) throw new DiskError(path, this.#inUse);
    this.release();
    this.#lock = new PathLock(`${path}.lock`, lock);
    this.#path = path;
  }

  findChange(): string | undefined {
    return this.#lock?.findChange();
  }

  /** Takes the lock again if its file was deleted or replaced. Throws DiskError. */
  renew(): void {
    if (this.#lock?.renew() === false) throw new DiskError(this.#path, this.#inUse);
  }

  /** Throws only if another node holds the lock, or if the system has no locks. Other errors surface when the file is written. */
  acquireForReading(path: string): void {
    try {
      this.acquire(path);
    } catch (error) {
      if (!(error instanceof DiskError) || error.reason === this.#inUse || error.code === NO_LOCKS)
        throw error;
    }
  }

  release(): void {
    this.#lock?.release();
    this.#lock = undefined;
  }
}

/** Throws a DiskError that names the lock file, or only the data file if the directory is missing. */
function lockBeside(path: string): FileLock | undefined {
  const name = `${path}.lock`;
  try {
    return lockFile(name);
  } catch (error) {
    const code = codeOf(error);
    throw new DiskError(path, code === "ENOENT" ? reasonOf(error) : `${name}: ${reasonOf(error)}`, code);
  }
}
