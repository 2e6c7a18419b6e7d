// Compares runs that `--json` saved, for `bun bench compare BEFORE AFTER` and `--compare BEFORE`.
import { readFileSync } from "node:fs";
import { compact, ratio, type Findings, type Environment, type Table } from "./report.ts";

export interface Saved extends Environment {
  readonly results: Readonly<Record<string, Findings>>;
}

const isRecord = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null;

function isSaved(value: unknown): value is Saved {
  if (!isRecord(value) || !isRecord(value["results"])) return false;
  return Object.values(value["results"]).every(
    (findings) => isRecord(findings) && isRecord(findings["figures"]),
  );
}

/** Reads a result file. Throws an Error that names the file if it cannot be read or parsed. */
export function readSaved(file: string): Saved {
  try {
    const parsed: unknown = JSON.parse(readFileSync(file, "utf8"));
    if (!isSaved(parsed)) throw new Error("not a result file of bun bench --json");
    return parsed;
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
      // JSON stores a figure that is not finite as null.
      return typeof now !== "number" || typeof value !== "number"
        ? []
        : [[figure, compact(value), compact(now), value === 0 ? "" : ratio(now, value)]];
    });
    if (rows.length === 0) return [];
    const note = `${before.date} (${before.commandLine}) and ${after.date} (${after.commandLine})`;
    return [{ title: name, note, columns: ["", "before", "after", "after / before"], rows }];
  });
}
