// Aligns rows of text as a table, for all command-line output.

/**
 * Returns one indented line per row.
 * @param textColumns number of leading columns that are left-aligned; the others are right-aligned
 * @param maxWidth a longer cell does not widen its column
 */
export function columns(
  rows: readonly (readonly string[])[],
  textColumns = Infinity,
  maxWidth = Infinity,
): string[] {
  const widths =
    rows[0]?.map((_, i) => Math.min(maxWidth, Math.max(...rows.map((row) => row[i]!.length)))) ?? [];
  const align = (cell: string, i: number): string =>
    i >= textColumns ? cell.padStart(widths[i]!) : i < widths.length - 1 ? cell.padEnd(widths[i]!) : cell;
  return rows.map((row) => `  ${row.map(align).join("  ")}`);
}
