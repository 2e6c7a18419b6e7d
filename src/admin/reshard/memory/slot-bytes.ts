// Measures the memory of each slot of a master: from its slot statistics, or else from a sample of its keys.
import { bytesOf } from "../../../base/byte-text.ts";
import { sum } from "../../../base/numbers.ts";
import { ignoreErrorReply } from "../../../client/errors.ts";
import type { LiveNode } from "../../live-cluster.ts";
import { pinnedKeysIn, readPinnedInfo } from "../../pinned/databases.ts";
import { readSlotMetric } from "../../slot-stats.ts";
import { groupBySize, sumOf } from "../slot-plan.ts";
import { keysInSlot } from "../transfer/key-sender.ts";
import { readMemory } from "./node-memory.ts";

/** slotmesh measures this many keys in about a second, well within the reply timeout. */
const MAX_KEYS_PER_MEASUREMENT = 1_000_000;
/** On a master with more keys, only a part of each slot is sampled. */
const MAX_SAMPLED_KEYS = 100_000;
/** Limits the pipeline, whose buffers count towards the `maxmemory` of Redis and Valkey. */
const KEYS_PER_ROUND_TRIP = 500;

/**
 * Returns the bytes of each of `slots`, as integers above 0.
 * @param slots the node's slots that have keys, in ascending order
 */
export async function readSlotBytes(
  node: LiveNode,
  slots: readonly number[],
  keys: Float64Array,
): Promise<number[]> {
  const { datasetBytes, usedBytes } = await readMemory(node);
  const reported = await reportedBytes(node, slots, keys).catch(ignoreErrorReply);
  const fraction = Math.min(1, MAX_SAMPLED_KEYS / sumOf(slots, keys));
  const measured = reported ?? (await sampledBytes(node, slots, keys, fraction).catch(ignoreErrorReply));
  const sizes = measured ?? slots.map((slot) => keys[slot]!);
  const sumBytes = sum(sizes);
  // A partial sample can miss large keys, and the size of a collection is extrapolated from a few elements.
  const isComplete = reported !== undefined || (measured !== undefined && fraction === 1);
  const total = Math.min(isComplete ? sumBytes : Math.max(sumBytes, datasetBytes), usedBytes || Infinity);
  return sizes.map((size) => Math.max(1, Math.round(size * (total / Math.max(1, sumBytes)))));
}

async function reportedBytes(
  node: LiveNode,
  slots: readonly number[],
  keys: Float64Array,
): Promise<number[] | undefined> {
  const sizes: number[] = [];
  for (const group of groupBySize(slots, keys, MAX_KEYS_PER_MEASUREMENT)) {
    const reading = await readSlotMetric(node, "memory-bytes", { start: group[0]!, end: group.at(-1)! });
    if (reading === undefined) return undefined;
    for (const slot of group) sizes.push(reading.get(slot) ?? 0);
  }
  return sizes;
}

/** Returns undefined if the node has keys of a pinned database, which a sample of database 0 would miss. */
async function sampledBytes(
  node: LiveNode,
  slots: readonly number[],
  keys: Float64Array,
  fraction: number,
): Promise<number[] | undefined> {
  if (pinnedKeysIn(await readPinnedInfo(node)).size > 0) return undefined;
  const counts = keys.map((count) => Math.min(Math.ceil(count * fraction), KEYS_PER_ROUND_TRIP));
  const measure = async (slot: number): Promise<number> => {
    const names = await keysInSlot(node, slot, counts[slot]!);
    const usages = await Promise.all(names.map((name) => node.ask("MEMORY", "USAGE", bytesOf(name))));
    return (sum(usages.map(Number)) / Math.max(1, names.length)) * keys[slot]!;
  };
  const sizes: number[] = [];
  for (const group of groupBySize(slots, counts, KEYS_PER_ROUND_TRIP))
    sizes.push(...(await Promise.all(group.map(measure))));
  return sizes;
}
