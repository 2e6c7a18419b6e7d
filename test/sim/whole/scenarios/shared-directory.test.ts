// Cluster nodes that share a directory.
import { expect, test } from "bun:test";
import { pickSeeds } from "../../../support/random.ts";
import { simulate } from "../../io/simulation.ts";
import { Server } from "../server.ts";
import { start } from "../steps.ts";

test("a node keeps its AOF if another node starts first after a power failure", () => {
  for (const seed of pickSeeds(8))
    simulate(seed, async (sim) => {
      const directives = { appendonly: "yes", appendfsync: "always" };
      const first = await start(sim, new Server(sim, 1, directives));
      await first.must("SET", "key", "value");
      first.losePower();
      const second = await start(sim, new Server(sim, 1, { ...directives, "cluster-config-file": "2.conf" }));
      expect(await second.must("DBSIZE")).toBe(0);
      second.kill();
      expect(await (await start(sim, first)).must("DBSIZE")).toBe(1);
    });
});
