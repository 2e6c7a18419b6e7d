// Tests that an embedded node keeps its keys when it is killed or restarted, unless the caller asks to lose them.
import { expect, test } from "bun:test";
import { mkdirSync, readdirSync, rmdirSync } from "node:fs";
import {
  type ClusterMember,
  type NodeHandle,
  startCluster,
  startSentinels,
  startServer,
} from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { ask, must } from "../../support/client.ts";
import { tempDir } from "../../support/temp.ts";

const END = {
  runs: async () => {},
  "was killed": (node: NodeHandle) => node.kill(),
  "was stopped": (node: NodeHandle) => node.stop(),
  "got SHUTDOWN": (node: NodeHandle) => ask(node, "SHUTDOWN").then(String, String),
};

test.each([
  ["a temporary directory", () => undefined],
  ["a lasting directory", () => tempDir(fileScope())],
])("in %s, a shard keeps its keys unless loseData is set", async (_, makeDir) => {
  await using cluster = await startCluster({ masters: 1, dir: makeDir() });
  const [master, replica] = cluster.nodes as [ClusterMember, ClusterMember];
  const countKeys = async (): Promise<unknown> => {
    await cluster.until("ok");
    return [await ask(master, "DBSIZE"), await ask(replica, "DBSIZE")];
  };
  await cluster.fill(100);
  for (const [i, [name, end]] of Object.entries(END).entries()) {
    await must(master, "SET", name, "value");
    await end(master);
    await master.restart();
    expect(await countKeys(), name).toEqual([101 + i, 101 + i]);
  }
  for (const node of cluster.nodes) await node.kill();
  for (const node of cluster.nodes) await node.restart();
  expect(await countKeys()).toEqual([104, 104]);
  await master.restart({ loseData: true });
  expect(await countKeys()).toEqual([0, 0]);
});

test("command() counts all keys right after the restart of a master", async () => {
  await using cluster = await startCluster({ masters: 3, replicas: 1 });
  await cluster.fill(100);
  await cluster.ownerOf("key").restart();
  expect(await cluster.command("DBSIZE")).toBe(100);
});

test("a killed server returns with its databases, expiry times, functions and indexes, and writes no file before", async () => {
  await using server = await startServer();
  await server.commandIn(3, "SET", "key", "value", "EX", 1000);
  await server.command(
    "FUNCTION",
    "LOAD",
    "#!lua name=lib\nredis.register_function('f', function() return 7 end)",
  );
  await server.command("FT.CREATE", "index", "SCHEMA", "name", "TAG");
  for (const count of [1, 2]) {
    expect(await server.command<number>("INCR", "counter")).toBe(count);
    await server.kill();
    expect(readdirSync(server.dir).filter((name) => !name.startsWith("node"))).toEqual([]);
    await server.restart();
  }
  expect(await server.commandIn<number>(3, "TTL", "key")).toBeWithin(900, 1001);
  expect([await ask(server, "FCALL", "f", "0"), await ask(server, "FT._LIST")]).toEqual([7, ["index"]]);
});

test("the keys of a killed server outlast a failed restart", async () => {
  await using server = await startServer();
  await must(server, "SET", "key", "value");
  await server.kill();
  mkdirSync(`${server.dir}/dump.rdb`);
  await expect(server.restart()).rejects.toThrow("dump.rdb");
  rmdirSync(`${server.dir}/dump.rdb`);
  await server.restart();
  expect(await ask(server, "GET", "key")).toBe("value");
});

test.each([{ save: "" }, { appendonly: false }])("with %j, a kill loses the keys", async (config) => {
  await using server = await startServer({ config });
  await must(server, "SET", "key", "value");
  await server.kill();
  await server.restart();
  expect(await ask(server, "DBSIZE")).toBe(0);
});

test("a restart keeps the writes that followed CONFIG SET appendonly no", async () => {
  await using server = await startServer({
    dir: tempDir(fileScope()),
    config: { save: "", appendonly: true },
  });
  await must(server, "CONFIG", "SET", "appendonly", "no");
  await must(server, "SET", "key", "value");
  await server.restart();
  expect(await ask(server, "GET", "key")).toBe("value");
});

test("only keepData overwrites a fixture", async () => {
  await using server = await startServer({ dir: tempDir(fileScope()), config: { save: "" } });
  await must(server, "SAVE");
  for (const keepData of [undefined, true]) {
    await must(server, "SET", "key", "value");
    await server.restart({ keepData });
    expect(await ask(server, "DBSIZE")).toBe(keepData ? 1 : 0);
  }
});

test("a reset and a restore last through a kill", async () => {
  for (const dir of [undefined, tempDir(fileScope())]) {
    await using server = await startServer({ dir });
    const keysAfterKill = async (): Promise<unknown> => {
      await server.kill();
      await server.restart();
      return await ask(server, "KEYS", "*");
    };
    await must(server, "SET", "saved", "value");
    const snapshot = await server.snapshot();
    await server.reset();
    expect(await keysAfterKill()).toEqual([]);
    await must(server, "SET", "later", "value");
    await server.restore(snapshot);
    expect(await keysAfterKill()).toEqual(["saved"]);
    await server.kill();
    await server.reset();
    expect(await keysAfterKill()).toEqual([]);
  }
});

test("a node that cannot save keeps running with its keys", async () => {
  await using server = await startServer();
  await must(server, "SET", "key", "value");
  mkdirSync(`${server.dir}/dump.rdb`);
  await expect(server.restart()).rejects.toThrow("could not be saved");
  expect(await ask(server, "GET", "key")).toBe("value");
});

test("startSentinels refuses a directory, in which it would keep nothing", async () => {
  await expect(startSentinels({ dir: "data" } as never)).rejects.toThrow("keeps no data after stop");
});

test("a killed node with persistence loads its files", async () => {
  await using server = await startServer({ config: { appendonly: true } });
  await must(server, "SET", "key", "value");
  await server.kill();
  await server.restart();
  expect(await ask(server, "GET", "key")).toBe("value");
});

test("two servers in one directory keep their own keys", async () => {
  const dir = tempDir(fileScope());
  await using first = await startServer({ dir, config: { "cluster-config-file": "first.conf" } });
  await using second = await startServer({ dir, config: { "cluster-config-file": "second.conf" } });
  for (const server of [first, second]) await must(server, "SET", "port", String(server.port));
  for (const server of [first, second]) {
    await server.restart();
    expect(await ask(server, "GET", "port")).toBe(String(server.port));
  }
});

test("a paused master and a sentinel restart", async () => {
  await using set = await startSentinels({ sentinels: 1, replicas: 0 });
  const [master, sentinel] = [set.masters[0]!, set.sentinels[0]!];
  await must(master, "SET", "key", "value");
  master.pause();
  for (const node of [master, sentinel]) await node.restart();
  expect([await ask(master, "GET", "key"), await ask(sentinel, "PING")]).toEqual(["value", "PONG"]);
});
