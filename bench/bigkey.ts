// Benchmarks the latency that other clients see on the source and target nodes during the atomic migration of
// a slot with one 1 GiB hash. The slot migrates back and forth. The baseline is the latency in the idle
// period before each migration.
import { must } from "../test/support/client.ts";
import type { Scope } from "../test/support/cleanup.ts";
import { tagsFor } from "../test/support/load/slots.ts";
import { startSlotmesh } from "../test/support/servers.ts";
import { migrateSlots } from "../test/support/migration/atomic-migration.ts";
import { feed } from "./feed.ts";
import { processorMs, withScope } from "./load.ts";
import { Masters } from "./masters.ts";
import { PacedProber, type PacedWaits } from "./paced-probe.ts";
import { type Findings, median, type Options, type Table, times } from "./report.ts";

const BYTES = 2 ** 30;
const QUICK = 20;
const IDLE_MS = 4000;
/** Time allowed for the source to delete the migrated keys. */
const DELETION_MS = 1000;
/** Random text for field values. Repetitive values would compress to almost nothing in the snapshot. */
const RANDOM_TEXT = Buffer.from(crypto.getRandomValues(new Uint8Array(49_152)))
  .toString("base64")
  .repeat(8);
/** Size of one field, name plus value, in the two variants of the benchmark. */
const SMALL_BYTES = 256;
const LARGE_BYTES = 262_144;

interface NodeResult {
  readonly idle: PacedWaits;
  readonly moving: PacedWaits;
  /** CPU usage during the migration, as a fraction of one core. */
  readonly share: number;
}

interface Move {
  readonly seconds: number;
  readonly ends: readonly [source: NodeResult, target: NodeResult];
}

async function moves(scope: Scope, fieldBytes: number, bytes: number, rounds: number): Promise<Move[]> {
  const masters = await Masters.start(scope, startSlotmesh);
  const [slot] = masters.slotsToMove(1, 1);
  // Give the target node a slot of its own. Otherwise the return trip would take away its last slot, and it
  // would become a replica.
  await migrateSlots(masters.nodes[0]!, [slot! + 1], masters.nodes[3]!.id);
  const key = `{${tagsFor([slot!])[0]}}`;
  const count = Math.floor(bytes / fieldBytes);
  await feed(masters.source.port, fields(key, count, fieldBytes));
  const ends = [
    { server: masters.source, node: masters.nodes[0]! },
    { server: masters.target, node: masters.nodes[3]! },
  ].map(({ server: { port, child }, node: { id } }) => ({ port, id, pid: child.pid }));
  const prober = await PacedProber.start(scope, ends);
  const found: Move[] = [];
  for (let move = 0; move < 2 * rounds; move++) {
    const isReturnTrip = move % 2 === 1;
    const order = isReturnTrip ? [1, 0] : [0, 1];
    const [from, to] = order.map((i) => ends[i]!);
    await prober.waits();
    await Bun.sleep(IDLE_MS);
    const idle = await prober.waits();
    const used = ends.map(({ pid }) => processorMs(pid));
    const beginMs = performance.now();
    await migrateSlots({ port: from!.port, slots: [String(slot)] }, [slot!], to!.id);
    const ms = performance.now() - beginMs;
    const shares = ends.map(({ pid }, i) => (processorMs(pid) - used[i]!) / ms);
    await Bun.sleep(DELETION_MS);
    const moving = await prober.waits();
    const [source, target] = order.map((end) => ({
      idle: idle[end]!,
      moving: moving[end]!,
      share: shares[end]!,
    }));
    found.push({ seconds: ms / 1000, ends: [source!, target!] });
  }
  const length = Number(await must(masters.source, "HLEN", key));
  if (length !== count) throw new Error(`the hash has ${length} of ${count} fields after the migrations`);
  return found;
}

function* fields(key: string, count: number, bytes: number): Generator<readonly string[]> {
  const fieldsPerRequest = Math.max(1, Math.floor(16_384 / bytes));
  for (let i = 0; i < count; i += fieldsPerRequest) {
    const pairs = Array.from({ length: Math.min(fieldsPerRequest, count - i) }, (_, j) => {
      const field = `field:${String(i + j).padStart(9, "0")}`;
      const from = ((i + j) * 7919) % 65_536;
      return [field, RANDOM_TEXT.slice(from, from + bytes - field.length)];
    });
    yield ["HSET", key, ...pairs.flat()];
  }
}

async function measure(fieldBytes: number, { isQuick, rounds }: Options): Promise<Findings> {
  const bytes = isQuick ? BYTES / QUICK : BYTES;
  const found = await withScope((scope) => moves(scope, fieldBytes, bytes, rounds));
  const figures: Record<string, number> = {};
  const rows = ["source", "target"].map((end, i) => {
    const all = found.map(({ ends }) => ends[i]!);
    const of = (read: (one: NodeResult) => number): number => median(all.map(read));
    const ratio = of(({ idle, moving }) => idle.p999Ms / moving.p999Ms);
    const longest = Math.max(...all.map(({ moving }) => moving.worstMs));
    figures[`${end}: p99.9 ratio to an idle node`] = ratio;
    figures[`${end}: longest wait ms`] = longest;
    return [
      end,
      median(found.map(({ seconds }) => seconds)).toFixed(1),
      of(({ idle }) => idle.p999Ms).toFixed(1),
      of(({ moving }) => moving.p999Ms).toFixed(1),
      times(ratio),
      longest.toFixed(1),
      Math.max(...all.map(({ moving }) => moving.workMs)).toFixed(1),
      `${(of(({ share }) => share) * 100).toFixed(0)} %`,
    ];
  });
  const table: Table = {
    title: `migration of a slot with one ${Math.round(bytes / 2 ** 20)} MiB hash, ${fieldBytes} bytes per field`,
    note: `PING latency in ms, one PING per ms; idle, moving = p99.9 before and during the migration; longest = maximum; event loop = most event-loop CPU time during one PING; core = CPU usage of the node; medians of ${2 * rounds} migrations, except for the maxima`,
    columns: ["", "seconds", "idle", "moving", "idle/moving", "longest", "event loop", "core"],
    rows,
  };
  return { tables: [table], figures };
}

/** Runs the benchmark with millions of small fields. */
export const run = (options: Options): Promise<Findings> => measure(SMALL_BYTES, options);

/** Runs the benchmark with a few thousand large fields. */
export const runLarge = (options: Options): Promise<Findings> => measure(LARGE_BYTES, options);
