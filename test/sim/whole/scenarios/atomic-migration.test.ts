// Scenarios for atomic slot migration under load, with concurrent migrations, and with failovers.
import { describe, expect } from "bun:test";
import { parseInfo } from "../../../support/info.ts";
import { tagsFor } from "../../../support/load/slots.ts";
import { repetitions } from "../../../support/repetitions.ts";
import { beginAtomicMigration } from "../migrations.ts";
import { Export, requireUniqueEpochs, SLOTS, verifyConvergence } from "./support/atomic-migration.ts";
import { StrictClient } from "./support/strict-client.ts";
import { ASYNC, DURABLE, bedScenario, keyIn, type Testbed } from "./support/testbed.ts";

const MASTERS = ["m0", "m1", "m2"];

/** Runs `work` while one client per slot expects no error and no stale read. */
async function underLoad(bed: Testbed, slots: readonly number[], work: () => Promise<void>): Promise<void> {
  const clients = slots.map((slot) => new StrictClient(bed, slot));
  await bed.sim.sleep(300);
  await work();
  for (const client of clients) await client.stop();
  await verifyConvergence(bed, slots);
}

/** Migrates a slot of expiring keys. `duringTransfer` starts 300 ms before the source learns the outcome. */
async function expectEachExpiryOnce(bed: Testbed, duringTransfer: () => Promise<void>): Promise<void> {
  const count = 300;
  const sets = Array.from(
    { length: count },
    (_, i) => `SET {${tagsFor([0])[0]}}${i} value PX ${100 + 10 * i}`,
  );
  await Promise.all(sets.map((line) => bed.must("m0", line)));
  bed.sim.network.route(bed.server("m1").host, bed.server("m0").host).extraDelayMs = 300;
  const move = await Export.start(bed, "m0", "m1");
  expect(await bed.sim.poll(() => bed.claims("m1", 0), 5000, 1)).toBe(true);
  await duringTransfer();
  expect((await move.result()).phase).toBe("done");
  expect(bed.keyCount("m1", 0)).toBeGreaterThan(0);
  await bed.until(() => bed.keyCount("m1", 0) === 0, 10_000);
  const expiredOn = async (name: string): Promise<number> =>
    Number(parseInfo(String(await bed.must(name, "INFO stats"))).get("expired_keys"));
  expect((await expiredOn("m0")) + (await expiredOn("m1"))).toBe(count);
}

describe("without faults", () => {
  bedScenario(
    "slots migrate between masters under load with no client error and a pause below 60 ms",
    { replicas: [1, 1, 0], delayMs: 5 },
    (bed) =>
      underLoad(bed, SLOTS, async () => {
        for (const [i, from] of MASTERS.entries()) {
          const to = MASTERS[(i + 1) % 3]!;
          const job = await (await Export.start(bed, from, to)).result();
          expect(job).toMatchObject({ phase: "done", message: "" });
          expect(job.pauseMs).toBeLessThan(60);
          await bed.sim.sleep(300);
          expect(bed.ownerOf(SLOTS[0]!)).toBe(to);
        }
      }),
  );

  bedScenario(
    "a key that expires during the transfer expires on one master",
    { replicas: [0, 0, 0] },
    (bed) =>
      expectEachExpiryOnce(bed, async () => {
        await bed.sim.sleep(295);
        // After the pause, an expiry cycle follows the target's reply in the same event-loop iteration.
        bed.pause("m0");
        await bed.sim.sleep(300);
        bed.resume("m0");
      }),
  );

  for (const line of ["SCAN 0 COUNT 1000", "RANDOMKEY", "KEYS *"])
    bedScenario(`${line} expires no key on the source during the transfer`, { replicas: [0, 0, 0] }, (bed) =>
      expectEachExpiryOnce(bed, async () => {
        await bed.sim.sleep(200);
        await Promise.all(Array.from({ length: 100 }, () => bed.must("m0", line)));
      }),
    );

  bedScenario(
    "only the paused slots postpone the expiry of fields",
    { replicas: [0, 0], delayMs: 5 },
    async (bed) => {
      for (const slot of [0, 100]) {
        await bed.must("m0", `HSET ${keyIn(slot, 0)} field value`);
        await bed.must("m0", `HPEXPIRE ${keyIn(slot, 0)} 500 FIELDS 1 field`);
      }
      const move = await Export.start(bed, "m0", "m1");
      expect(await bed.sim.poll(() => move.job.phase === "transferring", 400, 1)).toBe(true);
      bed.sim.network.route(bed.server("m1").host, bed.server("m0").host).extraDelayMs = 950;
      await bed.until(() => bed.keyCount("m0", 100) === 0, 5000);
      expect(move.job.phase).toBe("transferring");
      expect(bed.keyCount("m0", 0)).toBe(1);
      await bed.until(() => bed.keyCount("m1", 0) === 0, 1000);
      expect((await move.result()).phase).toBe("done");
      for (const name of ["m0", "m1"])
        expect(parseInfo(String(await bed.must(name, "INFO stats"))).get("expired_subkeys")).toBe("1");
    },
  );

  bedScenario(
    "the source expires keys again after a failed transfer",
    { replicas: [0, 0, 0] },
    async (bed) => {
      await bed.must("m0", `SET ${keyIn(0, 0)} value PX 1000`);
      bed.sim.network.route(bed.server("m0").host, bed.server("m1").host).extraDelayMs = 100;
      const move = await Export.start(bed, "m0", "m1");
      expect(await bed.sim.poll(() => move.job.phase === "transferring", 5000, 1)).toBe(true);
      bed.kill("m1");
      await bed.sim.sleep(1000);
      expect(bed.keyCount("m0", 0)).toBe(1);
      bed.restart("m1");
      expect((await move.result()).phase).toBe("failed");
      await bed.until(() => bed.keyCount("m0", 0) === 0, 1000);
    },
  );

  bedScenario("two nodes migrate slots to each other concurrently", { replicas: [1, 1, 0] }, (bed) =>
    underLoad(bed, [...SLOTS, 6000, 6001], async () => {
      const moves = [await Export.start(bed, "m0", "m1"), await Export.start(bed, "m1", "m0", [6000, 6001])];
      for (const move of moves) expect((await move.result()).phase).toBe("done");
      await bed.sim.sleep(300);
      expect([bed.ownerOf(0), bed.ownerOf(6000)]).toEqual(["m1", "m0"]);
    }),
  );

  bedScenario(
    "a node takes slots with a new epoch while its own export is being committed",
    { replicas: [0, 0, 0] },
    async (bed) => {
      const { random, network } = bed.sim;
      for (const name of MASTERS) await bed.server(name).connect().must("SUBSCRIBE", "channel");
      for (let slot = 0; slot < repetitions(8, 70); slot++) {
        const other = 12_000 + slot;
        for (const from of bed.cluster.servers)
          for (const to of bed.cluster.servers)
            network.route(from.host, to.host).extraDelayMs = random.between(1, 40);
        await bed.fill("m0", slot, 1);
        const first = await Export.start(bed, "m0", "m1", [slot]);
        await bed.sim.sleep(random.between(0, 60));
        const second = await Export.start(bed, "m2", "m0", [other]);
        await bed.until(() => ["transferring", "done"].includes(first.job.phase), 5000);
        // Before taking slots, a target reserves a new config epoch. m0 knows the epoch that m1 has reserved,
        // and this bus message spreads that epoch to the other nodes. The epoch that m0 reserves for the
        // second migration is then higher.
        await bed.must("m0", "PUBLISH channel message");
        for (const move of [first, second]) await move.result();
        await bed.untilAgreed(2000);
        expect([bed.ownerOf(slot), bed.ownerOf(other)]).toEqual(["m1", "m0"]);
        expect(bed.keyCount("m1", slot)).toBe(1);
      }
    },
  );

  bedScenario("random concurrent migrations cause no client error", { replicas: [1, 0, 0] }, async (bed) => {
    const { sim } = bed;
    const slots = [0, 1, 6000, 12_000];
    const endAtMs = sim.nowMs + 3000;
    let begun = 0;
    const migrateRandomly = async (): Promise<void> => {
      while (sim.nowMs < endAtMs) {
        const slot = sim.random.pick(slots);
        const [from, to] = [bed.ownerOf(slot), sim.random.pick(MASTERS)];
        if (
          from !== undefined &&
          (await beginAtomicMigration(bed.server(from), bed.server(to), slot)) === "OK"
        )
          begun++;
        await sim.sleep(sim.random.below(200));
      }
    };
    requireUniqueEpochs(bed);
    await underLoad(bed, slots, async () => void (await Promise.all([1, 2, 3].map(migrateRandomly))));
    expect(begun).toBeGreaterThan(5);
  });
});

bedScenario(
  "a promoted replica that missed the ownership transfer deletes the keys, and they do not return after a failback",
  { replicas: [1, 0, 0], directives: { ...DURABLE, ...ASYNC } },
  async (bed) => {
    for (const slot of SLOTS) await bed.fill("m0", slot, 2);
    await bed.cluster.untilHealthy();
    bed.stallReplication("r0a");
    expect((await (await Export.start(bed, "m0", "m1")).result()).phase).toBe("done");
    expect(bed.keyCount("r0a", SLOTS[0]!)).toBe(2);
    bed.kill("m0");
    await bed.until(() => bed.isMaster("r0a"), 5000);
    bed.restart("m0");
    await bed.untilAgreed(5000);
    await bed.untilSynced("m0", 5000);
    await bed.must("m0", "CLUSTER FAILOVER");
    await bed.until(() => bed.isMaster("m0"), 5000);
    expect(bed.keyCount("m0", SLOTS[0]!)).toBe(0);
    await verifyConvergence(bed);
    expect(SLOTS.map((slot) => bed.keyCount("m1", slot))).toEqual([2, 2, 2]);
  },
);

bedScenario(
  "a promoted replica accepts no write for a slot that the target may have taken",
  { replicas: [1, 0, 0], delayMs: 5 },
  async (bed) => {
    await bed.cluster.untilHealthy();
    const move = await Export.start(bed, "m0", "m1");
    expect(await bed.sim.poll(() => move.job.phase === "transferring", 5000, 1)).toBe(true);
    for (const name of ["m0", "r0a", "m2"])
      bed.sim.network.route(bed.server("m1").host, bed.server(name).host).extraDelayMs = 400;
    await bed.until(() => bed.claims("m1", 0), 100);
    bed.kill("m0");
    // Both requests arrive while the replica is paused, so they run in one event-loop iteration.
    const client = bed.server("r0a").connect();
    await client.must("PING");
    bed.pause("r0a");
    const replies = [client.call("CLUSTER", "FAILOVER", "TAKEOVER"), client.call("SET", keyIn(0, 0), 1)];
    await bed.sim.sleep(20);
    bed.resume("r0a");
    const resumedAtMs = bed.sim.nowMs;
    const [takeover, write] = await Promise.all(replies);
    const waitedMs = bed.sim.nowMs - resumedAtMs;
    await bed.sim.sleep(3000);
    expect(takeover).toBe("OK");
    // The two masters have the same epoch, so either may keep the slot.
    expect(String(write)).toMatch(bed.keyCount(bed.ownerOf(0)!, 0) === 1 ? /^OK$/ : /MOVED/);
    expect(waitedMs).toBeGreaterThan(300);
  },
);

bedScenario(
  "the target keeps its imported slots after a power failure",
  { replicas: [0, 0, 0], directives: DURABLE },
  async (bed) => {
    for (const slot of SLOTS) await bed.fill("m0", slot, 1);
    await (await Export.start(bed, "m0", "m1")).result();
    bed.server("m1").losePower();
    bed.cut("m1", "m0");
    bed.restart("m1");
    await bed.sim.sleep(500);
    await verifyConvergence(bed);
    expect(bed.ownerOf(SLOTS[0]!)).toBe("m1");
    expect(SLOTS.map((slot) => bed.keyCount("m1", slot))).toEqual([1, 1, 1]);
  },
);

bedScenario(
  "a replica that is elected while its master takes slots gets a higher epoch than the master",
  { replicas: [0, 1, 0], delayMs: 5 },
  async (bed) => {
    const move = await Export.start(bed, "m0", "m1");
    await bed.until(() => bed.claims("m1", SLOTS[0]!), 5000);
    const epoch = bed.state("m1").myself.configEpoch;
    await bed.must("r1a", "CLUSTER FAILOVER FORCE");
    await bed.until(() => bed.isMaster("r1a"), 1000);
    expect(bed.state("r1a").myself.configEpoch).toBeGreaterThan(epoch);
    await move.result();
  },
);
