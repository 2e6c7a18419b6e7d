// Replaces functions of node:fs in this process, to simulate the errors and rules of other operating systems
// and file systems.
import { mock } from "bun:test";
import * as live from "node:fs";

/** The original node:fs functions. They remain usable while node:fs is mocked. */
export const realFs = { ...live };

export type FsCalls = Partial<typeof live>;
type Callback = (error: Error | null) => void;

export const systemError = (code: string): Error => Object.assign(new Error(code), { code });

/** Calls `run` while the node:fs functions in `changed` are replaced. */
export async function withFs(changed: FsCalls, run: () => void | Promise<void>): Promise<void> {
  await mock.module("node:fs", () => ({ ...realFs, ...changed }));
  try {
    await run();
  } finally {
    await mock.module("node:fs", () => realFs);
  }
}

/** Calls `run` while `process.platform` is set to `platform`. */
export async function withPlatform(
  platform: NodeJS.Platform,
  run: () => void | Promise<void>,
): Promise<void> {
  const original = Object.getOwnPropertyDescriptor(process, "platform")!;
  Object.defineProperty(process, "platform", { value: platform, configurable: true });
  try {
    await run();
  } finally {
    Object.defineProperty(process, "platform", original);
  }
}

/** Returns replacement functions that make the fsync of a directory fail with the error `code`. */
export function failingDirectorySync(code: string): FsCalls {
  const isDirectory = (file: number): boolean => realFs.fstatSync(file).isDirectory();
  return {
    fsyncSync: (file) => {
      if (isDirectory(file)) throw systemError(code);
      realFs.fsyncSync(file);
    },
    fsync: ((file: number, done: Callback) => {
      if (isDirectory(file)) queueMicrotask(() => done(systemError(code)));
      else realFs.fsync(file, done);
    }) as typeof live.fsync,
  };
}

/** Returns a replacement for `statfsSync` that reports `type` as the file system's magic number. */
export function fileSystemOfType(type: number): FsCalls {
  return { statfsSync: ((path: string) => ({ ...realFs.statfsSync(path), type })) as typeof live.statfsSync };
}

/**
 * Returns replacements for `fsyncSync` and `fdatasyncSync` that call `synced` with the path of each synced
 * file or directory. Linux only.
 */
export function watchingSyncs(synced: (path: string) => void): FsCalls {
  const sync = (file: number): void => {
    realFs.fsyncSync(file);
    synced(realFs.readlinkSync(`/proc/self/fd/${file}`));
  };
  return { fsyncSync: sync, fdatasyncSync: sync };
}

/** Replacement functions that simulate a system without /proc/sys/kernel/random/boot_id. */
export const WITHOUT_BOOT_ID: FsCalls = {
  readFileSync: ((path: string, encoding: BufferEncoding) => {
    if (path === "/proc/sys/kernel/random/boot_id") throw systemError("ENOENT");
    return realFs.readFileSync(path, encoding);
  }) as typeof live.readFileSync,
};

/**
 * Calls `run` with the file system rules of Windows. Each of these operations fails with EPERM: syncing a
 * directory, renaming over an open file, truncating through a descriptor opened for appending, and reusing
 * the name of a deleted file that is still open.
 */
export function withWindowsFs(run: () => void | Promise<void>): Promise<void> {
  const open = new Map<number, { path: string; readonly isAppending: boolean; isDeleted: boolean }>();
  const handlesOf = (path: live.PathLike) => [...open.values()].filter((handle) => handle.path === path);
  const markDeleted = (path: live.PathLike): void => {
    for (const handle of handlesOf(path)) handle.isDeleted = true;
  };
  const calls: FsCalls = {
    ...failingDirectorySync("EPERM"),
    ...WITHOUT_BOOT_ID,
    openSync: (path, flags, mode) => {
      if (handlesOf(path).some(({ isDeleted }) => isDeleted)) throw systemError("EPERM");
      const file = realFs.openSync(path, flags, mode);
      open.set(file, { path: String(path), isAppending: String(flags).startsWith("a"), isDeleted: false });
      return file;
    },
    closeSync: (file) => {
      open.delete(file);
      realFs.closeSync(file);
    },
    close: ((file: number, done: Callback) => {
      setImmediate(() => {
        calls.closeSync!(file);
        done(null);
      });
    }) as typeof live.close,
    renameSync: (from, to) => {
      if (handlesOf(to).length > 0) throw systemError("EPERM");
      realFs.renameSync(from, to);
      for (const handle of handlesOf(from)) handle.path = String(to);
    },
    rmSync: (path, options) => {
      realFs.rmSync(path, options);
      markDeleted(path);
    },
    ftruncateSync: (file, length) => {
      if (open.get(file)?.isAppending === true) throw systemError("EPERM");
      realFs.ftruncateSync(file, length);
    },
  };
  return withPlatform("win32", () => withFs(calls, run));
}
