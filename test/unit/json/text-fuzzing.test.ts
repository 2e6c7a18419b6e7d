// Generated and mutated JSON texts in the debug engine, compared with JavaScript. No text may cause a trap or a
// leak, also without memory.
import { expect, test } from "bun:test";
import { isUtf8 } from "node:buffer";
import { MemoryPressure } from "../../support/engine/memory-pressure.ts";
import { mutated } from "../../support/fuzz/mutations.ts";
import { TextEngine } from "../../support/json/text.ts";
import { type Random, seeded } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";

const CHARACTERS = ["a", " ", "!", "#", "/", '"', "\\", "\n", "\0", "\x1f", "\x7f", "é", "€", "😀"];
/** The sizes at which a vector ends, a node gets a longer header, or an object gets an index. */
const EDGES = [16, 32, 64, 112, 127, 255];
const REPLY_LIMIT = "-ERR the JSON reply would exceed the limit of 256 MiB";

const nearEdge = (random: Random) => random.pick(EDGES) + random.between(-2, 2);

function randomString(random: Random): string {
  const length = random.chance(0.2) ? nearEdge(random) : random.below(12);
  const oddity = random.pick([0, 0.02, 0.5]);
  return Array.from({ length }, () => (random.chance(oddity) ? random.pick(CHARACTERS) : "x")).join("");
}

/** Returns a value whose text is the same in JavaScript and in RedisJSON. */
function randomValue(random: Random, depth: number): unknown {
  const items = () => {
    const isLong = depth === 1 && random.chance(0.1);
    return Array.from({ length: isLong ? nearEdge(random) : random.below(5) }, () =>
      randomValue(random, depth - 1),
    );
  };
  return random.weighted<unknown>([
    [1, () => random.pick([null, true, false])],
    [1, () => random.between(-10, 10 ** random.below(15))],
    [1, () => random.between(-1000, 1000) / random.pick([3, 8, 100])],
    [2, () => randomString(random)],
    [depth * 3, items],
    [depth * 3, () => Object.fromEntries(items().map((item) => [randomString(random), item]))],
  ]);
}

/** Returns undefined for a text that JavaScript rejects. */
function parseStrictly(bytes: Uint8Array): unknown {
  try {
    return isUtf8(bytes) ? JSON.parse(Buffer.from(bytes).toString()) : undefined;
  } catch {
    return undefined;
  }
}

test("documents keep their text, with and without indentation", () =>
  seeded((random) => {
    const engine = new TextEngine();
    for (let i = 0; i < repetitions(400, 20_000); i++) {
      const value = randomValue(random, random.below(4));
      const indented = JSON.stringify(value, null, "\t");
      expect(engine.rewrite(random.pick([indented, JSON.stringify(value)]))).toBe(JSON.stringify(value));
      expect(engine.call("JSON.GET", "k", "INDENT", "\t", "NEWLINE", "\n", "SPACE", " ")).toBe(indented);
    }
  }));

test("strings of every length keep their text, with an escape at either end", () => {
  const engine = new TextEngine();
  for (let length = 0; length < 270; length++) {
    const plain = "x".repeat(length);
    for (const string of [plain, `\n${plain}`, `${plain}"`]) {
      for (const text of [
        JSON.stringify(string),
        JSON.stringify({ [string]: string, after: "x".repeat(20) }),
      ])
        expect(engine.rewrite(text)).toBe(text);
    }
  }
});

test("a text that outgrows the reply buffer is written completely", () =>
  seeded((random) => {
    // A new engine has a small reply buffer, which the text outgrows several times.
    const engine = new TextEngine();
    const items = Array.from({ length: 20 }, () => randomString(random).repeat(random.below(8)));
    const value = { items, long: "é\x01x".repeat(2000), nested: [[[{ a: [-0.1234567890123] }]]] };
    engine.must("JSON.SET", "k", "$", JSON.stringify([value]));
    const copies = Array.from({ length: 30 }, () => value);
    expect(engine.call("JSON.GET", "k", `$[${copies.map(() => 0).join()}]`)).toBe(JSON.stringify(copies));
  }));

test("too much whitespace is refused before it takes memory", () => {
  const engine = new TextEngine({ limitBytes: 16 << 20 });
  const long = " ".repeat(30_000);
  engine.must("JSON.SET", "deep", "$", "[".repeat(127) + "]".repeat(127));
  expect(engine.call("JSON.GET", "deep", "INDENT", long)).toBe(REPLY_LIMIT);
  engine.must("JSON.SET", "wide", "$", JSON.stringify(Array.from({ length: 5000 }, () => ({ a: 1 }))));
  expect(engine.call("JSON.GET", "wide", "NEWLINE", long, "$")).toBe(REPLY_LIMIT);
  expect(engine.call("JSON.GET", "wide", "SPACE", long + long)).toBe(REPLY_LIMIT);
  expect(engine.call("JSON.GET", "wide", "SPACE", "_", "$[0]")).toBe('[{"a":_1}]');
});

test("a mutated text is accepted only if JavaScript accepts it, and has the same value", () =>
  seeded((random) => {
    const engine = new TextEngine();
    const before = engine.settledBytes();
    const sample = () =>
      Buffer.from(JSON.stringify(randomValue(random, random.below(3)), null, random.below(2)));
    for (let i = 0; i < repetitions(3000, 200_000); i++) {
      const text = mutated(random, sample(), sample());
      const expected = parseStrictly(text);
      const reply = engine.call("JSON.SET", "k", "$", text);
      if (reply === "OK") expect(JSON.parse(engine.call("JSON.GET", "k"))).toEqual(expected);
      // Only JavaScript accepts lone surrogates and infinite numbers.
      else expect(reply).toMatch(expected === undefined ? /column \d+$|UTF-8/ : /hex escape|out of range/);
    }
    expect(engine.settledBytes()).toBe(before);
  }));

test("without memory, a text is stored and written completely or not at all", () =>
  seeded((random) => {
    const engine = new TextEngine({ limitBytes: 12 << 20 });
    const pressure = new MemoryPressure(engine.memory, random);
    const before = engine.settledBytes();
    // These outgrow the builder's stack and the document's first block.
    const large = [
      Array.from({ length: 3000 }, () => 0),
      [Array.from({ length: 200 }, () => []), "\n".repeat(300)],
    ];
    let stored = "0";
    let refusals = 0;
    for (let i = 0; i < repetitions(200, 5000); i++) {
      const text = JSON.stringify(large[i % 5] ?? randomValue(random, 2));
      pressure.tighten();
      const reply = engine.call("JSON.SET", "k", "$", text);
      expect(reply).toMatch(/^OK$|^-OOM/);
      if (reply === "OK") stored = text;
      else refusals++;
      const read = engine.call("JSON.GET", "k");
      if (!read.startsWith("-OOM")) expect(read).toBe(stored);
    }
    pressure.fill();
    expect(engine.call("JSON.GET", "k", "NEWLINE", " ".repeat(50_000), "$", "$.*")).toStartWith("-OOM");
    pressure.release();
    expect(refusals).toBeGreaterThan(0);
    expect(engine.settledBytes()).toBe(before);
  }));
