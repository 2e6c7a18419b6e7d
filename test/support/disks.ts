// Creates ext4 disk images and loop-mounts them for tests. Mounting requires root.
import { run } from "./process.ts";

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
