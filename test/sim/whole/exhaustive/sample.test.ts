// A seeded sample of both sweeps. `bun run simulate exhaustive` runs them completely.
import { expect, test } from "bun:test";
import { pickSeed } from "../../../support/random.ts";
import { repetitions } from "../../../support/repetitions.ts";
import { TEST_TIMEOUT_MS } from "../../../support/timeouts.ts";
import type { Job } from "./jobs.ts";
import { parseOptions } from "./options.ts";
import { type Part, planParts } from "./plan.ts";
import { runJob } from "./run-job.ts";

const seed = pickSeed();

function runPart(part: Part): { runCount: number; failures: string[] } {
  const total = { runCount: 0, failures: [] as string[] };
  const queue: Job[] = [...part.jobs];
  for (const job of queue) {
    const outcome = runJob(job);
    queue.push(...part.follow(outcome));
    total.runCount++;
    if (outcome.failure !== undefined) total.failures.push(outcome.failure);
  }
  return total;
}

const sample = repetitions(1, 25);
const parts = planParts({ seed, sample });

// Outside a soak, the seed selects every second part.
for (const [index, part] of parts.entries())
  if (repetitions(index % 2 === seed % 2, true))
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
  "the sweep of depth 1 runs the empty sequence and each first event once",
  () => {
    const [part] = planParts({ seed, sweep: "sequences", size: 3, eventSet: "core", depth: 1 });
    // Three faults of the master, three of one replica, and a planned failover.
    expect(runPart(part!)).toEqual({ runCount: 8, failures: [] });
  },
  TEST_TIMEOUT_MS,
);

test(
  "the same job gives the same log",
  () => {
    const fault = { kind: "kill", step: 10 } as const;
    const logs: (readonly string[])[] = [];
    for (let i = 0; i < 2; i++)
      runJob({ kind: "step", seed, configuration: "default", operation: "failover", fault }, (lines) =>
        logs.push(lines),
      );
    expect(logs[0]!.some((line) => line.includes("* fault: kill of"))).toBe(true);
    expect(logs[1]).toEqual(logs[0]!);
  },
  TEST_TIMEOUT_MS,
);

// Without a rule for each of these sequences, the shard stays down.
test.each([
  ["hang:n1,old:n2", 1846393242],
  ["hang:n2,hang:n1", 1846393242],
  ["sever:n2-n6,freeze:n1", 1846393242],
  ["cut:n2,grow,shrink,add,power:n2,sever:n1-n6", 1846393263],
])(
  "a shard of three nodes makes progress after %s",
  (sequence, ownSeed) => {
    const { single } = parseOptions(`--seed ${ownSeed} --size 3 --sequence ${sequence}`.split(" "));
    expect(runJob(single!).failure).toBeUndefined();
  },
  TEST_TIMEOUT_MS,
);

test(
  "a shard has recovered without a write whose copies were all destroyed",
  () => {
    const sequence = "bar:n2,forget:n2,old:n1,bar:n3,lose:n3";
    const { single } = parseOptions(
      `--seed 1221956705 --configuration acks --size 3 --sequence ${sequence}`.split(" "),
    );
    expect(runJob(single!).failure).toBeUndefined();
  },
  TEST_TIMEOUT_MS,
);
