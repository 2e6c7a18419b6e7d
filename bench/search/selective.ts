// The cost of queries with ten matches, in an index of `--keys` documents and in one of a tenth of that size.
import { Random } from "../../test/support/random.ts";
import { withScope } from "../load.ts";
import type { BenchedServer } from "../peers/rounds.ts";
import { type Findings, median, type Options, pairedRatio, times } from "../report.ts";
import {
  deployOurs,
  DOCUMENT_SCHEMA,
  feedDocuments,
  INDEX,
  interleaved,
  MATCHES,
  serverUs,
} from "./shared.ts";

const QUERIES: Readonly<Record<string, (group: number) => string>> = {
  tag: (group) => `@group:{g${group}}`,
  "numeric range": (group) => `@rank:[${group} (${group + 1}]`,
  word: (group) => `word${group}`,
  "tag and a word of all documents": (group) => `common @group:{g${group}}`,
};

async function queryUs(server: BenchedServer, queries: readonly string[]): Promise<number> {
  const totalUs = await serverUs(server, async () => {
    for (const query of queries) {
      const [total] = (await server.admins[0]!.must("FT.SEARCH", INDEX, query, "DIALECT", 2)) as unknown[];
      if (total !== MATCHES) throw new Error(`${query} has ${String(total)} matches`);
    }
  });
  return totalUs / queries.length;
}

export function measureSelective({ keys, rounds, isQuick }: Options): Promise<Findings> {
  return withScope(async (scope) => {
    const random = new Random(1);
    const sizes = [Math.floor(keys / 10), keys];
    const servers = await Promise.all(sizes.map(() => deployOurs(scope, DOCUMENT_SCHEMA)));
    for (const [i, { port }] of servers.entries()) await feedDocuments([port], sizes[i]!);
    const rows: string[][] = [];
    const figures: Record<string, number> = {};
    for (const [name, queryOf] of Object.entries(QUERIES)) {
      const draw = (size: number): string[] =>
        Array.from({ length: isQuick ? 100 : 5000 }, () => queryOf(random.below(Math.floor(size / MATCHES))));
      const measurements = servers.map((server, i) => () => queryUs(server, draw(sizes[i]!)));
      const [small, large] = (await interleaved(measurements, rounds)) as [number[], number[]];
      const ratio = pairedRatio(small, large);
      rows.push([name, median(small).toFixed(1), median(large).toFixed(1), times(ratio)]);
      figures[`ten matches, ${name}: small / large`] = ratio;
    }
    const table = {
      title: "server CPU time per query with ten matches, microseconds",
      note: "random queries, one at a time, with the documents' content; the target is a ratio of at least 0.5",
      columns: ["query", ...sizes.map((size) => `${size} documents`), "small / large"],
      rows,
    };
    return { tables: [table], figures };
  });
}
