// A job describes one run of either sweep as plain data. Running a job also yields the jobs that follow from it.
import { Random } from "../../../support/random.ts";
import { Simulation } from "../../io/simulation.ts";
import type { Configuration } from "./configurations.ts";
import { type Event, inWords } from "./events.ts";
import { OPERATIONS } from "./operations.ts";
import { runSequence } from "./sequence-run.ts";
import { runOperation, type Step, type StepRun } from "./step-run.ts";

export interface SequenceJob {
  readonly sweep: "sequences";
  readonly seed: number;
  readonly configuration: Configuration;
  readonly depth: number;
  readonly events: readonly Event[];
  /** True to extend `events` to `depth` with random events, instead of yielding each extension as a job. */
  readonly isRandom?: boolean;
}

export interface StepJob extends StepRun {
  readonly sweep: "steps";
  readonly seed: number;
}

export type Job = SequenceJob | StepJob;

export interface Outcome {
  /** The run in words. */
  readonly words: string;
  /** The command that repeats the run alone. */
  readonly command: string;
  /** Empty if the run has passed. */
  readonly problems: readonly string[];
  /** A sequence's extensions by one event, or the faults at the steps of a run without a fault. */
  readonly next: readonly Job[];
}

/** @param onLog receives the run's whole log */
export function runJob(job: Job, onLog: (lines: readonly string[]) => void = () => {}): Outcome {
  const sim = new Simulation(job.seed);
  const outcome = job.sweep === "sequences" ? runSequenceJob(sim, job) : runStepJob(sim, job);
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

const commandFor = ({ seed, configuration }: Job, rest: string): string =>
  `bun run simulate exhaustive --seed ${seed} --configuration ${configuration} ${rest}`;

function runSequenceJob(sim: Simulation, job: SequenceJob): Outcome {
  const random = new Random(~job.seed);
  const events = [...job.events];
  let [position, next] = [0, [] as Job[]];
  const choose = (options: readonly Event[]): Event | undefined => {
    if (position === events.length && options.length > 0) {
      if (job.isRandom === true) events.push(random.pick(options));
      else next = options.map((event) => ({ ...job, events: [...events, event] }));
    }
    return events[position++];
  };
  const problems = problemsOf(sim, (found) => runSequence(sim, { ...job, choose }, found));
  return {
    words: `${job.configuration}: ${events.map(inWords).join(", then ") || "no event"}`,
    command: commandFor(job, `--depth ${job.depth} --sequence '${events.join()}'`),
    problems,
    next,
  };
}

function runStepJob(sim: Simulation, job: StepJob): Outcome {
  const { configuration, operation, fault } = job;
  const steps: Step[] = [];
  const problems = problemsOf(sim, (found) => runOperation(sim, job, found, steps));
  const jobsAt = ({ faults }: Step, step: number): Job[] =>
    faults.map((kind) => ({ ...job, fault: { kind, step } }));
  const faultWords = fault === undefined ? "no fault" : `${fault.kind} of ${steps[fault.step]?.words}`;
  const faultOption = fault === undefined ? "none" : `${fault.kind}:${fault.step}`;
  return {
    words: `${configuration}: ${OPERATIONS[operation].words}, with ${fault === undefined ? "" : "a "}${faultWords}`,
    command: commandFor(job, `--operation ${operation} --fault ${faultOption}`),
    problems,
    next: fault === undefined && problems.length === 0 ? steps.flatMap(jobsAt) : [],
  };
}

export const describeFailure = ({ words, problems, command }: Outcome): string =>
  [`FAILED ${words}`, ...problems, `repeat with: ${command}`].join("\n").replaceAll("\n", "\n  ");
