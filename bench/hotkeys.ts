// Benchmark: the CPU time that HOTKEYS tracking adds to SET and GET at pipeline 16.
import { Scope } from "../test/support/cleanup.ts";
import { ask } from "../test/support/client.ts";
import { fill, type Load, ourTarget, runBenchmark, type Target } from "./load.ts";
import { type Findings, median, type Options, pairedRatio, times } from "./report.ts";

/** The CPU time of the process includes the JIT compiler, so every load runs before any is measured. */
const WARM_UP_ROUNDS = 2;

/** Returns the CPU microseconds per request of each round. */
async function measureBoth(
  target: Target,
  load: Load,
  rounds: number,
): Promise<Record<"off" | "on", number[]>> {
  const off: number[] = [];
  const on: number[] = [];
  for (let round = 0; round < rounds; round++) {
    off.push((await runBenchmark(target, load)).processorUs);
    await ask(target, "HOTKEYS", "START", "METRICS", "2", "CPU", "NET");
    on.push((await runBenchmark(target, load)).processorUs);
    if ((await ask(target, "HOTKEYS", "STOP")) !== "OK") throw new Error("HOTKEYS was not tracking");
  }
  return { off, on };
}

export async function run({ isQuick, rounds }: Options): Promise<Findings> {
  const size = isQuick ? 20_000 : 1_000_000;
  const loads = (["set", "get"] as const).flatMap((command) =>
    [size, 100].map((keys) => ({ command, keys, pipeline: 16, requests: isQuick ? 80_000 : 320_000 })),
  );
  const scope = new Scope();
  try {
    const target = await ourTarget(scope, "bun", "slotmesh");
    await fill(target, size);
    for (const load of loads) await measureBoth(target, load, WARM_UP_ROUNDS);
    const figures: Record<string, number> = {};
    const rows: string[][] = [];
    for (const load of loads) {
      const { off, on } = await measureBoth(target, load, rounds);
      const name = `${load.command.toUpperCase()} on ${load.keys} keys`;
      const ratio = pairedRatio(off, on);
      figures[`${name}: CPU ratio with HOTKEYS`] = ratio;
      rows.push([name, median(off).toFixed(3), median(on).toFixed(3), times(ratio)]);
    }
    const columns = ["CPU us per request", "off", "tracking", "off/tracking"];
    const note = `pipeline 16, both metrics, every command sampled; medians of ${rounds} interleaved runs and of their ratios`;
    return { tables: [{ title: "HOTKEYS", note, columns, rows }], figures };
  } finally {
    await scope.close();
  }
}
