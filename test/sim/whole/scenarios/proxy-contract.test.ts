// What the proxy's clients see while the cluster changes. The second shard starts as the owner of database 2.
import { expect } from "bun:test";
import { pinnedSlotOf } from "../../../../src/engine/pinned-slots.ts";
import { slotOf } from "../../../support/load/slots.ts";
import type { Simulation } from "../../io/simulation.ts";
import { MAX_SILENT_FEED_MS } from "../chaos/proxy/history.ts";
import { type Cluster, SLOT_COUNT } from "../cluster.ts";
import { PORT } from "../connection.ts";
import { ProxyConnection, ProxyServer } from "../proxy.ts";
import { Server } from "../server.ts";
import {
  migrateSlot,
  scenario,
  start,
  startCluster,
  untilLinked,
  untilPromoted,
  untilState,
} from "../steps.ts";
import { run } from "./support/pinned.ts";

const DIRECTIVES = { "cluster-pinned-databases": "yes", "cluster-require-full-coverage": "no" };
const SCRIPT = "return redis.call('INCR', KEYS[1])";
const SHA = Bun.SHA1.hash(SCRIPT, "hex");

async function startBoth(sim: Simulation, replicas = 0): Promise<{ cluster: Cluster; proxy: ProxyServer }> {
  const cluster = await startCluster(sim, { replicas, directives: DIRECTIVES });
  await untilLinked(sim, cluster.servers);
  return { cluster, proxy: await ProxyServer.start(sim, cluster.servers, { fan_out: true }) };
}

async function move(cluster: Cluster, slot: number): Promise<void> {
  const owner = (await cluster.ownerOf(slot))!;
  const target = cluster.servers.find((server) => server.isMaster && server !== owner)!;
  await migrateSlot(cluster.sim, owner, target, slot);
}

async function failover(cluster: Cluster, slot: number): Promise<void> {
  const replica = cluster.shardOf((await cluster.ownerOf(slot))!).find(({ isMaster }) => !isMaster)!;
  await replica.must("CLUSTER", "FAILOVER");
  await untilPromoted(cluster.sim, replica);
  await cluster.untilHealthy();
}

const numbersBelow = (count: number): string[] => Array.from({ length: count }, (_, i) => String(i));

for (const database of [0, 2])
  for (const change of [move, failover])
    for (const load of [
      ["EVAL", SCRIPT, 1, "a"],
      ["SCRIPT", "LOAD", SCRIPT],
    ])
      scenario(`a script from ${load[0]} survives a ${change.name} on database ${database}`, async (sim) => {
        const { cluster, proxy } = await startBoth(sim, 1);
        const client = await proxy.connect(database);
        await client.mustAll([load, ["SET", "a", 0]]);
        await change(cluster, pinnedSlotOf(database) ?? slotOf("a"));
        expect((await run(client, `MULTI, DECR a, EVALSHA ${SHA} 1 a, EXEC`)).at(-1)).toEqual([-1, 0]);
        expect(await client.call("EVALSHA", SHA, 1, "a")).toBe(1);
      });

for (const protocol of [2, 3] as const) {
  for (const fault of ["paused", "killed"])
    scenario(`a RESP${protocol} subscriber does not notice that another shard is ${fault}`, async (sim) => {
      const { cluster, proxy } = await startBoth(sim);
      const [subscriber, publisher] = [await proxy.connect(2, protocol), await proxy.connect(2)];
      await subscriber.must("SUBSCRIBE", "c");
      if (fault === "killed") cluster.servers[0]!.kill();
      else cluster.servers[0]!.process!.isPaused = true;
      for (const message of numbersBelow(50)) {
        expect(await publisher.pipeline([["PUBLISH", "c", message]], 100)).toEqual([1]);
        await sim.sleep(100);
      }
      expect(subscriber.messages).toEqual(numbersBelow(50));
      expect(subscriber.isClosed).toBe(false);
    });

  scenario(`an acknowledged message precedes the RESP${protocol} reply to UNSUBSCRIBE`, async (sim) => {
    const { proxy } = await startBoth(sim);
    const [subscriber, publisher] = [await proxy.connect(2, protocol), await proxy.connect(2)];
    // The cluster bus is slower than the clients.
    sim.network.route("127.0.1.2", "127.0.1.1").extraDelayMs = 5;
    for (const message of numbersBelow(30)) {
      await subscriber.must("SUBSCRIBE", "c");
      await publisher.must("PUBLISH", "c", message);
      await subscriber.must("UNSUBSCRIBE", "c");
      expect(subscriber.messages.at(-1)).toBe(message);
    }
  });
}

for (const index of [0, 1, 2])
  scenario(
    `a subscriber of database 0 gets messages or is closed while master ${index} is paused`,
    async (sim) => {
      const { cluster, proxy } = await startBoth(sim);
      const subscriber = await proxy.connect();
      await subscriber.must("SUBSCRIBE", "c");
      cluster.servers[index]!.process!.isPaused = true;
      await sim.sleep(MAX_SILENT_FEED_MS);
      await cluster.servers.at(index - 1)!.must("PUBLISH", "c", "news");
      await sim.until("the silence ends", () => subscriber.isClosed || subscriber.messages.length > 0, 100);
    },
  );

for (const keyless of ["PUBLISH c 1", "PING", "TIME", "INFO server", "SCRIPT LOAD return"])
  scenario(`a pipeline with ${keyless} runs to its end although the client closes`, async (sim) => {
    const { proxy } = await startBoth(sim);
    const [client, reader] = [await proxy.connect(2), await proxy.connect(2)];
    void run(client, `SET a 1, ${keyless}, SET b 1`);
    client.close();
    await sim.sleep(500);
    expect(await reader.call("MGET", "a", "b")).toEqual(["1", "1"]);
  });

scenario("a proxy keeps to its cluster when another cluster gets a dead master's address", async (sim) => {
  const { cluster, proxy } = await startBoth(sim, 1);
  const [master, replica] = cluster.shards[1]!;
  const databases = [0, 2];
  // In database 0, the key "c" also belongs to the second shard.
  for (const database of databases) await (await proxy.connect(database)).must("SET", "c", "ours");
  await cluster.untilHealthy();

  proxy.process.isPaused = true;
  master!.kill();
  await untilPromoted(sim, replica!);
  sim.network.addresses.set("127.0.1.100", master!.host);
  const foreign = [100, 101].map((number) => new Server(sim, number, DIRECTIVES));
  for (const server of foreign) await start(sim, server);
  await foreign[0]!.must("CLUSTER", "ADDSLOTSRANGE", 1, SLOT_COUNT - 1);
  await foreign[1]!.must("CLUSTER", "ADDSLOTS", 0);
  await foreign[0]!.must("CLUSTER", "MEET", foreign[1]!.host, PORT);
  await untilState(sim, foreign, "ok");
  await sim.sleep(3000);
  proxy.process.isPaused = false;

  for (let second = 0; second < 40; second++) {
    for (const database of databases) {
      const client = new ProxyConnection(sim, proxy.host);
      const [, value] = await run(client, `SELECT ${database}, GETSET c ours`);
      // A request may fail until the proxy has learned of the failover.
      expect(String(value)).toMatch(second < 2 ? /^(ours|-.*)$/ : /^ours$/);
      client.close();
    }
    await sim.sleep(1000);
  }
  expect(foreign.map(({ node }) => node!.keys.databases.total())).toEqual([0, 0]);
  const logged = sim.lines.filter((line) => line.includes(` ${proxy.name} `) && line.includes(master!.host));
  expect(logged.join("\n")).toMatch(/cluster/);
});

for (const database of [0, 2])
  scenario(`no client of database ${database} notices a rotation of the nodes' password`, async (sim) => {
    const { servers } = await startCluster(sim, { directives: DIRECTIVES });
    await untilLinked(sim, servers);
    const setUser = (...rules: string[]): Promise<unknown> =>
      Promise.all(servers.map((server) => server.must("ACL", "SETUSER", "proxy", ...rules)));
    const options = { redis_user: "proxy", users: { default: "on nopass ~* &* +@all" } };
    await setUser("on", ">old", "~*", "&*", "+@all");
    const proxy = await ProxyServer.start(sim, servers, { ...options, redis_auth: "old" });
    const [consumer, subscriber] = [await proxy.connect(database), await proxy.connect(database)];
    const watcher = await proxy.connect(database);
    const popped = consumer.call("BLPOP", "jobs", 0);
    await subscriber.must("SUBSCRIBE", "c");
    await watcher.must("WATCH", "a");

    await setUser(">new");
    await proxy.configure({ ...options, redis_auth: "new" });
    await setUser("<old");
    await sim.sleep(70_000); // longer than the proxy keeps the shards of a former configuration

    await run(await proxy.connect(database), "RPUSH jobs job, PUBLISH c news");
    await sim.sleep(100);
    expect({
      errors: sim.lines.filter((line) => line.includes("WRONGPASS")).slice(0, 1),
      popped: await popped,
      messages: subscriber.messages,
      committed: (await run(watcher, "MULTI, INCR a, EXEC")).at(-1),
    }).toEqual({ errors: [], popped: ["jobs", "job"], messages: ["news"], committed: [1] });
  });
