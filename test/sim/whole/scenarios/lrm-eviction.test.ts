// The LRM policies evict the least recently modified keys.
import { expect } from "bun:test";
import { scenario, startStandalone } from "../steps.ts";

scenario("under an LRM policy, only writes reset the idle time that eviction compares", async (sim) => {
  const server = await startStandalone(sim, 1, { "maxmemory-policy": "allkeys-lrm" });
  await server.must("MSET", "read", 1, "written", 1);
  await sim.sleep(20_000);
  await server.must("GET", "read");
  await server.must("TOUCH", "read");
  await server.must("INCR", "written");
  expect(await server.must("OBJECT", "IDLETIME", "read")).toBeGreaterThan(15);
  expect(await server.must("OBJECT", "IDLETIME", "written")).toBeLessThan(5);
});
