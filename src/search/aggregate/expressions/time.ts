// Formats and parses times in UTC, with the common conversions of C's strftime() and strptime().
import { ReplyError } from "../../../resp/errors.ts";
import { echo } from "../../query/errors.ts";
import type { Meter } from "./meter.ts";

export const DAY_SECONDS = 86_400;
/** The range of `Date`, on both sides of 1970. */
const MAX_SECONDS = 1e8 * DAY_SECONDS;
/** The memory that one byte of a pattern can need. */
const BYTES_PER_PATTERN_BYTE = 64;

const MONTHS = "January February March April May June July August September October November December".split(
  " ",
);
const WEEKDAYS = "Sunday Monday Tuesday Wednesday Thursday Friday Saturday".split(" ");

const ABBREVIATIONS: Readonly<Record<string, string>> = {
  D: "%m/%d/%y",
  F: "%Y-%m-%d",
  R: "%H:%M",
  T: "%H:%M:%S",
  h: "%b",
};

/** Converts a Unix time to a date, without the fraction of a second. Returns undefined for NaN, and beyond MAX_SECONDS. */
export function dateOf(seconds: number): Date | undefined {
  return Math.abs(seconds) <= MAX_SECONDS ? new Date(Math.trunc(seconds) * 1000) : undefined;
}

export const unixSecondsOf = (date: Date): number => date.getTime() / 1000;

/** Returns 0 for January 1. */
export function dayOfYear(date: Date): number {
  // Leap years repeat every 400 years. The real year would fail twice: `Date.UTC` reads 0 to 99 as 1900 to 1999, and
  // January 1 of the earliest year is out of range.
  const year = 2000 + (date.getUTCFullYear() % 400);
  return (Date.UTC(year, date.getUTCMonth(), date.getUTCDate()) - Date.UTC(year, 0)) / 1000 / DAY_SECONDS;
}

const modulo = (value: number, period: number): number => ((value % period) + period) % period;

/** Returns the conversions, such as `%Y`, and the other characters one by one. */
function partsOf(pattern: string, meter: Meter): string[] {
  meter.create(pattern.length * BYTES_PER_PATTERN_BYTE);
  return (
    pattern.replace(/%(.)/gs, (whole, type: string) => ABBREVIATIONS[type] ?? whole).match(/%?./gs) ?? []
  );
}

const unsupported = (conversion: string, name: string): ReplyError =>
  new ReplyError(`ERR the conversion ${echo(conversion)} is not supported in ${name}`);

const padded = (value: number, width = 2, filler = "0"): string => String(value).padStart(width, filler);

const WRITERS: Readonly<Record<string, (date: Date) => string>> = {
  "%%": () => "%",
  "%A": (date) => WEEKDAYS[date.getUTCDay()]!,
  "%B": (date) => MONTHS[date.getUTCMonth()]!,
  "%H": (date) => padded(date.getUTCHours()),
  "%I": (date) => padded(date.getUTCHours() % 12 || 12),
  "%M": (date) => padded(date.getUTCMinutes()),
  "%S": (date) => padded(date.getUTCSeconds()),
  "%Y": (date) => String(date.getUTCFullYear()),
  "%Z": () => "GMT",
  "%a": (date) => WEEKDAYS[date.getUTCDay()]!.slice(0, 3),
  "%b": (date) => MONTHS[date.getUTCMonth()]!.slice(0, 3),
  "%d": (date) => padded(date.getUTCDate()),
  "%e": (date) => padded(date.getUTCDate(), 2, " "),
  "%j": (date) => padded(dayOfYear(date) + 1, 3),
  "%m": (date) => padded(date.getUTCMonth() + 1),
  "%p": (date) => (date.getUTCHours() < 12 ? "AM" : "PM"),
  "%s": (date) => String(unixSecondsOf(date)),
  "%u": (date) => String(date.getUTCDay() || 7),
  "%w": (date) => String(date.getUTCDay()),
  "%y": (date) => padded(modulo(date.getUTCFullYear(), 100)),
  "%z": () => "+0000",
};

export function formatTime(date: Date, pattern: string, meter: Meter): string {
  const texts = partsOf(pattern, meter).map((part) => {
    if (part.length === 1) return part;
    if (WRITERS[part] === undefined) throw unsupported(part, "timefmt");
    return WRITERS[part](date);
  });
  return texts.join("");
}

/** The numeric conversions: the position among year, month, day, hour, minute and second, and the valid range. */
const NUMBERS: Readonly<Record<string, readonly [position: number, min: number, max: number]>> = {
  "%Y": [0, 0, 9999],
  "%y": [0, 0, 99],
  "%m": [1, 1, 12],
  "%d": [2, 1, 31],
  "%e": [2, 1, 31],
  "%H": [3, 0, 23],
  "%M": [4, 0, 59],
  "%S": [5, 0, 61],
};

/** A full name, or its first three letters. */
const MONTH_NAME = new RegExp([...MONTHS, ...MONTHS.map((month) => month.slice(0, 3))].join("|"), "iy");

/** Returns the Unix time in seconds, or null if the start of the text does not match the pattern. */
export function parseTime(text: string, pattern: string, meter: Meter): number | null {
  const fields: [number, number, number, number, number, number] = [1900, 1, 0, 0, 0, 0]; // as in C
  let at = 0;
  const read = (expression: RegExp): string | undefined => {
    expression.lastIndex = at;
    const match = expression.exec(text)?.[0];
    at += match?.length ?? 0;
    return match;
  };
  for (const part of partsOf(pattern, meter)) {
    const range = NUMBERS[part];
    if (range !== undefined) {
      const [position, min, max] = range;
      const value = Number(read(max > 99 ? / *\d{1,4}/y : / *\d{1,2}/y));
      if (!(value >= min && value <= max)) return null;
      fields[position] = part === "%y" ? value + (value < 69 ? 2000 : 1900) : value;
    } else if (part === "%b" || part === "%B") {
      const name = read(MONTH_NAME)?.toLowerCase();
      fields[1] = MONTHS.findIndex((month) => name !== undefined && month.toLowerCase().startsWith(name)) + 1;
      if (fields[1] === 0) return null;
    } else if (part === " ") read(/[\t-\r ]*/y);
    else if (part.length > 1 && part !== "%%") throw unsupported(part, "parsetime");
    else if (text[at++] !== part[0]) return null;
  }
  const [year, month, day, hour, minute, second] = fields;
  const midnightMs = new Date(0).setUTCFullYear(year, month - 1, day); // `Date.UTC` reads 0 to 99 as 1900 to 1999
  return midnightMs / 1000 + hour * 3600 + minute * 60 + second;
}
