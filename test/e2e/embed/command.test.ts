// Tests `command()` of a server, a cluster, a Sentinel set and their nodes.
import { afterAll, beforeAll, beforeEach, describe, expect, spyOn, test } from "bun:test";
import { type EmbeddedCluster, startCluster, startSentinels, startServer } from "../../../src/embed/index.ts";
import { Slots } from "../../../src/engine/keyspace/slots.ts";
import { blockMs } from "../../../src/io/clock.ts";
import { Client } from "../../support/client.ts";
import { PENDING_STREAM } from "../../support/deferred.ts";
import { eventually } from "../../support/eventually.ts";
import { forceFailover } from "../../support/replication/sentinels.ts";

describe("a server", () => {
  test("converts arguments and replies without loss", async () => {
    await using server = await startServer();
    const { command } = server;
    const binary = Uint8Array.of(0, 255, 13, 10);
    expect(await command("MSET", "", "\uFEFFé", binary, binary, "n", 2n ** 53n)).toBe("OK");
    expect(await command("MGET", "", binary, "missing")).toEqual(["\uFEFFé", binary, null]);
    expect(await command("INCR", "n")).toBe(2n ** 53n + 1n);
    expect(await command("ZADD", "z", -Infinity, "a", 1.5, "b")).toBe(2);
    const nested = (await command("EVAL", "return {1, redis.error_reply('MY error')}", 0)) as unknown[];
    expect(nested[1]).toBeInstanceOf(Error);
    const large = "x".repeat(3_000_000);
    await command("SET", "large", large);
    expect((await command("GET", "large")) === large).toBe(true);
    await expect(command("LPOP", "n")).rejects.toThrow(/^WRONGTYPE/);
    await expect(command("SET k v")).rejects.toThrow("unknown command");
    await expect(command("SET", "k", undefined as never)).rejects.toThrow(
      "argument 2 of the command must be",
    );
    await expect(command(["GET"] as never)).rejects.toThrow("the command name must be");
    for (const [name, ...args] of ["select 1", "MULTI", "SUBSCRIBE a", "CLIENT REPLY OFF"].map((r) =>
      r.split(" "),
    ))
      await expect(command(name!, ...args)).rejects.toThrow("keeps no connection state");
  });

  test("needs no access, and follows renamed commands", async () => {
    const config = { "rename-command": ["multi", "begin"], "enable-debug-command": "local" };
    await using server = await startServer({ tls: true, users: { default: "off" }, config });
    await server.command("CONFIG", "SET", "maxclients", 1, "requirepass", "secret");
    expect(await server.command("EVAL", "return redis.call('INCR', 'n')", 0)).toBe(1);
    // The server may not have seen the close of the connection with which `startServer` checked it.
    await eventually(async () =>
      /connected_clients:1\r/.test(String(await server.command("INFO", "clients"))),
    );
    expect(await server.command("DEBUG", "SLEEP", 0)).toBe("OK");
    await expect(server.command("BEGIN")).rejects.toThrow("does not support MULTI");
  });

  test("runs calls in order, but does not wait for a blocked or paused one", async () => {
    await using server = await startServer();
    server.slowOn({ command: "incr", ms: 5, times: 1 });
    const counts = Array.from({ length: 10_000 }, (_, i) => i + 1);
    expect(await Promise.all(counts.map(() => server.command("INCR", "n")))).toEqual(counts);
    const popped = server.command("BLPOP", "list", 0);
    await server.command("CLIENT", "PAUSE", 600_000, "WRITE");
    const pushed = server.command("RPUSH", "list", "a");
    await server.command("CLIENT", "UNPAUSE");
    expect(await Promise.all([popped, pushed])).toEqual([["list", "a"], 1]);
    setTimeout(() => void server.command("SET", "late", 1), 1);
    while ((await server.command("GET", "late")) === null); // must not starve the timer
  });

  test("does not wait for a call that blocks after its preparation", async () => {
    await using server = await startServer();
    await server.command("EVAL", PENDING_STREAM, 1, "s");
    const options = ["CLAIM", 3_600_000, "BLOCK", 0, "STREAMS", "s", ">"];
    const read = server.command("XREADGROUP", "GROUP", "g", "c", ...options);
    expect(await server.command("XADD", "s", "99999-0", "f", "v")).toBe("99999-0");
    expect(JSON.stringify(await read)).toContain("99999-0");
  });

  test("runs earlier calls before a snapshot or a reset", async () => {
    await using server = await startServer();
    const increment = (): void => {
      for (let i = 0; i < 1000; i++) void server.command("INCR", "n");
    };
    increment();
    const snapshot = await server.snapshot();
    increment();
    await server.reset();
    expect(await server.command("GET", "n")).toBeNull();
    await server.restore(snapshot);
    expect(await server.command("GET", "n")).toBe("1000");
    server.slowOn({ command: "get", ms: 3_600_000 });
    await Promise.all([server.command("GET", "n"), server.reset()]);
  });

  test("a reset undoes the calls that were queued behind a slow one", async () => {
    await using server = await startServer();
    server.slowOn({ command: "get", ms: 3_600_000 });
    const calls = [server.command("GET", "n")];
    for (let i = 0; i < 5000; i++) calls.push(server.command("INCR", "n"));
    calls.push(server.command("BLPOP", "list", 0));
    await server.reset();
    await server.command("RPUSH", "list", "a");
    expect((await Promise.all(calls)).at(-1)).toBeNull();
    expect(await server.command("KEYS", "*")).toEqual(["list"]);
  });

  test.each(["stop", "kill"] as const)("%s ends a blocked call", async (end) => {
    await using server = await startServer();
    const outcome = server.command("BLPOP", "list", 0).catch(String);
    await server.command("PING");
    server.pause();
    await expect(server.command("PING")).rejects.toThrow("is paused");
    await server[end]();
    expect(await outcome).toContain("before it replied");
    await expect(server.command("PING")).rejects.toThrow("is not running");
    await server.restart();
    expect(await server.command("PING")).toBe("PONG");
  });
});

describe("a cluster", () => {
  let cluster: EmbeddedCluster;
  beforeAll(async () => {
    cluster = await startCluster({ config: { "cluster-node-timeout": 60_000 } });
  });
  beforeEach(() => cluster.reset());
  afterAll(() => cluster.stop());

  test("covers all shards", async () => {
    const { command, nodes } = cluster;
    expect(await command("RANDOMKEY")).toBeNull();
    await command("SET", "a", 0);
    expect(await command("RANDOMKEY")).toBe("a");
    expect(await command("MSET", "a", 1, "b", 2, "c", 3)).toBe("OK");
    expect(await command("MGET", "c", "x", "a", "b")).toEqual(["3", null, "1", "2"]);
    expect(await command("WAIT", 1, 0)).toBe(1);
    expect(await cluster.replicaOf("a")!.command("GET", "a")).toBe("1");
    await expect(cluster.ownerOf("b").command("GET", "a")).rejects.toThrow(/^MOVED/);
    await expect(command("MSETNX", "a", 1, "b", 2)).rejects.toThrow(/^CROSSSLOT/);
    await expect(command("MSET", "a", 1, "b")).rejects.toThrow("wrong number of arguments");
    expect(await command("KEYS", "*")).toEqual(["b", "c", "a"]);
    expect(await command("SCAN", 0, "COUNT", 1, "MATCH", "[ab]")).toEqual(["0", ["b", "a"]]);
    await expect(command("SCAN", 7)).rejects.toThrow("invalid cursor");
    expect(await command("DEL", "a", "b", "x")).toBe(2);
    await cluster.fill(100);
    expect(await command("DBSIZE")).toBe(101);
    await command("FLUSHALL");
    expect(await command("DBSIZE")).toBe(0);

    await command("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() return 7 end)");
    for (const key of ["a", "b", "c"]) expect(await command("FCALL", "f", 1, key)).toBe(7);
    const digest = (await command("SCRIPT", "LOAD", "return 1")) as string;
    await command("CONFIG", "SET", "hz", 11);
    await command("ACL", "SETUSER", "app", "on");
    for (const node of nodes) {
      expect(await node.command("SCRIPT", "EXISTS", digest)).toEqual([1]);
      expect(await node.command("CONFIG", "GET", "hz")).toEqual(["hz", "11"]);
      expect(await node.command("ACL", "USERS")).toContain("app");
    }
  });

  test("finds the keys of a slot that is half migrated", async () => {
    const [source, target] = [cluster.ownerOf("a"), cluster.ownerOf("b")];
    const slot = (await cluster.command("CLUSTER", "KEYSLOT", "a")) as number;
    await cluster.command("MSET", "{a}1", 1, "{a}2", 2);
    await target.command("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id);
    await source.command("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id);
    const migrate = (key: string): Promise<unknown> =>
      source.command("MIGRATE", target.host, target.port, key, 0, 60_000);
    await migrate("{a}1");
    expect(await cluster.command("GET", "{a}1")).toBe("1");
    const values = cluster.command("MGET", "{a}1", "{a}2"); // waits until one node has both keys
    source.failOn({ command: "rename", error: "TRYAGAIN later", times: 2 });
    await migrate("{a}2");
    expect(await values).toEqual(["1", "2"]);
    expect(await cluster.command("RENAME", "{a}1", "{a}2")).toBe("OK");
  });

  test("SCAN finds a key that migrates to a master that has already answered", async () => {
    const [target, slow, source] = [cluster.ownerOf("b"), cluster.ownerOf("c"), cluster.ownerOf("a")];
    const slot = (await cluster.command("CLUSTER", "KEYSLOT", "a")) as number;
    await cluster.command("SET", "a", 1);
    await target.command("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id);
    await source.command("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id);
    await slow.command("CLIENT", "PAUSE", 500);
    const scan = cluster.command("SCAN", 0);
    await source.command("MIGRATE", target.host, target.port, "a", 0, 60_000);
    expect(await scan).toEqual(["0", ["a"]]);
  });

  test("DBSIZE and KEYS wait while two masters have the same key", async () => {
    const [source, target] = [cluster.ownerOf("a"), cluster.ownerOf("b")];
    const slot = (await cluster.command("CLUSTER", "KEYSLOT", "a")) as number;
    await cluster.command("SET", "a", 1);
    await target.command("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id);
    await source.command("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id);
    await source.command("MIGRATE", target.host, target.port, "a", 0, 60_000, "COPY");
    const replies = Promise.all([cluster.command("DBSIZE"), cluster.command("KEYS", "*")]);
    await source.command("MIGRATE", target.host, target.port, "a", 0, 60_000, "REPLACE");
    expect(await replies).toEqual([1, ["a"]]);
  });

  test("DBSIZE fails after seconds if a large slot has a repeated key, whatever database is selected", async () => {
    await using own = await startCluster({ replicas: 0, config: { "cluster-pinned-databases": "yes" } });
    const [source, target] = [own.ownerOf("a"), own.ownerOf("b")];
    const slot = (await own.command("CLUSTER", "KEYSLOT", "a")) as number;
    await own.command("SET", "a", 1);
    await target.command("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id);
    await source.command("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id);
    await source.command("MIGRATE", target.host, target.port, "a", 0, 60_000, "COPY");
    const client = await Client.open(target.port); // closes when the cluster stops
    await client.must("SELECT", 1);
    await client.must("PING");
    const { keysInSlot } = Slots.prototype;
    using listings = spyOn(Slots.prototype, "keysInSlot").mockImplementation(function (this: Slots, ...args) {
      blockMs(50);
      keysInSlot.apply(this, args);
    });
    await expect(own.command("DBSIZE")).rejects.toThrow("Two masters have the same key");
    expect(listings.mock.calls.length).toBeLessThan(100);
  });

  test("a fault affects the request, but not the checks for moving slots", async () => {
    await cluster.command("MSET", "a", 1, "b", 2);
    for (const node of cluster.nodes)
      for (const command of ["info", "cluster"]) node.failOn({ command, error: "ERR injected" });
    expect(await cluster.command("DBSIZE")).toBe(2);
    expect(await cluster.command("SCAN", 0)).toEqual(["0", ["b", "a"]]);
    cluster.ownerOf("a").failOn({ command: "dbsize", error: "ERR injected" });
    await expect(cluster.command("DBSIZE")).rejects.toThrow("ERR injected");
  });

  test("runs a script once, whatever error it returns", async () => {
    const script = "redis.call('INCR', KEYS[1]) return redis.error_reply(ARGV[1])";
    const owner = cluster.ownerOf("a");
    owner.failOn({ command: "eval", error: "TRYAGAIN later", times: 2 });
    const errors = ["TRYAGAIN own", "LOADING own", `MOVED 15495 ${owner.host}:${owner.port}`];
    for (const error of errors)
      await expect(cluster.command("EVAL", script, 1, "a", error)).rejects.toThrow(error);
    expect(await cluster.command("GET", "a")).toBe("3");
  });

  test("refuses a partial result, and follows a failover", async () => {
    await cluster.command("MSET", "a", 1, "b", 2);
    await cluster.until("ok");
    const [master, replica] = [cluster.ownerOf("b"), cluster.replicaOf("b")!];
    for (const node of cluster.nodes) await node.command("CONFIG", "SET", "cluster-fast-fail", "no");
    await master.kill();
    for (const [name, ...args] of [["GET", "b"], ["DBSIZE"], ["DEL", "a", "b"]])
      await expect(cluster.command(name!, ...args)).rejects.toThrow(`port ${master.port} is not running`);
    expect(await cluster.command("ECHO", "hello")).toBe("hello");
    await replica.command("CLUSTER", "FAILOVER", "TAKEOVER");
    expect(await cluster.command("MGET", "a", "b")).toEqual(["1", "2"]);
    expect(await cluster.command("DBSIZE")).toBe(2);
  });
});

describe("commandIn", () => {
  test("selects a database of a server for one call, in order with the calls of command", async () => {
    await using server = await startServer({ config: { databases: 4 } });
    const { command, commandIn } = server;
    const calls = [
      commandIn(1, "SET", "k", "v"),
      command("GET", "k"),
      commandIn(1, "MOVE", "k", 0),
      command("GET", "k"),
    ];
    expect(await Promise.all(calls)).toEqual(["OK", null, 1, "v"]);
    await expect(commandIn(4, "DEL", "k")).rejects.toThrow("ERR DB index is out of range");
    for (const database of [-1, 16, 0.5, "one" as never])
      await expect(commandIn(database, "DEL", "k")).rejects.toThrow("the database must be");
    expect(await commandIn<number>(0, "DBSIZE")).toBe(1);
  });

  test("reaches the owner of a pinned database, also after a move and a failover", async () => {
    await using cluster = await startCluster({
      masters: 2,
      replicas: 1,
      config: { "cluster-pinned-databases": true },
    });
    const { command, commandIn } = cluster;
    await cluster.fill(10);
    expect(await commandIn(2, "MSETNX", "a", 1, "b", 2)).toBe(1);
    const expectDatabase = async (): Promise<void> => {
      expect(await commandIn(2, "DBSIZE")).toBe(2);
      expect(await commandIn(2, "EVAL", "return #redis.call('KEYS', '*')", 0)).toBe(2);
      expect(await commandIn(2, "SCAN", 0, "MATCH", "a", "COUNT", 1)).toEqual(["0", ["a"]]);
      expect(await commandIn(2, "INFO", "keyspace")).toContain("db2:keys=2");
      expect(await commandIn(2, "SPUBLISH", "b", "message")).toBe(0);
    };
    await expectDatabase();
    const other = cluster.ownerOf({ database: 1 });
    await expect(other.commandIn(2, "GET", "a")).rejects.toThrow(/^MOVED 8878 /);
    await cluster.reshard({ slots: [{ database: 2 }], to: other });
    await expectDatabase();
    await cluster.until("ok");
    const replica = cluster.replicaOf({ database: 2 })!;
    expect(await replica.commandIn(2, "MGET", "a", "b")).toEqual(["1", "2"]);
    await cluster.failover(replica);
    await expectDatabase();

    await commandIn(2, "CONFIG", "SET", "maxclients", 99);
    for (const node of cluster.nodes)
      expect(await node.command("CONFIG", "GET", "maxclients")).toContain("99");
    await commandIn(2, "FLUSHDB");
    expect([await commandIn(2, "DBSIZE"), await command("DBSIZE")]).toEqual([0, 10]);
  });

  test("rejects on a cluster without pinned databases", async () => {
    await using cluster = await startCluster({ masters: 2, replicas: 0 });
    for (const [name, ...args] of [["SET", "k", "v"], ["FLUSHDB"], ["PING"]])
      await expect(cluster.commandIn(1, name!, ...args)).rejects.toThrow("SELECT is not allowed");
  });
});

describe("an unfinished call leaves nothing behind", () => {
  let cluster: EmbeddedCluster;
  beforeAll(async () => void (cluster = await startCluster({ masters: 1, replicas: 0 })));
  afterAll(() => cluster.stop());

  /** Starts a write that is retried until the fault has been removed, or has affected `times` attempts. */
  function retriedWrite(times?: number): Promise<unknown> {
    cluster.nodes[0]!.failOn({ command: "set", error: "CLUSTERDOWN The cluster is down", times });
    return cluster.command("SET", "key", "late").catch(String);
  }

  test.each<[string, () => Promise<unknown>]>([
    ["a command that is being retried", retriedWrite],
    ["fill", () => cluster.fill(12_000)],
  ])("after a reset: %s", async (_, write) => {
    const written = write();
    await cluster.reset();
    await written;
    expect(await cluster.command("DBSIZE")).toBe(0);
  });

  test("after a restore: a command that is being retried", async () => {
    const empty = await cluster.snapshot();
    const written = retriedWrite(100);
    await cluster.restore(empty);
    expect(await written).toBe("OK");
    expect(await cluster.command("DBSIZE")).toBe(0);
  });
});

test("a Sentinel set uses the current master", async () => {
  await using set = await startSentinels({ sentinels: 1, downAfterMs: 60_000 });
  const [sentinel, replica] = [set.sentinels[0]!, set.masters[0]!.replicas[0]!];
  await set.command("SET", "k", "old");
  await set.command("WAIT", 1, 0);
  await forceFailover(sentinel, replica.port);
  expect(await set.command("GETSET", "k", "new")).toBe("old");
  expect(await replica.command("GET", "k")).toBe("new");
});

test("a write that waits for FAILOVER does not delay FAILOVER ABORT", async () => {
  await using set = await startSentinels({ sentinels: 1, downAfterMs: 600_000 });
  const master = set.masters[0]!;
  master.replicas[0]!.pause();
  await master.command("INCR", "n");
  await master.command("FAILOVER");
  const replies = [master.command("INCR", "n"), master.command("FAILOVER", "ABORT")];
  expect(await Promise.all(replies)).toEqual([2, "OK"]);
});
