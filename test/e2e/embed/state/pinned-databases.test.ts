// Tests pinned databases with the methods of a cluster's handle, and behind the HTTP API.
import { expect, test } from "bun:test";
import { type EmbeddedCluster, startCluster } from "../../../../src/embed/index.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { Client } from "../../../support/client.ts";
import { promote } from "../../../support/embed/failover.ts";
import { eventually } from "../../../support/eventually.ts";
import { loopback, startRest } from "../../../support/rest-client.ts";
import { tempDir } from "../../../support/temp.ts";

const scope = fileScope();
const DIRECTIVE = "cluster-pinned-databases";
const PINNED = { masters: 2, config: { [DIRECTIVE]: true } };
const ONE = { database: 1 };

async function connect(cluster: EmbeddedCluster, database = 1): Promise<Client> {
  const client = await Client.open((await cluster.proxy()).port);
  scope.defer(() => client.close());
  await client.ok("SELECT", database);
  return client;
}

/** Returns each node's number of keys in database 1. */
const countsOf = ({ nodes }: EmbeddedCluster): Promise<number[]> =>
  Promise.all(
    nodes.map(async (node) =>
      Number(/db1:keys=(\d+)/.exec(String(await node.command("INFO", "keyspace")))?.[1] ?? 0),
    ),
  );

test("a restore puts a database on the current owner of its slot, and a reset empties it", async () => {
  await using cluster = await startCluster(PINNED);
  const [one, two] = [await connect(cluster), await connect(cluster, 2)];
  await one.ok("MSET", "a", 1, "b", 2);
  await two.ok("MSET", "a", 3, "b", 4);
  const snapshot = await cluster.snapshot();
  await one.ok("SET", "late", 5);
  await cluster.reshard({ slots: [ONE], to: cluster.nodes[1]! });
  expect(cluster.ownerOf(ONE)).toBe(cluster.nodes[1]!);
  const moved = await cluster.snapshot();

  await cluster.restore(snapshot);
  expect(await countsOf(cluster)).toEqual([0, 2, 0, 2]);
  expect(await one.ask("MGET", "a", "b", "late")).toEqual(["1", "2", null]);
  expect(await two.ask("MGET", "a", "b")).toEqual(["3", "4"]);
  // The first reset restarts the nodes, and the second does not.
  for (let round = 0; round < 2; round++) {
    await cluster.reset();
    expect(await countsOf(cluster)).toEqual([0, 0, 0, 0]);
    await cluster.restore(moved);
    expect(await countsOf(cluster)).toEqual([3, 0, 3, 0]);
  }

  await using other = await startCluster({ masters: 1, replicas: 0 });
  expect(await other.restore(snapshot).catch(String)).toContain(`without ${DIRECTIVE}`);
  expect(() => cluster.ownerOf({ database: 0 })).toThrow("from 1 to 15");
});

test("restore, reset and addNode follow a directive that CONFIG SET has changed", async () => {
  await using cluster = await startCluster({ masters: 1 });
  const without = await cluster.snapshot();
  await cluster.command("CONFIG", "SET", DIRECTIVE, "yes");
  const client = await connect(cluster);
  await eventually(() => client.must("MSET", "a", 1, "b", 2));
  const withKeys = await cluster.snapshot();
  for (const undo of [() => cluster.restore(without), () => cluster.reset()]) {
    await undo();
    expect(await countsOf(cluster)).toEqual([0, 0]);
    for (const node of cluster.nodes)
      expect(await node.command("CONFIG", "GET", DIRECTIVE)).toEqual([DIRECTIVE, "no"]);
    await cluster.restore(withKeys);
    expect(await countsOf(cluster)).toEqual([2, 2]);
  }
  await cluster.addNode({ replicaOf: cluster.ownerOf(ONE) });
  expect(await countsOf(cluster)).toEqual([2, 2, 2]);
});

test("a directory keeps the directive, and INFO and CONFIG GET rely on the database's master", async () => {
  const options = { masters: 2, replicas: 0, dir: tempDir(scope) };
  await using first = await startCluster({ ...PINNED, ...options });
  await (await connect(first)).ok("MSET", "a", 1, "b", 2);
  await first.stop();
  await using cluster = await startCluster(options);
  const client = await connect(cluster);
  expect(await client.ask("MGET", "a", "b")).toEqual(["1", "2"]);
  const other = cluster.ownerOf({ database: 2 });
  await other.command("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
  expect(await client.ask("CONFIG", "GET", "maxmemory-policy")).toEqual(["maxmemory-policy", "noeviction"]);
  await eventually(async () => (await client.text("INFO")).includes("db1:keys=2,"));
  await other.kill();
  const partial = /maxmemory_policy:noeviction.*unavailable_shards:1/s;
  await eventually(async () => partial.test(await client.text("INFO")));
  // A list with only database 1 would claim that the other databases are empty.
  expect(await client.text("INFO")).not.toContain("# Keyspace");
});

test("the HTTP API serves a pinned database, and follows a migration and a failover", async () => {
  await using cluster = await startCluster(PINNED);
  const rest = await startRest(scope, { ...loopback(cluster.ports[1]!), database: 1 });
  const many = Array.from({ length: 20_000 }, (_, i) => `k${i}`);
  for (const change of [
    () => {},
    () => cluster.reshard({ slots: [ONE], to: cluster.nodes[1]! }),
    () => promote(cluster, cluster.replicaOf(ONE)!),
  ]) {
    await change();
    expect(
      (
        await rest.post("/multi-exec", [
          ["SET", "a", 1],
          ["RENAME", "a", "b"],
        ])
      ).body,
    ).toEqual([{ result: "OK" }, { result: "OK" }]);
    expect(await rest.must("EVAL", "return redis.call('get', 'b')", 0)).toBe("1");
    expect(await rest.must("SCAN", 0, "COUNT", 100_000, "WITHTYPE")).toEqual(["0", ["b", "string"]]);
    expect(await rest.must("EXISTS", ...many, "b")).toBe(1);
    expect(await rest.must("DBSIZE")).toBe(1);
    expect(await rest.must("INFO", "keyspace")).toContain("db1:keys=1,");
  }
  expect(await cluster.command("DBSIZE")).toBe(0);
});
