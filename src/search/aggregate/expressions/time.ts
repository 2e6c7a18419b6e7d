// Formats and parses times in UTC, with the common conversions of C's strftime() and strptime().
import { ReplyError } from "../../../resp/errors.ts";
import { echo } from "../../query/errors.ts";
import type { Meter } from "./meter.ts";

export const DAY_SECONDS = 86_400;
const DAYS_IN_400_YEARS = 146_097;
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

/** A time in UTC. `month`, `weekday` (Sunday) and `yearDay` start at 0. */
export interface Time {
  readonly unixSeconds: number;
  readonly year: number;
  readonly month: number;
  readonly day: number;
  readonly weekday: number;
  readonly yearDay: number;
  readonly secondOfDay: number;
}

const modulo = (value: number, period: number): number => ((value % period) + period) % period;

/** Returns the days since 1970. `Date.UTC` takes the years 0 to 99 for others, so it gets an equivalent year. */
function daysAt(year: number, month = 0, day = 1): number {
  const equivalent = 2000 + modulo(year, 400);
  return (
    Date.UTC(equivalent, month, day) / 1000 / DAY_SECONDS + ((year - equivalent) / 400) * DAYS_IN_400_YEARS
  );
}

/** Returns undefined for NaN, and beyond MAX_SECONDS. */
export function timeOf(seconds: number): Time | undefined {
  if (!(Math.abs(seconds) <= MAX_SECONDS)) return undefined;
  const unixSeconds = Math.trunc(seconds);
  const days = Math.floor(unixSeconds / DAY_SECONDS);
  let year = 1971 + Math.floor((400 * days) / DAYS_IN_400_YEARS);
  while (daysAt(year) > days) year--;
  const yearDay = days - daysAt(year);
  let month = Math.min(11, Math.floor(yearDay / 28));
  while (daysAt(year, month) > days) month--;
  const [day, weekday] = [days - daysAt(year, month) + 1, modulo(days + 4, 7)];
  return { unixSeconds, year, month, day, weekday, yearDay, secondOfDay: modulo(unixSeconds, DAY_SECONDS) };
}

const hourOf = ({ secondOfDay }: Time): number => Math.floor(secondOfDay / 3600);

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

const WRITERS: Readonly<Record<string, (time: Time) => string>> = {
  "%%": () => "%",
  "%A": (time) => WEEKDAYS[time.weekday]!,
  "%B": (time) => MONTHS[time.month]!,
  "%H": (time) => padded(hourOf(time)),
  "%I": (time) => padded(hourOf(time) % 12 || 12),
  "%M": (time) => padded(Math.floor(time.secondOfDay / 60) % 60),
  "%S": (time) => padded(time.secondOfDay % 60),
  "%Y": (time) => String(time.year),
  "%Z": () => "GMT",
  "%a": (time) => WEEKDAYS[time.weekday]!.slice(0, 3),
  "%b": (time) => MONTHS[time.month]!.slice(0, 3),
  "%d": (time) => padded(time.day),
  "%e": (time) => padded(time.day, 2, " "),
  "%j": (time) => padded(time.yearDay + 1, 3),
  "%m": (time) => padded(time.month + 1),
  "%p": (time) => (hourOf(time) < 12 ? "AM" : "PM"),
  "%s": (time) => String(time.unixSeconds),
  "%u": (time) => String(time.weekday || 7),
  "%w": (time) => String(time.weekday),
  "%y": (time) => padded(modulo(time.year, 100)),
  "%z": () => "+0000",
};

export function formatTime(time: Time, pattern: string, meter: Meter): string {
  const texts = partsOf(pattern, meter).map((part) => {
    if (part.length === 1) return part;
    if (WRITERS[part] === undefined) throw unsupported(part, "timefmt");
    return WRITERS[part](time);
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
  return daysAt(year, month - 1, day) * DAY_SECONDS + hour * 3600 + minute * 60 + second;
}
