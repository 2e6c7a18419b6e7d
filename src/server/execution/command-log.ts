// A log of the latest requests whose duration or size reached a threshold. SLOWLOG and COMMANDLOG read it.
import { joinBytes } from "../../base/copies.ts";
import type { CommandLogEntries, CommandLogEntry, CommandLogType } from "../../commands/administration.ts";

type Totals = Readonly<Record<"count" | "sum" | "max", number>>;

const NO_TOTALS: Totals = { count: 0, sum: 0, max: 0 };

const including = (value: number, { count, sum, max } = NO_TOTALS): Totals => ({
  count: count + 1,
  sum: sum + value,
  max: Math.max(max, value),
});

export class CommandLog implements CommandLogEntries {
  /** The smallest value that is logged. Infinity disables the log. */
  threshold = Infinity;
  /** Of the values that reached the threshold since CONFIG RESETSTAT. */
  totals = NO_TOTALS;
  /** The same, by command id. */
  readonly totalsByCommand = new Map<number, Totals>();
  #limit = 128;
  /** Newest first. */
  #entries: CommandLogEntry[] = [];
  #nextId = 0;

  get length(): number {
    return this.#entries.length;
  }

  set limit(count: number) {
    this.#limit = count;
    this.#entries.length = Math.min(this.#entries.length, count);
  }

  add(entry: Omit<CommandLogEntry, "id">, commandId: number): void {
    this.totals = including(entry.value, this.totals);
    this.totalsByCommand.set(commandId, including(entry.value, this.totalsByCommand.get(commandId)));
    if (this.#limit === 0) return;
    this.#entries.unshift({ id: this.#nextId++, ...entry });
    if (this.#entries.length > this.#limit) this.#entries.length = this.#limit;
  }

  newest(count: number): readonly CommandLogEntry[] {
    return this.#entries.slice(0, count);
  }

  resetTotals(): void {
    this.totals = NO_TOTALS;
    this.totalsByCommand.clear();
  }

  reset(): void {
    this.#entries = [];
  }
}

export type CommandLogs = Readonly<Record<CommandLogType, CommandLog>>;

export function createCommandLogs(): CommandLogs {
  return { slow: new CommandLog(), "large-request": new CommandLog(), "large-reply": new CommandLog() };
}

export interface LoggedArgs {
  readonly count: number;
  /** Must not copy: an argument may have hundreds of megabytes, and little of it is kept. */
  view(index: number): Uint8Array;
  isRedacted(index: number): boolean;
}

const encoder = new TextEncoder();
const REDACTED = encoder.encode("(redacted)");

/** @param maxCount includes the final note on the number of omitted arguments */
export function truncateArgs(args: LoggedArgs, maxCount: number, maxBytes: number): readonly Uint8Array[] {
  const shown = args.count > maxCount ? maxCount - 1 : args.count;
  const kept = Array.from({ length: shown }, (_, i) =>
    args.isRedacted(i) ? REDACTED : truncateArgument(args.view(i), maxBytes),
  );
  if (shown < args.count) kept.push(encoder.encode(`... (${args.count - shown} more arguments)`));
  return kept;
}

function truncateArgument(bytes: Uint8Array, maxBytes: number): Uint8Array {
  if (bytes.length <= maxBytes) return bytes.slice();
  return joinBytes([
    bytes.subarray(0, maxBytes),
    encoder.encode(`... (${bytes.length - maxBytes} more bytes)`),
  ]);
}
