// Tests that a notification arrives although its slot moves while the proxy's Pub/Sub connection is stalled.
import { expect } from "bun:test";
import { slotOf } from "../../../support/load/slots.ts";
import type { Simulation } from "../../io/simulation.ts";
import { addServer, migrateSlot, scenario } from "../steps.ts";
import { startBoth } from "./support/proxied.ts";
import { failOver, feedOf, NOTIFYING, SET, subscribe } from "./support/subscriptions.ts";

/** The first shard owns this key's slot. */
const KEY = "b";

async function deploy(sim: Simulation, replicas: number) {
  const { cluster, proxy, other: source } = await startBoth(sim, {}, replicas, NOTIFYING);
  const subscriber = await subscribe(proxy, "SUBSCRIBE", SET);
  const outcome = async () => {
    await sim.sleep(6000);
    return { isClosed: subscriber.isClosed, messages: subscriber.messages };
  };
  return { cluster, proxy, source, outcome, client: await proxy.connect() };
}

for (const stallMs of [100, 600, 1200, 2500])
  scenario(
    `a notification that is ${stallMs} ms late after a failover arrives, like its repetition`,
    async (sim) => {
      const { cluster, source, client, outcome } = await deploy(sim, 1);
      const endSilence = (await feedOf(sim, source)).silence();
      await client.must("SET", KEY, 1);
      await failOver(sim, cluster.shardOf(source));
      await client.must("GET", KEY);
      await sim.sleep(stallMs);
      await client.must("SET", KEY, 2);
      await sim.sleep(50);
      endSilence();
      expect(await outcome()).toEqual({ isClosed: false, messages: [KEY, KEY] });
    },
  );

for (const moves of [1, 2])
  scenario(
    `a late notification arrives after its slot has moved ${moves === 1 ? "once" : "twice"}`,
    async (sim) => {
      const { cluster, source, client, outcome } = await deploy(sim, 0);
      const endSilence = (await feedOf(sim, source)).silence();
      await client.must("SET", KEY, 1);
      for (let i = 0; i < moves; i++) {
        await migrateSlot(sim, cluster.servers[i]!, cluster.servers[i + 1]!, slotOf(KEY));
        await client.must("GET", KEY);
      }
      await sim.sleep(1200);
      endSilence();
      expect(await outcome()).toEqual({ isClosed: false, messages: [KEY] });
    },
  );

scenario("identical notifications arrive if the subscription on the new master is slow", async (sim) => {
  const { cluster, proxy, source, client, outcome } = await deploy(sim, 1);
  const replica = cluster.shardOf(source).find(({ isMaster }) => !isMaster)!;
  const endCut = sim.network.route(proxy.host, replica.host).cut();
  await failOver(sim, cluster.shardOf(source));
  const read = client.must("GET", KEY);
  await sim.sleep(100);
  await replica.must("SET", KEY, 1);
  await sim.sleep(1100);
  endCut();
  await read;
  await replica.must("SET", KEY, 2);
  expect(await outcome()).toEqual({ isClosed: false, messages: [KEY, KEY] });
});

scenario("a subscriber is disconnected if the proxy reaches a new master late", async (sim) => {
  const { cluster, proxy, source, client, outcome } = await deploy(sim, 0);
  const target = await addServer(cluster);
  const endCut = sim.network.route(proxy.host, target.host).cut();
  await migrateSlot(sim, source, target, slotOf(KEY));
  void client.must("GET", KEY).catch(() => {});
  await sim.sleep(1800);
  await target.must("SET", KEY, 1);
  endCut();
  expect(await outcome()).toEqual({ isClosed: true, messages: [] });
});

scenario("a broadcast to a notification channel arrives once after its key's slot has moved", async (sim) => {
  const { cluster, source, client, outcome } = await deploy(sim, 0);
  await migrateSlot(sim, source, cluster.servers[1]!, slotOf(KEY));
  await client.must("GET", KEY);
  await sim.sleep(1200);
  await client.must("PUBLISH", SET, KEY);
  expect(await outcome()).toEqual({ isClosed: false, messages: [KEY] });
});

for (const [channel, payload] of [
  [`__subkeyspace@0__:${KEY}`, "hset|1:f"],
  ["__subkeyevent@0__:hset", `1:${KEY}|1:f`],
  [`__subkeyspaceitem@0__:${KEY}\nf`, "hset"],
  [`__subkeyspaceevent@0__:hset|${KEY}`, "1:f"],
] as const)
  scenario(`a notification and a broadcast on ${JSON.stringify(channel)} each arrive once`, async (sim) => {
    const { proxy } = await startBoth(sim, {}, 0, { "notify-keyspace-events": "hSTIV" });
    const subscriber = await subscribe(proxy, "SUBSCRIBE", channel);
    const client = await proxy.connect();
    await client.must("HSET", KEY, "f", 1);
    await client.must("PUBLISH", channel, payload);
    await sim.sleep(3000);
    expect(subscriber.messages).toEqual([payload, payload]);
  });
