// `bun bench compare BEFORE AFTER`: compares two result files written by `--json`.
import { readFileSync } from "node:fs";
import { compact, ratio, type Findings, type Environment, type Table } from "./report.ts";

export interface Saved extends Environment {
  readonly results: Readonly<Record<string, Findings>>;
}

/** Reads a result file. Throws an Error that names the file if it cannot be read or parsed. */
export function readSaved(file: string): Saved {
  try {
    return JSON.parse(readFileSync(file, "utf8")) as Saved;
  } catch (error) {
    throw new Error(`cannot read ${file}: ${error instanceof Error ? error.message : String(error)}`, {
      cause: error,
    });
  }
}

/**
 * Returns one table for each benchmark that appears in both runs. Each table lists the figures that both runs
 * contain.
 */
export function compareRuns(before: Saved, after: Saved): Table[] {
  return Object.entries(before.results).flatMap(([name, { figures }]) => {
    const later = after.results[name]?.figures;
    if (later === undefined) return [];
    const rows = Object.entries(figures).flatMap(([figure, value]) => {
      const now = later[figure];
      return now === undefined
        ? []
        : [[figure, compact(value), compact(now), value === 0 ? "" : ratio(now, value)]];
    });
    const note = `${before.date} (${before.commandLine}) and ${after.date} (${after.commandLine})`;
    return [{ title: name, note, columns: ["", "before", "after", "after / before"], rows }];
  });
}
