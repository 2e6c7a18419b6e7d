// The functions of expressions, except `case` and `exists`, which do not evaluate all their operands.
import { bytesOf, byteText } from "../../../base/byte-text.ts";
import { ReplyError } from "../../../resp/errors.ts";
import { parsePoint } from "../../analysis/numbers.ts";
import { echo } from "../../query/errors.ts";
import { numberOf, sizeOf, textOf, type Value } from "../values.ts";
import type { Meter } from "./meter.ts";
import { dateOf, DAY_SECONDS, dayOfYear, formatTime, parseTime, unixSecondsOf } from "./time.ts";

interface Definition {
  /** The least and the greatest number of operands. One number is both. */
  readonly arity: readonly [min: number, max?: number];
  call(operands: readonly Value[], meter: Meter): Value;
}

const MAX_FORMAT_OPERANDS = 1024;
/** The radius that Redis uses. */
const EARTH_RADIUS_METERS = 6372797.560856;

const invalidType = (name: string, position: number, type: string): ReplyError =>
  new ReplyError(`Invalid type for argument ${position} in function '${name}'. Expected ${type}`);

/** Defines a function whose operands are all strings. */
function onStrings(
  name: string,
  arity: Definition["arity"],
  call: (strings: readonly string[], meter: Meter) => Value,
): [string, Definition] {
  const checked: Definition["call"] = (operands, meter) => {
    const position = operands.findIndex((operand) => typeof operand !== "string");
    if (position >= 0) throw invalidType(name, position, "string");
    return call(operands as readonly string[], meter);
  };
  return [name, { arity, call: checked }];
}

const unary = (call: (operand: Value, meter: Meter) => Value): Definition => ({
  arity: [1],
  call: ([operand], meter) => call(operand!, meter),
});

const math = (compute: (x: number) => number): Definition =>
  unary((operand) => compute(numberOf(operand) ?? NaN));

/** The operand is a Unix time in seconds. */
const calendar = (compute: (date: Date) => number): Definition =>
  unary((operand) => {
    const seconds = numberOf(operand) ?? NaN;
    const date = seconds >= 0 ? dateOf(seconds) : undefined;
    return date === undefined ? null : compute(date);
  });

const startOf = (unitSeconds: number): Definition =>
  calendar((date) => Math.floor(unixSecondsOf(date) / unitSeconds) * unitSeconds);

/** Moves the ASCII letters that start at `from` to those that start at `to`. */
const caseChange = (from: number, to: number): Definition =>
  unary((operand, meter) => {
    if (typeof operand !== "string") return null;
    meter.create(operand.length);
    return byteText(
      bytesOf(operand).map((byte) => (byte >= from && byte < from + 26 ? byte - from + to : byte)),
    );
  });

export const FUNCTIONS: ReadonlyMap<string, Definition> = new Map<string, Definition>([
  ["abs", math(Math.abs)],
  ["ceil", math(Math.ceil)],
  ["exp", math(Math.exp)],
  ["floor", math(Math.floor)],
  ["log", math(Math.log)],
  ["log2", math(Math.log2)],
  ["sqrt", math(Math.sqrt)],

  ["lower", caseChange(65, 97)],
  ["upper", caseChange(97, 65)],
  onStrings("contains", [2], ([text, part]) => countOccurrences(text!, part!)),
  onStrings("split", [1, 3], split),
  onStrings("startswith", [2], ([text, prefix]) => Number(text!.startsWith(prefix!))),
  onStrings("strlen", [1], ([text]) => text!.length),
  ["format", { arity: [1, MAX_FORMAT_OPERANDS], call: format }],
  ["substr", { arity: [3], call: substring }],
  ["to_number", unary(toNumber)],
  ["to_str", unary(textOf)],

  ["minute", startOf(60)],
  ["hour", startOf(3600)],
  ["day", startOf(DAY_SECONDS)],
  ["month", calendar((date) => Date.UTC(date.getUTCFullYear(), date.getUTCMonth()) / 1000)],
  ["year", calendar((date) => date.getUTCFullYear())],
  ["dayofmonth", calendar((date) => date.getUTCDate())],
  ["dayofweek", calendar((date) => date.getUTCDay())],
  ["dayofyear", calendar(dayOfYear)],
  ["monthofyear", calendar((date) => date.getUTCMonth())],
  onStrings("parsetime", [2], ([text, pattern], meter) => parseTime(text!, pattern!, meter)),
  ["timefmt", { arity: [1, 2], call: timeText }],

  ["geodistance", { arity: [2, 4], call: distanceMeters }],
]);

function toNumber(value: Value): number {
  const number = numberOf(value);
  if (number === undefined) throw new ReplyError(`to_number: cannot convert string '${echo(textOf(value))}'`);
  return number;
}

/** Counts overlapping occurrences. Knuth-Morris-Pratt takes linear time for any input, which `indexOf` does not. */
function countOccurrences(text: string, part: string): number {
  if (part === "") return text.length + 1;
  if (part.length > text.length) return 0;
  const borders = new Uint32Array(part.length + 1);
  const extend = (length: number, code: number): number => {
    while (length > 0 && part.charCodeAt(length) !== code) length = borders[length]!;
    return part.charCodeAt(length) === code ? length + 1 : 0;
  };
  for (let i = 1; i < part.length; i++) borders[i + 1] = extend(borders[i]!, part.charCodeAt(i));
  let count = 0;
  for (let i = 0, length = 0; i < text.length; i++)
    if ((length = extend(length, text.charCodeAt(i))) === part.length) count++;
  return count;
}

/** Returns 1 for each byte that the text has. Filling a Set from a long text takes seconds, which no timeout ends. */
function byteSet(text: string): Uint8Array {
  const set = new Uint8Array(256);
  for (let i = 0; i < text.length; i++) set[text.charCodeAt(i)] = 1;
  return set;
}

/** Each byte of `separators` splits, and each byte of `padding` is trimmed. Empty parts are dropped. */
function split([text = "", separators = ",", padding = " "]: readonly string[], meter: Meter): string[] {
  const [splitting, trimmed] = [byteSet(separators), byteSet(padding)];
  const bytes = bytesOf(text); // a slice would keep the whole text in memory
  const parts: string[] = [];
  for (let start = 0, next = 0; start < text.length; start = ++next) {
    while (next < text.length && splitting[bytes[next]!] === 0) next++;
    let end = next;
    while (start < end && trimmed[bytes[start]!] === 1) start++;
    while (start < end && trimmed[bytes[end - 1]!] === 1) end--;
    if (start === end) continue;
    parts.push(byteText(bytes, start, end));
    meter.create(sizeOf(parts.at(-1)));
  }
  return parts;
}

/** A negative offset counts from the end, and a negative length leaves out that many bytes at the end. */
function substring([text, offset, length]: readonly Value[], meter: Meter): string {
  if (typeof text !== "string") throw invalidType("substr", 0, "string");
  if (typeof offset !== "number") throw invalidType("substr", 1, "number");
  if (typeof length !== "number") throw invalidType("substr", 2, "number");
  const [from, count] = [Math.trunc(offset), Math.trunc(length)];
  const part = from < -text.length ? "" : text.slice(from).slice(0, count);
  meter.create(part.length);
  // A copy, because a slice would keep the whole text in memory.
  return byteText(bytesOf(part));
}

function format([pattern, ...operands]: readonly Value[], meter: Meter): string {
  if (typeof pattern !== "string") throw invalidType("format", 0, "string");
  meter.create(pattern.length);
  let used = 0;
  return pattern.replace(/%(.?)/gs, (_, type: string) => {
    meter.create(sizeOf(type));
    if (type === "%") return "%";
    if (type === "") throw new ReplyError("Bad format string!");
    const operand = operands[used++];
    if (operand === undefined) throw new ReplyError("Not enough arguments for format");
    if (type !== "s") throw new ReplyError("Unknown format specifier passed");
    const text = operand === null ? "(null)" : textOf(operand);
    meter.create(text.length);
    return text;
  });
}

function timeText([seconds, pattern = "%FT%TZ"]: readonly Value[], meter: Meter): Value {
  if (typeof pattern !== "string") throw invalidType("timefmt", 1, "string");
  const date = dateOf(numberOf(seconds) ?? NaN);
  return date === undefined ? null : formatTime(date, pattern, meter) || null;
}

/** Each of the two points is a text, or a longitude and a latitude. Returns NaN for anything else. */
function distanceMeters(operands: readonly Value[]): number {
  const degrees = operands.flatMap((operand) => {
    const point = typeof operand === "string" ? parsePoint(operand) : undefined;
    return point === undefined ? [numberOf(operand) ?? NaN] : [point.longitude, point.latitude];
  });
  if (degrees.length !== 4) return NaN;
  const [x1, y1, x2, y2] = degrees.map((each) => (each * Math.PI) / 180) as [number, number, number, number];
  const haversine = Math.sin((y2 - y1) / 2) ** 2 + Math.cos(y1) * Math.cos(y2) * Math.sin((x2 - x1) / 2) ** 2;
  return Math.round(200 * EARTH_RADIUS_METERS * Math.asin(Math.sqrt(Math.min(1, haversine)))) / 100;
}
