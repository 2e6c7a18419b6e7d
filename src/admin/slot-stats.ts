// Reads CLUSTER SLOT-STATS from slotmesh, Redis and Valkey nodes, and enables its load statistics.
import { type SlotRange, slotsIn } from "../base/slot-bitmap.ts";
import type { CommandLink } from "../client/command-link.ts";
import { ignoreReply } from "../client/errors.ts";
import type { SlotMetric } from "../commands/administration.ts";
import { fieldsOf, type ReplyValue } from "../resp/reply-reader.ts";
import { ALL_SLOTS } from "./node-view.ts";
import { pinnedKeysInSlot, readPinnedInfo } from "./pinned/databases.ts";

export const SLOT_STATS_DIRECTIVE = "cluster-slot-stats-enabled";

type Connection = Pick<CommandLink, "ask">;

/** One metric by slot, for the slots of one shard. */
export type SlotReading = ReadonlyMap<number, number>;

/** Connections to servers without the METRIC option. Asking again would inflate their error statistics. */
const withoutMetricOption = new WeakSet<Connection>();

/**
 * Returns one metric for each slot of the node's shard, or undefined if the metric is disabled or the server
 * does not have it. Only slotmesh has `command-count`. Rejects on any other error.
 */
export async function readSlotMetric(
  node: Connection,
  metric: SlotMetric,
  { start, end }: SlotRange = ALL_SLOTS,
): Promise<SlotReading | undefined> {
  const ask = (...options: string[]): Promise<ReplyValue | undefined> =>
    node
      .ask("CLUSTER", "SLOT-STATS", "SLOTSRANGE", start, end, ...options)
      .catch(ignoreReply(/unknown subcommand/i));
  if (!withoutMetricOption.has(node)) {
    const reply = await ask("METRIC", metric);
    if (reply !== undefined) return parsePairs(reply);
    withoutMetricOption.add(node);
  }
  return metric === "command-count" ? undefined : parseRows(await ask(), metric);
}

/** Returns the key count of each slot. Takes one request per slot if CLUSTER SLOT-STATS is missing or denied. */
export async function countKeys(node: Connection, slots: readonly SlotRange[]): Promise<SlotReading> {
  const countOne = async (slot: number): Promise<[number, number]> => [
    slot,
    Number(await node.ask("CLUSTER", "COUNTKEYSINSLOT", slot)),
  ];
  const counts = await readSlotMetric(node, "key-count").catch(() => undefined);
  // A node that has not joined a cluster yet reports all slots.
  if (counts !== undefined) return new Map(slotsIn(slots).map((slot) => [slot, counts.get(slot) ?? 0]));
  await countOne(0); // if this is denied too, fail before thousands of requests do
  const [info, counted] = await Promise.all([
    readPinnedInfo(node),
    Promise.all(slotsIn(slots).map(countOne)),
  ]);
  return new Map(counted.map(([slot, keys]) => [slot, keys + pinnedKeysInSlot(info, slot)]));
}

function parsePairs(reply: ReplyValue): SlotReading | undefined {
  if (!Array.isArray(reply)) return undefined;
  const reading = new Map<number, number>();
  for (let i = 0; i + 1 < reply.length; i += 2) reading.set(Number(reply[i]), Number(reply[i + 1]));
  return reading;
}

function parseRows(reply: ReplyValue | undefined, metric: SlotMetric): SlotReading | undefined {
  if (!Array.isArray(reply)) return undefined;
  const reading = new Map<number, number>();
  for (const row of reply) {
    const [slot, fields] = Array.isArray(row) ? row : [];
    const value = fieldsOf(fields).get(metric);
    if (typeof slot !== "number" || typeof value !== "number") return undefined;
    reading.set(slot, value);
  }
  return reading;
}

/**
 * Makes the node count `cpu-usec`, and `command-count` on slotmesh. Other enabled statistics stay enabled.
 * Rejects if the node refuses.
 * @returns the previous value of the directive, or undefined if the node was already counting
 */
export async function enableLoadStats(node: Connection): Promise<string | undefined> {
  let reply: ReplyValue;
  try {
    reply = await node.ask("CONFIG", "GET", SLOT_STATS_DIRECTIVE);
  } catch (error) {
    // CONFIG may be renamed or denied, and is not needed if the node already counts.
    if ((await readSlotMetric(node, "cpu-usec").catch(() => undefined)) !== undefined) return undefined;
    throw error;
  }
  const previous = String(fieldsOf(reply).get(SLOT_STATS_DIRECTIVE) ?? "no");
  const flags = previous.split(" ").filter((flag) => flag !== "no");
  if (flags.includes("yes") || flags.includes("cpu")) return undefined;
  const set = (value: string): Promise<ReplyValue> => node.ask("CONFIG", "SET", SLOT_STATS_DIRECTIVE, value);
  // Valkey accepts only yes and no. Redis 8.8 rejects yes at run time, because yes includes memory tracking.
  if ((await set([...flags, "cpu"].join(" ")).catch(ignoreReply(/'yes' or 'no'/))) === undefined)
    await set("yes");
  return previous;
}
