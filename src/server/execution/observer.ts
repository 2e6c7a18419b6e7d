// Feeds requests to the command logs, the latency monitor and MONITOR clients.
import { DATABASE_COUNT } from "../../../assembly/abi.ts";
import { byteText } from "../../base/byte-text.ts";
import { quote } from "../../base/words.ts";
import { flagBit } from "../../commands/flags.ts";
import { MAX_TEXT_BYTES } from "../../commands/long-arguments.ts";
import type { Args } from "../../engine/args.ts";
import { nowMs, nowUs } from "../../io/clock.ts";
import type { ClientConnection } from "../connections/client.ts";
import { type CommandLog, type CommandLogs, type LoggedArgs, truncateArgs } from "./command-log.ts";
import type { HotKeyRecorder } from "./hot-keys/recorder.ts";
import type { Parts } from "./parts.ts";
import type { RequestContext } from "./request-context.ts";

/** With a lower slow log threshold, or with the latency monitor on, each call is timed separately. */
const PER_CALL_TIMING_BELOW_US = 1000;

/** An argument is quoted in pieces, because one replacement with tens of millions of matches aborts V8. */
const QUOTED_PIECE_BYTES = 65_536;

const LOG_DIRECTIVES = [
  ["slow", "slowlog-log-slower-than", "slowlog-max-len"],
  ["large-request", "commandlog-request-larger-than", "commandlog-large-request-max-len"],
  ["large-reply", "commandlog-reply-larger-than", "commandlog-large-reply-max-len"],
] as const;

interface ObserverParts extends Parts<"config" | "latencyMonitor" | "clients" | "table" | "args" | "pushes"> {
  readonly commandLogs: CommandLogs;
  readonly context: RequestContext;
}

export class CommandObserver implements LoggedArgs {
  /** True if consecutive calls must not share a measurement. */
  isTimingEachCall = false;
  /** A request and its reply that are together smaller than this need no call of `recordSizes`. */
  largeBytes = 0;
  /** Set while HOTKEYS is tracking. */
  hotKeys: HotKeyRecorder | undefined = undefined;

  constructor(private readonly parts: ObserverParts) {
    const { config, latencyMonitor, commandLogs } = parts;
    for (const [type, threshold, maxLength] of LOG_DIRECTIVES) {
      config.watch(maxLength, (count) => (commandLogs[type].limit = count));
      config.watch(threshold, (value) => {
        commandLogs[type].threshold = value < 0 ? Infinity : value;
        this.largeBytes = Math.min(
          commandLogs["large-request"].threshold,
          commandLogs["large-reply"].threshold,
        );
      });
    }
    config.watch("latency-monitor-threshold", (ms) => (latencyMonitor.thresholdMs = ms));
    const updateTiming = (): void => {
      const slowUs = config.number("slowlog-log-slower-than");
      this.isTimingEachCall =
        (slowUs >= 0 && slowUs < PER_CALL_TIMING_BELOW_US) || config.number("latency-monitor-threshold") > 0;
    };
    config.watch("slowlog-log-slower-than", updateTiming);
    config.watch("latency-monitor-threshold", updateTiming);
  }

  get hasMonitors(): boolean {
    return this.parts.clients.monitors.size > 0;
  }

  /** Records the duration of the call whose arguments are in the argv table. */
  recordDuration(client: ClientConnection, id: number, us: number): void {
    const { latencyMonitor, commandLogs, table } = this.parts;
    const flags = table.flags[id]!;
    if (latencyMonitor.thresholdMs > 0)
      latencyMonitor.record((flags & flagBit.fast) === 0 ? "command" : "fast-command", us / 1000);
    if (client.isBlockedOnKeys) client.pendingLogUs = us;
    else if ((flags & flagBit.skip_slowlog) === 0) this.#record(commandLogs.slow, us, client, this, id);
  }

  /** Records the sizes of the call whose arguments are in the argv table. */
  recordSizes(client: ClientConnection, requestBytes: number, replyBytes: number): void {
    const { commandLogs } = this.parts;
    if (client.isMaster) return;
    this.#record(commandLogs["large-request"], requestBytes, client);
    if (!client.isWaiting) this.#record(commandLogs["large-reply"], replyBytes, client);
  }

  /** Records a blocking command once it is served or has timed out. The time spent blocked does not count. */
  recordUnblocked(client: ClientConnection, request: Args, extraUs: number, replyBytes: number): void {
    const { commandLogs } = this.parts;
    const us = client.pendingLogUs;
    if (us === undefined) return;
    client.pendingLogUs = undefined;
    const args = { count: request.count, view: (i: number) => request.view(i), isRedacted: () => false };
    this.#record(commandLogs.slow, us + extraUs, client, args);
    this.#record(commandLogs["large-reply"], replyBytes, client, args);
  }

  /** @param args default: the arguments in the argv table */
  #record(
    log: CommandLog,
    value: number,
    client: ClientConnection,
    args: LoggedArgs = this,
    id = client.lastCommand,
  ): void {
    if (value < log.threshold) return;
    const [address, clientName] = client.isInScript ? ["", ""] : [client.address, client.name];
    const atSeconds = Math.floor(nowMs() / 1000);
    log.add(
      {
        atSeconds,
        value: Math.floor(value),
        args: this.#truncatedArgs(args),
        address,
        clientName,
      },
      id,
    );
  }

  #truncatedArgs(args: LoggedArgs): readonly Uint8Array[] {
    const { config } = this.parts;
    return truncateArgs(
      args,
      config.number("slowlog-entry-max-argc"),
      config.number("slowlog-entry-max-string-len"),
    );
  }

  /** Monitors see a command that calls other commands before they see those. */
  feedMonitorsBeforeRun(client: ClientConnection, id: number): void {
    if ((this.parts.table.flags[id]! & flagBit.skip_monitor) !== 0) this.#sendToMonitors(client);
  }

  /** Sends the request that has just run to all monitors, unless it is an admin command. */
  feedMonitors(client: ClientConnection, id: number): void {
    if ((this.parts.table.flags[id]! & (flagBit.admin | flagBit.skip_monitor)) !== 0) return;
    this.#sendToMonitors(client);
  }

  #sendToMonitors(client: ClientConnection): void {
    if (client.database >= DATABASE_COUNT) return; // a staging database of slot migration
    const us = nowUs();
    const at = `${Math.floor(us / 1e6)}.${String(Math.floor(us % 1e6)).padStart(6, "0")}`;
    const { path } = client.connection;
    const from = client.isInScript ? "lua" : path === undefined ? client.address : `unix:${path}`;
    let line = `+${at} [${client.database} ${from}]`;
    for (let i = 0; i < this.count && line.length < MAX_TEXT_BYTES; i++)
      line += ` ${this.isRedacted(i) ? '"(redacted)"' : quoteWithin(this.view(i), MAX_TEXT_BYTES - line.length)}`;
    if (line.length >= MAX_TEXT_BYTES) line += " (truncated)";
    const bytes = new TextEncoder().encode(`${line}\r\n`);
    this.parts.pushes.flushIfNeeded();
    const begin = this.parts.pushes.write(bytes);
    for (const monitor of this.parts.clients.monitors) {
      this.parts.clients.requireAcksFor(monitor);
      this.parts.pushes.enqueue(monitor, "after", begin, this.parts.pushes.length);
    }
  }

  get count(): number {
    return this.parts.args.count;
  }

  view(index: number): Uint8Array {
    return this.parts.args.view(index);
  }

  isRedacted(index: number): boolean {
    return this.parts.context.isRedacted(index);
  }
}

/** Like `quote`, but omits the rest once the result has about `maxLength` characters. */
function quoteWithin(bytes: Uint8Array, maxLength: number): string {
  let text = "";
  for (let at = 0; at < bytes.length && text.length < maxLength; at += QUOTED_PIECE_BYTES)
    text += quote(byteText(bytes, at, Math.min(at + QUOTED_PIECE_BYTES, bytes.length))).slice(1, -1);
  return `"${text}"`;
}
