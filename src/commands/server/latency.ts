// Handlers for the LATENCY subcommands. HISTOGRAM reports the per-command latency histograms. The others
// report latency monitor events, which are delays that reached `latency-monitor-threshold`.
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

const NOTHING = {
  watched:
    "Nothing is watched: CONFIG SET latency-monitor-threshold <milliseconds> says from when on a delay is noted.\n",
  seen: "Nothing has kept clients waiting for as long as latency-monitor-threshold.\n",
} as const;

const ADVICE: Readonly<Record<LatencyEvent, string>> = {
  command:
    "SLOWLOG GET shows which commands took long: they work on much data at once, or on one large value.",
  "fast-command":
    "Such commands do little: the machine was busy with something else. Give it fewer processes, or more cores.",
  "expire-cycle":
    "Many keys expire at about the same time: spread their times, or lower active-expire-effort.",
  "eviction-cycle":
    "Writes wait for room to be made: raise maxmemory, or lower maxmemory-eviction-tenacity and let memory exceed it.",
  "aof-write": "The disk is slow to take what is written: let others use it less, or choose a faster one.",
  "aof-fsync-always":
    "Each reply to a write waits for the disk: a faster one helps, or appendfsync everysec.",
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
  const [unit, length] = UNITS.find(([, least]) => seconds >= least) ?? ["s", 1];
  return `${Math.max(0, Math.floor(seconds / length))}${unit}`;
}

export function doctor(ctx: Context, _args: Args, reply: Reply): void {
  const { all, thresholdMs } = ctx.server.admin.latencyMonitor;
  reply.verbatim(
    "txt",
    all.length > 0 ? report(all, ctx.nowMs / 1000) : NOTHING[thresholdMs > 0 ? "seen" : "watched"],
  );
}

function report(all: readonly LatencySeries[], nowSeconds: number): string {
  const lines = all.map(({ event, samples, worstMs }, i) => {
    const mean = average(samples.map(({ ms }) => ms));
    const deviation = average(samples.map(({ ms }) => Math.abs(ms - mean)));
    const everySeconds = Math.max(1, nowSeconds - samples[0]!.atSeconds) / samples.length;
    return (
      `${i + 1}. ${event}: ${samples.length} latency spikes, one in ${everySeconds.toFixed(2)} s; ${Math.floor(mean)} ms on ` +
      `average, mean deviation ${Math.floor(deviation)} ms, ${worstMs} ms at worst.\n   ${ADVICE[event]}`
    );
  });
  return `Clients had to wait:\n\n${lines.join("\n")}\n`;
}

const average = (values: readonly number[]): number =>
  values.reduce((sum, value) => sum + value, 0) / values.length;

export function help(_ctx: Context, _args: Args, reply: Reply): void {
  const lines = [
    ["DOCTOR", "Say what is amiss with latency, if events are watched."],
    ["GRAPH <event>", "Draw an event's samples."],
    ["HISTOGRAM [COMMAND ...]", "Tell how many calls took up to how many microseconds."],
    ["HISTORY <event>", "List an event's samples."],
    ["LATEST", "List the newest sample of every event."],
    ["RESET [<event> ...]", "Forget samples of events."],
  ] as const;
  writeHelp("LATENCY", lines, reply);
}
