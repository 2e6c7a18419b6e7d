// Generates test scripts for hashes around the sizes at which their storage changes: the listpack limits on
// entry count and value length, the size of the allocation that stores a key with its value, integer
// encodings, and hash table growth. A test script is a list of requests (see script.ts).
import type { Random } from "../../support/random.ts";
import type { Args, CommandGenerator, Fixture, ScriptGenerator } from "./script.ts";
import { around, integer, lengthOf, textOf } from "../harness/sizes.ts";

const ENTRIES = ["0", "1", "2", "3", "8", "16", "128", "128", "512", "100000"] as const;
const VALUES = ["0", "1", "16", "64", "64", "255", "300", "4096", "100000"] as const;

/** Returns a field name. Most are predictable (`f<i>`), so that later commands hit existing fields. */
const field = (random: Random, i: number): string =>
  random.weighted([
    [8, () => `f${i}`],
    [1, () => String(i)],
    [1, () => textOf(random, lengthOf(random, 300))],
  ]);

const content = (random: Random): string =>
  random.weighted([
    [4, () => integer(random)],
    [4, () => textOf(random, random.between(0, 20))],
    [3, () => textOf(random, random.pick([15, 16, 17, 63, 64, 65, 66, 254, 255, 256, 299, 300, 301]))],
    [1, () => textOf(random, lengthOf(random, 5000))],
  ]);

const numeric = (random: Random): string => (random.chance(0.7) ? integer(random) : "1.5");

function pairsOf(random: Random, count: number): readonly (readonly [string, string])[] {
  const style = random.below(4);
  const big = random.below(count + 1);
  return Array.from({ length: count }, (_, i) => {
    if (style === 0) return [`f${i}`, `v${i}`];
    if (style === 1) return [`f${i}`, i === big ? content(random) : integer(random)];
    if (style === 2) return [`f${i}`, textOf(random, random.pick([63, 64, 64]))];
    return [field(random, i), content(random)];
  });
}

/**
 * Returns requests that build the hash: all fields at once, one by one, or with extra fields that are then
 * deleted.
 */
function buildRequests(random: Random, key: string, pairs: readonly (readonly [string, string])[]): Args[] {
  if (pairs.length === 0) return [];
  const all = pairs.flat();
  return random.weighted<Args[]>([
    [4, () => [["HSET", key, ...all]]],
    [2, () => (pairs.length > 64 ? [["HMSET", key, ...all]] : pairs.map((pair) => ["HSET", key, ...pair]))],
    [
      2,
      () => [
        ["HSET", key, "gone", content(random), ...all, "gone2", "x"],
        ["HDEL", key, "gone", "gone2"],
      ],
    ],
  ]);
}

const known = (random: Random, { parts }: Fixture): string =>
  random.chance(0.3) || parts.length === 0
    ? random.pick(["new", "f0", textOf(random, lengthOf(random, 300))])
    : random.pick(parts);

const several = (random: Random, fixture: Fixture): string[] =>
  Array.from({ length: random.pick([1, 1, 2, 3]) }, () => known(random, fixture));

const some = (random: Random, fixture: Fixture): string[] =>
  several(random, fixture).flatMap((name) => [name, content(random)]);

const FAR_SECONDS = 9_000_000_000;

function fields(random: Random, fixture: Fixture): Args {
  const names = several(random, fixture);
  return ["FIELDS", names.length, ...names];
}

const expire =
  (name: string, far: number): CommandGenerator =>
  (random, fixture) => [name, fixture.key, random.chance(0.2) ? 0 : far, ...fields(random, fixture)];

export const hashes: ScriptGenerator = {
  name: "a hash",
  sizes: [1, 1, 1, ...around(2, 3, 8, 16, 32, 64, 108, 128)],
  rareSizes: [...around(256, 512), 300],
  settings: (random) => ({
    "hash-max-listpack-entries": random.pick(ENTRIES),
    "hash-max-listpack-value": random.pick(VALUES),
  }),
  fixture: (random, size, key, other) => {
    const pairs = pairsOf(random, size);
    return { key, other, size, parts: pairs.map(([name]) => name), build: buildRequests(random, key, pairs) };
  },
  commands: {
    hset: (random, fixture) => ["HSET", fixture.key, ...some(random, fixture)],
    hmset: (random, fixture) => ["HMSET", fixture.key, ...some(random, fixture)],
    hsetnx: (random, fixture) => ["HSETNX", fixture.key, known(random, fixture), content(random)],
    hdel: (random, fixture) => ["HDEL", fixture.key, ...(random.chance(0.1) ? fixture.parts : several(random, fixture)), "none"],
    hincrby: (random, fixture) => ["HINCRBY", fixture.key, known(random, fixture), integer(random)],
    hincrbyfloat: (random, fixture) => ["HINCRBYFLOAT", fixture.key, known(random, fixture), numeric(random)],
    hsetex: (random, fixture) => ["HSETEX", fixture.key, ...random.pick<Args>([[], ["KEEPTTL"], ["EXAT", FAR_SECONDS]]), "FIELDS", 1, known(random, fixture), content(random)],
    hgetex: (random, fixture) => ["HGETEX", fixture.key, ...random.pick<Args>([["PERSIST"], ["EXAT", 1], ["EXAT", FAR_SECONDS]]), ...fields(random, fixture)],
    hgetdel: (random, fixture) => ["HGETDEL", fixture.key, ...fields(random, fixture)],
    hpersist: (random, fixture) => ["HPERSIST", fixture.key, ...fields(random, fixture)],
    hexpire: expire("HEXPIRE", FAR_SECONDS),
    hpexpire: expire("HPEXPIRE", FAR_SECONDS * 1000),
    hexpireat: expire("HEXPIREAT", FAR_SECONDS),
    hpexpireat: expire("HPEXPIREAT", FAR_SECONDS * 1000),
  },
  reads: (random, fixture) => [
    ["HLEN", fixture.key],
    ["HGET", fixture.key, known(random, fixture)],
    ["HSTRLEN", fixture.key, known(random, fixture)],
  ],
}; // prettier-ignore
