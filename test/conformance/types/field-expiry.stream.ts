// Generates the commands for field expiry, mixed with the other hash commands. Every time is in the
// past or far in the future, so that no field expires during a test.
import type { Random } from "../../support/random.ts";
import { type Argument, plain } from "../../support/resp.ts";
import { sameBytes } from "../harness/compare.ts";
import type { Compare, Request, Step } from "../harness/step.ts";
import { mangle, mixCase } from "../harness/values.ts";
import { content, fields, fullScan, hashStep, key } from "./hashes.stream.ts";

const FAR_SECONDS = 9_000_000_000;
const TOLERANCE_MS = 30_000;
/** Times that are invalid or in the past, in every unit. */
const ODD_TIMES = [
  "0",
  "0",
  "0",
  "-1",
  "",
  "1.5",
  "x",
  "70368744177664",
  "9223372036854775807",
  "9223372036854775808",
];

/** Absolute times are often equal. Relative times are far apart, so that their order is the same on both servers. */
function time(random: Random, isAbsolute: boolean, isMs: boolean): Argument {
  if (random.chance(0.15)) return random.pick(ODD_TIMES);
  const seconds = isAbsolute ? FAR_SECONDS + random.below(4) : FAR_SECONDS + 100 * random.below(500_000_000);
  return isMs ? seconds * 1000 + random.below(2) : seconds;
}

function fieldsBlock(random: Random, withValues = false): Argument[] {
  const names = fields(random);
  const count = random.chance(0.95) ? names.length : random.pick([0, -1, 1, 9, "x", 2 ** 31 - 1, 2 ** 31]);
  return [
    mixCase(random, "fields"),
    count,
    ...names.flatMap((name) => (withValues ? [name, content(random)] : [name])),
  ];
}

/** Returns no or one option, and rarely two. */
const some = (random: Random, make: () => Argument[]): Argument[][] =>
  Array.from({ length: random.chance(0.05) ? 2 : Number(random.chance(0.7)) }, make);

function expire(random: Random, isAbsolute: boolean): Argument[] {
  const isMs = random.chance(0.5);
  // Redis refuses XX with GT or LT, which slotmesh accepts like Valkey.
  const words = random.pick([
    ["nx", "xx"],
    ["nx", "gt", "lt"],
  ]);
  const parts = [...some(random, () => [mixCase(random, random.pick(words))]), fieldsBlock(random)];
  const name = `H${isMs ? "P" : ""}EXPIRE${isAbsolute ? "AT" : ""}`;
  return [name, key(random), time(random, isAbsolute, isMs), ...random.shuffle(parts).flat()];
}

function setOrGet(random: Random, isAbsolute: boolean, isSet: boolean): Argument[] {
  const expiries = some(random, () => {
    if (random.chance(0.25)) return [random.chance(isSet ? 0.9 : 0.1) ? "KEEPTTL" : "PERSIST"];
    const isMs = random.chance(0.5);
    return [
      mixCase(random, `${isMs ? "px" : "ex"}${isAbsolute ? "at" : ""}`),
      time(random, isAbsolute, isMs),
    ];
  });
  const conditions = random.chance(isSet ? 0.4 : 0.02)
    ? some(random, () => [random.pick(["FNX", "FXX"])])
    : [];
  const parts = [...conditions, ...expiries, fieldsBlock(random, isSet)];
  return [isSet ? "HSETEX" : "HGETEX", key(random), ...random.shuffle(parts).flat()];
}

const nearTimes =
  (tolerance: number): Compare =>
  (theirs, ours) => {
    const [a, b] = [plain(theirs.value), plain(ours.value)];
    const isNear = (x: number, y: number): boolean =>
      x === y || (x > 0 && y > 0 && Math.abs(x - y) <= tolerance);
    const matches =
      Array.isArray(a) && Array.isArray(b) && a.length === b.length && a.every((x, i) => isNear(x, b[i]));
    return matches ? undefined : sameBytes(theirs, ours);
  };

function readTimes(random: Random): Request {
  const name = random.pick(["HTTL", "HPTTL", "HEXPIRETIME", "HPEXPIRETIME"]);
  const compare = nearTimes(name.startsWith("HP") ? TOLERANCE_MS : TOLERANCE_MS / 1000);
  return { args: mangle(random, [name, key(random), ...fieldsBlock(random)]), compare };
}

/** Returns one of the twelve commands that take FIELDS. */
export function fieldExpiryStep(random: Random): Request {
  if (random.chance(0.15)) return readTimes(random);
  const isAbsolute = random.chance(0.8);
  const args = random.weighted<Argument[]>([
    [4, () => expire(random, isAbsolute)],
    [4, () => setOrGet(random, isAbsolute, true)],
    [2, () => setOrGet(random, isAbsolute, false)],
    [2, () => [random.pick(["HPERSIST", "HGETDEL"]), key(random), ...fieldsBlock(random)]],
  ]);
  // Mangling could make a relative time short, or add a condition that only Valkey has.
  const mangled = isAbsolute ? mangle(random, args) : args;
  return {
    args: mangled.some((arg) => !args.includes(arg) && /^(nx|xx|gt|lt)$/i.test(String(arg))) ? args : mangled,
  };
}

export function fullHashStep(random: Random): Step {
  return random.weighted<Step>([
    [50, () => hashStep(random)],
    [50, () => fieldExpiryStep(random)],
    [1, () => fullScan(random, false)],
    [2, () => ({ args: ["DEBUG", "DIGEST-VALUE", key(random)] })],
    [1, () => ({ args: ["RENAME", key(random), key(random)] })],
    [1, () => ({ args: ["COPY", key(random), key(random), "REPLACE"] })],
  ]);
}
