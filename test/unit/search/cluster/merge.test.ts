// Splits documents among shards, and compares the merged results with those of one node that has all documents.
import { expect, test } from "bun:test";
import { WordReader } from "../../../../src/cluster/shard-queries/word-reader.ts";
import type { Order, Query, SortValue } from "../../../../src/engine/search/model.ts";
import { RESULTS } from "../../../../src/search/cluster/words.ts";
import { mergeResults, shardQuery } from "../../../../src/search/results/merge.ts";
import type { Results, Row } from "../../../../src/search/results/model.ts";
import { compareHits } from "../../../../src/search/results/order.ts";
import { pickSeed, Random } from "../../../support/random.ts";
import { repetitions } from "../../../support/repetitions.ts";

function search({ nearest, order, offset, limit }: Query, rows: readonly Row[]): Results {
  const byDistance = rows.toSorted(compareHits({ by: "distance", isDescending: false }));
  const matches = byDistance.slice(0, nearest?.count);
  return { total: matches.length, rows: matches.toSorted(compareHits(order)).slice(offset, offset + limit) };
}

function randomQuery(random: Random): Query {
  const isDescending = random.chance(0.5);
  const nearest = { field: 0, vector: new Float32Array(), count: random.below(12), efRuntime: 10 };
  return {
    filter: { kind: "all" },
    nearest: random.chance(0.6) ? nearest : undefined,
    order: random.pick<Order>([
      { by: "score" },
      { by: "distance", isDescending },
      { by: "field", field: 0, isDescending },
    ]),
    offset: random.below(6),
    limit: random.below(8),
    needsScores: true,
  };
}

/** Few distinct values, so that keys must break ties. */
function randomRows(random: Random): Row[] {
  const values = random.pick<readonly SortValue[]>([
    ["", "#1", "$", "\xff\r\n"],
    [-Infinity, -1.5, 0, 1e21],
  ]);
  return Array.from({ length: random.below(30) }, (_, n) => ({
    key: n === 0 ? "" : `\x00\xe9${n}`,
    score: random.below(3) / 3,
    distance: Math.fround(random.below(4) / 10),
    sortValue: random.chance(0.2) ? undefined : random.pick(values),
    content: [["field", random.pick([null, "", "#2"])]],
  }));
}

const transmitted = (results: Results): Results => RESULTS.read(new WordReader(RESULTS.write(results)));

const seed = pickSeed();

test(`merged results equal those of a single node (seed ${seed})`, () => {
  const random = new Random(seed);
  for (let n = 0; n < repetitions(1000, 50_000); n++) {
    const [query, rows] = [randomQuery(random), randomRows(random)];
    const shards = Array.from({ length: random.between(1, 4) }, (): Row[] => []);
    for (const row of rows) random.pick(shards).push(row);
    const parts = shards.map((shard) => transmitted(search(shardQuery(query), shard)));
    expect(mergeResults(query, parts)).toEqual(search(query, rows));
  }
});
