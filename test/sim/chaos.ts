// A randomized cluster simulation. Random faults are injected for one virtual minute, and the simulator
// checks its invariants after every event. Then the faults stop, and all nodes must agree on every slot
// within a time limit. Finally some masters are killed, and the cluster must fail over and converge again.
import { isMaster, isReplica } from "../../src/cluster/node.ts";
import { Random } from "../support/random.ts";
import type { SimNode } from "./sim-node.ts";
import { World } from "./world.ts";

const MINUTE_MS = 60_000;
const SETTLE_MS = 60_000;
/** The slots whose routing is checked after every event when operators change epochs and slot states. */
const WATCHED_SLOTS = [0, 8192, 16_383];
/** Time allowed for failure detection, the FAIL quorum and up to two elections. */
const RECOVERY_MS = 12_000;

/**
 * The operator commands that run alongside the faults. "careful" sends CLUSTER FAILOVER, REPLICATE and MEET.
 * "forgetful" also sends FORGET. "reckless" sends the commands of "careful", BUMPEPOCH, and SETSLOT
 * MIGRATING, IMPORTING and STABLE.
 */
type Operators = "none" | "careful" | "forgetful" | "reckless";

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
    [operators === "reckless" ? 2 : 0, () => () => world.ask(node.name, { type: "bumpEpoch" })],
    [operators === "reckless" ? 3 : 0, () => () => setSlot(world, random, node, target)],
    [3, () => () => replicate(world, random, node, target)],
    [
      operators === "forgetful" ? 2 : 0,
      () => () => world.ask(node.name, { type: "forget", node: target.id }),
    ],
    [1, () => () => world.meet(node.name, target.name)],
  ])();
}

function setSlot(world: World, random: Random, { name }: SimNode, other: SimNode): void {
  const slot = random.pick(WATCHED_SLOTS);
  const to = random.pick(["importing", "migrating", "stable"] as const);
  void world.ask(
    name,
    to === "stable" ? { type: "setSlot", slot, to } : { type: "setSlot", slot, to, node: other.id },
  );
}

/** Makes the replica `node` replicate `target`. Half of the time, kills `target` before the full sync. */
function replicate(world: World, random: Random, node: SimNode, target: SimNode): void {
  if (!isReplica(node.machine.state.myself)) return;
  void world.ask(node.name, { type: "replicate", node: target.id });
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

/** Ends all faults, and sends CLUSTER MEET for each node that another node does not know. */
function endFaults(world: World): void {
  world.heal();
  for (const node of world.nodes) {
    world.freeDisk(node.name);
    world.slow(node.name, 0);
    world.resume(node.name);
    world.restart(node.name);
  }
  for (const node of world.nodes) {
    const unawarePeer = world.nodes.find(({ state }) => !state.nodes.has(node.id));
    if (unawarePeer !== undefined) world.meet(node.name, unawarePeer.name);
  }
}

/** Waits for the one-minute bans of CLUSTER FORGET to expire, then rejoins the forgotten nodes. */
function rejoinForgotten(world: World): void {
  const hasForgotten = world.nodes.some(({ state }) => state.blacklist.size > 0);
  world.run(hasForgotten ? 61_000 : 15_000);
  endFaults(world);
  world.run(5000);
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
    [2, () => "reckless"],
  ]);
  if (operators === "reckless") {
    world.invariants.allowsEpochCollisions = true;
    for (const slot of WATCHED_SLOTS) world.invariants.watched.add(slot);
  }
  while (world.nowMs < MINUTE_MS) {
    injectFault(world, random, operators);
    world.run(random.between(10, 3000));
  }
  endFaults(world);
  if (operators === "forgetful") rejoinForgotten(world);
  world.runUntil("agreed", SETTLE_MS);
  world.run(5000);
  world.runUntil("agreed", 1000); // a replica migration may be in progress
  const collision = world.invariants.findCollision();
  if (collision !== undefined) world.fail(collision);
  const { assigned } = world.node("m0").machine.state.slots;
  if (assigned !== 16_384) world.fail(`only ${assigned} slots have an owner`);
  killMasters(world, random);
  world.runUntil("agreed", RECOVERY_MS);
  return world;
}
