// Comparators for replies that contain timestamps or idle times, which depend on each server's clock.
import { plain, type Plain, type Reply, type Value } from "../../support/resp.ts";
import { sameBytes } from "./compare.ts";
import type { Compare } from "./step.ts";

/** Returns true if `value` looks like a Unix time in milliseconds (between the years 2014 and 2065). */
const isTimestamp = (value: number): boolean => value > 1.4e12 && value < 3e12;

/** Returns the reply with a placeholder for each timestamp and for the value of each named field. */
export function maskTimestamps(value: Value, ...fields: readonly string[]): Plain {
  const mask = (at: Plain, before: Plain | undefined): Plain => {
    if (typeof before === "string" && fields.includes(before)) return "<timestamp>";
    if (typeof at === "number" && isTimestamp(at)) return "<timestamp>";
    return Array.isArray(at) ? at.map((item, i) => mask(item, at[i - 1])) : at;
  };
  return mask(plain(value), undefined);
}

const compareBy =
  (normalize: (reply: Reply) => Plain): Compare =>
  (theirs, ours) => {
    if (theirs.value.kind === "error") return sameBytes(theirs, ours);
    const [a, b] = [normalize(theirs), normalize(ours)].map((each) => JSON.stringify(each));
    return a === b ? undefined : `the replies differ apart from timestamps\n    theirs ${a}\n    ours   ${b}`;
  };

/** Returns a comparator that ignores timestamps and the values of the named fields. */
export const exceptTimestamps = (...fields: readonly string[]): Compare =>
  compareBy(({ value }) => maskTimestamps(value, ...fields));

/** Compares extended XPENDING replies, ignoring the idle time (the third of each entry's four fields). */
export const exceptIdle: Compare = compareBy(({ value }) => {
  const all = plain(value);
  if (!Array.isArray(all)) return all;
  return all.map((item) => (Array.isArray(item) && item.length === 4 ? item.toSpliced(2, 1) : item));
});
