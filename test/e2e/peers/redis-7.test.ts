// Exchanges a stream with Redis 7.0 in every way. Its consumers need RDB version 11, which that server cannot read.
import { afterEach, expect, test } from "bun:test";
import { copyFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { mustRunCli } from "../../support/copy/cli.ts";
import { attachReplica, untilCaughtUp } from "../../support/replication/replication.ts";
import { type Flags, type Server, startRedis7, startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
afterEach(() => scope.close());
const FLAGS = { "cluster-enabled": "no", "repl-diskless-sync-delay": 0 };

const WRITES = [
  ...[1, 2, 3].map((id) => ["XADD", "s", id, "f", "v"]),
  ["XGROUP", "CREATE", "s", "g", 0],
  ["XGROUP", "CREATECONSUMER", "s", "g", "idle"],
  ["XREADGROUP", "GROUP", "g", "ann", "COUNT", 2, "STREAMS", "s", ">"],
  ["ZADD", "z", "3.3", "m"],
  ["SADD", "set", "a"],
];

async function filled(server: Server): Promise<Client> {
  const client = await server.connect();
  await client.mustAll(WRITES);
  return client;
}

const startOurs = (flags: Flags = {}): Promise<Server> => startSlotmesh(scope, { ...FLAGS, ...flags });

async function expectData(client: Client): Promise<void> {
  expect(await client.must("XLEN", "s")).toBe(3);
  expect(await client.must("XPENDING", "s", "g")).toEqual([2, "1-0", "2-0", [["ann", "2"]]]);
  expect(await client.must("XINFO", "CONSUMERS", "s", "g")).toHaveLength(2);
  expect(Number(await client.must("ZSCORE", "z", "m"))).toBe(3.3);
  expect(await client.must("SMEMBERS", "set")).toEqual(["a"]);
}

async function expectLoaded(file: string): Promise<void> {
  const dir = tempDir(scope);
  copyFileSync(file, join(dir, "dump.rdb"));
  await expectData(await (await startRedis7(scope, {}, { dir })).connect());
}

test.each(["to", "from"])("a full sync and MIGRATE carry the data %s Redis 7.0", async (direction) => {
  const [ours, theirs] = await Promise.all([startOurs(), startRedis7(scope)]);
  const [source, target] = direction === "to" ? [ours, theirs] : [theirs, ours];
  const master = await filled(source);
  const replica = await attachReplica(target, source);
  await expectData(replica);
  const { value } = await master.reply("DUMP", "s");
  await master.ok("RESTORE", "s", 0, value.kind === "bulk" ? value.bytes : "", "REPLACE");
  await untilCaughtUp(master, replica);
  await expectData(replica);
  expect(await replica.text("INFO", "stats")).toContain("unexpected_error_replies:0");

  await replica.ok("REPLICAOF", "NO", "ONE");
  await replica.ok("FLUSHALL");
  await master.ok("MIGRATE", "127.0.0.1", target.port, "", 0, 60_000, "KEYS", "z", "s", "set");
  await expectData(replica);
  expect(await master.must("DBSIZE")).toBe(0);
});

test("with rdb-dialect redis7, Redis 7.0 loads a dump and a backup", async () => {
  const server = await startOurs();
  const client = await filled(server);
  const [dump, backup] = [join(server.dir, "dump.rdb"), join(tempDir(scope), "backup")];
  await client.ok("SAVE");
  expect(readFileSync(dump, "latin1")).toStartWith("REDIS0011");
  await client.ok("CONFIG", "SET", "rdb-dialect", "redis7");
  await client.ok("SAVE");
  await expectLoaded(dump);
  await mustRunCli(["backup", server.address, backup]);
  await expectLoaded(join(backup, "shard-1.rdb"));
});
