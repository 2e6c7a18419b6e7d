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

/** Gives the nodes their zones: `{ a: "m0 r0" }` puts m0 and r0 in zone a. */
function setZones(world: World, zones: Record<string, string>): void {
  for (const [availabilityZone, names] of Object.entries(zones))
    for (const node of names.split(" ").map((name) => world.node(name))) {
      const options = { ...node.state.options, clientAttributes: { availabilityZone } };
      world.feed(node, { type: "configured", options });
    }
  world.run(500);
}

/** Crashes replicas, and returns the migrations that follow, such as `r0>m1`. */
function migrationsAfterCrash(world: World, ...crashed: string[]): string[] {
  for (const name of crashed) world.crash(name);
  const before = world.nodes.map(({ following }) => following);
  world.run(20_000);
  const moved = world.nodes.filter(({ following }, i) => following !== before[i]);
  return moved.map(({ name, following }) => `${name}>${world.nameOf(following)}`);
}

// m0 has the replicas r0 and r3, m1 has r1, and m2 has r2.
test.each([
  ["in one zone, the replica with the smallest ID migrates", { a: "m0 m1 m2 r0 r1 r2 r3" }, "r0>m1"],
  ["the only replica outside its master's zone stays", { a: "m0 r3 r1 r2", b: "m1 m2", c: "r0" }, "r3>m1"],
  ["a replica outside the orphan's zone is preferred", { a: "m0 r1 r2", b: "m1 r0", c: "m2 r3" }, "r3>m1"],
  [
    "a replica in the orphan's zone migrates if no other may",
    { a: "m0 m1 r3", b: "m2 r0 r1", c: "r2" },
    "r3>m1",
  ],
  ["a shard that is already in one zone gives up a replica", { a: "m0 r0 r3 r1 r2", b: "m1 m2" }, "r0>m1"],
])("%s", (_, zones, migration) => {
  const world = new World({ seed: 19, masters: 3, replicas: 4, compact: true });
  setZones(world, zones);
  expect(migrationsAfterCrash(world, "r1")).toEqual([migration]);
});

test("without zones, the only replica on another IP address than its master stays", () => {
  const world = new World({ seed: 19, masters: 3, replicas: 4, compact: true });
  world.crash("r3");
  world.move("r3", world.node("m0").ip, world.node("r3").port);
  world.restart("r3");
  world.runUntil("agreed", 10_000);
  expect(migrationsAfterCrash(world, "r1")).toEqual(["r3>m1"]);
});

test("domains are ignored if a replica is a redis-server, which chooses by ID alone", () => {
  const world = new World({ seed: 19, masters: 3, replicas: 4, compact: false });
  world.crash("r3");
  world.move("r3", world.node("m0").ip, world.node("r3").port);
  world.restart("r3");
  world.runUntil("agreed", 10_000);
  expect(migrationsAfterCrash(world, "r1")).toEqual(["r0>m1"]);
});

test("two orphans in different zones do not take both replicas of a shard", () => {
  const world = new World({ seed: 19, masters: 3, replicas: 4, compact: true });
  setZones(world, { a: "m0 r1 r2", b: "m2 r0", c: "m1 r3" });
  expect(migrationsAfterCrash(world, "r1", "r2")).toEqual(["r3>m2"]);
});

test("a shard that absorbs an emptied shard keeps its replica in another zone", () => {
  const world = new World({ seed: 19, masters: 4, replicas: 4, compact: true });
  setZones(world, { a: "m0 m3 r3 r1 r2", b: "r0 m1", c: "m2" });
  const ranges = [{ start: 12_288, end: 16_383 }];
  world.must("m0", { type: "delSlots", ranges });
  world.must("m0", { type: "addSlots", ranges });
  world.must("m0", { type: "bumpEpoch" });
  world.runUntil(
    () => ["m3", "r3"].every((name) => world.node(name).following === world.node("m0").id),
    5000,
  );
  world.runUntil("agreed", 5000);
  expect(migrationsAfterCrash(world, "r1", "r2")).toEqual(["m3>m1", "r3>m2"]);
});
