// test/timings.json has the duration of each test file. It only orders the files: workers start the slowest first.
import { copyFileSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../servers.ts";

const TIMINGS = join(ROOT, "test/timings.json");

function readTimings(path: string): [file: string, ms: number][] {
  return Object.entries((JSON.parse(readFileSync(path, "utf8")) as { files: Record<string, number> }).files);
}

/** Returns the path of a copy in `dir`. Groups run concurrently, so `bun test` must not update the original. */
export function copyTimings(dir: string, group: string): string {
  const copy = join(dir, `${group}.json`);
  copyFileSync(TIMINGS, copy);
  return copy;
}

/** Merges a group's new durations into test/timings.json, and drops files that no longer exist. */
export function saveTimings(copy: string, group: string): void {
  const updated = readTimings(copy).filter(([file]) => file.startsWith(`test/${group}/`));
  const files = [...new Map([...readTimings(TIMINGS), ...updated])]
    .filter(([file]) => existsSync(join(ROOT, file)))
    .toSorted(([, a], [, b]) => b - a);
  writeFileSync(
    TIMINGS,
    `${JSON.stringify({ version: 1, files: Object.fromEntries(files) }, undefined, 2)}\n`,
  );
}
