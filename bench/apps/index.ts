// Benchmark: the traffic of web applications (recording.ts), on warm servers and on cold ones.
import { withScope } from "../load.ts";
import type { Findings, Options } from "../report.ts";
import { measureCold } from "./cold.ts";
import { applicationOf, recordApplication } from "./recording.ts";
import { Results } from "./samples.ts";
import { measureWarmUpCost } from "./warm-up-cost.ts";
import { measureWarm } from "./warm.ts";

const NOTE =
  "sessions, a rate limiter, a cache and BullMQ on 50 connections, with an AOF; medians of the rounds; " +
  "CPU time of all threads per request; fixed rates are an open loop; after = the first 8 s";

export async function run(options: Options): Promise<Findings> {
  const recording = await recordApplication();
  const application = applicationOf(recording, 0);
  const results = new Results();
  await withScope((scope) => measureWarm(scope, application, results, options));
  await measureCold([application, applicationOf(recording, 1)], results, options);
  await measureWarmUpCost(results, options);
  return results.present("applications' traffic", NOTE);
}
