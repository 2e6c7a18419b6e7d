// Generates test scripts for sorted sets. A test script is a list of requests (see script.ts). The sorted
// sets are close to the points at which their storage changes: the listpack limits on entry count and member
// length, the size of the allocation that stores a key with its value, scores encoded as integers or as text,
// tree node capacity, and hash table growth.
import type { Random } from "../../support/random.ts";
import type { Args, Fixture, ScriptGenerator } from "./script.ts";
import { around, integer, lengthOf, textOf } from "../harness/sizes.ts";

const ENTRIES = ["0", "1", "2", "3", "8", "16", "62", "128", "128", "512", "100000"] as const;
const VALUES = ["0", "1", "16", "64", "64", "255", "300", "100000"] as const;

const SCORES = ["0", "-0", "1.5", "0.1", "inf", "-inf", "1e17", "1e16", "-1e17", "4503599627370496", "9007199254740993", "1e-7", "1e300", "3.0", "99999999999999990"] as const; // prettier-ignore

/**
 * Fixtures whose members all have, and keep, the same score. Lexicographic ranges are defined only for such
 * sorted sets.
 */
const lexical = new WeakSet<Fixture>();

const scoreIn = (random: Random, fixture: Fixture): string => (lexical.has(fixture) ? "0" : score(random));

const score = (random: Random): string =>
  random.weighted([
    [5, () => String(random.between(-20, 20))],
    [2, () => random.pick(SCORES)],
    [1, () => integer(random)],
    [1, () => String(random.unit() * 1000)],
  ]);

const member = (random: Random): string =>
  random.weighted([
    [3, () => `m${random.below(80)}`],
    [2, () => integer(random)],
    [3, () => textOf(random, random.pick([0, 1, 15, 16, 17, 63, 64, 65, 254, 255, 256, 299, 300, 301]))],
    [1, () => textOf(random, lengthOf(random, 5000))],
  ]);

const STYLES = 5;
const ONE_SCORE = 1;

/** Returns score-member pairs. `style` selects ascending, equal or random scores. */
function pairsOf(
  random: Random,
  count: number,
  style: number,
): readonly (readonly [score: string, member: string])[] {
  return Array.from({ length: count }, (_, i) => {
    if (style === 0) return [String(i), `m${i}`];
    if (style === ONE_SCORE) return ["0", `m${i}`];
    if (style === 2) return [score(random), `m${i}`];
    if (style === 3) return [score(random), textOf(random, 64)];
    return [score(random), random.chance(0.8) ? `m${i}` : member(random)];
  });
}

function buildRequests(random: Random, key: string, pairs: readonly (readonly [string, string])[]): Args[] {
  if (pairs.length === 0) return [];
  const shuffled = random.shuffle(pairs);
  return random.weighted<Args[]>([
    [4, () => [["ZADD", key, ...pairs.flat()]]],
    [2, () => [["ZADD", key, ...shuffled.flat()]]],
    [2, () => (pairs.length > 64 ? [["ZADD", key, ...pairs.toReversed().flat()]] : shuffled.map((pair) => ["ZADD", key, ...pair]))],
    [2, () => [["ZADD", key, "3", "gone", ...shuffled.flat(), "-5", "gone2"], ["ZREM", key, "gone", "gone2"]]],
  ]); // prettier-ignore
}

const known = (random: Random, { parts }: Fixture): string =>
  parts.length === 0 || random.chance(0.4) ? member(random) : random.pick(parts);

const several = (random: Random, fixture: Fixture): string[] =>
  Array.from({ length: random.pick([1, 1, 2, 3, 8]) }, () => known(random, fixture));

const rank = (random: Random, { size }: Fixture): number =>
  random.pick([0, 1, 2, -1, -2, size >> 1, size - 1, size, -size, 61, 62, 63]);

const bound = (random: Random): string =>
  `${random.pick(["", "", "("])}${random.chance(0.3) ? random.pick(["-inf", "+inf"]) : random.between(-25, 200)}`;

const lexBound = (random: Random, fixture: Fixture): string =>
  random.chance(0.4) || !lexical.has(fixture)
    ? random.pick(["-", "+"])
    : random.pick(["[", "("]) + known(random, fixture);

const inputs = (random: Random, { key, other }: Fixture): (string | number)[] =>
  random.pick([[2, key, other], [2, other, key], [1, key], [2, key, key], [2, key, "none"], [3, "none", key, other]]); // prettier-ignore

const popCount = (random: Random, { size }: Fixture): number =>
  random.pick([1, 2, Math.max(1, size - 1), size, size + 1, 61, 62, 63]);

const target = (random: Random, fixture: Fixture): string =>
  lexical.has(fixture) || random.chance(0.6) ? fixture.other : fixture.key;

/**
 * Returns a search radius in km. The geospatial commands interpret scores as geohashes, so the small scores
 * used here are positions near longitude -180, latitude -85.
 */
const radius = (random: Random): number => random.pick([0, 1, 1000, 50_000]);

const combined = (name: string) => (random: Random, fixture: Fixture): Args => {
  const sources = inputs(random, fixture);
  const weights = name === "ZDIFFSTORE" || random.chance(0.6) ? [] : ["WEIGHTS", ...sources.slice(1).map(() => random.pick(["1", "0", "-1", "2.5", "1e300"]))]; // prettier-ignore
  const aggregate = name === "ZDIFFSTORE" || random.chance(0.6) ? [] : ["AGGREGATE", random.pick(["SUM", "MIN", "MAX"])];
  return [name, target(random, fixture), ...sources, ...weights, ...aggregate];
}; // prettier-ignore

const pop = (name: string) => (random: Random, fixture: Fixture): Args => [name, fixture.key, ...(random.chance(0.4) ? [] : [popCount(random, fixture)])]; // prettier-ignore

export const sortedSets: ScriptGenerator = {
  name: "a sorted set",
  sizes: [1, 1, 1, ...around(2, 3, 8, 16, 31, 54, 62, 64, 108, 116, 124, 128)],
  rareSizes: [...around(170, 186, 256, 512), 1550, 3100],
  settings: (random) => ({
    "zset-max-listpack-entries": random.pick(ENTRIES),
    "zset-max-listpack-value": random.pick(VALUES),
  }),
  fixture: (random, size, key, other) => {
    const style = random.below(STYLES);
    const pairs = pairsOf(random, size, style);
    const second = random.chance(0.7) ? pairsOf(random, random.pick([1, 2, 8, 62, 64, 128, 129]), random.below(STYLES)) : [];
    const fixture = { key, other, size, parts: pairs.map(([, name]) => name), build: [...buildRequests(random, key, pairs), ...buildRequests(random, other, second)] };
    if (style === ONE_SCORE) lexical.add(fixture);
    return fixture;
  },
  commands: {
    zadd: (random, fixture) => ["ZADD", fixture.key, ...random.pick([[], [], ["NX"], ["XX"], ["GT"], ["LT"], ["CH"]]), ...several(random, fixture).flatMap((name) => [scoreIn(random, fixture), name])],
    zincrby: (random, fixture) => ["ZINCRBY", fixture.key, scoreIn(random, fixture), known(random, fixture)],
    zrem: (random, fixture) => ["ZREM", fixture.key, ...(random.chance(0.1) ? fixture.parts : several(random, fixture))],
    zpopmin: pop("ZPOPMIN"),
    zpopmax: pop("ZPOPMAX"),
    zmpop: (random, fixture) => ["ZMPOP", 2, "none", fixture.key, random.pick(["MIN", "MAX"]), "COUNT", popCount(random, fixture)],
    bzpopmin: (_, fixture) => ["BZPOPMIN", "none", fixture.key, 1],
    bzpopmax: (_, fixture) => ["BZPOPMAX", fixture.key, 1],
    bzmpop: (random, fixture) => ["BZMPOP", 1, 2, "none", fixture.key, random.pick(["MIN", "MAX"]), "COUNT", popCount(random, fixture)],
    zremrangebyrank: (random, fixture) => ["ZREMRANGEBYRANK", fixture.key, rank(random, fixture), rank(random, fixture)],
    zremrangebyscore: (random, fixture) => ["ZREMRANGEBYSCORE", fixture.key, bound(random), bound(random)],
    zremrangebylex: (random, fixture) => ["ZREMRANGEBYLEX", fixture.key, lexBound(random, fixture), lexBound(random, fixture)],
    zrangestore: (random, fixture) => ["ZRANGESTORE", target(random, fixture), fixture.key, ...random.weighted<Args>([
      [2, () => [rank(random, fixture), rank(random, fixture), ...random.pick([[], ["REV"]])]],
      [1, () => [bound(random), bound(random), "BYSCORE", ...random.pick([[], ["LIMIT", 1, 62]])]],
      [1, () => [lexBound(random, fixture), lexBound(random, fixture), "BYLEX"]],
    ])],
    zunionstore: combined("ZUNIONSTORE"),
    zinterstore: combined("ZINTERSTORE"),
    zdiffstore: combined("ZDIFFSTORE"),
    geoadd: (random, fixture) => ["GEOADD", target(random, fixture), ...random.pick([[], ["NX"], ["XX"], ["CH"]]), ...several(random, fixture).flatMap((name) => [random.between(-180, 180), random.between(-85, 85), name])],
    georadius: (random, fixture) => ["GEORADIUS", fixture.key, -180, -85, radius(random), "KM", "STORE", target(random, fixture)],
    georadiusbymember: (random, fixture) => ["GEORADIUSBYMEMBER", fixture.key, known(random, fixture), radius(random), "KM", "STORE", target(random, fixture)],
    geosearchstore: (random, fixture) => ["GEOSEARCHSTORE", target(random, fixture), fixture.key, "FROMLONLAT", -180, -85, "BYRADIUS", radius(random), "KM"],
  },
  reads: (random, fixture) => [
    ["ZCARD", fixture.key],
    ["ZRANK", fixture.key, known(random, fixture)],
    ["ZSCORE", fixture.key, known(random, fixture)],
    ["ZRANGE", fixture.key, ...random.pick([[0, 2], [-3, -1], [60, 64], [0, -1]]), "WITHSCORES"],
    ["ZCOUNT", fixture.key, bound(random), bound(random)],
    ["ZLEXCOUNT", fixture.key, lexBound(random, fixture), lexBound(random, fixture)],
    random.chance(0.5)
      ? ["ZRANGEBYLEX", fixture.key, lexBound(random, fixture), lexBound(random, fixture), "LIMIT", 0, 5]
      : ["ZREVRANGEBYLEX", fixture.key, lexBound(random, fixture), lexBound(random, fixture), "LIMIT", 0, 5],
  ],
}; // prettier-ignore
