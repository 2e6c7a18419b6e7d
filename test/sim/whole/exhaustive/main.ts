// `bun run simulate exhaustive`: runs the sweeps, and prints each failure and a summary. options.ts has the usage.
//
// The first sweep runs every sequence of events on one shard (events.ts, pruning.ts). The second sweep injects a
// fault before every step of an operation (operations.ts, step-run.ts).
import type { Job } from "./jobs.ts";
import { type Options, parseOptions, USAGE } from "./options.ts";
import { type Part, planParts } from "./plan.ts";
import { Pool } from "./pool.ts";
import { runJob } from "./run-job.ts";

/** A progress line follows each time that this many runs of a part have ended. */
const PROGRESS_EVERY = 1000;

/** Returns the number of failures. */
function repeatRun(job: Job): number {
  const { failure } = runJob(job, (lines) => console.log(lines.join("\n")));
  console.log(failure ?? "the run passed");
  return failure === undefined ? 0 : 1;
}

/** Returns the number of failures. */
async function runPart(pool: Pool, part: Part): Promise<number> {
  const startedAtMs = performance.now();
  let [runCount, failureCount] = [0, 0];
  const status = (): string =>
    `${part.name}: ${runCount} runs in ${((performance.now() - startedAtMs) / 1000).toFixed(0)} s, ${failureCount} failed`;
  await pool.run(part, (outcome, queuedCount) => {
    if (outcome.failure !== undefined) {
      console.log(outcome.failure);
      failureCount++;
    }
    if (++runCount % PROGRESS_EVERY === 0) console.log(`${status()} so far, ${queuedCount} jobs queued`);
  });
  console.log(status());
  return failureCount;
}

/** Returns the number of failures. */
async function runSweeps({ selection, workerCount }: Options): Promise<number> {
  const parts = planParts(selection);
  if (parts.length === 0) exitWithUsage("no sweep matches these options");
  console.log(`seed ${selection.seed}`);
  const pool = new Pool(workerCount);
  let failureCount = 0;
  try {
    for (const part of parts) failureCount += await runPart(pool, part);
  } finally {
    await pool.stop();
  }
  console.log(failureCount === 0 ? "all runs passed" : `${failureCount} runs failed`);
  return failureCount;
}

function exitWithUsage(problem: string): never {
  console.error(`${problem}\n\n${USAGE}`);
  process.exit(2);
}

function readOptions(): Options {
  if (process.argv.includes("--help")) {
    console.log(USAGE);
    process.exit(0);
  }
  try {
    return parseOptions(process.argv.slice(3));
  } catch (error) {
    return exitWithUsage((error as Error).message);
  }
}

const options = readOptions();
const failureCount = options.single === undefined ? await runSweeps(options) : repeatRun(options.single);
process.exitCode = failureCount === 0 ? 0 : 1;
