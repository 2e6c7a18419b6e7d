// Runs many-clusters.mjs, which starts and stops embedded clusters one after another in a single process.
// Returns each cluster's startup time and the process's resource use, to detect leaks.
import { commandOf, type Runtime } from "../install/runtimes.ts";
import { run } from "../process.ts";
import { repetitions } from "../repetitions.ts";
import { ROOT } from "../servers.ts";

export interface Sample {
  readonly readyMs: number;
  /** Number of open files after the cluster stopped. */
  readonly files: number;
  /** Resident memory after the cluster stopped. */
  readonly bytes: number;
}

const LIMIT_MS = repetitions(120_000, 500_000);

/**
 * Runs `count` clusters under `runtime`. Throws if the process does not exit on its own, which indicates a
 * leaked handle.
 */
export async function manyClusters(runtime: Runtime, count: number): Promise<readonly Sample[]> {
  const command = [...commandOf(runtime, `${ROOT}test/support/embed/many-clusters.mjs`, "gc"), String(count)];
  const { code, output, stdout } = await run(command, {}, LIMIT_MS);
  if (code !== 0) throw new Error(`${command.join(" ")} exited with ${code}:\n${output}`);
  return stdout
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line) as Sample);
}
