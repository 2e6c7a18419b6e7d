// Simulation tests of the only case in which two replicas win the same epoch. The case exists in Redis's
// protocol too. A replica wins an election, and the network is partitioned before some voters learn of the
// result. Those voters still count the old master as a voter, while the other side counts the promoted
// replica. Each side can therefore form a majority in a later election.
import { expect, setDefaultTimeout, test } from "bun:test";
import { isMaster } from "../../src/cluster/node.ts";
import { World } from "./world.ts";

// Simulations are CPU-bound and can be slow on a busy machine.
setDefaultTimeout(120_000);

const OPTIONS = { seed: 1, replicas: 3, delayMs: [10, 10], compact: true } as const;

const selfOf = (world: World, name: string) => world.node(name).machine.state.myself;

/**
 * Lets r0 replace m0, and partitions the network before m1 learns of the failover. Then m0 and m1 elect r2,
 * while r0 and m2 elect r1.
 */
function split(world: World): void {
  world.invariants.allowsTwoWinners = true;
  world.run(2000);
  world.pause("m0");
  const hasVoted = (name: string): boolean => world.node(name).machine.state.lastVoteEpoch > 0;
  world.runUntil(() => hasVoted("m1") && hasVoted("m2"), 5000);
  world.partition(["m0", "m1", "r2"]); // the votes are already in flight
  world.resume("m0");
  world.run(15_000);
}

test("a partition during a promotion lets two replicas win one epoch, and the collision is resolved after it heals", () => {
  const world = new World({ ...OPTIONS, masters: 3 });
  split(world);
  const [r1, r2] = [selfOf(world, "r1"), selfOf(world, "r2")];
  expect([isMaster(r1), isMaster(r2), r1.configEpoch]).toEqual([true, true, r2.configEpoch]);
  expect(world.nodes.filter(({ machine }) => !machine.state.ok)).toEqual([]);
  // r0 is silent on m0's side, so m0 has resumed only after its majority voted for a later epoch.
  expect(selfOf(world, "m0").configEpoch).toBeGreaterThan(selfOf(world, "r0").configEpoch);
  world.heal();
  world.runUntil("agreed", 10_000);
  world.runUntil(() => r1.configEpoch !== r2.configEpoch, 2000);
  expect([0, 8000, 16_000].map((slot) => world.ownerOf(slot))).toEqual(["m0", "r1", "r2"]);
});
