// Benchmark: reuse of memory after deletions (fragmentation). It writes keys of mixed types, deletes a random
// 90% and refills the server with values of other sizes. It compares the resident memory with that of a new
// server that holds an equivalent dataset.
import type { Scope } from "../test/support/cleanup.ts";
import { Random } from "../test/support/random.ts";
import type { Argument } from "../test/support/resp.ts";
import { eventually } from "../test/support/eventually.ts";
import { feed } from "./feed.ts";
import { ourTarget, redisTarget, residentBytes, type Target, withScope } from "./load.ts";
import { type Findings, type Options, ratio } from "./report.ts";

const KEYS = 5_000_000;
const KEPT = 10;
/** Maximum time to wait for resident memory to stop falling. */
const TIMEOUT_MS = 120_000;
const TOLERANCE_BYTES = 4 * 2 ** 20;

/**
 * Returns a request that writes a key of a random type.
 * @param lengthFactor factor applied to the maximum value length
 */
function write(key: string, random: Random, lengthFactor: number): readonly Argument[] {
  const text = (maxLength: number): string =>
    "v".repeat(random.between(8, Math.floor(maxLength * lengthFactor)));
  const kind = random.below(20);
  if (kind < 14) return ["SET", `s${key}`, text(100)];
  const parts = Array.from({ length: random.between(1, 8) }, () => text(20));
  if (kind < 16) return ["RPUSH", `l${key}`, ...parts];
  if (kind < 18) return ["HSET", `h${key}`, ...parts.flatMap((part, i) => [`field:${i}`, part])];
  return ["ZADD", `z${key}`, ...parts.flatMap((part, i) => [i, part + String(i)])];
}

function* writes(
  name: string,
  keys: number,
  seed: number,
  lengthFactor: number,
): Generator<readonly Argument[]> {
  const random = new Random(seed);
  for (let i = 0; i < keys; i++) yield write(`${name}${i}`, random, lengthFactor);
}

/** Yields DEL for a random 90% of the keys that the requests write. */
function* deletions(requests: Iterable<readonly Argument[]>): Generator<readonly Argument[]> {
  const selector = new Random(2);
  for (const [, key] of requests) if (selector.below(KEPT) !== 0) yield ["DEL", key!];
}

/** Waits until resident memory has not fallen for 5 seconds and returns it in bytes. */
async function settledBytes(target: Target): Promise<number> {
  let minBytes = Infinity;
  let sinceMs = performance.now();
  await eventually(
    async () => {
      await Bun.sleep(250);
      const now = residentBytes(target.pid);
      if (now < minBytes - TOLERANCE_BYTES) {
        minBytes = now;
        sinceMs = performance.now();
      }
      return performance.now() - sinceMs > 5000;
    },
    TIMEOUT_MS,
    "resident memory has stopped falling",
  );
  return residentBytes(target.pid);
}

interface Found {
  readonly full: number;
  readonly deleted: number;
  readonly again: number;
  readonly fresh: number;
}

async function measure(start: (scope: Scope) => Promise<Target>, keys: number): Promise<Found> {
  const within = <T>(use: (target: Target) => Promise<T>): Promise<T> =>
    withScope(async (scope) => use(await start(scope)));
  const later = Math.floor(keys * 0.7);
  const used = await within(async (target) => {
    await feed(target.port, writes("a", keys, 1, 1));
    const full = await settledBytes(target);
    await feed(target.port, deletions(writes("a", keys, 1, 1)));
    const deleted = await settledBytes(target);
    await feed(target.port, writes("b", later, 3, 1.6));
    const again = await settledBytes(target);
    return { full, deleted, again };
  });
  const fresh = await within(async (target) => {
    // Write a dataset equivalent to the first server's: as many keys as survived the deletion, then the same
    // refill keys.
    await feed(target.port, writes("a", Math.floor(keys / KEPT), 1, 1));
    await feed(target.port, writes("b", later, 3, 1.6));
    return settledBytes(target);
  });
  return { ...used, fresh };
}

export async function run({ isQuick }: Options): Promise<Findings> {
  const keys = isQuick ? KEYS / 10 : KEYS;
  const figures: Record<string, number> = {};
  const rows: string[][] = [];
  const mib = (bytes: number): string => (bytes / 2 ** 20).toFixed(0);
  for (const [name, start] of [
    ["redis-server", redisTarget],
    ["slotmesh", ourTarget],
  ] as const) {
    const { full, deleted, again, fresh } = await measure(start, keys);
    rows.push([name, mib(full), mib(deleted), mib(again), mib(fresh), ratio(fresh, again)]);
    figures[`fresh to refilled: ${name}`] = fresh / again;
  }
  return {
    tables: [
      {
        title: "memory after deleting 90% of the keys and refilling with other sizes",
        note: `${keys} keys of mixed types, resident memory in MiB; fresh = a new server with an equivalent final dataset`,
        columns: ["server", "filled", "deleted", "refilled", "fresh", "fresh/refilled"],
        rows,
      },
    ],
    figures,
  };
}
