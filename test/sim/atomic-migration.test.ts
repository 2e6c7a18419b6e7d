// Simulation tests of atomic slot migration: without faults, with one fault in a given phase, and with random
// faults. Masters are named m0, m1, … and their replicas r0, r1, …. test/long/atomic-migration.test.ts runs
// more seeds and every fault in every phase.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { isMaster } from "../../src/cluster/node.ts";
import { Random } from "../support/random.ts";
import { load, SimClient } from "./client.ts";
import { migrateRandomly, runWithFaults } from "./atomic-migration/chaos.ts";
import { verifyConvergence } from "./atomic-migration/convergence.ts";
import { startMigration, PHASES, SLOTS, runWithFault, FAULTS, worldOf } from "./atomic-migration/faults.ts";
import type { World } from "./world.ts";

// Simulations are CPU-bound and can be slow on a busy machine.
setDefaultTimeout(120_000);

const KEYS = 6;

/**
 * Starts one client per slot. The test fails if a client reads anything other than its own last write to a
 * key.
 */
function loadStrictly(world: World, random: Random, slots: readonly number[]): readonly SimClient[] {
  const last = new Map<string, number | undefined>();
  return slots.map((slot) => {
    const client = new SimClient(world, random);
    const script = load(world, client, random, [slot], KEYS, ({ keys, operation }, { versions }) => {
      for (const [n, key] of keys.entries()) {
        if (operation !== "read") last.set(key, versions[n]);
        else if (last.get(key) !== versions[n]) world.fail(`stale read of ${key}`);
      }
    });
    world.spawn(script);
    return client;
  });
}

describe("without faults", () => {
  test("slots migrate between masters under load with no client error and a pause below 60 ms", () => {
    for (const seed of [1, 2, 3]) {
      const world = worldOf(seed, { masters: 3, replicas: 3, delayMs: [1, 10] });
      for (const slot of SLOTS) world.invariants.watched.add(slot);
      const clients = loadStrictly(world, new Random(seed), SLOTS);
      world.run(1000);
      for (const [from, to] of [
        ["m0", "m1"],
        ["m1", "m2"],
        ["m2", "m0"],
      ] as const) {
        const move = startMigration(world, from, to);
        world.runUntil(() => move.machine.isOver, 5000);
        expect(move.machine).toMatchObject({ phase: "done", message: "" });
        expect(move.machine.pauseMs).toBeLessThan(60);
        world.run(1000);
        expect(world.ownerOf(SLOTS[0]!)).toBe(to);
      }
      expect(clients.flatMap(({ failures }) => failures)).toEqual([]);
      verifyConvergence(world);
    }
  });

  test("two nodes migrate slots to each other concurrently", () => {
    for (const seed of [1, 2, 3]) {
      const world = worldOf(seed, { masters: 3, replicas: 3, delayMs: [1, 10] });
      const slots = [...SLOTS, 6000, 6001];
      for (const slot of slots) world.invariants.watched.add(slot);
      loadStrictly(world, new Random(seed), slots);
      world.run(1000);
      const moves = [startMigration(world, "m0", "m1"), startMigration(world, "m1", "m0", [6000, 6001])];
      world.runUntil(() => moves.every(({ machine }) => machine.isOver), 5000);
      expect(moves.map(({ machine }) => machine.phase)).toEqual(["done", "done"]);
      world.run(1000);
      expect([world.ownerOf(0), world.ownerOf(6000)]).toEqual(["m1", "m0"]);
      verifyConvergence(world);
    }
  });

  test("a node takes slots with a new epoch while its own export is being committed", () => {
    const [FROM_M0, FROM_M2] = [0, 12_000];
    for (let seed = 1; seed <= 200; seed++) {
      const random = new Random(seed);
      const world = worldOf(seed, { masters: 3, delayMs: [1, 40] });
      world.node("m0").keys.set(FROM_M0, 1);
      const first = startMigration(world, "m0", "m1", [FROM_M0]);
      world.run(random.between(0, 60));
      const second = startMigration(world, "m2", "m0", [FROM_M2]);
      world.runUntil(() => first.machine.phase === "transferring", 5000);
      // Before taking slots, a target reserves a new config epoch. m0 knows the epoch that m1 has reserved,
      // and this bus message spreads that epoch to the other nodes. The epoch that m0 reserves for the second
      // migration is then higher.
      world.ask("m0", {
        type: "publish",
        shard: false,
        channel: new Uint8Array(1),
        payload: new Uint8Array(1),
      });
      world.runUntil(() => first.machine.isOver && second.machine.isOver, 5000);
      world.runUntil("agreed", 2000);
      expect([world.ownerOf(FROM_M0), world.ownerOf(FROM_M2)]).toEqual(["m1", "m0"]);
      expect(world.node("m1").keys.countIn(FROM_M0)).toBe(1);
    }
  });

  test("random concurrent migrations cause no client error", () => {
    for (const seed of [1, 2, 3, 4]) {
      const random = new Random(seed);
      const world = worldOf(seed, { masters: 3, replicas: 3, delayMs: [1, 40] });
      const slots = [...SLOTS, 6000, 6001, 12_000];
      for (const slot of slots) world.invariants.watched.add(slot);
      const clients = loadStrictly(world, random, slots);
      let begun = 0;
      const ends = [1, 2, 3].map(() =>
        world.spawn(migrateRandomly(world, random, slots, () => void begun++)),
      );
      world.run(15_000);
      for (const end of ends) end();
      expect(begun).toBeGreaterThan(5);
      expect(clients.flatMap(({ failures }) => failures)).toEqual([]);
      verifyConvergence(world);
    }
  });
});

test("a promoted replica that missed the ownership transfer deletes the keys, and they do not return after a failback", () => {
  const world = worldOf(1, { masters: 3, replicas: 3 });
  const random = new Random(1);
  const end = world.spawn(load(world, new SimClient(world, random), random, SLOTS, KEYS));
  world.run(1000);
  end();
  world.node("r0").stuck = true;
  const move = startMigration(world, "m0", "m1");
  world.runUntil(() => move.machine.isOver, 5000);
  world.crash("m0");
  world.runUntil(() => isMaster(world.node("r0").machine.state.myself), 5000);
  world.restart("m0");
  world.runUntil("agreed", 5000);
  expect(world.ask("m0", { type: "failover", how: "normal" })).toEqual({ status: "OK" });
  world.runUntil(() => isMaster(world.node("m0").machine.state.myself), 5000);
  expect(world.node("m0").keys.countIn(SLOTS[0]!)).toBe(0);
  verifyConvergence(world);
});

test("the target keeps its imported slots after a power failure", () => {
  const world = worldOf(1, { masters: 3 });
  for (const slot of SLOTS) world.node("m0").keys.set(slot, 1);
  const move = startMigration(world, "m0", "m1");
  world.runUntil(() => move.machine.isOver, 5000);
  world.crash("m1", true);
  world.cut("m1", "m0");
  world.restart("m1");
  world.run(500);
  world.heal();
  world.run(5000);
  expect(world.ownerOf(SLOTS[0]!)).toBe("m1");
  verifyConvergence(world);
});

test("a replica that is elected while its master takes slots gets a higher epoch than the master", () => {
  const world = worldOf(1, { masters: 3, replicas: 3, delayMs: [5, 5] });
  const move = startMigration(world, "m0", "m1");
  const { state } = world.node("m1").machine;
  world.runUntil(() => state.slots.owner(SLOTS[0]!) === state.myself, 5000);
  const epoch = state.myself.configEpoch;
  world.ask("r1", { type: "failover", how: "force" });
  world.runUntil(() => isMaster(world.node("r1").machine.state.myself), 1000);
  expect(world.node("r1").machine.state.myself.configEpoch).toBeGreaterThan(epoch);
  world.runUntil(() => move.machine.isOver, 5000);
});

describe("a migration from m0 to m1 ends consistently when", () => {
  const faults = Object.entries(FAULTS).map(([name, injectFault], n) => [name, n, injectFault] as const);
  test.each(faults)("%s", (_, n, injectFault) => {
    for (const phase of [PHASES[n % 7]!, "taken"] as const) runWithFault(n, phase, injectFault);
  });
});

test.each(Array.from({ length: 12 }, (_, i) => i + 1))(
  "seed %d: migrations end consistently under random faults",
  (seed) => {
    const { begun, answered } = runWithFaults(seed);
    expect(begun).toBeGreaterThan(0);
    expect(answered).toBeGreaterThan(20);
  },
);
