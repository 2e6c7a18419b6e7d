// Compares the text of doubles with Redis, wherever a double becomes text.
import type { Random } from "../../support/random.ts";
import type { Argument } from "../../support/resp.ts";
import { conformance, examples } from "../harness/conformance.ts";
import { float } from "../harness/values.ts";

const AS_ARGUMENT_AND_RESULT = "local n = tonumber(ARGV[1]) return {redis.call('ECHO', n), {double = n}}";
/** Too long for a listpack. */
const LONG_MEMBER = "m".repeat(70);

function double(random: Random): string {
  const magnitude = random.weighted([
    [4, () => Buffer.from(random.bytes(8)).readDoubleLE() || 0],
    [4, () => (random.unit() + random.unit() / 3) * 10 ** random.between(-9, 26)],
    [3, () => Number(`${random.below(10 ** random.between(1, 9))}e${random.between(-15, 25)}`)],
    [1, () => 2 ** random.between(-1074, 1023)],
    [1, () => Number(`1e${random.between(-323, 308)}`)],
  ]);
  return String(random.chance(0.5) ? magnitude : -magnitude);
}

function request(random: Random): Argument[] {
  const pairs = (): Argument[] => Array.from({ length: 100 }, (_, i) => [double(random), i]).flat();
  return random.weighted<Argument[]>([
    [4, () => ["ZADD", "packed", ...pairs()]],
    [4, () => ["ZRANGE", "packed", 0, -1, "WITHSCORES"]],
    [1, () => ["ZADD", "table", random.pick([double, float])(random), LONG_MEMBER]],
    [1, () => ["ZSCAN", random.pick(["packed", "table"]), 0]],
    [1, () => ["DEBUG", "DIGEST"]],
    [1, () => ["EVAL", AS_ARGUMENT_AND_RESULT, 0, double(random)]],
  ]);
}

conformance("doubles", (random) => ({ args: request(random) }), { modes: ["alone"] });

const LIMITS = [
  "0", "-0", "inf", "-inf", "5e-324", "2.2250738585072014e-308", "1.7976931348623157e308", "1e7", "1e8", "1e23",
  "4611686018427387904", "-4611686018427387904", "4611686018427388928", "-1.2345678901234567e23", "1e-6", "1e-7",
]; // prettier-ignore

examples({
  "the limits of each notation": LIMITS.flatMap((score) => [
    ["FLUSHALL"],
    ["ZINCRBY", "packed", score, "m"],
    ["ZINCRBY", "table", score, LONG_MEMBER],
    ["DEBUG", "DIGEST"],
    ["EVAL", AS_ARGUMENT_AND_RESULT, 0, score],
  ]),
});
