// A shard that stops replying fails its own requests in time, and delays no other shard.
import { expect } from "bun:test";
import type { Simulation } from "../../io/simulation.ts";
import { type Connection, PORT } from "../connection.ts";
import { ProxyServer } from "../proxy.ts";
import { scenario, startStandalone, whilePaused } from "../steps.ts";
import { startBoth } from "./support/proxied.ts";

async function expectPromptReply(sim: Simulation, client: Connection, key: string): Promise<void> {
  const sentAtMs = sim.nowMs;
  await client.must("GET", key);
  expect(sim.nowMs - sentAtMs).toBeLessThan(50);
}

scenario("requests to a hung shard time out without delaying requests to other shards", async (sim) => {
  const shards = [await startStandalone(sim, 1), await startStandalone(sim, 2)];
  const servers = shards.map(({ host }) => `${host}:${PORT}:1`);
  const proxy = await ProxyServer.start(sim, [], { cluster: undefined, servers, timeout: 4000 });
  const [waiter, other, listener] = [await proxy.connect(), await proxy.connect(), await proxy.connect()];
  for (let i = 0; i < 50; i++) await other.must("SET", `${i}:key`, 1);
  const [slow, quick] = await Promise.all(shards.map(async (shard) => String(await shard.must("RANDOMKEY"))));
  await whilePaused(shards[0]!, async () => {
    const sentAtMs = sim.nowMs;
    const pending = [waiter.call("GET", slow!), listener.call("SUBSCRIBE", slow!)]; // channels are hashed like keys
    await sim.sleep(100);
    await expectPromptReply(sim, other, quick!);
    for (const reply of await Promise.all(pending)) expect(reply).toContain("no reply within 4000 ms");
    expect(sim.nowMs - sentAtMs).toBeWithin(4000, 6000);
  });
  await sim.until("the shard replies again", async () => (await waiter.call("GET", slow!)) === "1");
  expect(await listener.call("SUBSCRIBE", slow!)).toEqual(["subscribe", slow!, 1]);
});

scenario("requests pending on a hung master fail as soon as its replica is promoted", async (sim) => {
  const { cluster, proxy, other: master } = await startBoth(sim, {}, 1);
  const replica = cluster.shardOf(master).find(({ isMaster }) => !isMaster)!;
  const [writer, waiter, other] = [await proxy.connect(), await proxy.connect(), await proxy.connect()];
  await writer.must("SET", "{b}count", 1);
  const waiting = waiter.call("BLPOP", "{b}list", 0);
  await sim.sleep(100);
  await whilePaused(master, async () => {
    const written = writer.call("INCR", "{b}count");
    await sim.until("the replica is promoted", async () => {
      await expectPromptReply(sim, other, "a");
      return replica.isMaster;
    });
    const promotedAtMs = sim.nowMs;
    for (const reply of await Promise.all([written, waiting]))
      expect(reply).toContain("this node is no longer the master; the command may have");
    expect(sim.nowMs - promotedAtMs).toBeLessThan(5000);
    expect(await writer.call("GET", "{b}count")).toBe("1"); // the proxy did not retry INCR
  });
});
