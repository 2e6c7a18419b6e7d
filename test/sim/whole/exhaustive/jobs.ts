// The units of work of the sweeps. They are plain data, so that a worker process can receive and return them.
import type { Event } from "./events.ts";
import type { SequenceRun } from "./sequence-run.ts";
import type { StepRun } from "./step-run.ts";

/** One sequence. Its outcome lists the jobs for its extensions by one event. */
export interface SequenceJob extends SequenceRun {
  readonly kind: "sequence";
  readonly seed: number;
  readonly events: readonly Event[];
  /** True to extend `events` to `depth` with random events. Default: false. */
  readonly isRandom?: boolean;
}

/** One run of an operation. If it has no fault, its outcome lists a job for each fault at each step. */
export interface StepJob extends StepRun {
  readonly kind: "step";
  readonly seed: number;
}

export type Job = SequenceJob | StepJob;

export interface Outcome {
  /** If the run has failed: the run in words, its problems, and the command that repeats it. */
  readonly failure: string | undefined;
  readonly next: readonly Job[];
}
