// A node's log, in Redis's format, logfmt or JSON. Lines go to standard output or are appended to `logfile`.
import { devNull } from "node:os";
import { printableLine } from "../../base/printable.ts";
import type { LogLevel } from "../../cluster/events.ts";
import { append } from "../disk.ts";
import { print, processId } from "../process.ts";
import { reasonOf } from "../reason.ts";

const LEVELS = ["debug", "verbose", "notice", "warning", "nothing"] as const;
const MARKS: Readonly<Record<LogLevel, string>> = { debug: ".", verbose: "-", notice: "*", warning: "#" };
const ROLES = { M: "master", S: "replica", X: "sentinel", H: "host" } as const;
const MONTHS = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

export type LogFormat = "legacy" | "logfmt" | "json";

export class Log {
  format: LogFormat = "legacy";
  timestampFormat: "legacy" | "iso8601" | "milliseconds" = "legacy";
  /** The lowest level that is logged. */
  level: LogLevel | "nothing" = "notice";
  role: keyof typeof ROLES = "M";
  /** Receives the lines that cannot be written to the file. */
  fallback: (line: string) => void = print;

  /** @param file absolute path; undefined for standard output */
  constructor(
    private readonly file: string | undefined,
    private readonly nowMs: () => number,
  ) {}

  /** Returns the reason why the file is not writable, or undefined if it is. */
  checkWritable(): string | undefined {
    try {
      if (this.file !== undefined && this.file !== devNull) append(this.file, "");
      return undefined;
    } catch (error) {
      return reasonOf(error);
    }
  }

  notice(text: string): void {
    this.write("notice", text);
  }

  warn(text: string): void {
    this.write("warning", text);
  }

  /** @param text Unicode text: pass bytes from a client or a peer through `toUnicode` first */
  write(level: LogLevel, text: string): void {
    if (LEVELS.indexOf(level) < LEVELS.indexOf(this.level)) return;
    if (this.file === devNull) return; // a sandbox may forbid even this file
    const line = this.formatLine(level, text);
    if (this.file === undefined) return print(line);
    try {
      append(this.file, line);
    } catch {
      this.fallback(line); // a full disk must not hide the message that explains the next failure
    }
  }

  /** Returns the line that `write` would output, with its line feed. */
  formatLine(level: LogLevel, text: string): string {
    return `${this.#lineOf(level, printableLine(text))}\n`;
  }

  #timestamp(): string {
    const now = this.nowMs();
    if (this.timestampFormat === "milliseconds") return String(Math.floor(now));
    if (this.timestampFormat === "iso8601") return isoTimeOf(now);
    return this.format === "legacy" ? timeOf(now) : new Date(now).toISOString();
  }

  #lineOf(level: LogLevel, message: string): string {
    const { format, role } = this;
    const timestamp = this.#timestamp();
    if (format === "legacy") return `${processId}:${role} ${timestamp} ${MARKS[level]} ${message}`;
    const fields = {
      pid: processId,
      role: ROLES[role],
      timestamp,
      level,
      message,
    };
    if (format === "json") return JSON.stringify(fields);
    return Object.entries(fields)
      .map(([name, value]) => `${name}=${/^\w+$/.test(String(value)) ? value : JSON.stringify(value)}`)
      .join(" ");
  }
}

/** The UTC offset is slow to query, and changes only at a quarter of an hour. */
const OFFSET_CACHE_MS = 900_000;
let offsetCachedAtMs = -Infinity;
let utcOffsetMs = 0;

function utcOffsetAt(ms: number): number {
  const since = ms - (ms % OFFSET_CACHE_MS);
  if (since !== offsetCachedAtMs) {
    offsetCachedAtMs = since;
    utcOffsetMs = new Date(ms).getTimezoneOffset() * -60_000;
  }
  return utcOffsetMs;
}

const localTimeOf = (ms: number): string => new Date(ms + utcOffsetAt(ms)).toISOString().slice(0, -1);

/** Formats local time, for example `22 Nov 2026 13:07:14.123`. */
function timeOf(ms: number): string {
  const [year, month, day, time] = localTimeOf(ms).split(/[-T]/);
  return `${day} ${MONTHS[Number(month) - 1]} ${year} ${time}`;
}

/** Formats local time, for example `2026-11-22T13:07:14.123+01:00`. */
function isoTimeOf(ms: number): string {
  const offsetMs = utcOffsetAt(ms);
  const hoursAndMinutes = new Date(Math.abs(offsetMs)).toISOString().slice(11, 16);
  return `${localTimeOf(ms)}${offsetMs < 0 ? "-" : "+"}${hoursAndMinutes}`;
}
