// Benchmark: atomic slot migration in slotmesh, compared with key-by-key migration between redis-server nodes
// using redis-cli. It measures speed, extra memory on the source, and the latency and errors that clients
// see.
//
// An atomic migration ends with a short "pause", during which no node serves the slots while their ownership
// is transferred.
import { readFileSync, writeFileSync } from "node:fs";
import { Client } from "../test/support/client.ts";
import { Scope } from "../test/support/cleanup.ts";
import { SLOT_COUNT } from "../assembly/abi.ts";
import { MAX_KEYS_PER_BATCH } from "../src/admin/reshard/slot-moves.ts";
import { splitIntoBatches } from "../src/admin/reshard/slot-plan.ts";
import { ClusterLoad, type Report } from "../test/support/clusters/cluster-load.ts";
import { tagsFor } from "../test/support/load/slots.ts";
import { migrateSlots, ownsSlot } from "../test/support/migration/atomic-migration.ts";
import { startSlotmesh, startRedis } from "../test/support/servers.ts";
import { feed } from "./feed.ts";
import { countKeys, processorMs, steadyBytes } from "./load.ts";
import { Masters } from "./masters.ts";
import { waitsDuring } from "./probe.ts";
import { compact, type Findings, median, type Options, pairedRatio, type Table, times } from "./report.ts";

const SLOTS = 4000;
const KEYS_PER_SLOT = 250;
const VALUE_BYTES = 200;
/** Number of fields in the large hash that `longHash` migrates. */
const ELEMENTS = 1_000_000;
/**
 * `--quick` divides the work by this factor. With a larger factor, a migration would finish too soon to
 * measure.
 */
const QUICK = 20;

const MOVERS = [
  { name: "redis-server, redis-cli", start: startRedis, move: migrateKeyByKey },
  { name: "slotmesh, MIGRATESLOTS", start: startSlotmesh, move: migrateAtomically },
] as const;
type Mover = (typeof MOVERS)[number];

/**
 * Migrates key by key, with redis-cli's default pipeline of 10. Returns no pause times, because redis-cli
 * does not report any.
 */
async function migrateKeyByKey(masters: Masters, slots: number, sources = 3): Promise<readonly number[]> {
  await masters.move(slots, 10, sources);
  return [];
}

/**
 * Migrates atomically, one source master at a time and in batches of slots, like `slotmesh rebalance`.
 * Returns each batch's pause in milliseconds.
 */
async function migrateAtomically(masters: Masters, slots: number, sources = 3): Promise<readonly number[]> {
  const moving = masters.slotsToMove(slots, sources);
  const target = masters.nodes[3]!.id;
  const pausesMs: number[] = [];
  const keys = new Float64Array(SLOT_COUNT).fill(KEYS_PER_SLOT);
  for (const node of masters.nodes.slice(0, sources)) {
    const own = { source: node.id, target, slots: moving.filter((slot) => ownsSlot(node, slot)) };
    for (const piece of splitIntoBatches(own, keys, MAX_KEYS_PER_BATCH))
      pausesMs.push(await migrateSlots(node, piece.slots, target));
  }
  return pausesMs;
}

interface Move {
  readonly seconds: number;
  readonly keys: number;
  /** CPU time of all nodes per key, in microseconds. */
  readonly processorUs: number;
  /** Peak additional memory on the source, as a fraction of its data size. */
  readonly extra: number;
}

/** Resets a process's peak resident memory and returns a function that reads the new peak in bytes. */
function watchPeak(pid: number): () => number {
  writeFileSync(`/proc/${pid}/clear_refs`, "5");
  return () => Number(/VmHWM:\s+(\d+) kB/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) * 1024;
}

async function moveKeys({ start, move }: Mover, slots: number): Promise<Move> {
  const scope = new Scope();
  try {
    const masters = await Masters.start(scope, start);
    const emptyBytes = await steadyBytes(masters.source.child.pid);
    await masters.fill(masters.slotsToMove(slots, 1), KEYS_PER_SLOT, VALUE_BYTES);
    const usedMs = (): number => masters.servers.reduce((sum, { child }) => sum + processorMs(child.pid), 0);
    const fullBytes = await steadyBytes(masters.source.child.pid);
    const beforeMs = usedMs();
    const peak = watchPeak(masters.source.child.pid);
    const beginMs = performance.now();
    await move(masters, slots, 1);
    const seconds = (performance.now() - beginMs) / 1000;
    const extra = (peak() - fullBytes) / (fullBytes - emptyBytes);
    const keys = await countKeys(masters.target.port);
    return { seconds, keys, extra, processorUs: ((usedMs() - beforeMs) * 1000) / keys };
  } finally {
    await scope.close();
  }
}

async function speed(slots: number, rounds: number, figures: Record<string, number>): Promise<Table> {
  const moves: Move[][] = [[], []];
  for (let round = 0; round < rounds; round++)
    for (const [i, mover] of MOVERS.entries()) moves[i]!.push(await moveKeys(mover, slots));
  const rates = moves.map((all) => all.map(({ keys, seconds }) => keys / seconds));
  const faster = pairedRatio(rates[1]!, rates[0]!);
  figures["keys per second: ratio"] = faster;
  const rows = MOVERS.map(({ name }, i) => {
    const of = (read: (move: Move) => number): number => median(moves[i]!.map(read));
    const extra = of((one) => one.extra);
    figures[`extra memory of a source, ${name}`] = extra;
    return [
      name,
      compact(of(({ keys }) => keys)),
      of(({ seconds }) => seconds).toFixed(1),
      compact(median(rates[i]!)),
      i === 0 ? "" : times(faster),
      of(({ processorUs }) => processorUs).toFixed(1),
      `${(extra * 100).toFixed(1)} %`,
    ];
  });
  return {
    title: `${slots} slots moved from one master to another`,
    note: `${KEYS_PER_SLOT} strings of ${VALUE_BYTES} bytes per slot; µs/key = CPU time of all nodes; extra memory = peak on the source, relative to its data; medians of ${rounds} runs on new servers`,
    columns: ["", "keys", "seconds", "keys/s", "ratio", "µs/key", "extra memory"],
    rows,
  };
}

interface Loaded {
  readonly report: Report;
  readonly pausesMs: readonly number[];
}

async function moveUnderLoad({ start, move }: Mover, slots: number): Promise<Loaded> {
  const scope = new Scope();
  try {
    const masters = await Masters.start(scope, start);
    const moving = masters.slotsToMove(slots);
    await masters.fill(moving, KEYS_PER_SLOT, VALUE_BYTES);
    const load = new ClusterLoad({ ports: masters.ports.slice(0, 3), slots: moving, seed: 1 });
    scope.defer(() => load.close());
    await load.start();
    const pausesMs = await move(masters, slots);
    return { report: await load.stop(), pausesMs };
  } finally {
    await scope.close();
  }
}

async function underLoad(
  slots: number,
  rounds: number,
  figures: Record<string, number>,
  movers: readonly Mover[] = MOVERS,
): Promise<Table> {
  const all: Loaded[][] = movers.map(() => []);
  for (let round = 0; round < rounds; round++)
    for (const [i, mover] of movers.entries()) all[i]!.push(await moveUnderLoad(mover, slots));
  const rows = movers.map(({ name }, i) => {
    const reports = all[i]!.map(({ report }) => report);
    const sum = (read: (report: Report) => number): number =>
      reports.reduce((total, one) => total + read(one), 0);
    const wrong = sum(({ lost, stale, wrong: nonsense }) => lost + stale + nonsense);
    const longest = Math.max(...reports.map(({ longestMs }) => longestMs));
    const pauses = all[i]!.flatMap(({ pausesMs }) => pausesMs);
    figures[`under load, ${name}: errors`] = sum(({ errors }) => errors);
    figures[`under load, ${name}: lost, stale or wrong`] = wrong;
    figures[`under load, ${name}: longest ms`] = longest;
    if (pauses.length > 0) figures[`under load, ${name}: pause ms`] = median(pauses);
    return [
      name,
      compact(median(reports.map(({ requests }) => requests))),
      median(reports.map(({ seconds }) => seconds)).toFixed(1),
      sum(({ errors }) => errors),
      wrong,
      `${sum(({ moved }) => moved)} ${sum(({ asked }) => asked)} ${sum(({ tryAgain }) => tryAgain)}`,
      median(reports.map(({ p999Ms }) => p999Ms)).toFixed(1),
      longest.toFixed(1),
      pauses.length > 0 ? `${median(pauses)} (${Math.max(...pauses)})` : "",
    ];
  });
  return {
    title: `${slots} slots moved from three masters to a fourth while 8 cluster clients write and read back`,
    note: `latency in ms, including redirections; pause = ms during which no node served the slots, median (maximum); ${KEYS_PER_SLOT} keys per slot; error and redirection counts are totals of ${rounds} migrations, longest is the maximum, the rest are medians`,
    columns: [
      "",
      "requests",
      "seconds",
      "errors",
      "lost, stale",
      "MOVED ASK TRYAGAIN",
      "p99.9",
      "longest",
      "pause",
    ],
    rows,
  };
}

/**
 * Migrates a slot with one large hash. Returns the duration and the worst PING latency (ms) on the source and
 * the target.
 */
async function moveValue(
  { start, move }: Mover,
  elements: number,
): Promise<readonly [seconds: number, source: number, target: number]> {
  const scope = new Scope();
  try {
    const masters = await Masters.start(scope, start);
    const [slot] = masters.slotsToMove(1, 1);
    const key = `{${tagsFor([slot!])[0]}}`;
    await feed(masters.source.port, fields(key, elements));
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
    const { worstMs } = await waitsDuring(masters.source.port, atTarget);
    const client = await Client.open(masters.target.port);
    const found = await client.ask("HLEN", key);
    client.close();
    if (found !== elements)
      throw new Error(`the hash has the wrong length on the target: ${JSON.stringify(found)}`);
    return [seconds, worstMs, targetMs];
  } finally {
    await scope.close();
  }
}

function* fields(key: string, count: number): Generator<readonly string[]> {
  for (let i = 0; i < count; i++) yield ["HSET", key, `field:${String(i).padStart(9, "0")}`, String(i)];
}

async function longHash(elements: number, rounds: number, figures: Record<string, number>): Promise<Table> {
  const rows: string[][] = [];
  for (const mover of MOVERS) {
    const found: (readonly [number, number, number])[] = [];
    for (let round = 0; round < rounds; round++) found.push(await moveValue(mover, elements));
    const worst = (i: number): number => Math.max(...found.map((one) => one[i]!));
    figures[`a long hash, ${mover.name}: longest ms at the source`] = worst(1);
    figures[`a long hash, ${mover.name}: longest ms at the target`] = worst(2);
    rows.push([
      mover.name,
      median(found.map(([seconds]) => seconds)).toFixed(2),
      worst(1).toFixed(1),
      worst(2).toFixed(1),
    ]);
  }
  return {
    title: `migration of a slot with one hash of ${elements} fields`,
    note: `worst PING latency in ms on the source and on the target, over ${rounds} runs`,
    columns: ["", "seconds", "at the source", "at the target"],
    rows,
  };
}

export async function run({ isQuick, rounds }: Options): Promise<Findings> {
  const slots = isQuick ? SLOTS / QUICK : SLOTS;
  const figures: Record<string, number> = {};
  const tables = [
    await speed(slots, rounds, figures),
    await underLoad(slots, rounds, figures),
    await longHash(isQuick ? ELEMENTS / QUICK : ELEMENTS, rounds, figures),
  ];
  return { tables, figures };
}

/**
 * Runs only the migration under load, which measures the pause during the ownership transfer. A round takes a
 * few seconds.
 */
export async function runOwnershipTransfer({ isQuick, rounds }: Options): Promise<Findings> {
  const figures: Record<string, number> = {};
  const tables = [await underLoad(isQuick ? SLOTS / QUICK : SLOTS, rounds, figures, MOVERS.slice(1))];
  return { tables, figures };
}
