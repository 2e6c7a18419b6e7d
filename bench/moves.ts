// The measurements that the `migration` and `reshard` benchmarks share: the speed of a slot migration, the latency
// and errors that clients see, and how long one huge value stalls other clients.
import { readFileSync, writeFileSync } from "node:fs";
import type { Scope } from "../test/support/cleanup.ts";
import { must } from "../test/support/client.ts";
import { ClusterLoad, type Report } from "../test/support/clusters/cluster-load.ts";
import { tagsFor } from "../test/support/load/slots.ts";
import type { Argument } from "../test/support/resp.ts";
import { feed, numbered } from "./feed.ts";
import { countKeys, processorMs, steadyBytes, withScope } from "./load.ts";
import { Masters, type Start } from "./masters.ts";
import { waitsDuring } from "./probe.ts";
import { compact, type Findings, inTurns, median, type Options, pairedRatio, times } from "./report.ts";

const SLOTS = 4000;
export const KEYS_PER_SLOT = 250;
const VALUE_BYTES = 200;
const ELEMENTS = 1_000_000;

/** Returns the size for `--quick`. With an even smaller size, a migration would finish too soon to measure. */
export const sized = (count: number, { isQuick }: Options): number => (isQuick ? count / 20 : count);

export interface Mover {
  readonly name: string;
  readonly start: Start;
  /** Moves slots from the first `sources` masters to the fourth. Returns the pauses in milliseconds, if it reports any. */
  readonly move: (masters: Masters, slots: number, sources: number) => Promise<readonly number[]>;
}

/** Migrates key by key with redis-cli, whose default pipeline is 10. */
export function keyByKey(name: string, start: Start, pipeline = 10): Mover {
  return {
    name,
    start,
    move: (masters, slots, sources) => masters.move(slots, pipeline, sources).then(() => []),
  };
}

interface Move {
  readonly seconds: number;
  readonly keys: number;
  /** CPU time per key in microseconds, summed over the first three masters. */
  readonly sourceUs: number;
  readonly targetUs: number;
  /** Peak additional memory on the first source, as a fraction of its data size. */
  readonly extra: number;
}

/** Resets a process's peak resident memory and returns a function that reads the new peak in bytes. */
function watchPeak(pid: number): () => number {
  writeFileSync(`/proc/${pid}/clear_refs`, "5");
  return () => Number(/VmHWM:\s+(\d+) kB/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) * 1024;
}

async function moveKeys(scope: Scope, { start, move }: Mover, slots: number, sources: number): Promise<Move> {
  const masters = await Masters.start(scope, start);
  const pids = masters.servers.map(({ child }) => child.pid);
  const emptyBytes = await steadyBytes(pids[0]!);
  await masters.fill(masters.slotsToMove(slots, sources), KEYS_PER_SLOT, VALUE_BYTES);
  const fullBytes = await steadyBytes(pids[0]!);
  const beforeMs = pids.map(processorMs);
  const peak = watchPeak(pids[0]!);
  const beginMs = performance.now();
  await move(masters, slots, sources);
  const seconds = (performance.now() - beginMs) / 1000;
  const extra = (peak() - fullBytes) / (fullBytes - emptyBytes);
  const keys = await countKeys(masters.target.port);
  const usedUs = pids.map((pid, i) => ((processorMs(pid) - beforeMs[i]!) * 1000) / keys);
  return { seconds, keys, extra, sourceUs: usedUs[0]! + usedUs[1]! + usedUs[2]!, targetUs: usedUs[3]! };
}

/**
 * @param movers the baseline, and slotmesh
 * @param figure the name of their ratio
 */
export async function measureSpeed(
  movers: readonly Mover[],
  sources: 1 | 3,
  figure: string,
  options: Options,
): Promise<Findings> {
  const slots = sized(SLOTS, options);
  const moves = await inTurns(movers, options.rounds, (mover) =>
    withScope((scope) => moveKeys(scope, mover, slots, sources)),
  );
  const rates = moves.map((all) => all.map(({ keys, seconds }) => keys / seconds));
  const faster = pairedRatio(rates[1]!, rates[0]!);
  const figures = { [`${figure}: ratio`]: faster };
  const rows = movers.map(({ name }, i) => {
    const of = (field: keyof Move): number => median(moves[i]!.map((move) => move[field]));
    figures[`extra memory of a source, ${name}`] = of("extra");
    return [
      name,
      compact(of("keys")),
      of("seconds").toFixed(1),
      compact(median(rates[i]!)),
      i === 0 ? "" : times(faster),
      of("sourceUs").toFixed(1),
      of("targetUs").toFixed(1),
      `${(of("extra") * 100).toFixed(1)} %`,
    ];
  });
  const table = {
    title: `${slots} slots moved from ${sources === 1 ? "one master to another" : "three masters to a fourth"}`,
    note: `${KEYS_PER_SLOT} strings of ${VALUE_BYTES} bytes per slot; µs/key = CPU time of the three old masters together and of the target; extra memory = peak on a source, relative to its data; medians of ${options.rounds} runs on new servers`,
    columns: ["", "keys", "seconds", "keys/s", "ratio", "source µs/key", "target µs/key", "extra memory"],
    rows,
  };
  return { tables: [table], figures };
}

type ReportFigure = { [Field in keyof Report]: Report[Field] extends number ? Field : never }[keyof Report];

/** @param keysPerSlot the keys that exist before the clients write further ones */
export async function measureUnderLoad(
  movers: readonly Mover[],
  keysPerSlot: number,
  options: Options,
): Promise<Findings> {
  const slots = sized(SLOTS, options);
  const runs = await inTurns(movers, options.rounds, ({ start, move }) =>
    withScope(async (scope) => {
      const masters = await Masters.start(scope, start);
      const moving = masters.slotsToMove(slots);
      await masters.fill(moving, keysPerSlot, VALUE_BYTES);
      const load = new ClusterLoad({ ports: masters.ports.slice(0, 3), slots: moving, seed: 1 });
      scope.defer(() => load.close());
      await load.start();
      return { pausesMs: await move(masters, slots, 3), report: await load.stop() };
    }),
  );
  const figures: Record<string, number> = {};
  const rows = movers.map(({ name }, i) => {
    const all = (field: ReportFigure): number[] => runs[i]!.map(({ report }) => report[field]);
    const sum = (field: ReportFigure): number => all(field).reduce((a, b) => a + b);
    const longest = Math.max(...all("longestMs"));
    const pauses = runs[i]!.flatMap(({ pausesMs }) => pausesMs);
    figures[`under load, ${name}: errors`] = sum("errors");
    figures[`under load, ${name}: lost, stale or wrong`] = sum("lost") + sum("stale") + sum("wrong");
    figures[`under load, ${name}: longest ms`] = longest;
    if (pauses.length > 0) figures[`under load, ${name}: pause ms`] = median(pauses);
    return [
      name,
      compact(median(all("requests"))),
      median(all("seconds")).toFixed(1),
      sum("errors"),
      `${sum("lost")} ${sum("stale") + sum("wrong")}`,
      `${sum("moved")} ${sum("asked")} ${sum("tryAgain")}`,
      median(all("p50Ms")).toFixed(2),
      median(all("p999Ms")).toFixed(1),
      longest.toFixed(1),
      pauses.length > 0 ? `${median(pauses)} (${Math.max(...pauses)})` : "",
    ];
  });
  const table = {
    title: `${slots} slots moved from three masters to a fourth while 8 cluster clients write and read back`,
    note: `latency in ms, including redirections; pause = ms during which no node served the slots, median (maximum); ${keysPerSlot} keys per slot; error and redirection counts are totals of ${options.rounds} migrations, longest is the maximum, the rest are medians`,
    columns: [
      "",
      "requests",
      "seconds",
      "errors",
      "lost, stale",
      "MOVED ASK TRYAGAIN",
      "p50",
      "p99.9",
      "longest",
      "pause",
    ],
    rows,
  };
  return { tables: [table], figures };
}

export interface HugeValue {
  readonly name: string;
  /** Returns the request that adds the i-th element. */
  readonly add: (key: string, element: string, i: number) => readonly Argument[];
  readonly lengthCommand: string;
}

export const HASH: HugeValue = {
  name: "hash",
  add: (key, field, i) => ["HSET", key, field, i],
  lengthCommand: "HLEN",
};

interface Stall {
  readonly seconds: number;
  /** The worst PING latencies. */
  readonly sourceMs: number;
  readonly targetMs: number;
}

async function moveValue(
  scope: Scope,
  { start, move }: Mover,
  value: HugeValue,
  elements: number,
): Promise<Stall> {
  const masters = await Masters.start(scope, start);
  const key = `{${tagsFor(masters.slotsToMove(1, 1))[0]}}`;
  await feed(
    masters.source.port,
    numbered(elements, (i) => value.add(key, `element:${String(i).padStart(9, "0")}`, i)),
  );
  let seconds = 0;
  let targetMs = 0;
  const moving = async (): Promise<void> => {
    const beginMs = performance.now();
    await move(masters, 1, 1);
    seconds = (performance.now() - beginMs) / 1000;
  };
  const atTarget = async (): Promise<void> => {
    targetMs = (await waitsDuring(masters.target.port, moving)).worstMs;
  };
  const { worstMs: sourceMs } = await waitsDuring(masters.source.port, atTarget);
  const found = Number(await must(masters.target, value.lengthCommand, key));
  if (found !== elements) throw new Error(`${value.name}: the target has ${found} of ${elements} elements`);
  return { seconds, sourceMs, targetMs };
}

export async function measureHugeValues(
  movers: readonly Mover[],
  values: readonly HugeValue[],
  options: Options,
): Promise<Findings> {
  const elements = sized(ELEMENTS, options);
  const figures: Record<string, number> = {};
  const rows: string[][] = [];
  for (const value of values) {
    const found = await inTurns(movers, options.rounds, (mover) =>
      withScope((scope) => moveValue(scope, mover, value, elements)),
    );
    for (const [i, stalls] of found.entries()) {
      const name = `${value.name}, ${movers[i]!.name}`;
      const sourceMs = Math.max(...stalls.map((stall) => stall.sourceMs));
      const targetMs = Math.max(...stalls.map((stall) => stall.targetMs));
      figures[`${name}: longest ms at the source`] = sourceMs;
      figures[`${name}: longest ms at the target`] = targetMs;
      const seconds = median(stalls.map((stall) => stall.seconds));
      rows.push([name, seconds.toFixed(2), sourceMs.toFixed(1), targetMs.toFixed(1)]);
    }
  }
  const table = {
    title: `migration of one value with ${elements} elements`,
    note: `worst PING latency in ms on the source and on the target, over ${options.rounds} runs`,
    columns: ["", "seconds", "at the source", "at the target"],
    rows,
  };
  return { tables: [table], figures };
}
