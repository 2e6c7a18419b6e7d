// The counts that PUBLISH and WAIT return on a pinned database that changes its owner.
import { expect } from "bun:test";
import { pinnedSlotOf } from "../../../../src/engine/pinned-slots.ts";
import { ProxyServer } from "../proxy.ts";
import { cut, migrateSlot, scenario, untilPromoted } from "../steps.ts";
import { run } from "./support/pinned.ts";
import { SLOT, startBoth } from "./support/proxied.ts";

scenario("PUBLISH counts the subscriber of a slower proxy throughout a move", async (sim) => {
  const { cluster, proxy, owner, other } = await startBoth(sim);
  const slower = await ProxyServer.start(sim, cluster.servers, {}, 2);
  const [subscriber, publisher] = [await slower.connect(2), await proxy.connect(2)];
  await subscriber.must("SUBSCRIBE", "c");
  sim.network.route(owner.host, slower.host).extraDelayMs = 100;
  const move = { isDone: false };
  const moved = migrateSlot(sim, owner, other, SLOT)
    .then(() => sim.sleep(300))
    .finally(() => (move.isDone = true));
  while (!move.isDone) expect(await publisher.call("PUBLISH", "c", "m")).toBe(1);
  await moved;
});

scenario("a stalled proxy's subscriber delays PUBLISH only briefly, and gets the message", async (sim) => {
  const { cluster, proxy, owner, other } = await startBoth(sim);
  const stalled = await ProxyServer.start(sim, cluster.servers, {}, 2);
  const [subscriber, publisher] = [await stalled.connect(2), await proxy.connect(2)];
  await subscriber.must("SUBSCRIBE", "c");
  stalled.process.isPaused = true;
  await migrateSlot(sim, owner, other, SLOT);
  expect(await publisher.pipeline([["PUBLISH", "c", "m"]], 400)).toEqual([expect.any(Number)]);
  stalled.process.isPaused = false;
  await sim.until("the message has arrived", () => subscriber.messages.length === 1);
});

scenario("WAIT confirms a write after two moves", async (sim) => {
  const { cluster, proxy, owner, other } = await startBoth(sim, {}, 1);
  const client = await proxy.connect(2);
  await client.must("SET", "k", 1);
  await migrateSlot(sim, owner, other, SLOT);
  await cluster.untilHealthy();
  await migrateSlot(sim, other, (await cluster.ownerOf(pinnedSlotOf(3)!))!, SLOT);
  expect(await client.call("WAIT", 1, 0)).toBe(1);
  await sim.until(
    "WAIT confirms inside MULTI",
    async () => String((await run(client, "MULTI, WAIT 1 0, EXEC")).at(-1)) === "1",
  );
});

scenario("WAIT does not confirm a write that a failover has lost, even after a failback", async (sim) => {
  const { cluster, proxy, owner } = await startBoth(sim, {}, 1, { "async-replication": "yes" });
  const replica = cluster.shardOf(owner).find(({ isMaster }) => !isMaster)!;
  const client = await proxy.connect(2);
  await run(client, "SET k 1, WAIT 1 0");
  const heal = cut(sim, [owner], [replica]);
  await client.must("SET", "k", 2);
  await replica.must("CLUSTER", "FAILOVER", "FORCE");
  await untilPromoted(sim, replica);
  heal();
  await cluster.untilHealthy();
  await owner.must("CLUSTER", "FAILOVER");
  await untilPromoted(sim, owner);
  await cluster.untilHealthy();
  expect(await run(client, "GET k, WAIT 1 0")).toEqual(["1", 0]);
  expect((await run(client, "MULTI, WAIT 1 0, EXEC")).at(-1)).toEqual([0]);
  expect(await run(client, "SET k 3, WAIT 1 0")).toEqual(["OK", 1]);
});

scenario("a write that follows the pause of a manual failover waits for the new master", async (sim) => {
  const more = { "cluster-node-timeout": 15_000 };
  const { cluster, proxy, owner, replica } = await startBoth(sim, {}, 1, more);
  const others = cluster.servers.filter((server) => server !== owner);
  const client = await proxy.connect(2);
  await run(client, "SET k 1, WAIT 1 0");
  for (const { host } of others) sim.network.route(replica.host, host).extraDelayMs = 20;
  await replica.must("CLUSTER", "FAILOVER");
  const hasCaughtUp = () => sim.lines.some((line) => line.includes("manual failover can start"));
  await sim.until("the replica has caught up", hasCaughtUp, 5000, 1);
  const heals = [
    cut(sim, others, [owner]),
    ...others.map(({ host }) => sim.network.route(host, proxy.host).cut()),
  ];
  await untilPromoted(sim, replica);
  const write = client.call("SET", "k", 2);
  expect(await Promise.race([write, sim.sleep(4000).then(() => "paused")])).toBe("paused");
  for (const heal of heals) heal();
  expect(await write).toBe("OK");
  await cluster.untilHealthy();
  expect(await run(client, "GET k, WAIT 1 0")).toEqual(["2", 1]);
});

scenario("WAIT confirms a write before the source's report has arrived", async (sim) => {
  const { proxy, owner, other } = await startBoth(sim, {}, 1);
  const client = await proxy.connect(2);
  await client.must("SET", "k", 1);
  sim.network.route(owner.host, other.host).extraDelayMs = 50;
  await migrateSlot(sim, owner, other, SLOT);
  expect(await client.call("WAIT", 1, 0)).toBe(1);
});

scenario("WAIT confirms a write after a failover on shutdown", async (sim) => {
  const { proxy, owner } = await startBoth(sim, {}, 2);
  const client = await proxy.connect(2);
  await client.must("SET", "k", 1);
  void owner.connect().call("SHUTDOWN", "FAILOVER");
  await sim.until("the owner has exited", () => !owner.isRunning);
  await sim.sleep(2000);
  expect(await run(client, "GET k, WAIT 1 0")).toEqual(["1", 1]);
});

scenario("the subscriber gate does not exceed the pool's timeout", async (sim) => {
  const { cluster, proxy, owner, other } = await startBoth(sim, { timeout: 100 });
  const stalled = await ProxyServer.start(sim, cluster.servers, {}, 2);
  const [subscriber, client] = [await stalled.connect(2), await proxy.connect(2)];
  await subscriber.must("SUBSCRIBE", "c");
  stalled.process.isPaused = true;
  await migrateSlot(sim, owner, other, SLOT);
  expect(await client.pipeline([["EVAL", "return 1", 0]], 2000)).toEqual([1]);
});
