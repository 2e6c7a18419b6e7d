// Reads the flags that end the replay of an AOF early.
import type { StopPoint } from "../../copy/source/stored/aof/cut.ts";
import { type Flags, usageError } from "../command-line/flags.ts";

const ISO_TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|UTC|[+-]\d\d:?\d\d)?$/;

/** Throws an OperatorError if a flag is invalid. */
export function readStopPoint(flags: Flags, command: "restore" | "verify"): StopPoint | undefined {
  const [time, flushes = "1"] = [flags.text("until"), flags.text("flushes")];
  if (flags.has("before-flush")) {
    if (time !== undefined) throw usageError(command, "--before-flush and --until exclude each other");
    if (flags.has("flush-id")) return { flushIds: readFlushIds(flags, command) };
    if (/^[1-9]\d{0,8}$/.test(flushes)) return { flushes: Number(flushes) };
    throw usageError(command, `--flushes needs a positive number, not ${flushes}`);
  }
  for (const name of ["flushes", "flush-id"] as const)
    if (flags.has(name)) throw usageError(command, `--${name} needs --before-flush`);
  if (time === undefined) return undefined;
  const untilSecond = parseSecond(time);
  if (!Number.isNaN(untilSecond)) return { untilSecond };
  throw usageError(
    command,
    `--until needs a time such as 2026-05-04T13:30:00Z, or Unix seconds, not ${time}`,
  );
}

function readFlushIds(flags: Flags, command: "restore" | "verify"): string[] {
  if (flags.has("flushes")) throw usageError(command, "--flushes and --flush-id exclude each other");
  const ids = flags.all("flush-id").flatMap((list) => list.split(","));
  if (ids.every((id) => /^\d+\.\d+$/.test(id))) return ids;
  throw usageError(command, "--flush-id needs IDs such as 2.1, which restore --before-flush --dry-run lists");
}

/** Returns Unix seconds, or NaN. A time without a zone is local. */
function parseSecond(text: string): number {
  if (/^\d{1,11}$/.test(text)) return Number(text);
  const [, day = "", time, zone = ""] = ISO_TIME.exec(text) ?? [];
  // `Date` would take February 30 for a day in March.
  const isDay = new Date(day).getUTCDate() === Number(day.slice(8));
  return isDay ? Math.floor(Date.parse(`${day}T${time}${zone.replace("UTC", "Z")}`) / 1000) : NaN;
}
