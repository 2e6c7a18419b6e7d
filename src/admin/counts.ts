// Formats counts for command-line output.

/** Formats a number with thousands separators: `273,107`. */
export const { format: grouped } = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });

/** Formats a count with its noun: `273,107 keys`, `1 key`. */
export function count(value: number, noun: string): string {
  return `${grouped(value)} ${noun}${value === 1 ? "" : "s"}`;
}

/** Formats a part of a total: `68,280 of 273,107 keys`. */
export function countOf(part: number, whole: number, noun: string): string {
  return `${grouped(part)} of ${count(whole, noun)}`;
}
