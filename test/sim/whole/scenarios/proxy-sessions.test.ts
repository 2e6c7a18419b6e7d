// A session across reloads, logins and moves.
import { expect } from "bun:test";
import { slotOf } from "../../../support/load/slots.ts";
import { migrateSlot, scenario, untilPromoted } from "../steps.ts";
import { run } from "./support/pinned.ts";
import { SLOT, startBoth } from "./support/proxied.ts";

const users = { default: "on nopass ~* &* +@all", a: "on >p ~a* &* +@all", b: "on >p ~b* &* +@all" };

scenario("a transaction completes across a reload that replaces the shard set", async (sim) => {
  const { proxy, owner } = await startBoth(sim);
  const client = await proxy.connect(2);
  await run(client, "SET k 1, MULTI, INCR k");
  await proxy.configure({ redis_db: 1 });
  const replies = await client.pipeline([["EXEC"]], 1000);
  const [connections] = /total_connections_received:\d+/.exec(String(await owner.must("INFO", "stats")))!;
  expect(replies, connections).toEqual([[2]]);
});

scenario("a subscriber follows a move that happens during its WAIT", async (sim) => {
  const { proxy, owner, other } = await startBoth(sim);
  const [subscriber, publisher] = [await proxy.connect(2, 3), await proxy.connect(2)];
  await subscriber.must("SUBSCRIBE", "c");
  const waited = subscriber.call("WAIT", 1, 3000);
  await migrateSlot(sim, owner, other, SLOT);
  await waited;
  await publisher.must("PUBLISH", "c", "m");
  await sim.sleep(20_000);
  expect([subscriber.isClosed, subscriber.messages]).toEqual([false, ["m"]]);
});

for (const user of ["default", "b"])
  scenario(`a watching client runs scripts as ${user} after AUTH`, async (sim) => {
    const { proxy } = await startBoth(sim, { users });
    const client = await proxy.connect(2);
    await run(client, `AUTH a p, WATCH a, AUTH ${user} p`);
    expect(await client.pipeline([["EVAL", "return redis.call('INCR', 'b')", 0]], 2000)).toEqual([1]);
  });

scenario("ROLE is master after a failover", async (sim) => {
  const { cluster, proxy, owner } = await startBoth(sim, {}, 1);
  const client = await proxy.connect(2);
  await client.must("GET", "k");
  const replica = cluster.shardOf(owner).find(({ isMaster }) => !isMaster)!;
  await replica.must("CLUSTER", "FAILOVER");
  await untilPromoted(sim, replica);
  await sim.sleep(20);
  expect(await client.call("ROLE")).toContain("master");
});

scenario("PUBLISH does not wait for another shard during a PSUBSCRIBE", async (sim) => {
  const { proxy, other } = await startBoth(sim);
  const [subscriber, publisher] = [await proxy.connect(2), await proxy.connect(2)];
  other.process!.isPaused = true;
  void subscriber.call("PSUBSCRIBE", "*:events");
  await sim.sleep(10);
  expect(await publisher.pipeline([["PUBLISH", "c", "m"]], 200)).toEqual([0]);
});

scenario("the transactions of a tracking client are pipelined", async (sim) => {
  const { proxy, owner } = await startBoth(sim);
  const client = await proxy.connect(2, 3);
  await client.must("CLIENT", "TRACKING", "ON", "OPTIN");
  sim.network.route(proxy.host, owner.host).extraDelayMs = 10;
  const read = [["CLIENT", "CACHING", "YES"], ["MULTI"], ["PTTL", "k"], ["GET", "k"], ["EXEC"]];
  const replies = await client.pipeline(Array.from({ length: 100 }, () => read).flat(), 700);
  expect(replies.at(-1)).toEqual([-2, null]);
});

scenario("a script that only the owner has survives a move", async (sim) => {
  const { proxy, owner, other } = await startBoth(sim);
  await owner.must("EVAL", "return 1", 0);
  const client = await proxy.connect(2);
  const sha = Bun.SHA1.hash("return 1", "hex");
  expect(await client.call("SCRIPT", "EXISTS", sha)).toEqual([1]);
  await migrateSlot(sim, owner, other, SLOT);
  expect((await run(client, `MULTI, INCR k, EVALSHA ${sha} 0, EXEC`)).at(-1)).toEqual([1, 1]);
});

scenario("PUBLISH does not overtake a pipeline of unconfirmed subscriptions", async (sim) => {
  const { proxy, owner } = await startBoth(sim);
  const [subscriber, publisher] = [await proxy.connect(2), await proxy.connect(2)];
  await publisher.must("GET", "k");
  sim.network.route(proxy.host, owner.host).extraDelayMs = 20;
  void run(subscriber, "SUBSCRIBE a, SUBSCRIBE b, SUBSCRIBE c");
  await sim.sleep(10);
  expect(await publisher.call("PUBLISH", "c", "m")).toBe(1);
});

scenario("an error of the proxy does not overtake the message of an earlier request", async (sim) => {
  const { proxy, owner } = await startBoth(sim);
  const [client, publisher] = [await proxy.connect(2, 3), await proxy.connect(2)];
  await client.must("SUBSCRIBE", "c");
  await publisher.must("GET", "k");
  sim.network.route(owner.host, proxy.host).extraDelayMs = 20;
  for (const refused of ["NOSUCHCOMMAND", "GET"]) {
    void publisher.call("PUBLISH", "c", refused);
    await sim.sleep(10);
    expect(await client.call(refused)).toStartWith("-ERR");
    expect(client.messages.at(-1)).toBe(refused);
  }
});

scenario("a watch survives a move, and still notices a change", async (sim) => {
  const { proxy, owner, other } = await startBoth(sim);
  const [first, second] = [await proxy.connect(2), await proxy.connect(2)];
  await run(first, "SET k 1, WATCH k");
  await second.must("WATCH", "k");
  await migrateSlot(sim, owner, other, SLOT);
  expect((await run(first, "MULTI, INCR k, EXEC")).at(-1)).toEqual([2]);
  expect((await run(second, "MULTI, INCR k, EXEC")).at(-1)).toBeNull();
});

scenario("EXEC names a watch in another database, and runs nothing", async (sim) => {
  const { proxy } = await startBoth(sim);
  const client = await proxy.connect(2);
  const replies = await run(client, "WATCH k, SELECT 1, MULTI, INCR k, EXEC, MULTI, INCR k, EXEC");
  expect(String(replies[4])).toContain("cannot watch the keys of one database");
  expect(replies.at(-1)).toEqual([1]);
});

scenario(
  "a subscriber gets the notifications of other databases once, and their publishers count it",
  async (sim) => {
    const { cluster, proxy } = await startBoth(sim);
    for (const server of cluster.servers) await server.must("CONFIG", "SET", "notify-keyspace-events", "E$");
    const [subscriber, writer] = [await proxy.connect(2), await proxy.connect()];
    await subscriber.must("PSUBSCRIBE", "*");
    await run(writer, "SET a 1, SET b 1, SET c 1, SELECT 1, SET d 1, SELECT 2, SET e 1");
    for (const database of [0, 1, 2])
      expect(await run(writer, `SELECT ${database}, PUBLISH c ${database}`)).toEqual(["OK", 1]);
    await sim.sleep(500);
    expect(subscriber.messages.map(String).toSorted().join("")).toBe("012abcde");
  },
);

scenario(
  "INFO shows an exempt database as safe from eviction, also while another shard is paused",
  async (sim) => {
    const { proxy, owner, other } = await startBoth(sim);
    const client = await proxy.connect(2);
    await client.must("SET", "k", 1);
    await owner.must("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
    expect(await client.call("INFO")).toContain("maxmemory_policy:allkeys-lru");
    await owner.must("CONFIG", "SET", "maxmemory-exempt-databases", 2);
    other.process!.isPaused = true;
    const info = await client.call("INFO");
    for (const line of [
      "maxmemory_policy:noeviction",
      "used_memory:",
      "cluster_enabled:0",
      "unavailable_shards:1",
    ])
      expect(info).toContain(line);
  },
);

scenario("a transaction on database 0 is not repeated without its watch", async (sim) => {
  const { proxy, cluster } = await startBoth(sim);
  const slot = slotOf("a");
  const source = (await cluster.ownerOf(slot))!;
  const target = cluster.servers.find((server) => server !== source)!;
  const client = await proxy.connect();
  await run(client, "SET a 1, WATCH a");
  await source.must("SET", "a", 2);
  await source.must("CLUSTER", "SETSLOT", slot, "MIGRATING", String(await target.must("CLUSTER", "MYID")));
  const replies = run(client, "MULTI, MSET a 3 {a}b 3, EXEC");
  await sim.sleep(30);
  await source.must("CLUSTER", "SETSLOT", slot, "STABLE");
  expect((await replies).at(-1)).toBeNull();
  expect(await client.call("GET", "a")).toBe("2");
});

scenario("an idle client does not notice that the owner's machine has rebooted", async (sim) => {
  const { cluster, proxy, owner } = await startBoth(sim);
  const client = await proxy.connect(2);
  const requests = "RPUSH jobs a, BLPOP jobs 0";
  await run(client, requests);
  owner.losePower();
  owner.start();
  await sim.sleep(2000);
  await cluster.untilHealthy();
  expect(await run(client, requests)).toEqual([1, ["jobs", "a"]]);
});

scenario("a subscriber is closed if the new owner stalls before it has the subscription", async (sim) => {
  const { proxy, owner, other } = await startBoth(sim);
  const subscriber = await proxy.connect(2);
  await subscriber.must("SUBSCRIBE", "c");
  proxy.process.isPaused = true;
  await migrateSlot(sim, owner, other, SLOT);
  other.process!.isPaused = true;
  proxy.process.isPaused = false;
  await sim.sleep(16_000);
  expect(subscriber.isClosed).toBe(true);
});

scenario("a script runs once although its error looks like a rejection", async (sim) => {
  const { proxy, other } = await startBoth(sim);
  const client = await proxy.connect(2);
  const texts = [
    `MOVED ${SLOT} ${other.host}:6379`,
    "CLUSTERDOWN The cluster is down",
    "ERR script: returned",
  ];
  for (const text of texts)
    for (const verb of ["return", "error"]) {
      const request = ["EVAL", `redis.call('INCR', 'n') ${verb}({err = ARGV[1]})`, 0, text];
      const [alone, , , queued] = await client.pipeline([request, ["MULTI"], request, ["EXEC"]]);
      expect(String(alone)).toContain(text);
      expect(String(queued)).toBe(String(alone));
      expect(await client.call("GETDEL", "n")).toBe("2");
    }
});

scenario("the reply to CLIENT CACHING follows an earlier message", async (sim) => {
  const { proxy, owner } = await startBoth(sim);
  const client = await proxy.connect(2, 3);
  await run(client, "CLIENT TRACKING ON OPTIN, SUBSCRIBE c");
  sim.network.route(owner.host, proxy.host).extraDelayMs = 50;
  await owner.must("PUBLISH", "c", "m");
  await client.must("CLIENT", "CACHING", "YES");
  expect(client.messages).toEqual(["m"]);
});

scenario("a watch on database 0 survives AUTH, but runs no script as the former user", async (sim) => {
  const { proxy } = await startBoth(sim, { users });
  const client = await proxy.connect();
  expect((await run(client, "WATCH a, AUTH a p, MULTI, INCR a, EXEC")).at(-1)).toEqual([1]);
  const transaction = "MULTI, EVAL return(redis.call('INCR','{a}secret')) 1 a, EXEC";
  expect(String((await run(client, `WATCH a, ${transaction}`)).at(-1))).toContain(
    "No permissions to access a key",
  );
  expect((await run(client, `AUTH default p, WATCH a, AUTH a p, ${transaction}`)).at(-1)).toBeNull();
});

scenario("a blocking client on database 0 keeps its link while other slots move", async (sim) => {
  const { cluster, proxy, owner, other } = await startBoth(sim);
  const master = (await cluster.ownerOf(slotOf("a")))!;
  const client = await proxy.connect();
  const pop = async () => {
    await run(client, "GET c, RPUSH a job, BLPOP a 0");
    return /^id=(\d+) .* cmd=blpop/m.exec(String(await master.must("CLIENT", "LIST")))![1];
  };
  const id = await pop();
  await migrateSlot(sim, owner, other, slotOf("c"));
  await pop();
  await sim.sleep(1000);
  expect(await pop()).toBe(id);
});

scenario("the link with a user's former rules closes", async (sim) => {
  const { proxy, owner } = await startBoth(sim, { users });
  const client = await proxy.connect(2);
  await run(client, "AUTH a p, INCR a");
  await proxy.configure({ users: { ...users, a: "on >p ~a +@all" } });
  await client.must("INCR", "a");
  await sim.sleep(61_000);
  expect(await client.call("INCR", "a")).toBe(3);
  expect(String(await owner.must("CLIENT", "LIST")).match(/cmd=incr/g)).toHaveLength(1);
});

scenario("the buffered requests of a closed client do not run after its user is deleted", async (sim) => {
  const { proxy, owner } = await startBoth(sim, { users });
  const [client, reader] = [await proxy.connect(2), await proxy.connect(2)];
  await run(client, "AUTH a p, GET a");
  sim.network.route(proxy.host, owner.host).extraDelayMs = 300;
  void run(client, "GET a, CLIENT ID, GET a, CLIENT ID, GET a, CLIENT ID, INCR a");
  await sim.sleep(10);
  client.close();
  await sim.sleep(750);
  await proxy.configure({ users: { default: users.default } });
  sim.network.route(proxy.host, owner.host).extraDelayMs = 0;
  await sim.sleep(2000);
  expect(await reader.call("GET", "a")).toBeNull();
});

scenario("a paused shard does not make every EVALSHA load its script after SCRIPT FLUSH", async (sim) => {
  const { proxy, owner, other } = await startBoth(sim);
  const client = await proxy.connect(2);
  other.process!.isPaused = true;
  await client.must("SCRIPT", "FLUSH");
  const sha = String(await client.must("SCRIPT", "LOAD", "return 1"));
  await sim.sleep(60_000);
  for (let i = 0; i < 50; i++) await client.must("EVALSHA", sha, 0);
  expect(
    Number(/script\|load:calls=(\d+)/.exec(String(await owner.must("INFO", "commandstats")))![1]),
  ).toBeLessThan(5);
});

scenario("the proxy names the missing directive once when it refuses SELECT", async (sim) => {
  const { proxy } = await startBoth(sim, {}, 0, { "cluster-pinned-databases": "no" });
  const replies = await run(await proxy.connect(), "SELECT 1, SELECT 2");
  for (const reply of replies) expect(String(reply)).toContain("not allowed in cluster mode");
  expect(sim.lines.filter((line) => line.includes("lack 'cluster-pinned-databases yes'"))).toHaveLength(1);
});

scenario("SELECT is not refused because of a check that began before the directive was set", async (sim) => {
  const { cluster, proxy, other } = await startBoth(sim, {}, 0, { "cluster-pinned-databases": "no" });
  const [earlier, later] = [await proxy.connect(), await proxy.connect()];
  other.process!.isPaused = true;
  void earlier.call("SELECT", 2);
  await sim.sleep(100);
  for (const server of cluster.servers.filter((each) => each !== other))
    await server.must("CONFIG", "SET", "cluster-pinned-databases", "yes");
  expect(await later.pipeline([["SELECT", 2]], 5000)).toEqual(["OK"]);
});

scenario("a subscriber is closed soon if the owner's machine reboots with its request", async (sim) => {
  const { proxy, owner } = await startBoth(sim);
  const subscriber = await proxy.connect(2, 3);
  await subscriber.must("SUBSCRIBE", "c");
  await owner.must("CLIENT", "PAUSE", 10_000);
  void subscriber.pipeline([["GET", "k"]]);
  await sim.sleep(100);
  owner.losePower();
  owner.start();
  await sim.sleep(3000);
  expect(subscriber.isClosed).toBe(true);
});

scenario(
  "a subscriber is closed soon if the new owner's machine reboots during the handshake",
  async (sim) => {
    const { proxy, owner, other } = await startBoth(sim);
    const subscriber = await proxy.connect(2);
    await subscriber.must("SUBSCRIBE", "c");
    proxy.process.isPaused = true;
    await migrateSlot(sim, owner, other, SLOT);
    other.process!.isPaused = true;
    proxy.process.isPaused = false;
    await sim.sleep(100);
    other.losePower();
    other.start();
    await sim.sleep(3000);
    expect(subscriber.isClosed).toBe(true);
  },
);

scenario("a subscriber of database 0 is closed if its nodes keep failing", async (sim) => {
  const { cluster, proxy } = await startBoth(sim);
  const subscriber = await proxy.connect();
  await subscriber.must("SUBSCRIBE", "c");
  for (let i = 0; i < 3; i++) {
    for (const server of cluster.servers) server.kill();
    await sim.sleep(2000);
    for (const server of cluster.servers) server.start();
    await sim.sleep(500);
  }
  expect(subscriber.isClosed).toBe(true);
});

for (const [scan, add] of [
  ["HSCAN", "HSET k # 1"],
  ["SSCAN", "SADD k #"],
  ["ZSCAN", "ZADD k 1 #"],
] as const)
  scenario(`${scan} returns every element across a move, also in a script`, async (sim) => {
    const { proxy, owner, other } = await startBoth(sim);
    const client = await proxy.connect(2);
    const missing = new Set(Array.from({ length: 1000 }, (_, n) => `element${n}`));
    await client.mustAll(Array.from(missing, (element) => add.replace("#", element).split(" ")));
    const inScript = ["EVAL", "return redis.call(unpack(ARGV))", 0];
    let [cursor, calls] = ["0", 0];
    do {
      const reply = await client.must(...(calls % 2 === 0 ? [] : inScript), scan, "k", cursor, "COUNT", 50);
      const [next, elements] = reply as [string, string[]];
      for (const element of elements) missing.delete(element);
      cursor = next;
      if (++calls === 8) await migrateSlot(sim, owner, other, SLOT);
      expect(calls).toBeLessThan(30);
    } while (cursor !== "0");
    expect(calls).toBeGreaterThan(8);
    expect(missing.size).toBe(0);
  });

scenario("a pinned client does not wait for another shard's unreachable new master", async (sim) => {
  const { cluster, proxy, other } = await startBoth(sim, {}, 1);
  await (await proxy.connect()).must("PSUBSCRIBE", "*");
  const replica = cluster.shardOf(other).find(({ isMaster }) => !isMaster)!;
  proxy.cutOff([replica]);
  await replica.must("CLUSTER", "FAILOVER");
  for (let count = 1; count <= 20; count++) {
    const client = await proxy.connect();
    expect(
      await client.pipeline(
        [
          ["SELECT", 2],
          ["INCR", "k"],
        ],
        200,
      ),
    ).toEqual(["OK", count]);
    await sim.sleep(200);
  }
});
