// Benchmark: resident memory per key, of a full cache and of an empty node, compared with every installed peer.
import type { Scope } from "../test/support/cleanup.ts";
import type { Server } from "../test/support/servers.ts";
import { CACHES, measureCaches } from "./cache-fill.ts";
import { feed, numbered, type RequestOf } from "./feed.ts";
import { ceilingTarget, keyOf, steadyBytes, valueOf, withScope } from "./load.ts";
import { FLOOR, installedProducts, type Product, startProduct, withoutWarmUp } from "./peers/products.ts";
import { compareWithBest } from "./peers/statistics.ts";
import { singleNode } from "./peers/topologies.ts";
import { type Findings, mergeFindings, type Options, selectRows, type Table } from "./report.ts";

export interface Shape {
  readonly name: string;
  /** The number of items, as a multiple of `--keys`. */
  readonly scale: number;
  readonly create: RequestOf;
  /** The command that returns the number of items. Default: DBSIZE. */
  readonly count?: readonly string[];
  /** Default: 1. */
  readonly itemsPerKey?: number;
}

const DIGITS = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9];
const SHAPES: readonly Shape[] = [
  { name: "64-byte value", scale: 1, create: (i) => ["SET", keyOf(i), valueOf(i)] },
  {
    name: "64-byte value with an expiry",
    scale: 1,
    create: (i) => ["SET", keyOf(i), valueOf(i), "EX", 86_400],
  },
  { name: "1 KB value", scale: 0.2, create: (i) => ["SET", keyOf(i), valueOf(i, 1024)] },
  {
    name: "hash of 10 short fields",
    scale: 0.2,
    create: (i) => ["HSET", keyOf(i), ...DIGITS.flatMap((n) => [`field${n}`, `value${i + n}`])],
  },
  {
    name: "member of a large sorted set",
    scale: 1,
    create: (i) => ["ZADD", "zset", (i * 7919) % 1_000_003, keyOf(i)],
    count: ["ZCARD", "zset"],
  },
  {
    name: "set of 5 short strings",
    scale: 0.2,
    create: (i) => ["SADD", keyOf(i), ...DIGITS.slice(0, 5).map((n) => `tag${i + n}`)],
  },
];
const EMPTY_NODE = { title: "whole process", name: "empty node, MiB" };

/** Each shape has two baselines. The second excludes one-time allocations, such as compiled code. */
const SINCE_START = "growth since startup";
const SINCE_WARM_UP = "growth since a warm-up";
/** The warm-up repeatedly writes this many items. */
const WARM_ITEMS = 1000;
const MAX_WARM_REQUESTS = 100_000;

interface Row {
  readonly title: string;
  readonly name: string;
  readonly byServer: ReadonlyMap<string, number>;
}

const settle = (servers: readonly Server[]): Promise<number[]> =>
  Promise.all(servers.map(({ child }) => steadyBytes(child.pid)));

async function measureShape(
  scope: Scope,
  products: readonly Product[],
  shape: Shape,
  keys: number,
): Promise<Row[]> {
  const items = Math.ceil(keys * shape.scale);
  const servers = (await Promise.all(products.map((product) => singleNode(scope, product)))).flat();
  const ports = servers.map(({ port }) => port);
  const cold = await settle(servers);
  await feed(
    ports,
    numbered(Math.min(items, MAX_WARM_REQUESTS), (i) => shape.create(i % WARM_ITEMS)),
  );
  const warm = await settle(servers);
  await feed(ports, numbered(items, shape.create));
  const after = await settle(servers);
  for (const server of servers) {
    const found = Number(await (await server.connect()).ask(...(shape.count ?? ["DBSIZE"])));
    const expected = Math.ceil(items / (shape.itemsPerKey ?? 1));
    if (found !== expected)
      throw new Error(`${shape.name}: ${server.name} counts ${found}, expected ${expected}`);
  }
  const row = (title: string, before: readonly number[], added: number): Row => ({
    title,
    name: shape.name,
    byServer: new Map(servers.map(({ name }, i) => [name, (after[i]! - before[i]!) / added])),
  });
  return [row(SINCE_START, cold, items), row(SINCE_WARM_UP, warm, items - WARM_ITEMS)];
}

async function measureEmpty(scope: Scope, products: readonly Product[]): Promise<Row> {
  const servers = await Promise.all(products.map((product) => startProduct(scope, product)));
  const processes = [
    ...servers.map(({ name, child }) => ({ name, pid: child.pid })),
    { ...(await ceilingTarget(scope)), name: FLOOR },
  ];
  const sizes = processes.map(async ({ name, pid }) => [name, (await steadyBytes(pid)) / 2 ** 20] as const);
  return { ...EMPTY_NODE, byServer: new Map(await Promise.all(sizes)) };
}

/** Returns one table and adds its values to `figures`. */
function tabulate(title: string, rows: readonly Row[], keys: number, figures: Record<string, number>): Table {
  const ratios: number[] = [];
  const cells: string[][] = [];
  for (const { name, byServer } of rows) {
    for (const [server, value] of byServer) figures[`${name}, ${title}: ${server}`] = value;
    const series = new Map([...byServer].map(([server, value]) => [server, [value]]));
    const ratio = compareWithBest(series, "lower")?.ratio;
    cells.push([name, ratio?.toFixed(2) ?? "", ...byServer.values().map((value) => value.toFixed(1))]);
    if (ratio === undefined) continue;
    figures[`${name}, ${title}: ratio`] = ratio;
    ratios.push(ratio);
  }
  if (ratios.length > 1) {
    const [name, worst] = [`worst of ${ratios.length}`, Math.min(...ratios)];
    figures[`${name}, ${title}: ratio`] = worst;
    cells.push([name, worst.toFixed(2)]);
  }
  const method =
    title === EMPTY_NODE.title
      ? "the process that `bun run server` starts; floor = a minimal Bun.listen server"
      : `bytes per item, cluster mode on, up to ${keys} items per row`;
  return {
    title: `resident memory: ${title}`,
    note: `ratio = best peer / slotmesh; ${method}`,
    columns: ["", "ratio", ...rows[0]!.byServer.keys()],
    rows: cells,
  };
}

/** Shapes run concurrently up to this sum of `--keys`, which takes about 3 GiB on four servers. */
const CONCURRENT_KEYS = 6_000_000;

function present(rows: readonly Row[], keys: number): Findings {
  const figures: Record<string, number> = {};
  const groups = [...Map.groupBy(rows, ({ title }) => title)];
  return { tables: groups.map(([title, group]) => tabulate(title, group, keys, figures)), figures };
}

export async function measureShapes(
  all: readonly Product[],
  shapes: readonly Shape[],
  keys: number,
): Promise<Findings> {
  const products = all.map(withoutWarmUp);
  const pending = [...shapes];
  const rows: Row[] = [];
  while (pending.length > 0) {
    const some = pending.splice(0, Math.ceil(CONCURRENT_KEYS / keys));
    const measured = await withScope((scope) =>
      Promise.all(some.map((shape) => measureShape(scope, products, shape, keys))),
    );
    rows.push(...measured.flat());
  }
  return present(rows, keys);
}

export async function run(options: Options): Promise<Findings> {
  const products = installedProducts();
  const parts = [await measureShapes(products, selectRows(SHAPES, options), options.keys)];
  if (selectRows([EMPTY_NODE], options).length > 0)
    parts.push(present([await withScope((scope) => measureEmpty(scope, products))], options.keys));
  const figures: Record<string, number> = {};
  const tables = await measureCaches(products.map(withoutWarmUp), selectRows(CACHES, options), figures);
  return mergeFindings([...parts, { tables, figures }]);
}
