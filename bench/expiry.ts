// Benchmark: active expiry. While a million keys expire over 30 seconds, it measures the fraction of stored
// keys that have already expired, and the latency of PING.
import { Random } from "../test/support/random.ts";
import type { Argument } from "../test/support/resp.ts";
import { feed } from "./feed.ts";
import { countKeys, ourTarget, redisTarget, type Target, withScope } from "./load.ts";
import { waitsDuring } from "./probe.ts";
import type { Findings, Options } from "./report.ts";

const KEYS = 1_000_000;
/** Time between the first and the last expiry. */
const SPAN_MS = 30_000;
const POLL_MS = 250;
const HOUR_MS = 3_600_000;
const VALUE = "v".repeat(32);

interface Found {
  /**
   * Peak fraction of the stored keys that had expired but were not deleted yet. Sampling stops once 90% of
   * the keys have reached their expiry time.
   */
  readonly share: number;
  readonly worstMs: number;
  readonly p999Ms: number;
}

async function measure(target: Target, keys: number, spanMs: number): Promise<Found> {
  const random = new Random(1);
  const expiriesMs = Float64Array.from({ length: keys }, () => random.unit() * spanMs);
  function* writes(firstMs: number): Generator<readonly Argument[]> {
    for (const [i, afterMs] of expiriesMs.entries())
      yield ["SET", `key:${i}`, VALUE, "PXAT", Math.floor(firstMs + afterMs)];
  }
  // Write the keys twice. The first pass measures how long writing takes. The second pass uses that duration
  // to choose expiry times that all fall after the writing has finished.
  const startMs = Date.now();
  await feed(target.port, writes(startMs + HOUR_MS));
  const firstMs = Date.now() + 2 * (Date.now() - startMs) + 1000;
  await feed(target.port, writes(firstMs));
  if (Date.now() > firstMs) throw new Error("keys expired before all keys were written");
  expiriesMs.sort();
  let share = 0;
  const waits = await waitsDuring(target.port, async () => {
    let alive = keys;
    while (alive > keys / 10) {
      await Bun.sleep(POLL_MS);
      const keyCount = await countKeys(target.port);
      const now = Date.now();
      alive = expiriesMs.length - expiriesMs.findIndex((afterMs) => firstMs + afterMs > now);
      if (alive <= keys) share = Math.max(share, (keyCount - alive) / keyCount);
    }
  });
  return { share, worstMs: waits.worstMs, p999Ms: waits.p999Ms };
}

export async function run({ isQuick }: Options): Promise<Findings> {
  const keys = isQuick ? KEYS / 10 : KEYS;
  const spanMs = isQuick ? SPAN_MS / 6 : SPAN_MS;
  const figures: Record<string, number> = {};
  const rows: string[][] = [];
  for (const [name, start] of [
    ["redis-server", redisTarget],
    ["slotmesh", ourTarget],
  ] as const) {
    await withScope(async (scope) => {
      const { share, worstMs, p999Ms } = await measure(await start(scope), keys, spanMs);
      rows.push([name, `${(share * 100).toFixed(1)} %`, p999Ms.toFixed(2), worstMs.toFixed(2)]);
      figures[`dead but there, share: ${name}`] = share;
      figures[`worst wait, ms: ${name}`] = worstMs;
    });
  }
  return {
    tables: [
      {
        title: "expired keys that are not yet deleted",
        note: `${keys} keys that expire within ${spanMs / 1000} s; dead = peak fraction of the stored keys that had expired; PING latency in ms`,
        columns: ["server", "dead", "p99.9", "worst"],
        rows,
      },
    ],
    figures,
  };
}
