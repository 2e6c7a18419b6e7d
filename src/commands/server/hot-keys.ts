// The subcommands of HOTKEYS.
import { emptyBitmap, type SlotBitmap, slotRanges } from "../../base/slot-bitmap.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Handler, Server } from "../context.ts";
import { type HelpLine, writeHelp } from "../help.ts";
import type { CommandScope, HotKeyReport, WeightedKey } from "../hot-keys.ts";
import { parseHotKeyOptions } from "./hot-key-options.ts";

const HELP: readonly HelpLine[] = [
  [
    "START METRICS <count> [CPU] [NET] [REQUESTS] [COUNT <k>] [DURATION <seconds>] [SAMPLE <ratio>] [SLOTS <count> <slot> ...]",
    "Track the top <k> keys (default: 10) by each metric, sampling one in <ratio> commands (default: 1).",
  ],
  ["STOP", "Stop tracking and keep the results."],
  ["GET", "Return the results of the current or last tracking."],
  ["RESET", "Discard the results. Tracking must be stopped."],
];

const SCOPE_NAMES: Readonly<Record<CommandScope, string>> = {
  sampled: "sampled-commands-selected-slots",
  selected: "all-commands-selected-slots",
  all: "all-commands-all-slots",
};

type Value = number | Uint8Array | readonly Value[];
/** A field without a value is omitted. */
type Field = readonly [name: string, value: Value | undefined];

export const help: Handler = (_ctx, _args, reply) => writeHelp("HOTKEYS", HELP, reply);

export const start: Handler = ({ server }, args, reply) => {
  if (server.hotKeys.isActive) throw new ReplyError("ERR hotkey tracking session already in progress");
  server.hotKeys.start(parseHotKeyOptions(args, server.clusterEnabled ? servedSlots(server) : undefined));
  reply.ok();
};

export const stop: Handler = ({ server: { hotKeys } }, _args, reply) => {
  if (!hotKeys.isActive) return reply.null();
  hotKeys.stop();
  reply.ok();
};

export const reset: Handler = ({ server: { hotKeys } }, _args, reply) => {
  if (hotKeys.isActive) throw new ReplyError("ERR hotkey tracking session in progress, stop tracking first");
  hotKeys.reset();
  reply.ok();
};

export const get: Handler = ({ server }, _args, reply) => {
  const report = server.hotKeys.report();
  if (report === undefined) return reply.null();
  const fields = reportFields(server, report).filter(([, value]) => value !== undefined);
  reply.array(1);
  reply.map(fields.length);
  for (const [name, value] of fields) {
    reply.bulk(name);
    writeValue(value!, reply);
  }
};

/** Returns the slots of this node's shard. A node outside a cluster serves all slots. */
function servedSlots({ cluster, requiresSameSlot }: Server): SlotBitmap {
  if (cluster === undefined || !requiresSameSlot) return emptyBitmap().fill(0xff);
  const { myself } = cluster.state;
  return (cluster.state.shardMasterOf(myself) ?? myself).slots;
}

function reportFields(server: Server, report: HotKeyReport): Field[] {
  const { options, totals, byCpu, byNetwork } = report;
  const ranges = slotRanges(options.slots ?? servedSlots(server));
  const scopes = reportedScopes(options);
  return [
    ["tracking-active", Number(server.hotKeys.isActive)],
    ["sample-ratio", options.sampleRatio],
    [
      "selected-slots",
      ranges.map(({ start: first, end: last }) => (first === last ? [first] : [first, last])),
    ],
    ...scopes.map((scope): Field => [`${SCOPE_NAMES[scope]}-us`, totals[scope].us]),
    ...scopes.map((scope): Field => [`net-bytes-${SCOPE_NAMES[scope]}`, totals[scope].bytes]),
    ["collection-start-time-unix-ms", report.startedAtMs],
    ["collection-duration-ms", report.durationMs],
    ["total-cpu-time-user-ms", byCpu && report.userMs],
    ["total-cpu-time-sys-ms", byCpu && report.systemMs],
    ["total-net-bytes", byNetwork && report.keyBytes],
    ["by-cpu-time-us", byCpu?.flatMap(pairOf)],
    ["by-net-bytes", byNetwork?.flatMap(pairOf)],
    ["by-requests", report.byRequests?.flatMap(pairOf)],
  ];
}

function reportedScopes({ slots, sampleRatio }: HotKeyReport["options"]): CommandScope[] {
  if (slots === undefined) return ["all"];
  return sampleRatio > 1 ? ["sampled", "selected", "all"] : ["selected", "all"];
}

const pairOf = ({ name, weight }: WeightedKey): Value[] => [name, weight];

/** Rounds numbers up, because most commands take less than a microsecond. */
function writeValue(value: Value, reply: Reply): void {
  if (typeof value === "number") return reply.integer(Math.ceil(value));
  if (value instanceof Uint8Array) return reply.bulk(value);
  reply.array(value.length);
  for (const item of value) writeValue(item, reply);
}
