// Generates test scripts for sets around the sizes at which their storage changes: the integer widths and the
// entry limit of an intset, the size of the allocation that stores a key with its value, and hash table
// growth. A test script is a list of requests (see script.ts).
import type { Random } from "../../support/random.ts";
import { sameShape } from "../harness/compare.ts";
import type { Args, NondeterministicCommand, Fixture, ScriptGenerator } from "./script.ts";
import { around, integer, lengthOf, textOf } from "../harness/sizes.ts";

const ENTRIES = ["0", "1", "2", "3", "8", "64", "128", "512", "512", "100000"] as const;

const EDGES = [32767, 32768, -32768, -32769, 2 ** 31 - 1, 2 ** 31, -(2 ** 31), -(2 ** 31) - 1, 2 ** 40].map(
  String,
);
const WIDEST = ["9223372036854775807", "-9223372036854775808", "9223372036854775808", "-9223372036854775809", "+1", "-0", "01", ""] as const; // prettier-ignore

const member = (random: Random): string =>
  random.weighted([
    [4, () => String(random.between(-700, 700))],
    [3, () => random.pick(EDGES)],
    [1, () => random.pick(WIDEST)],
    [1, () => integer(random)],
    [3, () => textOf(random, lengthOf(random, 300))],
  ]);

function membersOf(random: Random, count: number): string[] {
  const style = random.below(6);
  const base = random.pick([
    0,
    -count >> 1,
    32767 - (count >> 1),
    2 ** 31 - (count >> 1),
    -(2 ** 31) - (count >> 1),
  ]);
  const members = Array.from({ length: count }, (_, i) => {
    if (style === 0) return `m${i}`;
    return style === 1 && i === count >> 1 ? member(random) : String(base + i);
  });
  if (style === 2) members[random.below(count)] = random.pick(EDGES);
  if (style === 3) members[random.below(count)] = "text";
  if (style === 4) return members.map((one, i) => (i % 7 === 0 ? member(random) : one));
  return members;
}

function buildRequests(random: Random, key: string, members: readonly string[]): Args[] {
  if (members.length === 0) return [];
  const shuffled = random.shuffle(members);
  return random.weighted<Args[]>([
    [4, () => [["SADD", key, ...members]]],
    [2, () => [["SADD", key, ...shuffled]]],
    [2, () => (members.length > 64 ? [["SADD", key, ...shuffled]] : shuffled.map((one) => ["SADD", key, one]))],
    [2, () => [["SADD", key, ...shuffled, "99999999999", "88888"], ["SREM", key, "99999999999", "88888"]]],
    [1, () => [["SADD", key, "one", ...members], ["SREM", key, "one"]]],
  ]); // prettier-ignore
}

const known = (random: Random, { parts }: Fixture): string =>
  parts.length === 0 || random.chance(0.4) ? member(random) : random.pick(parts);

const several = (random: Random, fixture: Fixture): string[] =>
  Array.from({ length: random.pick([1, 1, 2, 3, 8]) }, () => known(random, fixture));

/** Returns one to three source keys, which may repeat or be missing. */
const inputs = (random: Random, { key, other }: Fixture): string[] =>
  random.pick([[key, other], [other, key], [key], [key, key], [key, "none"], ["none", key], [other, "none", key]]); // prettier-ignore

const store = (name: string) => (random: Random, fixture: Fixture): Args => [name, random.pick([fixture.key, fixture.other]), ...inputs(random, fixture)]; // prettier-ignore

/**
 * Returns an SPOP request. The remaining members and the resulting encoding are random, so only SCARD is
 * compared afterwards.
 */
function pop(random: Random, { key, size }: Fixture): NondeterministicCommand {
  const count = random.pick([[], [1], [size - 1], [size >> 1], [size], [size + 100], [6], [2]]);
  return { args: ["SPOP", key, ...count], compare: sameShape, reads: [["SCARD", key]] };
}

export const sets: ScriptGenerator = {
  name: "a set",
  sizes: [1, 1, 1, ...around(2, 3, 8, 16, 32, 64, 108, 128)],
  rareSizes: [...around(256, 512), 2000],
  // Redis restores a plain set above the intset limit as a hashtable, and slotmesh dumps a listpack as a plain set.
  settings: (random) => {
    const entries = random.pick(ENTRIES);
    return { "set-max-intset-entries": entries, "set-max-listpack-entries": String(Math.min(Number(entries), 128)) };
  },
  fixture: (random, size, key, other) => {
    const parts = membersOf(random, size);
    const second = random.chance(0.7) ? [...membersOf(random, random.pick([1, 2, 8, 64])), ...(random.chance(0.5) ? [random.pick(parts)] : [])] : [];
    return { key, other, size, parts: [...parts, ...second], build: [...buildRequests(random, key, parts), ...buildRequests(random, other, second)] };
  },
  commands: {
    sadd: (random, fixture) => ["SADD", fixture.key, ...several(random, fixture)],
    srem: (random, fixture) => ["SREM", fixture.key, ...(random.chance(0.1) ? fixture.parts : several(random, fixture))],
    smove: (random, fixture) => ["SMOVE", ...random.pick([[fixture.key, fixture.other], [fixture.other, fixture.key], [fixture.key, fixture.key]]), known(random, fixture)],
    spop: pop,
    sinterstore: store("SINTERSTORE"),
    sunionstore: store("SUNIONSTORE"),
    sdiffstore: store("SDIFFSTORE"),
  },
  reads: (random, fixture) => [
    ["SCARD", fixture.key],
    ["SISMEMBER", fixture.key, known(random, fixture)],
    ["SMISMEMBER", fixture.key, ...several(random, fixture)],
  ],
}; // prettier-ignore
