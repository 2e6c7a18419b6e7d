// Vitest tests of the fixtures' client options. The type check also verifies that the client libraries accept them.
// test/e2e/embed/vitest.test.ts runs this file.
import { Cluster, Redis } from "ioredis";
import { createClient, createCluster } from "redis";
import { describe, expect, onTestFinished } from "vitest";
import { createTest, test as plain } from "../../../../src/embed/vitest/index.ts";

const secure = createTest({
  server: { tls: true, config: { requirepass: "secret" } },
  cluster: {
    tls: true,
    users: { default: "off", app: "on >secret ~* +@all" },
    login: { username: "app", password: "secret" },
  },
});

describe.each([
  ["by default", plain],
  ["with TLS and a login", secure],
])("%s", (_, test) => {
  test("clients survive a restart of the server", async ({ server }) => {
    const ioredis = new Redis(server.ioredisOptions).on("error", () => {});
    onTestFinished(() => ioredis.disconnect());
    const nodeRedis = createClient(server.nodeRedisOptions).on("error", () => {});
    await nodeRedis.connect();
    onTestFinished(() => nodeRedis.destroy());
    await ioredis.set("key", "value");

    await server.restart({ keepData: true });
    expect(await ioredis.get("key")).toBe("value");
    await expect.poll(() => nodeRedis.get("key"), { timeout: 30_000 }).toBe("value");
  });

  test("clients survive the death of a master", async ({ cluster }) => {
    const ioredis = new Cluster(cluster.ports, cluster.ioredisOptions).on("error", () => {});
    onTestFinished(() => ioredis.disconnect());
    const nodeRedis = createCluster(cluster.nodeRedisOptions).on("error", () => {});
    await nodeRedis.connect();
    onTestFinished(() => nodeRedis.destroy());
    await ioredis.set("key", "value");

    await cluster.until("ok");
    await cluster.ownerOf("key").kill();
    const waiting = ioredis.get("key");
    await cluster.clock.advance(20_000);
    await cluster.until("failed over");
    expect(await waiting).toBe("value");
    await cluster.until(async () => (await nodeRedis.get("key")) === "value");
  });
});

const small = createTest({ cluster: { masters: 1, replicas: 0 } });

small("ioredis finishes connecting while the cluster is down, as BullMQ needs", async ({ cluster }) => {
  const node = cluster.nodes[0]!;
  await node.command("CLUSTER", "DELSLOTS", 0);
  await cluster.until(async () =>
    String(await node.command("CLUSTER", "INFO")).includes("cluster_state:fail"),
  );
  const ioredis = new Cluster(cluster.ports, { ...cluster.ioredisOptions, lazyConnect: true });
  onTestFinished(() => ioredis.on("error", () => {}).disconnect());
  // A stall can fail an attempt, and ioredis then tries again.
  await new Promise(
    (resolve) =>
      void ioredis
        .once("ready", resolve)
        .connect()
        .catch(() => {}),
  );
  expect(ioredis.status).toBe("ready");
});
