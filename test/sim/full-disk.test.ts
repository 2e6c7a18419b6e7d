// Simulation tests of nodes with a full disk. A node must not vote or announce an epoch that it cannot save,
// and the other nodes must continue without it. The simulator checks every outgoing packet against the
// sender's disk.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { isMaster } from "../../src/cluster/node.ts";
import { variants } from "../support/repetitions.ts";
import { World } from "./world.ts";

// Simulations are CPU-bound and can be slow on a busy machine.
setDefaultTimeout(120_000);

const SEEDS = variants([1, 2, 3, 4, 5, 6], 0, 1);
const FAILOVER_MS = 20_000;

const isOk = (world: World, name: string): boolean => world.node(name).machine.state.ok;
const canSave = (world: World, name: string): boolean =>
  world.node(name).machine.state.saveError === undefined;

test.each(SEEDS)("seed %d: a master with a full disk keeps serving and is not replaced", (seed) => {
  const world = new World({ seed, masters: 3, replicas: 3 });
  world.fillDisk("m0");
  const before = world.node("m0").disk;
  expect(world.ask("m0", { type: "bumpEpoch" })).toEqual({
    error: "ERR error saving the cluster node config: No space left on device",
  });
  world.run(20_000);
  expect(world.ownerOf(0)).toBe("m0");
  for (const { name } of world.nodes) expect(isOk(world, name)).toBe(true);
  expect(world.node("m0").disk).toBe(before);
  world.freeDisk("m0");
  world.run(200);
  expect(canSave(world, "m0")).toBe(true);
  expect(world.ask("m0", { type: "bumpEpoch" })).toEqual({ status: "BUMPED 4" });
  world.runUntil("agreed", 5000);
});

describe("when a master crashes", () => {
  test.each(SEEDS)("seed %d: a replica with a full disk lets its sibling take over", (seed) => {
    // With one redis-server among three masters, m0 and r0 would be two of the shard's three voters.
    const world = new World({ seed, masters: 3, replicas: 6, compact: seed % 2 === 1 });
    world.fillDisk("r0");
    world.crash("m0");
    world.runUntil(() => isMaster(world.node("r3").machine.state.myself), FAILOVER_MS);
    expect(isMaster(world.node("r0").machine.state.myself)).toBe(false);
    world.runUntil("agreed", 10_000);
    expect(world.ownerOf(0)).toBe("r3");
  });

  test.each(SEEDS)("seed %d: the only replica takes over once its disk has space", (seed) => {
    const world = new World({ seed, masters: 3, replicas: 3 });
    world.fillDisk("r0");
    world.crash("m0");
    world.run(FAILOVER_MS);
    expect(world.ownerOf(0)).not.toBe("r0");
    world.freeDisk("r0");
    world.runUntil(() => world.ownerOf(0) === "r0", FAILOVER_MS);
  });

  test.each(SEEDS)(
    "seed %d: a master with a full disk does not vote, and the other masters elect the replica",
    (seed) => {
      const world = new World({ seed, masters: 5, replicas: 5 });
      world.fillDisk("m1");
      world.crash("m0");
      world.runUntil(() => world.ownerOf(0) === "r0", FAILOVER_MS);
      expect(world.node("m1").machine.state.lastVoteEpoch).toBe(0);
      expect(world.node("m2").machine.state.lastVoteEpoch).toBeGreaterThan(0);
    },
  );

  test.each(SEEDS)(
    "seed %d: an election that needs every vote succeeds only once the voter's disk has space",
    (seed) => {
      const world = new World({ seed, masters: 3, replicas: 3 });
      world.fillDisk("m1");
      world.crash("m0");
      world.run(FAILOVER_MS);
      expect(isMaster(world.node("r0").machine.state.myself)).toBe(false);
      world.freeDisk("m1");
      world.runUntil(() => world.ownerOf(0) === "r0", FAILOVER_MS);
    },
  );
});

test.each(SEEDS)("seed %d: a voter remembers its vote after a crash", (seed) => {
  const world = new World({ seed, masters: 3, replicas: 6 });
  world.crash("m0");
  const voters = ["m1", "m2"];
  const votes = () => voters.map((name) => world.node(name).machine.state.lastVoteEpoch);
  world.runUntil(() => votes().every((epoch) => epoch > 0), FAILOVER_MS);
  const before = votes();
  for (const name of voters) {
    world.fillDisk(name);
    world.crash(name);
    world.restart(name);
  }
  expect(votes()).toEqual(before);
  world.run(3000);
  for (const name of voters) world.freeDisk(name);
  world.runUntil("agreed", 30_000);
});
