// The file system of one simulated machine, with the faults that a test can inject.
import { constants } from "node:fs";
import { posix } from "node:path";
import { systemError } from "./errors.ts";
import { File } from "./file.ts";
import { Directory, type Entry, Tree } from "./tree.ts";

const { O_CREAT, O_RDWR, O_TRUNC, O_WRONLY } = constants;

export interface DiskEnvironment {
  /** Returns a number in [0, 1). */
  readonly random: () => number;
  readonly nowMs: () => number;
  /**
   * Completes a background operation of the machine at `root`. `run` may be dropped if its process is killed.
   */
  schedule(root: string, delayMs: number, run: () => void): void;
  /** Advances the time during a blocking fsync. */
  block(ms: number): void;
  /** Returns the mount point of the machine whose code is running. */
  readonly currentRoot: () => string | undefined;
  /** True if the running code belongs to a process that was killed inside a call. No path exists for such code. */
  readonly isCallerKilled?: () => boolean;
}

/** An open file or directory. */
export interface Handle {
  readonly volume: Volume;
  readonly entry: Entry;
  readonly flags: number;
  position: number;
  /** The file's `errorCount` at the last fsync through this handle. */
  seenErrorCount: number;
  holdsLock: boolean;
}

/** The content of each file of a volume, by absolute path. */
export type DiskImage = ReadonlyMap<string, Buffer>;

/** How often a background fsync checks whether a hung disk has resumed. */
const HUNG_POLL_MS = 100;

export class Volume {
  /** Writes that would raise `usedBytes` above this limit are cut short, and then fail with ENOSPC. */
  capacityBytes = Infinity;
  /** Duration of an fsync. A change does not affect an fsync that has already begun. */
  fsyncMs = 0.5;
  /** While true, every fsync fails with EIO when it finishes. */
  failsFsync = false;
  /**
   * If true, the data of a failed fsync never reaches the disk, as on Linux. If false, the data stays dirty
   * and the next successful fsync writes it, as on FreeBSD.
   */
  dropsFailedWrites = true;
  /**
   * If true, a power failure may leave zeros in place of the data that was appended to a file's last block.
   */
  canZeroTail = true;
  /** Called with the data that each fsync of a file has made durable. */
  onSynced: (writes: readonly Uint8Array[]) => void = () => {};
  /** Number of fsyncs for which a process has waited without a time limit. */
  blockingSyncCount = 0;
  readonly tree: Tree;
  readonly handles = new Set<Handle>();
  #hangsUntilMs = 0;
  #killCount = 0;
  #bootCount = 0;
  #lastInode = 2;

  /** @param root the mount point */
  constructor(
    readonly root: string,
    private readonly environment: DiskEnvironment,
  ) {
    this.tree = new Tree(root, environment.nowMs);
  }

  get bootId(): string {
    return `00000000-0000-4000-8000-${String(this.#bootCount + 1).padStart(12, "0")}`;
  }

  /** Total size of the files, including deleted files that are still open. */
  get usedBytes(): number {
    const files = new Set(this.tree.files().map(([, file]) => file));
    for (const { entry } of this.handles) if (entry instanceof File) files.add(entry);
    return [...files].reduce((sum, file) => sum + file.cache.size, 0);
  }

  /** The time until a hung disk resumes. 0 if the disk does not hang. */
  get hangsForMs(): number {
    return Math.max(0, this.#hangsUntilMs - this.environment.nowMs());
  }

  /**
   * Lets no fsync finish for `durationMs`. A later call replaces the duration, except for a process that is already
   * blocked in an fsync.
   */
  hang(durationMs: number): void {
    this.#hangsUntilMs = durationMs === 0 ? 0 : this.environment.nowMs() + durationMs;
  }

  /** Returns a copy of all files as they are in the page cache. */
  image(): DiskImage {
    return new Map(this.tree.files().map(([path, file]) => [path, file.cache.toBuffer()]));
  }

  /** Durably replaces all files. No process may be running. */
  restore(image: DiskImage): void {
    for (const path of this.list()) {
      const link = this.tree.resolve(path, "rm");
      this.tree.change({ ...link, entry: undefined });
      this.tree.sync(link.parent.version);
    }
    for (const [path, content] of image) this.write(path, content);
  }

  /**
   * Closes all descriptors, releases the locks and cancels background operations. The page cache survives.
   */
  killProcess(): void {
    this.#killCount++;
    this.handles.clear();
  }

  /** Kills the process, loses a random part of the unsynced changes and reboots. */
  losePower(): void {
    this.killProcess();
    this.#bootCount++;
    this.tree.losePower(this.environment.random);
    for (const [, file] of this.tree.files()) file.losePower(this.environment.random, this.canZeroTail);
  }

  /** Returns the absolute paths of all files, sorted. */
  list(): string[] {
    return this.tree.files().map(([path]) => path);
  }

  /** Returns a file's content, or undefined if there is no such file. `path` may be relative to the root. */
  read(path: string): Buffer | undefined {
    const link = this.tree.tryResolve(posix.resolve(this.root, path));
    return typeof link !== "string" && link.entry instanceof File ? link.entry.cache.toBuffer() : undefined;
  }

  /**
   * Durably creates or overwrites a file, regardless of injected faults. `path` may be relative to the root.
   */
  write(path: string, data: string | Uint8Array): void {
    const absolute = posix.resolve(this.root, path);
    this.makeDirectory(posix.dirname(absolute));
    const handle = this.open(absolute, O_WRONLY | O_CREAT | O_TRUNC);
    const file = handle.entry as File;
    file.write(0, Buffer.from(data));
    file.sync(file.version);
    this.tree.sync(this.tree.resolve(absolute, "open").parent.version);
    this.handles.delete(handle);
  }

  open(path: string, flags: number): Handle {
    const link = this.tree.resolve(path, "open");
    let { entry } = link;
    if (entry === undefined) {
      if ((flags & O_CREAT) === 0) throw systemError("ENOENT", "open", path);
      entry = new File(++this.#lastInode, this.environment.nowMs());
      this.tree.change({ ...link, entry });
    }
    if (entry instanceof Directory && (flags & (O_WRONLY | O_RDWR)) !== 0)
      throw systemError("EISDIR", "open", path);
    if (entry instanceof File && (flags & O_TRUNC) !== 0) this.truncate(entry, 0);
    const seenErrorCount = entry instanceof File ? entry.errorCount : 0;
    const handle: Handle = { volume: this, entry, flags, position: 0, seenErrorCount, holdsLock: false };
    this.handles.add(handle);
    return handle;
  }

  /** Writes as many of the bytes as fit on the volume, and returns their count. */
  writeAt(file: File, from: number, bytes: Uint8Array): number {
    if (bytes.length === 0) return 0;
    const freeBytes =
      this.capacityBytes === Infinity ? Infinity : Math.max(0, this.capacityBytes - this.usedBytes);
    const count = Math.min(bytes.length, file.cache.size + freeBytes - from);
    if (count <= 0) throw systemError("ENOSPC", "write");
    file.write(from, bytes.subarray(0, count));
    file.changedAtMs = this.environment.nowMs();
    return count;
  }

  truncate(file: File, size: number): void {
    file.truncate(size);
    file.changedAtMs = this.environment.nowMs();
  }

  /** Creates a directory and its missing parents. */
  makeDirectory(path: string): void {
    if (this.tree.tryResolve(path) === "ENOENT") this.makeDirectory(posix.dirname(path));
    const link = this.tree.resolve(path, "mkdir");
    if (link.entry instanceof File) throw systemError("EEXIST", "mkdir", path);
    if (link.entry === undefined)
      this.tree.change({ ...link, entry: new Directory(++this.#lastInode, this.environment.nowMs()) });
  }

  /** Starts an fsync of the current content. Returns the function that finishes it and returns its error. */
  beginSync(handle: Handle, syscall: string): () => Error | null {
    const { entry } = handle;
    const { version } = entry;
    return () => {
      if (entry instanceof Directory) {
        if (this.failsFsync) return systemError("EIO", syscall);
        this.tree.sync(version);
        return null;
      }
      if (this.failsFsync) {
        entry.errorCount++;
        if (this.dropsFailedWrites) entry.dropWrites(version);
      } else this.onSynced(entry.sync(version));
      if (handle.seenErrorCount === entry.errorCount) return null;
      handle.seenErrorCount = entry.errorCount;
      return systemError("EIO", syscall);
    };
  }

  /** Like `inBackground`, for the end of an fsync. */
  afterSync(run: () => void, delayMs = this.fsyncMs): void {
    this.inBackground(delayMs, () => (this.hangsForMs > 0 ? this.afterSync(run, HUNG_POLL_MS) : run()));
  }

  /** Schedules `run`, which is skipped if the process is killed first. */
  inBackground(delayMs: number, run: () => void): void {
    const killCount = this.#killCount;
    this.environment.schedule(this.root, delayMs, () => {
      if (killCount === this.#killCount) run();
    });
  }
}
