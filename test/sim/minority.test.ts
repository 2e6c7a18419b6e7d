// Simulation tests of the election quorum. A replica that has missed failovers sees too few masters. It must
// not mistake the votes of a minority for a majority.
import { expect, test } from "bun:test";
import { isMaster } from "../../src/cluster/node.ts";
import { World } from "./world.ts";

/**
 * Returns a cluster of five masters in which r2 has missed two manual failovers and therefore counts only
 * three masters.
 */
function afterMissedFailovers(): World {
  const world = new World({ seed: 1, masters: 5, replicas: 5, nodeTimeoutMs: 2000, compact: true });
  world.run(2000);
  for (const promoted of ["r0", "r1"]) {
    world.cut(promoted, "r2");
    world.cut("r2", promoted);
    world.must(promoted, { type: "failover", how: "normal" });
    world.run(1500);
  }
  // r2 postpones each demotion for a while, because it expects the new master's claim.
  world.runUntil(() => world.node("r2").machine.state.size === 3, 2000);
  return world;
}

test("two of five masters cannot elect a replica that counts only three masters", () => {
  const world = afterMissedFailovers();
  world.partition(["r2", "m3", "m4", "r3", "r4"]);
  world.run(8000);
  expect(isMaster(world.node("r2").machine.state.myself)).toBe(false);
  world.heal();
  world.runUntil("agreed", 10_000);
  expect(world.ownerOf(8000)).toBe("m2");
});

test("three of five masters can elect a replica that counts only three masters", () => {
  const world = afterMissedFailovers();
  world.must("r2", { type: "failover", how: "normal" });
  world.runUntil(() => isMaster(world.node("r2").machine.state.myself), 2000);
});
