// Generates test scripts for lists around the sizes at which their storage changes: the size up to which a
// single listpack is stored inline with its key, the byte and element limits of quicklist nodes, and element
// lengths. A test script is a list of requests (see script.ts).
import type { Random } from "../../support/random.ts";
import type { Args, Fixture, ScriptGenerator } from "./script.ts";
import {
  around,
  integer,
  lengthOf,
  LISTPACK_EMPTY,
  listpackBytes,
  textOf,
  textWithin,
} from "../harness/sizes.ts";

const MAX_ELEMENTS = 300;

/** Returns elements whose listpack is as close to `bytes` in size as element lengths allow. */
function elementsOf(random: Random, bytes: number): string[] {
  const availableBytes = bytes - LISTPACK_EMPTY;
  const style = random.below(5);
  const elements: string[] = [];
  let used = 0;
  for (let left = style === 0 ? 0 : MAX_ELEMENTS; left > 0; left--) {
    const element = elementOf(random, style);
    const taken = listpackBytes(element.length);
    if (used + taken > availableBytes - 2) break;
    elements.push(element);
    used += taken; // an overestimate for integers, so the listpack may end up slightly smaller than `bytes`
    if (style === 4 && elements.length >= 4) break;
  }
  if (availableBytes - used < 2) return elements;
  const filler = textOf(random, textWithin(availableBytes - used));
  elements.splice(random.pick([0, elements.length >> 1, elements.length, elements.length]), 0, filler);
  return elements;
}

function elementOf(random: Random, style: number): string {
  if (style === 1) return textOf(random, 20);
  if (style === 2) return random.chance(0.8) ? "same" : textOf(random, random.between(1, 40));
  if (style === 3) return random.chance(0.3) ? integer(random) : textOf(random, lengthOf(random, 300));
  return textOf(random, lengthOf(random, 600));
}

/**
 * Returns requests that build the list: one push, single pushes at either end, or a longer list that is then
 * shortened.
 */
function buildRequests(random: Random, key: string, elements: readonly string[]): Args[] {
  if (elements.length === 0) return [];
  const middle = elements.length >> 1;
  return random.weighted<Args[]>([
    [4, () => [["RPUSH", key, ...elements]]],
    [2, () => [["LPUSH", key, ...elements.toReversed()]]],
    [elements.length > 99 ? 0 : 3, () => elements.map((element) => ["RPUSH", key, element])],
    [elements.length > 99 ? 0 : 1, () => elements.toReversed().map((element) => ["LPUSH", key, element])],
    [2, () => [["RPUSH", key, ...elements.slice(middle)], ...elements.slice(0, middle).toReversed().map((element) => ["LPUSH", key, element])]],
    [2, () => [["RPUSH", key, ...elements, textOf(random, lengthOf(random, 9000)), "last"], ["LTRIM", key, 0, -3]]],
    [1, () => [["RPUSH", key, textOf(random, lengthOf(random, 9000)), ...elements], ["LPOP", key]]],
    [1, () => [["RPUSH", key, elements[0] ?? "", ...Array.from({ length: 30 }, () => "gone"), ...elements.slice(1)], ["LREM", key, -30, "gone"]]],
  ]); // prettier-ignore
}

/**
 * Returns an element to add. Most elements are small, and many have a length at which the encoding changes.
 */
const operand = (random: Random, { parts }: Fixture): string =>
  random.weighted([
    [3, () => textOf(random, lengthOf(random, 80))],
    [2, () => textOf(random, lengthOf(random, 1100))],
    [1, () => textOf(random, random.between(950, 1030))],
    [1, () => textOf(random, lengthOf(random, 9000))],
    [0.1, () => textOf(random, lengthOf(random, 70_000))],
    [2, () => (parts.length === 0 ? "x" : random.pick(parts))],
    [2, () => integer(random)],
    [1, () => "same"],
  ]);

const known = (random: Random, { parts }: Fixture): string =>
  parts.length === 0 || random.chance(0.2) ? random.pick(["same", "none"]) : random.pick(parts);

const randomIndex = (random: Random, { parts }: Fixture): number =>
  random.pick([0, -1, parts.length >> 1, parts.length - 1, parts.length, random.between(-5, 5)]);

const operands = (random: Random, fixture: Fixture): string[] =>
  Array.from({ length: random.pick([1, 1, 1, 2, 3, 12]) }, () => operand(random, fixture));

const count = (random: Random, { parts }: Fixture): number =>
  random.pick([1, 2, 3, Math.max(1, parts.length - 1), Math.max(1, parts.length), parts.length + 1]);

const side = (random: Random): string => random.pick(["LEFT", "RIGHT"]);

const two = (random: Random, { key, other }: Fixture): string[] =>
  random.pick([[key, other], [other, key], [key, key], [key, other]]); // prettier-ignore

const push = (name: string) => (random: Random, fixture: Fixture): Args => [name, fixture.key, ...operands(random, fixture)]; // prettier-ignore
const pop = (name: string) => (random: Random, fixture: Fixture): Args => [name, fixture.key, ...(random.chance(0.5) ? [] : [count(random, fixture)])]; // prettier-ignore

export const lists: ScriptGenerator = {
  name: "a list",
  sizes: [9, 40, 120, ...around(64, 128, 256, 512), ...Array.from({ length: 16 }, (_, i) => 1016 + i), 1100, 2048, 4085, ...around(4096), 4110, 8180, ...around(8192), 8201, 8202, 9000],
  rareSizes: around(16384, 32768, 65536),
  settings: (random) => ({
    "list-max-listpack-size": random.pick(["-2", "-2", "-2", "-1", "-3", "-5", "1", "2", "3", "8", "44", "45", "46", "128"]),
    "list-compress-depth": random.pick(["0", "0", "0", "1", "2"]),
  }),
  fixture: (random, size, key, other) => {
    const parts = elementsOf(random, size);
    const second = random.chance(0.6) ? elementsOf(random, random.chance(0.5) ? random.between(1000, 1030) : random.between(9, 400)) : [];
    return { key, other, size, parts, build: [...buildRequests(random, key, parts), ...buildRequests(random, other, second)] };
  },
  commands: {
    rpush: push("RPUSH"),
    lpush: push("LPUSH"),
    rpushx: push("RPUSHX"),
    lpushx: push("LPUSHX"),
    lpop: pop("LPOP"),
    rpop: pop("RPOP"),
    lset: (random, fixture) => ["LSET", fixture.key, randomIndex(random, fixture), operand(random, fixture)],
    linsert: (random, fixture) => ["LINSERT", fixture.key, random.pick(["BEFORE", "AFTER"]), known(random, fixture), operand(random, fixture)],
    lrem: (random, fixture) => ["LREM", fixture.key, random.pick([0, 1, -1, 2, -2, 30]), known(random, fixture)],
    ltrim: (random, fixture) => ["LTRIM", fixture.key, random.pick([0, 0, 1, 2, fixture.parts.length >> 1]), random.pick([-1, -1, -2, -3, fixture.parts.length >> 1])],
    lmove: (random, fixture) => ["LMOVE", ...two(random, fixture), side(random), side(random)],
    rpoplpush: (random, fixture) => ["RPOPLPUSH", ...two(random, fixture)],
    lmpop: (random, fixture) => ["LMPOP", 2, ...two(random, fixture), side(random), "COUNT", count(random, fixture)],
    blmove: (random, fixture) => ["BLMOVE", fixture.key, random.pick([fixture.key, fixture.other]), side(random), side(random), 1],
    brpoplpush: (random, fixture) => ["BRPOPLPUSH", fixture.key, random.pick([fixture.key, fixture.other]), 1],
    blmpop: (random, fixture) => ["BLMPOP", 1, 2, ...two(random, fixture), side(random), "COUNT", count(random, fixture)],
    blpop: (random, fixture) => ["BLPOP", ...two(random, fixture), 1],
    brpop: (random, fixture) => ["BRPOP", ...two(random, fixture), 1],
  },
  reads: (random, fixture) => [
    ["LLEN", fixture.key],
    ["LINDEX", fixture.key, random.between(-3, 3)],
    ...(random.chance(0.2) ? [["LPOS", fixture.key, known(random, fixture), "RANK", random.pick([1, -1])]] : []),
  ],
}; // prettier-ignore
