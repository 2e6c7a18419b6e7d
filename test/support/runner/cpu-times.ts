// The CPU time of each test file, as cpu-meter.ts has logged it. The cores limit a run, so only less of it shortens one.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { relative } from "node:path";
import { ROOT } from "../servers.ts";

export type CpuTime = readonly [file: string, seconds: number];

const REPORT = "build/cpu-times.tsv";
const PRINTED_FILES = 10;

export function readCpuTimes(log: string): CpuTime[] {
  const lines = existsSync(log) ? readFileSync(log, "utf8").trimEnd().split("\n") : [];
  return lines
    .map((line) => line.split("\t"))
    .map(([ms, file]) => [relative(ROOT, file!), Number(ms) / 1000]);
}

/** Prints the most expensive files, and writes all to the report. */
export function reportCpuTimes(times: readonly CpuTime[]): void {
  const lines = times
    .toSorted(([, a], [, b]) => b - a)
    .map(([file, seconds]) => `${seconds.toFixed(1)}\t${file}`);
  writeFileSync(ROOT + REPORT, `${lines.join("\n")}\n`);
  const total = times.reduce((sum, [, seconds]) => sum + seconds, 0);
  console.log(
    `\nThe tests took ${total.toFixed(0)} s of CPU time. ${REPORT} lists every file, and begins with:`,
  );
  console.log(lines.slice(0, PRINTED_FILES).join("\n"));
}
