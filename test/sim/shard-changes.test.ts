// Simulation tests of slot migrations and failovers that happen while some nodes of the shard lag or are
// down. Such a node must delete its stale keys of a slot that has moved away, but must keep a key that no
// other shard has. The node must also rejoin its own shard, and must not be promoted without data unless an
// operator forces the failover.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { isMaster } from "../../src/cluster/node.ts";
import type { ClusterOptions } from "../../src/cluster/options.ts";
import { attempt, knownMasters, moveSlot, setSlot } from "./operator.ts";
import { finish, openSlots } from "./settle.ts";
import { World } from "./world.ts";

setDefaultTimeout(120_000);

const SLOT = 5;
const KEYS = 4;
const LIMIT_MS = 20_000;
const SEEDS = [1, 2, 3, 4];

/** Creates a cluster in which m0 owns `SLOT` with `KEYS` keys. The replicas of m0 are r0 and r3. */
function start(seed = 1, options: Partial<ClusterOptions> = {}): World {
  const world = new World({ seed, masters: 3, replicas: 4, delayMs: [1, 20], options });
  for (let n = 0; n < KEYS; n++)
    world.replication.write(world.node("m0"), { slot: SLOT, key: `key${n}`, version: n + 1 });
  world.run(500);
  return world;
}

function move(world: World, from: string, to: string, slot = SLOT): void {
  const [source, target] = [world.node(from), world.node(to)];
  const steps = moveSlot(world, source, target, slot, knownMasters(world, source));
  expect(finish(world, attempt(steps), LIMIT_MS)).toBeUndefined();
  world.runUntil(() => world.ownerOf(slot) === to, LIMIT_MS);
}

function promote(world: World, name: string): void {
  expect(world.ask(name, { type: "failover", how: "force" })).toEqual({ status: "OK" });
  world.runUntil(() => isMaster(world.node(name).machine.state.myself), LIMIT_MS);
  world.run(500);
}

function replace(world: World, master: string, replica: string): void {
  world.crash(master, false);
  promote(world, replica);
}

const keyCount = (world: World, name: string): number => world.node(name).keys.countIn(SLOT);
const masterOf = (world: World, name: string): string | undefined =>
  world.nameOf(world.node(name).machine.state.myself.masterId ?? undefined);

describe("stale keys are deleted", () => {
  test("by a lagging replica when it is promoted", () => {
    const world = start();
    world.node("r0").stuck = true;
    move(world, "m0", "m1");
    world.run(10_000);
    replace(world, "m0", "r0");
    expect(["r0", "r3", "m1"].map((name) => keyCount(world, name))).toEqual([0, 0, KEYS]);
  });

  test("by a replica that was down during the migration and never reached its master again", () => {
    const world = start();
    world.crash("r0");
    move(world, "m0", "m1");
    world.crash("r3");
    world.crash("m0");
    world.restart("r0");
    world.run(1000);
    promote(world, "r0");
    expect(keyCount(world, "r0")).toBe(0);
  });

  test("by a replica that restarts from an older file before it is promoted", () => {
    const world = start();
    const dump = world.node("r0").keys.copy();
    move(world, "m0", "m1");
    world.run(1000);
    for (const name of ["r0", "r3", "m0"]) world.crash(name);
    world.node("r0").keys.replaceBy(dump);
    world.restart("r0");
    world.run(500);
    promote(world, "r0");
    expect(keyCount(world, "r0")).toBe(0);
  });

  test("by a replica that is promoted in another shard before its full sync", () => {
    const world = start();
    world.node("r0").stuck = true;
    world.ask("r0", { type: "replicate", node: world.node("m1").id });
    world.run(500);
    replace(world, "m1", "r0");
    expect([keyCount(world, "r0"), keyCount(world, "m0")]).toEqual([0, KEYS]);
  });

  test("by a master that restarts between losing a slot and deleting its keys", () => {
    const world = start();
    world.crash("m0");
    const ranges = [{ start: SLOT, end: SLOT }];
    for (const type of ["delSlots", "addSlots"] as const) world.ask("m1", { type, ranges });
    world.ask("m1", { type: "bumpEpoch" });
    world.restart("m0");
    world.runUntil(() => world.ownerOf(SLOT) === "m1", LIMIT_MS);
    world.crash("m0", false);
    world.restart("m0");
    world.run(1000);
    expect(keyCount(world, "m0")).toBe(0);
    expect(openSlots(world)).toEqual([]);
  });
});

describe("the only copy of a key is kept", () => {
  function importBack(world: World): void {
    world.ask("m0", setSlot(SLOT, "importing", world.node("m1")));
    world.ask("m1", setSlot(SLOT, "migrating", world.node("m0")));
    const steps = moveSlot(world, world.node("m1"), world.node("m0"), SLOT, [], { cold: true });
    expect(finish(world, attempt(steps), LIMIT_MS)).toBeUndefined();
  }

  test("by the promoted replica of a master that was importing a slot back, also after a restart", () => {
    for (const seed of SEEDS) {
      const world = start(seed);
      move(world, "m0", "m1");
      importBack(world);
      world.runUntil(() => keyCount(world, "r0") === KEYS, LIMIT_MS);
      replace(world, "m0", "r0");
      world.crash("r0");
      world.restart("r0");
      world.run(3000);
      expect(keyCount(world, "r0")).toBe(KEYS);
    }
  });

  test("by a replica that received the keys of a re-imported slot in a full sync, restarted and was promoted", () => {
    const world = start();
    move(world, "m0", "m1");
    world.run(1000);
    world.node("r0").stuck = true;
    importBack(world);
    world.node("r0").stuck = false;
    world.run(6000);
    for (const name of ["r0", "r3", "m0"]) world.crash(name);
    world.restart("r0");
    world.run(500);
    promote(world, "r0");
    expect(keyCount(world, "r0")).toBe(KEYS);
  });

  test("by a master that loses power while it imports a slot back", () => {
    const world = start();
    move(world, "m0", "m1");
    world.run(1000);
    world.ask("m0", setSlot(SLOT, "importing", world.node("m1")));
    world.node("m0").keys.set(SLOT, 1);
    world.crash("m0", true);
    world.restart("m0");
    world.run(3000);
    expect(keyCount(world, "m0")).toBe(1);
  });

  test.each([200, 6000])(
    "by a replica that is promoted %d ms after a migration was closed too early",
    (afterMs) => {
      const world = start();
      world.ask("m1", setSlot(SLOT, "importing", world.node("m0")));
      world.ask("m1", setSlot(SLOT, "node", world.node("m1")));
      world.run(afterMs);
      replace(world, "m0", "r0");
      world.crash("r0");
      world.restart("r0");
      world.run(3000);
      expect(keyCount(world, "r0")).toBe(KEYS);
    },
  );

  test("by a node that was reset, served alone and joined the cluster again", () => {
    const world = start();
    move(world, "m0", "m1");
    world.run(500);
    world.node("m0").epochSeen = 0; // a hard reset lowers the epoch, which the simulator would report as a bug
    expect(world.ask("m0", { type: "reset", hard: true })).toEqual({ status: "OK" });
    world.node("m0").keys.set(SLOT, 1);
    world.meet("m0", "m1");
    world.run(5000);
    expect(keyCount(world, "m0")).toBe(1);
    expect(world.nameOf(world.node("m0").machine.state.slots.importing.get(SLOT))).toBe("m1");
  });
});

describe("a returning node rejoins its own shard", () => {
  /** Returns a cluster in which m0 and r3 are down, and r0 was promoted and has migrated `SLOT` to m1. */
  function afterFailover(seed: number, options: Partial<ClusterOptions> = {}): World {
    const world = start(seed, options);
    world.crash("r3");
    replace(world, "m0", "r0");
    move(world, "r0", "m1");
    return world;
  }

  function expectRejoined(world: World, names: readonly string[], master: string): void {
    for (const name of names) world.restart(name);
    world.runUntil(() => names.every((name) => masterOf(world, name) === master), 5000);
    world.run(3000);
    expect(names.map((name) => masterOf(world, name))).toEqual(names.map(() => master));
  }

  test.each([[["m0"]], [["r3"]], [["m0", "r3"]]])(
    "when the returning nodes are %j, in whatever order the slot claims arrive",
    (names) => {
      for (const seed of SEEDS) expectRejoined(afterFailover(seed), names, "r0");
    },
  );

  test("with cluster-allow-replica-migration no, although the shard has gained a slot", () => {
    const world = afterFailover(1, { allowReplicaMigration: false });
    move(world, "m2", "r0", 16_383);
    expectRejoined(world, ["m0", "r3"], "r0");
  });

  test("although the shard's master is a node that it never knew as a member", () => {
    for (const seed of SEEDS) {
      const world = afterFailover(seed);
      world.ask("r1", { type: "replicate", node: world.node("r0").id });
      world.run(1000);
      replace(world, "r0", "r1");
      expectRejoined(world, ["m0", "r3"], "r1");
    }
  });

  test("although the shard owns none of its former slots", () => {
    for (const seed of SEEDS) {
      const world = afterFailover(seed);
      move(world, "m2", "r0", 16_383);
      const ranges = [{ start: 0, end: 5460 }];
      for (const type of ["delSlots", "addSlots"] as const) world.ask("m1", { type, ranges });
      world.ask("m1", { type: "bumpEpoch" });
      world.runUntil(() => world.ownerOf(0) === "m1", LIMIT_MS);
      expectRejoined(world, ["m0", "r3"], "r0");
    }
  });

  test("although it restarts after learning of only one of the two new slot owners", () => {
    const world = afterFailover(1);
    world.partition(["m0", "r0"]);
    world.restart("m0");
    world.runUntil(() => world.node("m0").machine.state.myself.slotCount === 1, LIMIT_MS);
    world.crash("m0", false);
    world.heal();
    expectRejoined(world, ["m0"], "r0");
  });
});

describe("replication offsets that do not reflect the data", () => {
  /**
   * Returns a cluster in which m0 has keys but offset 0, as after loading from disk. r1 has just become its
   * replica and receives nothing.
   */
  function withEmptyReplica(options: Partial<ClusterOptions> = {}): World {
    const world = new World({ seed: 1, masters: 3, replicas: 4, options });
    for (const name of ["m0", "r0", "r3"]) world.node(name).keys.set(SLOT, KEYS);
    world.crash("r0");
    world.node("r1").stuck = true;
    world.ask("r1", { type: "replicate", node: world.node("m0").id });
    world.run(1000);
    return world;
  }

  test("CLUSTER FAILOVER is refused on a replica that has never synchronized, unless it is forced", () => {
    const world = withEmptyReplica();
    expect(world.ask("r1", { type: "failover", how: "normal" })).toEqual({
      error: expect.stringContaining("has not synchronized"),
    });
    promote(world, "r1");
  });

  test("a manual failover times out if the replica's offset belongs to another history", () => {
    const world = withEmptyReplica();
    world.node("m0").offset = world.node("r1").offset = 14;
    world.run(200);
    expect(world.ask("r1", { type: "failover", how: "normal" })).toEqual({ status: "OK" });
    world.run(6000);
    expect(world.ownerOf(SLOT)).toBe("m0");
  });

  test.each([0, 1000])(
    "without a validity limit, a synchronized replica is preferred to an unsynchronized one with offset %d",
    (offset) => {
      const world = withEmptyReplica({ validityFactor: 0 });
      world.node("r1").offset = offset;
      world.crash("m0");
      world.runUntil(() => world.ownerOf(SLOT) !== undefined, LIMIT_MS);
      expect(world.ownerOf(SLOT)).toBe("r3");
    },
  );
});
