// Measures what the warm-up costs an empty server, by starting one with it and one without it.
import { processorMs, steadyBytes, withScope } from "../load.ts";
import { OURS, SLOTMESH, startCold, untilWarm } from "../peers/products.ts";
import { type Options, selectRows } from "../report.ts";
import type { Results } from "./samples.ts";

const SETTINGS = ["yes", "no"].map((value) => ({ name: `start with warm-up ${value}`, value }));

export async function measureWarmUpCost(results: Results, options: Options): Promise<void> {
  for (let round = 0; round < options.rounds; round++)
    for (const { name, value } of selectRows(SETTINGS, options))
      await withScope(async (scope) => {
        const startedAtMs = performance.now();
        const server = await startCold(scope, SLOTMESH, { "warm-up": value });
        results.add(`${name}: ms until the first reply`, OURS, performance.now() - startedAtMs);
        await untilWarm(server);
        if (value === "yes") results.add(`${name}: ms until warm`, OURS, performance.now() - startedAtMs);
        results.add(`${name}: resident MiB`, OURS, (await steadyBytes(server.child.pid)) / 2 ** 20);
        results.add(`${name}: CPU ms`, OURS, processorMs(server.child.pid));
      });
}
