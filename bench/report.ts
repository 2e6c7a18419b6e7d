// Result types, statistics and output formatting shared by all benchmarks.
//
// Above 1, a ratio means better than the baseline. Divide a rate by the baseline's rate, but divide the
// baseline's cost (time, memory, bytes) by the measured cost.
import { cpus, totalmem, type as systemName, release } from "node:os";
import { productVersions } from "./peers/products.ts";

export interface Table {
  readonly title: string;
  /** A description of what was measured and how, printed below the table. */
  readonly note: string;
  readonly columns: readonly string[];
  readonly rows: readonly (readonly (string | number)[])[];
}

/** A benchmark's results: tables to print, and named figures for `bun bench compare`. */
export interface Findings {
  readonly tables: readonly Table[];
  readonly figures: Readonly<Record<string, number>>;
  /** Raw measurements by row. They are saved, but not printed or compared. */
  readonly samples?: Readonly<Record<string, unknown>>;
}

export interface Options {
  /** True for a smoke test with a small fraction of the work. Its figures are not meaningful. */
  readonly isQuick: boolean;
  readonly rounds: number;
  /** The number of small keys in `peers`, `memory`, `wire`, `copy` and `search`. Other data sets are proportional. */
  readonly keys: number;
  /**
   * The `--only` filter. A benchmark whose table rows are measured independently runs only the rows whose
   * name contains this text. An empty string selects all rows.
   */
  readonly only: string;
}

/** Returns the rows that `--only` selects. */
export function selectRows<Row extends { readonly name: string }>(
  rows: readonly Row[],
  { only }: Options,
): Row[] {
  return rows.filter(({ name }) => name.toLowerCase().includes(only.toLowerCase()));
}

export function mergeFindings(all: readonly Findings[]): Findings {
  return {
    tables: all.flatMap(({ tables }) => tables),
    figures: Object.fromEntries(all.flatMap(({ figures }) => Object.entries(figures))),
  };
}

/**
 * Measures each subject in turn in every round, so that background noise affects all of them equally. Returns each
 * subject's samples.
 */
export async function inTurns<Subject, Sample>(
  subjects: readonly Subject[],
  rounds: number,
  measure: (subject: Subject) => Promise<Sample>,
): Promise<Sample[][]> {
  const samples = subjects.map((): Sample[] => []);
  for (let round = 0; round < rounds; round++)
    for (const [i, subject] of subjects.entries()) samples[i]!.push(await measure(subject));
  return samples;
}

export interface Environment {
  readonly machine: string;
  readonly versions: Readonly<Record<string, string>>;
  readonly commandLine: string;
  readonly date: string;
}

export function describeEnvironment(): Environment {
  const [cpu] = cpus();
  const memoryGib = (totalmem() / 2 ** 30).toFixed(0);
  return {
    machine: `${cpus().length} x ${cpu?.model.trim() ?? "unknown"}, ${memoryGib} GiB, ${systemName()} ${release()}`,
    versions: { ...productVersions(), bun: Bun.version },
    commandLine: ["bun", "bench", ...process.argv.slice(2)].join(" "),
    date: new Date().toISOString(),
  };
}

export function printEnvironment({ machine, versions, commandLine, date }: Environment): void {
  const named = Object.entries(versions).map(([name, version]) => `${name} ${version}`);
  console.log(`${commandLine}\n${machine}\n${named.join(", ")}, ${date}`);
  console.log("Above 1, a ratio means better than the baseline.");
}

/** Prints a table with the first column left-aligned and the other columns right-aligned. */
export function printTable({ title, note, columns, rows }: Table): void {
  const cells = [columns, ...rows.map((row) => row.map(String))];
  const widths = columns.map((_, i) => Math.max(...cells.map((row) => String(row[i] ?? "").length)));
  const line = (row: readonly string[]): string =>
    row.map((cell, i) => (i === 0 ? cell.padEnd(widths[i] ?? 0) : cell.padStart(widths[i] ?? 0))).join("  ");
  console.log(`\n${title}`);
  for (const row of cells) console.log(`  ${line(row)}`);
  console.log(`  ${note}`);
}

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = sorted.length >> 1;
  const [low, high] = [sorted[middle - 1], sorted[middle]];
  if (high === undefined) throw new Error("median of an empty list");
  return sorted.length % 2 === 1 || low === undefined ? high : (low + high) / 2;
}

/**
 * Returns the median of the ratios `values[i] / bases[i]`. Each pair was measured back to back, so background
 * noise cancels out better than in a ratio of two medians.
 */
export function pairedRatio(values: readonly number[], bases: readonly number[]): number {
  return median(values.map((value, i) => value / bases[i]!));
}

/** Formats a number for a table: 1234567 as "1,235 k", 85.2 as "85.2". */
export function compact(value: number): string {
  if (value >= 100_000) return `${Math.round(value / 1000).toLocaleString("en")} k`;
  return value >= 1000 ? Math.round(value).toLocaleString("en") : value.toPrecision(3);
}

export function ratio(value: number, base: number): string {
  return times(value / base);
}

export function times(value: number): string {
  return `${value.toFixed(2)}x`;
}
