// Generates random commands of all data types on the same few keys. Commands therefore encounter values of
// the wrong type, values written by other generators, and keys that were deleted together with their last
// element.
import type { Random } from "../../support/random.ts";
import type { Argument } from "../../support/resp.ts";
import { bitmapStep } from "../types/bitmaps.stream.ts";
import { genericStep } from "./generic.stream.ts";
import { exceedsRedis70Arity } from "../harness/rows-by-version.ts";
import { type Generator, isProbe, type Mode, type Request, type Step } from "../harness/step.ts";
import { hashStep } from "../types/hashes.stream.ts";
import { hyperLogLogStep } from "../types/hyperloglogs.stream.ts";
import { listStep } from "../types/lists.stream.ts";
import { geoStep } from "../types/geo.stream.ts";
import { setStep } from "../types/sets.stream.ts";
import { sortedSetStep } from "../types/sortedsets.stream.ts";
import { streamStep } from "../types/streams.stream.ts";
import { stringStep } from "../types/strings.stream.ts";

const SHARED_KEYS = 12;
/** Matches the key names that the per-type generators use, such as `{l}3` and `key:11`. */
const KEY = /^(?:\{[a-z]+\}|key:)(\d+)$/;

const shared = (n: number): string => `{m}${n % SHARED_KEYS}`;

/**
 * Generates a geospatial step without STOREDIST. A stored distance can differ from Redis's in the last digit,
 * and later sorted set commands would expose that difference.
 */
export function geoStepWithoutStoreDist(random: Random, mode: Mode): Step {
  const step = geoStep(random, mode);
  const isStored = !isProbe(step) && step.args.some((arg) => /^storedist$/i.test(String(arg)));
  return isStored ? geoStepWithoutStoreDist(random, mode) : step;
}

/** The generators of the types to which newer releases have added commands. */
type TypeGenerators = Readonly<
  Record<"list" | "hash" | "set" | "sortedSet" | "stream" | "string" | "bitmap", Generator>
>;

function draw(types: TypeGenerators, random: Random, mode: Mode): Step {
  return random.weighted<Step>([
    [4, () => types.list(random, mode)],
    [4, () => types.hash(random, mode)],
    [4, () => types.set(random, mode)],
    [4, () => types.sortedSet(random, mode)],
    [4, () => types.stream(random, mode)],
    [2, () => types.string(random, mode)],
    [2, () => types.bitmap(random, mode)],
    [1, () => hyperLogLogStep(random, mode)],
    [1, () => geoStepWithoutStoreDist(random, mode)],
    [1, () => genericStep(random, mode)],
    [2, () => ({ args: [random.pick(["DEL", "UNLINK"]), shared(random.below(SHARED_KEYS))] })],
    [1, () => ({ args: ["TYPE", shared(random.below(SHARED_KEYS))] })],
    [1, () => ({ args: ["OBJECT", "ENCODING", shared(random.below(SHARED_KEYS))] })],
  ]);
}

/**
 * Rewrites a request to use the shared keys.
 *
 * PFADD is limited to one element. On the shared keys, commands such as SETBIT can corrupt a HyperLogLog.
 * With several elements the servers could then diverge, because redis-server keeps the elements that it added
 * before it detected the corruption.
 */
function onSharedKeys(request: Request): Request {
  const isPfadd = /^pfadd$/i.test(String(request.args[0]));
  const args = request.args.slice(0, isPfadd ? 3 : Infinity).map((arg): Argument => {
    const n = typeof arg === "string" ? KEY.exec(arg)?.[1] : undefined;
    return n === undefined ? arg : shared(Number(n));
  });
  return { ...request, args };
}

function drawMixed(types: TypeGenerators, random: Random, mode: Mode): Step {
  const step = draw(types, random, mode);
  return isProbe(step) || random.chance(0.3) ? step : onSharedKeys(step);
}

/**
 * Commands whose replies differ from Redis's on purpose (see harness/differences.ts). These commands are left
 * out of transactions, because an intended difference is not recognized inside an EXEC reply.
 */
const DIFFERING: ReadonlySet<string> = new Set(["object", "lolwut"]);

const hasIntendedDifference = ({ args }: Request): boolean =>
  DIFFERING.has(String(args[0]).toLowerCase()) || exceedsRedis70Arity(args);

/** Generates a MULTI/EXEC transaction from requests whose replies must be byte-identical on both servers. */
function transaction(types: TypeGenerators, random: Random, mode: Mode): Step {
  const requests: (readonly Argument[])[] = [];
  for (let tries = random.between(1, 8); tries > 0; tries--) {
    const step = drawMixed(types, random, mode);
    if (!isProbe(step) && step.compare === undefined && !hasIntendedDifference(step))
      requests.push(step.args);
  }
  return {
    name: `MULTI of ${requests.map((args) => args.map(String).join(" ")).join("; ")}`,
    find: async (client) => {
      const replies = await client.pipeline([["MULTI"], ...requests, ["EXEC"]]);
      return replies.map(({ raw }) => raw.toString("latin1")).join("");
    },
  };
}

export function mixOf(types: TypeGenerators): Generator {
  return (random, mode) =>
    random.chance(0.01) ? transaction(types, random, mode) : drawMixed(types, random, mode);
}

export const mixedStep = mixOf({
  list: listStep,
  hash: hashStep,
  set: setStep,
  sortedSet: sortedSetStep,
  stream: streamStep,
  string: stringStep,
  bitmap: bitmapStep,
});
