// Part of the memory benchmark: how much of `maxmemory`, and of the resident memory, a full cache's values fill.
import type { Scope } from "../test/support/cleanup.ts";
import { feed, numbered } from "./feed.ts";
import { keyOf, steadyBytes, withScope } from "./load.ts";
import { type Product, startProduct } from "./peers/products.ts";
import { compareWithBest } from "./peers/statistics.ts";
import type { Table } from "./report.ts";

interface Cache {
  readonly name: string;
  readonly sizeOf: (index: number) => number;
}

const MAX_MEMORY_MIB = 256;
const MAX_MEMORY = MAX_MEMORY_MIB * 2 ** 20;
const BYTES = Buffer.alloc(2 ** 20, "v");
export const CACHES: readonly Cache[] = [
  ...[5, 36, 130].map((kib) => ({ name: `cache of ${kib} KB values`, sizeOf: () => kib * 1024 })),
  { name: "cache of 1 KB to 1 MB values", sizeOf: (i) => Math.floor(1024 ** (1 + ((i * Math.SQRT2) % 1))) },
];
const BASES = ["maxmemory", "resident growth"] as const;
const SUM_LENGTHS =
  "local n = 0 for _, key in ipairs(redis.call('KEYS', '*')) do n = n + redis.call('STRLEN', key) end return n";

/** Returns the values' percentage of each of BASES. */
async function measure(scope: Scope, product: Product, { sizeOf }: Cache): Promise<[string, number[]]> {
  const directives = {
    "cluster-enabled": "no",
    maxmemory: `${MAX_MEMORY}`,
    "maxmemory-policy": "allkeys-lru",
  };
  const server = await startProduct(scope, product, directives);
  const emptyBytes = await steadyBytes(server.child.pid);
  let count = 0;
  for (let bytes = 0; bytes < 2 * MAX_MEMORY; count++) bytes += sizeOf(count);
  await feed(
    server.port,
    numbered(count, (i) => ["SET", keyOf(i), BYTES.subarray(0, sizeOf(i))]),
  );
  const grownBytes = (await steadyBytes(server.child.pid)) - emptyBytes;
  const valueBytes = Number(await (await server.connect()).must("EVAL", SUM_LENGTHS, 0));
  return [server.name, [MAX_MEMORY, grownBytes].map((bytes) => (100 * valueBytes) / bytes)];
}

/** Returns one table, unless `caches` is empty, and adds its values to `figures`. */
export async function measureCaches(
  products: readonly Product[],
  caches: readonly Cache[],
  figures: Record<string, number>,
): Promise<Table[]> {
  const rows: string[][] = [];
  for (const cache of caches) {
    const results = await withScope((scope) =>
      Promise.all(products.map((product) => measure(scope, product, cache))),
    );
    for (const [i, base] of BASES.entries()) {
      const name = `${cache.name}, % of ${base}`;
      const ratio = compareWithBest(
        new Map(results.map(([server, shares]) => [server, [shares[i]!]])),
        "higher",
      )?.ratio;
      if (ratio !== undefined) figures[`${name}: ratio`] = ratio;
      for (const [server, shares] of results) figures[`${name}: ${server}`] = shares[i]!;
      rows.push([name, ratio?.toFixed(2) ?? "", ...results.map(([, shares]) => shares[i]!.toFixed(1))]);
    }
  }
  const note = `ratio = slotmesh / best peer; maxmemory ${MAX_MEMORY_MIB}mb, allkeys-lru, twice as much written`;
  const columns = ["", "ratio", ...products.map(({ name }) => name)];
  return rows.length === 0 ? [] : [{ title: "the values of a full cache", note, columns, rows }];
}
