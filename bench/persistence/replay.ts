// Benchmark: CPU time to replay an AOF of small transactions and an AOF of plain writes.
import { appendFileSync, mkdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { hasPeer, PEERS } from "../../test/support/peers.ts";
import { Random } from "../../test/support/random.ts";
import { tempDir } from "../../test/support/temp.ts";
import { withScope } from "../load.ts";
import { installedProducts } from "../peers/products.ts";
import { AOF } from "../peers/topologies.ts";
import { type Findings, inTurns, median, type Options, pairedRatio, selectRows, times } from "../report.ts";
import { loadSeconds } from "./loading.ts";

const FILE_NAME = "appendonly.aof.1.incr.aof";
const WRITES_PER_KEY = 4;
const WRITES_PER_APPEND = 10_000;
const VALUE = "v".repeat(32);

const request = (...words: readonly string[]): string =>
  `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;

/** Each write has keys of its own type. `id` selects the key, and `n` is a small number. */
const WRITES: readonly ((id: number, n: number) => string)[] = [
  (id) => request("SET", `string:${id}`, VALUE),
  (id) => request("INCR", `counter:${id}`),
  (id) => request("SET", `session:${id}`, VALUE, "PXAT", "4102444800000"),
  (id, n) => request("HSET", `hash:${id}`, `field:${n}`, VALUE),
  (id, n) => request("SADD", `set:${id}`, `member:${n}`),
  (id, n) => request("ZADD", `zset:${id}`, String(n), `member:${n}`),
  (id) => request("RPUSH", `list:${id}`, VALUE),
  (id) => request("DEL", `string:${id}`),
];

const [MULTI, EXEC] = [request("MULTI"), request("EXEC")];

interface Shape {
  readonly name: string;
  readonly writes: typeof WRITES;
  /** The share of `--keys` that the writes use. */
  readonly keyShare: number;
  readonly hasTransactions: boolean;
}

const SHAPES: readonly Shape[] = [
  { name: "transactions of two mixed writes", writes: WRITES, keyShare: 1, hasTransactions: true },
  // The keys fit in the CPU's cache, so this row shows the cost of the transaction itself.
  {
    name: "transactions on few keys, SET and INCR",
    writes: WRITES.slice(0, 2),
    keyShare: 0.01,
    hasTransactions: true,
  },
  { name: "plain mixed writes", writes: WRITES, keyShare: 1, hasTransactions: false },
];

/** Writes the AOF and returns its size in bytes. */
function writeAof(dir: string, keys: number, { writes, keyShare, hasTransactions }: Shape): number {
  const folder = join(dir, "appendonlydir");
  const path = join(folder, FILE_NAME);
  mkdirSync(folder);
  writeFileSync(join(folder, "appendonly.aof.manifest"), `file ${FILE_NAME} seq 1 type i\n`);
  writeFileSync(path, request("SELECT", "0"));
  const random = new Random(1);
  const write = (): string =>
    random.pick(writes)(random.below((keys * keyShare) / writes.length), random.below(16));
  const pair = (): string => (hasTransactions ? MULTI + write() + write() + EXEC : write() + write());
  for (let count = 0; count < keys * WRITES_PER_KEY; count += WRITES_PER_APPEND)
    appendFileSync(path, Array.from({ length: WRITES_PER_APPEND / 2 }, pair).join(""));
  return statSync(path).size;
}

export async function run(options: Options): Promise<Findings> {
  // The system's redis-server runs only in place of a missing peer, to save time.
  const products = installedProducts().filter(
    ({ name }) => !name.startsWith("redis-server") || !PEERS.every(hasPeer),
  );
  const figures: Record<string, number> = {};
  const rows: string[][] = [];
  for (const shape of selectRows(SHAPES, options))
    await withScope(async (scope) => {
      const { name } = shape;
      const dir = tempDir(scope);
      const sizeBytes = writeAof(dir, options.keys, shape);
      const samples = await inTurns(products, options.rounds, (product) => loadSeconds(product, dir, AOF));
      const [ours, ...peers] = samples as [number[], ...number[][]];
      const [best] = peers.toSorted((a, b) => median(a) - median(b));
      figures[`${name}: slotmesh, s`] = median(ours);
      const ratio = best && (figures[`${name}: CPU ratio`] = pairedRatio(best, ours));
      const seconds = samples.map((all) => median(all).toFixed(2));
      rows.push([name, (sizeBytes / 1e6).toFixed(0), ...seconds, ratio === undefined ? "" : times(ratio)]);
    });
  const table = {
    title: "CPU seconds to replay an AOF",
    note: `${options.keys * WRITES_PER_KEY} writes per file, in random order; includes the start of the process`,
    columns: ["file", "MB", ...products.map(({ name }) => name), "best peer/slotmesh"],
    rows,
  };
  return { tables: rows.length === 0 ? [] : [table], figures };
}
