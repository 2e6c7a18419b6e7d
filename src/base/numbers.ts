// Adds up counts, and formats counts, sizes and durations for operators. The dashboard's page imports this file.

/** Created on first use, because the first `Intl` object of a process takes tens of milliseconds. */
let wholeNumbers: Intl.NumberFormat | undefined;

/** Formats a number with thousands separators: `273,107`. */
export function grouped(value: number): string {
  wholeNumbers ??= new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });
  return wholeNumbers.format(value);
}

/** Formats a count with its noun: `273,107 keys`, `1 key`. */
export function count(value: number, noun: string): string {
  return `${grouped(value)} ${noun}${value === 1 ? "" : "s"}`;
}

/** Formats a part of a total: `68,280 of 273,107 keys`. */
export function countOf(part: number, whole: number, noun: string): string {
  return `${grouped(part)} of ${count(whole, noun)}`;
}

export function sum(values: Iterable<number>): number {
  let total = 0;
  for (const value of values) total += value;
  return total;
}

/** Adds to the count of a key. An absent key starts at 0. */
export function addCount<Key>(counts: Map<Key, number>, key: Key, increase = 1): void {
  counts.set(key, (counts.get(key) ?? 0) + increase);
}

/** Such as `2 function libraries`. */
export const librariesText = (libraries: number): string =>
  `${grouped(libraries)} function ${libraries === 1 ? "library" : "libraries"}`;

export const indexCountText = (value: number): string =>
  `${grouped(value)} search ${value === 1 ? "index" : "indexes"}`;

export const percent = (fraction: number): string => `${(fraction * 100).toFixed(1)}%`;

/** Formats a size in the units of redis.conf, where `1mb` is 2²⁰ bytes. */
export function sizeText(bytes: number): string {
  const exponent = Math.min(3, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${(bytes / 1024 ** exponent).toFixed(exponent === 0 ? 0 : 1)} ${["B", "KiB", "MiB", "GiB"][exponent]}`;
}

/** Formats a duration: `12 s`, `3 min 20 s`, `2 h 5 min`. */
export function duration(seconds: number): string {
  const whole = Math.ceil(Math.max(0, seconds));
  if (whole < 60) return `${whole} s`;
  if (whole < 3600) return `${Math.floor(whole / 60)} min ${whole % 60} s`;
  return `${Math.floor(whole / 3600)} h ${Math.floor((whole % 3600) / 60)} min`;
}

let collator: Intl.Collator | undefined;

/** Compares numerically, so that 9000 sorts before 10000. */
export const byNumber = {
  compare: (a: string, b: string): number =>
    (collator ??= new Intl.Collator("en", { numeric: true })).compare(a, b),
};
