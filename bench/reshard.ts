// Benchmark: key-by-key resharding from three masters to a fourth with redis-cli, for slotmesh and
// redis-server. It measures the overhead per slot, the speed, the latency and errors that clients see, and
// how long one huge value stalls other clients.
import { withScope } from "./load.ts";
import { KINDS } from "./masters.ts";
import {
  HASH,
  type HugeValue,
  keyByKey,
  measureHugeValues,
  measureSpeed,
  measureUnderLoad,
  sized,
} from "./moves.ts";
import { type Findings, inTurns, median, mergeFindings, type Options } from "./report.ts";
import { stepCosts, STEPS } from "./slot-steps.ts";

/** Values for --cluster-pipeline: redis-cli's default, and a larger value at which round trips matter less. */
const PIPELINES = [10, 100];
const LOADED_KEYS_PER_SLOT = 50;
const STEP_SLOTS = 1000;

const VALUES: readonly HugeValue[] = [
  { name: "list", add: (key, element) => ["RPUSH", key, element], lengthCommand: "LLEN" },
  HASH,
  { name: "sorted set", add: (key, member, i) => ["ZADD", key, i, member], lengthCommand: "ZCARD" },
];

async function measureSteps(slots: number, rounds: number): Promise<Findings> {
  const figures: Record<string, number> = {};
  const costs = await inTurns(KINDS, rounds, ([, start]) =>
    withScope((scope) => stepCosts(scope, start, slots)),
  );
  const rows = KINDS.map(([name], kind) => {
    const took = STEPS.map((_, i) => median(costs[kind]!.map(({ microseconds }) => microseconds[i]!)));
    const used = [0, 1, 2].map((i) => median(costs[kind]!.map(({ processor }) => processor[i]!)));
    figures[`an empty slot, ${name}: µs`] = took.reduce((sum, us) => sum + us, 0);
    return [name].concat([...took, ...used].map((us) => us.toFixed(0)));
  });
  const table = {
    title: "fixed cost of migrating one slot",
    note: `latency of each request and CPU time per slot, in microseconds; ${slots} empty slots, medians of ${rounds} runs`,
    columns: ["", ...STEPS, "source cpu", "target cpu", "others cpu"],
    rows,
  };
  return { tables: [table], figures };
}

export async function run(options: Options): Promise<Findings> {
  const parts = [await measureSteps(sized(STEP_SLOTS, options), options.rounds)];
  for (const pipeline of PIPELINES) {
    const movers = KINDS.map(([name, start]) => keyByKey(`${name}, pipeline ${pipeline}`, start, pipeline));
    parts.push(await measureSpeed(movers, 3, `keys per second, pipeline ${pipeline}`, options));
  }
  const movers = KINDS.map(([name, start]) => keyByKey(name, start));
  parts.push(await measureUnderLoad(movers, LOADED_KEYS_PER_SLOT, options));
  parts.push(await measureHugeValues(movers, VALUES, options));
  return mergeFindings(parts);
}
