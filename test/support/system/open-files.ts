// Counts the files that this process has open, using /proc. Linux only.
import { readdirSync, readlinkSync } from "node:fs";

/** Returns the number of open file descriptors for files under `directory`, including deleted files. */
export function filesOpenIn(directory: string): number {
  const targets = readdirSync("/proc/self/fd").map((file) => {
    try {
      return readlinkSync(`/proc/self/fd/${file}`);
    } catch {
      return ""; // the descriptor was closed after it was listed
    }
  });
  return targets.filter((target) => target.startsWith(`${directory}/`)).length;
}
