// Who watches requests go by: the slow log, and clients that said MONITOR. The hot path asks one flag of each.
import { DATABASE_COUNT } from "../../../assembly/abi.ts";
import { flagBit } from "../../commands/flags.ts";
import type { CommandTable } from "../../commands/table.ts";
import type { Args } from "../../engine/args.ts";
import { nowMs, nowUs } from "../../io/clock.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Clients } from "../connections/clients.ts";
import type { Config } from "../../config/config.ts";
import type { LatencyMonitor } from "../base/latency-monitor.ts";
import type { Pushes } from "../pubsub/pushes.ts";
import type { RequestContext } from "./request-context.ts";
import { truncateArgs, type SlowlogArgs, type Slowlog } from "./slowlog.ts";

/**
 * Below this a slow log threshold is about single quick calls: each is timed by itself, though that costs. So it is while
 * latency is watched.
 */
const PER_CALL_TIMING_BELOW_US = 1000;

/** Who a script is to the slow log. */
const SCRIPT_CALLER = ["?:0", ""] as const;

export interface ObserverParts {
  readonly slowlog: Slowlog;
  readonly config: Config;
  readonly latencyMonitor: LatencyMonitor;
  readonly clients: Clients;
  readonly table: CommandTable;
  readonly args: Args;
  readonly context: RequestContext;
  readonly pushes: Pushes;
}

export class CommandObserver implements SlowlogArgs {
  /** Whether calls in a row that would be timed together must be timed one by one. */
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

  /** A call took so many microseconds; its arguments still lie in the argv table. */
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

  /** A client has got what it waited for, which took so many microseconds more; of the time it waited nothing counts. */
  recordUnblocked(client: ClientConnection, extraUs: number): void {
    const { slowlog } = this.parts;
    const { args, us } = client.pendingSlowlogEntry ?? { args: [], us: 0 };
    client.pendingSlowlogEntry = undefined;
    if (args.length > 0 && slowlog.isSlow(us + extraUs))
      slowlog.addTruncated(args, us + extraUs, nowMs(), client.address, client.name);
  }

  /** A request is about to run: one that calls others is shown to monitors before them. */
  feedMonitorsBeforeRun(client: ClientConnection, id: number): void {
    if ((this.parts.table.flags[id]! & flagBit.skip_monitor) !== 0) this.#sendToMonitors(client);
  }

  /** Shows the request that has just run to every monitor. Administration is not shown. */
  feedMonitors(client: ClientConnection, id: number, isEngine: boolean): void {
    if ((this.parts.table.flags[id]! & (flagBit.admin | flagBit.skip_monitor)) !== 0) return;
    if (isEngine) this.parts.context.begin(client); // forgets what an earlier handler kept secret
    this.#sendToMonitors(client);
  }

  #sendToMonitors(client: ClientConnection): void {
    if (client.database >= DATABASE_COUNT) return; // of slots on their way here, or that have left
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

/** Text of one character per byte, quoted, so that only printable ASCII is left. */
function quote(text: string): string {
  const body = text.replace(/[^ !#-[\]-~]/g, (char) => {
    return ESCAPES[char] ?? `\\x${char.charCodeAt(0).toString(16).padStart(2, "0")}`;
  });
  return `"${body}"`;
}
