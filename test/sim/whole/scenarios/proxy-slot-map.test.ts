// Tests how the proxy keeps its slot map.
import { expect } from "bun:test";
import { Log } from "../../../../src/io/serving/log.ts";
import { readSettings } from "../../../../src/proxy/config/settings.ts";
import { ClusterShards } from "../../../../src/proxy/upstream/cluster-shards.ts";
import { PORT } from "../connection.ts";
import { cut, scenario, startCluster } from "../steps.ts";

// SCAN lists every slot that counts as moved, one slot at a time, which costs more than scanning its master.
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

// The proxy would close its subscription on the missing master, and lose that master's notifications.
scenario("a proxy ignores a node that does not know all masters yet", async (sim) => {
  const { servers } = await startCluster(sim);
  const [master, other] = servers.filter(({ isMaster }) => isMaster);
  const text = `pool:\n  listen: 127.0.0.1:1\n  cluster: [${master!.host}:${PORT}]\n`;
  const masterCounts = new Set<number>();
  const shards: ClusterShards = new ClusterShards(
    readSettings(text, "proxy.yml")[0]!,
    new Log(undefined, Date.now),
    () => masterCounts.add(shards.shards.length),
  );
  sim.cleanups.push(() => shards.stop());
  await sim.until("the proxy has the slot map", () => shards.isLocated);
  cut(sim, [master!], [other!]);
  const id = String(await master!.call("CLUSTER", "MYID"));
  expect(await other!.call("CLUSTER", "FORGET", id)).toBe("OK");
  for (let i = 0; i < 2 * servers.length; i++) {
    shards.refreshTopology();
    await sim.sleep(150);
  }
  expect([...masterCounts]).toEqual([3]);
});

scenario("a proxy follows a failover at once although a slot is unassigned", async (sim) => {
  const directives = { "cluster-require-full-coverage": "no" };
  const { servers } = await startCluster(sim, { replicas: 1, directives });
  for (const server of servers) expect(await server.call("CLUSTER", "DELSLOTS", 0)).toBe("OK");
  const text = `pool:\n  listen: 127.0.0.1:1\n  cluster: [${servers[0]!.host}:${PORT}]\n`;
  const shards = new ClusterShards(
    readSettings(text, "proxy.yml")[0]!,
    new Log(undefined, Date.now),
    () => {},
  );
  sim.cleanups.push(() => shards.stop());
  await sim.until("the proxy has the slot map", () => shards.isLocated);
  expect(shards.slots.masterOf(0)).toBeUndefined();
  const [master, replica] = servers.slice(-2);
  master!.kill();
  await sim.until("the replica is promoted", () => replica!.isMaster);
  await sim.sleep(50);
  await shards.syncMasters();
  expect(shards.shards.map(({ name }) => name)).toContain(`${replica!.host}:${PORT}`);
});
