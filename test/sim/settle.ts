// The final phase of a resharding simulation: ends all faults, repairs the cluster, and checks that the nodes
// agree and that no key is lost. The repair uses `fix`, the model of `redis-cli --cluster fix` in fix.ts.
import { isMaster } from "../../src/cluster/node.ts";
import { fix } from "./fix.ts";
import { attempt } from "./operator.ts";
import type { Script } from "./script.ts";
import type { World } from "./world.ts";

const SETTLE_MS = 90_000;
/**
 * Maximum number of `fix` runs. Each run stops at its first key conflict, which is resolved before the next
 * run.
 */
const ROUNDS = 24;

/** Ends all faults, and sends CLUSTER MEET for each node that another node does not know. */
export function endFaults(world: World): void {
  world.heal();
  for (const node of world.nodes) {
    world.freeDisk(node.name);
    world.slow(node.name, 0);
    world.resume(node.name);
    world.restart(node.name);
  }
  for (const node of world.nodes) {
    const unawarePeer = world.nodes.find(({ machine }) => !machine.state.nodes.has(node.id));
    if (unawarePeer !== undefined) world.meet(node.name, unawarePeer.name);
  }
}

/** Waits for the one-minute bans of CLUSTER FORGET to expire, then rejoins the forgotten nodes. */
export function rejoinForgotten(world: World): void {
  const hasForgotten = world.nodes.some(({ machine }) => machine.state.blacklist.size > 0);
  world.run(hasForgotten ? 61_000 : 15_000);
  endFaults(world);
  world.run(5000);
}

/** Runs the simulation until the script finishes and returns the script's result. */
export function finish<T>(world: World, script: Script<T>, withinMs: number): T {
  let result: { readonly value: T } | undefined;
  const wrap = function* (): Script {
    result = { value: yield* script };
  };
  world.spawn(wrap());
  world.runUntil(() => result !== undefined, withinMs);
  return result!.value;
}

export function openSlots(world: World): string[] {
  return world.nodes.flatMap(({ name, machine }) => {
    const { migrating, importing, leaving } = machine.state.slots;
    return [
      ...[...leaving].map(([slot, id]) => `${name}: [${slot} frozen for transfer to ${world.nameOf(id)}]`),
      ...[...migrating].map(([slot, id]) => `${name}: [${slot}->-${world.nameOf(id)}]`),
      ...[...importing].map(([slot, id]) => `${name}: [${slot}-<-${world.nameOf(id)}]`),
    ];
  });
}

/**
 * Resolves the keys that `fix` found with different values on two nodes, as an operator would. A simulated
 * value is a version number that increases with every write. Keeps the newest version that the data checker
 * (ledger.ts) accepts as the key's final value, and deletes the other version.
 */
function resolveConflicts(world: World): void {
  for (const { slot, keys, nodes } of world.conflicts.splice(0)) {
    for (const key of keys) {
      const allowedVersions = world.ledger.allowedVersions(slot, key);
      const versions = nodes.map((node) => node.keys.get(slot, key)).filter((one) => one !== undefined);
      const right = Math.max(...versions.filter((one) => allowedVersions.has(one)));
      for (const node of nodes) {
        const version = node.keys.get(slot, key);
        if (!isMaster(node.machine.state.myself) || version === undefined || version === right) continue;
        world.replication.write(node, { slot, key, version: undefined });
      }
    }
  }
}

/**
 * Ends all faults and repairs the cluster. Fails unless the nodes agree, no slot is migrating or importing,
 * and the data checker (ledger.ts) accepts every key.
 */
export function repairAndVerify(world: World): void {
  endFaults(world);
  rejoinForgotten(world);
  const collision = world.invariants.findCollision();
  if (collision !== undefined) world.fail(collision);
  let problem: string | undefined = "not checked yet";
  for (let round = 0; round < ROUNDS && problem !== undefined; round++) {
    const searchOwners = round % 2 === 1;
    const error = finish(world, attempt(fix(world, world.nodes[0]!, { searchOwners })), SETTLE_MS);
    resolveConflicts(world);
    world.run(5000);
    problem = error ?? world.disagreement() ?? openSlots(world)[0] ?? world.ledger.findViolation();
  }
  if (problem !== undefined) world.fail(problem);
  world.run(5000);
  const after = world.disagreement() ?? openSlots(world)[0] ?? world.ledger.findViolation();
  if (after !== undefined) world.fail(`5 s after the repair: ${after}`);
}
