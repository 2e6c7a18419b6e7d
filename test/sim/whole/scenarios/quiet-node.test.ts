// An idle node runs its cron once per second, which must not delay expiry or an fsync.
import { expect } from "bun:test";
import { scenario, startStandalone } from "../steps.ts";

scenario("an idle node deletes each key within a cron period of its expiry", async (sim) => {
  const server = await startStandalone(sim, 1);
  const { cron, changes } = server.node!.layers.writes;
  await server.must("SET", "later", 1, "EX", 3600);
  for (const [i, ttlMs] of [10_000, 10_250, 10_500, 10_750].entries()) {
    await server.must("SET", "k", 1, "PX", ttlMs);
    await sim.sleep(5000);
    expect(cron.isIdle).toBe(true);
    await sim.sleep(ttlMs - 5000 + 120);
    expect(changes.expiredKeys).toBe(i + 1);
  }
});

scenario("everysec: a node becomes idle, and then still syncs a write at once", async (sim) => {
  const server = await startStandalone(sim, 1, { appendonly: "yes", appendfsync: "everysec" });
  const { writes, persistence } = server.node!.layers;
  for (const quietMs of [5000, 5250, 5500, 5750]) {
    await sim.sleep(quietMs);
    expect(writes.cron.isIdle).toBe(true);
    const { syncedTo } = persistence.aof.writer;
    await server.must("INCR", "k");
    await sim.sleep(200);
    expect(persistence.aof.writer.syncedTo).toBeGreaterThan(syncedTo);
  }
});
