// The final checks of an atomic migration simulation. Soon after the last fault, all migrations must end and
// the cluster must become consistent without `redis-cli --cluster fix`.
import { endFaults, openSlots } from "../settle.ts";
import type { World } from "../world.ts";

/**
 * Time allowed after the last fault for every migration to complete or roll back. This is long enough for a
 * silently dropped connection to time out.
 */
const END_MS = 11_000;
/** Time allowed for the nodes to converge. */
const CONVERGENCE_MS = 30_000;

function findActiveMigration(world: World): string | undefined {
  for (const { name, migrations } of world.nodes) {
    for (const { machine } of migrations.sources)
      if (!machine.isOver) return `the export on ${name} is still in phase ${machine.phase}`;
    for (const { machine } of migrations.targets)
      if (!machine.isOver) return `the import on ${name} is still in phase ${machine.phase}`;
  }
  return undefined;
}

/** Returns the reason why the cluster has not converged, or undefined if it has. */
export function findInconsistency(world: World): string | undefined {
  const problem =
    findActiveMigration(world) ??
    world.disagreement() ??
    openSlots(world)[0] ??
    world.invariants.findCollision();
  if (problem !== undefined) return problem;
  for (const { name, staged, leaving } of world.nodes) {
    const [slot] = staged.slots;
    if (slot !== undefined) return `${name} still has staged keys of slot ${slot}`;
    if (leaving.size > 0) return `${name} still marks slot ${[...leaving.keys()][0]} as leaving`;
  }
  return world.ledger.findViolation();
}

/**
 * Deletes orphaned keys (keys in a slot that the node does not own), as an operator would. This is the only
 * manual cleanup that a migration may need.
 *
 * Keys are orphaned when a target crashes just as it takes ownership of the slots, before any node learns of
 * the new owner. The target's promoted replica does not own the slots, but keeps the imported keys because
 * they might be the only copy. `ledger.uninformed` lists such replicas.
 */
function deleteOrphanedKeys(world: World): void {
  for (const node of world.ledger.uninformed) {
    const { slots, myself } = node.machine.state;
    for (const slot of node.keys.slots) {
      if (slots.owner(slot) === myself) continue;
      for (const key of node.keys.in(slot)) world.replication.write(node, { slot, key, version: undefined });
      if (slots.importing.has(slot)) world.ask(node.name, { type: "setSlot", slot, to: "stable" });
    }
  }
}

/** Ends all faults. Fails unless all migrations end and the cluster converges in time. */
export function verifyConvergence(world: World): void {
  endFaults(world);
  world.runUntil(() => findActiveMigration(world) === undefined, END_MS);
  // Check twice: a replica migration or a delayed deletion of keys may happen after the first check.
  for (const waitMs of [5000, 8000]) {
    world.run(waitMs);
    deleteOrphanedKeys(world);
    const endAtMs = world.nowMs + CONVERGENCE_MS;
    while (findInconsistency(world) !== undefined && world.nowMs < endAtMs) world.run(100);
    const problem = findInconsistency(world);
    if (problem !== undefined) world.fail(problem);
  }
}
