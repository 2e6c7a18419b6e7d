// Finds the processes that have files open for writing, like fuser(1). It needs Linux's /proc, and sees only the
// processes that this user may inspect.
import { lstatSync, readdirSync, readlinkSync, statSync } from "node:fs";
import { basename } from "node:path";
import { isPermitted } from "../runtime.ts";

/** The mode of a link in /proc/PID/fd shows how the file was opened. */
const WRITABLE = 0o200;

/** Returns the ID of one writing process for each path that has one. */
export function findWriters(paths: readonly string[]): ReadonlyMap<string, number> {
  const writers = new Map<string, number>();
  if (paths.length === 0 || process.platform !== "linux" || !isPermitted({ name: "read", path: "/proc" }))
    return writers;
  const names = new Set(paths.map((path) => basename(path)));
  const pathsByIdentity = new Map(paths.map((path) => [unlessGone(() => identityOf(path)), path]));
  for (const processId of namesIn("/proc").filter((name) => /^\d+$/.test(name)))
    for (const link of namesIn(`/proc/${processId}/fd`).map((file) => `/proc/${processId}/fd/${file}`))
      unlessGone(() => {
        // Compare the name first: the status of an unrelated file on a network file system can block.
        if (!names.has(basename(readlinkSync(link))) || (lstatSync(link).mode & WRITABLE) === 0) return;
        const path = pathsByIdentity.get(identityOf(link));
        if (path !== undefined) writers.set(path, Number(processId));
      });
  return writers;
}

function identityOf(path: string): string {
  const { dev, ino } = statSync(path);
  return `${dev} ${ino}`;
}

const namesIn = (folder: string): string[] => unlessGone(() => readdirSync(folder)) ?? [];

/** A process can exit, close a file, or belong to another user. */
function unlessGone<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
