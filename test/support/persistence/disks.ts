// Mounts small file systems for tests: a tmpfs or an ext4 image. Mounting requires root.
import { Scope } from "../cleanup.ts";
import { run } from "../process.ts";
import { tempDir } from "../temp.ts";

/** Runs a command. Throws with its output if it fails. */
export async function command(...args: readonly string[]): Promise<void> {
  const { code, output } = await run(args);
  if (code !== 0) throw new Error(`${args.join(" ")}: ${output.trim()}`);
}

export async function makeDisk(image: string, megabytes: number): Promise<void> {
  await command("truncate", "-s", `${megabytes}M`, image);
  await command("mkfs.ext4", "-q", "-F", image);
}

export const mountDisk = (image: string, directory: string): Promise<void> =>
  command("mount", "-o", "loop", image, directory);

/** Mounts a tmpfs and returns the mount point. */
export async function smallDisk(scope: Scope, megabytes = 1): Promise<string> {
  const dir = tempDir(scope);
  await command("mount", "-t", "tmpfs", "-o", `size=${megabytes}m`, "slotmesh-test", dir);
  scope.defer(async () => void (await run(["umount", "-l", dir])));
  return dir;
}

/** Tries a mount and undoes it, for `test.skipIf`. In a container, even root usually cannot mount. */
export async function canMount(mount: (scope: Scope) => Promise<unknown>): Promise<boolean> {
  const scope = new Scope();
  const [{ status }] = await Promise.allSettled([mount(scope)]);
  await scope.close();
  return status === "fulfilled";
}
