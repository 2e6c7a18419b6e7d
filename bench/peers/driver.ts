// The interface of the load generators.
import type { Scope } from "../../test/support/cleanup.ts";
import type { LatencyHistogram } from "../../test/support/load/latency-histogram.ts";

/** A generator replaces this text in a request with a random number of the same length. */
export const RANDOM = "__rand_int__";

export interface Traffic {
  readonly port: number;
  readonly clients: number;
  readonly pipeline: number;
  /** The exclusive upper bound of random numbers. */
  readonly range: number;
}

export interface Timing {
  /** Requests per second. */
  readonly rate: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  /** At a fixed rate: the p99.9 of the delay between a request's scheduled time and its write. */
  readonly sendLagMs?: number;
  /** The generator's own CPU time per request, in microseconds, if it measures that. */
  readonly generatorUs?: number;
}

/** Sends a number of requests, which is a multiple of the pipeline depth, and waits for all replies. */
export type Sender = (requests: number) => Timing | Promise<Timing>;

/** Prepares a generator for one server. Its connections stay open until the scope closes. */
export type Driver = (scope: Scope, traffic: Traffic) => Sender | Promise<Sender>;

/** Summarizes a run that has just finished. */
export function timingOf(latencies: LatencyHistogram, requests: number, startedAtMs: number): Timing {
  return {
    rate: (requests * 1000) / (performance.now() - startedAtMs),
    p50Ms: latencies.percentileMs(0.5),
    p99Ms: latencies.percentileMs(0.99),
    p999Ms: latencies.percentileMs(0.999),
  };
}
