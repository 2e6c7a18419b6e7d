// Tests the long double arithmetic behind INCRBYFLOAT by comparing each sum with redis-server's, digit by
// digit.
import { beforeAll, expect, test } from "bun:test";
import { addLongDoubles, parseLongDouble, printLongDouble } from "../../../src/commands/longdouble.ts";
import { fileScope } from "../../support/cleanup.ts";
import { type Client } from "../../support/client.ts";
import { bareNode, Peer } from "../../support/node.ts";
import { type Random, seeded } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";
import { plain } from "../../support/resp.ts";
import { startRedis } from "../../support/servers.ts";

const scope = fileScope();
const peer = new Peer(bareNode(scope));
let redis: Client;
beforeAll(async () => {
  redis = await (await startRedis(scope)).connect();
}, 60_000);

const NOT_A_FLOAT = "-ERR value is not a valid float";

function sum(a: string, b: string): string {
  const bytes = (text: string): string => Buffer.from(text).toString("latin1");
  const [x, y] = [parseLongDouble(bytes(a)), parseLongDouble(bytes(b))];
  if (x === undefined || y === undefined) return NOT_A_FLOAT;
  const total = addLongDoubles(x, y);
  if (total.kind !== "finite") return "-ERR increment would produce NaN or Infinity";
  return printLongDouble(total);
}

/** Returns a node's sum, which the engine computes for short decimal numbers. */
function nodeSum(a: string, b: string): string {
  peer.must("SET", "n", a);
  return peer.ask("INCRBYFLOAT", "n", b).split("\r\n").at(-2)!;
}

async function redisSums(pairs: readonly (readonly [string, string])[]): Promise<string[]> {
  const requests = pairs.flatMap(([a, b]) => [
    ["SET", "n", a],
    ["INCRBYFLOAT", "n", b],
  ]);
  const replies = await redis.pipeline(requests);
  return replies.filter((_, i) => i % 2 === 1).map((reply) => String(plain(reply.value)));
}

async function compareWithRedis(pairs: readonly (readonly [string, string])[]): Promise<void> {
  const theirs = await redisSums(pairs);
  const wrong = pairs
    .map(([a, b], i) => ({ a, b, theirs: theirs[i], ours: sum(a, b), node: nodeSum(a, b) }))
    .filter((one) => one.ours !== one.theirs || one.node !== one.theirs);
  expect(wrong.slice(0, 5)).toEqual([]);
}

const EDGES = [
  "0", "-0", "+0", "1", ".5", "5.", ".", "", "+", "-", "e5", "1e", "1e+", "1e5", "1E-5", "0e99999999999", "1e99999999999999999999",
  "1e-99999999999999999999", "inf", "-inf", "INFINITY", "infinit", "nan", "NaN(1)", "0x", "0x.p1", "0x1p", "0x1p3", "0X.8P-1",
  "0x1.8", "0x0p99999999", " 1", "1 ", "\t1", "1\0", "1_0", "1,5", "١", "--1", "+-1", "0x-1",
  // The limits of the long double range, and rounding boundaries between adjacent values.
  "1.18973149535723176502e4932", "1.18973149535723176506e4932", "1.2e4932", "1e5000", "3.6e-4951", "1.8e-4951", "1.9e-4951", "1e-5000",
  "0x1p-16445", "0x1p-16446", "0x1.8p-16446", "0x1.000001p-16446", "0x1p16383", "0x1p16384", "0x1.fffffffffffffffep16383",
  "0x1.ffffffffffffffffp16383", "0x1.fffffffffffffffefp16383", "18446744073709551615", "18446744073709551616", "18446744073709551617",
  "36893488147419103233", "0.000000000000000005", "0.0000000000000000050001", "-0.000000000000000001", "9".repeat(5118), "9".repeat(5119),
  "9".repeat(5120), `0.${"0".repeat(4000)}1`,
]; // prettier-ignore

test("sums of all pairs of edge cases match redis-server", async () => {
  await compareWithRedis(EDGES.flatMap((a) => EDGES.map((b) => [a, b] as const)));
}, 60_000);

function digits(random: Random, count: number): string {
  return Array.from({ length: count }, () => random.below(10)).join("");
}

function number(random: Random): string {
  const sign = random.pick(["", "-", "+"]);
  const exponent = (limit: number): string => `${random.pick(["", "-", "+"])}${random.below(limit)}`;
  return random.weighted([
    [2, () => sign + digits(random, random.between(1, 30))],
    [6, () => `${sign}${digits(random, random.between(1, 22))}.${digits(random, random.below(25))}`],
    [2, () => `${sign}.${digits(random, random.below(30))}`],
    [2, () => `${sign}${digits(random, 3)}.${digits(random, 3)}e${exponent(30)}`],
    [2, () => `${sign}${digits(random, 3)}e${random.pick(["", "-"])}${random.between(4900, 4960)}`],
    [2, () => `${sign}0x${random.below(2 ** 40).toString(16)}.${random.below(2 ** 40).toString(16)}p${exponent(80)}`],
    [2, () => sign + random.below(2 ** 30) / 2 ** random.below(30)],
    [2, () => String(2n ** BigInt(random.below(80)) + BigInt(random.below(3))) + random.pick(["", ".5", ".25", ".75"])],
    [1, () => sign + digits(random, random.between(4, 5200))],
    [1, () => random.pick(EDGES)],
  ]); // prettier-ignore
}

test("sums of random numbers match redis-server", async () => {
  await seeded(async (random) => {
    for (let round = 0; round < repetitions(1, 20); round++) {
      await compareWithRedis(Array.from({ length: 1000 }, () => [number(random), number(random)] as const));
    }
  });
}, 60_000);

/** Returns a number around the engine's limit of 18 digits on each side of the point, often with carries or ties. */
function shortDecimal(random: Random): string {
  const length = random.between(1, 19);
  const power = 2n ** BigInt(random.below(62));
  const whole = random.pick([0, 0, power, power - 1n, digits(random, random.between(1, 19))]);
  const binaryFraction = String(BigInt(random.below(2 ** length)) * 5n ** BigInt(length));
  const fraction = random.pick([
    digits(random, length),
    digits(random, 1),
    "9".repeat(length),
    binaryFraction,
  ]);
  return `${random.pick(["", "-"])}${whole}${random.below(6) === 0 ? "" : `.${fraction.padStart(length, "0")}`}`;
}

test("sums of short decimal numbers match redis-server, also if they nearly cancel", async () => {
  await seeded(async (random) => {
    const pair = (): [string, string] => {
      const a = shortDecimal(random);
      const opposite = `-${a.slice(0, -1)}${random.below(10)}`.replace("--", "");
      return [a, random.below(5) === 0 ? opposite : shortDecimal(random)];
    };
    for (let round = 0; round < repetitions(5, 200); round++)
      await compareWithRedis(Array.from({ length: 1000 }, pair));
  });
}, 240_000);
