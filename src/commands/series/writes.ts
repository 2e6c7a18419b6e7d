// The handlers of the commands that create, change and link series. A creation is propagated with all its settings, and
// with the rules of `ts-compaction-policy` as commands of their own.
import {
  EVENT_MODIFIED,
  EVENT_TS_ALTER,
  EVENT_TS_CREATE,
  EVENT_TS_CREATERULE_DEST,
  EVENT_TS_CREATERULE_SRC,
  EVENT_TS_DELETERULE_DEST,
  EVENT_TS_DELETERULE_SRC,
} from "../../../assembly/abi.ts";
import { bytesOf } from "../../base/byte-text.ts";
import type { Args } from "../../engine/args.ts";
import type { EngineCommand } from "../../engine/exports.ts";
import type { DefaultRule, SeriesSettings } from "../../engine/series/model.ts";
import type { SeriesEntry } from "../../engine/series/store.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { wrongArgumentCount } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Context, Handler } from "../context.ts";
import { parseSettings, wordsOfSettings } from "./options.ts";
import { parseBuckets } from "./range.ts";
import { requestOf, seriesAt } from "./reads.ts";
import { fail, Words } from "./words.ts";

const propagate = (ctx: Context, requests: readonly (readonly string[])[]): void =>
  ctx.propagateEncoded(requests.map((words) => encodeRequest(words.map(bytesOf))));

const creationOf = (key: string, settings: SeriesSettings): string[] => [
  "TS.CREATE",
  key,
  ...wordsOfSettings(settings),
];

/**
 * The longest key to which `ts-compaction-policy` applies. The keys of its destinations then fit the preallocated
 * scratch space, which the router needs because it cannot handle a failed allocation.
 */
export const MAX_POLICY_KEY_BYTES = 4000;

/** Returns the key of the destination that `ts-compaction-policy` gives to a series. */
export const destinationKeyOf = (key: string, { aggregator, bucketMs, alignmentMs }: DefaultRule): string =>
  `${key}_${aggregator.toUpperCase()}_${bucketMs}${alignmentMs === 0n ? "" : `_${alignmentMs}`}`;

export function create(ctx: Context, args: Args, reply: Reply): void {
  const { defaults, store } = ctx.server.series;
  // The propagated form names every setting, so it can exceed the size limit of a client's request.
  const words =
    ctx.client.kind === "master"
      ? new Words(
          "ts.create",
          Array.from({ length: args.count - 1 }, (_, i) => args.latin1(i + 1)),
        )
      : requestOf(args, "ts.create");
  const key = words.texts[0]!;
  const settings = { ...defaults, ...parseSettings(words, 1) };
  if (ctx.keys.has(args.at(1))) fail("key already exists");
  reply.ok();
  store.create(key, settings);
  propagate(ctx, [creationOf(key, settings)]);
  ctx.notify(EVENT_TS_CREATE, args.at(1));
}

export function alter(ctx: Context, args: Args, reply: Reply): void {
  const changes = parseSettings(requestOf(args, "ts.alter"), 1);
  reply.ok();
  ctx.server.series.store.alter(seriesAt(ctx, args, 1), changes);
  ctx.changed();
  ctx.notify(EVENT_TS_ALTER, args.at(1));
}

/** The handler of TS.ADD, TS.INCRBY and TS.DECRBY. It runs if the sample is valid and the key is missing. */
export const creatingHandler =
  (name: string, command: EngineCommand): Handler =>
  (ctx, args) => {
    const words = requestOf(args, name);
    const key = words.texts[0]!;
    const settings = { ...ctx.server.series.defaults, ...parseSettings(words, name === "ts.add" ? 3 : 2) };
    const addition = additionOf(words, ctx.nowMs);
    const requests: string[][] = [];
    try {
      createWithRules(ctx, key, settings, requests);
      ctx.read(command, addition.map(bytesOf));
    } catch (error) {
      const created = requests.filter(([verb]) => verb === "TS.CREATE").map((request) => request[1]!);
      for (const each of created) ctx.keys.delete(bytesOf(each));
      if (created.length > 0) propagate(ctx, [...requests, ["DEL", ...created]]);
      throw error;
    }
    propagate(ctx, [...requests, addition]);
  };

/** Returns the request without its options, and with an explicit time. */
function additionOf(words: Words, nowMs: number): string[] {
  const [key = "", first = "", second = ""] = words.texts;
  const name = words.command.toUpperCase();
  const explicit = (time = "*"): string => (time === "*" ? String(Math.floor(nowMs)) : time);
  if (name === "TS.ADD") return [name, key, explicit(first), second];
  return [
    name,
    key,
    first,
    "TIMESTAMP",
    explicit(words.texts[(words.indexOf("timestamp", 2) ?? words.count) + 1]),
  ];
}

/**
 * A destination that exists already is reused, because it may have outlived an earlier source.
 * @param requests receives each change as a command
 */
function createWithRules(ctx: Context, key: string, settings: SeriesSettings, requests: string[][]): void {
  const { client, keys, server } = ctx;
  const { defaults, defaultRules, store } = server.series;
  const add = (name: string, its: SeriesSettings): SeriesEntry => {
    const entry = store.create(name, its);
    requests.push(creationOf(name, its));
    ctx.notify(EVENT_MODIFIED, bytesOf(name));
    return entry;
  };
  if (client.kind !== "master" && defaultRules.length > 0 && key.length > MAX_POLICY_KEY_BYTES)
    fail(`ts-compaction-policy needs a key of at most ${MAX_POLICY_KEY_BYTES} bytes`);
  const isElsewhere = (rule: DefaultRule): boolean =>
    keys.slotOf(bytesOf(destinationKeyOf(key, rule))) !== keys.slotOf(bytesOf(key));
  if (server.requiresSameSlot && client.kind !== "master" && defaultRules.some(isElsewhere))
    fail("in a cluster, ts-compaction-policy needs a hash tag in the key, such as {sensor}");
  const source = add(key, settings);
  for (const rule of defaultRules) {
    const name = destinationKeyOf(key, rule);
    const aggregator = rule.aggregator.toUpperCase();
    const bucket = String(rule.bucketMs);
    const labels = [...settings.labels, ["aggregation", aggregator], ["time_bucket", bucket]] as const;
    const destination = keys.has(bytesOf(name))
      ? (store.find(bytesOf(name)) ?? fail("a key of ts-compaction-policy exists, and is not a TSDB key"))
      : add(name, { ...defaults, retentionMs: rule.retentionMs, labels });
    store.link(source, destination, rule);
    requests.push(["TS.CREATERULE", key, name, "AGGREGATION", aggregator, bucket, String(rule.alignmentMs)]);
  }
}

/** TS.CREATERULE source destination AGGREGATION aggregator bucketDuration [alignTimestamp] */
export function createRule(ctx: Context, args: Args, reply: Reply): void {
  const words = requestOf(args, "ts.createrule");
  if (words.count < 5 || words.count > 6 || words.names[2] !== "aggregation")
    throw wrongArgumentCount(words.command);
  const { lists, bucketMs } = parseBuckets(words, 3, 4);
  const [aggregator, ...others] = lists[0]!;
  if (others.length > 0) fail("CREATERULE requires exactly one aggregation type");
  const alignmentMs = words.count === 5 ? 0n : (words.time(5) ?? fail("Couldn't parse alignTimestamp"));
  if (words.texts[0] === words.texts[1]) fail("the source key and destination key should be different");
  reply.ok();
  const rule = { aggregator: aggregator!, bucketMs, alignmentMs };
  ctx.server.series.store.link(seriesAt(ctx, args, 1), seriesAt(ctx, args, 2), rule);
  ctx.changed();
  ctx.notify(EVENT_TS_CREATERULE_SRC, args.at(1));
  ctx.notify(EVENT_TS_CREATERULE_DEST, args.at(2));
}

export function deleteRule(ctx: Context, args: Args, reply: Reply): void {
  const { store } = ctx.server.series;
  const destination = requestOf(args, "ts.deleterule").texts[1]!;
  reply.ok();
  store.unlink(seriesAt(ctx, args, 1), destination);
  ctx.changed();
  ctx.notify(EVENT_TS_DELETERULE_SRC, args.at(1));
  ctx.notify(EVENT_TS_DELETERULE_DEST, args.at(2));
}
