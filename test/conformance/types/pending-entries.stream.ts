// Generates the stream commands of streams.stream.ts, mixed with those that release or reclaim pending entries.
// Most of the latter use a stream with consecutive IDs, so that they often find pending entries.
import type { Random } from "../../support/random.ts";
import type { Argument } from "../../support/resp.ts";
import { type Request, type Step } from "../harness/step.ts";
import { exceptIdle, exceptTimestamps } from "../harness/timestamps.ts";
import { mangle, mixCase } from "../harness/values.ts";
import { consumer, id, ownKey, streamStep, trimming } from "./streams.stream.ts";

const DENSE = "{x}dense";
/** Only NACKed entries and those with an explicit TIME are idle for so long, so no reply depends on timing. */
const LONG_IDLE_MS = "100000000";

const key = (random: Random): string => (random.chance(0.85) ? DENSE : ownKey(random));
const group = (random: Random): string => random.pick(["g", "g", "h"]);
const denseId = (random: Random): string => (random.chance(0.9) ? `0-${random.below(24)}` : id(random));
const maybe = (random: Random, chance: number, ...args: Argument[]): Argument[] =>
  random.chance(chance) ? args : [];
const policy = (random: Random): Argument[] =>
  maybe(random, 0.9, mixCase(random, random.pick(["keepref", "delref", "acked", "acked"])));
const ids = (random: Random): string[] => Array.from({ length: random.between(1, 6) }, () => denseId(random));
const inAnyOrder = (random: Random, ...options: Argument[][]): Argument[] => random.shuffle(options).flat();

function idBlock(random: Random): Argument[] {
  const some = ids(random);
  return [
    mixCase(random, "ids"),
    random.chance(0.95) ? some.length : random.pick(["0", "-1", "1", "9", "x", "2147483648"]),
    ...some,
  ];
}

function nack(random: Random): Argument[] {
  const mode = mixCase(random, random.pick(["silent", "fail", "fatal"]));
  const retries = maybe(random, 0.2, "RETRYCOUNT", random.pick(["0", "7", "-1", "x"]));
  return [
    "XNACK",
    key(random),
    group(random),
    mode,
    ...inAnyOrder(random, idBlock(random), retries, maybe(random, 0.2, "FORCE")),
  ];
}

function sources(random: Random, positions: readonly string[]): Argument[] {
  const keys = Array.from({ length: random.pick([1, 1, 1, 2]) }, () => key(random));
  return ["STREAMS", ...keys, ...keys.map(() => random.pick(positions))];
}

function readGroup(random: Random): Argument[] {
  const minIdle = random.chance(0.9) ? LONG_IDLE_MS : random.pick(["-1", "x", "9223372036854775807"]);
  const options = inAnyOrder(
    random,
    maybe(random, 0.6, mixCase(random, "claim"), minIdle),
    maybe(random, 0.6, "COUNT", random.below(5)),
    maybe(random, 0.2, "NOACK"),
    maybe(random, 0.02, "BLOCK", 1),
  );
  return [
    "XREADGROUP",
    "GROUP",
    group(random),
    consumer(random),
    ...options,
    ...sources(random, [">", ">", ">", ">", ">", "0"]),
  ];
}

function removalOrRelease(random: Random): Argument[] {
  return random.weighted<Argument[]>([
    [3, () => ["XADD", key(random), ...inAnyOrder(random, policy(random), maybe(random, 0.9, ...trimming(random, denseId))), "0-*", "f", "v"]],
    [3, () => ["XTRIM", key(random), ...inAnyOrder(random, policy(random), trimming(random, denseId))]],
    [2, () => ["XDELEX", key(random), ...inAnyOrder(random, policy(random), idBlock(random))]],
    [3, () => ["XACKDEL", key(random), group(random), ...inAnyOrder(random, policy(random), idBlock(random))]],
    [6, () => nack(random)],
  ]); // prettier-ignore
}

export function pendingEntriesRequest(random: Random): Request {
  const target = [key(random), group(random)];
  if (random.chance(0.03))
    return {
      args: ["XPENDING", ...target, ...maybe(random, 0.5, "IDLE", LONG_IDLE_MS), "-", "+", 20],
      compare: exceptIdle,
    };
  const args = random.weighted<Argument[]>([
    [25, () => ["XADD", DENSE, "0-*", "f", random.below(100)]],
    [6, () => ["XGROUP", "CREATE", ...target, "0", "MKSTREAM"]],
    [20, () => mangle(random, removalOrRelease(random))],
    [16, () => readGroup(random)],
    [6, () => ["XACK", ...target, ...ids(random)]],
    [3, () => ["XCLAIM", ...target, consumer(random), 0, ...ids(random), "TIME", random.below(3)]],
    [1, () => ["XAUTOCLAIM", ...target, consumer(random), LONG_IDLE_MS, "-", "COUNT", 2]],
    [2, () => ["XREAD", ...maybe(random, 0.3, "COUNT", 2), ...sources(random, ["+", "+", "0"])]],
    [6, () => ["XINFO", "STREAM", key(random), "FULL"]],
    [1, () => ["XGROUP", "DELCONSUMER", ...target, consumer(random)]],
    [0.5, () => ["XGROUP", "SETID", ...target, denseId(random)]],
    [0.5, () => ["XGROUP", "DESTROY", ...target]],
    [0.5, () => ["COPY", DENSE, ownKey(random), "REPLACE"]],
    [1, () => ["RENAME", DENSE, ownKey(random)]],
  ]); // prettier-ignore
  if (args.includes("*")) return pendingEntriesRequest(random);
  return args[0] === "XINFO" || args[0] === "XREADGROUP" ? { args, compare: exceptTimestamps() } : { args };
}

export const fullStreamStep = (random: Random): Step =>
  random.chance(0.55) ? pendingEntriesRequest(random) : streamStep(random);
