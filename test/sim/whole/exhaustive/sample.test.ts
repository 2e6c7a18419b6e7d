// A seeded sample of both sweeps. `bun run simulate exhaustive` runs them completely.
import { expect, test } from "bun:test";
import { pickSeed } from "../../../support/random.ts";
import { repetitions, variants } from "../../../support/repetitions.ts";
import { TEST_TIMEOUT_MS } from "../../../support/timeouts.ts";
import type { Job } from "./jobs.ts";
import { type Part, planParts } from "./plan.ts";
import { runJob } from "./run-job.ts";

const seed = pickSeed();

function runPart(part: Part): { runCount: number; failures: string[] } {
  const total = { runCount: 0, failures: [] as string[] };
  const queue: Job[] = [...part.jobs];
  for (const job of queue) {
    const outcome = runJob(job);
    queue.push(...part.follow(outcome));
    total.runCount += outcome.runCount;
    total.failures.push(...outcome.failures);
  }
  return total;
}

for (const [sweep, sample] of [
  ["sequences", repetitions(2, 100)],
  ["steps", repetitions(1, 25)],
] as const)
  for (const part of planParts({ seed, sweep, sample }))
    test(
      `a sample of the ${part.name}`,
      () => {
        const { runCount, failures } = runPart(part);
        expect(failures.join("\n")).toBe("");
        expect(runCount).toBeGreaterThanOrEqual(sample);
      },
      TEST_TIMEOUT_MS,
    );

test(
  "the sweep of depth 1 runs the empty sequence and each first event once, with or without batches",
  () => {
    for (const isolates of variants([false, true], 0)) {
      const [part] = planParts({ seed, sweep: "sequences", configuration: "always", depth: 1, isolates });
      // Four faults of the master, four of one replica, a dropped link and a planned failover.
      expect(runPart(part!)).toEqual({ runCount: 11, failures: [] });
    }
  },
  TEST_TIMEOUT_MS,
);

test(
  "the same job gives the same log",
  () => {
    const fault = { kind: "kill", step: 10 } as const;
    const logs: (readonly string[])[] = [];
    for (let i = 0; i < 2; i++)
      runJob({ kind: "step", seed, configuration: "always", operation: "failover", fault }, (lines) =>
        logs.push(lines),
      );
    expect(logs[0]!.some((line) => line.includes("* fault: kill of"))).toBe(true);
    expect(logs[1]).toEqual(logs[0]!);
  },
  TEST_TIMEOUT_MS,
);
