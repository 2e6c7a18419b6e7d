// Tests the proxy's SCAN while shards are added, removed and failed over. A simulated shard returns its keys
// in a different order after a failover, because each redis-server process has its own hash seed.
import { expect, test } from "bun:test";
import { ShardOrder } from "../../../../src/proxy/routing/shard-scan.ts";
import { type Random, seeded } from "../../../support/random.ts";

interface Shard {
  readonly name: string;
  readonly address: string;
  readonly keys: readonly string[];
}

const keysOf = (name: string): string[] => Array.from({ length: 6 }, (_, i) => `${name}/${i}`);

let ports = 0;
const shard = (random: Random, name: string): Shard => ({
  name,
  address: `10.0.0.1:${++ports}`,
  keys: random.shuffle(keysOf(name)),
});

/** Runs one SCAN step and returns the next cursor. */
function step(shards: readonly Shard[], cursor: bigint, seen: Set<string>): bigint {
  const order = new ShardOrder(shards);
  const stop = order.positionAt(cursor);
  if (stop === undefined) return 0n;
  const { keys } = shards[stop.index]!;
  seen.add(keys[Number(stop.shardCursor)]!);
  const next = stop.shardCursor + 1n;
  return order.cursorAfter(stop, next === BigInt(keys.length) ? 0n : next);
}

test("SCAN returns every key of the remaining shards, however other shards are added and removed", async () => {
  await seeded((random) => {
    for (let round = 0; round < 100; round++) {
      const staying = Array.from({ length: random.between(1, 5) }, (_, i) =>
        shard(random, `stays-${round}-${i}`),
      );
      let temporary = Array.from({ length: random.below(4) }, (_, i) => shard(random, `goes-${round}-${i}`));
      const seen = new Set<string>();
      let cursor = 0n;
      let steps = 0;
      do {
        cursor = step(random.shuffle([...staying, ...temporary]), cursor, seen);
        expect(cursor).toBeLessThan(2n ** 64n);
        if (random.chance(0.2)) temporary = temporary.filter(() => random.chance(0.5));
        if (random.chance(0.2)) temporary.push(shard(random, `comes-${round}-${steps}`));
        const failedOver = random.below(staying.length);
        if (random.chance(0.1)) staying[failedOver] = shard(random, staying[failedOver]!.name);
      } while (cursor !== 0n && ++steps < 1000);
      expect(cursor).toBe(0n);
      for (const { name } of staying) for (const key of keysOf(name)) expect(seen).toContain(key);
    }
  });
});

test("shards with the same cursor hash are all scanned", () => {
  // The proxy's cursor identifies a shard by hashes of its name and address. With 5000 names, the 12-bit name
  // hashes collide. All shards have the same address, so the address hashes collide too.
  const shards = Array.from({ length: 5000 }, (_, i) => ({
    name: `shard${i}`,
    address: "",
    keys: [`key${i}`],
  }));
  const order = new ShardOrder(shards);
  const visited = new Set<number>();
  let cursor = 0n;
  do {
    const stop = order.positionAt(cursor)!;
    visited.add(stop.index);
    cursor = order.cursorAfter(stop, 0n);
  } while (cursor !== 0n);
  expect(visited.size).toBe(shards.length);
});
