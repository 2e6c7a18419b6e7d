// A script that exceeds `busy-reply-threshold` logs its writes only when it ends. No output may reveal them earlier.
import { expect } from "bun:test";
import type { Plain } from "../../../support/resp.ts";
import type { Simulation } from "../../io/simulation.ts";
import type { Connection } from "../connection.ts";
import type { Server } from "../server.ts";
import {
  attachReplica,
  GATE,
  luaSpin,
  scenario,
  startCluster,
  startLongScript,
  startStandalone,
  untilPromoted,
} from "../steps.ts";
import { CommitPoint } from "./commit-point.ts";
import { TAG } from "./testbed.ts";

const KEY = `${TAG}key`;
const CHANNEL = `${TAG}channel`;
const WRITE = "redis.call('SET', KEYS[1], 1)";
const DURABLE = { appendonly: "yes", appendfsync: "always" };
/** Output that nothing delays has arrived after this time. */
const DELIVERY_MS = 200;

const publish = (payload: string, command = "PUBLISH"): string =>
  `redis.call('${command}', '${CHANNEL}', '${payload}')`;
const payloadsOf = ({ pushes }: Connection): Plain[] => pushes.map((push) => (push as Plain[]).at(-1)!);

async function subscribe(server: Server, command = "SUBSCRIBE"): Promise<Connection> {
  const subscriber = server.connect();
  await subscriber.must(command, CHANNEL);
  return subscriber;
}

async function startShards(
  sim: Simulation,
  directives = {},
): Promise<Record<"master" | "replica" | "peer", Server>> {
  const cluster = await startCluster(sim, { replicas: 1, directives: { ...DURABLE, ...directives } });
  const slot = Number(await cluster.servers[0]!.must("CLUSTER", "KEYSLOT", TAG));
  const master = (await cluster.ownerOf(slot))!;
  await cluster.retry(master, "SET", KEY, 0);
  const peer = cluster.servers.find((server) => server.isMaster && server !== master)!;
  return { master, replica: cluster.shardOf(master).find((server) => server !== master)!, peer };
}

for (const [command, subscription] of [
  ["PUBLISH", "SUBSCRIBE"],
  ["SPUBLISH", "SSUBSCRIBE"],
] as const)
  scenario(`a suspended script's ${command} after a write waits for the fsync on every node`, async (sim) => {
    const { master, replica, peer } = await startShards(sim);
    const servers = command === "PUBLISH" ? [master, replica, peer] : [master, replica];
    const subscribers = await Promise.all(servers.map((server) => subscribe(server, subscription)));
    const [early, first, second] = ["early", "first", "second"].map((each) => publish(each, command));
    const script = `${early} ${luaSpin(50)} ${WRITE} ${first} ${luaSpin(50)} ${second} ${GATE}`;
    const running = await startLongScript(sim, master, script, [KEY]);
    await sim.sleep(2000); // longer than the node timeout, which the bus's heartbeats must still meet
    for (const subscriber of subscribers) expect(payloadsOf(subscriber)).toEqual(["early"]);

    master.volume.fsyncMs = 100;
    const point = new CommitPoint([master]);
    const reply = running.finish();
    await sim.until(
      "a message has arrived",
      () => subscribers.some(({ pushes }) => pushes.length > 1),
      500,
      1,
    );
    expect([point.isSynced, await reply]).toEqual([true, null]);
    await sim.sleep(DELIVERY_MS);
    for (const subscriber of subscribers)
      expect(payloadsOf(subscriber)).toEqual(["early", "first", "second"]);
  });

scenario("a script's message waits if the script is suspended only later", async (sim) => {
  const { master, peer } = await startShards(sim);
  const subscriber = await subscribe(peer);
  const running = await startLongScript(sim, master, `${WRITE} ${publish("written")} ${GATE}`, [KEY]);
  await sim.sleep(DELIVERY_MS);
  expect(subscriber.pushes).toEqual([]);
  await running.finish();
  await sim.until("the message has arrived", () => subscriber.pushes.length === 1);
});

for (const acks of [0, 1])
  scenario(
    `no node sends the messages of writes that a failover discards, with ${acks} acks`,
    async (sim) => {
      const { master, replica, peer } = await startShards(sim, { "cluster-write-acks": acks });
      const subscribers = await Promise.all([master, replica, peer].map((server) => subscribe(server)));
      const running = await startLongScript(sim, master, `${WRITE} ${publish("written")} ${GATE}`, [KEY]);
      await replica.must("CLUSTER", "FAILOVER", "TAKEOVER");
      await untilPromoted(sim, replica);
      await sim.until("the master is demoted", () => !master.isMaster);
      await running.finish();
      await sim.sleep(DELIVERY_MS);
      expect([await replica.call("GET", KEY), subscribers[0]!.isClosed]).toEqual(["0", true]);
      expect(subscribers.map(payloadsOf)).toEqual([[], [], []]);
    },
  );

scenario("a notification is not sent if the script's write lacks cluster-write-acks", async (sim) => {
  const { master, replica } = await startShards(sim, { "cluster-write-acks": 1 });
  await master.must("CONFIG", "SET", "notify-keyspace-events", "KA");
  const subscriber = master.connect();
  await subscriber.must("SUBSCRIBE", `__keyspace@0__:${KEY}`);
  const running = await startLongScript(sim, master, `${WRITE} ${GATE}`, [KEY]);
  replica.kill();
  await sim.sleep(3000);
  await running.finish();
  await sim.until("the subscriber is disconnected", () => subscriber.isClosed);
  expect(subscriber.pushes).toEqual([]);
});

scenario("the messages that wait for a script's end count towards lua-write-limit", async (sim) => {
  const { master, peer } = await startShards(sim, { "lua-write-limit": "20kb" });
  const subscriber = await subscribe(peer);
  const script = `${WRITE} for _ = 1, 1000 do ${publish("x".repeat(1000))} end`;
  expect(await master.call("EVAL", script, 1, KEY)).toContain("exceed lua-write-limit");
  await sim.sleep(DELIVERY_MS);
  expect(subscriber.pushes.length).toBeWithin(10, 21);
});

scenario("a standalone replica's subscribers and monitors see nothing of a suspended script", async (sim) => {
  const master = await startStandalone(sim, 1, DURABLE);
  const replica = await attachReplica(sim, await startStandalone(sim, 2, DURABLE), master);
  const [subscriber, monitor] = [await subscribe(replica), replica.connect()];
  await monitor.must("MONITOR");
  const hasSeen = (): boolean[] => [subscriber.pushes.length > 0, String(monitor.pushes).includes(KEY)];
  const running = await startLongScript(sim, master, `${WRITE} ${publish("written")} ${GATE}`, [KEY]);
  await sim.sleep(DELIVERY_MS);
  expect(hasSeen()).toEqual([false, false]);
  await running.finish();
  await sim.until("both have output", () => hasSeen().every(Boolean));
});

for (const subscription of [
  ["SUBSCRIBE", CHANNEL],
  ["SUBSCRIBE", `__keyspace@0__:${KEY}`],
  ["CLIENT", "TRACKING", "ON", "BCAST"],
])
  scenario(`a suspended script's own client gets no push after ${subscription.join(" ")}`, async (sim) => {
    const settings = { ...DURABLE, "notify-keyspace-events": "KA", "busy-reply-threshold": 20 };
    const client = (await startStandalone(sim, 1, settings)).connect();
    await client.must("HELLO", 3);
    void client.call(...subscription);
    await sim.sleep(DELIVERY_MS);
    client.pushes.length = 0; // the confirmation
    void client.call("EVAL", `${WRITE} ${publish("written")} ${luaSpin(5 * DELIVERY_MS)}`, 1, KEY);
    await sim.sleep(DELIVERY_MS);
    expect(client.pushes).toEqual([]);
    await sim.until("the push has arrived", () => client.pushes.length > 0);
  });
