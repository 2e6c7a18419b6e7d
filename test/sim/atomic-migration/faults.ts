// Targeted fault injection for atomic slot migration. A scenario runs a migration up to a chosen phase,
// injects one fault from a table, and checks that the cluster becomes consistent.
import type { ExportPhase } from "../../../src/migration/slot-export.ts";
import { Random } from "../../support/random.ts";
import { load, SimClient } from "../client.ts";
import type { SimNode } from "../sim-node.ts";
import { World, type WorldOptions } from "../world.ts";
import { verifyConvergence } from "./convergence.ts";
import type { MigrationSource } from "./source.ts";

export const SLOTS: readonly number[] = [0, 1, 2];
const KEYS = 6;

/**
 * The migration phases in which a fault can be injected. In "taken", the target owns the slots, but no other
 * node knows of the new owner yet.
 */
export const PHASES = [
  "connecting",
  "starting",
  "snapshot",
  "streaming",
  "transferring",
  "taken",
  "done",
] as const satisfies readonly (ExportPhase | "taken")[];
export type Phase = (typeof PHASES)[number];

/** Injects a fault while m0 migrates `SLOTS` to m1. The replicas of m0, m1 and m2 are r0, r1 and r2. */
export type Fault = (world: World, random: Random) => void;

const crash =
  (name: string, forMs: readonly [number, number]): Fault =>
  (world, random) => {
    world.crash(name);
    world.later(random.between(...forMs), () => world.restart(name));
  };

const pause =
  (name: string, forMs: readonly [number, number]): Fault =>
  (world, random) => {
    world.pause(name);
    world.later(random.between(...forMs), () => world.resume(name));
  };

/** Returns a fault that blocks traffic between two nodes in both directions, for a random time. */
const disconnect =
  (a: string, b: string): Fault =>
  (world, random) => {
    world.cut(a, b);
    world.cut(b, a);
    world.later(random.between(50, 8000), () => world.heal());
  };

const isolate =
  (...side: readonly string[]): Fault =>
  (world, random) => {
    world.partition(side);
    world.later(random.between(50, 8000), () => world.heal());
  };

const failover =
  (name: string, how: "normal" | "force" | "takeover"): Fault =>
  (world) =>
    void world.ask(name, { type: "failover", how });

const fullDisk =
  (name: string): Fault =>
  (world, random) => {
    world.fillDisk(name);
    world.later(random.between(50, 8000), () => world.freeDisk(name));
  };

const SHORT: readonly [number, number] = [10, 900];
const LONG: readonly [number, number] = [2100, 9000];

export const FAULTS: Readonly<Record<string, Fault>> = {
  "no fault is injected": () => {},
  ...Object.fromEntries(
    ["m0", "m1", "r0", "r1", "m2"].flatMap((name) => [
      [`${name} crashes and restarts within the node timeout`, crash(name, SHORT)],
      [`${name} crashes and restarts after the node timeout`, crash(name, LONG)],
      [`${name} is paused briefly`, pause(name, SHORT)],
      [`${name} is paused for longer than the node timeout`, pause(name, LONG)],
      [`${name} is isolated`, isolate(name)],
    ]),
  ),
  ...Object.fromEntries(
    [
      ["m0", "m1"],
      ["m0", "r0"],
      ["m1", "r1"],
      ["m0", "m2"],
      ["m1", "m2"],
      ["r0", "m1"],
      ["r1", "m0"],
    ].map(([a = "", b = ""]) => [`${a} and ${b} cannot reach each other`, disconnect(a, b)]),
  ),
  "m0 and m1 are isolated together": isolate("m0", "m1"),
  "m0 crashes briefly and m1 is isolated": (world, random) => {
    crash("m0", SHORT)(world, random);
    isolate("m1")(world, random);
  },
  "m1 crashes briefly and m0 is isolated": (world, random) => {
    crash("m1", SHORT)(world, random);
    isolate("m0")(world, random);
  },
  "m0 and m1 crash and restart after the node timeout": (world, random) => {
    crash("m0", LONG)(world, random);
    crash("m1", LONG)(world, random);
  },
  "m0 and m1 crash and restart within the node timeout": (world, random) => {
    crash("m0", SHORT)(world, random);
    crash("m1", SHORT)(world, random);
  },
  "r0 runs CLUSTER FAILOVER": failover("r0", "normal"),
  "r1 runs CLUSTER FAILOVER": failover("r1", "normal"),
  "r0 runs CLUSTER FAILOVER FORCE": failover("r0", "force"),
  "r1 runs CLUSTER FAILOVER FORCE": failover("r1", "force"),
  "r0 runs CLUSTER FAILOVER while m1 is paused briefly": (world, random) => {
    pause("m1", SHORT)(world, random);
    failover("r0", "normal")(world, random);
  },
  "the disk of m0 is full": fullDisk("m0"),
  "the disk of m1 is full": fullDisk("m1"),
  "m1 has a long pause and its clock jumps back": (world, random) => {
    pause("m1", LONG)(world, random);
    world.jumpClock("m1", -20_000);
  },
  "m0 has a long pause and its clock jumps back": (world, random) => {
    pause("m0", LONG)(world, random);
    world.jumpClock("m0", -20_000);
  },
  "the clock of m0 jumps forward": (world) => world.jumpClock("m0", 20_000),
  "the migration's connection is reset": (world) => {
    const end = world.streams.any();
    if (end !== undefined) world.streams.break(end);
  },
  "the migration's connection is dropped silently": (world) => {
    const end = world.streams.any();
    if (end !== undefined) world.streams.freeze(end);
  },
};

export function startMigration(world: World, from: string, to: string, slots = SLOTS): MigrationSource {
  const move = world.node(from).migrations.migrate(slots, world.node(to).id);
  return typeof move === "string" ? world.fail(move) : move;
}

/**
 * Creates a simulated cluster of slotmesh nodes. With every fifth seed, some nodes act as redis-servers.
 *
 * Before a migration target takes slots, the masters normally vote for its new config epoch, so that the
 * epoch is unique. A redis-server does not take part in that vote, so runs with redis-servers allow epoch
 * collisions.
 */
export function worldOf(seed: number, options: Omit<WorldOptions, "seed" | "compact">): World {
  const isMixed = seed % 5 === 0;
  const world = new World({ ...options, seed, ...(!isMixed && { compact: true }) });
  world.invariants.allowsEpochCollisions = isMixed;
  return world;
}

/** Runs one scenario: migrates under load, injects the fault in `phase` and checks the final state. */
export function runWithFault(
  seed: number,
  phase: Phase,
  injectFault: Fault,
): { world: World; move: MigrationSource } {
  const random = new Random(seed);
  const world = worldOf(seed, { masters: 3, replicas: 3, delayMs: [1, random.pick([2, 10, 40])] });
  for (const slot of SLOTS) world.invariants.watched.add(slot);
  const clients = SLOTS.map(() => new SimClient(world, random));
  const ends = clients.map((client, n) => world.spawn(load(world, client, random, [SLOTS[n]!], KEYS)));
  world.run(1000);
  const move = startMigration(world, "m0", "m1");
  const { machine: target } = world.node("m1");
  const isThere = (): boolean =>
    phase === "taken"
      ? target.state.slots.owner(SLOTS[0]!) === target.state.myself
      : move.machine.phase === phase;
  world.runUntil(() => isThere() || move.machine.isOver, 10_000);
  if (phase !== "taken" && random.chance(0.7)) world.run(random.between(0, 60));
  injectFault(world, random);
  world.run(random.between(500, 12_000));
  for (const end of ends) end();
  world.run(2500);
  verifyConvergence(world);
  return { world, move };
}

export type { SimNode };
