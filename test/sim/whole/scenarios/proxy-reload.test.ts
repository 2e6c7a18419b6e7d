// Tests that a reload keeps the proxy's connections to the same shards.
import { expect } from "bun:test";
import { PORT } from "../connection.ts";
import { ProxyServer } from "../proxy.ts";
import { addServer, scenario, startCluster, startStandalone } from "../steps.ts";

const users = { default: "on nopass ~* &* +@all" };
/** Longer than the proxy keeps the shards of a former configuration. */
const RETIREMENT_MS = 65_000;

for (const [kind, before] of [
  ["cluster", "old"],
  ["cluster", ""],
  ["server", "old"],
] as const)
  scenario(
    `clients wait while a ${kind} has replaced the password '${before}' and the proxy has not`,
    async (sim) => {
      const servers =
        kind === "cluster" ? (await startCluster(sim)).servers : [await startStandalone(sim, 1)];
      const shards =
        kind === "cluster" ? {} : { cluster: undefined, servers: [`${servers[0]!.host}:${PORT}:1`] };
      for (const server of servers) await server.must("CONFIG", "SET", "requirepass", before);
      const proxy = await ProxyServer.start(sim, servers, { ...shards, users, redis_auth: before });
      const [early, late, subscriber] = [await proxy.connect(), await proxy.connect(), await proxy.connect()];
      const replies = [early.call("BLPOP", "jobs", 0)];
      await sim.sleep(100);
      for (const server of servers) await server.must("CONFIG", "SET", "requirepass", "new");
      replies.push(late.call("BLPOP", "jobs", 0), subscriber.call("SUBSCRIBE", "c"));
      await sim.sleep(2000);
      await proxy.configure({ ...shards, users, redis_auth: "new", timeout: 9000, fan_out: true });
      await sim.sleep(RETIREMENT_MS);
      await (await proxy.connect()).must("RPUSH", "jobs", "a", "b");
      expect(await Promise.all(replies)).toEqual([
        ["jobs", "a"],
        ["jobs", "b"],
        ["subscribe", "c", 1],
      ]);
      expect(sim.lines.filter((line) => line.includes("cannot use shard"))).toEqual([]);
    },
  );

scenario("a blocked client survives new seeds, and a new redis_user takes effect", async (sim) => {
  const cluster = await startCluster(sim);
  const proxy = await ProxyServer.start(sim, cluster.servers);
  const [client, consumer] = [await proxy.connect(), await proxy.connect()];
  const popped = consumer.call("BLPOP", "jobs", 0);
  await proxy.configure({ cluster: [`${(await addServer(cluster)).host}:${PORT}`], server_connections: 3 });
  await sim.sleep(RETIREMENT_MS);
  await client.must("RPUSH", "jobs", "a");
  expect(await popped).toEqual(["jobs", "a"]);
  for (const server of cluster.servers)
    await server.must("ACL", "SETUSER", "reader", "on", ">pw", "~*", "+@all", "-@write");
  await proxy.configure({ users, redis_user: "reader", redis_auth: "pw" });
  expect(String(await client.call("SET", "c", 1))).toContain("NOPERM");
});

scenario("without redis_auth, clients cannot use the connections that logged in with it", async (sim) => {
  const { servers } = await startCluster(sim);
  for (const server of servers) await server.must("CONFIG", "SET", "requirepass", "pw");
  const proxy = await ProxyServer.start(sim, servers, { redis_auth: "pw" });
  const client = await proxy.connect();
  await client.must("AUTH", "pw");
  await client.must("SET", "c", "secret");
  await proxy.configure({});
  expect(String(await (await proxy.connect()).call("GET", "c"))).toMatch(/ERR shard/);
});

scenario("a client that watches across a change of redis_user does not wait forever", async (sim) => {
  const { servers } = await startCluster(sim);
  for (const server of servers) await server.must("ACL", "SETUSER", "old", "on", ">pw", "~*", "+@all");
  const proxy = await ProxyServer.start(sim, servers, { users, redis_user: "old", redis_auth: "pw" });
  const client = await proxy.connect();
  await client.must("WATCH", "c");
  await proxy.configure({ users });
  for (const server of servers) await server.must("ACL", "DELUSER", "old");
  await sim.sleep(RETIREMENT_MS);
  expect(String(await client.pipeline([["GET", "c"]], 20_000))).toContain("WRONGPASS");
});
