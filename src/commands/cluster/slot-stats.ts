// CLUSTER SLOT-STATS: key counts and memory, CPU and network usage for each slot of this shard.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { shardSlots } from "../../cluster/requests/replies.ts";
import type { Args } from "../../engine/args.ts";
import {
  ReplyError,
  SEVERAL_FILTERS,
  SLOT_LIMIT,
  SYNTAX,
  UNKNOWN_SLOT_METRIC,
  reversedSlots,
  subcommandSyntaxError,
} from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Context } from "../context.ts";
import { clusterOf } from "./info.ts";
import { slotAt } from "./slot-arguments.ts";
import {
  SELECTABLE_SLOT_METRICS,
  SLOT_METRICS,
  type SlotMetric,
  type SlotStats,
  type SlotBytes,
} from "../administration.ts";

/**
 * Passed to `write` instead of measurements when the `memory-bytes` metric is disabled. The reply then omits
 * that metric.
 */
const NO_BYTES: SlotBytes = new Map();

const UNKNOWN_METRIC = new ReplyError(`ERR METRIC must be one of ${SELECTABLE_SLOT_METRICS.join(", ")}`);

interface Order {
  readonly metric: SlotMetric;
  readonly limit: number;
  readonly isDescending: boolean;
}

export function slotStats(ctx: Context, args: Args, reply: Reply): void {
  const { state } = clusterOf(ctx);
  const { slotStats: stats } = ctx.server;
  if (args.is(2, "SLOTSRANGE") && args.count === 5) {
    const slots = shardSlots(state, ...rangeOf(args));
    return replyWithStats(ctx, slots, reply);
  }
  if (args.is(2, "SLOTSRANGE") && args.count === 7 && args.is(5, "METRIC")) {
    const metric = SELECTABLE_SLOT_METRICS.find((name) => args.is(6, name.toUpperCase()));
    if (metric === undefined) throw UNKNOWN_METRIC;
    return replyWithMetric(ctx, shardSlots(state, ...rangeOf(args)), metric, reply);
  }
  if (!args.is(2, "ORDERBY")) throw subcommandSyntaxError("CLUSTER", args.latin1(1));
  const order = orderOf(args, stats);
  const slots = shardSlots(state, 0, SLOT_COUNT - 1);
  const { metric } = order;
  if (metric !== "memory-bytes")
    return replyWithStats(
      ctx,
      sortSlots(slots, order, (slot) => stats.value(metric, slot)),
      reply,
    );
  stats.measureMemory(ctx.client, slots, (later, bytes) =>
    write(
      stats,
      sortSlots(slots, order, (slot) => bytes.get(slot)!),
      bytes,
      later,
    ),
  );
}

function replyWithStats(ctx: Context, slots: readonly number[], reply: Reply): void {
  const { slotStats: stats } = ctx.server;
  if (!stats.has("memory-bytes")) return write(stats, slots, NO_BYTES, reply);
  stats.measureMemory(ctx.client, slots, (later, bytes) => write(stats, slots, bytes, later));
}

/**
 * The METRIC option, a slotmesh extension for tools that poll: a map from slot to value, or null if the metric
 * is disabled. Memory needs no counter, so it is always available, and it is measured only when selected.
 */
function replyWithMetric(ctx: Context, slots: readonly number[], metric: SlotMetric, reply: Reply): void {
  const { slotStats: stats } = ctx.server;
  if (metric === "memory-bytes")
    stats.measureMemory(ctx.client, slots, (later, bytes) =>
      writeMap(slots, (slot) => bytes.get(slot)!, later),
    );
  else if (stats.has(metric)) writeMap(slots, (slot) => stats.value(metric, slot), reply);
  else reply.nullArray();
}

function writeMap(slots: readonly number[], valueFor: (slot: number) => number, reply: Reply): void {
  reply.map(slots.length);
  for (const slot of slots) {
    reply.integer(slot);
    reply.integer(valueFor(slot));
  }
}

function write(stats: SlotStats, slots: readonly number[], bytes: SlotBytes, reply: Reply): void {
  const metrics = SLOT_METRICS.filter((metric) =>
    metric === "memory-bytes" ? bytes !== NO_BYTES : stats.has(metric),
  );
  reply.array(slots.length);
  for (const slot of slots) {
    reply.array(2);
    reply.integer(slot);
    reply.map(metrics.length);
    for (const metric of metrics) {
      reply.bulk(metric);
      reply.integer(metric === "memory-bytes" ? bytes.get(slot)! : stats.value(metric, slot));
    }
  }
}

function rangeOf(args: Args): [start: number, end: number] {
  const [start, end] = [slotAt(args, 3), slotAt(args, 4)];
  if (start > end) throw reversedSlots(start, end);
  return [start, end];
}

/** Parses `metric [LIMIT n] [ASC | DESC]`. The options may appear in any order. */
function orderOf(args: Args, stats: SlotStats): Order {
  const metric = SLOT_METRICS.find((name) => args.is(3, name.toUpperCase()));
  if (metric === undefined || !stats.has(metric)) throw UNKNOWN_SLOT_METRIC;
  let limit: number | undefined;
  let isDescending: boolean | undefined;
  for (let i = 4; i < args.count; i++) {
    if (args.is(i, "LIMIT") && i + 1 < args.count) {
      const isSecond = limit !== undefined;
      limit = limitAt(args, ++i);
      if (isSecond) throw SEVERAL_FILTERS;
    } else if (args.is(i, "ASC") || args.is(i, "DESC")) {
      if (isDescending !== undefined) throw SEVERAL_FILTERS;
      isDescending = args.is(i, "DESC");
    } else {
      throw SYNTAX;
    }
  }
  return { metric, limit: limit ?? SLOT_COUNT, isDescending: isDescending ?? true };
}

function limitAt(args: Args, index: number): number {
  const limit = args.integer(index);
  if (limit === undefined || limit < 1n || limit > SLOT_COUNT) throw SLOT_LIMIT;
  return Number(limit);
}

/**
 * Sorts the slots by metric value and applies the limit. Ties are ordered by ascending slot number, also with
 * DESC.
 */
function sortSlots(
  slots: readonly number[],
  { limit, isDescending }: Order,
  valueFor: (slot: number) => number,
): readonly number[] {
  const values = slots.map((slot) => ({ slot, value: valueFor(slot) }));
  values.sort((a, b) => (isDescending ? b.value - a.value : a.value - b.value) || a.slot - b.slot);
  return values.slice(0, limit).map(({ slot }) => slot);
}
