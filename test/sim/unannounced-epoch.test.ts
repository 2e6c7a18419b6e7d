// Simulation tests of a master that takes a new config epoch without a vote (SETSLOT NODE, BUMPEPOCH) and
// crashes before announcing that epoch. The master's replica is promoted and accepts writes. When the old
// master returns, its stale data must not replace those writes.
import { expect, test } from "bun:test";
import { isMaster } from "../../src/cluster/node.ts";
import type { SimNode } from "./sim-node.ts";
import { World } from "./world.ts";

const SLOT = 0;

const epochOf = ({ machine }: SimNode): number => machine.state.myself.configEpoch;

function failOverAndWrite(world: World): void {
  const replica = world.node("r0");
  world.crash("m0", true);
  world.runUntil(() => isMaster(replica.machine.state.myself), 10_000);
  replica.keys.set(SLOT, 1);
  replica.offset++;
  world.run(1000);
}

function expectWriteSurvives(world: World): void {
  world.run(3000);
  world.runUntil("agreed", 10_000);
  expect(world.ownerOf(SLOT)).toBe("r0");
  expect(world.node("m0").following).toBe(world.node("r0").id);
  expect(world.node("r0").keys.get(SLOT)).toBe(1);
}

test("a promoted replica keeps its slots when it was elected with its old master's unannounced epoch", () => {
  const world = new World({ seed: 1, masters: 3, replicas: 3 });
  world.run(1000);
  world.must("m0", { type: "bumpEpoch" });
  failOverAndWrite(world);
  expect(epochOf(world.node("r0"))).toBe(epochOf(world.node("m0")));
  world.restart("m0");
  expectWriteSurvives(world);
});

test("a restarted master does not outrank its promoted replica by resolving an epoch collision with another master", () => {
  const world = new World({ seed: 1, masters: 3, replicas: 3 });
  world.run(1000);
  world.must("m0", { type: "bumpEpoch" });
  world.crash("m0", true);
  world.must("m1", { type: "bumpEpoch" });
  failOverAndWrite(world);
  expect(epochOf(world.node("m1"))).toBe(epochOf(world.node("m0")));
  for (const name of ["m2", "r0", "r1", "r2"]) world.cut(name, "m0"); // m1's heartbeat arrives first
  world.restart("m0");
  world.run(200);
  world.heal();
  expectWriteSurvives(world);
});
