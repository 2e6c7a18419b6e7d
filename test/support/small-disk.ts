// Mounts a small tmpfs, for tests of a full disk.
import { run } from "./process.ts";
import type { Scope } from "./cleanup.ts";
import { tempDir } from "./temp.ts";

/** Returns the mount point. Logs a message and returns undefined if mounting fails. */
export async function smallDisk(scope: Scope, megabytes: number): Promise<string | undefined> {
  const dir = tempDir(scope);
  const mounted = await run(["mount", "-t", "tmpfs", "-o", `size=${megabytes}m`, "slotmesh-test", dir]);
  if (mounted.code !== 0) {
    console.log(`skipped: cannot mount a tmpfs: ${mounted.output.trim()}`);
    return undefined;
  }
  scope.defer(async () => void (await run(["umount", "-l", dir])));
  return dir;
}
