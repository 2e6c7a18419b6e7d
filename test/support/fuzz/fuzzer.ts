// The common interface of the fuzzers, and `runFuzzer`, which tests call to run a fuzzer. A fuzzer runs in a
// child process (main.ts), so that a case that hangs can be killed and memory leaks can be measured.
import { fileURLToPath } from "node:url";
import type { InProcess } from "../engine/inprocess.ts";
import { run } from "../process.ts";
import { pickSeed } from "../random.ts";

export interface Fuzzer {
  /** Runs one case. Returns true if the mutated input was accepted. Throws if a check fails. */
  run(index: number): boolean;
  /** Deletes all keys and returns the number of bytes still in use. */
  end(): number;
}

/** Frees all deleted values that are waiting for lazy freeing. */
export function drainLazyFree({ memory }: Pick<InProcess, "memory">): void {
  while (memory.wasm.releaseWaiting(1e6) !== 0);
}

export function usedWhenEmpty(executor: Pick<InProcess, "memory" | "keys">): number {
  executor.keys.databases.flushAll();
  drainLazyFree(executor);
  return executor.memory.usedBytes;
}

const PROGRAM = fileURLToPath(new URL("main.ts", import.meta.url));
/** The timeout is LONGEST_MS plus CASE_MS per case. A case normally takes a millisecond or two. */
const LONGEST_MS = 60_000;
const CASE_MS = 40;

/**
 * Runs `count` cases of a fuzzer and returns how many inputs were accepted. A failure reports the seed and
 * the case.
 */
export async function runFuzzer(
  name: "restore" | "file" | "damage" | "aof",
  count: number,
  seed = pickSeed(),
): Promise<number> {
  const command = [process.execPath, PROGRAM, name, String(seed), "0", String(count)];
  const { code, output } = await run(command, {}, LONGEST_MS + count * CASE_MS);
  const accepted = /^(\d+) of \d+ accepted/m.exec(output)?.[1];
  if (code !== 0 || accepted === undefined)
    throw new Error(
      `the fuzzer exited with ${code}; repeat with SLOTMESH_SEED=${seed}:\n${output.slice(-3000)}`,
    );
  return Number(accepted);
}
