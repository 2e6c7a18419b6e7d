// Formats measurements for display.
import { grouped } from "../../../base/numbers.ts";
import type { Range } from "../../polling/model.ts";

export type Format = (value: number) => string;

const { format: threeDigits } = new Intl.NumberFormat("en-US", { maximumSignificantDigits: 3 });

/** Formats a value with three digits and a unit. `units` has the size of each unit, smallest first. */
function scaled(value: number, units: Readonly<Record<string, number>>): string {
  const all = Object.entries(units);
  const reached = Math.max(
    0,
    all.findLastIndex((unit) => value >= unit[1]),
  );
  const [name, size] = all.slice(reached).find((unit) => Math.round(value / unit[1]) < 1000) ?? all.at(-1)!;
  return `${threeDigits(value / size)} ${name}`;
}

export const compact: Format = new Intl.NumberFormat("en-US", {
  notation: "compact",
  maximumSignificantDigits: 3,
}).format;
export const bytes: Format = (value) =>
  scaled(value, { B: 1, KB: 2 ** 10, MB: 2 ** 20, GB: 2 ** 30, TB: 2 ** 40 });
export const milliseconds: Format = (ms) =>
  scaled(ms, { ms: 1, s: 1000, min: 60_000, h: 3_600_000, d: 86_400_000 });
export const microseconds: Format = (us) => scaled(us, { µs: 1, ms: 1e3, s: 1e6 });
export const percent: Format = (fraction) =>
  fraction > 0 && fraction < 0.01 ? "<1%" : `${Math.round(fraction * 100)}%`;

/** The local time of day: `14:03:27`. */
export const clock: Format = (atMs) => new Date(atMs).toTimeString().slice(0, 8);
export const preciseClock: Format = (atMs) =>
  `${clock(atMs)}.${String(new Date(atMs).getMilliseconds()).padStart(3, "0")}`;

export function orDash(value: number | null | undefined, format: Format): string {
  return value === null || value === undefined ? "–" : format(value);
}

/** Lists the first `limit` items and counts the others. */
export function shortList(items: readonly string[], limit: number): string {
  const shown = items.slice(0, limit).join(", ");
  return items.length > limit ? `${shown} and ${grouped(items.length - limit)} more` : shown;
}

export function rangeList(ranges: readonly Range[], limit: number): string {
  return shortList(
    ranges.map(({ start, end }) => (start === end ? `${start}` : `${start}–${end}`)),
    limit,
  );
}

/** Restores the line breaks and tabs of an escaped value, unless the value is binary or would be invisible. */
export function multiline(escaped: string): string {
  const text = escaped.replaceAll(/(?:\\x0d)?\\x0a/g, "\n").replaceAll("\\x09", "\t");
  const isBinary = /\\x(?:0[0-8]|f[5-9a-f])/.test(text); // bytes that do not occur in UTF-8 text
  return isBinary || text.trim() === "" ? escaped : text;
}
