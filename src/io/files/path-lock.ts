// A file lock that follows its path. A lock on a file that was deleted or replaced excludes no other process.
import { attempt } from "../disk.ts";
import { type FileLock, lockFile } from "../lock.ts";
import { OpenFile, type TrackedFile } from "./tracked-file.ts";

export class PathLock implements TrackedFile {
  #file: OpenFile;
  #isTakenOver = false;

  /** @param lock the result of `lockFile(path)` */
  constructor(
    private readonly path: string,
    private lock: FileLock,
  ) {
    this.#file = new OpenFile(path);
  }

  findChange(): string | undefined {
    return this.#isTakenOver ? `${this.path} was taken over` : this.#file.findChange();
  }

  /**
   * Locks the file that is at the path now. Returns false if another process has locked it. That result is final:
   * the data that the lock protects belongs to that process, also while it restarts. Throws DiskError.
   */
  renew(): boolean {
    if (this.#isTakenOver || this.findChange() === undefined) return !this.#isTakenOver;
    const take = (): FileLock | undefined => attempt(this.path, () => lockFile(this.path));
    let lock = take();
    this.release();
    lock ??= take(); // the file may only have a new inode number, so that the previous lock was in the way
    this.#isTakenOver = lock === undefined;
    this.lock = lock ?? this.lock;
    this.#file = new OpenFile(this.path);
    return !this.#isTakenOver;
  }

  release(): void {
    this.lock.release();
  }
}
