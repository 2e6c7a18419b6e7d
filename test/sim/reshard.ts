// A simulated operator for the randomized tests. It keeps migrating slots key by key. When a slot was left
// open (migrating or importing), it runs `fix`, the model of `redis-cli --cluster fix` in fix.ts.
import type { Random } from "../support/random.ts";
import { fix, unreachableMasters } from "./fix.ts";
import { attempt, knownMasters, moveSlot } from "./operator.ts";
import type { Script } from "./script.ts";
import type { World } from "./world.ts";

/**
 * Keeps migrating a random slot from `slots` to a random master, until the script is stopped. Runs `fix` when
 * a slot is open, and sometimes at random.
 */
export function* reshard(world: World, random: Random, slots: readonly number[]): Script {
  for (;;) {
    yield random.between(0, 400);
    const entry = random.pick(world.nodes);
    // `fix` connects to one node, `entry`, and reads the topology from that node. Skip nodes with a
    // misleading view. A node that was reset is a one-node cluster, and `fix` would assign it every slot. A
    // node with a stale view may still list a promoted replica as a replica. If that promoted node is down,
    // `fix` would not notice the missing master.
    const { isCurrent, nodes } = entry.machine.state;
    if (!entry.isResponsive || !isCurrent || nodes.size < world.nodes.length / 2) continue;
    if (random.chance(0.15)) {
      yield* attempt(fix(world, entry));
      continue;
    }
    const masters = knownMasters(world, entry);
    // Like redis-cli, do not start while a slot is open or a master is unreachable. Two operators can still
    // start at the same time.
    const isOpen = masters.some(
      ({ machine: { state } }) => state.slots.migrating.size + state.slots.importing.size > 0,
    );
    if (masters.length < 2 || isOpen || unreachableMasters(world, entry) > 0) {
      if (isOpen) yield* attempt(fix(world, entry));
      continue;
    }
    const slot = random.pick(slots);
    const [target] = random.shuffle(masters);
    const source = masters.find((node) => node.machine.state.slots.owner(slot) === node.machine.state.myself);
    if (source === undefined || target === undefined || source === target) continue;
    yield* attempt(moveSlot(world, source, target, slot, masters, { pipeline: random.between(1, 3) }));
  }
}

/** Runs a script repeatedly, killing it after a random time and starting it again. */
export function* killAndRestart(world: World, random: Random, begin: () => Script): Script {
  for (;;) {
    const tool = begin();
    const diesAtMs = world.nowMs + random.between(50, 4000);
    while (world.nowMs < diesAtMs) {
      const { value, done } = tool.next();
      if (done === true) break;
      yield value;
    }
  }
}
