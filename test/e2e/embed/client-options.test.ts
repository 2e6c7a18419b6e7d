// Tests that the client options of each handle connect with TLS and a password.
import { expect, test } from "bun:test";
import { Cluster, Redis } from "ioredis";
import { inspect } from "node:util";
import { createClient, createCluster, createSentinel } from "redis";
import { startCluster, startSentinels, startServer } from "../../../src/embed/index.ts";

const OPTIONS = { tls: true, config: { requirepass: "sécret" } };

interface NodeRedis {
  connect(): Promise<unknown>;
  incr(key: string): Promise<unknown>;
  destroy(): unknown;
}

async function expectToConnect(ioredis: Redis | Cluster, nodeRedis: NodeRedis) {
  try {
    await nodeRedis.connect();
    await ioredis.set("visits", 1);
    expect(await nodeRedis.incr("visits")).toBe(2);
  } finally {
    ioredis.disconnect();
    await nodeRedis.destroy();
  }
}

test("a server", async () => {
  await using server = await startServer(OPTIONS);
  await expectToConnect(new Redis(server.ioredisOptions), createClient({ ...server }.nodeRedisOptions));
  expect(inspect(server) + JSON.stringify(server)).not.toContain("sécret");
  expect(Object.assign(server, { ioredisOptions: { db: 1 } }).ioredisOptions.db).toBe(1);
});

test("a cluster and its nodes", async () => {
  await using cluster = await startCluster({ ...OPTIONS, replicas: 0 });
  await expectToConnect(
    new Cluster(cluster.urls, cluster.ioredisOptions),
    createCluster(cluster.nodeRedisOptions),
  );
  const node = cluster.ownerOf("visits");
  await expectToConnect(new Redis(node.ioredisOptions), createClient(node.nodeRedisOptions));
});

test("a Sentinel set", async () => {
  await using set = await startSentinels({ ...OPTIONS, downAfterMs: 600_000 });
  await expectToConnect(new Redis(set.ioredisOptions), createSentinel(set.nodeRedisOptions));
});
