// Benchmark: startup time, open files and idle CPU usage of many nodes in one process, on real sockets. Each
// cluster runs in a new process, like the first cluster of a test run. Under Bun, setting
// BUN_JSC_maxNumWasmFastMemories=400 avoids a garbage collection per node, a fifth of the startup time.
import { readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";
import type { Scope } from "../../test/support/cleanup.ts";
import { spawn } from "../../test/support/process.ts";
import { processorMs, withScope } from "../load.ts";
import { type Findings, median, type Options } from "../report.ts";

const SIZES = [60, 100];
const HOST = fileURLToPath(new URL("crowd-host.ts", import.meta.url));
const TIMEOUT_MS = 60_000;
/**
 * Length of each of the two CPU measurements. The first measurement includes the initial gossip and JIT
 * compilation.
 */
const PERIOD_MS = 60_000;

const COLUMNS = ["ready, ms", "open files", "% of a core at first", "% of a core at rest"] as const;

/** Starts a cluster of `size` nodes and returns one figure for each of `COLUMNS`. */
async function measure(scope: Scope, size: number, periodMs: number): Promise<readonly number[]> {
  const host = spawn(scope, [process.execPath, HOST, String(size / 2)]);
  const ready = /ready in (\d+) ms/;
  await host.waitForOutput(ready, TIMEOUT_MS);
  const files = readdirSync(`/proc/${host.pid}/fd`).length;
  const percentOfCore = async (): Promise<number> => {
    const beforeMs = processorMs(host.pid);
    await Bun.sleep(periodMs);
    return (100 * (processorMs(host.pid) - beforeMs)) / periodMs;
  };
  return [Number(ready.exec(host.output)![1]), files, await percentOfCore(), await percentOfCore()];
}

export async function run({ isQuick, rounds }: Options): Promise<Findings> {
  const periodMs = isQuick ? PERIOD_MS / 20 : PERIOD_MS;
  const figures: Record<string, number> = {};
  const rows: string[][] = [];
  for (const size of isQuick ? SIZES.slice(0, 1) : SIZES) {
    const runs: (readonly number[])[] = [];
    for (let round = 0; round < rounds; round++)
      runs.push(await withScope((scope) => measure(scope, size, periodMs)));
    const medians = COLUMNS.map((_, i) => median(runs.map((each) => each[i]!)));
    for (const [i, column] of COLUMNS.entries()) figures[`crowd.${size}: ${column}`] = medians[i]!;
    rows.push([String(size), ...medians.map((value) => value.toFixed(value < 100 ? 1 : 0))]);
  }
  const note = `half masters and half replicas, medians of ${rounds} processes; CPU usage in the first ${periodMs / 1000} s and in the next period of the same length`;
  return {
    tables: [{ title: "many nodes in one process", note, columns: ["nodes", ...COLUMNS], rows }],
    figures,
  };
}
