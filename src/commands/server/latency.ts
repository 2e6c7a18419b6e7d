// Handlers for the LATENCY subcommands. HISTOGRAM reports the per-command latency histograms. The other
// subcommands report latency monitor events, which are delays that reached `latency-monitor-threshold`.
import type { Args } from "../../engine/args.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { LatencyEvent, LatencySeries } from "../administration.ts";
import type { Context } from "../context.ts";
import { writeHelp } from "../help.ts";
import type { Row } from "../table.ts";
import { sparkline } from "./sparkline.ts";

const GRAPH_COLUMNS = 80;
/** Time units for graph labels, largest first, with their length in seconds. */
const UNITS = [
  ["d", 86_400],
  ["h", 3600],
  ["m", 60],
] as const;

const NO_SPIKES_TEXT = {
  watched:
    "The latency monitor is disabled. Enable it with CONFIG SET latency-monitor-threshold <milliseconds>.\n",
  seen: "No latency spike has reached latency-monitor-threshold.\n",
} as const;

const ADVICE: Readonly<Record<LatencyEvent, string>> = {
  command: "Use SLOWLOG GET to find the slow commands. They usually process many keys or one large value.",
  "fast-command":
    "These commands are normally fast, so the machine was probably overloaded. Run fewer processes on it, or add CPU cores.",
  "expire-cycle":
    "Many keys expire at about the same time. Spread their expiry times, or lower active-expire-effort.",
  "eviction-cycle":
    "Writes are waiting for eviction. Raise maxmemory, or lower maxmemory-eviction-tenacity, which lets memory usage exceed the limit.",
  "aof-write": "Writes to the append-only file are slow. Reduce other I/O on the disk, or use a faster disk.",
  "aof-fsync-always":
    "With appendfsync always, every write waits for an fsync. Use a faster disk, or appendfsync everysec if losing the most recent writes in a crash is acceptable.",
};

export function histogram(ctx: Context, args: Args, reply: Reply): void {
  const { table, admin } = ctx.server;
  const chosen: Row[] = args.count === 2 ? [...table.rows] : [];
  for (let i = 2; i < args.count; i++) {
    const row = table.named(args.latin1(i));
    if (row === undefined) continue;
    if (row.subcommands.length > 0) chosen.push(...row.subcommands);
    else chosen.push(row);
  }
  const counted = [...new Set(chosen)].flatMap((row) => {
    const times = admin.latencyOf(row.id);
    return times === undefined ? [] : [{ name: row.fullName, ...times }];
  });
  reply.map(counted.length);
  for (const { name, calls, upTo } of counted) {
    reply.bulk(name);
    reply.map(2);
    reply.bulk("calls");
    reply.integer(calls);
    reply.bulk("histogram_usec");
    reply.map(upTo.length);
    for (const [limitUs, count] of upTo) {
      reply.integer(limitUs);
      reply.integer(count);
    }
  }
}

export function latest(ctx: Context, _args: Args, reply: Reply): void {
  const { all } = ctx.server.admin.latencyMonitor;
  reply.array(all.length);
  for (const { event, samples, worstMs } of all) {
    const { atSeconds, ms } = samples.at(-1)!;
    reply.array(4);
    reply.bulk(event);
    reply.integer(atSeconds);
    reply.integer(ms);
    reply.integer(worstMs);
  }
}

export function history(ctx: Context, args: Args, reply: Reply): void {
  const samples = ctx.server.admin.latencyMonitor.of(args.latin1(2))?.samples ?? [];
  reply.array(samples.length);
  for (const { atSeconds, ms } of samples) {
    reply.array(2);
    reply.integer(atSeconds);
    reply.integer(ms);
  }
}

export function reset(ctx: Context, args: Args, reply: Reply): void {
  const { latencyMonitor } = ctx.server.admin;
  let count = args.count === 2 ? latencyMonitor.reset() : 0;
  for (let i = 2; i < args.count; i++) count += latencyMonitor.reset(args.latin1(i).toLowerCase());
  reply.integer(count);
}

export function graph(ctx: Context, args: Args, reply: Reply): void {
  const name = args.latin1(2);
  const series = ctx.server.admin.latencyMonitor.of(name);
  if (series === undefined) throw new ReplyError(`ERR No samples available for event '${name}'`);
  const times = series.samples.map(({ ms }) => ms);
  const title = `${name} - high ${Math.max(...times)} ms, low ${Math.min(...times)} ms`;
  const columns = series.samples.map(({ atSeconds, ms }) => ({
    value: ms,
    label: age(ctx.nowMs / 1000 - atSeconds),
  }));
  const lines = [`${title} (all time high ${series.worstMs} ms)`, "-".repeat(GRAPH_COLUMNS)];
  reply.verbatim("txt", `${lines.join("\n")}\n${sparkline(columns, GRAPH_COLUMNS)}`);
}

function age(seconds: number): string {
  const [unit, length] = UNITS.find(([, unitSeconds]) => seconds >= unitSeconds) ?? ["s", 1];
  return `${Math.max(0, Math.floor(seconds / length))}${unit}`;
}

export function doctor(ctx: Context, _args: Args, reply: Reply): void {
  const { all, thresholdMs } = ctx.server.admin.latencyMonitor;
  reply.verbatim(
    "txt",
    all.length > 0 ? report(all, ctx.nowMs / 1000) : NO_SPIKES_TEXT[thresholdMs > 0 ? "seen" : "watched"],
  );
}

function report(all: readonly LatencySeries[], nowSeconds: number): string {
  const lines = all.map(({ event, samples, worstMs }, i) => {
    const mean = average(samples.map(({ ms }) => ms));
    const deviation = average(samples.map(({ ms }) => Math.abs(ms - mean)));
    const everySeconds = Math.max(1, nowSeconds - samples[0]!.atSeconds) / samples.length;
    return (
      `${i + 1}. ${event}: ${samples.length} latency spikes, one every ${everySeconds.toFixed(2)} s; ${Math.floor(mean)} ms on ` +
      `average, mean deviation ${Math.floor(deviation)} ms, ${worstMs} ms at worst.\n   ${ADVICE[event]}`
    );
  });
  return `Latency spikes were recorded:\n\n${lines.join("\n")}\n`;
}

const average = (values: readonly number[]): number =>
  values.reduce((sum, value) => sum + value, 0) / values.length;

export function help(_ctx: Context, _args: Args, reply: Reply): void {
  const lines = [
    ["DOCTOR", "Analyze the recorded latency spikes and suggest remedies."],
    ["GRAPH <event>", "Draw a text graph of an event's samples."],
    ["HISTOGRAM [COMMAND ...]", "Show cumulative latency histograms of commands, in microseconds."],
    ["HISTORY <event>", "List an event's samples."],
    ["LATEST", "List the newest sample of every event."],
    ["RESET [<event> ...]", "Delete the samples of the given events. Default: all events."],
  ] as const;
  writeHelp("LATENCY", lines, reply);
}
