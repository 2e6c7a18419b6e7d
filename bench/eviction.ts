// Benchmark: how well each eviction policy keeps frequently used keys. It accesses a tenth of the keys (the
// "hot" keys) repeatedly, sets `maxmemory` to the current usage and writes more keys. The result is the
// fraction of the hot keys that remain.
import { Client } from "../test/support/client.ts";
import type { Argument } from "../test/support/resp.ts";
import { feed, numbered } from "./feed.ts";
import { infoField, countKeys, ourTarget, redisTarget, type Target, withScope } from "./load.ts";
import type { Findings, Options } from "./report.ts";

const POLICIES = ["allkeys-lru", "allkeys-lfu", "volatile-lru", "volatile-lfu", "volatile-ttl"] as const;
type Policy = (typeof POLICIES)[number];

/** One key in every `HOT` is a hot key. */
const HOT = 10;
/**
 * Number of passes over the hot keys. The passes are over a second apart, because the LRU clock counts
 * seconds.
 */
const ROUNDS = 3;
const INTERVAL_MS = 1100;
const VALUE = "v".repeat(64);
const DAY_SECONDS = 86_400;

const keyOf = (i: number): string => `key:${String(i).padStart(9, "0")}`;

/** Returns the SET request for a key. Under the volatile policies, hot keys get the longest TTL. */
function setOf(i: number, policy: Policy): readonly Argument[] {
  if (policy.startsWith("allkeys")) return ["SET", keyOf(i), VALUE];
  return ["SET", keyOf(i), VALUE, "EX", i % HOT === 0 ? 10 * DAY_SECONDS : DAY_SECONDS + (i % 1000)];
}

/** TOUCH counts as an access, and EXISTS does not. */
const onHotKeys = (command: "TOUCH" | "EXISTS", keys: number): Iterable<readonly Argument[]> =>
  numbered(keys / HOT, (i) => [command, keyOf(i * HOT)]);

interface Kept {
  readonly share: number;
  readonly evicted: number;
}

async function keptBy(target: Target, policy: Policy, keys: number): Promise<Kept> {
  const client = await Client.open(target.port);
  try {
    await client.ok("FLUSHALL");
    await client.ok("CONFIG", "SET", "maxmemory", 0, "maxmemory-policy", policy);
    await feed(
      target.port,
      numbered(keys, (i) => setOf(i, policy)),
    );
    for (let round = 0; round < ROUNDS; round++) {
      await Bun.sleep(INTERVAL_MS);
      for (let again = 0; again < (policy.endsWith("lfu") ? 20 : 1); again++)
        await feed(target.port, onHotKeys("TOUCH", keys));
    }
    const used = await infoField(target.port, "memory", "used_memory");
    const before = await infoField(target.port, "stats", "evicted_keys");
    await client.ok("CONFIG", "SET", "maxmemory", used);
    // Write enough new keys to evict all cold keys and many of the new keys.
    await feed(
      target.port,
      numbered(Math.floor(keys * 1.5), (i) => setOf(keys + i, policy)),
    );
    const evicted = (await infoField(target.port, "stats", "evicted_keys")) - before;
    await client.ok("CONFIG", "SET", "maxmemory", 0);
    const keyCount = await countKeys(target.port);
    if (evicted === 0 || keyCount === 0)
      throw new Error(
        `${target.name} evicted ${evicted} keys and has ${keyCount} left; both must be above 0`,
      );
    const misses = await infoField(target.port, "stats", "keyspace_misses");
    await feed(target.port, onHotKeys("EXISTS", keys));
    const gone = (await infoField(target.port, "stats", "keyspace_misses")) - misses;
    return { share: 1 - gone / Math.ceil(keys / HOT), evicted };
  } finally {
    client.close();
  }
}

export async function run({ isQuick }: Options): Promise<Findings> {
  const keys = isQuick ? 20_000 : 200_000;
  const found: Record<string, Kept[]> = {};
  for (const start of [redisTarget, ourTarget]) {
    await withScope(async (scope) => {
      const target = await start(scope);
      for (const policy of POLICIES) (found[policy] ??= []).push(await keptBy(target, policy, keys));
    });
  }
  const percent = (share: number): string => `${(share * 100).toFixed(1)} %`;
  return {
    tables: [
      {
        title: "hot keys that survive eviction",
        note: `${keys} keys, a tenth of them hot; then ${Math.floor(keys * 1.5)} more keys are written at the memory limit; maxmemory-samples 5`,
        columns: ["policy", "redis-server", "slotmesh", "evicted by redis", "evicted by slotmesh"],
        rows: POLICIES.map((policy) => {
          const [theirs, ours] = found[policy]!;
          return [policy, percent(theirs!.share), percent(ours!.share), theirs!.evicted, ours!.evicted];
        }),
      },
    ],
    figures: Object.fromEntries(
      POLICIES.flatMap((policy) =>
        found[policy]!.map(({ share }, i) => [`${policy} kept: ${["redis-server", "slotmesh"][i]}`, share]),
      ),
    ),
  };
}
