// Draws the ASCII bar chart for LATENCY GRAPH. Each value is one column, with its label written vertically
// below it.
//
//   _o#     top of a bar: low, middle or high within its row
//   |       rest of the bar

export interface Column {
  readonly value: number;
  readonly label: string;
}

const ROWS = 4;
const TIPS = "_o#";

/**
 * Returns the chart as newline-terminated lines of at most `width` columns. Further columns wrap into another
 * chart below.
 */
export function sparkline(columns: readonly Column[], width: number): string {
  const values = columns.map(({ value }) => value);
  const min = Math.min(...values);
  const range = Math.max(...values) - min || 1;
  const steps = ROWS * TIPS.length;
  const heights = values.map((value) => Math.min(steps - 1, Math.trunc(((value - min) * steps) / range)));
  const parts: string[] = [];
  for (let at = 0; at < columns.length; at += width) {
    parts.push(draw(heights.slice(at, at + width), columns.slice(at, at + width)));
  }
  return parts.join("\n");
}

function draw(heights: readonly number[], columns: readonly Column[]): string {
  const lines: string[] = [];
  for (let row = ROWS - 1; row >= 0; row--) {
    lines.push(heights.map((height) => tipAt(height - row * TIPS.length)).join(""));
  }
  lines.push(" ".repeat(columns.length));
  const longest = Math.max(...columns.map(({ label }) => label.length));
  for (let i = 0; i < longest; i++) lines.push(columns.map(({ label }) => label[i] ?? " ").join(""));
  return lines.map((line) => `${line}\n`).join("");
}

function tipAt(step: number): string {
  return step < 0 ? " " : (TIPS[step] ?? "|");
}
