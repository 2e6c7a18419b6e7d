// Simulation tests of the case in which Redis's protocol has two majorities. A replica wins an election, and the
// network is partitioned before some voters learn of the result. Those voters still count the old master as a voter,
// while the other side counts the promoted replica. A shard's record names its voters, so only one side has a quorum.
import { expect, setDefaultTimeout, test } from "bun:test";
import { isMaster } from "../../src/cluster/node.ts";
import { canCommit } from "./master-link.ts";
import { World } from "./world.ts";

// Simulations are CPU-bound and can be slow on a busy machine.
setDefaultTimeout(120_000);

const OPTIONS = { seed: 1, masters: 3, replicas: 3, delayMs: [10, 10], compact: true } as const;
/** One slot of each shard. */
const SLOTS = [0, 8000, 16_000];

const selfOf = (world: World, name: string) => world.node(name).state.myself;

/** Returns the names of the nodes that can commit a write, for each of SLOTS. */
const committers = (world: World): string[][] =>
  SLOTS.map((slot) =>
    world.nodes.filter((node) => canCommit(node, slot, world.nowMs)).map(({ name }) => name),
  );

/** Lets m1 and m2 vote for r0, and separates m0, m1 and r2 from r0, m2 and r1 before m1 learns of the result. */
function split(world: World): void {
  world.run(2000);
  world.pause("m0");
  const hasVoted = (name: string): boolean => world.node(name).state.lastVoteEpoch > 0;
  world.runUntil(() => hasVoted("m1") && hasVoted("m2"), 5000);
  world.partition(["m0", "m1", "r2"]); // the votes are already in flight
  world.resume("m0");
}

test("after a partition during a promotion, only one side can commit", () => {
  const world = new World(OPTIONS);
  split(world);
  world.runUntil(() => isMaster(selfOf(world, "r0")), 100);
  const seen = SLOTS.map(() => new Set<string>());
  world.run(2000); // until then, `canCommit` takes a silent replica for an idle one
  for (let ms = 0; ms < 15_000; ms += 10) {
    world.run(10);
    for (const [shard, names] of committers(world).entries())
      for (const name of names) seen[shard]!.add(name);
  }
  expect(seen).toEqual([new Set(["m0"]), new Set(["m1"]), new Set(["r2"])]);
  world.heal();
  world.runUntil("agreed", 10_000);
  world.runUntil(() => world.areListsComplete(), 5000);
  expect(committers(world)).toEqual([["m0"], ["m1"], ["r2"]]);
});

test("with async-replication, two replicas win one epoch, and the collision is resolved after the partition heals", () => {
  const world = new World({ ...OPTIONS, options: { isAsync: true } });
  world.invariants.allowsTwoWinners = true;
  split(world);
  world.run(15_000);
  const [r1, r2] = [selfOf(world, "r1"), selfOf(world, "r2")];
  expect([isMaster(r1), isMaster(r2), r1.configEpoch]).toEqual([true, true, r2.configEpoch]);
  expect(committers(world).map(({ length }) => length)).toEqual([2, 2, 2]);
  world.heal();
  world.runUntil("agreed", 10_000);
  world.runUntil(() => r1.configEpoch !== r2.configEpoch, 2000);
  expect(SLOTS.map((slot) => world.ownerOf(slot))).toEqual(["r0", "r1", "r2"]);
});
