// Benchmark: resident memory per collection element, compared with redis-server and the installed peers.
import type { Scope } from "../test/support/cleanup.ts";
import { hasPeer, PEERS } from "../test/support/peers.ts";
import type { Argument } from "../test/support/resp.ts";
import { feed, numbered, type RequestOf } from "./feed.ts";
import { ourTarget, peerTarget, redisTarget, steadyBytes, type Target, withScope } from "./load.ts";
import { selectRows, type Findings, inTurns, median, type Options, ratio } from "./report.ts";

interface Shape {
  readonly name: string;
  readonly elements: number;
  readonly create: RequestOf;
}

const padded = (i: number, width: number): string => String(i).padStart(width, "0");

/** Returns 16 pseudo-random hexadecimal digits, which compress poorly. */
const randomHex = (i: number): string => Bun.hash(String(i)).toString(16).padStart(16, "0");

const smallHash = (i: number): Argument[] => [
  "HSET",
  `hash:${padded(i, 8)}`,
  ...Array.from({ length: 10 }, (_, field) => [
    `field:${field}`,
    `value:${(i * 31 + field) % 100_000}`,
  ]).flat(),
];

const smallSet = (i: number): Argument[] => [
  "SADD",
  `set:${padded(i, 8)}`,
  ...Array.from({ length: 5 }, (_, member) => `tag:${(i * 31 + member) % 100_000}`),
];

const SHAPES: readonly Shape[] = [
  { name: "hash of 1 M", elements: 1e6, create: (i) => ["HSET", "h", `field:${padded(i, 10)}`, `value:${padded(i, 10)}`] },
  { name: "set of 1 M", elements: 1e6, create: (i) => ["SADD", "s", `member:${padded(i, 9)}`] },
  { name: "sorted set of 1 M", elements: 1e6, create: (i) => ["ZADD", "z", (i * 7919) % 1e6, `member:${padded(i, 9)}`] },
  { name: "list of 1 M", elements: 1e6, create: (i) => ["RPUSH", "l", `element:${padded(i, 8)}`] },
  { name: "list of 1 M, without a pattern", elements: 1e6, create: (i) => ["RPUSH", "l", randomHex(i)] },
  { name: "stream of 1 M", elements: 1e6, create: (i) => ["XADD", "x", "*", "field", `value:${padded(i, 10)}`] },
  { name: "100 000 hashes of 10 fields", elements: 1e5, create: smallHash },
  { name: "1 M sets of 5 strings", elements: 1e6, create: smallSet },
]; // prettier-ignore

/**
 * Number of elements added and flushed in each warm-up round. The warm-up runs before the baseline memory
 * reading, so that one-time allocations are not counted.
 */
const WARM_ELEMENTS = 1000;
const WARM_ROUNDS = 50;

async function costOf(target: Target, { create }: Shape, elements: number): Promise<number> {
  for (let i = 0; i < WARM_ROUNDS; i++) {
    await feed(target.port, numbered(WARM_ELEMENTS, create));
    await feed(target.port, [["FLUSHALL"]]);
  }
  const before = await steadyBytes(target.pid);
  await feed(target.port, numbered(elements, create));
  return ((await steadyBytes(target.pid)) - before) / elements;
}

export async function run(options: Options): Promise<Findings> {
  const { isQuick, rounds } = options;
  const figures: Record<string, number> = {};
  const peers = PEERS.filter(hasPeer);
  const starts = [redisTarget, ourTarget, ...peers.map((peer) => (scope: Scope) => peerTarget(scope, peer))];
  const rows: string[][] = [];
  for (const shape of selectRows(SHAPES, options)) {
    const elements = isQuick ? shape.elements / 10 : shape.elements;
    const costs = await inTurns(starts, rounds, (start) =>
      withScope(async (scope) => costOf(await start(scope), shape, elements)),
    );
    const [theirs, ours, ...ofPeers] = costs.map(median);
    figures[`${shape.name}: memory ratio`] = theirs! / ours!;
    rows.push([
      shape.name,
      theirs!.toFixed(1),
      ours!.toFixed(1),
      ratio(theirs!, ours!),
      ...ofPeers.map((bytes) => bytes.toFixed(1)),
    ]);
  }
  return {
    tables: [
      {
        title: "process memory per element",
        note: `growth of resident memory per element (per key in the rows of small collections), medians of ${rounds} new servers each, cluster mode on`,
        columns: ["bytes", "redis-server", "slotmesh", "redis-server/slotmesh", ...peers],
        rows,
      },
    ],
    figures,
  };
}
