// Generates lexicographic ranges (BYLEX) on sorted sets whose scores are not all equal.
// Redis documents the result as unspecified, but two cases are deterministic:
//
// - Any range of a small (listpack) sorted set.
// - A range of a large sorted set that lies before the first member or after the last member. Read commands
//   check for such a range and return nothing. ZREMRANGEBYLEX does not check, so it is tested only on small
//   sorted sets.
import type { Random } from "../../support/random.ts";
import type { Argument } from "../../support/resp.ts";
import type { Step } from "../harness/step.ts";

const small = (random: Random): string => `{z}${random.below(4)}`;
/**
 * Key of the large sorted set. The members with the lowest and the highest score start with `m`. One member
 * is too long for a listpack, which forces the large encoding.
 */
const big = "{z}big";

const member = (random: Random): string =>
  random.chance(0.2)
    ? String(random.between(-3, 12))
    : random.pick([..."abcdefghijklmnopqrst"]) + random.pick(["", "", "a", "z"]);

const bound = (random: Random): string =>
  random.weighted([
    [6, () => random.pick(["[", "("]) + member(random)],
    [1, () => "-"],
    [1, () => "+"],
  ]);

const limit = (random: Random): string[] =>
  random.chance(0.5) ? ["LIMIT", random.pick(["0", "1", "2", "5", "-1", "9223372036854775807"]), random.pick(["-1", "0", "1", "3", "100"])] : []; // prettier-ignore

function rangeOf(random: Random, name: string, low: string, high: string): readonly Argument[] {
  return random.pick([
    ["ZRANGEBYLEX", name, low, high, ...limit(random)],
    ["ZREVRANGEBYLEX", name, high, low, ...limit(random)],
    ["ZLEXCOUNT", name, low, high],
    ["ZRANGE", name, low, high, "BYLEX", ...limit(random)],
    ["ZRANGE", name, high, low, "BYLEX", "REV", ...limit(random)],
    ["ZRANGESTORE", "{z}to", name, low, high, "BYLEX", ...limit(random)],
  ]);
}

/**
 * Returns the bounds of a range that is empty, or that lies before the first or after the last member of the
 * large sorted set.
 */
const outside = (random: Random): readonly [low: string, high: string] =>
  random.pick([
    [random.pick(["[n", "(mz", "+"]), random.pick(["[z", "+", "(q"])],
    [random.pick(["[a", "-"]), random.pick(["[l", "(m", "-"])],
    ["[p", "[o"],
    ["(p", "[p"],
  ]);

export function mixedScoresStep(random: Random): Step {
  const scored = (): string[] => [String(random.between(-5, 5)), member(random)];
  const args = random.weighted<readonly Argument[]>([
    [6, () => ["ZADD", small(random), ...scored(), ...scored()]],
    [2, () => ["ZREM", small(random), member(random), member(random)]],
    [1, () => ["ZADD", big, "-99", "m", "99", "ma", "7", "x".repeat(65), "1", `${member(random)}b`]],
    [20, () => rangeOf(random, small(random), bound(random), bound(random))],
    [4, () => rangeOf(random, big, ...outside(random))],
    [1, () => ["ZREMRANGEBYLEX", small(random), bound(random), bound(random)]],
    [1, () => ["ZRANGE", "{z}to", "0", "-1", "WITHSCORES"]],
    [1, () => ["OBJECT", "ENCODING", random.pick([big, small(random)])]],
  ]);
  return { args };
}
