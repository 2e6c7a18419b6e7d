// Tests which servers the proxy takes for its cluster. The key "c" belongs to the second shard.
import { expect } from "bun:test";
import { slotOf } from "../../../support/load/slots.ts";
import type { Simulation } from "../../io/simulation.ts";
import { SLOT_COUNT } from "../cluster.ts";
import { PORT } from "../connection.ts";
import { ProxyServer } from "../proxy.ts";
import { type Directives, Server } from "../server.ts";
import {
  addServer,
  cut,
  migrateSlot,
  scenario,
  start,
  startCluster,
  untilPromoted,
  untilState,
} from "../steps.ts";

function replace(
  sim: Simulation,
  server: Server,
  number: number,
  directives: Directives = {},
): Promise<Server> {
  server.kill();
  sim.network.addresses.set(`127.0.1.${number}`, server.host);
  return start(sim, new Server(sim, number, directives));
}

for (const isEnabled of ["yes", "no"])
  scenario(
    `a proxy does not use an empty server with cluster-enabled ${isEnabled} before the failover`,
    async (sim) => {
      const directives = { "cluster-node-timeout": 8000, "cluster-fast-fail": "no" };
      const cluster = await startCluster(sim, { replicas: 1, directives });
      const proxy = await ProxyServer.start(sim, cluster.servers);
      const [client, subscriber] = [await proxy.connect(), await proxy.connect()];
      await client.must("SET", "c", "ours");
      await subscriber.must("SUBSCRIBE", "c");
      await cluster.untilHealthy();
      const [master, replica] = cluster.shards[1]!;
      const foreign = await replace(sim, master!, 100, { "cluster-enabled": isEnabled });
      for (let i = 0; i < 6; i++) {
        await sim.sleep(1000);
        // Once the bus has flagged the master `noaddr`, the slot map has port 0.
        expect(String(await client.call("SET", "c", "lost"))).toMatch(
          /not a member of the cluster|:0: Connection refused/,
        );
        expect(await foreign.call("PUBSUB", "CHANNELS")).toEqual([]);
      }
      await untilPromoted(sim, replica!);
      await sim.sleep(6000); // an idle proxy refreshes its map every 5 seconds
      expect(await client.call("GET", "c")).toBe("ours");
      expect(sim.lines.join("\n")).toContain(`cannot use shard ${master!.host}:${PORT}: the server at`);
    },
  );

for (const [count, waitMs] of [
  [3, 0],
  [2, 11_000],
] as const)
  scenario(`a proxy adopts a cluster that is rebuilt at ${count} of 3 addresses`, async (sim) => {
    const { servers } = await startCluster(sim);
    const proxy = await ProxyServer.start(sim, servers);
    const client = await proxy.connect();
    proxy.process.isPaused = true;
    if (count === 2) servers[2]!.kill();
    const rebuilt = await Promise.all(servers.slice(0, count).map((old, i) => replace(sim, old, 100 + i)));
    await rebuilt[0]!.must("CLUSTER", "ADDSLOTSRANGE", count - 1, SLOT_COUNT - 1);
    for (const [slot, server] of rebuilt.slice(1).entries()) {
      await server.must("CLUSTER", "ADDSLOTS", slot);
      await server.must("CLUSTER", "MEET", servers[0]!.host, PORT);
    }
    await untilState(sim, rebuilt, "ok");
    proxy.process.isPaused = false;
    await sim.sleep(waitMs);
    expect(await client.call("SET", "c", "new")).toBe("OK");
  });

scenario("a proxy follows a slot to a new member and back", async (sim) => {
  const cluster = await startCluster(sim);
  const client = await (await ProxyServer.start(sim, cluster.servers)).connect();
  const [owner, added] = [cluster.servers[1]!, await addServer(cluster)];
  await migrateSlot(sim, owner, added, slotOf("c"));
  expect(await client.call("INCR", "c")).toBe(1);
  await sim.sleep(500);
  await migrateSlot(sim, added, owner, slotOf("c"));
  expect(await client.call("INCR", "c")).toBe(2);
});

scenario("a proxy does not return to a former master that is cut off from the bus", async (sim) => {
  const cluster = await startCluster(sim, { replicas: 1 });
  const client = await (await ProxyServer.start(sim, cluster.servers)).connect();
  const [master, replica] = cluster.shards[1]!;
  const others = cluster.servers.filter((server) => server !== master);
  cut(sim, [master!], others);
  cut(sim, others, [master!]);
  await untilPromoted(sim, replica!);
  await sim.sleep(11_000);
  for (let count = 1; count <= 20; count++) {
    expect(await client.call("INCR", "c")).toBe(count);
    await sim.sleep(2000);
  }
});

scenario("a proxy keeps to its cluster while only one of many members is reachable", async (sim) => {
  const cluster = await startCluster(sim, { replicas: 2, directives: { "cluster-node-timeout": 60_000 } });
  const master = cluster.shards[1]![0]!;
  const proxy = await ProxyServer.start(sim, cluster.servers, { timeout: 2000 });
  const client = await proxy.connect();
  const others = cluster.servers.filter((server) => server !== master);
  proxy.cutOff(others.slice(1));
  const replaced = replace(sim, master, 100);
  // The members must not notice the replacement, so that the address stays in the slot map.
  for (const { host } of others) sim.network.route(host, "127.0.1.100").cut();
  await replaced;
  for (let i = 0; i < 60; i++) {
    await sim.sleep(500);
    expect(String(await client.call("SET", "c", "lost"))).toContain("not a member of the cluster");
  }
});
