// Simulation tests of epoch reservations. The target of an atomic slot migration needs a new config epoch,
// and reserves it by winning a majority vote of the masters. No other node may get the same epoch, and no
// node may take slots without a majority.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { isMaster } from "../../src/cluster/node.ts";
import { Random } from "../support/random.ts";
import { repetitions } from "../support/repetitions.ts";
import { startMigration, SLOTS } from "./atomic-migration/faults.ts";
import { verifyConvergence } from "./atomic-migration/convergence.ts";
import type { Script } from "./script.ts";
import { World, type WorldOptions } from "./world.ts";

// Simulations are CPU-bound and can be slow on a busy machine.
setDefaultTimeout(120_000);

function start(seed: number, masters = 3, options: Partial<WorldOptions> = {}): World {
  const world = new World({ seed, masters, replicas: masters, delayMs: [1, 20], compact: true, ...options });
  for (const slot of SLOTS) {
    world.invariants.watched.add(slot);
    world.node("m0").keys.set(slot, 1);
  }
  return world;
}

test("a replica that is elected while its master imports or exports slots gets a different epoch", () => {
  for (const name of ["r0", "r1"]) {
    for (let seed = 1; seed <= repetitions(2, 15); seed++) {
      const world = start(seed);
      startMigration(world, "m0", "m1");
      world.run(new Random(seed).between(0, 150));
      world.ask(name, { type: "failover", how: "force" });
      world.run(3000); // the invariants are checked after each event
      verifyConvergence(world);
    }
  }
});

test("a migration in a minority partition waits, even if the partition is new, and completes after it heals", () => {
  const world = start(1, 5);
  world.partition(["m0", "m1", "r0", "r1"]);
  const move = startMigration(world, "m0", "m1");
  world.run(1500);
  expect(move.machine.phase).toBe("streaming");
  expect(world.node("m0").machine.serveHere[SLOTS[0]!]).toBe(1);
  world.heal();
  world.runUntil(() => move.machine.isOver, 2000);
  expect(move.machine.phase).toBe("done");
  verifyConvergence(world);
});

test("a source that lost power recovers the pending transfer from its dataset and resolves it", () => {
  for (let seed = 1; seed <= repetitions(2, 5); seed++) {
    const world = start(seed);
    startMigration(world, "m0", "m1");
    const { state } = world.node("m1").machine;
    world.runUntil(() => state.slots.owner(SLOTS[0]!) === state.myself, 5000);
    for (const name of ["m0", "m1"]) world.crash(name, true);
    world.run(100);
    world.restart("m0");
    world.run(1);
    expect([...world.node("m0").machine.state.slots.leaving.keys()]).toEqual([...SLOTS]);
    world.run(6000);
    world.restart("m1");
    verifyConvergence(world);
  }
});

test("continuous migrations do not delay a failover, and they continue after it", () => {
  /** Migrates slots 0 and 1 back and forth between m0 and m1, concurrently. */
  function* keepMoving(world: World, random: Random): Script {
    for (let n = 0; ; n++) {
      yield random.between(0, 20);
      const slot = n % 2;
      const [from, to] = world.ownerOf(slot) === "m0" ? ["m0", "m1"] : ["m1", "m0"];
      if (typeof world.node(from!).migrations.migrate([slot], world.node(to!).id) !== "string") moves++;
    }
  }
  let moves = 0;
  for (let seed = 1; seed <= repetitions(2, 15); seed++) {
    const random = new Random(seed);
    const world = start(seed);
    const end = world.spawn(keepMoving(world, random));
    world.run(1000 + random.between(0, 500));
    world.crash("m2", false);
    world.runUntil(() => isMaster(world.node("r2").machine.state.myself), 3000);
    moves = 0;
    world.run(3000);
    expect(moves).toBeGreaterThan(5);
    end();
    verifyConvergence(world);
  }
});

describe("a replica of the source is elected promptly although the masters have just voted for the target", () => {
  const hasVotes = (world: World) => (): boolean =>
    [...world.node("m1").machine.state.reservations.values()].some(({ isGranted }) => isGranted);
  const isElected = (world: World) => (): boolean => isMaster(world.node("r0").machine.state.myself);

  test.each([300, 2000, 15_000])("when the migration is cancelled, node timeout %i ms", (nodeTimeoutMs) => {
    for (let seed = 1; seed <= repetitions(2, 5); seed++) {
      const world = start(seed, 3, { nodeTimeoutMs });
      const move = startMigration(world, "m0", "m1");
      world.runUntil(hasVotes(world), 2000);
      move.stop("cancelled", "");
      world.run(100);
      world.ask("r0", { type: "failover", how: "force" });
      world.runUntil(isElected(world), 700);
      verifyConvergence(world);
    }
  });

  test("when the source crashes", () => {
    for (let seed = 1; seed <= repetitions(2, 10); seed++) {
      const world = start(seed, 3, { nodeTimeoutMs: 15_000, options: { fastFail: true } });
      world.run(2500); // fast failure detection needs bus links that are at least 1 s old
      startMigration(world, "m0", "m1");
      world.runUntil(hasVotes(world), 2000);
      world.crash("m0", false);
      world.runUntil(isElected(world), 1000);
    }
  });

  test("when the target is partitioned, before the manual failover times out", () => {
    for (let seed = 1; seed <= repetitions(10, 100); seed++) {
      const world = start(seed, 3, { nodeTimeoutMs: 15_000 });
      startMigration(world, "m0", "m1");
      world.runUntil(hasVotes(world), 2000);
      world.partition(["m1"]);
      world.ask("r0", { type: "failover", how: "force" });
      world.runUntil(isElected(world), 5000);
    }
  });
});
