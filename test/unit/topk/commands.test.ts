// The replies, decay, limits and RDB form of the top-k sketch.
import "../../support/debug-engine.ts";
import { beforeEach, expect, test } from "bun:test";
import { BloomEngine } from "../../support/bloom/engine.ts";
import { checkFullMemory, checkMutations } from "../../support/bloom/sketch-checks.ts";
import { seeded } from "../../support/random.ts";
import { payload } from "../../support/rdb/rdbforms.ts";
import type { Plain } from "../../support/resp.ts";

const engine = new BloomEngine();
const send = (line: string): Plain => engine.reply(...line.split(" "));
const TOO_LARGE = "-TopK: sketch would exceed the maximum of 1000000 items, 2 GiB or 4096 rows";
/** The RDB version and the checksum. */
const FOOTER_BYTES = 10;

function dump(key: string): Buffer {
  const { value } = engine.must("DUMP", key).reply;
  if (value.kind !== "bulk") throw new Error("not a payload");
  return value.bytes;
}

beforeEach(() => {
  engine.must("FLUSHALL");
  engine.must("TOPK.RESERVE", "k", 2, 100, 4, 0.9);
  engine.must("TOPK.INCRBY", "k", "a", 4, "b", 9);
});

test("a heavier item expels the lightest one", () => {
  expect(send("TOPK.INCRBY k c 3 c 2")).toEqual([null, "a"]);
  expect(send("TOPK.LIST k WITHCOUNT")).toEqual(["b", 9, "c", 5]);
  expect([send("TOPK.QUERY k a c"), send("TOPK.COUNT k a z")]).toEqual([
    [0, 1],
    [4, 0],
  ]);
});

test("an invalid increment ends the command", () => {
  expect(send("TOPK.INCRBY k a 100000 b 100001 b 1")).toEqual([
    null,
    expect.stringMatching(/^-TopK: increment must/),
  ]);
  expect(send("TOPK.COUNT k a b")).toEqual([100_004, 9]);
});

test.each([
  ["TOPK.RESERVE new 0", "-TopK: invalid k"],
  ["TOPK.RESERVE new 1 1 1 0", "-TopK: invalid decay value. must be '<= 1' & '> 0'"],
  ["TOPK.RESERVE new 1000001", TOO_LARGE],
  ["TOPK.RESERVE new 1 1 4097 1", TOO_LARGE],
  ["TOPK.RESERVE new 1 4294967295 2 1", TOO_LARGE],
  ["TOPK.RESERVE new 1 268435456 1 1", expect.stringMatching(/^-OOM/)],
])("%s creates nothing", (line, reply) => expect([send(line), send("EXISTS new")]).toEqual([reply, 0]));

test("a command with too many items for a large heap is refused", () => {
  send("TOPK.RESERVE large 100000");
  expect(send(`TOPK.ADD large${" a".repeat(6000)}`)).toStartWith("-TopK: too many items");
});

test("items that take too long to count in every row are refused", () => {
  send("TOPK.RESERVE deep 1 1 4096 0.999");
  const long = "x".repeat(2 ** 18);
  for (const line of [`ADD deep a ${long}`, `COUNT deep ${long}`, `INCRBY deep${" a 100000".repeat(512)}`])
    expect(send(`TOPK.${line}`)).toStartWith("-TopK: too many items or bytes");
  expect([send("TOPK.LIST deep"), send(`TOPK.ADD k ${long}`)]).toEqual([[], [null]]);
});

test.each([
  [0.9, 30, 150],
  [0.999, 1000, 1000],
  [1, 1000, 400],
])(
  "with a decay of %p, an increment and single additions have the expected effect",
  (decay, count, others) => {
    const RUNS = 200;
    const meanRest = (line: string): number => {
      let sum = 0;
      for (let run = 0; run < RUNS; run++) {
        send("DEL one");
        send(`TOPK.RESERVE one 9 1 1 ${decay}`);
        send(`TOPK.INCRBY one a ${count}`);
        send(line.replaceAll("#", `b${run}`));
        sum += (send("TOPK.COUNT one a") as number[])[0]!;
      }
      return sum / RUNS;
    };
    // The probability of each remaining count.
    const odds = Array.from({ length: count + 1 }, (_, rest) => Number(rest === count));
    for (let i = 0; i < others; i++) {
      for (let rest = 1; rest <= count; rest++) {
        const lowered = odds[rest]! * decay ** rest;
        odds[rest]! -= lowered;
        odds[rest - 1]! += lowered;
      }
    }
    const expected = odds.reduce((sum, probability, rest) => sum + probability * rest, 0);
    for (const line of [`TOPK.INCRBY one # ${others}`, `TOPK.ADD one${" #".repeat(others)}`])
      expect(Math.abs(meanRest(line) - expected)).toBeLessThan(1 + count / 200);
  },
);

test("large increments take over a counter in constant time", () => {
  send("TOPK.RESERVE deep 1 1 4096 0.9999999");
  send("TOPK.INCRBY deep a 50000");
  expect(send("TOPK.INCRBY deep b 100000 b 100000")).toContain("a");
  expect((send("TOPK.COUNT deep b") as number[])[0]).toBeWithin(149_800, 149_950);
});

test("a restored sketch stays equal to its original, also with empty and binary items", () =>
  seeded((random) => {
    send("TOPK.RESERVE narrow 5 4 2 0.9");
    const items = ["", "\0", "a\0b", "a", "b", "c", "d", "e"];
    for (let step = 0; step < 300; step++) {
      if (step % 7 === 0) engine.must("RESTORE", "copy", 0, dump("narrow"), "REPLACE");
      const increment = [random.pick(items), random.below(4)];
      expect(engine.reply("TOPK.INCRBY", "copy", ...increment)).toEqual(
        engine.reply("TOPK.INCRBY", "narrow", ...increment),
      );
      expect([dump("copy"), send("TOPK.LIST copy")]).toEqual([dump("narrow"), send("TOPK.LIST narrow")]);
    }
  }));

test("mutated RDB values neither trap nor leak", () =>
  seeded(({ seed }) => {
    send("TOPK.RESERVE small 3 2 2 0.5");
    send("TOPK.ADD small first second");
    checkMutations(seed, [dump("small").subarray(0, -FOOTER_BYTES)], (small, input) => {
      if (small.reply("RESTORE", "k", 0, payload(input)) !== "OK") return false;
      if (small.reply("TYPE", "k") !== "TopK-TYPE") return false;
      expect(small.reply("TOPK.LIST", "k")).toBeArray();
      expect(small.reply("TOPK.INCRBY", "k", "a", 1000, "first", 1)).toHaveLength(2);
      return true;
    });
  }));

test("a write that runs out of memory changes nothing", () =>
  seeded((random) =>
    checkFullMemory(random, ["TOPK.RESERVE", "k", 10], (step) =>
      random.pick([
        ["TOPK.RESERVE", `new${step}`, 1 + step],
        ["TOPK.ADD", "k", "a", "b".repeat(step * 20), "c"],
      ]),
    ),
  ));
