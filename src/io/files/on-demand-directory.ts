// Temporary directories that exist only once a node creates a file in them. A test runner may kill its workers, and
// a server that is never stopped would then leave its directory behind.
import { constants } from "node:fs";
import { dirname } from "node:path";
import { attempt } from "../disk.ts";
import { type FileSystem, fs, replaceFileSystem } from "./file-system.ts";

const removed = new Set<string>();

const isCreating = (flags: string | number): boolean =>
  typeof flags === "string" ? !flags.startsWith("r") : (flags & constants.O_CREAT) !== 0;

/** Removes a directory with its files. Creating a file in it creates the directory again. Throws DiskError. */
export function removeUntilUsed(dir: string): void {
  attempt(dir, () => fs.rmSync(dir, { recursive: true, force: true }));
  if (removed.size === 0) replaceFileSystem(withOnDemandDirectories(fs));
  removed.add(dir);
}

function withOnDemandDirectories(base: FileSystem): FileSystem {
  const openSync: FileSystem["openSync"] = (path, flags, mode) => {
    const dir = dirname(path);
    if (isCreating(flags) && removed.has(dir)) base.mkdirSync(dir, { recursive: true, mode: 0o700 });
    return base.openSync(path, flags, mode);
  };
  return Object.create(base, { openSync: { value: openSync } }) as FileSystem;
}
