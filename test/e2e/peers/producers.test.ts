// A retry of XADD … IDMP adds no entry, wherever the stream has gone: to another server, to a file, or through a tool.
import { afterEach, expect, test } from "bun:test";
import { Selection } from "../../../src/copy/selection.ts";
import { verify } from "../../../src/copy/verify/verify.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { takeBackup } from "../../support/copy/backups.ts";
import { startDeployment } from "../../support/copy/deployments.ts";
import { Following, runImport } from "../../support/copy/imports.ts";
import { RecordingUi } from "../../support/copy/operator-ui.ts";
import { restoreFile } from "../../support/copy/rdb-files.ts";
import { eventually } from "../../support/eventually.ts";
import { hasPeer, startPeer } from "../../support/peers.ts";
import { attachReplica, untilCaughtUp } from "../../support/replication/replication.ts";
import type { Plain } from "../../support/resp.ts";
import {
  type Flags,
  type Server,
  type StartOptions,
  startRedis7,
  startSlotmesh,
} from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
afterEach(() => scope.close());
const FLAGS = { "cluster-enabled": "no", "repl-diskless-sync-delay": 0 };
const start = (product: string, flags: Flags = {}, options: StartOptions = {}): Promise<Server> =>
  product === "redis"
    ? startPeer(scope, "redis", { ...FLAGS, ...flags }, options)
    : startSlotmesh(scope, { ...FLAGS, ...flags }, options);

/** Sends two messages, and returns their entry IDs. */
const produce = async (client: Pick<Client, "must">, message: string): Promise<Plain[]> => [
  await client.must("XADD", "s", "IDMP", "p", message, "MAXLEN", "~", 1000, "*", "f", "v"),
  await client.must("XADD", "s", "IDMPAUTO", "q", "*", "f", message),
];

test.skipIf(!hasPeer("redis")).each([
  ["slotmesh", "redis"],
  ["redis", "slotmesh"],
])("a retry after a failover from %s to %s", async (from, to) => {
  const [server, other] = await Promise.all([start(from), start(to)]);
  const master = await server.connect();
  const synced = await produce(master, "in the full sync");
  const replica = await attachReplica(other, server);
  const streamed = await produce(master, "in the stream");
  expect(await produce(master, "in the stream")).toEqual(streamed);
  await untilCaughtUp(master, replica);
  await replica.ok("REPLICAOF", "NO", "ONE");
  expect(await produce(replica, "in the full sync")).toEqual(synced);
  expect(await produce(replica, "in the stream")).toEqual(streamed);
  expect(await replica.ask("XLEN", "s")).toBe(4);
});

test.skipIf(!hasPeer("redis"))(
  "Redis 8.8 as a replica adds a message again once it has expired",
  async () => {
    const [server, other] = await Promise.all([
      start("slotmesh", { "repl-check-commands": "no" }),
      start("redis"),
    ]);
    const master = await server.connect();
    const replica = await attachReplica(other, server);
    await master.must("XADD", "s", "*", "f", "v");
    await master.ok("XCFGSET", "s", "IDMP-DURATION", 1);
    await eventually(async () => {
      await master.must("XADD", "s", "IDMP", "p", "i", "*", "f", "v");
      return (await master.ask("XLEN", "s")) === 3;
    });
    await untilCaughtUp(master, replica);
    expect(await replica.ask("XRANGE", "s", "-", "+")).toEqual(await master.ask("XRANGE", "s", "-", "+"));
  },
);

test.skipIf(!hasPeer("redis")).each([
  ["redis", "slotmesh", "yes"],
  ["redis", "slotmesh", "no"],
  ["slotmesh", "redis", "yes"],
  ["slotmesh", "redis", "no"],
])("a retry after the AOF of %s is loaded by %s, aof-use-rdb-preamble %s", async (from, to, preamble) => {
  const flags = { appendonly: "yes", "aof-use-rdb-preamble": preamble };
  const writer = await start(from, flags);
  const client = await writer.connect();
  const rewritten = await produce(client, "rewritten");
  await client.must("BGREWRITEAOF");
  await eventually(async () =>
    /aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0/.test(await client.text("INFO", "persistence")),
  );
  const appended = await produce(client, "appended");
  await produce(client, "appended");
  await writer.stop();
  const loaded = await (await start(to, flags, { dir: writer.dir })).connect();
  expect(await produce(loaded, "rewritten")).toEqual(rewritten);
  expect(await produce(loaded, "appended")).toEqual(appended);
  expect(await loaded.ask("XLEN", "s")).toBe(4);
});

test("Redis 7.0 loads the entries in a full sync, applies LMOVEM, and makes the master refuse IDMP", async () => {
  const [server, other] = await Promise.all([start("slotmesh"), startRedis7(scope, FLAGS)]);
  const master = await server.connect();
  await produce(master, "first");
  const replica = await attachReplica(other, server);
  await master.must("RPUSH", "a", 1, 2, 3);
  await master.must("BLMOVEM", "a", "b", "LEFT", "LEFT", 0, "EXACTLY", 2, "OBO");
  await untilCaughtUp(master, replica);
  expect([await replica.ask("XLEN", "s"), await replica.ask("LRANGE", "b", 0, -1)]).toEqual([2, ["2", "1"]]);
  expect(await master.ask("XADD", "s", "IDMP", "p", "second", "*", "f", "v")).toStartWith("-NOREPLICAS");
});

test("a retry after a backup and a restore", async () => {
  const [source, target] = await Promise.all([startDeployment(scope), startDeployment(scope)]);
  const ids = await produce(source.client, "m");
  const directory = tempDir(scope);
  await takeBackup(source.target, directory);
  // A large stream is restored in pieces.
  for (const options of [{}, { largeStreamBytes: 1 }]) {
    await target.empty();
    await restoreFile(directory, target, options);
    const sides = [{ path: directory }, { server: target.target }] as const;
    expect(await verify(...sides, { selection: new Selection() }, new RecordingUi())).toMatchObject({
      ok: true,
      a: { keys: 1 },
    });
    expect(await produce(target.client, "m")).toEqual(ids);
  }
});

test.skipIf(!hasPeer("redis")).each([
  ["redis", "slotmesh"],
  ["slotmesh", "redis"],
] as const)("a retry after an import from %s to %s", async (from, to) => {
  const [source, target] = await Promise.all(
    [from, to].map((product) => startDeployment(scope, { product })),
  );
  const copied = await produce(source!.client, "copied");
  expect((await runImport(source!, target!, { method: "scan" })).warnings).toEqual([]);
  expect(await produce(target!.client, "copied")).toEqual(copied);
  await target!.empty();
  const following = new Following(source!, target!);
  await following.copied();
  const followed = await produce(source!.client, "followed");
  await eventually(async () => (await target!.client.must("XLEN", "s")) === 4);
  await source!.client.must("CONFIG", "RESETSTAT");
  await produce(source!.client, "followed");
  await source!.client.must("SET", "last", 1);
  await eventually(async () => (await target!.client.must("EXISTS", "last")) === 1);
  await following.safe();
  await following.finish();
  // A retry must not make the import copy the whole stream again.
  expect(await source!.client.must("INFO", "commandstats")).not.toContain("cmdstat_dump");
  expect([await produce(target!.client, "copied"), await produce(target!.client, "followed")]).toEqual([
    copied,
    followed,
  ]);
  expect(await target!.client.must("XLEN", "s")).toBe(4);
});

test("a retry whose entry has been deleted does not make an import copy the stream again", async () => {
  const [source, target] = await Promise.all([startDeployment(scope), startDeployment(scope)]);
  const ids = await produce(source.client, "deleted");
  await source.client.must("XDEL", "s", ...ids.map(String));
  const following = new Following(source, target, { method: "psync" });
  await following.copied();
  await source.client.must("CONFIG", "RESETSTAT");
  await produce(source.client, "deleted");
  await following.finish();
  expect(await source.client.must("INFO", "commandstats")).not.toContain("cmdstat_dump");
  expect(await produce(target.client, "deleted")).toEqual(ids);
});

test("an import keeps the idempotent ID of an XADD that trims its own entry", async () => {
  const [source, target] = await Promise.all([startDeployment(scope), startDeployment(scope)]);
  const following = new Following(source, target, { method: "psync" });
  await following.copied();
  const id = await source.client.must("XADD", "s", "IDMP", "p", "i", "MAXLEN", 0, "*", "f", "v");
  await following.finish();
  expect(await target.client.must("XADD", "s", "IDMP", "p", "i", "*", "f", "v")).toBe(id);
});
