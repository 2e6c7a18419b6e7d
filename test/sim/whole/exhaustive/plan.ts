// Chooses the jobs with which each sweep starts, and the jobs of a sample.
import { Random } from "../../../support/random.ts";
import type { Configuration } from "./configurations.ts";
import type { Event } from "./events.ts";
import type { Job, Outcome, SequenceJob, StepJob } from "./jobs.ts";
import { type Operation, OPERATIONS } from "./operations.ts";

/** The configurations of the first sweep, each with its greatest length of a sequence. */
const DEPTHS: Partial<Record<Configuration, number>> = { always: 4, everysec: 3, memory: 3 };

/** Narrows the sweeps. By default, everything runs. */
export interface Selection {
  readonly seed: number;
  readonly sweep?: "sequences" | "steps" | undefined;
  readonly configuration?: Configuration | undefined;
  readonly operation?: Operation | undefined;
  readonly depth?: number | undefined;
  /** The events with which every sequence begins. */
  readonly prefix?: readonly Event[] | undefined;
  /** The number of random runs in each part. */
  readonly sample?: number | undefined;
  /** True to form a new cluster for every sequence. */
  readonly isolates?: boolean | undefined;
}

/** One sweep in one configuration, and for the second sweep with one operation. */
export interface Part {
  readonly name: string;
  readonly jobs: readonly Job[];
  /** Returns the jobs to run after a job of this part. */
  follow(outcome: Outcome): readonly Job[];
}

export function planParts(selection: Selection): Part[] {
  return [
    ...(selection.sweep === "steps" ? [] : sequenceParts(selection)),
    ...(selection.sweep === "sequences" ? [] : stepParts(selection)),
  ];
}

function sequenceParts(selection: Selection): Part[] {
  const { seed, sample, isolates = false, prefix: events = [] } = selection;
  const configurations = (Object.keys(DEPTHS) as Configuration[]).filter(
    (name) => name === (selection.configuration ?? name),
  );
  return configurations.map((configuration) => {
    const depth = selection.depth ?? DEPTHS[configuration]!;
    const root: SequenceJob = { kind: "sequence", seed, configuration, depth, events, isolates };
    const randomJob = (_: unknown, index: number): Job => ({ ...root, seed: seed + index, isRandom: true });
    return {
      name: `sequences of up to ${depth} events, ${configuration}`,
      jobs: sample === undefined ? [root] : Array.from({ length: sample }, randomJob),
      follow: ({ next }) => next,
    };
  });
}

function stepParts(selection: Selection): Part[] {
  const { seed, sample } = selection;
  const operations = (Object.keys(OPERATIONS) as Operation[]).filter(
    (name) => name === (selection.operation ?? name),
  );
  return operations.flatMap((operation) =>
    OPERATIONS[operation].configurations
      .filter((name) => name === (selection.configuration ?? name))
      .map((configuration) => ({
        name: `steps of the ${operation}, ${configuration}`,
        jobs: [{ kind: "step", seed, configuration, operation } satisfies StepJob],
        follow: ({ next }) => (sample === undefined ? next : new Random(seed).shuffle(next).slice(0, sample)),
      })),
  );
}
