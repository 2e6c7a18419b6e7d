// The longest time without an answer to a search while `slotmesh drain` empties one of three masters.
import type { Client } from "../../test/support/client.ts";
import { mustRunCli } from "../../test/support/copy/cli.ts";
import { Random } from "../../test/support/random.ts";
import { normalVector } from "../../test/support/search/vectors.ts";
import { withScope } from "../load.ts";
import { installedProducts } from "../peers/products.ts";
import { threeMasters } from "../peers/topologies.ts";
import type { Findings, Options } from "../report.ts";
import { INDEX, PREFIX } from "./shared.ts";

/** The default `--keys` gives 40 000 vectors. */
const KEYS_PER_VECTOR = 25;
const DIMENSIONS = 128;
const NEIGHBOURS = 10;
const SETTINGS = ["TYPE", "FLOAT32", "DIM", DIMENSIONS, "DISTANCE_METRIC", "COSINE"];
const BATCH = 500;
const QUERY_INTERVAL_MS = 10;
const DRAIN_LIMIT_MS = 1_800_000;

/** Offers each document to every master, of which the owner stores it. */
async function load(masters: readonly Client[], count: number, nextVector: () => Uint8Array): Promise<void> {
  for (let from = 0; from < count; from += BATCH) {
    const length = Math.min(BATCH, count - from);
    const requests = Array.from({ length }, (_, i) => ["HSET", PREFIX + (from + i), "v", nextVector()]);
    await Promise.all(masters.map((master) => master.pipeline(requests)));
  }
}

async function requireAll(client: Client, count: number): Promise<void> {
  const reply = await client.must("FT.SEARCH", INDEX, "*", "LIMIT", 0, 0);
  if (!Bun.deepEquals(reply, [count])) throw new Error(`found ${reply} of ${count} documents`);
}

export function measureDrain({ keys }: Options): Promise<Findings> {
  return withScope(async (scope) => {
    const count = Math.floor(keys / KEYS_PER_VECTOR);
    const random = new Random(1);
    const nextVector = (): Uint8Array => new Uint8Array(normalVector(random, DIMENSIONS).buffer);
    const servers = await threeMasters(scope, installedProducts()[0]!);
    const masters = await Promise.all(servers.map((server) => server.connect()));
    const client = masters[0]!;
    await client.ok("FT.CREATE", INDEX, "SCHEMA", "v", "VECTOR", "HNSW", SETTINGS.length, ...SETTINGS);
    await load(masters, count, nextVector);
    await requireAll(client, count);

    const startMs = performance.now();
    const drain = { endMs: Infinity };
    const addresses = [servers[2]!, servers[0]].map(({ port }) => `127.0.0.1:${port}`);
    const runDrain = (): Promise<unknown> =>
      mustRunCli(["drain", ...addresses, "--yes"], { timeoutMs: DRAIN_LIMIT_MS }).finally(
        () => (drain.endMs = performance.now()),
      );
    let [answeredAtMs, longestMs, answers, errors] = [startMs, 0, 0, 0];
    const search = async (): Promise<void> => {
      // The last pause may outlast the command.
      while (answeredAtMs < drain.endMs) {
        const query = [
          `*=>[KNN ${NEIGHBOURS} @v $q]`,
          "NOCONTENT",
          "PARAMS",
          2,
          "q",
          nextVector(),
          "DIALECT",
          2,
        ];
        const reply = await client.ask("FT.SEARCH", INDEX, ...query);
        if (Array.isArray(reply)) {
          longestMs = Math.max(longestMs, performance.now() - answeredAtMs);
          answeredAtMs = performance.now();
          answers++;
        } else if (String(reply).startsWith("-TRYAGAIN") && performance.now() - startMs < DRAIN_LIMIT_MS)
          errors++;
        else throw new Error(`a search failed: ${reply}`);
        await Bun.sleep(QUERY_INTERVAL_MS);
      }
    };
    await Promise.all([runDrain(), search()]);
    await requireAll(client, count);

    const seconds = (ms: number): string => (ms / 1000).toFixed(2);
    const table = {
      title: "searches while one of three masters is drained",
      note: `HNSW, ${DIMENSIONS} dimensions; one client sends a KNN query ${QUERY_INTERVAL_MS} ms after each reply`,
      columns: ["vectors", "drain, s", "answers", "TRYAGAIN", "longest time without an answer, s"],
      rows: [[count, seconds(drain.endMs - startMs), answers, errors, seconds(longestMs)]],
    };
    return { tables: [table], figures: { "drain: longest time without an answer, ms": longestMs } };
  });
}
