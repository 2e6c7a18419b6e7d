// Set-up commands for simulated machines.
import { writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { run } from "../process.ts";

/** Runs a command, and throws with its output if it fails. */
export async function mustRun(command: readonly string[]): Promise<string> {
  const { code, output, stdout } = await run(command);
  if (code !== 0) throw new Error(`${command.join(" ")} exited with ${code}:\n${output}`);
  return stdout;
}

/**
 * Hides the file at `path` behind a new file in `directory`, in one mount namespace.
 * @param enter command prefix that enters the namespace; empty for the namespace of this process
 */
export async function overlayFile(
  enter: readonly string[],
  directory: string,
  path: string,
  text: string,
): Promise<void> {
  const file = join(directory, basename(path));
  writeFileSync(file, text);
  await mustRun([...enter, "mount", "--bind", file, path]);
}
