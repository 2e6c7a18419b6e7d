// Adds up counts, and formats them for command-line output.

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
