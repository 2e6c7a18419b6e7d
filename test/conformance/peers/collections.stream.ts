// Extends the generators for sets, lists, sorted sets and SORT with the options, encodings and directives of
// Redis 8.
import type { Random } from "../../support/random.ts";
import { type Argument, plain } from "../../support/resp.ts";
import { isProbe, type Mode, type Probe, type Step } from "../harness/step.ts";
import { mangle, mixCase } from "../harness/values.ts";
import { listStep } from "../types/lists.stream.ts";
import { setStep, SHORT_BYTES } from "../types/sets.stream.ts";
import { sortingStep } from "../keyspace/sort.stream.ts";
import { key, member, ownKey, sortedSetStep } from "../types/sortedsets.stream.ts";

const CURSORS = ["", " ", " 1", "\t-1", "-1", "-01", "-0", "+1", "1 ", "1\0x", "-1\0", "-9223372036854775808", "-9223372036854775809"]; // prettier-ignore

/**
 * Returns a step that changes the limits of sets. The intset limit is never the lower one. Otherwise the
 * encoding of a union would depend on the iteration order of a hashtable.
 */
function setLimits(random: Random): Step {
  const entries = random.pick([0, 1, 3, 8, 16, 128]);
  const limits = {
    "set-max-intset-entries": random.pick([entries, entries + 2, 512]),
    "set-max-listpack-entries": entries,
    "set-max-listpack-value": random.pick([SHORT_BYTES, 64, 254, 255]),
  };
  return { args: ["CONFIG", "SET", ...Object.entries(limits).flat()] };
}

export function peerSetStep(random: Random, mode: Mode): Step {
  if (random.chance(0.02)) {
    const scan = random.pick([["SCAN"], ["SSCAN", `{s}${random.below(5)}`]]);
    return { args: [...scan, random.pick(CURSORS), "NOVALUES"] };
  }
  const step = setStep(random, mode);
  return !isProbe(step) && step.args[0] === "CONFIG" ? setLimits(random) : step;
}

/** Compares the encoding of a list and its number of nodes. */
function listShape(name: string): Probe {
  return {
    name: `DEBUG OBJECT ${name}`,
    find: async (client) =>
      String(
        String(plain((await client.reply("DEBUG", "OBJECT", name)).value)).match(/(encoding|ql_nodes):\w+/g),
      ),
  };
}

export function peerListStep(random: Random, mode: Mode): Step {
  const name = (): string => `{l}${random.below(6)}`;
  if (random.chance(0.15)) return listShape(name());
  if (random.chance(0.01)) return { args: ["COPY", name(), name(), "REPLACE"] };
  if (random.chance(0.01)) return { args: ["SORT", name(), "BY", "nosort", "STORE", name()] };
  const step = listStep(random, mode);
  if (isProbe(step)) return step;
  // Redis 8 truncates the index of LSET to 32 bits, and then overwrites another element. slotmesh refuses.
  if (/^lset$/i.test(String(step.args[0])) && Math.abs(Number(step.args[2])) >= 2 ** 31)
    return listShape(name());
  if (step.args[0] !== "CONFIG") return step;
  // A quicklist in Redis keeps the node size that applied when the quicklist was created.
  return {
    name: `FLUSHALL, ${step.args.join(" ")}`,
    find: async (client) => (await client.pipeline([["FLUSHALL"], step.args])).map(({ raw }) => raw).join(""),
  };
}

function aggregateCount(random: Random): Argument[] {
  const inputs = Array.from({ length: random.between(1, 4) }, () =>
    random.chance(0.8) ? ownKey(random) : `{z}set${random.below(3)}`,
  );
  const weights = inputs.map(() => random.pick(["1", "2", "-3", "0", "0.1", "inf", "-inf"]));
  const rest = [inputs.length, ...inputs, ...(random.chance(0.5) ? ["WEIGHTS", ...weights] : []), "AGGREGATE", mixCase(random, "count")]; // prettier-ignore
  const command = random.pick(["ZUNION", "ZUNION", "ZINTER", "ZINTER", "ZDIFF"]);
  return random.chance(0.5) ? [command, ...rest, "WITHSCORES"] : [`${command}STORE`, ownKey(random), ...rest];
}

function rankWithScore(random: Random): Argument[] {
  const option = random.chance(0.9) ? mixCase(random, "withscore") : "WITHSCORES";
  return [random.pick(["ZRANK", "ZREVRANK"]), key(random), member(random), option];
}

export function peerSortedSetStep(random: Random): Step {
  return random.weighted<Step>([
    [88, () => sortedSetStep(random)],
    [6, () => ({ args: mangle(random, rankWithScore(random)) })],
    [5, () => ({ args: mangle(random, aggregateCount(random)) })],
    [1, () => ({ args: ["ZSCAN", key(random), "0", "NOVALUES"] })],
  ]);
}

const PATTERNS = ["#", "{p}", "p", "{p}w*", "{q}w*", "*{p}", "{p*}", "{}{p}*", "?{p}*", "\\{p}*", "a{p}[*", "{p}h*->f"]; // prettier-ignore
const WEIGHTS = ["1", "2.5", "-3", "0x10", "inf", "1e-320", "0x1p-1070", "1e-999", "1e999", "", " 1", "1\0"];

export function peerSortingStep(random: Random, mode: Mode): Step {
  const element = String(random.below(3));
  return random.weighted<Step>([
    [85, () => sortingStep(random, mode)],
    [1, () => ({ args: ["SADD", "{p}set", element] })],
    [4, () => ({ args: ["SET", `{p}w${element}`, random.pick(WEIGHTS)] })],
    [3, () => ({ args: ["SORT", "{p}set", "BY", "{p}w*", "STORE", "{p}to"] })],
    [7, () => ({ args: ["SORT", "{p}set", "BY", random.pick(PATTERNS), "GET", random.pick(PATTERNS)] })],
  ]);
}
