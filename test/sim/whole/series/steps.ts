// Steps of the scenarios for time series.
import type { Argument, Plain } from "../../../support/resp.ts";
import type { Server } from "../server.ts";

export const BUCKET_MS = 10;

/** Creates two series, and a rule that writes the sum of each bucket of `source` to `destination`. */
export async function createRule(server: Server, source: string, destination: string): Promise<void> {
  for (const key of [source, destination]) await server.must("TS.CREATE", key);
  await server.must("TS.CREATERULE", source, destination, "AGGREGATION", "sum", BUCKET_MS);
}

/** Returns the request that adds the only sample of bucket n, whose value is n. */
export const additionOf = (key: string, n: number): Argument[] => ["TS.ADD", key, n * BUCKET_MS, n];

export async function valuesOf(server: Server, key: string): Promise<number[]> {
  const samples = (await server.must("TS.RANGE", key, "-", "+")) as Plain[][];
  return samples.map(([, value]) => Number(value));
}
