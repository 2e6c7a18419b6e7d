// Exchanges vector sets with Redis 8.8 in both directions. A loaded set must have the same contents, a graph that
// finds its elements, and must accept further writes.
import { describe, expect, test } from "bun:test";
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { info, PROMPT_REPLICATION, untilReplicating } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { hasPeer, startPeer } from "../../support/peers.ts";
import { type Random, seeded } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";
import { attachReplica, untilCaughtUp } from "../../support/replication/replication.ts";
import { type Server, type StartOptions, startSlotmesh, subjectIsRedis } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { contentsOf } from "../../support/vector-sets/contents.ts";
import { ModelSet, VARIANTS } from "../../support/vector-sets/model.ts";

/** More than 1000 elements must remain after the removals, or slotmesh would not use its graph. */
const SIZE = repetitions(1300, 5000);
/** A search keeps few candidates, so that it needs a good graph. */
const NARROW = ["EF", 40];
const MARGIN = 0.08;

const scope = fileScope();
type Start = (options?: StartOptions) => Promise<Server>;
const redis: Start = (options) => startPeer(scope, "redis", {}, options);
const slotmesh: Start = (options) =>
  subjectIsRedis() ? redis(options) : startSlotmesh(scope, { "cluster-enabled": "no" }, options);

/** Returns sets whose graphs have been through removals and updates. */
async function fill(client: Client, random: Random): Promise<ModelSet[]> {
  const sets = VARIANTS.map((variant) => new ModelSet(random, variant));
  for (const set of sets)
    await client.mustAll([...set.add(SIZE), ...set.remove(SIZE / 5), ...set.update(SIZE / 10)]);
  await client.mustAll([
    ["VADD", "single", "VALUES", 1, -3, "", "M", 4096],
    ["VADD", "numbers", "VALUES", 2, 0, 0, 12, "SETATTR", 34],
    ["VADD", "numbers", "VALUES", 2, 1, 0, "x".repeat(20_000), "SETATTR", `"${"y".repeat(70_000)}"`],
  ]);
  return sets;
}

const changesOf = (set: ModelSet) => [...set.remove(SIZE / 10), ...set.add(SIZE / 10), ...set.regroup(20)];

async function expectSame(original: Client, copy: Client, sets: readonly ModelSet[]): Promise<void> {
  for (const key of (await original.must("KEYS", "*")) as string[])
    expect(await contentsOf(copy, key), key).toEqual(await contentsOf(original, key));
  for (const set of sets) {
    const [expected, found] = await Promise.all(
      [original, copy].map((each) => set.graphRecall(each, NARROW)),
    );
    expect(found, `the recall of ${set.key}`).toBeGreaterThan(expected! - MARGIN);
  }
}

/** Also applies the same writes to both servers. */
async function expectUsable(original: Client, copy: Client, sets: readonly ModelSet[]): Promise<void> {
  await expectSame(original, copy, sets);
  const writes = sets.flatMap((set) => [...changesOf(set), ...set.update(20)]);
  await Promise.all([original.mustAll(writes), copy.mustAll(writes)]);
  await expectSame(original, copy, sets);
}

async function copyPayloads(from: Client, to: Client): Promise<void> {
  for (const key of (await from.must("KEYS", "*")) as string[]) {
    const { value } = await from.reply("DUMP", key);
    await to.must("RESTORE", key, 0, "bytes" in value ? value.bytes : "", "REPLACE");
  }
}

describe.skipIf(!hasPeer("redis")).each([
  ["Redis to slotmesh", redis, slotmesh],
  ["slotmesh to Redis", slotmesh, redis],
])("from %s", (_, startSource, startTarget) => {
  test("DUMP and RESTORE, and back", () =>
    seeded(async (random) => {
      const [source, target] = [await (await startSource()).connect(), await (await startTarget()).connect()];
      const sets = await fill(source, random);
      await copyPayloads(source, target);
      await expectUsable(source, target, sets);
      await copyPayloads(target, source);
      await expectUsable(target, source, sets);
    }));

  test("an RDB file", () =>
    seeded(async (random) => {
      const server = await startSource();
      const source = await server.connect();
      const sets = await fill(source, random);
      await source.ok("SAVE");
      const dir = tempDir(scope);
      copyFileSync(join(server.dir, "dump.rdb"), join(dir, "dump.rdb"));
      await expectUsable(source, await (await startTarget({ dir })).connect(), sets);
    }));

  test("a full sync, the replication stream and a promotion", () =>
    seeded(async (random) => {
      const server = await startSource();
      const master = await server.connect();
      const sets = await fill(master, random);
      const replica = await attachReplica(await startTarget(), server);
      await expectSame(master, replica, sets);

      const later = VARIANTS.map(
        (variant) => new ModelSet(random, { ...variant, name: `later ${variant.name}` }),
      );
      await master.mustAll([
        ...sets.flatMap(changesOf),
        ...later.flatMap((set) => set.add(50)),
        ["VADD", "numbers", "VALUES", 2, -1, 3, "checked", "CAS"],
        ["MULTI"],
        ["VADD", "numbers", "VALUES", 2, 0.1, 0.7, "text", "EF", 10],
        ["VSETATTR", "numbers", 12, ""],
        ["EXEC"],
        ["EVAL", "return redis.call('VREM', KEYS[1], '')", 1, "single"],
        // Redis 8.8 does not replicate a VADD of an existing element.
        ...(startSource === redis || subjectIsRedis() ? [] : sets.flatMap((set) => set.update(20))),
      ]);
      await untilCaughtUp(master, replica);
      expect(await replica.must("EXISTS", "single")).toBe(0);
      expect(await master.text("INFO", "stats")).toContain("sync_full:1\r");
      await replica.ok("REPLICAOF", "NO", "ONE");
      await expectUsable(master, replica, sets);
    }));
});

test.skipIf(!hasPeer("redis"))("Redis can search a set whose first vector is not finite", async () => {
  const [ours, theirs] = [await (await slotmesh()).connect(), await (await redis()).connect()];
  for (const [i, x] of ["inf", 1, 2].entries())
    await ours.must("VADD", "k", "VALUES", 2, x, 1, `e${i}`, "NOQUANT");
  await copyPayloads(ours, theirs);
  expect(await theirs.must("VSIM", "k", "VALUES", 2, 1, 1)).toEqual(["e1", "e2"]);
});

test.skipIf(!hasPeer("redis"))("VLINKS rounds its scores like Redis", async () => {
  const [ours, theirs] = [await (await slotmesh()).connect(), await (await redis()).connect()];
  await theirs.mustAll([0, 1].map((y) => ["VADD", "k", "VALUES", 2, 1, y, `e${y}`]));
  await copyPayloads(theirs, ours);
  const request = ["VLINKS", "k", "e0", "WITHSCORES"];
  expect(await ours.must(...request)).toEqual(await theirs.must(...request));
});

test.skipIf(!hasPeer("redis") || subjectIsRedis())(
  "only a replica of Redis warns that it misses updates",
  async () => {
    const WARNING = "Redis does not replicate a VADD";
    const [ofSlotmesh, ofRedis] = [await slotmesh(), await slotmesh()];
    for (const [server, master] of [
      [ofSlotmesh, await slotmesh()],
      [ofRedis, await redis()],
    ] as const) {
      const [replica, client] = [await attachReplica(server, master), await master.connect()];
      await client.must("VADD", "k", "VALUES", 2, 1, 0, "a");
      await untilCaughtUp(client, replica);
    }
    await eventually(() => ofRedis.child.output.includes(WARNING));
    expect(ofSlotmesh.child.output).not.toContain(WARNING);
  },
);

test.skipIf(!hasPeer("redis") || subjectIsRedis())(
  "a replica of Redis refuses a planned failover while it has vector sets",
  async () => {
    const config = ["cluster-enabled yes", ...PROMPT_REPLICATION];
    const theirs = await startPeer(scope, "redis", {}, { config });
    const ours = await startSlotmesh(scope, {}, { config });
    const [master, replica] = [await theirs.connect(), await ours.connect()];
    await master.ok("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
    // The failover is to follow the first heartbeats closely, before they have shown the master's version.
    await eventually(async () => (await master.text("CLUSTER", "INFO")).includes("cluster_state:ok"));
    await replica.ok("CLUSTER", "MEET", "127.0.0.1", theirs.port);
    const masterId = await master.text("CLUSTER", "MYID");
    await eventually(async () => (await replica.ask("CLUSTER", "REPLICATE", masterId)) === "OK");
    await untilReplicating([ours.port]);
    await eventually(async () => (await master.ask("VADD", "k", "VALUES", 2, 1, 0, "a")) === 1);
    await master.must("VADD", "k", "VALUES", 2, 0, 1, "a");
    await untilCaughtUp(master, replica);
    await replica.ok("READONLY");
    expect(await replica.must("VEMB", "k", "a")).not.toEqual(await master.must("VEMB", "k", "a"));
    expect(await replica.ask("CLUSTER", "FAILOVER")).toContain("Redis does not replicate a VADD");

    await master.must("DEL", "k");
    await eventually(async () => (await replica.ask("CLUSTER", "FAILOVER")) === "OK");
    await eventually(async () => (await info(ours.port, "replication"))["role"] === "master");
  },
);
