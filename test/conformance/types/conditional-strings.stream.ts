// Generates the string commands of strings.stream.ts, mixed with those that have conditions or bounds.
import type { Random } from "../../support/random.ts";
import type { Argument } from "../../support/resp.ts";
import { near } from "../harness/compare.ts";
import type { Mode, Step } from "../harness/step.ts";
import { float, integer, key, mangle, mixCase } from "../harness/values.ts";
import { expiry, pairs, setOptions, stringStep } from "./strings.stream.ts";

/** The values are few, so that comparisons often match. */
const VALUES = ["", "a", "12", "-7", "NX", "x".repeat(300)];

const comparedKey = (random: Random): Argument =>
  random.chance(0.8) ? `compared:${random.below(3)}` : random.pick([key(random), "list"]);

function digest(random: Random): string {
  if (random.chance(0.1)) return random.pick(["", "0", "z".repeat(16), "0".repeat(17)]);
  return mixCase(random, Bun.hash.xxHash3(random.pick(VALUES)).toString(16).padStart(16, "0"));
}

function comparison(random: Random): readonly Argument[] {
  const word = random.pick(["ifeq", "ifne", "ifdeq", "ifdne"]);
  return [mixCase(random, word), word.includes("d") ? digest(random) : random.pick(VALUES)];
}

function conditionalSet(random: Random): readonly Argument[] {
  const options = [comparison(random), setOptions(random), random.chance(0.1) ? comparison(random) : []];
  return ["SET", comparedKey(random), random.pick(VALUES), ...random.shuffle(options).flat()];
}

/** Redis 8.8 sends two replies to a SET that has both GET and a digest of the wrong length. */
function getsTwoReplies(args: readonly Argument[]): boolean {
  const words = args.map((arg) => String(arg).toUpperCase());
  return (
    words.includes("GET") && words.some((word, i) => word.startsWith("IFD") && words[i + 1]?.length !== 16)
  );
}

function msetex(random: Random, mode: Mode): readonly Argument[] {
  const data = pairs(random, mode);
  return [
    "MSETEX",
    random.chance(0.95) ? data.length / 2 : random.pick([0, -1, 1, 6, "x"]),
    ...data,
    ...setOptions(random),
  ];
}

const counter = (random: Random): Argument =>
  random.chance(0.8) ? `counter:${random.below(4)}` : comparedKey(random);

function increx(random: Random): readonly Argument[] {
  const isFloat = random.chance(0.3);
  const number = (): Argument => {
    if (random.chance(0.5)) return random.between(-20, 20);
    if (!isFloat) return integer(random);
    return random.chance(0.7) ? float(random) : random.pick(["inf", "-inf", "1.1e4932", "-1.1e4932"]);
  };
  const candidates: readonly (readonly [chance: number, option: readonly Argument[]])[] = [
    [0.8, [mixCase(random, isFloat ? "byfloat" : "byint"), number()]],
    [0.3, ["LBOUND", number()]],
    [0.3, ["UBOUND", number()]],
    [0.5, ["SATURATE"]],
    [0.3, [...expiry(random), ...(random.chance(0.4) ? ["ENX"] : [])]],
    [0.1, ["PERSIST"]],
    [0.05, random.pick([["ENX"], ["BYINT", 1], ["UBOUND", 1], ["SATURATE"], ["KEEPTTL"]])],
  ];
  const options = candidates.filter(([chance]) => random.chance(chance)).map(([, option]) => option);
  return ["INCREX", counter(random), ...random.shuffle(options).flat()];
}

export function fullStringStep(random: Random, mode: Mode): Step {
  if (random.chance(0.4)) return stringStep(random, mode);
  if (random.chance(0.05)) return { args: ["TTL", counter(random)], compare: near(20) };
  const args = mangle(
    random,
    random.weighted<readonly Argument[]>([
      [10, () => conditionalSet(random)],
      [4, () => ["DELEX", comparedKey(random), ...(random.chance(0.9) ? comparison(random) : [])]],
      [3, () => ["DIGEST", random.chance(0.5) ? key(random) : comparedKey(random)]],
      [6, () => msetex(random, mode)],
      [16, () => increx(random)],
      [2, () => ["SET", counter(random), integer(random)]],
      [1, () => ["DELEX", counter(random)]],
      [1, () => ["OBJECT", "ENCODING", counter(random)]],
      [0.5, () => ["RPUSH", "list", "x"]],
    ]),
  );
  return getsTwoReplies(args) ? fullStringStep(random, mode) : { args };
}

/** Only DELIFEQ is also malformed: the errors of the other commands follow Redis. */
export function valkeyStringStep(random: Random): Step {
  const name = comparedKey(random);
  const value = (): string => random.pick(VALUES);
  const ttl = random.pick([[], ["EX", 100_000], ["KEEPTTL"]]);
  const args = random.weighted<readonly Argument[]>([
    [4, () => mangle(random, ["DELIFEQ", name, value()])],
    [4, () => ["SET", name, value(), "IFEQ", value(), ...random.pick([[], ["GET"]]), ...ttl]],
    [3, () => ["MSETEX", 1, name, value(), ...random.pick([[], ["NX"], ["XX"]]), ...ttl]],
    [0.5, () => ["RPUSH", "list", "x"]],
  ]);
  return { args };
}
