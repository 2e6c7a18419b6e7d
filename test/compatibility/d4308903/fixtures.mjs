// A test file written against `slotmesh/vitest` of d4308903.
import { createTest, test } from "slotmesh/vitest";
import { describe, expect } from "vitest";

test("a test can advance the clock", async ({ server }) => {
  await server.command("SET", "kept", 1);
  await server.command("SET", "expiring", 1, "EX", 3600);
  await server.clock.advance(7_200_000);
  expect(await server.command("KEYS", "*")).toEqual(["kept"]);
});

describe("in a concurrent suite", { concurrent: true }, () => {
  test(
    "a sequential test can advance it too",
    { concurrent: false, sequential: true },
    async ({ server }) => {
      expect(await server.command("DBSIZE")).toBe(0);
      await server.clock.advance(1);
    },
  );
});

const seeded = createTest({
  server: { config: { requirepass: "secret" }, seed: (server) => server.command("SET", "seed", 1) },
  cluster: {
    masters: 1,
    replicas: 0,
    users: { app: "on >pw ~* +@all" },
    login: { username: "app", password: "pw" },
  },
});

seeded("the fixtures have their seed and the options of clients", async ({ server, cluster }) => {
  expect(await server.command("GET", "seed")).toBe("1");
  expect(server.ioredisOptions).toMatchObject({ host: server.host, port: server.port, password: "secret" });
  expect(server.nodeRedisOptions).toMatchObject({ url: server.url, password: "secret" });
  expect(cluster.ioredisOptions).toMatchObject({ redisOptions: { username: "app", password: "pw" } });
  expect(cluster.nodeRedisOptions).toMatchObject({
    rootNodes: [{ url: cluster.urls[0] }],
    defaults: { username: "app" },
  });
});
