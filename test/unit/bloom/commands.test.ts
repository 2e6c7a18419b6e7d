// The replies, limits and propagation of the BF commands.
import "../../support/debug-engine.ts";
import { beforeEach, expect, test } from "bun:test";
import { BloomEngine } from "../../support/bloom/engine.ts";
import { MemoryPressure } from "../../support/engine/memory-pressure.ts";
import { seeded } from "../../support/random.ts";
import type { Plain } from "../../support/resp.ts";

const engine = new BloomEngine();
const send = (line: string): Plain => engine.reply(...line.split(" "));
const numbers = (count: number, from = 0): number[] => Array.from({ length: count }, (_, i) => from + i);
const arity = (name: string): string => `-ERR wrong number of arguments for '${name}' command`;
const TOO_LARGE = "-ERR Bloom filter would exceed the maximum size of 2 GiB";

beforeEach(() => void engine.must("FLUSHALL"));

test.each([
  ["BF.RESERVE k nan 5", "-ERR bad error rate"],
  ["BF.RESERVE k inf 5", "-ERR error rate must be in the range (0.000000, 1.000000)"],
  ["BF.RESERVE k -0.5 5", "-ERR error rate must be in the range (0.000000, 1.000000)"],
  ["BF.RESERVE k 5e-324 5", "-ERR could not create filter"],
  ["BF.RESERVE k 0.2 five", "-ERR bad capacity"],
  ["BF.RESERVE k 0.2 0", "-ERR capacity must be in the range [1, 1073741824]"],
  ["BF.RESERVE k 0.2 1073741825", "-ERR capacity must be in the range [1, 1073741824]"],
  ["BF.RESERVE k 1e-9 1073741824", TOO_LARGE],
  ["BF.RESERVE k 0.2 5 NONSCALING EXPANSION", "-ERR no expansion"],
  ["BF.RESERVE k 0.2 5 EXPANSION two", "-ERR bad expansion"],
  ["BF.RESERVE k 0.2 5 EXPANSION 32769", "-ERR expansion must be in the range [0, 32768]"],
  ["BF.RESERVE k 0.2 5 NONSCALING EXPANSION 4294967296", "-Nonscaling filters cannot expand"],
  ["BF.RESERVE k 0.2 5 a b c d", arity("bf.reserve")],
  ["BF.INSERT k ERROR 1 ITEMS x", "-Bad error rate"],
  ["BF.INSERT k CAPACITY -1 ITEMS x", "-Bad capacity"],
  ["BF.INSERT k EXPANSION -1 ITEMS x", "-Bad expansion"],
  ["BF.INSERT k  ITEMS x", "-Unknown argument received"],
  ["BF.INSERT k NONSCALING CAPACITY", arity("bf.insert")],
  ["BF.INSERT k CAPACITY 3", arity("bf.insert")],
  ["BF.INSERT k noc i x", "-ERR not found"],
  ["BF.INFO k SIZE SIZE", arity("bf.info")],
  ["BF.DEBUG k k", arity("bf.debug")],
  ["BF.SCANDUMP k x", "-ERR not found"],
  ["BF.LOADCHUNK k x y", "-ERR Second argument must be numeric"],
  ["BF.CARD k", 0],
])("%s creates nothing", (line, reply) => {
  expect([send(line), send("EXISTS k")]).toEqual([reply, 0]);
});

test.each<[string, Plain]>([
  ["BF.RESERVE k 0.2 5", "-ERR item exists"],
  ["BF.INSERT k CAPACITY 1 NONSCALING NOCREATE ITEMS red cyan", [0, 1]],
  ["BF.INFO k capacity", [8]],
  ["BF.INFO k size", [176]],
  ["BF.INFO k filters", [2]],
  ["BF.INFO k items", [3]],
  ["BF.INFO k expansion", [3]],
  ["BF.INFO k bits", "-Invalid information value"],
  ["BF.SCANDUMP k 17", [0, ""]],
  ["BF.SCANDUMP k -9223372036854775808", [0, ""]],
  ["BF.LOADCHUNK k 0 ", "-ERR received bad data"],
  ["BF.LOADCHUNK k 1 ab", "-ERR received bad data"],
  ["BF.LOADCHUNK k 2 ab", "-ERR invalid offset - no link found"],
  ["BF.LOADCHUNK k 3 ab", "OK"],
  ["BF.LOADCHUNK k 10 ab", "-ERR invalid chunk - Too big for current filter"],
  ["BF.LOADCHUNK k 17 ab", "OK"],
  ["BF.LOADCHUNK k 19 ab", "-ERR invalid offset - no link found"],
  ["COPY k other", "-ERR not supported for this module key"],
])("%s on a filter that has scaled", (line, reply) => {
  expect(send("BF.INSERT k CAPACITY 2 ERROR 0.05 EXPANSION 3 ITEMS red green blue")).toEqual([1, 1, 1]);
  expect(send(line)).toEqual(reply);
});

test("a filter has the bytes that RedisBloom 8.8 gives it", () => {
  send("BF.INSERT k CAPACITY 2 ERROR 0.05 EXPANSION 3 ITEMS red green a-longer-item");
  expect(engine.chunks("k").map(([iterator, data]) => [iterator, data.toString("hex")])).toEqual([
    [
      1,
      "0300000000000000020000000500000003000000" +
        "0800000000000000400000000000000002000000000000009a9999999999993f0bd81f7830b61e4006000000020000000000000000" +
        "0800000000000000400000000000000001000000000000009a9999999999893f655cb528c13d224007000000060000000000000000",
    ],
    [9, "200a200002200002"],
    [17, "4000404040404040"],
  ]);
});

test.each([
  [0.7, "hashes:3 hashwidth:64 capacity:1 size:0 ratio:0.25"],
  [0.0123456789, "hashes:7 hashwidth:64 capacity:1 size:0 ratio:0.0123457"],
  [9.9999996e-5, "hashes:14 hashwidth:64 capacity:1 size:0 ratio:0.0001"],
  [2.5e-7, "hashes:22 hashwidth:64 capacity:1 size:0 ratio:2.5e-07"],
])("BF.DEBUG describes the error rate %p", (rate, text) => {
  send(`BF.RESERVE k ${rate} 1 NONSCALING`);
  expect(send("BF.DEBUG k")).toEqual(["size:0", `bytes:8 bits:64 ${text}`]);
});

test("RESP3 has booleans and maps", () => {
  const resp3 = new BloomEngine({ protocol: 3 });
  const inserted = resp3.reply("BF.INSERT", "k", "CAPACITY", 1, "NONSCALING", "ITEMS", "a", "a", "b", "a");
  expect(inserted).toEqual([true, false, "-ERR non scaling filter is full"]);
  expect([resp3.reply("BF.ADD", "k", "a"), resp3.reply("BF.EXISTS", "k", "a")]).toEqual([false, true]);
  expect(resp3.reply("BF.INFO", "k", "EXPANSION")).toEqual([["Expansion rate", null]]);
});

test("only BF.EXISTS and BF.MEXISTS accept another type", () => {
  send("RPUSH k x");
  expect([send("BF.EXISTS k x"), send("BF.MEXISTS k x")]).toEqual([0, [0]]);
  const writes = ["ADD k x", "MADD k x", "INSERT k ITEMS x", "RESERVE k 0.1 1", "LOADCHUNK k 1 x"];
  for (const line of [...writes, "CARD k", "INFO k", "DEBUG k", "SCANDUMP k 0"])
    expect(send(`BF.${line}`)).toStartWith("-WRONGTYPE");
});

test("a filter stops scaling at the smallest error rate, and can still be moved", () => {
  send("BF.RESERVE k 2e-323 1 EXPANSION 1");
  const problem = "-ERR problem inserting into filter";
  expect(send("BF.MADD k a b c a d")).toEqual([1, 1, problem, 0, problem]);
  expect(send("BF.ADD k e")).toBe(problem);
  for (const chunk of engine.chunks("k")) engine.must("BF.LOADCHUNK", "other", ...chunk);
  expect(send("BF.MEXISTS other a b c")).toEqual([1, 1, 0]);
});

test("a command that would exceed the maximum size changes nothing", () => {
  send("BF.RESERVE k 1e-100 2000 EXPANSION 32768");
  engine.must("BF.MADD", "k", ...numbers(999));
  const before = engine.chunks("k");
  expect(engine.reply("BF.MADD", "k", ...numbers(1002, 999))).toBe(TOO_LARGE);
  expect(engine.chunks("k")).toEqual(before);
});

test("a bitmap above 16 MiB takes two chunks", () => {
  const large = new BloomEngine({ limitBytes: 128 * 2 ** 20 });
  large.must("BF.RESERVE", "k", 0.01, 14_500_000, "NONSCALING");
  const [, first, second] = large.chunks("k");
  expect([first![0], first![1].length, second![0]]).toEqual([
    2 ** 24 + 1,
    2 ** 24,
    2 ** 24 + 1 + second![1].length,
  ]);
});

test("a creation is propagated with its header, and an add of present items is not propagated", () => {
  const names = (line: string) => engine.must(...line.split(" ")).records.map(([name]) => name);
  expect(names("BF.RESERVE a 0.1 5")).toEqual(["BF.LOADCHUNK"]);
  expect(names("BF.ADD b x")).toEqual(["BF.LOADCHUNK", "BF.ADD"]);
  expect(names("BF.MADD b x y")).toEqual(["BF.MADD"]);
  expect([...names("BF.MADD b x y"), ...names("BF.ADD b x")]).toEqual([]);
});

test("a write that runs out of memory while it creates or scales changes nothing and leaks nothing", () =>
  seeded((random) => {
    const small = new BloomEngine({ limitBytes: 8 * 2 ** 20 });
    const emptyBytes = [1, 2].map(() => {
      small.must("BF.INSERT", "k", "CAPACITY", 3, "EXPANSION", 1, "ITEMS", "first");
      const pressure = new MemoryPressure(small.memory, random);
      const state = () => [
        small.keys.databases.size(),
        small.rdb.digestOf(small.keys.copyIn(Buffer.from("k"))),
      ];
      let failures = 0;
      for (let i = 0; i < 100; i++) {
        pressure.tighten();
        const before = state();
        const reply = small.reply("BF.MADD", random.pick(["k", `new${i}`]), ...numbers(20, i * 20));
        if (Array.isArray(reply)) continue;
        expect([String(reply).slice(0, 4), state()]).toEqual(["-OOM", before]);
        failures++;
      }
      expect(failures).toBeGreaterThan(0);
      pressure.release();
      small.must("BF.ADD", "k2", "allocates the propagation buffer");
      return small.emptyBytes();
    });
    expect(emptyBytes[1]).toBe(emptyBytes[0]!);
  }));
