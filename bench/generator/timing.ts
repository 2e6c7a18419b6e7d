// The result of one run of a load.
import type { LatencyHistogram } from "../../test/support/load/latency-histogram.ts";

export interface Timing {
  /** Requests per second. */
  readonly rate: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  /** The highest latency. Only the generator measures it. */
  readonly worstMs?: number;
  /** At a fixed rate: the p99.9 of the delay between a request's scheduled time and its write. */
  readonly sendLagMs?: number;
  /** The generator's own CPU time per request, in microseconds. */
  readonly generatorUs?: number;
}

/** Summarizes a run that has just finished. */
export function timingOf(latencies: LatencyHistogram, requests: number, startedAtMs: number): Timing {
  return {
    rate: (requests * 1000) / (performance.now() - startedAtMs),
    p50Ms: latencies.percentileMs(0.5),
    p99Ms: latencies.percentileMs(0.99),
    p999Ms: latencies.percentileMs(0.999),
    worstMs: latencies.longestMs,
  };
}
