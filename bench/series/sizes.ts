// The memory of a series, per sample.
import { feed } from "../feed.ts";
import { withScope } from "../load.ts";
import { deploy } from "../peers/index.ts";
import { SLOTMESH, withoutWarmUp } from "../peers/products.ts";
import { singleNode } from "../peers/topologies.ts";
import type { Findings } from "../report.ts";
import { additionOf, counter, decimalGauge, wholeGauge } from "./samples.ts";

const KEY = "series";
const SHAPES = [
  { name: "gauge, 0 to 100, changes by -1, 0 or 1", values: wholeGauge, count: 100_000 },
  { name: "gauge, 15.0 to 25.0, changes by -0.1, 0 or 0.1", values: decimalGauge, count: 100_000 },
  { name: "counter, grows by 0 to 99", values: counter, count: 100_000 },
  { name: "the first gauge, ten samples", values: wholeGauge, count: 10 },
];

export function measureSizes(): Promise<Findings> {
  return withScope(async (scope) => {
    const { port, admins } = await deploy(scope, singleNode, withoutWarmUp(SLOTMESH));
    const rows: (string | number)[][] = [];
    const figures: Record<string, number> = {};
    for (const { name, values, count } of SHAPES) {
      await feed(port, [["DEL", KEY], ["TS.CREATE", KEY], additionOf(KEY, values(count))]);
      const bytes = Number(await admins[0]!.must("MEMORY", "USAGE", KEY));
      rows.push([name, count, bytes, (bytes / count).toFixed(2)]);
      figures[`${name}: bytes per sample`] = bytes / count;
    }
    const table = {
      title: "memory of a series, bytes",
      note: "one sample per second, no labels; MEMORY USAGE, which includes the key; the target is 2.5 per sample of a long series",
      columns: ["values", "samples", "series", "per sample"],
      rows,
    };
    return { tables: [table], figures };
  });
}
