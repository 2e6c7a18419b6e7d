// Benchmark: atomic slot migration in slotmesh, compared with key-by-key migration between redis-server nodes
// using redis-cli. It measures speed, extra memory on the source, and the latency and errors that clients
// see.
//
// An atomic migration ends with a short "pause", during which no node serves the slots while their ownership
// is transferred.
import { SLOT_COUNT } from "../assembly/abi.ts";
import { MAX_KEYS_PER_BATCH } from "../src/admin/reshard/slot-moves.ts";
import { splitIntoBatches } from "../src/admin/reshard/slot-plan.ts";
import { migrateSlots, ownsSlot } from "../test/support/migration/atomic-migration.ts";
import { startSlotmesh, startRedis7 } from "../test/support/servers.ts";
import type { Masters } from "./masters.ts";
import {
  HASH,
  keyByKey,
  KEYS_PER_SLOT,
  measureHugeValues,
  measureSpeed,
  measureUnderLoad,
  type Mover,
} from "./moves.ts";
import { type Findings, mergeFindings, type Options } from "./report.ts";

const ATOMIC: Mover = { name: "slotmesh, MIGRATESLOTS", start: startSlotmesh, move: migrateAtomically };
const MOVERS = [keyByKey("redis-server, redis-cli", startRedis7), ATOMIC];

/**
 * Migrates atomically, one source master at a time and in batches of slots, like `slotmesh rebalance`.
 * Returns each batch's pause in milliseconds.
 */
async function migrateAtomically(
  masters: Masters,
  slots: number,
  sources: number,
): Promise<readonly number[]> {
  const moving = masters.slotsToMove(slots, sources);
  const target = masters.nodes[3]!.id;
  const pausesMs: number[] = [];
  const keys = new Float64Array(SLOT_COUNT).fill(KEYS_PER_SLOT);
  for (const node of masters.nodes.slice(0, sources)) {
    const own = { source: node.id, target, slots: moving.filter((slot) => ownsSlot(node, slot)) };
    for (const piece of splitIntoBatches(own, keys, MAX_KEYS_PER_BATCH))
      pausesMs.push(await migrateSlots(node, piece.slots, target));
  }
  return pausesMs;
}

export async function run(options: Options): Promise<Findings> {
  return mergeFindings([
    await measureSpeed(MOVERS, 1, "keys per second", options),
    await measureUnderLoad(MOVERS, KEYS_PER_SLOT, options),
    await measureHugeValues(MOVERS, [{ ...HASH, name: "a long hash" }], options),
  ]);
}

/** Runs only the migration under load, which measures the pause during the ownership transfer. */
export const runOwnershipTransfer = (options: Options): Promise<Findings> =>
  measureUnderLoad([ATOMIC], KEYS_PER_SLOT, options);
