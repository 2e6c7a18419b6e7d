// A randomized simulation of key-by-key slot migration under client load and faults. After the faults stop,
// an operator runs `redis-cli --cluster fix`. Then all nodes must agree, no slot may be migrating or
// importing, and each key must be on its slot's owner. A key must have its last written value, unless that
// write was lost by design, for example in a failover. ledger.ts tracks the acceptable values.
import { Random } from "../support/random.ts";
import { load, SimClient } from "./client.ts";
import { reshard, killAndRestart } from "./reshard.ts";
import type { Script } from "./script.ts";
import { repairAndVerify } from "./settle.ts";
import { migrateRandomly } from "./atomic-migration/chaos.ts";
import { World } from "./world.ts";

const FAULTS = 30;
const KEYS_PER_SLOT = 5;
const CLIENTS = 4;

/** An additional script that runs concurrently with the load. */
type ExtraScript = (world: World, random: Random, slots: readonly number[]) => Script;

type FaultInjector = (world: World, random: Random, slots: readonly number[]) => void;

/** Injects a random fault, ends a fault, or starts a normal manual failover. */
function injectAccident(world: World, random: Random): void {
  const { name, isResponsive } = random.pick(world.nodes);
  const other = random.pick(world.nodes).name;
  const some = world.nodes.filter(() => random.chance(0.3)).map((node) => node.name);
  random.weighted<() => void>([
    [2, () => () => world.breakLink()],
    [1, () => () => world.freezeLink()],
    [3, () => () => world.crash(name)],
    [4, () => () => world.restart(name)],
    [1, () => () => world.cut(name, other)],
    [1, () => () => world.partition(some)],
    [4, () => () => world.heal()],
    [1, () => () => world.pause(name)],
    [3, () => () => world.resume(name)],
    [1, () => () => world.jumpClock(name, random.between(-20_000, 20_000))],
    [1, () => () => world.fillDisk(name)],
    [3, () => () => world.freeDisk(name)],
    [3, () => () => isResponsive && world.ask(name, { type: "failover", how: "normal" })],
  ])();
}

/** Sends a risky operator command (40% of the calls), or injects an ordinary fault. */
function injectOperatorError(world: World, random: Random, slots: readonly number[]): void {
  if (random.chance(0.6)) return injectAccident(world, random);
  const { name, isResponsive } = random.pick(world.nodes);
  const { id: node, isResponsive: isTargetAwake } = random.pick(world.nodes);
  const slot = random.pick(slots);
  if (!isResponsive) return;
  random.weighted<() => void>([
    [1, () => () => world.ask(name, { type: "failover", how: "force" })],
    [1, () => () => world.ask(name, { type: "bumpEpoch" })],
    // Never forget a node that is down: `redis-cli --cluster fix` would reassign its slots and lose their
    // keys.
    [1, () => () => isTargetAwake && world.ask(name, { type: "forget", node })],
    [1, () => () => world.ask(name, { type: "reset", hard: false })],
    [1, () => () => world.ask(name, { type: "setSlot", slot, to: "importing", node })],
    [1, () => () => world.ask(name, { type: "setSlot", slot, to: "migrating", node })],
    [1, () => () => world.ask(name, { type: "setSlot", slot, to: "stable" })],
  ])();
}

function runWithFaults(seed: number, injectFault: FaultInjector, extraScript?: ExtraScript): void {
  const random = new Random(seed);
  const masters = random.between(3, 4);
  const world = new World({ seed, masters, replicas: masters, spares: random.below(2), delayMs: [1, 40] });
  const share = 16_384 / masters;
  const slots = [0, 1, 2, Math.round(share), Math.round(share) + 1, 16_383];
  for (const slot of slots) world.invariants.watched.add(slot);
  world.invariants.allowsEpochCollisions = true;
  const clients = Array.from({ length: CLIENTS }, () => new SimClient(world, random));
  const ends = clients.map((client) => world.spawn(load(world, client, random, slots, KEYS_PER_SLOT)));
  world.run(2000);
  for (let tools = random.between(1, 2); tools > 0; tools--)
    ends.push(world.spawn(killAndRestart(world, random, () => reshard(world, random, slots))));
  if (extraScript !== undefined) ends.push(world.spawn(extraScript(world, random, slots)));
  for (let n = 0; n < FAULTS; n++) {
    injectFault(world, random, slots);
    world.run(random.between(10, 3000));
  }
  for (const end of ends) end();
  repairAndVerify(world);
  const answered = clients.reduce((sum, client) => sum + client.answered, 0);
  if (answered <= 20) world.fail(`only ${answered} requests succeeded`);
}

/**
 * The scenarios, by name. Each function runs one seed, and throws an error that names the seed when a check
 * fails.
 */
export const SCENARIOS: Readonly<Record<string, (seed: number) => void>> = {
  faults: (seed) => runWithFaults(seed, injectAccident),
  "faults and operator errors": (seed) => runWithFaults(seed, injectOperatorError),
  "faults during atomic migrations": (seed) => runWithFaults(seed, injectAccident, migrateRandomly),
  "faults and operator errors during atomic migrations": (seed) =>
    runWithFaults(seed, injectOperatorError, migrateRandomly),
};
