// A write to the source of a compaction rule also changes the destination, although the request does not name it.
import { expect } from "bun:test";
import type { Simulation } from "../../io/simulation.ts";
import { SLOT_COUNT } from "../cluster.ts";
import { PORT } from "../connection.ts";
import { Router } from "../router.ts";
import { keyIn } from "../scenarios/support/testbed.ts";
import { mastersOf } from "../search/cluster/steps.ts";
import type { Server } from "../server.ts";
import {
  killAndRestart,
  migrateSlot,
  scenario,
  startCluster,
  startStandalone,
  untilCaughtUp,
  untilInfo,
  untilLogged,
  untilMigrationEnds,
  untilState,
} from "../steps.ts";
import { additionOf, createRule, valuesOf } from "./steps.ts";

const SLOT = 0;
const [RAW, SUMS] = [keyIn(SLOT, "raw"), keyIn(SLOT, "sums")];
const SAVING = "rdb_bgsave_in_progress";

const oneTo = (last: number): number[] => Array.from({ length: last }, (_, i) => i + 1);

/** Expects the buckets 1 to `last` in the source, and all except the open one in the destination. */
async function expectBuckets(server: Server, last: number, source = RAW, destination = SUMS): Promise<void> {
  expect(await valuesOf(server, source)).toEqual(oneTo(last));
  expect(await valuesOf(server, destination)).toEqual(oneTo(last - 1));
}

for (const [name, keys] of [
  ["source", [RAW, SUMS]],
  ["destination", [SUMS, RAW]],
] as const)
  scenario(`a rule survives a key-by-key migration that moves its ${name} first`, async (sim) => {
    const cluster = await startCluster(sim, { replicas: 1 });
    const [from, to] = mastersOf(cluster);
    const router = new Router(cluster);
    await createRule(from, RAW, SUMS);
    await to.must("CLUSTER", "SETSLOT", SLOT, "IMPORTING", from.id);
    await from.must("CLUSTER", "SETSLOT", SLOT, "MIGRATING", to.id);
    expect(await router.call(SLOT, ...additionOf(RAW, 1))).toBeNumber();

    await from.must("MIGRATE", to.host, PORT, keys[0], 0, 1000);
    for (const request of [
      additionOf(RAW, 9),
      ["TS.MADD", RAW, 90, 9],
      ["TS.INCRBY", RAW, 1, "TIMESTAMP", 90],
      ["TS.DEL", RAW, "-", "+"],
      ["TS.GET", SUMS, "LATEST"],
    ]) {
      expect(await router.call(SLOT, ...request), String(request)).toStartWith("-TRYAGAIN");
      expect(await router.send(SLOT, [["MULTI"], request, ["EXEC"]]), String(request)).toContain("TRYAGAIN");
    }
    expect(await router.call(SLOT, "TS.RANGE", RAW, "-", "+")).toEqual([[10, "1"]]);

    await from.must("MIGRATE", to.host, PORT, keys[1], 0, 1000);
    expect(await router.call(SLOT, ...additionOf(RAW, 2))).toBeNumber();
    for (const server of [to, from]) await server.must("CLUSTER", "SETSLOT", SLOT, "NODE", to.id);
    await to.must(...additionOf(RAW, 3));
    await expectBuckets(to, 3);
    await cluster.untilHealthy();
    expect(await cluster.shardOf(to)[1]!.must("DEBUG", "DIGEST")).toBe(await to.must("DEBUG", "DIGEST"));
  });

scenario("a script that declares only the source loses no bucket in a key-by-key migration", async (sim) => {
  const cluster = await startCluster(sim);
  const [from, to] = mastersOf(cluster);
  const router = new Router(cluster);
  for (const first of [0, 1]) {
    const slot = SLOT + first;
    const keys = [keyIn(slot, "raw"), keyIn(slot, "sums")] as const;
    await createRule(from, ...keys);
    await from.must(...additionOf(keys[0], 1));
    await to.must("CLUSTER", "SETSLOT", slot, "IMPORTING", from.id);
    await from.must("CLUSTER", "SETSLOT", slot, "MIGRATING", to.id);
    await from.must("MIGRATE", to.host, PORT, keys[first]!, 0, 1000);
    const reply = await router.call(slot, "EVAL", "return redis.call('TS.ADD', KEYS[1], 90, 9)", 1, keys[0]);
    expect(reply).toMatch(/^-(TRYAGAIN|ERR Unable to execute command .* undeclared keys)/);
    await from.must("MIGRATE", to.host, PORT, keys[1 - first]!, 0, 1000);
    for (const server of [to, from]) await server.must("CLUSTER", "SETSLOT", slot, "NODE", to.id);
    await to.must(...additionOf(keys[0], 2));
    await expectBuckets(to, 2, ...keys);
  }
});

scenario("a rule survives an atomic migration during which its source gets samples", async (sim) => {
  const cluster = await startCluster(sim, { replicas: 1 });
  const [from, to] = mastersOf(cluster);
  const router = new Router(cluster);
  await createRule(from, RAW, SUMS);
  let last = 0;
  // The migration takes so few round trips that it can end before a separate request arrives.
  const migrate = ["CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", SLOT, SLOT, "NODE", to.id];
  await from.connect().mustAll([migrate, additionOf(RAW, ++last)]);
  do expect(await router.call(SLOT, ...additionOf(RAW, ++last))).toBeNumber();
  while (router.lastConnection!.host !== to.host);
  expect(await untilMigrationEnds(sim, from)).toMatchObject({ state: "success" });
  await expectBuckets(to, last);
  await cluster.untilHealthy();
  expect(await cluster.shardOf(to)[1]!.must("DEBUG", "DIGEST")).toBe(await to.must("DEBUG", "DIGEST"));
});

/** The keys of a pair are in different slots, so a snapshot reaches them at different times and in both orders. */
const PAIRS = oneTo(20).map((n) => [`raw:${n}`, `sums:${n}`] as const);

/** Starts a server whose snapshots are slow. Each source has two samples. */
async function startWithRules(sim: Simulation): Promise<Server> {
  const server = await startStandalone(sim, 1);
  for (const [source, destination] of PAIRS) {
    await createRule(server, source, destination);
    for (const n of [1, 2]) await server.must(...additionOf(source, n));
  }
  await server.must("MSET", ...oneTo(2000).flatMap((n) => [`filler:${n}`, n]));
  server.process!.readingMs = 0.1; // a snapshot reads the clock after each slot
  return server;
}

/** Closes a bucket of every source while a snapshot is running: directly, in a transaction or in a script. */
async function writeDuringSnapshot(server: Server, isRunning: () => Promise<boolean>): Promise<void> {
  const connection = server.connect();
  for (const [index, [source]] of PAIRS.entries()) {
    const request = additionOf(source, 3);
    const forms = [
      [request],
      [["MULTI"], request, ["EXEC"]],
      [["EVAL", "redis.call(unpack(ARGV))", 0, ...request]],
    ];
    await connection.mustAll(forms[index % forms.length]!);
    if (index === forms.length) expect(await isRunning()).toBe(true);
  }
}

scenario("a snapshot has both series of a rule from before a concurrent write", async (sim) => {
  const server = await startWithRules(sim);
  await server.must("BGSAVE");
  await writeDuringSnapshot(server, async () => (await server.info("persistence"))[SAVING] === "1");
  await untilInfo(sim, server, "persistence", SAVING, "0");
  await killAndRestart(sim, server);
  for (const pair of PAIRS) await expectBuckets(server, 2, ...pair);
});

scenario("writes to sources during a full sync leave master and replica equal", async (sim) => {
  const master = await startWithRules(sim);
  const replica = await startStandalone(sim, 2);
  await replica.must("REPLICAOF", master.host, PORT);
  const isSyncing = async (): Promise<boolean> =>
    /state=(wait_bgsave|send_bulk)/.test((await master.info("replication"))["slave0"] ?? "");
  await untilLogged(sim, replica, "Full resync from master");
  await writeDuringSnapshot(master, isSyncing);
  await untilCaughtUp(sim, replica, master);
  expect(await replica.must("DEBUG", "DIGEST")).toBe(await master.must("DEBUG", "DIGEST"));
  for (const pair of PAIRS) await expectBuckets(replica, 3, ...pair);
});

for (const place of ["the same node", "another node"])
  scenario(
    `a solo node's rule across slots refuses writes in a cluster until it is deleted, with its destination on ${place}`,
    async (sim) => {
      const directives = { "cluster-enabled": "yes" };
      const [solo, peer] = [
        await startStandalone(sim, 1, directives),
        await startStandalone(sim, 2, directives),
      ];
      const elsewhere = keyIn(SLOT + 1, "sums");
      await createRule(solo, RAW, elsewhere);
      for (const n of [1, 2]) await solo.must(...additionOf(RAW, n));

      await solo.must("CLUSTER", "ADDSLOTSRANGE", 0, SLOT_COUNT - 1);
      await solo.must("CLUSTER", "MEET", peer.host, PORT);
      await untilState(sim, [solo, peer], "ok");
      peer.id = String(await peer.must("CLUSTER", "MYID"));
      const owner = place === "another node" ? peer : solo;
      if (owner === peer) await migrateSlot(sim, solo, peer, SLOT + 1);
      for (const request of [additionOf(RAW, 9), ["TS.INCRBY", RAW, 1], ["TS.DEL", RAW, "-", "+"]])
        expect(await solo.call(...request)).toMatch(/^-ERR .* another slot: remove it with TS.DELETERULE/);
      expect(await valuesOf(solo, RAW)).toEqual([1, 2]);

      await solo.must("TS.DELETERULE", RAW, elsewhere);
      await solo.must(...additionOf(RAW, 3));
      expect([await valuesOf(solo, RAW), await valuesOf(owner, elsewhere)]).toEqual([[1, 2, 3], [1]]);
    },
  );
