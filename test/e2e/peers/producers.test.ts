// A retry of XADD … IDMP adds no entry, wherever the stream has gone: to another server, to a file, or through a tool.
import { afterEach, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { takeBackup } from "../../support/copy/backups.ts";
import { startDeployment } from "../../support/copy/deployments.ts";
import { Following, runImport } from "../../support/copy/imports.ts";
import { restoreFile } from "../../support/copy/rdb-files.ts";
import { eventually } from "../../support/eventually.ts";
import { hasPeer, startPeer } from "../../support/peers.ts";
import { attachReplica, untilCaughtUp } from "../../support/replication/replication.ts";
import type { Plain } from "../../support/resp.ts";
import { type Server, startRedis, startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
afterEach(() => scope.close());
const FLAGS = { "cluster-enabled": "no", "repl-diskless-sync-delay": 0 };
const start = (product: string): Promise<Server> =>
  product === "redis" ? startPeer(scope, "redis", FLAGS) : startSlotmesh(scope, FLAGS);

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
    const [server, other] = await Promise.all([start("slotmesh"), start("redis")]);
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

test("Redis 7.0 loads the entries in a full sync, applies LMOVEM, and is named when it misses an XADD", async () => {
  const [server, other] = await Promise.all([start("slotmesh"), startRedis(scope, FLAGS)]);
  const master = await server.connect();
  await produce(master, "first");
  const replica = await attachReplica(other, server);
  await master.must("RPUSH", "a", 1, 2, 3);
  await master.must("BLMOVEM", "a", "b", "LEFT", "LEFT", 0, "EXACTLY", 2, "OBO");
  await untilCaughtUp(master, replica);
  expect([await replica.ask("XLEN", "s"), await replica.ask("LRANGE", "b", 0, -1)]).toEqual([2, ["2", "1"]]);
  await produce(master, "second");
  await eventually(() => server.child.output.includes("only Redis 8.6 and later can apply it"));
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
  await produce(source!.client, "followed");
  await following.safe();
  await following.finish();
  expect([await produce(target!.client, "copied"), await produce(target!.client, "followed")]).toEqual([
    copied,
    followed,
  ]);
  expect(await target!.client.must("XLEN", "s")).toBe(4);
});
