// A rewrite switches the AOF to a new increment and syncs the previous increment in the background. If the new
// increment reached the disk first, a power failure would leave a gap in the log or a file that cannot load.
import { expect, test } from "bun:test";
import { pickSeeds } from "../../../support/random.ts";
import { simulate } from "../../io/simulation.ts";
import { FSYNC_MS } from "../server.ts";
import { start, startStandalone } from "../steps.ts";

const DIRECTIVES = { appendonly: "yes", appendfsync: "everysec", "rdb-key-save-delay": 100_000_000 };
const ELEMENTS = Array.from({ length: 40 }, (_, i) => String(i).padEnd(1000));

// `everysec` delays a write for at most 2000 ms.
test.each([
  [50, 10],
  [5000, 2500],
])("everysec: with an fsync of %d ms, a power loss %d ms into a rewrite leaves no gap", (fsyncMs, waitMs) => {
  for (const seed of pickSeeds(10))
    simulate(seed, async (sim) => {
      const server = await startStandalone(sim, 1, DIRECTIVES);
      const client = server.connect();
      for (const element of ELEMENTS.slice(0, 20)) await client.must("RPUSH", "list", element);
      server.volume.fsyncMs = fsyncMs;
      expect(await client.call("BGREWRITEAOF")).toContain("rewriting started");
      for (const element of ELEMENTS.slice(20)) await client.must("RPUSH", "list", element);
      await sim.sleep(waitMs);
      server.losePower();
      server.volume.fsyncMs = FSYNC_MS;
      await start(sim, server);
      const loaded = (await server.must("LRANGE", "list", 0, -1)) as string[];
      expect(loaded).toEqual(ELEMENTS.slice(0, loaded.length));
    });
});
