// Scenarios for hash field expiry with replicas, failover, persistence and both kinds of slot migration.
import { expect } from "bun:test";
import type { Simulation } from "../../io/simulation.ts";
import { migrateKeyByKey } from "../migrations.ts";
import type { Server } from "../server.ts";
import {
  attachReplica,
  connect,
  killAndRestart,
  migrateSlot,
  scenario,
  startStandalone,
  untilCaughtUp,
  untilInfo,
  untilPromoted,
} from "../steps.ts";
import { bedScenario, DURABLE, keyIn } from "./support/testbed.ts";

const [LARGE, SMALL] = [keyIn(0, "large"), keyIn(0, "small")];
const FAR_MS = 9e12;
/** The short-lived fields of `fill` expire one group after another within this time. */
const SPAN_MS = 2000;
const GROUPS = 50;

/** Creates a small hash, and one that takes many steps to serialize. Two fields of each outlive the scenario. */
async function fill(server: Server): Promise<void> {
  for (const key of [LARGE, SMALL]) {
    await server.must("HSET", key, "plain", 1);
    await server.must("HSETEX", key, "PXAT", FAR_MS, "FIELDS", 1, "far", 2);
  }
  await server.must("CONFIG", "SET", "rdbcompression", "no", "hz", 100);
  for (let group = GROUPS; group > 0; group--) {
    const pairs = Array.from({ length: 20 }, (_, i) => [`${group}:${i}`, "v".repeat(1000)]);
    const ttlMs = (group * SPAN_MS) / GROUPS;
    await server.must("HSETEX", LARGE, "PX", ttlMs, "FIELDS", pairs.length, ...pairs.flat());
    await server.must("HSETEX", SMALL, "PX", ttlMs, "FIELDS", 1, group, 1);
  }
}

/** Waits until active expiry has deleted the short-lived fields, and checks the others. */
async function expectSurvivors(sim: Simulation, ...servers: readonly Server[]): Promise<void> {
  for (const server of servers) {
    void (await server.call("READONLY")); // only a cluster node accepts it
    for (const key of [LARGE, SMALL]) {
      await sim.until(
        `${key} has two fields on ${server.name}`,
        async () => (await server.call("HLEN", key)) === 2,
      );
      expect(await server.call("HPEXPIRETIME", key, "FIELDS", 2, "plain", "far")).toEqual([-1, FAR_MS]);
    }
  }
}

/** Makes each step of background work take a noticeable time, so that fields expire between the steps. */
function slowDown(server: Server): void {
  server.process!.readingMs = 0.5;
}

scenario(
  "a lagging replica hides an expired field, and applies the master's earlier extension",
  async (sim) => {
    const master = await startStandalone(sim, 1);
    const replica = await attachReplica(sim, await startStandalone(sim, 2), master);
    await master.must("HSETEX", "h", "PX", 3000, "FIELDS", 2, "a", 1, "b", 2);
    await untilCaughtUp(sim, replica, master);
    const heal = sim.network.route(master.host, replica.host).cut();
    await master.must("HINCRBYFLOAT", "h", "a", 0.5);
    await master.must("HPEXPIREAT", "h", FAR_MS, "XX", "FIELDS", 1, "a");
    await sim.sleep(4000);
    expect([await replica.call("HGET", "h", "a"), await replica.call("HLEN", "h")]).toEqual([null, 2]);
    heal();
    await untilCaughtUp(sim, replica, master);
    expect([await replica.call("HGET", "h", "a"), await replica.call("HLEN", "h")]).toEqual(["1.5", 1]);
  },
);

scenario("no field is deleted while writes are paused", async (sim) => {
  const server = await startStandalone(sim, 1);
  await server.must("HSETEX", "h", "PX", 100, "FIELDS", 1, "a", 1);
  await server.must("CLIENT", "PAUSE", 1000, "WRITE");
  await sim.sleep(500);
  expect([await server.call("HGET", "h", "a"), await server.call("HLEN", "h")]).toEqual([null, 1]);
  await untilInfo(sim, server, "stats", "expired_subkeys", "1");
});

scenario("an expired field aborts a transaction and invalidates a tracked key", async (sim) => {
  const server = await startStandalone(sim, 1);
  await server.must("HSET", "h", "a", 1, "b", 2);
  await server.must("HPEXPIRE", "h", 500, "FIELDS", 1, "a");
  const client = await connect(server);
  for (const line of ["CLIENT TRACKING ON", "HGET h a", "WATCH h", "MULTI"])
    await client.must(...line.split(" "));
  expect((await server.info("stats"))["tracking_total_keys"]).toBe("1");
  await untilInfo(sim, server, "stats", "tracking_total_keys", "0");
  expect(await client.call("EXEC")).toBeNull();
});

scenario("fields expire during a full sync", async (sim) => {
  const [master, replica] = [await startStandalone(sim, 1), await startStandalone(sim, 2)];
  await fill(master);
  slowDown(master);
  await attachReplica(sim, replica, master);
  await expectSurvivors(sim, master, replica);
  expect((await master.info("stats"))["sync_full"]).toBe("1");
});

scenario("a snapshot keeps hashes whose last expiry was removed", async (sim) => {
  const server = await startStandalone(sim, 1);
  await fill(server);
  await expectSurvivors(sim, server);
  for (const key of [LARGE, SMALL]) await server.must("HPERSIST", key, "FIELDS", 1, "far");
  const digest = await server.must("DEBUG", "DIGEST");
  await server.must("DEBUG", "RELOAD");
  expect(await server.call("DEBUG", "DIGEST")).toBe(digest);
});

for (const preamble of ["yes", "no"]) {
  scenario(
    `an AOF with aof-use-rdb-preamble ${preamble} is replayed after its fields have expired`,
    async (sim) => {
      const server = await startStandalone(sim, 1, { ...DURABLE, "aof-use-rdb-preamble": preamble });
      await fill(server);
      await server.must("HPEXPIRE", SMALL, 5000, "FIELDS", 1, "plain");
      slowDown(server);
      await server.must("BGREWRITEAOF");
      await untilInfo(sim, server, "persistence", "aof_rewrite_in_progress", "0");
      expect((await server.info("persistence"))["aof_last_bgrewrite_status"]).toBe("ok");
      await server.must("HPERSIST", SMALL, "FIELDS", 1, "plain");
      server.kill();
      await sim.sleep(6000);
      await expectSurvivors(sim, await killAndRestart(sim, server));
    },
  );
}

bedScenario(
  "a promoted replica deletes the fields that expired without a master",
  { replicas: [1, 0, 0] },
  async (bed) => {
    await fill(bed.server("m0"));
    await bed.must("m0", "WAIT 1 2000");
    bed.kill("m0");
    await untilPromoted(bed.sim, bed.server("r0a"));
    await expectSurvivors(bed.sim, bed.server("r0a"));
  },
);

for (const kind of ["atomic", "key-by-key"]) {
  bedScenario(`fields expire during and after ${kind} slot migration`, { replicas: [1, 1] }, async (bed) => {
    const [source, target] = [bed.server("m0"), bed.server("m1")];
    await fill(source);
    slowDown(source);
    if (kind === "atomic") await migrateSlot(bed.sim, source, target, 0);
    else await migrateKeyByKey(bed.cluster, source, target, 0);
    await expectSurvivors(bed.sim, target, bed.server("r1a"));
    await bed.until(
      () => ["m0", "r0a"].every((name) => !bed.server(name).node!.keys.expiry.hasExpiringFields),
      10_000,
    );
  });
}
