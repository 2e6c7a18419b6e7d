// Simulation tests of ownership changes and failovers that happen while some nodes of the shard lag or are
// down. Such a node must rejoin its own shard, and must not be promoted without data unless an operator forces
// the failover. whole/scenarios/moved-slot-keys.test.ts tests what happens to its keys.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { isMaster } from "../../src/cluster/node.ts";
import type { ClusterOptions } from "../../src/cluster/options.ts";
import { World } from "./world.ts";

setDefaultTimeout(120_000);

const SLOT = 5;
const KEYS = 4;
const LIMIT_MS = 20_000;
const SEEDS = [1, 2, 3, 4];

/** Transfers a slot without keys, with the SETSLOT commands that redis-cli sends. */
function move(world: World, from: string, to: string, slot = SLOT): void {
  const setSlot = (name: string, state: "importing" | "migrating" | "node", other: string): void => {
    const answer = world.ask(name, { type: "setSlot", slot, to: state, node: world.node(other).id });
    expect(answer).toEqual({ status: "OK" });
    world.run(20);
  };
  setSlot(to, "importing", from);
  setSlot(from, "migrating", to);
  const masters = world.nodes.filter(({ running, state }) => running && isMaster(state.myself));
  for (const name of new Set([to, from, ...masters.map((node) => node.name)])) setSlot(name, "node", to);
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

const masterOf = (world: World, name: string): string | undefined =>
  world.nameOf(world.node(name).machine.state.myself.masterId ?? undefined);

describe("a returning node rejoins its own shard", () => {
  /** Returns a cluster in which m0 and r3 are down, and r0 was promoted and has migrated `SLOT` to m1. */
  function afterFailover(seed: number, options: Partial<ClusterOptions> = {}): World {
    const world = new World({ seed, masters: 3, replicas: 4, delayMs: [1, 20], options });
    world.node("m0").offset = 1000;
    world.run(500);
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
      world.must("r1", { type: "replicate", node: world.node("r0").id });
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
      for (const type of ["delSlots", "addSlots"] as const) world.must("m1", { type, ranges });
      world.must("m1", { type: "bumpEpoch" });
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
    world.must("r1", { type: "replicate", node: world.node("m0").id });
    world.run(1000);
    return world;
  }

  test("CLUSTER FAILOVER is refused on a replica that has never synchronized, and only TAKEOVER promotes it", () => {
    const world = withEmptyReplica({ allowReplicaMigration: false });
    expect(world.ask("r1", { type: "failover", how: "normal" })).toEqual({
      error: expect.stringContaining("has not synchronized"),
    });
    world.must("r1", { type: "failover", how: "force" });
    world.run(6000);
    expect(world.ownerOf(SLOT)).toBe("m0");
    world.must("r1", { type: "failover", how: "takeover" });
    world.runUntil(() => world.ownerOf(SLOT) === "r1", LIMIT_MS);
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
