// Chooses the jobs with which each sweep starts, and the jobs of a sample.
import { Random } from "../../../support/random.ts";
import type { Configuration } from "./configurations.ts";
import type { Event, EventSet } from "./events.ts";
import type { Job, Outcome, SequenceJob, StepJob } from "./jobs.ts";
import { type Operation, OPERATIONS } from "./operations.ts";
import type { SequenceRun } from "./sequence-run.ts";

interface Sweep extends SequenceRun {
  /** The number of random sequences, all of the greatest length. Default: every sequence. */
  readonly sample?: number;
}

const SEQUENCE_SWEEPS: readonly Sweep[] = [
  { configuration: "default", size: 1, eventSet: "all", depth: 2 },
  { configuration: "default", size: 2, eventSet: "all", depth: 2 },
  { configuration: "default", size: 3, eventSet: "all", depth: 2 },
  { configuration: "default", size: 2, eventSet: "core", depth: 3 },
  { configuration: "default", size: 1, eventSet: "all", depth: 6, sample: 25 },
  { configuration: "default", size: 2, eventSet: "all", depth: 6, sample: 75 },
  { configuration: "default", size: 3, eventSet: "all", depth: 6, sample: 75 },
  { configuration: "acks", size: 3, eventSet: "core", depth: 2 },
  { configuration: "acks", size: 3, eventSet: "all", depth: 5, sample: 25 },
  { configuration: "everysec", size: 2, eventSet: "core", depth: 2 },
  { configuration: "everysec", size: 2, eventSet: "all", depth: 5, sample: 25 },
  { configuration: "memory", size: 2, eventSet: "core", depth: 2 },
  { configuration: "memory", size: 3, eventSet: "all", depth: 5, sample: 25 },
];

/** With default settings, the faults of these operations run completely. Other parts are sampled, unless they are named. */
const COMPLETE_OPERATIONS = new Set<Operation>(["election", "removal", "restart", "failover"]);
const STEP_SAMPLE = 30;

/** Narrows the sweeps. By default, all listed sweeps run. */
export interface Selection {
  readonly seed: number;
  readonly sweep?: "sequences" | "steps" | undefined;
  readonly configuration?: Configuration | undefined;
  readonly operation?: Operation | undefined;
  readonly size?: number | undefined;
  readonly eventSet?: EventSet | undefined;
  /** Replaces the listed sweeps by one for each size of shard, with this greatest length of a sequence. */
  readonly depth?: number | undefined;
  /** The events with which every sequence begins. */
  readonly prefix?: readonly Event[] | undefined;
  /** The number of random runs in each part. */
  readonly sample?: number | undefined;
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

function sequenceSweeps({ configuration, size, eventSet, depth }: Selection): Sweep[] {
  if (depth === undefined)
    return SEQUENCE_SWEEPS.filter(
      (sweep) =>
        sweep.configuration === (configuration ?? sweep.configuration) &&
        sweep.size === (size ?? sweep.size) &&
        sweep.eventSet === (eventSet ?? sweep.eventSet),
    );
  return (size === undefined ? [1, 2, 3] : [size])
    .filter((each) => each > 1 || configuration !== "acks")
    .map((each) => ({
      configuration: configuration ?? "default",
      size: each,
      eventSet: eventSet ?? "all",
      depth,
    }));
}

function sequenceParts(selection: Selection): Part[] {
  const { seed, prefix: events = [] } = selection;
  return sequenceSweeps(selection).map((sweep) => {
    const { configuration, size, eventSet, depth } = sweep;
    const sample = selection.sample ?? sweep.sample;
    const root: SequenceJob = { kind: "sequence", seed, configuration, size, eventSet, depth, events };
    const randomJob = (_: unknown, index: number): Job => ({ ...root, seed: seed + index, isRandom: true });
    const sequences = sample === undefined ? `sequences of up to ${depth}` : `random sequences of ${depth}`;
    return {
      name: `${sequences} events (${eventSet}), shard of ${size}, ${configuration}`,
      jobs: sample === undefined ? [root] : Array.from({ length: sample }, randomJob),
      follow: ({ next }) => next,
    };
  });
}

function stepParts(selection: Selection): Part[] {
  const { seed } = selection;
  const operations = (Object.keys(OPERATIONS) as Operation[]).filter(
    (name) => name === (selection.operation ?? name),
  );
  return operations.flatMap((operation) =>
    OPERATIONS[operation].configurations
      .filter((name) => name === (selection.configuration ?? name))
      .map((configuration) => {
        const isComplete =
          selection.operation !== undefined ||
          (configuration === "default" && COMPLETE_OPERATIONS.has(operation));
        const sample = selection.sample ?? (isComplete ? undefined : STEP_SAMPLE);
        return {
          name: `${sample === undefined ? "" : "random "}steps of the ${operation}, ${configuration}`,
          jobs: [{ kind: "step", seed, configuration, operation } satisfies StepJob],
          follow: ({ next }) =>
            sample === undefined ? next : new Random(seed).shuffle(next).slice(0, sample),
        };
      }),
  );
}
