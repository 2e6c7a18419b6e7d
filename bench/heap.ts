// Benchmark: checks whether the JavaScript heap grows with the number of requests. It samples the heap during
// ten million SET and GET requests.
import { setAndGet } from "./groups/rows.ts";
import { fill, infoField, ourTarget, withScope } from "./load.ts";
import { runRedisBenchmark } from "./peers/redis-benchmark.ts";
import type { Findings, Options } from "./report.ts";

const STEPS = 20;
/** Interval for polling the request counter while the load runs. */
const POLL_MS = 20;

interface Sample {
  readonly requests: number;
  /** Live bytes after the last garbage collection. */
  readonly used: number;
  /** Total size of the heap's blocks in bytes, including garbage that has not been collected yet. */
  readonly total: number;
}

export function run({ isQuick }: Options): Promise<Findings> {
  const keys = isQuick ? 20_000 : 1_000_000;
  const requests = isQuick ? 500_000 : 5_000_000;
  return withScope(async (scope) => {
    const { port } = await ourTarget(scope);
    await fill({ port }, keys);
    const samples: Sample[] = [];
    // Each run keeps the same 50 connections open, so any growth comes from requests and not from connections.
    for (const row of setAndGet(keys, { 16: requests })) {
      const running = runRedisBenchmark({ ...row, port, clients: 50 }, requests, row.command);
      samples.push(...(await sampleWhile(port, running, (requests * 2) / STEPS)));
    }
    return present(samples);
  });
}

/** Takes a sample every `every` requests until the load finishes. */
async function sampleWhile(port: number, running: Promise<unknown>, every: number): Promise<Sample[]> {
  const samples: Sample[] = [];
  const load = { isRunning: true };
  const done = running.finally(() => (load.isRunning = false));
  let next = 0;
  while (load.isRunning) {
    const requests = await infoField(port, "stats", "total_commands_processed");
    if (requests >= next) {
      const used = await infoField(port, "memory", "js_heap_used");
      const total = await infoField(port, "memory", "js_heap_total");
      samples.push({ requests, used, total });
      next = requests + every;
    }
    await Bun.sleep(POLL_MS);
  }
  await done;
  return samples;
}

/**
 * Builds the report. The growth figure ignores the first quarter of the samples, which includes JIT warm-up.
 */
function present(samples: readonly Sample[]): Findings {
  const settled = samples.slice(samples.length >> 2);
  const half = settled.length >> 1;
  const mean = (some: readonly Sample[], of: "requests" | "total" | "used"): number =>
    some.reduce((sum, sample) => sum + sample[of], 0) / some.length;
  const [early, late] = [settled.slice(0, half), settled.slice(half)];
  const apart = mean(late, "requests") - mean(early, "requests");
  const growth = (mean(late, "used") - mean(early, "used")) / apart;
  const mib = (bytes: number): string => (bytes / 2 ** 20).toFixed(2);
  return {
    tables: [
      {
        title: "JavaScript heap",
        note: `INFO memory during redis-benchmark -c 50 -P 16; after the first quarter, the live heap grows by ${growth.toFixed(4)} bytes per request`,
        columns: ["requests served", "live MiB", "total MiB"],
        rows: samples.map(({ requests, used, total }) => [
          requests.toLocaleString("en"),
          mib(used),
          mib(total),
        ]),
      },
    ],
    figures: {
      "heap growth, bytes per request": growth,
      "heap blocks at most, bytes": Math.max(...samples.map(({ total }) => total)),
    },
  };
}
