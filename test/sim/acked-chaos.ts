// Setup and a randomized scenario for simulations of `cluster-write-acks`, where a write is acknowledged only
// after replicas have it. Clients write continuously to three shards while random faults are injected.
import { Random } from "../support/random.ts";
import { AckedStreams, SLOTS } from "./acked-streams.ts";
import { World, type WorldOptions } from "./world.ts";

const FAULTS = 40;
const SETTLE_MS = 120_000;

export interface Shards {
  readonly world: World;
  readonly streams: AckedStreams;
}

/** Creates three shards and starts a continuous write load on one slot of each. */
export function startShards(requiredAcks: number, options: Omit<WorldOptions, "masters">): Shards {
  let streams: AckedStreams | undefined;
  const world = new World({
    masters: 3,
    compact: true, // every node supports slotmesh's compact bus format; peers would treat any other node as a redis-server
    ...options,
    options: { ...options.options, writeAcks: requiredAcks },
    replicate: (sim, network) => (streams = new AckedStreams(sim, network, requiredAcks)),
  });
  const write = (): void => {
    for (const slot of SLOTS) for (const node of world.nodes) if (node.running) streams!.put(node, slot);
    world.later(7, write);
  };
  write();
  return { world, streams: streams! };
}

const countOf = ({ streams }: Shards, slot: number): number => streams.acknowledged.get(slot)?.size ?? 0;

/** Runs until another write to the slot is acknowledged. Returns the elapsed milliseconds. */
export function untilWriteAcked(shards: Shards, slot: number, withinMs: number): number {
  const before = countOf(shards, slot);
  return shards.world.runUntil(() => countOf(shards, slot) > before, withinMs);
}

/** Creates the shards and runs them until all replicas are in sync. */
export function startInSync(requiredAcks: number, replicas: number, spares = 0): Shards {
  const shards = startShards(requiredAcks, { seed: 1, replicas, spares, delayMs: [10, 10] });
  untilWriteAcked(shards, 0, 5000);
  shards.world.run(2000);
  return shards;
}

function injectFault({ world, streams }: Shards, random: Random): void {
  const { isResponsive, name } = random.pick(world.nodes);
  const other = random.pick(world.nodes).name;
  random.weighted<() => void>([
    [2, () => () => world.breakLink()],
    [1, () => () => world.freezeLink()],
    [3, () => () => world.crash(name)],
    [5, () => () => world.restart(name)],
    [2, () => () => world.cut(name, other)],
    [2, () => () => world.pause(name)],
    [4, () => () => world.resume(name)],
    [2, () => () => world.partition(world.nodes.filter(() => random.chance(0.3)).map((node) => node.name))],
    [4, () => () => world.heal()],
    [1, () => () => world.jumpClock(name, random.between(-20_000, 20_000))],
    [
      2,
      () => () =>
        isResponsive && world.ask(name, { type: "failover", how: random.chance(0.3) ? "force" : "normal" }),
    ],
    [1, () => () => world.fillDisk(name)],
    [3, () => () => world.freeDisk(name)],
    [1, () => () => isolateCandidate(world, random)],
    [2, () => () => streams.overrun(world.node(name))],
  ])();
}

/**
 * Makes a replica start an election, then partitions the replica for longer than any failover timeout.
 * Independent random faults rarely partition a replica during its election.
 */
function isolateCandidate(world: World, random: Random): void {
  const { isResponsive, name, following } = random.pick(world.nodes);
  const master = world.nameOf(following);
  if (!isResponsive || master === undefined) return;
  if (random.chance(0.5)) world.pause(master);
  else world.ask(name, { type: "failover", how: random.chance(0.5) ? "force" : "normal" });
  const isVoting = (): boolean => world.node(name).machine.state.election.phase === "voting";
  for (let leftMs = 4000; leftMs > 0 && !isVoting(); leftMs--) world.run(1);
  world.resume(master);
  if (!isVoting()) return;
  world.run(random.below(60));
  const others = world.nodes.filter((node) => random.chance(node.name === master ? 0.4 : 0.1));
  world.partition([name, ...others.map((node) => node.name)]);
  world.run(12_000);
}

/**
 * Runs one seed. Throws if a shard's master lacks an acknowledged write, or if a shard has no master after
 * the faults stop.
 */
export function runWithFaults(seed: number): void {
  const random = new Random(seed);
  const perMaster = random.between(1, 3);
  const requiredAcks = random.between(1, Math.min(2, perMaster));
  const shards = startShards(requiredAcks, {
    seed,
    replicas: 3 * perMaster,
    delayMs: [1, random.pick([5, 60])],
  });
  const { world, streams } = shards;
  world.run(2000);
  for (let n = 0; n < FAULTS; n++) {
    for (let more = random.between(1, 3); more > 0; more--) injectFault(shards, random);
    world.run(random.between(10, 3000));
  }
  world.heal();
  for (const { name } of world.nodes) {
    world.freeDisk(name);
    world.resume(name);
    world.restart(name);
  }
  world.runUntil("agreed", SETTLE_MS);
  for (const slot of SLOTS) {
    untilWriteAcked(shards, slot, SETTLE_MS);
    const problem = streams.checkAckedWrites(world.ledger.ownerOf(slot)!, slot);
    if (problem !== undefined) world.fail(problem);
  }
}
