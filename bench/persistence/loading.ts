// Benchmark: CPU time to load RDB files of equally many elements, in values of different types and sizes.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileOf, SCALED_VALUES } from "../../test/support/rdb/scaled-values.ts";
import { freePort } from "../../test/support/ports.ts";
import { spawn } from "../../test/support/process.ts";
import { hasPeer, peerProgram } from "../../test/support/peers.ts";
import { MAIN } from "../../test/support/servers.ts";
import { tempDir } from "../../test/support/temp.ts";
import { processorMs, withScope } from "../load.ts";
import { type Findings, median, type Options, selectRows } from "../report.ts";

const TIMEOUT_MS = 600_000;
const THRESHOLDS = ["hash-max-listpack", "set-max-intset", "set-max-listpack", "zset-max-listpack"];
/** Both sides of the threshold, ten times its size, and a raised threshold. */
const SIZES = [
  [500, 512],
  [600, 512],
  [5000, 512],
  [5000, 5120],
] as const;
const TYPES = ["hash", "hash with distinct expiry times", "set", "set of integers", "sorted set", "list"];

const SHAPES = TYPES.flatMap((type) =>
  SIZES.map(([count, threshold]) => ({
    name: `${type}: ${count}, threshold ${threshold}`,
    type,
    count,
    threshold,
  })),
);

/** Returns the CPU seconds from the start of the process until the file is loaded. */
function loadSeconds(command: readonly string[], file: Uint8Array, threshold: number): Promise<number> {
  return withScope(async (scope) => {
    const dir = tempDir(scope);
    writeFileSync(join(dir, "dump.rdb"), file);
    const limits = THRESHOLDS.flatMap((name) => [`--${name}-entries`, String(threshold)]);
    const flags = ["--port", String(await freePort()), "--dir", dir, "--save", "", "--cluster-enabled", "no"];
    const child = spawn(scope, [...command, ...flags, ...limits]);
    await child.waitForOutput(/DB loaded from disk/, TIMEOUT_MS);
    return processorMs(child.pid) / 1000;
  });
}

export async function run(options: Options): Promise<Findings> {
  const servers = new Map([["slotmesh", [process.execPath, MAIN, "server"]]]);
  if (hasPeer("redis")) servers.set("Redis 8.8", [peerProgram("redis", "server")]);
  const figures: Record<string, number> = {};
  const rows: string[][] = [];
  for (const { name, type, count, threshold } of selectRows(SHAPES, options)) {
    const file = fileOf(SCALED_VALUES[type]!(count)[0]!, Math.ceil(options.keys / count));
    const row = [name];
    for (const [server, command] of servers) {
      const samples: number[] = [];
      for (let round = 0; round < options.rounds; round++)
        samples.push(await loadSeconds(command, file, threshold));
      figures[`${name}: ${server}, s`] = median(samples);
      row.push(median(samples).toFixed(2));
    }
    rows.push(row);
  }
  const note = `${options.keys} elements per file, stored one by one; includes the start of the process`;
  const table = {
    title: "CPU seconds to load dump.rdb",
    note,
    columns: ["elements per key", ...servers.keys()],
    rows,
  };
  return { tables: rows.length === 0 ? [] : [table], figures };
}
