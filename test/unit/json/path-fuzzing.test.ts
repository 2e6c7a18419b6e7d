// Runs generated and mutated paths in the debug engine. No path may cause a trap or a leak, also without memory.
import "../../support/debug-engine.ts";
import { expect, test } from "bun:test";
import { InProcess } from "../../support/engine/inprocess.ts";
import { MemoryPressure } from "../../support/engine/memory-pressure.ts";
import { drainLazyFree } from "../../support/fuzz/fuzzer.ts";
import { mutated } from "../../support/fuzz/mutations.ts";
import { pickSeed, Random } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";
import { type Argument, plain } from "../../support/resp.ts";

const ITEM = { a: [1, 2.5, "ab", null, [true, {}]], b: { a: "a+", é: 2 ** 40 }, "": "x".repeat(200) };
const DOCUMENT = JSON.stringify({ ...ITEM, c: Array.from({ length: 8 }, () => ITEM) });
const NUMBERS = ["0", "1", "-1", "4", "-9", "2147483648", "-99999999999999999999"];
const STRINGS = ["'a'", '"b"', "''", "'é'", "'\\''", '"^a.*"', '"("', `'${"x".repeat(200)}'`];
const OPERATORS = ["==", "!=", "<", "<=", ">", ">=", " =~ "];

/** Generates valid paths. `depth` is the number of filters and parentheses that may still be nested. */
class PathGenerator {
  constructor(private readonly random: Random) {}

  path(): string {
    return `$${this.#segments(2, 4)}`;
  }

  #several(most: number, separator: string, make: () => string): string {
    return Array.from({ length: this.random.between(1, most) }, make).join(separator);
  }

  #segments(depth: number, most: number): string {
    const { random } = this;
    return this.#several(most, "", () =>
      random.chance(0.4)
        ? random.pick([".", ".", ".."]) + random.pick(["a", "b", "c", "*"])
        : `${random.pick(["", "", ".", ".."])}[${this.#selector(depth)}]`,
    );
  }

  #selector(depth: number): string {
    const { random } = this;
    const bound = () => (random.chance(0.3) ? "" : random.pick(NUMBERS));
    return random.weighted([
      [1, () => "*"],
      [1, () => this.#several(3, ",", () => random.pick(NUMBERS))],
      [1, () => this.#several(3, " , ", () => random.pick(STRINGS))],
      [1, () => `${bound()}:${bound()}${random.pick(["", ":", ":2", ":4294967296"])}`],
      [depth * 2, () => `?${this.#filter(depth - 1)}`],
    ]);
  }

  #filter(depth: number): string {
    const { random } = this;
    return this.#several(3, random.pick(["&&", " || "]), () =>
      random.weighted([
        [depth, () => `(${this.#filter(depth - 1)})`],
        [1, () => this.#operand(depth)],
        [3, () => this.#operand(depth) + random.pick(OPERATORS) + this.#operand(depth)],
      ]),
    );
  }

  #operand(depth: number): string {
    const { random } = this;
    return random.weighted([
      [2, () => "@"],
      [2, () => random.pick(["@", "@", "$"]) + this.#segments(depth, 2)],
      [3, () => random.pick([...NUMBERS, ...STRINGS, "2.5", "true", "null"])],
    ]);
  }
}

function setUp(limitBytes = 64 << 20) {
  const engine = new InProcess({ limitBytes });
  const call = (...args: Argument[]) => String(plain(engine.run(...args).reply.value));
  engine.must("JSON.SET", "k", "$", DOCUMENT);
  const usedBytes = () => {
    engine.must("PING");
    drainLazyFree(engine);
    return engine.memory.usedBytes;
  };
  return { engine, call, usedBytes };
}

const seed = pickSeed();

test(`generated paths compile, and mutated ones compile or are refused (seed ${seed})`, () => {
  const random = new Random(seed);
  const paths = new PathGenerator(random);
  const { engine, call, usedBytes } = setUp();
  const before = usedBytes();
  for (let i = 0; i < repetitions(1000, 50_000); i++) {
    const path = paths.path();
    expect([path, call("JSON.TYPE", "k", path)]).toEqual([path, expect.not.stringMatching(/^-ERR invalid/)]);
    const changed = mutated(random, Buffer.from(path), Buffer.from(paths.path()));
    expect(call("JSON.GET", "k", changed)).toMatch(/^(?!-ERR)|^-ERR .*(path|regular expression)/i);
    // A write also records the locations of its matches.
    void call("JSON.TOGGLE", "k", random.pick([path, changed]));
    void call("JSON.TYPE", "k", path.slice(0, random.below(path.length)));
  }
  engine.must("JSON.SET", "k", "$", DOCUMENT);
  expect(usedBytes()).toBe(before);
});

test(`without memory, a path gives its usual matches or an error (seed ${seed})`, () => {
  const random = new Random(seed);
  const paths = new PathGenerator(random);
  const { engine, call, usedBytes } = setUp(12 << 20);
  const pressure = new MemoryPressure(engine.memory, random);
  const before = usedBytes();
  // Each of these outgrows the static part of a list: instructions, matches, operands and patterns.
  const large = [
    `$${".*".repeat(500)}`,
    "$..*..*..*",
    "$[?($..*..*..*==1)]",
    `$..[?(@=~'${"a?".repeat(600)}')]`,
  ];
  const cases = Array.from({ length: repetitions(100, 3000) }, (_, i) => {
    // Appending an empty string records locations and changes nothing.
    const path = large[i % 10] ?? paths.path();
    const request = random.chance(0.5) ? ["JSON.STRLEN", "k", path] : ["JSON.STRAPPEND", "k", path, '""'];
    return { request, usual: call(...request) };
  });
  let refusals = 0;
  for (const { request, usual } of cases) {
    pressure.tighten();
    const reply = call(...request);
    if (reply.startsWith("-OOM")) refusals++;
    else expect([request, reply]).toEqual([request, usual]);
  }
  pressure.release();
  expect(refusals).toBeGreaterThan(0);
  engine.must("JSON.SET", "k", "$", DOCUMENT);
  expect(usedBytes()).toBe(before);
});
