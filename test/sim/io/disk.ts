// An in-memory implementation of the system calls in src/io/files/file-system.ts. Each simulated machine has
// one volume. A path outside the volumes does not exist, so a simulation never depends on the files of the
// host. Symbolic links, special files and permissions are not simulated.
import { constants, type RmOptions } from "node:fs";
import { posix } from "node:path";
import {
  type Callback,
  type FileStats,
  type FileSystem,
  replaceFileSystem,
} from "../../../src/io/files/file-system.ts";
import { systemError } from "./disk/errors.ts";
import { File } from "./disk/file.ts";
import { Directory, type Entry } from "./disk/tree.ts";
import { type DiskEnvironment, type DiskImage, type Handle, Volume } from "./disk/volume.ts";

export type { DiskEnvironment, DiskImage, Volume };

const { O_APPEND, O_CREAT, O_EXCL, O_RDONLY, O_RDWR, O_TRUNC, O_WRONLY, S_IFDIR, S_IFREG } = constants;
const FLAGS: Readonly<Record<string, number>> = {
  r: O_RDONLY,
  "r+": O_RDWR,
  w: O_WRONLY | O_CREAT | O_TRUNC,
  wx: O_WRONLY | O_CREAT | O_EXCL,
  "w+": O_RDWR | O_CREAT | O_TRUNC,
  a: O_WRONLY | O_CREAT | O_APPEND,
  "a+": O_RDWR | O_CREAT | O_APPEND,
};
const BOOT_ID_PATH = "/proc/sys/kernel/random/boot_id";
const EXT4_MAGIC = 0xef53;
/** Duration of a background close or unlink. */
const THREAD_POOL_MS = 0.1;
/** Higher than any real descriptor, so a simulated descriptor that reaches the real kernel is rejected. */
const FIRST_DESCRIPTOR = 2 ** 30;

export class SimulatedDisk implements FileSystem {
  readonly #volumes = new Map<string, Volume>();
  /** Descriptor numbers are never reused, so any use after a close fails with EBADF. */
  readonly #handles = new Map<number, Handle>();
  #nextDescriptor = FIRST_DESCRIPTOR;

  /** Called inside the calling process before each fsync. It may stall or kill that process. */
  beforeSync: () => void = () => {};

  constructor(private readonly environment: DiskEnvironment) {}

  /**
   * Routes the file operations of src/io to this disk. Returns a function that restores the real file system.
   */
  install(): () => void {
    return replaceFileSystem(this);
  }

  /** Returns the volume mounted at `root`, such as "/node-3", and creates it if necessary. */
  volume(root: string): Volume {
    if (!this.#volumes.has(root)) this.#volumes.set(root, new Volume(root, this.environment));
    return this.#volumes.get(root)!;
  }

  readonly kernel = {
    tryLock: (file: number): boolean => {
      const handle = this.#handle(file, "flock");
      const others = [...handle.volume.handles].filter((other) => other !== handle);
      handle.holdsLock = !others.some((other) => other.holdsLock && other.entry === handle.entry);
      return handle.holdsLock;
    },
    beginSync: (file: number): { wait(maxWaitMs: number): boolean } => {
      this.beforeSync();
      const handle = this.#handle(file, "fdatasync");
      const finish = handle.volume.beginSync(handle, "fdatasync");
      const endsAtMs = this.environment.nowMs() + handle.volume.fsyncMs;
      const wait = (maxWaitMs: number): boolean => {
        // The fsync of a killed process must not finish. Closing the descriptor does not cancel it.
        if (this.#handles.has(file)) this.#handle(file, "fdatasync");
        const leftMs = Math.max(handle.volume.hangsForMs, endsAtMs - this.environment.nowMs());
        this.#block(Math.min(leftMs, maxWaitMs));
        if (leftMs <= maxWaitMs) throwIfError(finish());
        return leftMs <= maxWaitMs;
      };
      return { wait };
    },
  };

  openSync(name: string, flags: string | number): number {
    const bits = typeof flags === "number" ? flags : FLAGS[flags];
    if (bits === undefined) throw new Error(`The simulated disk does not support the open flags "${flags}"`);
    const { volume, path } = this.#locate(name, "open");
    if ((bits & O_EXCL) !== 0 && this.#findEntry(name, "open")) throw systemError("EEXIST", "open", name);
    this.#handles.set(this.#nextDescriptor, volume.open(path, bits));
    return this.#nextDescriptor++;
  }

  /**
   * Also accepts a descriptor that `killProcess` has closed, because the killed node still aborts its
   * resources.
   */
  closeSync(file: number): void {
    const handle = this.#handles.get(file);
    if (handle === undefined) throw systemError("EBADF", "close");
    this.#handles.delete(file);
    handle.volume.handles.delete(handle);
  }

  close(file: number, done: Callback): void {
    const handle = this.#handles.get(file);
    if (handle === undefined) throw systemError("EBADF", "close");
    this.#handles.delete(file);
    if (!handle.volume.handles.has(handle)) return;
    handle.volume.inBackground(THREAD_POOL_MS, () => {
      handle.volume.handles.delete(handle);
      done(null);
    });
  }

  readSync(file: number, into: Uint8Array, offset: number, length: number, position: number | null): number {
    const handle = this.#handle(file, "read");
    if ((handle.flags & O_WRONLY) !== 0) throw systemError("EBADF", "read");
    if (handle.entry instanceof Directory) throw systemError("EISDIR", "read");
    const count = handle.entry.cache.read(
      position ?? handle.position,
      into.subarray(offset, offset + length),
    );
    if (position === null) handle.position += count;
    return count;
  }

  writeSync(
    file: number,
    bytes: Uint8Array,
    offset: number,
    length = bytes.length - offset,
    position?: number,
  ): number {
    const handle = this.#handle(file, "write");
    const entry = writableFile(handle);
    if (entry === undefined) throw systemError("EBADF", "write");
    const from = (handle.flags & O_APPEND) === 0 ? (position ?? handle.position) : entry.cache.size;
    const count = handle.volume.writeAt(entry, from, bytes.subarray(offset, offset + length));
    if (position === undefined && count > 0) handle.position = from + count;
    return count;
  }

  writevSync(file: number, pieces: readonly Uint8Array[]): number {
    return this.writeSync(file, Buffer.concat(pieces), 0);
  }

  ftruncateSync(file: number, length: number): void {
    const handle = this.#handle(file, "ftruncate");
    const entry = writableFile(handle);
    if (entry === undefined) throw systemError("EINVAL", "ftruncate");
    handle.volume.truncate(entry, length);
  }

  fsyncSync(file: number, syscall = "fsync"): void {
    this.beforeSync();
    const handle = this.#handle(file, syscall);
    const finish = handle.volume.beginSync(handle, syscall);
    handle.volume.blockingSyncCount++;
    this.#block(Math.max(handle.volume.hangsForMs, handle.volume.fsyncMs));
    throwIfError(finish());
  }

  fdatasyncSync(file: number): void {
    this.fsyncSync(file, "fdatasync");
  }

  fsync(file: number, done: Callback, syscall = "fsync"): void {
    this.beforeSync();
    const handle = this.#handle(file, syscall);
    const finish = handle.volume.beginSync(handle, syscall);
    handle.volume.afterSync(() => done(finish()));
  }

  fdatasync(file: number, done: Callback): void {
    this.fsync(file, done, "fdatasync");
  }

  fstatSync(file: number): FileStats {
    return statsOf(this.#handle(file, "fstat").entry);
  }

  statSync(path: string): FileStats;
  statSync(path: string, options: { throwIfNoEntry: false }): FileStats | undefined;
  statSync(path: string, options?: { throwIfNoEntry: false }): FileStats | undefined {
    const entry = options === undefined ? this.#entry(path, "stat") : this.#findEntry(path, "stat");
    return entry === undefined ? undefined : statsOf(entry);
  }

  readonly lstatSync = this.statSync.bind(this);

  statfsSync(path: string): { readonly type: number } {
    this.#entry(path, "statfs");
    return { type: EXT4_MAGIC };
  }

  accessSync(path: string): void {
    this.#entry(path, "access");
  }

  readFileSync(path: string): Buffer;
  readFileSync(path: string, encoding: "utf8" | "latin1"): string;
  readFileSync(path: string, encoding?: "utf8" | "latin1"): Buffer | string {
    if (path === BOOT_ID_PATH) {
      const volume = this.#volumes.get(this.environment.currentRoot() ?? "");
      if (volume !== undefined) return `${volume.bootId}\n`;
    }
    const entry = this.#entry(path, "open");
    if (entry instanceof Directory) throw systemError("EISDIR", "read");
    return encoding === undefined ? entry.cache.toBuffer() : entry.cache.toBuffer().toString(encoding);
  }

  /** The simulated disk stores no modes. */
  fchmodSync(): void {}

  appendFileSync(path: string, data: string | Uint8Array): void {
    const bytes = typeof data === "string" ? Buffer.from(data) : data;
    const file = this.openSync(path, "a");
    try {
      for (let at = 0; at < bytes.length;) at += this.writeSync(file, bytes, at);
    } finally {
      this.closeSync(file);
    }
  }

  renameSync(from: string, to: string): void {
    const [{ volume, path }, destination] = [this.#locate(from, "rename"), this.#locate(to, "rename")];
    if (volume !== destination.volume) throw systemError("EXDEV", "rename", from);
    const source = volume.tree.resolve(path, "rename");
    const target = volume.tree.resolve(destination.path, "rename");
    if (source.entry === undefined) throw systemError("ENOENT", "rename", from);
    if (source.entry === target.entry) return;
    if (destination.path.startsWith(`${path}/`)) throw systemError("EINVAL", "rename", from);
    if (target.entry instanceof Directory) {
      if (source.entry instanceof File) throw systemError("EISDIR", "rename", from);
      if (target.entry.entries.size > 0) throw systemError("ENOTEMPTY", "rename", from);
    } else if (target.entry !== undefined && source.entry instanceof Directory)
      throw systemError("ENOTDIR", "rename", from);
    volume.tree.change({ ...source, entry: undefined }, { ...target, entry: source.entry });
  }

  rmSync(name: string, options: RmOptions = {}): void {
    const entry = options.force === true ? this.#findEntry(name, "rm") : this.#entry(name, "rm");
    if (entry === undefined) return;
    if (entry instanceof Directory) {
      if (options.recursive !== true) throw systemError("EISDIR", "rm", name);
      for (const child of this.readdirSync(name)) this.rmSync(`${name}/${child}`, options);
    }
    const { volume, path } = this.#locate(name, "rm");
    volume.tree.change({ ...volume.tree.resolve(path, "rm"), entry: undefined });
  }

  mkdirSync(name: string): void {
    const { volume, path } = this.#locate(name, "mkdir");
    volume.makeDirectory(path);
  }

  realpathSync(name: string): string {
    this.#entry(name, "realpath");
    return this.#locate(name, "realpath").path;
  }

  readdirSync(path: string): string[] {
    const entry = this.#entry(path, "scandir");
    if (entry instanceof File) throw systemError("ENOTDIR", "scandir", path);
    return [...entry.entries.keys()];
  }

  #block(ms: number): void {
    if (ms > 0) this.environment.block(ms);
  }

  #handle(file: number, syscall: string): Handle {
    const handle = this.#handles.get(file);
    if (handle?.volume.handles.has(handle) !== true) throw systemError("EBADF", syscall);
    return handle;
  }

  /** Normalizes a path and finds its volume. A relative path starts at the root of the current machine. */
  #tryLocate(name: string): { readonly volume: Volume; readonly path: string } | undefined {
    if (this.environment.isCallerKilled?.() === true) return undefined;
    const path = name.startsWith("/")
      ? posix.resolve(name)
      : posix.resolve(this.environment.currentRoot() ?? "/", name);
    for (let root = path; root !== "/"; root = posix.dirname(root)) {
      const volume = this.#volumes.get(root);
      if (volume !== undefined) return { volume, path };
    }
    return undefined;
  }

  #locate(name: string, syscall: string): { readonly volume: Volume; readonly path: string } {
    const location = this.#tryLocate(name);
    if (location === undefined) throw systemError("ENOENT", syscall, name);
    return location;
  }

  #findEntry(name: string, syscall: string): Entry | undefined {
    const location = this.#tryLocate(name);
    const link = location?.volume.tree.tryResolve(location.path) ?? "ENOENT";
    if (link === "ENOTDIR") throw systemError(link, syscall, name);
    return link === "ENOENT" ? undefined : link.entry;
  }

  #entry(name: string, syscall: string): Entry {
    const entry = this.#findEntry(name, syscall);
    if (entry === undefined) throw systemError("ENOENT", syscall, name);
    return entry;
  }
}

function throwIfError(error: Error | null): void {
  if (error !== null) throw error;
}

const writableFile = ({ entry, flags }: Handle): File | undefined =>
  entry instanceof File && (flags & (O_WRONLY | O_RDWR)) !== 0 ? entry : undefined;

const no = (): boolean => false;

function statsOf(entry: Entry): FileStats {
  const isFile = entry instanceof File;
  return {
    ino: entry.inode,
    size: isFile ? entry.cache.size : 0,
    nlink: entry.linkCount,
    mode: isFile ? S_IFREG | 0o600 : S_IFDIR | 0o700,
    uid: 0,
    mtimeMs: entry.changedAtMs,
    ctimeMs: entry.changedAtMs,
    isFile: () => isFile,
    isDirectory: () => !isFile,
    isSymbolicLink: no,
    isFIFO: no,
    isSocket: no,
  };
}
