// The command line of `bun run simulate exhaustive`.
import { parseArgs } from "node:util";
import { pickSeed } from "../../../support/random.ts";
import { type Configuration, CONFIGURATIONS } from "./configurations.ts";
import { type Event, EVENTS } from "./events.ts";
import type { Job } from "./jobs.ts";
import { type Operation, OPERATIONS } from "./operations.ts";
import type { Selection } from "./plan.ts";
import { STEP_FAULTS } from "./step-run.ts";

export const USAGE = `usage: bun run simulate exhaustive [options]

  --sweep NAME          sequences or steps (default: both)
  --configuration NAME  ${Object.keys(CONFIGURATIONS).join(", ")} (default: all that a sweep uses)
  --depth N             greatest length of a sequence (default: 4 with always, otherwise 3)
  --prefix EVENTS       only the sequences that begin with these events, such as freeze:n2,long
  --operation NAME      only the steps of this operation: ${Object.keys(OPERATIONS).join(", ")}
  --sample N            only N random runs of each sweep, configuration and operation
  --isolate             form a new cluster for every sequence, which takes about twice as long
  --seed N              default: a fresh seed
  --workers N           default: 2

These options repeat one run, and print its whole log:

  --sequence EVENTS                    a slash separates sequences that run on the same cluster
  --operation NAME --fault KIND:STEP   KIND is ${STEP_FAULTS.join(", ")}; or --fault none`;

export interface Options {
  readonly selection: Selection;
  readonly workerCount: number;
  /** Set if the command repeats one run. */
  readonly single: Job | undefined;
}

function oneOf<T extends string>(names: readonly T[], text: string): T {
  const name = names.find((each) => each === text);
  if (name === undefined) throw new Error(`'${text}' is not one of ${names.join(", ")}`);
  return name;
}

function integer(text: string, least = 0): number {
  if (!/^\d+$/.test(text) || Number(text) < least)
    throw new Error(`'${text}' is not an integer of at least ${least}`);
  return Number(text);
}

const eventsOf = (text: string): Event[] =>
  text === "" ? [] : text.split(",").map((word) => oneOf(EVENTS, word));

const optional = <T>(text: string | undefined, parse: (text: string) => T): T | undefined =>
  text === undefined ? undefined : parse(text);

/** Throws if an option is invalid. */
export function parseOptions(args: string[]): Options {
  const names = [
    "sweep",
    "configuration",
    "depth",
    "prefix",
    "operation",
    "sample",
    "seed",
    "workers",
    "sequence",
    "fault",
  ];
  const options = Object.fromEntries(names.map((name) => [name, { type: "string" } as const]));
  const parsed = parseArgs({ args, options: { ...options, isolate: { type: "boolean" } } }).values;
  const values = parsed as Readonly<Record<string, string | undefined>>;
  const operation = optional(values["operation"], (text) =>
    oneOf(Object.keys(OPERATIONS) as Operation[], text),
  );
  const prefix = optional(values["prefix"], eventsOf);
  const impliedSweep = operation === undefined ? prefix && "sequences" : "steps";
  const selection: Selection = {
    seed: optional(values["seed"], integer) ?? pickSeed(),
    sweep: optional(values["sweep"], (text) => oneOf(["sequences", "steps"], text)) ?? impliedSweep,
    configuration: optional(values["configuration"], (text) =>
      oneOf(Object.keys(CONFIGURATIONS) as Configuration[], text),
    ),
    depth: optional(values["depth"], integer),
    sample: optional(values["sample"], (text) => integer(text, 1)),
    operation,
    prefix,
    isolates: parsed.isolate,
  };
  const single = singleJob(selection, values["sequence"]?.split("/").map(eventsOf), values["fault"]);
  return { selection, workerCount: integer(values["workers"] ?? "2", 1), single };
}

function singleJob(
  selection: Selection,
  sequences: Event[][] | undefined,
  fault: string | undefined,
): Job | undefined {
  const { seed, configuration = "always", operation, depth } = selection;
  if (sequences !== undefined) {
    const events = sequences.at(-1)!;
    return {
      kind: "sequence",
      seed,
      configuration,
      depth: depth ?? events.length,
      events,
      earlier: sequences.slice(0, -1),
    };
  }
  if (fault === undefined) return undefined;
  if (operation === undefined) throw new Error("--fault needs --operation");
  const job = { kind: "step", seed, configuration, operation } as const;
  const [kind = "", step = ""] = fault.split(":");
  return fault === "none" ? job : { ...job, fault: { kind: oneOf(STEP_FAULTS, kind), step: integer(step) } };
}
