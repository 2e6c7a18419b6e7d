// Generates random SORT and SORT_RO commands with all their options, on lists, sets and sorted sets. The BY
// and GET patterns refer to strings and hash fields that exist, are missing, or have the wrong type.
//
// Not generated:
// - out-of-range numbers, because redis-server does not clear the range error and then rejects valid numbers
//   in later requests;
// - an element that is a NUL byte, because ALPHA treats it as equal to the empty string, so the order of the
//   two is unspecified.
import type { Random } from "../../support/random.ts";
import type { Argument } from "../../support/resp.ts";
import { sameCount } from "../harness/compare.ts";
import type { Compare, Mode, Step } from "../harness/step.ts";
import { float, integer, mangle, mixCase } from "../harness/values.ts";

type Draw = readonly [args: readonly Argument[], compare?: Compare];

/**
 * Returns a key of one of the given kinds: `l` list, `s` set, `z` sorted set, `d` STORE destination. All keys
 * share a slot.
 */
const key = (random: Random, kinds = "lsz"): string => `{t}${random.pick([...kinds])}${random.below(3)}`;

/**
 * Returns an element, usually a number. A single non-numeric element makes a numeric sort of the whole
 * collection fail.
 */
function element(random: Random): Argument {
  return random.weighted<Argument>([
    [20, () => String(random.between(-20, 20))],
    [6, () => (random.unit() * 100).toFixed(random.below(4))],
    [1, () => random.pick(["1e3", "-0", "0x10", "inf", "-Infinity", " 7", "1e-5", "00012", "+5"])],
    [0.3, () => random.pick(["", "abc", "Zeta", "7 ", "nan", "0x", "é"])],
  ]);
}

const WORDS = ["x", "w", "Word", "word", "", "10", "9", "ä"] as const;

/**
 * Returns a request that writes or deletes a key used by BY and GET. The keys w_N store numbers, a_N store
 * words and h_N store hashes. Some writes use the wrong type.
 */
function weight(random: Random): Draw {
  const n = random.between(-20, 20);
  return random.weighted<Draw>([
    [6, () => [["SET", `w_${n}`, random.chance(0.97) ? integerOrFloat(random) : "nonsense"]]],
    [4, () => [["SET", `a_${n}`, random.pick(WORDS)]]],
    [4, () => [["HSET", `h_${n}`, "f", integerOrFloat(random), "g", random.pick(WORDS)]]],
    [1, () => [["DEL", random.pick([`w_${n}`, `a_${n}`, `h_${n}`])]]],
    [0.5, () => [["RPUSH", `w_${n}`, "x"]]],
  ]);
}

const integerOrFloat = (random: Random): string =>
  random.chance(0.8) ? String(random.between(-100, 100)) : (random.unit() * 10).toFixed(3);

function limit(random: Random): readonly Argument[] {
  return random.weighted<readonly Argument[]>([
    [6, () => []],
    [4, () => [mixCase(random, "limit"), random.between(-2, 10), random.between(-2, 10)]],
    [1, () => ["LIMIT", integer(random), integer(random)]],
    [0.3, () => random.pick([["LIMIT"], ["LIMIT", "1"], ["LIMIT", "1", "2", "LIMIT", "0", "1"]])],
  ]);
}

const PATTERNS = [
  "w_*",
  "a_*",
  "h_*->f",
  "h_*->g",
  "h_*->nosuch",
  "h_*->",
  "no_*",
  "nostar",
  "#",
  "*",
  "w_*->f",
  "",
  "*->*",
];

function gets(random: Random): Argument[] {
  const count = random.pick([0, 0, 0, 1, 1, 2, 3]);
  return Array.from({ length: count }, () => [mixCase(random, "get"), random.pick(PATTERNS)]).flat();
}

/**
 * Returns sort options that give a deterministic order: a numeric sort, or ALPHA on the elements themselves.
 */
function order(random: Random): readonly Argument[] {
  const direction = random.pick([[], [], ["DESC"], ["asc"], ["DESC", "ASC", "desc"]]);
  const by = random.weighted<readonly Argument[]>([
    [5, () => []],
    [2, () => ["ALPHA"]],
    [3, () => ["BY", random.pick(["w_*", "h_*->f", "no_*", "h_*", "h_*->g"])]],
  ]);
  return random.shuffle([by, direction]).flat();
}

/**
 * Generates a SORT whose BY pattern has no `*`, which skips sorting. Lists and sorted sets keep their order.
 * A set's order is unspecified.
 */
function unsorted(random: Random): Draw {
  const by = ["BY", random.pick(["nosort", "", "w"])];
  const direction = random.pick([[], ["DESC"]]);
  if (random.chance(0.7))
    return [["SORT", key(random, "lz"), ...by, ...direction, ...limit(random), ...gets(random)]];
  return [["SORT", key(random, "s"), ...by, ...direction]];
}

function sortStep(random: Random): Draw {
  const command = random.pick(["SORT", "SORT", "SORT_RO"]);
  const store = random.chance(0.3) ? [mixCase(random, "store"), key(random, "dddl")] : [];
  return random.weighted<Draw>([
    [10, () => [[command, key(random), ...order(random), ...limit(random), ...gets(random), ...store]]],
    [4, () => unsorted(random)],
    // With BY and ALPHA, the order of elements with equal weights is generally unspecified. Only a list that
    // is sorted without LIMIT keeps such elements in their original order.
    [2, () => [[command, key(random, "l"), "BY", "a_*", "ALPHA", ...random.pick([[], ["DESC"]])]]],
    [1, () => [["SORT", key(random), "BY", "nosort", "STORE", key(random, "d")]]],
    [1, () => [[command, random.pick(["w_1", "h_1", "nosuch", "{t}none"]), ...order(random), ...store]]],
    [
      0.5,
      () => [
        [
          command,
          key(random),
          ...random.pick([["BY"], ["GET"], ["STORE"], ["nosuch"], ["BY", "w_*", "GET"]]),
        ],
      ],
    ],
  ]);
}

/**
 * Returns true if the request reads a set without sorting it, in which case the order can differ between
 * servers.
 */
function readsSetUnsorted(args: readonly Argument[]): boolean {
  const words = args.map(String);
  const isNoSortAt = (i: number): boolean =>
    words[i]?.toUpperCase() === "BY" && words[i + 1]?.includes("*") === false;
  return words.some((word, i) => i === 1 && word.startsWith("{t}s")) && words.some((_, i) => isNoSortAt(i));
}

const TAGGED_PATTERNS = ["#", "{p}", "p", "{p}w*", "{q}w*", "*{p}", "{p*}", "{}{p}*", "?{p}*", "\\{p}*", "a{p}[*", "{p}h*->f"]; // prettier-ignore
const TAGGED_WEIGHTS = [
  "1",
  "2.5",
  "-3",
  "0x10",
  "inf",
  "1e-320",
  "0x1p-1070",
  "1e-999",
  "1e999",
  "",
  " 1",
  "1\0",
];

/** In a cluster, SORT accepts only the patterns whose keys are all in the slot of the sorted key. */
function taggedStep(random: Random): Step {
  const name = String(random.below(3));
  const pattern = (): string => random.pick(TAGGED_PATTERNS);
  return random.weighted<Step>([
    [1, () => ({ args: ["SADD", "{p}set", name] })],
    [4, () => ({ args: ["SET", `{p}w${name}`, random.pick(TAGGED_WEIGHTS)] })],
    [3, () => ({ args: ["SORT", "{p}set", "BY", "{p}w*", "STORE", "{p}to"] })],
    [7, () => ({ args: ["SORT", "{p}set", "BY", pattern(), "GET", pattern()] })],
  ]);
}

export function sortingStep(random: Random, mode: Mode): Step {
  if (random.chance(0.15)) return taggedStep(random);
  const [args, compare] = random.weighted<Draw>([
    [4, () => [["RPUSH", key(random, "l"), ...Array.from({ length: random.between(1, 5) }, () => element(random))]]],
    [4, () => [["SADD", key(random, "s"), ...Array.from({ length: random.between(1, 5) }, () => element(random))]]],
    [4, () => [["ZADD", key(random, "z"), random.between(-10, 10), element(random)]]],
    [3, () => [["DEL", key(random, "lszd")]]],
    [1, () => [["EXPIRE", key(random, "d"), "100000"]]],
    [0.3, () => [["SET", key(random, "d"), float(random)]]],
    [mode === "alone" ? 8 : 0, () => weight(random)],
    [3, () => [["LRANGE", key(random, "d"), 0, -1]]],
    [1, () => [["TYPE", key(random, "d")]]],
    [1, () => [["PERSIST", key(random, "d")]]],
    [2, () => [["OBJECT", "ENCODING", key(random, "dlsz")]]],
    [20, () => sortStep(random)],
  ]); // prettier-ignore
  // Do not pass SADD to `mangle`, which randomly corrupts a request. `readsSetUnsorted` recognizes sets by
  // their key name, so a set must not be created under another name.
  const sent = args[0] === "SADD" ? [...args] : mangle(random, args).filter((arg) => String(arg) !== "\0");
  if (readsSetUnsorted(sent)) return { args: sent, compare: sameCount };
  return { args: sent, ...(compare === undefined ? {} : { compare }) };
}
