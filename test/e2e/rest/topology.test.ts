// Tests the HTTP API in front of a cluster and of sentinels, and through restarts, migrations and failovers.
import { beforeAll, describe, expect, test } from "bun:test";
import { type EmbeddedCluster, startCluster, startSentinels, startServer } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { promote } from "../../support/embed/failover.ts";
import { eventually } from "../../support/eventually.ts";
import { forceFailover } from "../../support/replication/sentinels.ts";
import { loopback, type RawHttp, type RestClient, startRest } from "../../support/rest-client.ts";

const scope = fileScope();

async function untilDelivered(rest: RestClient, stream: RawHttp, message: string): Promise<void> {
  await rest.must("PUBLISH", "c", message);
  await stream.until(`message,c,${message}`);
}

async function subscribe(rest: RestClient): Promise<RawHttp> {
  const stream = rest.open("GET /subscribe/c");
  await stream.until("subscribe,c,1");
  return stream;
}

/** Waits until a stream that may have missed a message has ended. Returns its working replacement. */
async function resubscribe(rest: RestClient, stream: RawHttp): Promise<RawHttp> {
  await stream.until("event: error\ndata: ERR the stream has ended because");
  const next = await subscribe(rest);
  await untilDelivered(rest, next, "after");
  return next;
}

describe("in front of a cluster", () => {
  const KEYS = Array.from({ length: 30 }, (_, i) => `k${i}`);
  let cluster: EmbeddedCluster;
  let rest: RestClient;
  beforeAll(async () => {
    cluster = await startCluster({
      masters: 3,
      replicas: 1,
      config: { "cluster-node-timeout": 120_000 },
      users: { app: "on >secret ~* +get +set +scan +type", blind: "on >secret ~* +get" },
    });
    scope.defer(() => cluster.stop());
    rest = await startRest(scope, loopback(cluster.ports[0]!));
    await rest.must("MSET", ...KEYS.flatMap((key) => [key, key]));
  });

  test("commands cover the whole cluster", async () => {
    expect(await rest.must("MGET", ...KEYS)).toEqual(KEYS);
    expect(await rest.must("DBSIZE")).toBe(KEYS.length);
    expect(((await rest.must("KEYS", "*")) as string[]).toSorted()).toEqual(KEYS.toSorted());
    expect(await rest.must("INFO", "server")).toContain("redis_version");
    await rest.must(
      "FUNCTION",
      "LOAD",
      "#!lua name=lib\nredis.register_function('f', function(k) return k[1] end)",
    );
    for (const key of KEYS) expect(await rest.must("FCALL", "f", 1, key)).toBe(key);
    expect(await rest.must("FUNCTION", "LIST")).toHaveLength(1);
    expect(await rest.errorOf("CONFIG", "SET", "maxmemory", 1)).toContain("applies to one node");
    expect(await rest.errorOf("ACL", "SETUSER", "x")).toContain("applies to one node");
    await Promise.all([subscribe(rest), subscribe(rest)]);
    const byName = await startRest(scope, {
      addresses: cluster.ports.map((port) => ({ host: "localhost", port })),
    });
    expect(await byName.must("PUBSUB", "NUMSUB", "c", "d")).toEqual(["c", 2, "d", 0]);
    expect(await rest.must("PUBSUB", "CHANNELS")).toEqual(["c"]);
  });

  test("a user without cluster permissions can scan, if it has SCAN", async () => {
    const [app, blind] = await Promise.all(
      ["app", "blind"].map((username) => rest.as({ username, password: "secret" })),
    );
    const found = new Set<string>();
    let cursor = "0";
    do {
      expect(await blind!.errorOf("SCAN", cursor)).toContain("NOPERM");
      const [next, pairs] = (await app!.must("SCAN", cursor, "WITHTYPE")) as [string, string[]];
      for (const word of pairs) found.add(word);
      cursor = next;
    } while (cursor !== "0");
    expect(found).toEqual(new Set([...KEYS, "string"]));
  });

  test("a transaction needs one slot", async () => {
    const { body } = await rest.post("/multi-exec", [
      ["PUBLISH", "none", "m"],
      ["INCR", "{a}n"],
      ["GET", "{a}n"],
    ]);
    expect(body).toEqual([{ result: 0 }, { result: 1 }, { result: "1" }]);
    expect(
      (
        await rest.post("/multi-exec", [
          ["INCR", "{a}n"],
          ["GET", "b"],
        ])
      ).body,
    ).toEqual({ error: expect.stringContaining("belong to different slots") });
    expect(await rest.must("GETDEL", "{a}n")).toBe("1");
  });

  test("a transaction runs nothing on a master where the user lacks MULTI", async () => {
    await cluster.command("ACL", "SETUSER", "uneven", "on", ">secret", "~*", "+@all");
    const user = await rest.as({ username: "uneven", password: "secret" });
    for (const key of ["a", "b", "c"]) {
      await cluster.ownerOf(key).command("ACL", "SETUSER", "uneven", "-multi");
      expect((await user.post("/multi-exec", [["INCR", key]])).body).toEqual({
        error: expect.stringContaining("NOPERM"),
      });
      expect(await rest.must("GET", key)).toBeNull();
      await cluster.ownerOf(key).command("ACL", "SETUSER", "uneven", "+multi");
    }
  });

  test("a pipeline sees its own writes across redirects", async () => {
    const source = cluster.ownerOf("{m}");
    const target = cluster.nodes.find((node) => node.role === "master" && node !== source)!;
    const slot = Number(await source.command("CLUSTER", "KEYSLOT", "{m}"));
    await target.command("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id);
    await source.command("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id);
    const { body } = await rest.post("/pipeline", [
      ["INCR", "{m}"],
      ["DBSIZE"],
      ["INCR", "{m}"],
      ["GET", "{m}"],
    ]);
    expect(body).toEqual([1, KEYS.length + 1, 2, "2"].map((result) => ({ result })));
    for (const node of [target, source]) await node.command("CLUSTER", "SETSLOT", slot, "NODE", target.id);
    expect((await rest.post("/multi-exec", [["GETDEL", "{m}"]])).body).toEqual([{ result: "2" }]);
  });

  test("a slot that is stuck in a migration gives TRYAGAIN, and no transaction runs in part", async () => {
    const source = cluster.ownerOf("{t}");
    const target = cluster.nodes.find((node) => node.role === "master" && node !== source)!;
    const slot = Number(await source.command("CLUSTER", "KEYSLOT", "{t}"));
    await rest.must("SET", "{t}old", 1);
    await source.command("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id);
    // The target is not importing yet, so the two nodes redirect to each other.
    const error = { error: expect.stringContaining("TRYAGAIN") };
    const writes = ["{t}a", "{t}b", "{t}c"].map((key) => ["INCR", key]);
    expect((await rest.post("/pipeline", writes)).body).toEqual([error, error, error]);
    const mixed = [["INCR", "{t}old"], ...writes];
    expect((await rest.post("/multi-exec", mixed)).body).toEqual(error);
    await target.command("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id);
    expect((await rest.post("/multi-exec", mixed)).body).toEqual(error);
    for (const node of [target, source]) await node.command("CLUSTER", "SETSLOT", slot, "STABLE");
    expect(await rest.must("MGET", "{t}old", "{t}a")).toEqual(["1", null]);
    await rest.must("DEL", "{t}old");
  });

  test("a script's redirect is followed to a new master, but not out of the cluster", async () => {
    const outsider = await startServer();
    scope.defer(() => outsider.stop());
    const forged = `return redis.error_reply('MOVED 1 127.0.0.1:${outsider.port}')`;
    expect(await rest.errorOf("EVAL", forged, 0)).toStartWith("400 TRYAGAIN the key has moved");
    const [source, target] = [cluster.ownerOf("{s}"), await cluster.addNode()];
    const slot = Number(await source.command("CLUSTER", "KEYSLOT", "{s}"));
    await target.command("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id);
    await source.command("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id);
    expect(await rest.must("EVAL", "return redis.call('INCR', KEYS[1])", 1, "{s}")).toBe(1);
    expect(await target.command("DBSIZE")).toBe(1);
    for (const node of [target, source]) await node.command("CLUSTER", "SETSLOT", slot, "NODE", target.id);
  });

  test("requests and new subscriptions follow a failover", async () => {
    const key = KEYS.find((each) => cluster.ownerOf(each).slots.some(({ start }) => start === 0))!;
    const [master, replica] = [cluster.ownerOf(key), cluster.replicaOf(key)!];
    await promote(cluster, replica);
    await master.kill();
    expect(await eventually(() => rest.must("GET", key))).toBe(key);
    await untilDelivered(rest, await subscribe(rest), "after");
  });
});

test("the first request after a failover reaches the new master", async () => {
  await using cluster = await startCluster({
    masters: 2,
    replicas: 1,
    config: { "cluster-node-timeout": 120_000 },
  });
  const rest = await startRest(scope, loopback(cluster.ports[0]!));
  const failOver = (key: string): Promise<void> => promote(cluster, cluster.replicaOf(key)!);
  await rest.must("MSET", "a", 1, "b", 1);
  await failOver("a");
  expect(await rest.must("FLUSHALL")).toBe("OK");
  await failOver("b");
  expect((await rest.post("/multi-exec", [["INCR", "b"]])).body).toEqual([{ result: 1 }]);
  const master = cluster.ownerOf("a");
  await failOver("a");
  await master.kill();
  expect(await rest.must("DBSIZE")).toBe(1);
});

test("tokens, streams and blocked requests survive an advanced and a reset clock", async () => {
  await using server = await startServer({ users: { app: "on >secret ~* &* +@all" } });
  const rest = await (
    await startRest(scope, loopback(server.port))
  ).as({ username: "app", password: "secret" });
  const stream = await subscribe(rest);
  const popped = rest.must("BLPOP", "list", 0);
  await eventually(async () => String(await rest.must("INFO", "clients")).includes("blocked_clients:1"));
  await rest.must("SET", "k", "v", "EX", 3000);
  try {
    await server.clock.advance(3_600_000);
    expect(await rest.must("GET", "k")).toBeNull();
  } finally {
    await server.clock.reset();
  }
  await rest.must("SET", "k", "v", "PXAT", Date.now() + 1_800_000);
  expect(await rest.must("GET", "k")).toBe("v");
  await rest.must("RPUSH", "list", "x");
  expect(await popped).toEqual(["list", "x"]);
  await untilDelivered(rest, stream, "after");
});

test("a server may restart and be reset", async () => {
  const server = await startServer();
  scope.defer(() => server.stop());
  const rest = await startRest(scope, { ...loopback(server.port), database: 1 });
  const stream = await subscribe(rest);
  await server.kill();
  expect(await rest.errorOf("PING")).toStartWith("400 ERR shard 127.0.0.1");
  await server.restart();
  await eventually(() => rest.must("PING"));
  const next = await resubscribe(rest, stream);
  await rest.must("SET", "k", "v");
  expect(await rest.must("INFO", "keyspace")).toContain("db1:keys=1");
  await server.reset();
  await resubscribe(rest, next);
  expect(await rest.must("DBSIZE")).toBe(0);
});

test("a solo node may join a cluster", async () => {
  const [first, second] = await Promise.all([startServer(), startServer()]);
  for (const server of [first, second]) scope.defer(() => server.stop());
  const rest = await startRest(scope, loopback(first.port));
  await second.command("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
  await first.command("CLUSTER", "MEET", "127.0.0.1", second.port);
  for (const server of [first, second])
    await eventually(async () =>
      /state:ok\s+cluster_slots_assigned:16384/.test(String(await server.command("CLUSTER", "INFO"))),
    );
  expect(await rest.must("INCR", "n")).toBe(1);
  expect(await second.command("GET", "n")).toBe("1");
});

test("requests and new subscriptions follow the master that sentinels report", async () => {
  const set = await startSentinels({ sentinels: 1, replicas: 1, downAfterMs: 120_000 });
  scope.defer(() => set.stop());
  const [sentinel, master] = [set.sentinels[0]!, set.masters[0]!];
  const rest = await startRest(scope, { ...loopback(sentinel.port), sentinel: { masterName: master.name } });
  const stream = await subscribe(rest);
  await forceFailover(sentinel, master.replicaPorts[0]!);
  await eventually(async () =>
    String(await rest.must("INFO", "server")).includes(`tcp_port:${master.replicaPorts[0]}`),
  );
  expect(await rest.must("SET", "k", "v")).toBe("OK");
  await resubscribe(rest, stream);
});
