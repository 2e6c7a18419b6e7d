// Runs a job in this process, and describes its failures.
import { Random } from "../../../support/random.ts";
import { Simulation } from "../../io/simulation.ts";
import { type Event, inWords } from "./events.ts";
import type { Job, Outcome, SequenceJob, StepJob } from "./jobs.ts";
import { OPERATIONS } from "./operations.ts";
import { runSequence } from "./sequence-run.ts";
import { runOperation, type Step } from "./step-run.ts";

/** @param onLog receives the whole log of the job's simulation */
export function runJob(job: Job, onLog: (lines: readonly string[]) => void = () => {}): Outcome {
  const sim = new Simulation(job.seed);
  const outcome = job.kind === "step" ? runStep(sim, job) : runEvents(sim, job);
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

/** Returns one description, or undefined if there is no problem. */
function describe(
  { seed, configuration }: Job,
  words: string,
  options: string,
  problems: string[],
): string | undefined {
  if (problems.length === 0) return undefined;
  const command = `bun run simulate exhaustive --seed ${seed} --configuration ${configuration} ${options}`;
  const lines = [`FAILED ${configuration}: ${words}`, ...problems, `repeat with: ${command}`];
  return lines.join("\n").replaceAll("\n", "\n  ");
}

function runEvents(sim: Simulation, job: SequenceJob): Outcome {
  const random = new Random(~job.seed);
  const events = [...job.events];
  let extensions: readonly Event[] = [];
  const problems = problemsOf(sim, (found) =>
    runSequence(sim, job, found, (position, options) => {
      if (position < events.length) return events[position];
      if (job.isRandom !== true) extensions = options;
      else if (options.length > 0) events.push(random.pick(options));
      return events[position];
    }),
  );
  const extend = (event: Event): Job => ({ ...job, events: [...events, event] });
  const options = `--size ${job.size} --events ${job.eventSet} --depth ${job.depth} --sequence '${events}'`;
  return {
    failure: describe(job, events.map(inWords).join(", then ") || "no event", options, problems),
    next: extensions.map(extend),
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
    failure: describe(job, `${OPERATIONS[operation].words}, with ${faultWords}`, options, problems),
    next: fault === undefined && problems.length === 0 ? steps.flatMap(jobsAt) : [],
  };
}
