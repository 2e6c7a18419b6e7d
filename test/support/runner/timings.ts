// test/timings.json has the duration of each test file, by which the runner orders the files and sizes the batches.
// Each run writes an updated copy to build/timings.json.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { ROOT } from "../servers.ts";
import type { FileTime } from "./cpu-times.ts";

/** The assumed duration of a new file. */
const UNKNOWN_MS = 5000;

/** The format is that of `bun test --timings`. */
const stored = JSON.parse(readFileSync(`${ROOT}test/timings.json`, "utf8")) as {
  files: Record<string, number>;
};

export const durationMsOf = (file: string): number => stored.files[file] ?? UNKNOWN_MS;

/** Keeps the stored durations of the files that did not run, and drops the files that no longer exist. */
export function writeTimings(times: readonly FileTime[]): void {
  const measured = times.map(({ file, elapsedMs }) => [file, elapsedMs] as const);
  const files = [...new Map([...Object.entries(stored.files), ...measured])]
    .filter(([file]) => existsSync(ROOT + file))
    .toSorted(([, a], [, b]) => b - a);
  const updated = { ...stored, files: Object.fromEntries(files) };
  writeFileSync(`${ROOT}build/timings.json`, `${JSON.stringify(updated, undefined, 2)}\n`);
}
