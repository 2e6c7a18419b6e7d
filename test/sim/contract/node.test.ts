// The contract of a data type with a whole node, for all samples at once: persistence, replication, eviction
// and migration. engine.test.ts has the contract with the engine.
import "../../support/debug-engine.ts";
import { expect } from "bun:test";
import { slotOf } from "../../support/load/slots.ts";
import type { Argument, Plain } from "../../support/resp.ts";
import type { Simulation } from "../io/simulation.ts";
import { isError } from "../whole/connection.ts";
import { migrateKeyByKey } from "../whole/migrations.ts";
import type { Server } from "../whole/server.ts";
import {
  addReplica,
  attachReplica,
  killAndRestart,
  migrateSlot,
  scenario,
  startCluster,
  startStandalone,
  untilCaughtUp,
  untilInfo,
} from "../whole/steps.ts";
import { creationOf, EXPIRE_AT_MS, nameOf, on, probesOf, type Sample, SAMPLES } from "./samples.ts";

/** All keys are in one slot, which belongs to the second of two masters. A snapshot reaches it late. */
const TAG = "a";

const keyOf = (sample: Sample, set = "") => `{${TAG}}${set}${nameOf(sample)}`;

async function mustAll(server: Server, requests: readonly Argument[][]): Promise<Plain[]> {
  const connection = server.connect();
  const replies = await connection.pipeline(requests, 60_000);
  connection.close();
  expect(replies.filter(isError)).toEqual([]);
  return replies;
}

/** Returns the replies to each sample's probes, by the name of the sample. */
async function stateOf(server: Server, set = ""): Promise<Record<string, Plain[]>> {
  const state: Record<string, Plain[]> = {};
  for (const sample of SAMPLES)
    state[nameOf(sample)] = await mustAll(server, probesOf(sample, keyOf(sample, set)));
  return state;
}

/** Creates a set of keys with all samples, and returns its state. */
async function create(server: Server, set = ""): Promise<Record<string, Plain[]>> {
  for (const sample of SAMPLES) {
    const key = keyOf(sample, set);
    await mustAll(server, [...creationOf(sample, key), ["PEXPIREAT", key, EXPIRE_AT_MS]]);
  }
  const state = await stateOf(server, set);
  expect(Object.values(state).map(([type]) => type)).toEqual(SAMPLES.map(({ type }) => type));
  return state;
}

const changes = SAMPLES.map((sample) => on(keyOf(sample), sample.change));
const numberIn = async (server: Server, section: string, field: string) =>
  Number((await server.info(section))[field]);

async function expectRestartGives(sim: Simulation, server: Server, state: object): Promise<void> {
  expect(await stateOf(await killAndRestart(sim, server))).toEqual(state as never);
}

scenario("every value is reloaded from an RDB file", async (sim) => {
  const server = await startStandalone(sim, 1);
  const state = await create(server);
  await server.must("SAVE");
  await expectRestartGives(sim, server, state);
  expect(await numberIn(server, "persistence", "rdb_last_load_keys_loaded")).toBe(SAMPLES.length);
});

scenario(
  "every value is reloaded from an AOF, also after a rewrite with or without a preamble",
  async (sim) => {
    const server = await startStandalone(sim, 1, { appendonly: "yes", appendfsync: "always" });
    const state = await create(server);
    await expectRestartGives(sim, server, state);
    for (const hasPreamble of ["yes", "no"]) {
      await server.must("CONFIG", "SET", "aof-use-rdb-preamble", hasPreamble);
      await server.must("BGREWRITEAOF");
      await untilInfo(sim, server, "persistence", "aof_rewrite_in_progress", "0");
      expect(await server.info("persistence")).toMatchObject({
        aof_rewrites: "1",
        aof_last_bgrewrite_status: "ok",
      });
      await expectRestartGives(sim, server, state);
    }
  },
);

scenario("a snapshot has every value as it was before a write or a deletion", async (sim) => {
  const server = await startStandalone(sim, 1, { "rdb-key-save-delay": 1e9 });
  const state = await create(server);
  await create(server, "deleted ");
  // The snapshot pauses after its first step, which saves some of these keys.
  await server.must("DEBUG", "POPULATE", 4000);
  await server.must("BGSAVE");
  await mustAll(server, [...changes, ...SAMPLES.map((sample) => ["DEL", keyOf(sample, "deleted ")])]);
  expect((await server.info("persistence"))["rdb_bgsave_in_progress"]).toBe("1");
  expect(await numberIn(server, "persistence", "current_save_keys_processed")).toBeLessThan(2000);
  for (const [name, now] of Object.entries(await stateOf(server))) expect(now).not.toEqual(state[name]!);
  await server.must("CONFIG", "SET", "rdb-key-save-delay", 0);
  await untilInfo(sim, server, "persistence", "rdb_bgsave_in_progress", "0");
  await expectRestartGives(sim, server, state);
  expect(await stateOf(server, "deleted ")).toEqual(state);
});

scenario("a replica receives every value by a full sync, and every change", async (sim) => {
  const master = await startStandalone(sim, 1);
  const state = await create(master);
  const replica = await startStandalone(sim, 2);
  await replica.must("SET", "old", 1); // a replica with data validates the RDB before it loads it
  await attachReplica(sim, replica, master);
  expect(await stateOf(replica)).toEqual(state);
  await mustAll(master, changes);
  await untilCaughtUp(sim, replica, master);
  expect(await stateOf(replica)).toEqual(await stateOf(master));
  expect(await numberIn(master, "stats", "sync_full")).toBe(1);
});

scenario("above maxmemory, every change is refused, or every value is evicted", async (sim) => {
  const server = await startStandalone(sim, 1);
  const state = await create(server);
  await server.must("CONFIG", "SET", "maxmemory", 1);
  for (const change of changes) expect(await server.call(...change)).toStartWith("-OOM");
  expect(await stateOf(server)).toEqual(state);

  const sizes = await mustAll(
    server,
    SAMPLES.map((sample) => ["MEMORY", "USAGE", keyOf(sample), "SAMPLES", 0]),
  );
  const dataBytes = (sizes as number[]).reduce((sum, bytes) => sum + bytes);
  const before = server.node!.memory.usedBytes;
  await server.must("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
  await untilInfo(sim, server, "stats", "evicted_keys", String(SAMPLES.length));
  await untilInfo(sim, server, "memory", "lazyfree_pending_objects", "0");
  expect(await server.must("DBSIZE")).toBe(0);
  expect(before - server.node!.memory.usedBytes).toBeGreaterThan(dataBytes * 0.95);
});

scenario("every value is migrated key by key, and back in an atomic migration", async (sim) => {
  const cluster = await startCluster(sim, { masters: 2 });
  const [other, owner] = cluster.servers as [Server, Server];
  const replica = await addReplica(cluster, owner);
  const state = await create(owner);
  const counts = () => Promise.all([owner, replica, other].map((server) => server.must("DBSIZE")));

  await migrateKeyByKey(cluster, owner, other, slotOf(TAG));
  await cluster.untilHealthy();
  await untilCaughtUp(sim, replica, owner);
  expect(await counts()).toEqual([0, 0, SAMPLES.length]);
  expect(await stateOf(other)).toEqual(state);

  await migrateSlot(sim, other, owner, slotOf(TAG));
  await cluster.untilHealthy();
  await untilCaughtUp(sim, replica, owner);
  expect(await counts()).toEqual([SAMPLES.length, SAMPLES.length, 0]);
  expect(await stateOf(owner)).toEqual(state);
  expect(await replica.must("DEBUG", "DIGEST")).toBe(await owner.must("DEBUG", "DIGEST"));
});
