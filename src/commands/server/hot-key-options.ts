// Parses the arguments of HOTKEYS START.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { addSlot, emptyBitmap, hasSlot, type SlotBitmap } from "../../base/slot-bitmap.ts";
import type { Args } from "../../engine/args.ts";
import { ReplyError, SYNTAX } from "../../resp/errors.ts";
import { slotAt } from "../cluster/slot-arguments.ts";
import { type HotKeyMetric, type HotKeyOptions, MAX_HOT_KEYS, MAX_TRACKING_SECONDS } from "../hot-keys.ts";

const METRICS = ["CPU", "NET", "REQUESTS"] as const;
const FIRST_METRIC = 4;

type Range = readonly [min: number, max: number, error: string];
const METRIC_COUNT: Range = [1, 2, "ERR METRICS count must be > 0 and <= 2"];
const COUNT: Range = [1, MAX_HOT_KEYS, `ERR COUNT must be between 1 and ${MAX_HOT_KEYS}`];
const DURATION: Range = [
  1,
  MAX_TRACKING_SECONDS,
  `ERR DURATION must be between 1 and ${MAX_TRACKING_SECONDS}`,
];
const SAMPLE: Range = [1, 2 ** 31 - 1, "ERR SAMPLE ratio must be positive"];
const SLOTS: Range = [1, SLOT_COUNT, `ERR SLOTS count must be between 1 and ${SLOT_COUNT}`];

/** @param selectable the slots that SLOTS may name; undefined when cluster mode is off */
export function parseHotKeyOptions(args: Args, selectable: SlotBitmap | undefined): HotKeyOptions {
  if (args.count < FIRST_METRIC || !args.is(2, "METRICS"))
    throw new ReplyError("ERR METRICS parameter is required");
  const metricsEnd = FIRST_METRIC + metricCount(args);
  const options: HotKeyOptions = { metrics: parseMetrics(args, metricsEnd), count: 10, sampleRatio: 1 };
  for (let at = metricsEnd; at < args.count; at += 2) {
    if (at + 1 === args.count) throw SYNTAX;
    if (args.is(at, "COUNT")) options.count = numberIn(COUNT, args, at + 1);
    else if (args.is(at, "DURATION")) options.durationMs = numberIn(DURATION, args, at + 1) * 1000;
    else if (args.is(at, "SAMPLE")) options.sampleRatio = numberIn(SAMPLE, args, at + 1);
    else if (args.is(at, "SLOTS")) {
      if (selectable === undefined)
        throw new ReplyError("ERR SLOTS parameter cannot be used in non-cluster mode");
      if (options.slots !== undefined) throw new ReplyError("ERR SLOTS parameter already specified");
      const count = numberIn(SLOTS, args, at + 1);
      options.slots = parseSlots(args, at + 2, count, selectable);
      at += count;
    } else throw SYNTAX;
  }
  return options;
}

/** Redis's limit of two metrics applies unless the request names all three. */
function metricCount(args: Args): number {
  const { length } = METRICS;
  const isNamed = (name: string): boolean => METRICS.some((_, i) => args.is(FIRST_METRIC + i, name));
  const hasAll = args.number(3) === length && args.count >= FIRST_METRIC + length && METRICS.every(isNamed);
  return hasAll ? length : numberIn(METRIC_COUNT, args, 3);
}

/** As in Redis, an unknown metric is ignored if the other one is valid. */
function parseMetrics(args: Args, end: number): Set<HotKeyMetric> {
  if (end > args.count)
    throw new ReplyError("ERR METRICS count does not match number of metric types provided");
  const metrics = new Set<HotKeyMetric>();
  for (let at = FIRST_METRIC; at < end; at++) {
    const metric = METRICS.find((name) => args.is(at, name));
    if (metric === undefined) continue;
    if (metrics.has(metric)) throw new ReplyError(`ERR METRICS ${metric} defined more than once!`);
    metrics.add(metric);
  }
  if (metrics.size === 0) throw new ReplyError("ERR METRICS no valid metrics passed. Supported: CPU|NET");
  return metrics;
}

function parseSlots(args: Args, first: number, count: number, selectable: SlotBitmap): SlotBitmap {
  if (first + count > args.count) throw new ReplyError("ERR not enough slot numbers provided");
  const slots = emptyBitmap();
  for (let at = first; at < first + count; at++) {
    const slot = slotAt(args, at);
    if (!hasSlot(selectable, slot)) throw new ReplyError(`ERR slot ${slot} not handled by this node`);
    if (hasSlot(slots, slot)) throw new ReplyError("ERR duplicate slot number");
    addSlot(slots, slot);
  }
  return slots;
}

function numberIn([min, max, error]: Range, args: Args, index: number): number {
  const value = args.number(index);
  if (value === undefined || value < min || value > max) throw new ReplyError(error);
  return value;
}
