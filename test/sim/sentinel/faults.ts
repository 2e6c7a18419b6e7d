// A randomized Sentinel simulation. While random faults are injected, the simulator checks that each epoch
// has at most one leader and one promotion. Then the faults stop. Within a time limit all sentinels must
// agree on one master, and all other servers must replicate from it.
import { failOver } from "../../../src/sentinel/requests.ts";
import { ReplyError } from "../../../src/resp/errors.ts";
import { Random } from "../../support/random.ts";
import { SentinelWorld, type SimSentinel } from "./world.ts";

const FAULTS = 25;
const SETTLE_MS = 180_000;

function injectFault(world: SentinelWorld, random: Random): void {
  const { name } = random.pick(world.all);
  const sentinel = random.pick(world.sentinels);
  random.weighted<() => void>([
    [3, () => () => world.crash(name)],
    [4, () => () => world.restart(name)],
    [3, () => () => world.cut(name, random.pick(world.all).name)],
    [3, () => () => world.breakRandomConnection()],
    [3, () => () => world.heal()],
    [1, () => () => world.jumpClock(sentinel.name, random.between(-5000, 5000))],
    [1, () => () => world.fillDisk(sentinel.name)],
    [2, () => () => world.freeDisk(sentinel.name)],
    [1, () => () => requestFailover(world, sentinel, random)],
  ])();
}

function requestFailover(world: SentinelWorld, sentinel: SimSentinel, random: Random): void {
  if (!sentinel.isRunning) return;
  try {
    world.ask(sentinel, (step) => failOver(step, step.state.masters.get(random.pick(world.names))!));
  } catch (error) {
    if (!(error instanceof ReplyError)) throw error; // expected: a failover is in progress, or no replica is eligible
  }
}

function endFaults(world: SentinelWorld): void {
  world.heal();
  for (const { name } of world.all) world.restart(name);
  for (const { name } of world.sentinels) world.freeDisk(name);
}

/** Runs one seed. Throws an Error that names the seed if a check fails. */
export function runWithFaults(seed: number): void {
  const random = new Random(seed);
  const world = new SentinelWorld({
    seed,
    sentinels: random.pick([3, 3, 5]),
    replicas: random.between(1, 3),
    masters: random.pick([1, 1, 2]),
    delayMs: [1, random.pick([2, 60])],
  });
  for (let n = 0; n < FAULTS; n++) {
    injectFault(world, random);
    world.run(random.between(10, 4000));
  }
  endFaults(world);
  world.runUntil(() => world.disagreement() === undefined, SETTLE_MS);
}
