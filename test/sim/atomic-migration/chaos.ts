// A randomized simulation of atomic slot migrations under client load and faults. After the faults stop, the
// cluster must become consistent without `redis-cli --cluster fix`.
import { isMaster } from "../../../src/cluster/node.ts";
import { Random } from "../../support/random.ts";
import { load, SimClient } from "../client.ts";
import type { Script } from "../script.ts";
import type { World } from "../world.ts";
import { verifyConvergence } from "./convergence.ts";
import { worldOf } from "./faults.ts";

const FAULTS = 20;
const KEYS_PER_SLOT = 5;
const CLIENTS = 3;

export interface RunResult {
  readonly world: World;
  /** Number of migrations that were started. */
  readonly begun: number;
  readonly answered: number;
}

/**
 * Keeps starting atomic migrations of random slots between random nodes. Migrations may overlap in time. One
 * migration in ten is cancelled.
 */
export function* migrateRandomly(
  world: World,
  random: Random,
  slots: readonly number[],
  begun = () => {},
): Script {
  for (;;) {
    yield random.between(0, 700);
    const source = random.pick(world.nodes);
    if (!source.isResponsive || !isMaster(source.machine.state.myself)) continue;
    // Do not start an atomic migration while a slot is MIGRATING or IMPORTING. Some keys of that slot may already
    // be on the importing node, and an atomic migration transfers only the keys on the slot's owner.
    if (
      world.nodes.some(
        ({ machine: { state } }) => state.slots.migrating.size + state.slots.importing.size > 0,
      )
    )
      continue;
    const { state } = source.machine;
    const own = random.shuffle(slots.filter((slot) => state.slots.owner(slot) === state.myself));
    const target = random.pick(world.nodes);
    if (own.length === 0 || target === source) continue;
    const move = source.migrations.migrate(own.slice(0, random.between(1, own.length)), target.id);
    if (typeof move === "string") continue;
    begun();
    if (random.chance(0.1)) world.later(random.between(0, 100), () => move.stop("cancelled", ""));
  }
}

/** Injects a random fault, ends a fault, or starts a normal manual failover. */
export function injectAccident(world: World, random: Random): void {
  const { name, isResponsive } = random.pick(world.nodes);
  const other = random.pick(world.nodes).name;
  const some = world.nodes.filter(() => random.chance(0.3)).map((node) => node.name);
  const stream = world.streams.any();
  random.weighted<() => void>([
    [1, () => () => world.breakLink()],
    [1, () => () => world.freezeLink()],
    [2, () => () => stream && world.streams.break(stream)],
    [2, () => () => stream && world.streams.freeze(stream)],
    [3, () => () => world.crash(name)],
    [4, () => () => world.restart(name)],
    [2, () => () => world.cut(name, other)],
    [1, () => () => world.partition(some)],
    [4, () => () => world.heal()],
    [2, () => () => world.pause(name)],
    [4, () => () => world.resume(name)],
    [1, () => () => world.jumpClock(name, random.between(-20_000, 20_000))],
    [1, () => () => world.fillDisk(name)],
    [3, () => () => world.freeDisk(name)],
    [3, () => () => isResponsive && world.ask(name, { type: "failover", how: "normal" })],
  ])();
}

/**
 * Runs until a migration is in the "transferring" phase, but at most for `longestMs`. That phase lasts only
 * milliseconds, so a randomly timed fault would rarely hit it.
 */
function runUntilTaking(world: World, longestMs: number): void {
  const endAtMs = world.nowMs + longestMs;
  const isTaking = (): boolean =>
    world.nodes.some(({ migrations }) =>
      [...migrations.sources].some(({ machine }) => machine.phase === "transferring"),
    );
  while (world.nowMs < endAtMs && !isTaking()) world.run(1);
}

/**
 * Runs one seed and throws if a check fails.
 * @param isMoving false to inject the faults without any migration, as a control experiment
 */
export function runWithFaults(seed: number, isMoving = true): RunResult {
  const random = new Random(seed);
  const masters = random.between(3, 4);
  const spares = random.below(2);
  const world = worldOf(seed, { masters, replicas: masters, spares, delayMs: [1, 40] });
  const share = 16_384 / masters;
  const slots = [0, 1, 2, Math.round(share), Math.round(share) + 1, 16_383];
  for (const slot of slots) world.invariants.watched.add(slot);
  const clients = Array.from({ length: CLIENTS }, () => new SimClient(world, random));
  const ends = clients.map((client) => world.spawn(load(world, client, random, slots, KEYS_PER_SLOT)));
  world.run(1000);
  let begun = 0;
  const count = (): void => void begun++;
  if (isMoving) ends.push(world.spawn(migrateRandomly(world, random, slots, count)));
  for (let n = 0; n < FAULTS; n++) {
    const longestMs = random.between(10, 3000);
    if (random.chance(0.5)) world.run(longestMs);
    else runUntilTaking(world, longestMs);
    // Inject up to three faults in quick succession, so that they combine within one short phase.
    for (let more = random.between(1, 3); more > 0; more--) {
      injectAccident(world, random);
      world.run(random.between(0, 60));
    }
  }
  for (const end of ends) end();
  verifyConvergence(world);
  return { world, begun, answered: clients.reduce((sum, client) => sum + client.answered, 0) };
}
