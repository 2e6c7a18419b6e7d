// Benchmark: CPU time to load large RDB files of different shapes, compared with the best installed peer.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "../../test/support/ports.ts";
import type { Flags } from "../../test/support/servers.ts";
import { tempDir } from "../../test/support/temp.ts";
import { processorMs, withScope } from "../load.ts";
import { installedProducts, type Product, startProduct } from "../peers/products.ts";
import { type Findings, inTurns, median, type Options, pairedRatio, selectRows, times } from "../report.ts";
import { startLoading } from "./rdb.ts";
import { fileOfShape, type Shape, SHAPES } from "./rdb-shapes.ts";

const TIMEOUT_MS = 600_000;
/** The default of `--keys` gives files of 200 MB. */
const FILE_BYTES_PER_KEY = 200;

/** Returns the CPU seconds from the start of the process until the RDB file or the AOF in `dir` is loaded. */
export function loadSeconds({ command }: Product, dir: string, flags: Flags = {}): Promise<number> {
  return withScope(async (scope) => {
    const child = startLoading(scope, command, { dir, port: await freePort(), ...flags });
    await child.waitForOutput(/DB loaded from (disk|append only file)/, TIMEOUT_MS);
    const seconds = processorMs(child.pid) / 1000;
    await child.stop("SIGKILL");
    return seconds;
  });
}

/** Returns each product's samples. The last product, the newest peer, writes the values. */
function measure(shape: Shape, products: readonly Product[], options: Options): Promise<number[][]> {
  return withScope(async (scope) => {
    const dir = tempDir(scope);
    const writer = await (await startProduct(scope, products.at(-1)!)).connect();
    writeFileSync(join(dir, "dump.rdb"), await fileOfShape(writer, shape, options.keys * FILE_BYTES_PER_KEY));
    return inTurns(products, options.rounds, (product) => loadSeconds(product, dir));
  });
}

export async function run(options: Options): Promise<Findings> {
  const installed = installedProducts();
  // redis-server 7.0 cannot read what newer peers write, so it takes part only if it is the only peer.
  const products = installed.filter(({ name }) => installed.length === 2 || !name.startsWith("redis-server"));
  const figures: Record<string, number> = {};
  const rows: string[][] = [];
  for (const shape of selectRows(SHAPES, options)) {
    const samples = await measure(shape, products, options);
    const best = samples.slice(1).toSorted((a, b) => median(a) - median(b))[0]!;
    const ratio = pairedRatio(best, samples[0]!);
    figures[`${shape.name}: slotmesh, s`] = median(samples[0]!);
    figures[`${shape.name}: ratio`] = ratio;
    rows.push([shape.name, ...samples.map((seconds) => median(seconds).toFixed(2)), times(ratio)]);
  }
  const table = {
    title: "CPU seconds to load dump.rdb",
    note: `files of ${(options.keys * FILE_BYTES_PER_KEY) / 1e6} MB, compressed, with a checksum; includes the start of the process; ratio: the best peer divided by slotmesh`,
    columns: ["file", ...products.map(({ name }) => name), "ratio"],
    rows,
  };
  return { tables: rows.length === 0 ? [] : [table], figures };
}
