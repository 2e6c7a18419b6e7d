// Generates test scripts for strings around the sizes at which their storage changes: the integer encoding,
// the 44-byte embstr limit, the two memory layouts of a key with its value, the allocator's size classes, and
// spare capacity for appends. A test script is a list of requests (see script.ts).
import type { Random } from "../../support/random.ts";
import type { Args, Fixture, ScriptGenerator } from "./script.ts";
import { around, INTEGERS, integer, lengthOf, textOf } from "../harness/sizes.ts";

const MEGABYTE = 1048576;

const content = (random: Random, size: number): string => {
  if (size > 0 && size <= 20 && random.chance(0.6)) return random.pick(INTEGERS);
  return textOf(random, size);
};

/**
 * Returns requests that build the string: with SET, APPEND or SETRANGE, or by overwriting another string, an
 * integer or a list.
 */
function buildRequests(random: Random, key: string, value: string): Args[] {
  return random.weighted<Args[]>([
    [4, () => [["SET", key, value]]],
    [1, () => [["SET", key, value, "EX", "1000000"]]],
    [2, () => [["APPEND", key, value.slice(0, value.length >> 1)], ["APPEND", key, value.slice(value.length >> 1)]]],
    [2, () => [["SETRANGE", key, 0, value]]],
    [1, () => [["SET", key, textOf(random, lengthOf(random, 9000))], ["SET", key, value]]],
    [1, () => [["SET", key, integer(random)], ["SET", key, value, "KEEPTTL"]]],
    [1, () => [["RPUSH", key, value], ["SET", key, value]]],
  ]); // prettier-ignore
}

/**
 * Returns a new value: a string about as long as the current value, an integer, or a string whose length is
 * at another size threshold.
 */
const near = (random: Random, { size }: Fixture): string =>
  random.weighted([
    [3, () => textOf(random, Math.max(0, size + random.between(-5, 5)))],
    [2, () => integer(random)],
    [2, () => textOf(random, lengthOf(random, 9000))],
    [0.1, () => textOf(random, lengthOf(random, 70_000))],
  ]);

/**
 * Returns text to append: a few bytes, a string whose length is at a size threshold, a string as long as the
 * initial value, or an integer.
 */
const added = (random: Random, { size }: Fixture): string =>
  random.weighted([
    [4, () => textOf(random, random.between(0, 5))],
    [2, () => textOf(random, lengthOf(random, 300))],
    [1, () => textOf(random, size)],
    [1, () => integer(random)],
  ]);

const offset = (random: Random, { size }: Fixture): number =>
  random.pick([0, 1, size >> 1, Math.max(0, size - 1), size, size + 1, size * 2, 43, 44, 45]);

const expiry = (random: Random): Args => random.pick<Args>([["EX", 1_000_000], ["PX", 1_000_000_000], ["EXAT", 4_000_000_000]]); // prettier-ignore

const pairs = (random: Random, fixture: Fixture): Args =>
  [fixture.key, near(random, fixture), fixture.other, near(random, fixture), fixture.key, near(random, fixture)].slice(0, random.pick([2, 4, 6])); // prettier-ignore

export const strings: ScriptGenerator = {
  name: "a string",
  sizes: [...Array.from({ length: 72 }, (_, i) => i), ...around(128, 160, 192, 240, 247, 256, 384, 512, 768, 1000, 1016, 1024, 2048, 4096, 8192)],
  rareSizes: [...around(16384, 32752, 32768), 65500, 65516, ...around(65524, 65535, 65536), MEGABYTE - 1, MEGABYTE + 1],
  settings: () => ({}),
  fixture: (random, size, key, other) => {
    const value = content(random, size);
    const second = random.chance(0.3) ? [["SET", other, near(random, { key, other, size: Math.min(size, 5000), build: [], parts: [] })]] : [];
    return { key, other, size, parts: [value], build: [...buildRequests(random, key, value), ...second] };
  },
  commands: {
    set: (random, fixture) => ["SET", fixture.key, near(random, fixture), ...random.pick<Args>([[], [], ["XX"], ["KEEPTTL"], ["GET"], expiry(random)])],
    setnx: (random, fixture) => ["SETNX", random.pick([fixture.key, fixture.other]), near(random, fixture)],
    setex: (random, fixture) => ["SETEX", fixture.key, 1_000_000, near(random, fixture)],
    psetex: (random, fixture) => ["PSETEX", fixture.key, 1_000_000_000, near(random, fixture)],
    getset: (random, fixture) => ["GETSET", fixture.key, near(random, fixture)],
    getdel: (_, fixture) => ["GETDEL", fixture.key],
    getex: (random, fixture) => ["GETEX", fixture.key, ...random.pick<Args>([[], ["PERSIST"], expiry(random)])],
    mset: (random, fixture) => ["MSET", ...pairs(random, fixture)],
    msetnx: (random, fixture) => ["MSETNX", ...pairs(random, fixture).slice(-2), "copy", near(random, fixture)],
    msetex: (random, fixture) => ["MSETEX", 1, fixture.key, near(random, fixture), ...random.pick<Args>([[], ["KEEPTTL"], expiry(random)])],
    delex: (random, fixture) => ["DELEX", fixture.key, random.pick(["IFEQ", "IFNE"]), fixture.parts[0]!],
    increx: (random, fixture) => ["INCREX", fixture.key, "BYINT", integer(random), ...random.pick<Args>([[], ["SATURATE"], expiry(random)])],
    append: (random, fixture) => ["APPEND", fixture.key, added(random, fixture)],
    setrange: (random, fixture) => ["SETRANGE", fixture.key, offset(random, fixture), added(random, fixture)],
    setbit: (random, fixture) => ["SETBIT", fixture.key, offset(random, fixture) * 8 + random.below(8), random.below(2)],
    bitfield: (random, fixture) => ["BITFIELD", fixture.key, random.pick(["SET", "INCRBY"]), random.pick(["u8", "i64", "u3"]), offset(random, fixture) * 8 + random.below(8), random.below(8)],
    bitop: (random, fixture) => ["BITOP", random.pick(["AND", "OR", "XOR"]), random.pick([fixture.key, fixture.other]), fixture.key, fixture.other],
    incr: (_, fixture) => ["INCR", fixture.key],
    decr: (_, fixture) => ["DECR", fixture.key],
    incrby: (random, fixture) => ["INCRBY", fixture.key, integer(random)],
    decrby: (random, fixture) => ["DECRBY", fixture.key, integer(random)],
    incrbyfloat: (random, fixture) => ["INCRBYFLOAT", fixture.key, random.chance(0.5) ? integer(random) : random.pick(["0.5", "1e17", "-1.25", "1e-10"])],
  },
  reads: (random, fixture) => [
    ["STRLEN", fixture.key],
    ["GETRANGE", fixture.key, random.pick([0, -3, fixture.size >> 1]), random.pick([-1, 3, fixture.size])],
    ...(fixture.size < 5000 ? [["GET", fixture.key]] : []),
  ],
}; // prettier-ignore
