// Runs node-redis's `json` and `bf` methods against an embedded server and an embedded cluster, in RESP2 and RESP3.
import { beforeAll, describe, expect, test } from "bun:test";
import { createClient, createCluster } from "redis";
import { startCluster, startServer } from "../../../src/embed/index.ts";
import { fileScope, type Scope } from "../../support/cleanup.ts";

/** node-redis's timeouts of 5 s are too short for a busy machine. */
const socket = { connectTimeout: 600_000 };
const commandOptions = { timeout: 600_000 };

/** Starts a server. Returns a function that creates a client of it. */
async function serverClients(scope: Scope) {
  const server = await startServer();
  scope.defer(() => server.stop());
  return (RESP: 2 | 3) => createClient({ url: server.url, RESP, socket, commandOptions });
}

/** Starts three masters. Returns a function that creates a client of them. */
async function clusterClients(scope: Scope) {
  const cluster = await startCluster({
    masters: 3,
    replicas: 0,
    config: { "cluster-node-timeout": 600_000 },
  });
  scope.defer(() => cluster.stop());
  const rootNodes = cluster.ports.map((port) => ({ url: `redis://127.0.0.1:${port}` }));
  return (RESP: 2 | 3) => createCluster({ rootNodes, RESP, defaults: { socket }, commandOptions });
}

/** In a cluster of three masters, each of these hash tags belongs to another master. */
const TAGS = ["{a}", "{b}", "{c}"];

describe.each([
  ["a server", serverClients],
  ["a cluster", clusterClients],
] as const)("node-redis on %s", (_name, start) => {
  const scope = fileScope();
  let newClient: Awaited<ReturnType<typeof start>>;

  beforeAll(async () => {
    newClient = await start(scope);
  });

  describe.each([2, 3] as const)("in RESP%d", (protocol) => {
    let client: ReturnType<typeof newClient>;

    beforeAll(async () => {
      client = newClient(protocol);
      client.on("error", () => {});
      await client.connect();
      scope.defer(() => client.close());
    });

    test("client.json stores, changes and queries a document", async () => {
      const key = `order:${protocol}`;
      const tea = { name: "thé", price: 4.5 };
      const pot = { name: "pot", price: 30 };
      expect(await client.json.set(key, "$", { items: [tea], total: 4.5, note: "gift" })).toBe("OK");
      expect(await client.json.arrAppend(key, "$.items", pot)).toEqual([2]);
      expect(await client.json.numIncrBy(key, "$.total", 30)).toEqual([34.5]);
      expect(await client.json.merge(key, "$", { note: null, paid: true })).toBe("OK");
      expect(await client.json.get(key, { path: "$.items[?(@.price > 10)].name" })).toEqual(["pot"]);
      expect(await client.json.get(key)).toEqual({ items: [tea, pot], total: 34.5, paid: true });
      expect(await client.json.del(key)).toBe(1);
      expect(await client.json.get(key)).toBeNull();
    });

    test.each(TAGS)("client.json writes and reads several documents with the hash tag %s", async (tag) => {
      const keys = ["first", "second", "missing"].map((name) => `${tag}${name}:${protocol}`);
      const documents = keys.slice(0, 2).map((key, rank) => ({ key, path: "$", value: { rank } }));
      expect(await client.json.mSet(documents)).toBe("OK");
      expect(await client.json.mGet(keys, "$.rank")).toEqual([[0], [1], null]);
    });

    test.each(TAGS)("client.bf fills and queries a filter with the hash tag %s", async (tag) => {
      const key = `${tag}visitors:${protocol}`;
      expect(await client.bf.reserve(key, 0.0001, 2, { EXPANSION: 4 })).toBe("OK");
      expect(await client.bf.add(key, "ada")).toBe(true);
      expect(await client.bf.mAdd(key, ["ada", "bob", "cy"])).toEqual([false, true, true]);
      expect(await client.bf.exists(key, "bob")).toBe(true);
      expect(await client.bf.mExists(key, ["cy", "dee"])).toEqual([true, false]);
      expect(await client.bf.info(key)).toMatchObject({
        Capacity: 10,
        "Number of filters": 2,
        "Number of items inserted": 3,
      });
    });
  });
});
