// Generates load with redis-benchmark. Reads the full report, because the CSV report has no p99.9.
// redis-benchmark exits at the first error reply, so the run fails with the text of that reply.
import { hasPeer, peerProgram, PEERS } from "../../test/support/peers.ts";
import { run } from "../../test/support/process.ts";
import type { Timing } from "../generator/timing.ts";
import type { Driver, Traffic } from "./driver.ts";

/** redis-benchmark from PATH, or else the equivalent program of an installed peer. */
export const BENCHMARK_PROGRAM: string =
  Bun.which("redis-benchmark") ??
  PEERS.filter(hasPeer).map((peer) => peerProgram(peer, "benchmark"))[0] ??
  "redis-benchmark";

/** Linux limits an argument to 128 KiB, so a long last argument goes through standard input. */
const MAX_ARGUMENT_BYTES = 65_536;
const TIMEOUT_MS = 600_000;

export function parseReport(report: string, requests: number): Timing {
  const summary = /throughput summary: (\S+)[^]*max\s+(.+)/.exec(report);
  // The columns are avg, min, p50, p95, p99 and max.
  const [, , p50Ms, , p99Ms] = summary?.[2]?.split(/\s+/).map(Number) ?? [];
  const tail = [...report.matchAll(/([\d.]+)% <= ([\d.]+) milliseconds/g)]
    .filter(([, percent]) => Number(percent) >= 99.9)
    .map(([, , ms]) => Number(ms));
  if (summary === null || p50Ms === undefined || p99Ms === undefined || tail.length === 0)
    throw new Error(`redis-benchmark reported no result:\n${report}`);
  // redis-benchmark measures whole milliseconds, so a very short run has an infinite rate.
  const rate = summary[1] === "inf" ? requests * 1000 : Number(summary[1]);
  return { rate, p50Ms, p99Ms, p999Ms: Math.min(...tail) };
}

/** @param command a command, optionally after further flags */
export async function runRedisBenchmark(
  { port, clients, pipeline, range }: Traffic,
  requests: number,
  command: readonly string[],
): Promise<Timing> {
  const last = command.at(-1)!;
  const isLong = last.length > MAX_ARGUMENT_BYTES;
  const flags = ["-p", port, "-c", clients, "-P", pipeline, "-r", range, "-n", requests].map(String);
  const words = [BENCHMARK_PROGRAM, ...flags, ...(isLong ? ["-x", ...command.slice(0, -1)] : command)];
  const { output } = await run(words, isLong ? { stdin: last } : {}, TIMEOUT_MS);
  return parseReport(output, requests);
}

export function redisBenchmark(...command: readonly string[]): Driver {
  return (_, traffic) => (requests) => runRedisBenchmark(traffic, requests, command);
}
