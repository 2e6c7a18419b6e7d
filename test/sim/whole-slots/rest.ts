// What must be true soon after the last fault, without anybody mending anything.
import { calm, openSlots } from "../settle.ts";
import type { World } from "../world.ts";

/** A move that was hit ends, done or as if it had not begun, so soon after all is well but a connection that went dead. */
const END_MS = 11_000;
/** And so soon all nodes agree. */
const REST_MS = 30_000;

function movesUnderWay(world: World): string | undefined {
  for (const { name, moves } of world.nodes) {
    for (const { machine } of moves.sources)
      if (!machine.isOver) return `${name} is ${machine.phase} as a source`;
    for (const { machine } of moves.targets)
      if (!machine.isOver) return `${name} is ${machine.phase} as a target`;
  }
  return undefined;
}

/** Why the cluster is not at rest, if it is not. */
export function unrest(world: World): string | undefined {
  const fault =
    movesUnderWay(world) ?? world.disagreement() ?? openSlots(world)[0] ?? world.invariants.collision();
  if (fault !== undefined) return fault;
  for (const { name, arriving, leaving } of world.nodes) {
    const [slot] = arriving.slots;
    if (slot !== undefined) return `${name} keeps keys of slot ${slot} that were on their way`;
    if (leaving.size > 0) return `${name} takes slot ${[...leaving.keys()][0]} for one that is leaving`;
  }
  return world.ledger.fault();
}

/**
 * If a target dies as it takes slots, and no node hears its claim, its promoted replica keeps their keys: it cannot know that they
 * are not the only copy. An operator deletes them.
 */
function tidy(world: World): void {
  for (const node of world.ledger.uninformed) {
    const { slots, myself } = node.machine.state;
    for (const slot of node.keys.slots) {
      if (slots.owner(slot) === myself) continue;
      for (const key of node.keys.in(slot)) world.replication.write(node, { slot, key, version: undefined });
      if (slots.importing.has(slot)) world.ask(node.name, { type: "setSlot", slot, to: "stable" });
    }
  }
}

/** Ends all faults, and holds the cluster to what must be true then. */
export function rest(world: World): void {
  calm(world);
  world.runUntil(() => movesUnderWay(world) === undefined, END_MS);
  // Once more some time later, when a spare replica may have moved and what was lost is deleted.
  for (const waitMs of [5000, 8000]) {
    world.run(waitMs);
    tidy(world);
    const endAtMs = world.nowMs + REST_MS;
    while (unrest(world) !== undefined && world.nowMs < endAtMs) world.run(100);
    const trouble = unrest(world);
    if (trouble !== undefined) world.fail(trouble);
  }
}
