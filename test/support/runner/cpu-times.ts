// The CPU time of each test file, as cpu-meter.ts has logged it. The cores limit a run, so only less of it shortens one.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { relative } from "node:path";
import { ROOT } from "../servers.ts";

export interface FileTime {
  readonly file: string;
  /** Includes the child processes. */
  readonly cpuSeconds: number;
  readonly elapsedMs: number;
}

const REPORT = "build/cpu-times.tsv";
const PRINTED_FILES = 10;

export function readCpuTimes(log: string): FileTime[] {
  const lines = existsSync(log) ? readFileSync(log, "utf8").trimEnd().split("\n") : [];
  return lines
    .map((line) => line.split("\t"))
    .map(([cpuMs, elapsedMs, file]) => ({
      file: relative(ROOT, file!),
      cpuSeconds: Number(cpuMs) / 1000,
      elapsedMs: Number(elapsedMs),
    }));
}

/** Prints the most expensive files, and writes all to the report. */
export function reportCpuTimes(times: readonly FileTime[]): void {
  const lines = times
    .toSorted((a, b) => b.cpuSeconds - a.cpuSeconds)
    .map(({ file, cpuSeconds }) => `${cpuSeconds.toFixed(1)}\t${file}`);
  writeFileSync(ROOT + REPORT, `${lines.join("\n")}\n`);
  const total = times.reduce((sum, { cpuSeconds }) => sum + cpuSeconds, 0);
  console.log(
    `\nThe tests took ${total.toFixed(0)} s of CPU time. ${REPORT} lists every file, and begins with:`,
  );
  console.log(lines.slice(0, PRINTED_FILES).join("\n"));
}
