// Random expressions and attributes for `VSIM ... FILTER`, valid and invalid. The texts are Latin-1. Both draw from
// the same few names and values, so that many comparisons are true.
import type { Random } from "../random.ts";

const NAMES = ["a", "b", "c", "long_name-1"];
const NUMBERS = ["0", "1", "2", "3", "-1", "-2", "10", "0.5", "2.5", "1e1", "-0"];
const ODD_NUMBERS = [
  "1.", "01", "1E2", "1e999", "-1e999", "1e-1", "1e+1", "+1", ".5", "-.5", "-", "1e", "1.2.3", "0x10", "1-1",
  "9007199254740993", `${"0".repeat(254)}1`, `${"0".repeat(255)}1`, `${"0".repeat(254)}1e`,
]; // prettier-ignore
const STRINGS = ["", "a", "b", "ab", "abab", "1", "2", "1.0", "0", "a b"];
const ODD_STRINGS = [
  " 1", "1 ", " ", "+2", "0x2", "0x", "inf", "-Infinity", "nan", "NaN(a_1)", "nan(", "nan(-)", "nan()x", "1e999", "1\0a",
  "\0", "\n", "a\tb", "\\n", "\\t1", "\\r", "a\\tb", "\\a", "a\\b", "\\1", "\\\\", "\\", '\\"', "\\'", "'", "\\u0061", "u0061",
  "\xc3\xa9", "]", "}", "[", ",", `${"0".repeat(254)}1`, `${"0".repeat(255)}1`, `\\t${"0".repeat(253)}1`,
]; // prettier-ignore
const OPERATORS = "== == != < <= > >= in in in and && or || + - * / % **".split(" ");
const FRAGMENTS = [
  ..."()[]{},:.'\"\\!=&|-+*e1 \n\0\xff_#",
  "not",
  "null",
  "true",
  "false",
  "in",
  "AND",
  ".a",
];

const space = (random: Random, chance: number): string =>
  random.chance(chance) ? random.pick([" ", " ", " ", " ", "  ", "\t", "\r\n", "\v\f"]) : "";

const several = (random: Random, most: number, make: () => string): string =>
  Array.from(
    { length: random.between(0, most) },
    () => space(random, 0.2) + make() + space(random, 0.1),
  ).join(",");

const number = (random: Random): string => random.pick(random.chance(0.07) ? ODD_NUMBERS : NUMBERS);

function string(random: Random): string {
  return random.weighted([
    [6, () => random.pick(STRINGS)],
    [3, () => random.pick(ODD_STRINGS)],
    [1, () => random.pick(["a", "ab", "\\a"]).repeat(random.between(15, 45)) + random.pick(STRINGS)],
  ]);
}

/** Sometimes inserts, replaces or deletes a few bytes, or truncates the text. */
function damage(random: Random, text: string): string {
  if (random.chance(0.8)) return text;
  const at = random.between(0, text.length);
  const rest = random.chance(0.2) ? "" : text.slice(at + random.below(3));
  return damage(random, text.slice(0, at) + (random.chance(0.7) ? random.pick(FRAGMENTS) : "") + rest);
}

function jsonValue(random: Random, depth: number): string {
  const nesting = depth < 3 ? 1 : 0;
  return random.weighted([
    [8, () => number(random)],
    [8, () => `"${string(random)}"`],
    [3, () => random.pick(["true", "false", "null"])],
    [4 * nesting, () => `[${several(random, 4, () => jsonValue(random, depth + 1))}]`],
    [nesting / 2, () => `{${several(random, 2, () => member(random, random.pick(NAMES), depth + 1))}}`],
  ]);
}

function member(random: Random, name: string, depth: number): string {
  return `"${name}"${space(random, 0.1)}:${space(random, 0.3)}${jsonValue(random, depth)}`;
}

export function randomAttributes(random: Random): string {
  const extras = Array.from({ length: random.below(3) }, () =>
    random.pick([...NAMES, "", "\\a", "A", 'x\\"']),
  );
  const names = random.shuffle([...NAMES.filter(() => random.chance(0.95)), ...extras]);
  const members = names.map((name) => space(random, 0.2) + member(random, name, 0) + space(random, 0.1));
  return damage(random, `${space(random, 0.1)}{${members.join(",")}}`);
}

function literal(random: Random): string {
  const quote = random.pick(['"', "'"]);
  return random.chance(0.5) ? number(random) : quote + string(random) + quote;
}

function operand(random: Random): string {
  return random.weighted([
    [10, () => `.${random.pick(NAMES)}`],
    [6, () => literal(random)],
    [2, () => `[${several(random, 6, () => literal(random))}${random.chance(0.1) ? "," : ""}]`],
    [1, () => "null"],
    [0.1, () => random.pick([".", ".missing", ".A", ".a.b"])],
  ]);
}

function tokens(random: Random, depth: number): string[] {
  if (depth === 0) return [operand(random)];
  const inner = (): string[] => tokens(random, random.below(depth));
  return random.weighted([
    [16, () => [...inner(), random.pick(OPERATORS), ...inner()]],
    [2, () => [...inner(), "in", `[${several(random, 12, () => literal(random))}]`]],
    [3, () => ["(", ...tokens(random, depth), ")"]],
    [2, () => [random.pick(["!", "not"]), ...inner()]],
    [1, () => random.shuffle([inner(), inner(), [random.pick(OPERATORS)]]).flat()],
  ]);
}

export function randomExpression(random: Random): string {
  const spacing = random.pick([1, 1, 0.5]);
  const parts = tokens(random, random.between(1, 5)).map((token) => token + space(random, spacing));
  return damage(random, parts.join(""));
}
