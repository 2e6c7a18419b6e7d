// A randomized cluster simulation. Random faults are injected for one virtual minute, and the simulator
// checks its invariants after every event. Then the faults stop, and all nodes must agree on every slot
// within a time limit. Finally some masters are killed, and the cluster must fail over and converge again.
import { isMaster, isReplica } from "../../src/cluster/node.ts";
import { Random } from "../support/random.ts";
import { fix } from "./fix.ts";
import { attempt } from "./operator.ts";
import { reshard, killAndRestart } from "./reshard.ts";
import { endFaults, finish, rejoinForgotten } from "./settle.ts";
import { migrateRandomly } from "./atomic-migration/chaos.ts";
import type { SimNode } from "./sim-node.ts";
import { World } from "./world.ts";

const MINUTE_MS = 60_000;
const SETTLE_MS = 60_000;
const MAX_FIXES = 8;
/** Time allowed for failure detection, the FAIL quorum and up to two elections. */
const RECOVERY_MS = 12_000;

/**
 * The operator commands that run alongside the faults. "careful" sends CLUSTER FAILOVER, REPLICATE and MEET.
 * "forgetful" also sends FORGET. "moving" sends the commands of "careful" and BUMPEPOCH, and migrates slots.
 */
type Operators = "none" | "careful" | "forgetful" | "moving";

function injectFault(world: World, random: Random, operators: Operators): void {
  const { name } = random.pick(world.nodes);
  const other = random.pick(world.nodes).name;
  random.weighted<() => void>([
    [3, () => () => world.breakLink()],
    [2, () => () => world.freezeLink()],
    [2, () => () => world.crash(name)],
    [3, () => () => world.restart(name)],
    [2, () => () => world.cut(name, other)],
    [1, () => () => world.pause(name)],
    [2, () => () => world.resume(name)],
    [1, () => () => world.partition(world.nodes.filter(() => random.chance(0.3)).map((node) => node.name))],
    [3, () => () => world.heal()],
    [1, () => () => world.slow(name, random.pick([0, 0, 100, 1000]))],
    [1, () => () => world.jumpClock(name, random.between(-20_000, 20_000))],
    [2, () => () => world.fillDisk(name)],
    [2, () => () => world.freeDisk(name)],
    [
      operators === "none" ? 0 : 4,
      () => () => sendOperatorCommand(world, random, world.node(name), operators),
    ],
  ])();
}

/** Sends a random operator command to a node. */
function sendOperatorCommand(world: World, random: Random, node: SimNode, operators: Operators): void {
  if (!node.isResponsive) return;
  const target = random.pick(world.nodes);
  random.weighted<() => void>([
    [4, () => () => world.ask(node.name, { type: "failover", how: random.chance(0.3) ? "force" : "normal" })],
    // BUMPEPOCH needs no vote, so it can cause an epoch collision.
    [operators === "moving" ? 2 : 0, () => () => world.ask(node.name, { type: "bumpEpoch" })],
    [3, () => () => replicate(world, random, node, target)],
    [
      operators === "forgetful" ? 2 : 0,
      () => () => world.ask(node.name, { type: "forget", node: target.id }),
    ],
    [1, () => () => world.meet(node.name, target.name)],
  ])();
}

/** Makes the replica `node` replicate `target`. Half of the time, kills `target` before the full sync. */
function replicate(world: World, random: Random, node: SimNode, target: SimNode): void {
  if (!isReplica(node.machine.state.myself)) return;
  world.ask(node.name, { type: "replicate", node: target.id });
  if (random.chance(0.5)) world.crash(target.name);
}

/** Kills the largest possible minority of the masters, choosing only masters with a connected replica. */
function killMasters(world: World, random: Random): void {
  const owners = world.nodes.filter(
    ({ machine: { state } }) => isMaster(state.myself) && state.myself.slotCount > 0,
  );
  const maxKills = Math.ceil(owners.length / 2) - 1;
  const hasConnectedReplica = (master: SimNode): boolean =>
    world.nodes.some(
      ({ following, machine }) => following === master.id && machine.state.replication.masterLinkUp,
    );
  for (const master of random.shuffle(owners).filter(hasConnectedReplica).slice(0, maxKills))
    world.crash(master.name);
}

/**
 * Runs the model of `redis-cli --cluster fix` until the nodes agree, at most `MAX_FIXES` times. A slot
 * migration that was interrupted or ran during a partition can leave slots that need this repair.
 */
function repair(world: World): void {
  world.run(5000);
  for (let round = 0; round < MAX_FIXES && world.disagreement() !== undefined; round++) {
    finish(world, attempt(fix(world, world.nodes[0]!, { searchOwners: round % 2 === 1 })), SETTLE_MS);
    world.run(5000);
  }
}

/** Runs one seed. Throws if an invariant is violated or the cluster does not recover. */
export function runWithFaults(seed: number): World {
  const random = new Random(seed);
  const masters = random.between(2, 5);
  const replicas = masters + random.below(masters + 1);
  const delayMs = [1, 60] as const;
  // Most runs use only slotmesh's compact bus format, because Redis's format costs ten times as much to
  // simulate.
  const world = new World({ seed, masters, replicas, delayMs, ...(random.chance(0.8) && { compact: true }) });
  const operators = random.weighted<Operators>([
    [2, () => "none"],
    [6, () => "careful"],
    [1, () => "forgetful"],
    [2, () => "moving"],
  ]);
  const ends: (() => void)[] = [];
  if (operators === "moving") {
    const slots = [0, 1, 2, 8191, 8192, 16_383];
    world.invariants.allowsEpochCollisions = true;
    ends.push(world.spawn(killAndRestart(world, random, () => reshard(world, random, slots))));
    ends.push(world.spawn(migrateRandomly(world, random, slots)));
  }
  while (world.nowMs < MINUTE_MS) {
    injectFault(world, random, operators);
    world.run(random.between(10, 3000));
  }
  for (const end of ends) end();
  endFaults(world);
  if (operators === "moving") repair(world);
  if (operators === "forgetful") rejoinForgotten(world);
  world.runUntil("agreed", SETTLE_MS);
  world.run(5000);
  world.runUntil("agreed", 1000); // a replica migration may be in progress
  const { assigned } = world.node("m0").machine.state.slots;
  if (assigned !== 16_384) world.fail(`only ${assigned} slots have an owner`);
  killMasters(world, random);
  world.runUntil("agreed", RECOVERY_MS);
  return world;
}
