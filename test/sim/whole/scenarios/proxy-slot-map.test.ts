// Tests the times at which the proxy records slots as moved. Its SCAN lists every slot that counts as moved,
// one slot at a time, which costs more than scanning the slot's master.
import { expect } from "bun:test";
import { Log } from "../../../../src/io/serving/log.ts";
import { readSettings } from "../../../../src/proxy/config/settings.ts";
import { ClusterShards } from "../../../../src/proxy/shards/cluster-shards.ts";
import { PORT } from "../connection.ts";
import { scenario, startCluster } from "../steps.ts";

scenario("a proxy records the same time for all slots of one slot map", async (sim) => {
  const { servers } = await startCluster(sim);
  const text = `pool:\n  listen: 127.0.0.1:1\n  cluster: [${servers[0]!.host}:${PORT}]\n`;
  const shards = new ClusterShards(
    readSettings(text, "proxy.yml")[0]!,
    new Log(undefined, Date.now),
    () => {},
  );
  sim.cleanups.push(() => shards.stop());
  await sim.until("the proxy has the slot map", () => shards.isLocated);
  const times = new Set(shards.slots.movedAtMs);
  expect(times.size).toBe(1);
  expect(times).not.toContain(0);
});
