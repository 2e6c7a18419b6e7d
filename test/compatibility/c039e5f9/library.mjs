// A program written against the library of c039e5f9: what that release added. It prints "done" if every assertion holds.
// Its argument is a free port, which it intercepts.
import assert from "node:assert/strict";
import { startCluster, startSentinels, startServer } from "slotmesh";
import { request } from "./request.mjs";

const timeoutMs = 60_000;
const address = { host: "127.0.0.1", port: Number(process.argv[2]) };
const url = `redis://${address.host}:${address.port}`;

// A server answers at an intercepted address, and accepts the login in its URL.
{
  const server = await startServer({ intercept: [url.replace("//", "//app:secret@")], timeoutMs });
  assert.deepEqual(await request(address, "AUTH app secret", "SET key 1"), ["+OK", "+OK"]);
  assert.deepEqual(await request(server.ioredisOptions, "GET key"), ["1"]);
  assert.equal(server.nodeRedisOptions.url, server.url);
  await server.stop();
}

// A cluster has one address, and a pinned database moves as a whole.
{
  const config = { "cluster-node-timeout": 60_000, "cluster-pinned-databases": true };
  const cluster = await startCluster({ masters: 2, replicas: 0, config, timeoutMs });
  const proxy = { host: cluster.host, ...(await cluster.proxy()) };
  assert.equal(proxy.url, `redis://${proxy.host}:${proxy.port}`);
  assert.deepEqual(await request(proxy, "SELECT 1", "MSETNX a 1 b 2"), ["+OK", ":1"]);
  const [from, to] = cluster.nodes;
  assert.equal(cluster.ownerOf({ database: 1 }), from);
  assert.equal(cluster.replicaOf({ database: 1 }), undefined);
  await cluster.reshard({ slots: [{ database: 1 }, { start: 0, end: 9 }], to });
  assert.equal(cluster.ownerOf({ database: 1 }), to);
  assert.deepEqual(await request(proxy, "SELECT 1", "MGET a b"), ["+OK", "*2", "1", "2"]);
  assert.equal(cluster.ioredisOptions.redisOptions.maxRetriesPerRequest, null);
  assert.deepEqual(cluster.nodeRedisOptions.rootNodes, [{ url: from.url }, { url: to.url }]);
  await cluster.stop();
}

// Sentinels have the options of clients.
{
  const { ioredisOptions, nodeRedisOptions, masters, stop } = await startSentinels({
    sentinels: 1,
    replicas: 0,
    downAfterMs: 60_000,
    timeoutMs,
  });
  const reply = await request(
    ioredisOptions.sentinels[0],
    `SENTINEL GET-MASTER-ADDR-BY-NAME ${ioredisOptions.name}`,
  );
  assert.deepEqual(reply, ["*2", masters[0].host, String(masters[0].port)]);
  assert.deepEqual(nodeRedisOptions.sentinelRootNodes, ioredisOptions.sentinels);
  await stop();
}

// The set-up line intercepts REDIS_URL.
{
  process.env.REDIS_URL = url;
  const { server } = await import("slotmesh/intercept");
  assert.deepEqual(await request(address, "SET key 2 EX 3600"), ["+OK"]);
  const saved = await server.snapshot();
  await server.reset();
  assert.equal(await server.command("DBSIZE"), 0);
  await server.restore(saved);
  assert.equal(await server.command("GET", "key"), "2");
  await server.clock.advance(7_200_000);
  assert.equal(await server.command("GET", "key"), null);
  await (await server.start()).stop();
}

console.log("done");
