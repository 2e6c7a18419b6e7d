// Feeds requests to the slow log, the latency monitor and MONITOR clients.
import { DATABASE_COUNT } from "../../../assembly/abi.ts";
import { flagBit } from "../../commands/flags.ts";
import { nowMs, nowUs } from "../../io/clock.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { RequestContext } from "./request-context.ts";
import { truncateArgs, type SlowlogArgs, type Slowlog } from "./slowlog.ts";
import type { Parts } from "./parts.ts";

/** With a lower slow log threshold, or with the latency monitor on, each call is timed separately. */
const PER_CALL_TIMING_BELOW_US = 1000;

/** The address and client name that the slow log shows for a script's commands. */
const SCRIPT_CALLER = ["?:0", ""] as const;

interface ObserverParts extends Parts<"config" | "latencyMonitor" | "clients" | "table" | "args" | "pushes"> {
  readonly slowlog: Slowlog;
  readonly context: RequestContext;
}

export class CommandObserver implements SlowlogArgs {
  /** True if consecutive calls must not share a measurement. */
  isTimingEachCall = false;

  constructor(private readonly parts: ObserverParts) {
    const { config, latencyMonitor, slowlog } = parts;
    config.watch("slowlog-log-slower-than", (us) => (slowlog.thresholdUs = us));
    config.watch("slowlog-max-len", (count) => (slowlog.limit = count));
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
    return this.parts.clients.monitorCount > 0;
  }

  /** Records the duration of the call whose arguments are in the argv table. */
  recordDuration(client: ClientConnection, id: number, us: number): void {
    const { latencyMonitor, slowlog, table } = this.parts;
    const flags = table.flags[id]!;
    if (latencyMonitor.thresholdMs > 0)
      latencyMonitor.record((flags & flagBit.fast) === 0 ? "command" : "fast-command", us / 1000);
    if (client.isBlockedOnKeys) {
      client.pendingSlowlogEntry = slowlog.thresholdUs < 0 ? undefined : { args: truncateArgs(this), us };
      return;
    }
    if (!slowlog.isSlow(us) || (flags & flagBit.skip_slowlog) !== 0) return;
    const [address, name] = client.isInScript ? SCRIPT_CALLER : [client.address, client.name];
    slowlog.add(this, us, nowMs(), address, name);
  }

  /** Records a blocking command once it is served. The time spent blocked does not count. */
  recordUnblocked(client: ClientConnection, extraUs: number): void {
    const { slowlog } = this.parts;
    const { args, us } = client.pendingSlowlogEntry ?? { args: [], us: 0 };
    client.pendingSlowlogEntry = undefined;
    if (args.length > 0 && slowlog.isSlow(us + extraUs))
      slowlog.addTruncated(args, us + extraUs, nowMs(), client.address, client.name);
  }

  /** Monitors see a command that calls other commands before they see those. */
  feedMonitorsBeforeRun(client: ClientConnection, id: number): void {
    if ((this.parts.table.flags[id]! & flagBit.skip_monitor) !== 0) this.#sendToMonitors(client);
  }

  /** Sends the request that has just run to all monitors, unless it is an admin command. */
  feedMonitors(client: ClientConnection, id: number, isEngine: boolean): void {
    if ((this.parts.table.flags[id]! & (flagBit.admin | flagBit.skip_monitor)) !== 0) return;
    if (isEngine) this.parts.context.begin(client); // clears the previous handler's redactions
    this.#sendToMonitors(client);
  }

  #sendToMonitors(client: ClientConnection): void {
    if (client.database >= DATABASE_COUNT) return; // a staging database of slot migration
    const us = nowUs();
    const at = `${Math.floor(us / 1e6)}.${String(Math.floor(us % 1e6)).padStart(6, "0")}`;
    const { path } = client.connection;
    const from = client.isInScript ? "lua" : path === undefined ? client.address : `unix:${path}`;
    let line = `+${at} [${client.database} ${from}]`;
    for (let i = 0; i < this.parts.args.count; i++) {
      line += ` ${this.isRedacted(i) ? '"(redacted)"' : quote(this.parts.args.latin1(i))}`;
    }
    const bytes = new TextEncoder().encode(`${line}\r\n`);
    this.parts.pushes.flushIfNeeded();
    const begin = this.parts.pushes.write(bytes);
    for (const monitor of this.parts.clients.all())
      if (monitor.isMonitor) this.parts.pushes.enqueue(monitor, "after", begin, this.parts.pushes.length);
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

const ESCAPES: Readonly<Record<string, string>> = {
  '"': '\\"',
  "\\": "\\\\",
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
  "\x07": "\\a",
  "\b": "\\b",
};

/** Quotes a string of one character per byte, and escapes everything but printable ASCII. */
function quote(text: string): string {
  const body = text.replace(/[^ !#-[\]-~]/g, (char) => {
    return ESCAPES[char] ?? `\\x${char.charCodeAt(0).toString(16).padStart(2, "0")}`;
  });
  return `"${body}"`;
}
