// The units of work of the sweeps. They are plain data, so that a worker process can receive and return them.
import type { Configuration } from "./configurations.ts";
import type { Event } from "./events.ts";
import type { StepRun } from "./step-run.ts";

interface Sequences {
  readonly seed: number;
  readonly configuration: Configuration;
  /** The greatest length of a sequence in this sweep. */
  readonly depth: number;
}

/** One sequence. Its outcome lists the jobs for its extensions by one event. */
export interface SequenceJob extends Sequences {
  readonly kind: "sequence";
  readonly events: readonly Event[];
  /** Sequences that run first on the same cluster, to repeat a failure of a batch. Default: none. */
  readonly earlier?: readonly (readonly Event[])[];
  /** True to extend `events` to `depth` with random events. Default: false. */
  readonly isRandom?: boolean;
  /** True to list no batches. Default: false. */
  readonly isolates?: boolean;
}

/**
 * Sequences of the greatest length that differ only in their last event. Forming a cluster costs more than a sequence,
 * so they run one after another on the same cluster, which recovers completely in between.
 */
export interface BatchJob extends Sequences {
  readonly kind: "batch";
  readonly prefix: readonly Event[];
  /** The fingerprint after each part of the prefix on a new cluster, starting with the empty part. */
  readonly fingerprints: readonly string[];
  readonly lastEvents: readonly Event[];
}

/** One run of an operation. If it has no fault, its outcome lists a job for each fault at each step. */
export interface StepJob extends StepRun {
  readonly kind: "step";
  readonly seed: number;
}

export type Job = SequenceJob | BatchJob | StepJob;

export interface Outcome {
  readonly runCount: number;
  /** For each failed run: the run in words, its problems, and the command that repeats it. */
  readonly failures: readonly string[];
  readonly next: readonly Job[];
}
