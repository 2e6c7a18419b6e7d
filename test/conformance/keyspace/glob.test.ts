// Compares the glob matcher with redis-server's. KEYS on a database with one key tests case-sensitive
// matching, and COMMAND LIST FILTERBY PATTERN tests case-insensitive matching.
import { beforeAll, expect, test } from "bun:test";
import { Glob } from "../../../src/base/glob.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { Random, seeded } from "../../support/random.ts";
import { plain, printable } from "../../support/resp.ts";
import { startRedis } from "../../support/servers.ts";

const scope = fileScope();
let redis: Client;

beforeAll(async () => {
  redis = await (await startRedis(scope)).connect();
});

const PAIRS = 20_000;
const BATCH = 500;
// The alphabet has few letters, so that patterns match often. It includes every glob metacharacter, and bytes
// on both sides of 0x80.
const textBytes = Buffer.from("aabbcABZ-^]*?[\\\0\x7f\x80\xff", "latin1");
const patternBytes = Buffer.concat([textBytes, Buffer.from("***??[[[]]]^-\\\\")]);

function draw(random: Random, from: Uint8Array, longest: number): Buffer {
  return Buffer.from(
    Array.from({ length: random.below(longest + 1) }, () => from[random.below(from.length)] ?? 0),
  );
}

/**
 * Returns a text and a pattern. Half of the patterns are derived from the text, so that long patterns match
 * too; the rest are random.
 */
function pair(random: Random): readonly [text: Buffer, pattern: Buffer] {
  const text = draw(random, textBytes, 12);
  if (random.chance(0.5)) return [text, draw(random, patternBytes, 10)];
  const parts = [...text].flatMap((byte): number[] =>
    random.weighted<number[]>([
      [5, () => [byte]],
      [1, () => [63]],
      [1, () => [42]],
      [1, () => []],
      [1, () => [42, byte]],
      [1, () => [92, byte]],
      [1, () => [91, byte, 93]],
      [1, () => [91, 94, byte ^ 1, 93]],
      [1, () => [91, byte - 1, 45, byte + 1, 93]],
      [1, () => [91, byte + 1, 45, byte - 1, 93]],
    ]),
  );
  return [text, Buffer.from(parts)];
}

test("random patterns match the same keys as in Redis", async () => {
  await seeded(async (random) => {
    let matchCount = 0;
    for (let done = 0; done < PAIRS; done += BATCH) {
      const pairs = Array.from({ length: BATCH }, () => pair(random));
      const requests = pairs.flatMap(([text, pattern]) => [
        ["FLUSHALL"],
        ["SET", text, ""],
        ["KEYS", pattern],
      ]);
      const replies = await redis.pipeline(requests);
      pairs.forEach(([text, pattern], i) => {
        const { value } = replies[i * 3 + 2]!;
        const theirs = value.kind === "array" && value.items.length === 1;
        const glob = new Glob(pattern);
        // KEYS * returns every key, even the empty string, without calling the matcher.
        const ours = glob.matchesAll || glob.matches(text);
        if (ours !== theirs) {
          throw new Error(
            `pattern "${printable(pattern)}", text "${printable(text)}": slotmesh ${ours}, Redis ${theirs}`,
          );
        }
        if (theirs) matchCount++;
      });
    }
    expect(matchCount).toBeGreaterThan(PAIRS / 20);
  });
});

test("random case-insensitive patterns match the same command names as in Redis", async () => {
  const names = (await redis.ask("COMMAND", "LIST")) as string[];
  const letters = Buffer.from("geGEtTsS|*?[]-^\\zZaA");
  await seeded(async (random) => {
    for (let i = 0; i < 300; i++) {
      const name = Buffer.from(random.pick(names));
      const [, pattern] = [name, random.chance(0.5) ? mutate(random, name) : draw(random, letters, 6)];
      const { value } = await redis.reply("COMMAND", "LIST", "FILTERBY", "PATTERN", pattern);
      const theirs = (plain(value) as string[]).toSorted();
      const glob = new Glob(pattern, { ignoreCase: true });
      const ours = names.filter((text) => glob.matches(Buffer.from(text))).toSorted();
      expect(ours, printable(pattern)).toEqual(theirs);
    }
  });
});

function mutate(random: Random, name: Uint8Array): Buffer {
  const parts = [...name].flatMap((byte): number[] =>
    random.weighted<number[]>([
      [4, () => [byte]],
      [2, () => [byte ^ 32]],
      [1, () => [42]],
      [1, () => [63]],
      [1, () => [91, byte ^ 32, 93]],
      [1, () => [91, 92, byte ^ 32, 93]],
      [1, () => [91, 65, 45, byte, 93]],
      [1, () => [91, byte, 45, 90, 93]],
    ]),
  );
  return Buffer.from(parts);
}

test("a pattern with many stars does not take exponential time", () => {
  const text = Buffer.alloc(20_000, "a");
  const pattern = Buffer.from(`${"*a".repeat(500)}*${"a".repeat(500)}b`);
  const before = process.cpuUsage();
  expect(new Glob(pattern).matches(text)).toBe(false);
  expect(process.cpuUsage(before).user / 1000).toBeLessThan(5000);
});
