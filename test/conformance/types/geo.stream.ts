// Generates random geospatial commands with all their options, for geo.test.ts. The commands use a few
// hundred members. Some members are close together, some share a position, some are spread over the globe,
// and some are at the coordinate limits.
import type { Random } from "../../support/random.ts";
import type { Argument } from "../../support/resp.ts";
import type { Compare, Mode, Step } from "../harness/step.ts";
import { nearDistances, sameBytes } from "../harness/compare.ts";
import { mangle, mixCase } from "../harness/values.ts";

const KEYS = 4;
export const key = (random: Random): string =>
  random.weighted([
    [20, () => `{g}${random.below(KEYS)}`],
    [1, () => "{g}missing"],
    [0.5, () => "{g}text"],
  ]);

const member = (random: Random): string =>
  random.weighted([
    [20, () => `m${random.below(300)}`],
    [3, () => String(random.below(50))],
    [1, () => "x".repeat(random.pick([63, 64, 65]))],
  ]);

/**
 * No meridian is halfway between two others. The distances to two mirrored points differ only by the rounding
 * of the sine function, so their order depends on the math library.
 */
const MERIDIANS = [-180, -171, -127, -64, -23, 0, 14, 45, 101, 152];

/**
 * Returns a longitude and latitude: within one town, on a grid, anywhere, at the limits, or
 * occasionally invalid.
 */
export function position(random: Random): [string, string] {
  return random.weighted<[string, string]>([
    [8, () => [(13.361 + random.unit() / 10).toFixed(6), (38.115 + random.unit() / 10).toFixed(6)]],
    [3, () => [String(random.pick(MERIDIANS)), String(random.between(-8, 8) * 10)]],
    [6, () => [(random.unit() * 360 - 180).toFixed(random.below(12)), (random.unit() * 170 - 85).toFixed(random.below(12))]],
    [1, () => [random.pick(["180", "-180", "179.999999", "0", "-0"]), random.pick(["85.05112878", "-85.05112878", "85.05", "0"])]],
    [0.3, () => [random.pick(["181", "x", "-180.5", "inf", "", "1e2"]), random.pick(["86", "nan", "-85.1", "0x10", "5"])]],
  ]); // prettier-ignore
}

const unit = (random: Random): string =>
  mixCase(random, random.chance(0.02) ? "yd" : random.pick(["m", "km", "km", "ft", "mi"]));

const size = (random: Random): string =>
  random.weighted([
    [6, () => (random.unit() * 10 ** random.between(0, 5)).toFixed(2)],
    [2, () => random.pick(["0", "1", "500", "5000", "20000", "100000"])],
    [0.2, () => random.pick(["-1", "x", "inf", ""])],
  ]);

function withOptions(random: Random): string[] {
  const options = ["WITHCOORD", "WITHDIST", "WITHHASH"].filter(() => random.chance(0.4));
  return random.shuffle(options).map((word) => mixCase(random, word));
}

export function order(random: Random): string[] {
  const count = random.pick(["1", "2", "5", "20", "100", random.chance(0.1) ? "0" : "3"]);
  const some = random.pick([[], ["COUNT", count], ["COUNT", count], ["COUNT", count, "ANY"], random.chance(0.05) ? ["ANY"] : []]); // prettier-ignore
  return [...random.pick([[], ["ASC"], ["DESC"]]), ...some];
}

const from = (random: Random): string[] =>
  random.chance(0.5) ? ["FROMLONLAT", ...position(random)] : ["FROMMEMBER", member(random)];
export const by = (random: Random): string[] =>
  random.chance(0.6)
    ? ["BYRADIUS", size(random), unit(random)]
    : ["BYBOX", size(random), size(random), unit(random)];

function search(random: Random): string[] {
  const parts = [from(random), by(random), order(random)];
  if (random.chance(0.02)) parts.splice(random.below(2), 1);
  return random.shuffle(parts).flat();
}

const storeOption = (random: Random): string[] =>
  random.pick([[], [], ["STORE", key(random)], ["STOREDIST", key(random)]]);

/** Half of the Earth's circumference in m, km, ft and mi. */
const MAX_DISTANCES = [1, 1000, 0.3048, 1609.34].map((metres) => (Math.PI * 6_372_797.560856) / metres);

/**
 * Returns the allowed difference between the two servers' results for a distance. Normally only the last of
 * 17 digits may differ. The tolerance is larger for nearly antipodal points, where the arcsine is steep.
 */
const toleranceOf = (distance: number): number =>
  distance *
  (MAX_DISTANCES.some((maxDistance) => Math.abs(distance / maxDistance - 1) < 0.05) ? 1e-8 : 4e-15);

/**
 * Requires the same members in the same order, but allows scores (stored distances) to differ in the last
 * digits.
 */
export const nearScores: Compare = (theirs, ours) => {
  const [a, b] = [theirs, ours].map(({ raw }) => raw.toString("latin1").split("\r\n"));
  const isNear = (x: string, y: string): boolean => {
    const [p, q] = [Number(x), Number(y)];
    return x === y || Math.abs(p - q) <= toleranceOf(Math.abs(p)) || (/^[$,]/.test(x) && /^[$,]/.test(y));
  };
  if (a!.length === b!.length && a!.every((line, i) => isNear(line, b![i]!))) return undefined;
  return sameBytes(theirs, ours) ?? "the scores differ by more than the tolerance";
};

const compareOfDistances = (args: readonly Argument[]): Compare | undefined =>
  args.some((arg) => /^(GEO|WITH)DIST$/i.test(String(arg))) ? nearDistances : undefined;

type Draw = readonly [args: readonly Argument[], compare?: Compare];

export function geoStep(random: Random, _mode: Mode): Step {
  const triples = (count: number): string[] =>
    Array.from({ length: count }, () => [...position(random), member(random)]).flat();
  const options = (): string[] =>
    random.pick([[], [], [], ["NX"], ["XX"], ["CH"], ["nx", "ch"], ["NX", "XX"]]);
  const [args, compare = compareOfDistances(args)] = random.weighted<Draw>([
    [20, () => [["GEOADD", `{g}${random.below(KEYS)}`, ...options(), ...triples(random.pick([1, 1, 2, 5, 40]))]]],
    [8, () => [["GEODIST", key(random), member(random), member(random), ...random.pick([[], [unit(random)]])]]],
    [8, () => [["GEOHASH", key(random), member(random), member(random)]]],
    [8, () => [["GEOPOS", key(random), member(random), member(random)]]],
    [24, () => [["GEOSEARCH", key(random), ...search(random), ...withOptions(random)]]],
    [8, () => [["GEOSEARCHSTORE", key(random), key(random), ...search(random), ...random.pick([[], [], ["STOREDIST"], random.chance(0.1) ? ["WITHDIST"] : []])]]],
    [6, () => [["GEORADIUS", key(random), ...position(random), size(random), unit(random), ...withOptions(random), ...order(random)]]],
    [4, () => [["GEORADIUS", key(random), ...position(random), size(random), unit(random), ...order(random), ...storeOption(random)]]],
    [4, () => [["GEORADIUS_RO", key(random), ...position(random), size(random), unit(random), ...withOptions(random), ...order(random)]]],
    [6, () => [["GEORADIUSBYMEMBER", key(random), member(random), size(random), unit(random), ...withOptions(random), ...order(random)]]],
    [3, () => [["GEORADIUSBYMEMBER", key(random), member(random), size(random), unit(random), ...order(random), ...storeOption(random)]]],
    [3, () => [["GEORADIUSBYMEMBER_RO", key(random), member(random), size(random), unit(random), ...order(random)]]],
    [3, () => [["ZRANGE", key(random), "0", "-1", "WITHSCORES"], nearScores]],
    [1, () => [["OBJECT", "ENCODING", key(random)]]],
    [1, () => [["ZADD", `{g}${random.below(KEYS)}`, random.pick(["0", "-1", "1e15", "4503599627370495", "4503599627370496", "5.5"]), member(random)]]],
    [1, () => [["ZREM", key(random), member(random), member(random)]]],
    [0.6, () => [["DEL", `{g}${random.below(KEYS)}`]]],
    [0.2, () => [["SET", "{g}text", "x"]]],
  ]); // prettier-ignore
  return { args: mangle(random, args), ...(compare === undefined ? {} : { compare }) };
}
