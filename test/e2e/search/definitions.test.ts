// Tests that index definitions reach the AOF and replicas, from slotmesh and from a master with RediSearch.
import { expect, test } from "bun:test";
import type { Socket } from "node:net";
import { encodeRequest } from "../../../src/resp/encode.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { parseInfo } from "../../support/info.ts";
import { startFakeMaster } from "../../support/replication/fakemaster.ts";
import {
  attachReplica,
  replicationInfo,
  untilCaughtUp,
  untilLinked,
} from "../../support/replication/replication.ts";
import { indexesRecord, rdbWith, type SavedIndex } from "../../support/search/redisearch-data.ts";
import { startRedis7, startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();
const FLAGS = {
  "cluster-enabled": "no",
  appendonly: "yes",
  "enable-debug-command": "yes",
  "repl-diskless-sync-delay": 0,
  "search-timeout": 0,
};
const [masterServer, replicaServer, chainedServer, redisServer] = await Promise.all([
  startSlotmesh(scope, FLAGS),
  startSlotmesh(scope, FLAGS),
  startSlotmesh(scope, FLAGS),
  startRedis7(scope),
]);
const master = await masterServer.connect();

const create = (name: string): string[] => ["FT.CREATE", name, "SCHEMA", "n", "NUMERIC"];
const namesOf = async (client: Client): Promise<string[]> =>
  ((await client.must("FT._LIST")) as string[]).toSorted();
const find = (client: Client, name: string): Promise<unknown> =>
  client.must("FT.SEARCH", name, "@n:[1 1]", "NOCONTENT");
const streamOf = (...lines: string[]): Buffer =>
  Buffer.concat(lines.map((line) => encodeRequest(line.split(" "))));

const untilRewritten = (client: Client): Promise<unknown> =>
  eventually(async () => {
    const info = parseInfo(await client.text("INFO", "persistence"));
    return info.get("aof_rewrite_in_progress") === "0" && info.get("aof_rewrite_scheduled") === "0";
  });

async function namesInAof(client: Client): Promise<string[]> {
  await untilRewritten(client);
  await client.ok("DEBUG", "LOADAOF");
  await untilRewritten(client);
  return await namesOf(client);
}

test.each(["yes", "no"])("the AOF has the definitions, with aof-use-rdb-preamble %s", async (preamble) => {
  await master.mustAll([
    ["CONFIG", "SET", "aof-use-rdb-preamble", preamble],
    create("flushed"),
    ["FLUSHALL"],
    create("a"),
    create("b"),
    ["HSET", "k", "n", "1"],
  ]);
  expect(await namesInAof(master)).toEqual(["a", "b"]);
  await master.mustAll([
    ["BGREWRITEAOF"],
    ["FT.DROPINDEX", "a"],
    ["EVAL", "return redis.call(unpack(ARGV))", 0, ...create("c")],
  ]);
  expect(await namesInAof(master)).toEqual(["b", "c"]);
  expect(await find(master, "b")).toEqual([1, "k"]);
});

test("replicas get the definitions by full sync, stream and partial resync, and Redis ignores them", async () => {
  await master.mustAll([["FLUSHALL"], create("synced"), ["HSET", "k", "n", "1"]]);
  await (await replicaServer.connect()).mustAll([create("own"), ["SET", "own", "1"]]);
  const replica = await attachReplica(replicaServer, masterServer);
  const [chained, redis] = await Promise.all([
    attachReplica(chainedServer, replicaServer),
    attachReplica(redisServer, masterServer),
  ]);
  expect(await namesOf(chained)).toEqual(["synced"]);

  await master.must(...create("streamed"));
  expect(await master.must("WAIT", 2, 0)).toBe(2);
  expect(await find(replica, "streamed")).toEqual([1, "k"]);

  await master.mustAll([
    ["CLIENT", "KILL", "TYPE", "replica"],
    ["MULTI"],
    ["FT.DROPINDEX", "synced"],
    create("resumed"),
    ["SET", "s", "1"],
    ["EXEC"],
  ]);
  await Promise.all([untilCaughtUp(master, chained), untilCaughtUp(master, redis)]);
  expect(parseInfo(await master.text("INFO", "stats")).get("sync_full")).toBe("2");
  expect(await redis.must("DBSIZE")).toBe(2);

  for (const promoted of [chained, replica]) {
    await promoted.ok("REPLICAOF", "NO", "ONE");
    expect(await namesInAof(promoted)).toEqual(["resumed", "streamed"]);
    expect(await find(promoted, "resumed")).toEqual([1, "k"]);
  }
});

test("a replica follows RediSearch, and stops with its data at a definition that it cannot use", async () => {
  const saved: SavedIndex = { name: "saved", fields: [{ name: "t", type: "TAG" }] };
  const replica = await replicaServer.connect();
  let link: Socket | undefined;
  const fake = await startFakeMaster(scope, (socket, attempt) => {
    const fields = attempt === 0 ? saved.fields : [{ name: "g", type: "GEOSHAPE" } as const];
    const rdb = rdbWith(indexesRecord(26, { ...saved, fields }));
    link = socket;
    socket.write(Buffer.concat([Buffer.from(`+FULLRESYNC ${"a".repeat(40)} 0\r\n$${rdb.length}\r\n`), rdb]));
  });
  await replica.ok("CONFIG", "SET", "replica-serve-stale-data", "yes");
  await replica.ok("REPLICAOF", "127.0.0.1", fake.port);
  await untilLinked(replica);
  const untilField = (name: string, text: string): Promise<unknown> =>
    eventually(async () => (await replicationInfo(replica)).get(name)?.includes(text) === true);

  const complete = streamOf(
    "HSET k n 1",
    "_FT._ALTERIFNX saved SCHEMA ADD n NUMERIC",
    create("verbatim").join(" "),
  );
  const open = streamOf(
    "MULTI",
    "_FT._CREATEIFNX brief SCHEMA n NUMERIC",
    "_FT._DROPINDEXIFX brief _FORCEKEEPDOCS",
    "_FT._CREATEIFNX queued SCHEMA n NUMERIC",
  );
  link!.write(Buffer.concat([complete, open]));
  await untilField("slave_repl_offset", String(complete.length));
  expect(await namesOf(replica)).toEqual(["saved", "verbatim"]);
  expect(await find(replica, "saved")).toEqual([1, "k"]);

  link!.write(streamOf("EXEC", "_FT._CREATEIFNX shapes SCHEMA g GEOSHAPE"));
  await untilField("master_sync_error", "search index saved: FT.CREATE does not support GEOSHAPE");
  expect(await namesOf(replica)).toEqual(["queued", "saved", "verbatim"]);
  await replica.ok("REPLICAOF", "NO", "ONE");
  expect(await namesInAof(replica)).toEqual(["queued", "saved", "verbatim"]);
  expect(await find(replica, "saved")).toEqual([1, "k"]);
});
