// Runs a job in this process, and describes its failures.
import { Random } from "../../../support/random.ts";
import { Simulation } from "../../io/simulation.ts";
import { type Event, inWords } from "./events.ts";
import type { BatchJob, Job, Outcome, SequenceJob, StepJob } from "./jobs.ts";
import { OPERATIONS } from "./operations.ts";
import { performSequence, type Situation, startShard } from "./sequence-run.ts";
import { runOperation, type Step } from "./step-run.ts";

/** @param onLog receives the whole log of the job's simulation */
export function runJob(job: Job, onLog: (lines: readonly string[]) => void = () => {}): Outcome {
  const sim = new Simulation(job.seed);
  const outcome =
    job.kind === "step"
      ? runStep(sim, job)
      : job.kind === "batch"
        ? runBatch(sim, job)
        : runSequence(sim, job);
  onLog(sim.lines);
  return outcome;
}

/** Returns the problems that the scenario has reported, and the error that ended it, if any. */
function problemsOf(sim: Simulation, scenario: (problems: string[]) => Promise<void>): string[] {
  const problems: string[] = [];
  try {
    sim.run(() => scenario(problems));
  } catch (error) {
    const { cause } = error as Error;
    problems.push(cause instanceof Error ? cause.message : String(cause));
  }
  return [...new Set(problems)];
}

/** Returns one description, or none if there is no problem. */
function describe(
  { seed, configuration }: Job,
  words: string,
  options: string,
  problems: string[],
): string[] {
  if (problems.length === 0) return [];
  const command = `bun run simulate exhaustive --seed ${seed} --configuration ${configuration} ${options}`;
  const lines = [`FAILED ${configuration}: ${words}`, ...problems, `repeat with: ${command}`];
  return [lines.join("\n").replaceAll("\n", "\n  ")];
}

/** Describes the failure of the last of the sequences that ran on one cluster. */
function describeSequences(
  job: SequenceJob | BatchJob,
  sequences: (readonly Event[])[],
  problems: string[],
): string[] {
  const words = sequences.at(-1)!.map(inWords).join(", then ") || "no event";
  const history =
    sequences.length > 1 ? ` (after ${sequences.length - 1} other sequences on the same cluster)` : "";
  return describe(job, words + history, `--depth ${job.depth} --sequence '${sequences.join("/")}'`, problems);
}

function runSequence(sim: Simulation, job: SequenceJob): Outcome {
  const { seed, configuration, depth, earlier = [] } = job;
  const random = new Random(~seed);
  const events = [...job.events];
  const situations: Situation[] = [];
  const problems = problemsOf(sim, async (found) => {
    const judged = await startShard(sim, configuration, found);
    for (const sequence of earlier) {
      await performSequence(judged, depth, (position) => sequence[position]);
      await judged.finish();
      await judged.prepareReuse();
    }
    await performSequence(judged, depth, (position, situation) => {
      situations.push(situation);
      const { options } = situation;
      if (job.isRandom === true && position === events.length && options.length > 0)
        events.push(random.pick(options));
      return events[position];
    });
    await judged.finish();
  });
  const lastEvents = situations[events.length]?.options ?? [];
  const fingerprints = situations.map(({ fingerprint }) => fingerprint);
  const extend = (event: Event): Job => ({ ...job, events: [...events, event] });
  const isBatch = events.length === depth - 1 && lastEvents.length > 0 && job.isolates !== true;
  return {
    runCount: 1,
    failures: describeSequences(job, [...earlier, events], problems),
    next: isBatch
      ? [{ kind: "batch", seed, configuration, depth, prefix: events, fingerprints, lastEvents }]
      : lastEvents.map(extend),
  };
}

/**
 * A batch ends at the first failure. It also ends if the prefix leads to other roles than on a new cluster, because the
 * last event would then mean something else. The remaining sequences become a new batch.
 */
function runBatch(sim: Simulation, job: BatchJob): Outcome {
  const { seed, configuration, depth, prefix, fingerprints, lastEvents } = job;
  const started: Event[][] = [];
  let hasDiverged = false;
  const problems = problemsOf(sim, async (found) => {
    const judged = await startShard(sim, configuration, found);
    for (const last of lastEvents) {
      const events = [...prefix, last];
      if (started.push(events) > 1) await judged.prepareReuse();
      await performSequence(judged, depth, (position, { fingerprint }) => {
        hasDiverged = position < depth && fingerprint !== fingerprints[position];
        return hasDiverged ? undefined : events[position];
      });
      if (hasDiverged && started.length === 1) throw new Error("the same seed and events gave another state");
      if (hasDiverged) return;
      await judged.finish();
      if (found.length > 0) return;
    }
  });
  const runCount = hasDiverged && problems.length === 0 ? started.length - 1 : Math.max(1, started.length);
  const rest = lastEvents.slice(runCount);
  const events = [...prefix, lastEvents[runCount - 1]!];
  // Most failures also occur on a new cluster, where the log is shorter.
  const alone =
    problems.length > 0 && runCount > 1
      ? runJob({ kind: "sequence", seed, configuration, depth, events }).failures
      : [];
  return {
    runCount,
    failures:
      alone.length > 0
        ? alone
        : describeSequences(job, [...started.slice(0, runCount - 1), events], problems),
    next: rest.length > 0 ? [{ ...job, lastEvents: rest }] : [],
  };
}

function runStep(sim: Simulation, job: StepJob): Outcome {
  const { operation, fault } = job;
  const steps: Step[] = [];
  const problems = problemsOf(sim, (found) => runOperation(sim, job, found, steps));
  const jobsAt = ({ faults }: Step, step: number): Job[] =>
    faults.map((kind) => ({ ...job, fault: { kind, step } }));
  const faultWords =
    fault === undefined ? "no fault" : `the fault "${fault.kind}" on ${steps[fault.step]?.words}`;
  const options = `--operation ${operation} --fault ${fault === undefined ? "none" : `${fault.kind}:${fault.step}`}`;
  return {
    runCount: 1,
    failures: describe(job, `${OPERATIONS[operation].words}, with ${faultWords}`, options, problems),
    next: fault === undefined && problems.length === 0 ? steps.flatMap(jobsAt) : [],
  };
}
