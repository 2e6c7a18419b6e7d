// Simulation tests of nodes that reply on the cluster bus while they are still loading their dataset.
import { expect, setDefaultTimeout, test } from "bun:test";
import { isMaster } from "../../src/cluster/node.ts";
import { repetitions } from "../support/repetitions.ts";
import { World } from "./world.ts";

setDefaultTimeout(120_000);

const TIMEOUT_MS = 2000;
const FAILOVER_MS = TIMEOUT_MS + 1500;

const takesOver = (world: World, name: string): (() => boolean) => {
  return () => isMaster(world.node(name).machine.state.myself);
};

test("a master keeps its slots while it takes a long time to load its dataset", () => {
  for (let seed = 1; seed <= repetitions(2, 5); seed++) {
    const world = new World({ seed, masters: 3, replicas: 3 });
    world.crash("m0");
    world.run(500);
    world.restart("m0", true);
    world.run(10 * TIMEOUT_MS);
    expect(world.ownerOf(0)).toBe("m0");
    world.finishLoading("m0");
    world.runUntil("agreed", 5000);
    expect(world.ownerOf(0)).toBe("m0");
    expect(world.node("m0").machine.serveHere[0]).toBe(1);
  }
});

test("a replaced master becomes a replica after loading and never serves its former slots", () => {
  for (let seed = 1; seed <= repetitions(2, 10); seed++) {
    const world = new World({ seed, masters: 3, replicas: 3, delayMs: [1, 50] });
    world.crash("m0");
    world.runUntil(takesOver(world, "r0"), FAILOVER_MS);
    world.run(500);
    world.restart("m0", true);
    const { machine } = world.node("m0");
    world.run(5 * TIMEOUT_MS);
    expect(isMaster(machine.state.myself)).toBe(true);
    world.finishLoading("m0");
    let served = machine.serveHere[0] === 1;
    const isBack = (): boolean => {
      served ||= machine.serveHere[0] === 1;
      return world.disagreement() === undefined;
    };
    world.runUntil(isBack, 4000);
    expect(served).toBe(false);
    expect(isMaster(machine.state.myself)).toBe(false);
    expect(world.ownerOf(0)).toBe("r0");
  }
});

// Under the default rules, a restarted replica is no candidate at all.
test("with async-replication, a replica starts an election only after it has finished loading", () => {
  const options = { isAsync: true, validityFactor: 0 };
  const world = new World({ seed: 1, masters: 3, replicas: 3, options });
  world.crash("r0");
  world.restart("r0", true);
  world.run(1000);
  world.crash("m0");
  world.run(3 * FAILOVER_MS);
  expect(takesOver(world, "r0")()).toBe(false);
  world.finishLoading("r0");
  world.runUntil(takesOver(world, "r0"), 5000);
});
