// Temporary directories that exist only once a node creates a file in them, and appear empty until then. A test may
// have no writable disk. A test runner may also kill its workers, which would leave the directories behind.
import { constants } from "node:fs";
import { tmpdir } from "node:os";
import { absolute, attempt, removeAtExit } from "../disk.ts";
import { printWarning } from "../process.ts";
import { randomHex } from "../random.ts";
import { reasonOf } from "../reason.ts";
import { isPermitted } from "../runtime.ts";
import { type FileSystem, fs, replaceFileSystem } from "./file-system.ts";

interface Directory {
  /** The user ID that the directory got when it was created. Some file systems report a fixed owner. */
  owner?: number;
  /** The text of nodes.conf. Every start writes that file, but must not create the directory. */
  nodesConf?: string;
}

const directories = new Map<string, Directory>();
let lastWarning = "";

/** Returns the absolute path of a new on-demand directory, without accessing the disk. */
export function reserveTemporaryDirectory(): string {
  if (directories.size === 0) replaceFileSystem(withOnDemandDirectories(fs));
  const dir = absolute(`slotmesh-${process.pid}-${randomHex(8)}`, tmpdir());
  directories.set(dir, {});
  return dir;
}

export const findOnDemandDirectory = (dir: string): Directory | undefined => directories.get(dir);

/** Removes a directory with its files. Creating a file in it creates the directory again. Throws DiskError. */
export function removeUntilUsed(dir: string): void {
  attempt(dir, () => fs.rmSync(dir, { recursive: true, force: true }));
  delete directories.get(dir)?.nodesConf;
}

const isCreating = (flags: string | number): boolean =>
  typeof flags === "string" ? !flags.startsWith("r") : (flags & constants.O_CREAT) !== 0;

function throwMissing(): never {
  throw Object.assign(new Error("ENOENT"), { code: "ENOENT" });
}

function withOnDemandDirectories(base: FileSystem): FileSystem {
  /** False for a symbolic link or another user's directory, so that `create` fails instead of using it. */
  const isPresent = (dir: string): boolean => {
    try {
      const stats = isPermitted({ name: "read", path: dir }) && base.lstatSync(dir);
      return (
        stats &&
        stats.isDirectory() &&
        stats.uid === (directories.get(dir)!.owner ?? process.geteuid?.() ?? 0)
      );
    } catch {
      return false;
    }
  };
  const create = (dir: string): FileSystem => {
    try {
      base.mkdirSync(dir, { mode: 0o700 });
      removeAtExit(dir);
      directories.get(dir)!.owner = base.lstatSync(dir).uid;
      return base;
    } catch (cause) {
      const message = `cannot create the temporary directory ${dir}: ${reasonOf(cause)}`;
      // SAVE replies with a bare ERR, and the server has no log file.
      if (message !== lastWarning) printWarning(`the server cannot save: ${(lastWarning = message)}`);
      throw new Error(message, { cause });
    }
  };
  const stat = (dir: string, path: string, options?: { throwIfNoEntry: false }): unknown => {
    if (path === dir) return { isDirectory: () => true, isFile: () => false, isFIFO: () => false };
    return options === undefined ? throwMissing() : undefined;
  };
  const whileAbsent: {
    [Name in keyof FileSystem]?: (dir: string, path: string, ...rest: never[]) => unknown;
  } = {
    statSync: stat,
    lstatSync: stat,
    accessSync: (dir, path) => stat(dir, path),
    realpathSync: (dir, path) => stat(dir, path) && path,
    readdirSync: (dir, path) => stat(dir, path) && [],
    rmSync: () => {},
    mkdirSync: (dir, path, options) => path === dir || create(dir).mkdirSync(path, options),
    openSync: (dir, path, flags, mode) =>
      isCreating(flags) ? create(dir).openSync(path, flags, mode) : throwMissing(),
  };
  const overlay = Object.create(base) as FileSystem;
  for (const [name, substitute] of Object.entries(whileAbsent)) {
    const value = (path: string, ...rest: never[]): unknown => {
      const dir = [...directories.keys()].find((each) => path.startsWith(each));
      if (dir !== undefined && !isPresent(dir)) return substitute(dir, path, ...rest);
      return Reflect.apply(Reflect.get(base, name), base, [path, ...rest]);
    };
    Object.defineProperty(overlay, name, { value });
  }
  return overlay;
}
