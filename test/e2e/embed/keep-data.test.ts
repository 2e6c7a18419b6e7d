// Tests `restart({ keepData: true })`, which restarts an embedded node without losing its keys. A plain
// restart loses the keys, because persistence is off by default when a node runs in a temporary directory.
import { expect, test } from "bun:test";
import { mkdirSync } from "node:fs";
import { type ClusterMember, startCluster, startSentinels, startServer } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { ask, must } from "../../support/client.ts";
import { tempDir } from "../../support/temp.ts";

test("a shard keeps its keys with keepData, and loses them without", async () => {
  await using cluster = await startCluster({ masters: 1 });
  const [master, replica] = cluster.nodes as [ClusterMember, ClusterMember];
  await cluster.fill(100);
  await master.restart({ keepData: true });
  await cluster.until("ok");
  expect([await ask(master, "DBSIZE"), await ask(replica, "DBSIZE")]).toEqual([100, 100]);
  await master.restart(); // must not load the RDB file of the previous restart
  await cluster.until("ok");
  expect([await ask(master, "DBSIZE"), await ask(replica, "DBSIZE")]).toEqual([0, 0]);
});

test("a node that cannot save keeps running with its keys", async () => {
  await using server = await startServer();
  await must(server, "SET", "key", "value");
  mkdirSync(`${server.dir}/dump.rdb`);
  await expect(server.restart({ keepData: true })).rejects.toThrow("could not be saved");
  expect(await ask(server, "GET", "key")).toBe("value");
});

test("keepData is rejected when the keys are already lost", async () => {
  await using server = await startServer();
  await server.kill();
  await expect(server.restart({ keepData: true })).rejects.toThrow("is not running and has no persistence");
  await server.restart();
});

test("a killed node with persistence loads its files", async () => {
  await using server = await startServer({ config: { appendonly: true } });
  await must(server, "SET", "key", "value");
  await server.kill();
  await server.restart({ keepData: true });
  expect(await ask(server, "GET", "key")).toBe("value");
});

test("two servers in one directory keep their own keys", async () => {
  const dir = tempDir(fileScope());
  await using first = await startServer({ dir, config: { "cluster-config-file": "first.conf" } });
  await using second = await startServer({ dir, config: { "cluster-config-file": "second.conf" } });
  for (const server of [first, second]) await must(server, "SET", "port", String(server.port));
  for (const server of [first, second]) {
    await server.restart({ keepData: true });
    expect(await ask(server, "GET", "port")).toBe(String(server.port));
  }
});

test("a paused master and a sentinel restart with keepData", async () => {
  await using set = await startSentinels({ sentinels: 1, replicas: 0 });
  const [master, sentinel] = [set.masters[0]!, set.sentinels[0]!];
  await must(master, "SET", "key", "value");
  master.pause();
  for (const node of [master, sentinel]) await node.restart({ keepData: true });
  expect([await ask(master, "GET", "key"), await ask(sentinel, "PING")]).toEqual(["value", "PONG"]);
});
