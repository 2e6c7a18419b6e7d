// Tests the bitmap commands against reference models: an array of bits, and BigInt arithmetic for BITFIELD.
import { expect, test } from "bun:test";
import { InProcess } from "../../support/engine/inprocess.ts";
import { seeded } from "../../support/random.ts";
import { plain } from "../../support/resp.ts";
import { Keyspace } from "../../support/engine/keyspace.ts";
import { repetitions } from "../../support/repetitions.ts";

const bitsOf = (bytes: Buffer): number[] =>
  [...bytes].flatMap((byte) => Array.from({ length: 8 }, (_, i) => (byte >> (7 - i)) & 1));

const bytesOf = (bits: readonly number[]): Buffer =>
  Buffer.from(
    Array.from({ length: bits.length / 8 }, (_, i) => parseInt(bits.slice(i * 8, i * 8 + 8).join(""), 2)),
  );

test("BITCOUNT and BITPOS match the model for random bit ranges", async () => {
  await seeded((random) => {
    const space = new Keyspace(random.seed);
    for (let round = 0; round < 40; round++) {
      const length = random.between(1, 100);
      const bytes = random.chance(0.5) ? random.bytes(length) : Buffer.alloc(length, random.pick([0, 255]));
      bytes[random.below(length)]! ^= 1 << random.below(8);
      const bits = bitsOf(bytes);
      space.must("set", "k", bytes);
      for (let i = 0; i < 200; i++) {
        const from = random.below(bits.length);
        const to = random.between(from, bits.length - 1);
        const range = [String(from), String(to - (random.chance(0.5) ? bits.length : 0)), "BIT"];
        const part = bits.slice(from, to + 1);
        const sum = part.reduce((total, bit) => total + bit, 0);
        expect(space.run("bitcount", "k", ...range)).toBe(`:${sum}\r\n`);
        for (const bit of [0, 1]) {
          const found = part.indexOf(bit);
          const position = found < 0 ? -1 : found + from;
          expect(space.run("bitpos", "k", String(bit), ...range)).toBe(`:${position}\r\n`);
        }
      }
    }
  });
});

test("BITOP combines strings of different lengths, also when the destination is a source", async () => {
  await seeded((random) => {
    const engine = new InProcess();
    const operations = {
      AND: (a: number, b: number) => a & b,
      OR: (a: number, b: number) => a | b,
      XOR: (a: number, b: number) => a ^ b,
    };
    for (let round = 0; round < repetitions(60, 300); round++) {
      const sources = Array.from({ length: random.between(1, 5) }, () =>
        random.bytes(random.pick([0, 1, 15, 16, 17, 100, 8191, 8192, 8193, 20_000])),
      );
      const names = sources.map((_, i) => `k${i}`);
      engine.must("DEL", "to", ...names);
      for (const [i, bytes] of sources.entries()) engine.must("SET", names[i]!, bytes);
      const name = random.pick(Object.keys(operations) as (keyof typeof operations)[]);
      const longest = Math.max(...sources.map(({ length }) => length));
      const expected = Buffer.alloc(longest);
      for (let i = 0; i < longest; i++)
        expected[i] = sources.map((bytes) => bytes[i] ?? 0).reduce(operations[name]);
      const to = random.pick(["to", ...names]);
      expect(plain(engine.run("BITOP", name, to, ...names).reply.value)).toBe(longest);
      const { value } = engine.run("GET", to).reply;
      if (longest > 0) expect(value.kind === "bulk" && value.bytes.equals(expected)).toBe(true);
      else expect(plain(value)).toBeNull();
    }
  });
});

test("BITOP combines a long string with a short one that lies at the end of memory", () => {
  const engine = new InProcess({ limitBytes: 2 ** 23 });
  const long = Buffer.alloc(500_000, 1);
  for (const key of ["long", "place of the result"]) engine.must("SET", key, long);
  const short: string[] = [];
  do short.push(`k${short.length}`);
  while (engine.run("SET", short.at(-1)!, Buffer.alloc(60_000, 2)).reply.value.kind === "simple");
  engine.must("DEL", "place of the result");
  for (const key of short.slice(0, -1)) {
    expect(plain(engine.run("BITOP", "OR", "to", key, "long").reply.value)).toBe(500_000);
    expect(plain(engine.run("BITCOUNT", "to").reply.value)).toBe(560_000);
    engine.must("DEL", "to");
  }
});

test("BITFIELD INCRBY handles every width and overflow mode", async () => {
  await seeded((random) => {
    const engine = new InProcess();
    const bits = Array.from({ length: 400 }, () => random.below(2));
    engine.must("SET", "k", bytesOf(bits));
    for (let i = 0; i < 5000; i++) {
      const isSigned = random.chance(0.5);
      const width = random.between(1, isSigned ? 64 : 63);
      const at = random.below(bits.length - width + 1);
      const raw = BigInt(`0b${bits.slice(at, at + width).join("")}`);
      const old = isSigned ? BigInt.asIntN(width, raw) : raw;
      const amountBits = random.pick([width, width, 64, 5]);
      const amount = BigInt.asIntN(amountBits, BigInt(`0x${random.bytes(8).toString("hex")}`));
      const overflow = random.pick(["WRAP", "SAT", "FAIL"]);
      const [min, max] = isSigned
        ? [-(1n << BigInt(width - 1)), (1n << BigInt(width - 1)) - 1n]
        : [0n, (1n << BigInt(width)) - 1n];
      const sum = old + amount;
      const fits = sum >= min && sum <= max;
      const wrapped = isSigned ? BigInt.asIntN(width, sum) : BigInt.asUintN(width, sum);
      const stored = fits || overflow === "WRAP" ? wrapped : sum < min ? min : max;
      const type = `${isSigned ? "i" : "u"}${width}`;
      const { reply } = engine.run("BITFIELD", "k", "OVERFLOW", overflow, "INCRBY", type, at, String(amount));
      const isDone = fits || overflow !== "FAIL";
      expect(reply.raw.toString()).toBe(isDone ? `*1\r\n:${stored}\r\n` : "*1\r\n$-1\r\n");
      if (!isDone) continue;
      const text = BigInt.asUintN(width, stored).toString(2).padStart(width, "0");
      bits.splice(at, width, ...[...text].map(Number));
    }
    const { value } = engine.run("GET", "k").reply;
    expect(value.kind === "bulk" && value.bytes.equals(bytesOf(bits))).toBe(true);
  });
});

test("a BITFIELD that only extends the string is propagated", () => {
  const engine = new InProcess();
  const words = ["BITFIELD", "k", "OVERFLOW", "FAIL", "SET", "u1", "100", "5"];
  expect(engine.run(...words).records).toEqual([words]);
  expect(plain(engine.run("STRLEN", "k").reply.value)).toBe(13);
  expect(engine.run(...words).records).toEqual([]);
});
