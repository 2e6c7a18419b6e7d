// Generates random commands of all data types on the same few keys. Commands therefore encounter values of
// the wrong type, values written by other generators, and keys that were deleted together with their last
// element.
import type { Random } from "../../support/random.ts";
import type { Argument } from "../../support/resp.ts";
import { bitmapStep } from "../types/bitmaps.stream.ts";
import { genericStep } from "./generic.stream.ts";
import { type Generator, isProbe, type Mode, type Request, type Step } from "../harness/step.ts";
import { fullHashStep } from "../types/field-expiry.stream.ts";
import { hyperLogLogStep } from "../types/hyperloglogs.stream.ts";
import { listStep } from "../types/lists.stream.ts";
import { geoStep } from "../types/geo.stream.ts";
import { setStep } from "../types/sets.stream.ts";
import { sortedSetStep } from "../types/sortedsets.stream.ts";
import { fullStreamStep } from "../types/pending-entries.stream.ts";
import { fullStringStep } from "../types/conditional-strings.stream.ts";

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

function draw(random: Random, mode: Mode): Step {
  return random.weighted<Step>([
    [4, () => listStep(random, mode)],
    [4, () => fullHashStep(random)],
    [4, () => setStep(random, mode)],
    [4, () => sortedSetStep(random)],
    [4, () => fullStreamStep(random)],
    [2, () => fullStringStep(random, mode)],
    [2, () => bitmapStep(random, mode)],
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

function drawMixed(random: Random, mode: Mode): Step {
  const step = draw(random, mode);
  return isProbe(step) || random.chance(0.3) ? step : onSharedKeys(step);
}

/**
 * Commands whose replies differ from Redis's on purpose (see harness/differences.ts). These commands are left
 * out of transactions, because an intended difference is not recognized inside an EXEC reply.
 */
const DIFFERING: ReadonlySet<string> = new Set(["dump", "lolwut"]);

const hasIntendedDifference = ({ args }: Request): boolean => DIFFERING.has(String(args[0]).toLowerCase());

/** Generates a MULTI/EXEC transaction from requests whose replies must be byte-identical on both servers. */
function transaction(random: Random, mode: Mode): Step {
  const requests: (readonly Argument[])[] = [];
  for (let tries = random.between(1, 8); tries > 0; tries--) {
    const step = drawMixed(random, mode);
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

export const mixedStep: Generator = (random, mode) =>
  random.chance(0.01) ? transaction(random, mode) : drawMixed(random, mode);

/** Leaves out the steps whose text matches a pattern. */
export function mixWithout(...patterns: readonly RegExp[]): Generator {
  return (random, mode) => {
    for (;;) {
      const step = mixedStep(random, mode);
      const text = isProbe(step) ? step.name : step.args.join(" ");
      if (!patterns.some((pattern) => pattern.test(text))) return step;
    }
  };
}

/** In cluster mode, slotmesh answers this malformed request with -CROSSSLOT, and Redis with -ERR. */
const STORE_INSTEAD_OF_UNIT = /georadius( \S*){4} store /i;
/** A malformed read of streams is routed differently. harness/differences.ts recognizes that only outside MULTI. */
const QUEUED_STREAM_READ = /^MULTI of .*xread/is;
/** In a transaction, Redis looks for the key of DEBUG DIGEST-VALUE in the slot of the transaction's other keys. */
const QUEUED_DIGEST = /^MULTI of .*digest-value/is;

export const routedMixedStep = mixWithout(STORE_INSTEAD_OF_UNIT, QUEUED_STREAM_READ, QUEUED_DIGEST);
