// The command line of `bun run simulate exhaustive`.
import { parseArgs } from "node:util";
import { pickSeed } from "../../../support/random.ts";
import { type Configuration, CONFIGURATIONS } from "./configurations.ts";
import { type Event, EVENTS, type EventSet } from "./events.ts";
import type { Job } from "./jobs.ts";
import { type Operation, OPERATIONS } from "./operations.ts";
import type { Selection } from "./plan.ts";
import { STEP_FAULTS } from "./step-run.ts";

export const USAGE = `usage: bun run simulate exhaustive [options]

  --sweep NAME          sequences or steps (default: both)
  --configuration NAME  ${Object.keys(CONFIGURATIONS).join(", ")} (default: all that a sweep uses)
  --size N              nodes in the shard of the sequences: 1, 2 or 3 (default: each)
  --events NAME         the events of the sequences: all or core (default: both, or all with --depth)
  --depth N             every sequence of up to N events, with default settings unless --configuration is given
  --prefix EVENTS       only the sequences that begin with these events, such as freeze:n2,long
  --operation NAME      all steps of only this operation: ${Object.keys(OPERATIONS).join(", ")}
  --sample N            only N random runs of each sweep, configuration and operation
  --seed N              default: a fresh seed
  --workers N           default: 2

These options repeat one run, and print its whole log:

  --sequence EVENTS                    events.ts lists the events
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
  text === "" ? [] : text.split(",").map((word) => oneOf(EVENTS.all, word));

const optional = <T>(text: string | undefined, parse: (text: string) => T): T | undefined =>
  text === undefined ? undefined : parse(text);

/** Throws if an option is invalid. */
export function parseOptions(args: string[]): Options {
  const names = [
    "sweep",
    "configuration",
    "size",
    "events",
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
  const { values } = parseArgs({ args, options });
  const operation = optional(values["operation"], (text) =>
    oneOf(Object.keys(OPERATIONS) as Operation[], text),
  );
  const prefix = optional(values["prefix"], eventsOf);
  const namesSequences = ["prefix", "size", "events", "depth"].some((name) => name in values);
  const impliedSweep = operation !== undefined ? "steps" : namesSequences ? "sequences" : undefined;
  const selection: Selection = {
    seed: optional(values["seed"], integer) ?? pickSeed(),
    sweep: optional(values["sweep"], (text) => oneOf(["sequences", "steps"], text)) ?? impliedSweep,
    configuration: optional(values["configuration"], (text) =>
      oneOf(Object.keys(CONFIGURATIONS) as Configuration[], text),
    ),
    size: optional(values["size"], (text) => Number(oneOf(["1", "2", "3"], text))),
    eventSet: optional(values["events"], (text) => oneOf(Object.keys(EVENTS) as EventSet[], text)),
    depth: optional(values["depth"], integer),
    sample: optional(values["sample"], (text) => integer(text, 1)),
    operation,
    prefix,
  };
  const single = singleJob(selection, optional(values["sequence"], eventsOf), values["fault"]);
  return { selection, workerCount: integer(values["workers"] ?? "2", 1), single };
}

function singleJob(
  selection: Selection,
  events: Event[] | undefined,
  fault: string | undefined,
): Job | undefined {
  const { seed, configuration = "default", size = 3, eventSet = "all", operation, depth } = selection;
  if (events !== undefined)
    return { kind: "sequence", seed, configuration, size, eventSet, depth: depth ?? events.length, events };
  if (fault === undefined) return undefined;
  if (operation === undefined) throw new Error("--fault needs --operation");
  const job = { kind: "step", seed, configuration, operation } as const;
  const [kind = "", step = ""] = fault.split(":");
  return fault === "none" ? job : { ...job, fault: { kind: oneOf(STEP_FAULTS, kind), step: integer(step) } };
}
