// Benchmark: resident memory per collection element, compared with redis-server and the installed peers.
import { Scope } from "../test/support/cleanup.ts";
import { hasPeer, PEERS } from "../test/support/peers.ts";
import type { Argument } from "../test/support/resp.ts";
import { feed } from "./feed.ts";
import { ourTarget, peerTarget, redisTarget, steadyBytes, type Target } from "./load.ts";
import { selectRows, type Findings, median, type Options, ratio } from "./report.ts";

type Requests = (count: number) => Iterable<readonly Argument[]>;

interface Shape {
  readonly name: string;
  readonly elements: number;
  readonly requests: Requests;
}

const padded = (i: number, width: number): string => String(i).padStart(width, "0");

/** Returns a generator function that yields `make(i)` for each element index. */
function each(make: (i: number) => readonly Argument[]): Requests {
  return function* (count) {
    for (let i = 0; i < count; i++) yield make(i);
  };
}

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
  { name: "hash of 1 M", elements: 1e6, requests: each((i) => ["HSET", "h", `field:${padded(i, 10)}`, `value:${padded(i, 10)}`]) },
  { name: "set of 1 M", elements: 1e6, requests: each((i) => ["SADD", "s", `member:${padded(i, 9)}`]) },
  { name: "sorted set of 1 M", elements: 1e6, requests: each((i) => ["ZADD", "z", (i * 7919) % 1e6, `member:${padded(i, 9)}`]) },
  { name: "list of 1 M", elements: 1e6, requests: each((i) => ["RPUSH", "l", `element:${padded(i, 8)}`]) },
  { name: "list of 1 M, without a pattern", elements: 1e6, requests: each((i) => ["RPUSH", "l", randomHex(i)]) },
  { name: "stream of 1 M", elements: 1e6, requests: each((i) => ["XADD", "x", "*", "field", `value:${padded(i, 10)}`]) },
  { name: "100 000 hashes of 10 fields", elements: 1e5, requests: each(smallHash) },
  { name: "1 M sets of 5 strings", elements: 1e6, requests: each(smallSet) },
]; // prettier-ignore

/**
 * Number of elements added and flushed in each warm-up round. The warm-up runs before the baseline memory
 * reading, so that one-time allocations are not counted.
 */
const WARM_ELEMENTS = 1000;
const WARM_ROUNDS = 50;

async function costOf(target: Target, { requests }: Shape, elements: number): Promise<number> {
  for (let i = 0; i < WARM_ROUNDS; i++) {
    await feed(target.port, requests(WARM_ELEMENTS));
    await feed(target.port, [["FLUSHALL"]]);
  }
  const before = await steadyBytes(target.pid);
  await feed(target.port, requests(elements));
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
    const costs = starts.map((): number[] => []);
    for (let round = 0; round < rounds; round++) {
      for (const [i, start] of starts.entries()) {
        const scope = new Scope();
        try {
          costs[i]!.push(await costOf(await start(scope), shape, elements));
        } finally {
          await scope.close();
        }
      }
    }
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
