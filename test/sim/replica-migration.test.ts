// Simulation tests of replica migration: a spare replica moves to a master that has lost its last replica.
import { expect, setDefaultTimeout, test } from "bun:test";
import { World } from "./world.ts";

// Simulations are CPU-bound and can be slow on a busy machine.
setDefaultTimeout(120_000);

test("exactly one spare replica migrates to an orphaned master", () => {
  const world = new World({ seed: 19, masters: 3, replicas: 4 });
  expect(world.node("r3").following).toBe(world.node("m0").id);
  world.crash("r1");
  const orphan = world.node("m1").id;
  world.runUntil(
    () => [world.node("r0"), world.node("r3")].some((node) => node.following === orphan),
    12_000,
  );
  world.runUntil("agreed", 1000);
  world.run(20_000);
  expect([world.node("r0"), world.node("r3")].filter((node) => node.following === orphan).length).toBe(1);
});

test("a spare replica waits five seconds each time a master is orphaned, in case its replica returns", () => {
  const world = new World({ seed: 19, masters: 3, replicas: 4 });
  const orphan = world.node("m1").id;
  const spares = [world.node("r0"), world.node("r3")];
  const isNoticed = (): boolean => spares.every(({ machine }) => machine.state.orphanedAtMs.has(orphan));
  for (let time = 0; time < 2; time++) {
    world.crash("r1");
    world.runUntil(isNoticed, 12_000);
    world.run(2000);
    world.restart("r1");
    world.run(10_000);
    expect(spares.map(({ machine }) => machine.state.orphanedAtMs.size)).toEqual([0, 0]);
    expect(spares.map(({ following }) => following)).not.toContain(orphan);
  }
});
