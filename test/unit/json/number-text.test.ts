// Parsing and writing numbers in JSON text, compared with JavaScript: both round correctly, and both print the
// shortest and closest digits.
import { expect, test } from "bun:test";
import { TextEngine } from "../../support/json/text.ts";
import { type Random, seeded } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";

const engine = new TextEngine();
const COUNT = repetitions(10_000, 500_000);
const view = new DataView(new ArrayBuffer(8));

function fromBits(bits: bigint): number {
  view.setBigUint64(0, bits);
  return view.getFloat64(0);
}

function withNeighbours(value: number): number[] {
  view.setFloat64(0, value);
  const bits = view.getBigUint64(0);
  return [fromBits(bits - 1n), value, fromBits(bits + 1n)];
}

/** Returns JavaScript's digits in RedisJSON's notation. */
function floatText(value: number): string {
  if (value === 0) return Object.is(value, -0) ? "-0.0" : "0.0";
  if (Math.abs(value) < 1e-5 || Math.abs(value) >= 1e16) return value.toExponential().replace("+", "");
  return Number.isInteger(value) ? `${value}.0` : String(value);
}

function expectRewritten(texts: readonly string[], expected: (text: string) => string): void {
  for (let i = 0; i < texts.length; i += 40) {
    const batch = texts.slice(i, i + 40);
    expect(engine.rewrite(`[${batch.join()}]`)).toBe(`[${batch.map(expected).join()}]`);
  }
}

function expectFloats(texts: readonly string[]): void {
  const finite = texts.filter((text) => Number.isFinite(Number(text)));
  expectRewritten(finite, (text) => floatText(Number(text)));
}

const digits = (random: Random, count: number) =>
  Array.from({ length: count }, () => random.below(10)).join("");

test.each([
  ["-0", "-0.0"],
  ["-0.000", "-0.0"],
  ["0e999999999999", "0.0"],
  ["-7e-999999999999", "-0.0"],
  ["2e-324", "0.0"],
  ["3e-324", "5e-324"],
  ["25E-1", "2.5"],
  ["7e+00000000000000000002", "700.0"],
  ["268435.455", "268435.455"],
  ["268435.456", "268435.456"],
  ["9999999999999998.0", "9999999999999998.0"],
  ["10000000000000000.0", "1e16"],
  ["0.0000099", "9.9e-6"],
  ["1.7976931348623158e308", "1.7976931348623157e308"],
  ["-9223372036854775809", "-9.223372036854776e18"],
  ["19999999999999999999", "2e19"],
  ["30000000000000000000", "3e19"],
])("%s is written as %s", (text, expected) => {
  expect(engine.rewrite(text)).toBe(expected);
});

test("integers are exact from the lowest i64 to the highest u64", () =>
  seeded((random) => {
    const powers = Array.from({ length: 65 }, (_, i) => [2n ** BigInt(i), 10n ** BigInt(i)]).flat();
    const edges = powers.flatMap((power) => [power - 1n, power, power + 1n]);
    const others = Array.from({ length: COUNT }, () => BigInt(digits(random, random.between(1, 21))));
    const integers = [...edges, ...others].flatMap((integer) => [integer, -integer]);
    const fits = (integer: bigint) => integer >= -(2n ** 63n) && integer < 2n ** 64n;
    expectRewritten(integers.map(String), (text) => (fits(BigInt(text)) ? text : floatText(Number(text))));
  }));

test("powers of two and of ten, their neighbours and the first subnormals keep their text", () => {
  const twos = Array.from({ length: 2098 }, (_, i) => 2 ** (i - 1074));
  const tens = Array.from({ length: 632 }, (_, i) => Number(`1e${i - 323}`));
  const subnormals = Array.from({ length: 500 }, (_, i) => i * Number.MIN_VALUE);
  expectFloats([...[...twos, ...tens].flatMap(withNeighbours), ...subnormals].map(floatText));
});

test("random doubles keep their text", () =>
  seeded((random) => {
    const any = () => random.bytes(8).readDoubleLE();
    // With few fraction bits, two shortest forms can be equally close.
    const coarse = () => (2 ** 52 + random.below(2 ** 32)) / 2 ** random.below(8);
    const doubles = Array.from({ length: COUNT }, () => [any(), coarse(), Math.fround(random.unit())]);
    expectFloats(doubles.flat().filter(Number.isFinite).map(floatText));
  }));

test("random decimals are rounded correctly", () =>
  seeded((random) => {
    const decimal = () => {
      const whole = BigInt(digits(random, random.between(1, random.pick([2, 7, 22]))));
      const fraction = digits(random, random.between(1, random.pick([4, 25])));
      const exponent = random.chance(0.3) ? `e${random.between(-350, 310)}` : "";
      return `${random.pick(["", "-"])}${whole}.${fraction}${exponent}`;
    };
    expectFloats(Array.from({ length: 2 * COUNT }, decimal));
  }));

test("a decimal halfway between two doubles is rounded to the even one", () =>
  seeded((random) => {
    const texts = Array.from({ length: COUNT / 10 }, () => {
      const odd = (1n << 53n) | (random.bytes(8).readBigUInt64LE() >> 11n) | 1n;
      const power = random.chance(0.5) ? random.between(-5, 12) : random.between(-1075, 970);
      const exact = power < 0 ? odd * 5n ** BigInt(-power) : odd << BigInt(power);
      const exponent = Math.min(power, 0);
      return [`${exact}e${exponent}`, `${exact}.00001e${exponent}`, `${exact - 1n}.99999e${exponent}`];
    });
    expectFloats(texts.flat());
  }));
