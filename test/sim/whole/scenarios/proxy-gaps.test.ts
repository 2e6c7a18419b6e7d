// Tests that a subscriber of database 0 receives every message, or is disconnected.
import { expect } from "bun:test";
import { slotOf } from "../../../support/load/slots.ts";
import type { Argument } from "../../../support/resp.ts";
import type { Simulation } from "../../io/simulation.ts";
import type { Cluster } from "../cluster.ts";
import { ProxyServer } from "../proxy.ts";
import type { Server } from "../server.ts";
import { addServer, migrateSlot, scenario, shutDown, start, untilMigrationEnds } from "../steps.ts";
import { SLOT, startBoth } from "./support/proxied.ts";
import { CHANNEL, failOver, feedOf, NOTIFYING, SET, subscribe } from "./support/subscriptions.ts";
import { keyIn } from "./support/testbed.ts";

/** A reload with another user replaces the proxy's connections to the shards. */
const OTHER_LOGIN = {
  redis_user: "other",
  redis_auth: "secret",
  users: { default: "on nopass ~* &* +@all" },
};

const addOtherUser = ({ servers }: Cluster): Promise<unknown> =>
  Promise.all(
    servers.map((server) => server.must("ACL", "SETUSER", "other", "on", ">secret", "~*", "&*", "+@all")),
  );

/** Publishes numbers during the change, and for two seconds afterwards. Returns them. */
async function publishDuring(
  sim: Simulation,
  publisher: Pick<Server, "must">,
  change: () => Promise<unknown>,
): Promise<string[]> {
  const sent: string[] = [];
  let endAtMs = Infinity;
  const changing = change().then(() => (endAtMs = sim.nowMs + 2000));
  while (sim.nowMs < endAtMs) {
    await publisher.must("PUBLISH", CHANNEL, sent.length);
    sent.push(String(sent.length));
    await sim.sleep(1);
  }
  await changing;
  await sim.sleep(100);
  return sent;
}

for (const verb of ["SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE"])
  scenario(
    `after ${verb}, a client is disconnected if the nodes close the proxy's subscription`,
    async (sim) => {
      const { cluster, proxy } = await startBoth(sim);
      const subscriber = await subscribe(proxy, verb);
      for (const server of cluster.servers) await server.must("CLIENT", "KILL", "TYPE", "pubsub");
      await sim.sleep(50);
      expect(subscriber.isClosed).toBe(true);
      const again = await subscribe(proxy, verb);
      await (await proxy.connect()).must(verb === "SSUBSCRIBE" ? "SPUBLISH" : "PUBLISH", CHANNEL, "m");
      await sim.sleep(50);
      expect(again.messages).toEqual(["m"]);
    },
  );

scenario(
  "the loss of another master's subscription disconnects only the subscribers of notifications",
  async (sim) => {
    const { proxy, owner } = await startBoth(sim);
    const subscribers = [
      await subscribe(proxy, "PSUBSCRIBE", "news*"),
      await subscribe(proxy, "PSUBSCRIBE", "*:expired"),
      await subscribe(proxy, "SUBSCRIBE", SET),
    ];
    await owner.must("CLIENT", "KILL", "TYPE", "pubsub");
    await sim.sleep(1000);
    expect(subscribers.map(({ isClosed }) => isClosed)).toEqual([false, true, true]);
  },
);

scenario("a subscriber of notifications is disconnected when a master that it lacks returns", async (sim) => {
  const { proxy, owner } = await startBoth(sim);
  owner.kill();
  const subscriber = await subscribe(proxy, "SUBSCRIBE", SET);
  await sim.sleep(6000);
  expect(subscriber.isClosed).toBe(false);
  await start(sim, owner);
  await sim.until("the subscriber is closed", () => subscriber.isClosed);
});

scenario("a client gets each message once through a planned failover", async (sim) => {
  const { cluster, proxy, other } = await startBoth(sim, {}, 1);
  const subscriber = await subscribe(proxy);
  const publisher = await (await ProxyServer.start(sim, cluster.servers, {}, 2)).connect();
  // The subscriber's proxy takes a while to subscribe on the new master.
  const shard = cluster.shardOf(other);
  for (const { host } of shard) sim.network.route(proxy.host, host).extraDelayMs = 20;
  const change = async (): Promise<void> => {
    await failOver(sim, shard);
    await (await proxy.connect()).must("GET", CHANNEL);
  };
  const sent = await publishDuring(sim, publisher, change);
  await shutDown(sim, other);
  await sim.sleep(100);
  expect(subscriber.messages.toSorted()).toEqual(sent.toSorted());
  expect(subscriber.isClosed).toBe(false);
});

scenario("a client gets each notification once through a planned failover", async (sim) => {
  const { cluster, proxy, owner } = await startBoth(sim, {}, 1, NOTIFYING);
  const subscriber = await subscribe(proxy, "SUBSCRIBE", SET);
  const client = await proxy.connect();
  const writer = {
    must: (...request: readonly Argument[]) => client.must("SET", keyIn(SLOT, `${request[2]}`), 1),
  };
  const sent = await publishDuring(sim, writer, () => failOver(sim, cluster.shardOf(owner)));
  expect(await owner.must("PUBSUB", "CHANNELS")).toEqual([]);
  expect(subscriber.messages.toSorted()).toEqual(sent.map((n) => keyIn(SLOT, n)).toSorted());
  expect(subscriber.isClosed).toBe(false);
});

for (const verb of ["SUBSCRIBE", "PSUBSCRIBE"])
  scenario(
    `after ${verb}, a late message arrives if its source loses its role and regains it`,
    async (sim) => {
      const { cluster, proxy, other } = await startBoth(sim, {}, 1);
      const subscriber = await subscribe(proxy, verb);
      const client = await proxy.connect();
      const endSilence = (await feedOf(sim, other)).silence();
      await other.must("PUBLISH", CHANNEL, "m");
      for (let i = 0; i < 2; i++) {
        await failOver(sim, cluster.shardOf(other));
        await client.must("GET", CHANNEL);
        await sim.sleep(150);
      }
      endSilence();
      await sim.sleep(6000);
      expect([subscriber.isClosed, subscriber.messages]).toEqual([false, ["m"]]);
    },
  );

scenario("a notification arrives once from a source that has just regained its role", async (sim) => {
  const { cluster, proxy, other } = await startBoth(sim, {}, 1, NOTIFYING);
  const subscriber = await subscribe(proxy, "SUBSCRIBE", SET);
  const client = await proxy.connect();
  for (let i = 0; i < 2; i++) {
    await failOver(sim, cluster.shardOf(other));
    await client.must("GET", CHANNEL);
    await sim.sleep(150);
  }
  await client.must("SET", CHANNEL, 1);
  await sim.sleep(2000);
  expect([subscriber.isClosed, subscriber.messages]).toEqual([false, [CHANNEL]]);
});

scenario("identical notifications arrive from a source that has regained its role", async (sim) => {
  const { cluster, proxy, other } = await startBoth(sim, {}, 1, NOTIFYING);
  const subscriber = await subscribe(proxy, "SUBSCRIBE", SET);
  const client = await proxy.connect();
  for (let i = 0; i < 2; i++) {
    await failOver(sim, cluster.shardOf(other));
    await client.must("GET", CHANNEL);
    await sim.sleep(150);
    for (let j = 0; j < 5; j++) await client.must("SET", CHANNEL, j);
    await sim.sleep(20);
  }
  await sim.sleep(2000);
  expect(subscriber.isClosed).toBe(false);
  expect(subscriber.messages.length).toBeGreaterThanOrEqual(10);
});

scenario(
  "a subscriber of notifications is disconnected if a master that regains its role has reset",
  async (sim) => {
    const { cluster, proxy, owner } = await startBoth(sim, {}, 1, NOTIFYING);
    const subscriber = await subscribe(proxy, "SUBSCRIBE", SET);
    const client = await proxy.connect();
    const feed = await feedOf(sim, owner);
    feed.silence();
    await owner.must("SET", keyIn(SLOT, "k"), 1);
    for (let i = 0; i < 2; i++) {
      await failOver(sim, cluster.shardOf(owner));
      await client.must("GET", keyIn(SLOT, "k"));
      await sim.sleep(150);
    }
    feed.reset();
    await sim.sleep(6000);
    expect(subscriber.isClosed).toBe(true);
  },
);

scenario("a client gets each message once while its source loses all its slots", async (sim) => {
  const { cluster, proxy, other, owner } = await startBoth(sim);
  const subscriber = await subscribe(proxy);
  const target = await addServer(cluster);
  const sent = await publishDuring(sim, owner, async () => {
    const [[first, last]] = (await other.must("CLUSTER", "SLOTS")) as [[number, number]];
    await other.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", first, last, "NODE", target.id);
    expect((await untilMigrationEnds(sim, other))["state"]).toBe("success");
    await (await proxy.connect()).must("GET", CHANNEL);
  });
  expect(await other.must("PUBSUB", "CHANNELS")).toEqual([]);
  expect(subscriber.messages.toSorted()).toEqual(sent.toSorted());
  expect(subscriber.isClosed).toBe(false);
});

scenario("a reload that opens new connections neither loses nor repeats a message", async (sim) => {
  const { cluster, proxy, owner } = await startBoth(sim, {}, 0, NOTIFYING);
  await addOtherUser(cluster);
  const [subscriber, watcher] = [await subscribe(proxy), await subscribe(proxy, "SUBSCRIBE", SET)];
  const publisher = {
    must: async (...request: readonly Argument[]) => (
      await owner.must("SET", `{c}${request[2]}`, 1),
      owner.must(...request)
    ),
  };
  const sent = await publishDuring(sim, publisher, () => proxy.configure(OTHER_LOGIN));
  expect(subscriber.messages.toSorted()).toEqual(sent.toSorted());
  expect(watcher.messages.toSorted()).toEqual(sent.map((n) => `{c}${n}`).toSorted());
  expect([subscriber.isClosed, watcher.isClosed]).toEqual([false, false]);
});

scenario("a reload loses none of many identical messages", async (sim) => {
  const { cluster, proxy, other, owner } = await startBoth(sim);
  await addOtherUser(cluster);
  const subscriber = await subscribe(proxy);
  sim.network.route(proxy.host, other.host).extraDelayMs = 20;
  const publisher = { must: () => owner.must("PUBLISH", CHANNEL, "same") };
  const sent = await publishDuring(sim, publisher, () => proxy.configure(OTHER_LOGIN));
  // While the proxy's UNSUBSCRIBE is in transit, they can arrive twice.
  expect(subscriber.messages.length).toBeWithin(sent.length, sent.length + 25);
});

scenario("a client is disconnected if its source stalls and is replaced at once", async (sim) => {
  const { cluster, proxy, other } = await startBoth(sim, {}, 1);
  const subscriber = await subscribe(proxy);
  other.process!.isPaused = true;
  await cluster
    .shardOf(other)
    .find(({ isMaster }) => !isMaster)!
    .must("CLUSTER", "FAILOVER", "TAKEOVER");
  await sim.sleep(5000);
  expect(subscriber.isClosed).toBe(true);
});

scenario("a client is disconnected if the slot of its shard channel moves", async (sim) => {
  const { proxy, other, owner } = await startBoth(sim);
  const [sharded, plain] = [await subscribe(proxy, "SSUBSCRIBE"), await subscribe(proxy)];
  await migrateSlot(sim, other, owner, slotOf(CHANNEL));
  await sim.sleep(6000);
  expect([sharded.isClosed, plain.isClosed]).toEqual([true, false]);
});
