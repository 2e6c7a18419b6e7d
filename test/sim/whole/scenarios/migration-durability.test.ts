// Power failures just after a migration. The source deletes its keys, so the target must have them on disk first.
// The source and the target's replicas must remember the slot's new owner.
import { expect, spyOn, test } from "bun:test";
import { slotOf } from "../../../support/load/slots.ts";
import { pickSeed } from "../../../support/random.ts";
import { systemError } from "../../io/disk/errors.ts";
import { simulate, type Simulation } from "../../io/simulation.ts";
import { Cluster, ownsSlot } from "../cluster.ts";
import { beginAtomicMigration, migrateKeyByKey, migrationStates } from "../migrations.ts";
import {
  CONFIG_SAVED_MS,
  cut,
  lineOf,
  migrateSlot,
  scenario,
  start,
  startCluster,
  untilInfo,
  untilMigrationEnds,
  untilPromoted,
  untilState,
} from "../steps.ts";

/** A hash tag of the first shard. */
const TAG = "b";
const SLOT = slotOf(TAG);
const KEY_COUNT = 50;

test.each(["everysec", "no"])("imported keys survive a power failure with appendfsync %s", (appendfsync) => {
  simulate(pickSeed(), async (sim) => {
    const cluster = await Cluster.start(sim, { directives: { appendonly: "yes", appendfsync } });
    const [source, target] = cluster.servers;
    for (let i = 0; i < KEY_COUNT; i++) await cluster.retry(source!, "SET", `{${TAG}}${i}`, "x".repeat(500));
    await beginAtomicMigration(source!, target!, SLOT);
    await sim.until("the slot has moved", async () => (await migrationStates(source!))?.[0] === "success");
    target!.losePower();
    target!.start();
    await cluster.untilHealthy();
    expect(await target!.call("CLUSTER", "COUNTKEYSINSLOT", SLOT)).toBe(KEY_COUNT);
  });
});

const SNAPSHOTS = { appendonly: "no", save: "3600 1" };

async function startWithKeys(sim: Simulation): Promise<Cluster> {
  const cluster = await Cluster.start(sim, { directives: SNAPSHOTS });
  for (let i = 0; i < KEY_COUNT; i++) await cluster.retry(cluster.servers[0]!, "SET", `{${TAG}}${i}`, "x");
  return cluster;
}

scenario("a target without an AOF saves before it takes a slot, however long that takes", async (sim) => {
  const cluster = await startWithKeys(sim);
  const [source, target] = cluster.servers;
  await target!.must("CONFIG", "SET", "rdb-key-save-delay", 400_000);
  await beginAtomicMigration(source!, target!, SLOT);
  const hasMoved = async () => (await migrationStates(source!))?.[0] === "success";
  await sim.until("the slot has moved", hasMoved, 60_000);
  target!.losePower();
  target!.start();
  await cluster.untilHealthy();
  expect(await target!.call("CLUSTER", "COUNTKEYSINSLOT", SLOT)).toBe(KEY_COUNT);
});

scenario("the source keeps a slot whose target cannot save", async (sim) => {
  const [source, target] = (await startWithKeys(sim)).servers;
  const writeAt = target!.volume.writeAt.bind(target!.volume);
  const fault = spyOn(target!.volume, "writeAt").mockImplementation((file, from, bytes) => {
    if (Buffer.from(bytes).includes("REDIS00")) throw systemError("ENOSPC", "write");
    return writeAt(file, from, bytes);
  });
  await beginAtomicMigration(source!, target!, SLOT);
  expect((await untilMigrationEnds(sim, source!))["message"]).toContain("cannot save its RDB file");
  fault.mockRestore();
  expect(await source!.call("GET", `{${TAG}}0`)).toBe("x");
});

scenario("a target without an AOF saves a slot that it has received key by key", async (sim) => {
  const cluster = await startWithKeys(sim);
  const [source, target] = cluster.servers;
  await migrateKeyByKey(cluster, source!, target!, SLOT);
  await untilInfo(sim, target!, "persistence", "rdb_changes_since_last_save", "0");
  target!.kill();
  target!.start();
  await cluster.untilHealthy();
  expect(await target!.call("CLUSTER", "COUNTKEYSINSLOT", SLOT)).toBe(KEY_COUNT);
});

scenario("a source does not serve a migrated slot after a power failure", async (sim) => {
  const cluster = await Cluster.start(sim, { directives: { "cluster-node-timeout": 15_000 } });
  const [source, target, other] = cluster.servers;
  await sim.sleep(CONFIG_SAVED_MS);
  cut(sim, [target!], [other!]); // only the target can report the new owner
  await migrateSlot(sim, source!, target!, SLOT);
  source!.losePower();
  target!.kill();
  await untilState(sim, [source!.start()], "ok");
  const write = source!.connect().call("SET", TAG, "1");
  await sim.sleep(1000);
  target!.start();
  expect(await write).toStartWith(`-MOVED ${SLOT} ${target!.host}`);
});

scenario(
  "a source that has deleted a slot's keys does not take the slot back after a power failure",
  async (sim) => {
    const cluster = await Cluster.start(sim, { directives: { appendonly: "yes", appendfsync: "always" } });
    const [source, target, other] = cluster.servers;
    await cluster.retry(source!, "SET", TAG, "1");
    await sim.sleep(CONFIG_SAVED_MS);
    const heal = cut(sim, [target!], [other!]); // only the source learns of the new owner
    await migrateSlot(sim, source!, target!, SLOT);
    await sim.sleep(20);
    source!.losePower();
    target!.losePower();
    source!.start();
    await sim.sleep(5000);
    heal();
    target!.start();
    await cluster.untilHealthy();
    expect(await (await cluster.ownerOf(SLOT))!.call("GET", TAG)).toBe("1");
  },
);

/** Migrates a slot with one key. The source can write its AOF, but no nodes.conf without the slot. */
async function migrateFromFullDisk(sim: Simulation): Promise<{ cluster: Cluster; heal: () => void }> {
  const cluster = await Cluster.start(sim, { directives: { appendonly: "yes", appendfsync: "always" } });
  const [source, target, other] = cluster.servers;
  await cluster.retry(source!, "SET", TAG, "1");
  await sim.sleep(CONFIG_SAVED_MS);
  const heal = cut(sim, [target!], [other!]); // only the source learns of the new owner
  const { volume } = source!;
  const writeAt = volume.writeAt.bind(volume);
  const fault = spyOn(volume, "writeAt").mockImplementation((file, from, bytes) => {
    if (Buffer.from(bytes).includes(`connected 0-${SLOT - 1} `)) throw systemError("ENOSPC", "write");
    return writeAt(file, from, bytes);
  });
  await migrateSlot(sim, source!, target!, SLOT);
  await sim.sleep(20);
  fault.mockRestore();
  return { cluster, heal };
}

scenario("a source that cannot save a slot's new owner loses no key in a power failure", async (sim) => {
  const { cluster, heal } = await migrateFromFullDisk(sim);
  const [source, target] = cluster.servers;
  source!.losePower();
  target!.losePower();
  source!.start();
  await sim.sleep(5000);
  heal();
  target!.start();
  await cluster.untilHealthy();
  expect(await (await cluster.ownerOf(SLOT))!.call("GET", TAG)).toBe("1");
});

scenario("a source deletes a migrated slot's keys once it can save the new owner", async (sim) => {
  const [source] = (await migrateFromFullDisk(sim)).cluster.servers;
  expect(await source!.call("DBSIZE")).toBe(1);
  await sim.until("the key is deleted", async () => (await source!.call("DBSIZE")) === 0);
});

scenario("a replica that loses power with its master keeps a slot that has just migrated", async (sim) => {
  const directives = { appendonly: "yes", appendfsync: "always" };
  const cluster = await startCluster(sim, { replicas: 1, directives });
  const source = (await cluster.ownerOf(SLOT))!;
  const target = cluster.servers.find((server) => server.isMaster && server !== source)!;
  const replica = cluster.shardOf(target).find((server) => server !== target)!;
  // The second move needs no new configEpoch, so no peer sends the replica an UPDATE.
  await migrateKeyByKey(cluster, source, target, SLOT + 1);
  await sim.sleep(CONFIG_SAVED_MS);
  await migrateKeyByKey(cluster, source, target, SLOT);
  const hasLearned = async () => ownsSlot((await lineOf(replica, target))!, SLOT);
  await sim.until("the replica knows the new owner", hasLearned, 5000, 1);
  for (const server of [target, replica]) server.losePower();
  await start(sim, replica);
  expect(await hasLearned()).toBe(true);
  await replica.must("CLUSTER", "FAILOVER", "TAKEOVER");
  await untilPromoted(sim, replica);
  await start(sim, target);
  await cluster.untilHealthy();
  expect([(await cluster.ownerOf(SLOT))?.name, target.isMaster]).toEqual([replica.name, false]);
});
