// The cost of GROUPBY with COUNT on `--keys` documents, next to a loop over as many JavaScript objects.
import { padded, withScope } from "../load.ts";
import { feed, numbered } from "../feed.ts";
import { type Findings, median, type Options, pairedRatio, times } from "../report.ts";
import { deployOurs, INDEX, interleaved, PREFIX, serverUs } from "./shared.ts";

const GROUPS = 100;
/** The runs of one measurement. The kernel counts CPU time in steps of up to 10 ms. */
const RUNS = 10;

const documentOf = (i: number) => ({ category: `category${i % GROUPS}`, year: 1900 + (i % GROUPS) });

type Document = ReturnType<typeof documentOf>;

function loopMs(documents: readonly Document[], field: keyof Document): number {
  const before = process.cpuUsage();
  for (let run = 0; run < RUNS; run++) {
    const counts = new Map<unknown, number>();
    for (const document of documents) counts.set(document[field], (counts.get(document[field]) ?? 0) + 1);
    if (counts.size !== GROUPS) throw new Error(`the loop found ${counts.size} groups`);
  }
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000 / RUNS;
}

export function measureGroups({ keys, rounds }: Options): Promise<Findings> {
  return withScope(async (scope) => {
    const server = await deployOurs(scope, ["category", "TAG", "SORTABLE", "year", "NUMERIC", "SORTABLE"]);
    await feed(
      [server.port],
      numbered(keys, (i) => ["HSET", PREFIX + padded(i), ...Object.entries(documentOf(i)).flat()]),
    );
    // As an application would have them after reading JSON.
    const documents = JSON.parse(
      JSON.stringify(Array.from({ length: keys }, (_, i) => documentOf(i))),
    ) as Document[];
    const rows: string[][] = [];
    const figures: Record<string, number> = {};
    for (const field of ["category", "year"] as const) {
      const request = ["FT.AGGREGATE", INDEX, "*", "GROUPBY", 1, `@${field}`, "REDUCE", "COUNT", 0] as const;
      const aggregate = async (): Promise<void> => {
        for (let run = 0; run < RUNS; run++) {
          const [groups] = (await server.admins[0]!.must(...request)) as unknown[];
          if (groups !== GROUPS) throw new Error(`FT.AGGREGATE found ${String(groups)} groups`);
        }
      };
      const [ours, loop] = (await interleaved(
        [async () => (await serverUs(server, aggregate)) / 1000 / RUNS, async () => loopMs(documents, field)],
        rounds,
      )) as [number[], number[]];
      const [type, ratio] = [field === "year" ? "NUMERIC" : "TAG", pairedRatio(loop, ours)];
      rows.push([type, median(ours).toFixed(1), median(loop).toFixed(1), times(ratio)]);
      figures[`GROUPBY, ${type}: loop / slotmesh`] = ratio;
    }
    const table = {
      title: `CPU time of GROUPBY with COUNT on ${keys} documents, milliseconds`,
      note: `${GROUPS} groups in a SORTABLE field; the loop counts in a Map; the target is a ratio of at least 0.33`,
      columns: ["field", "FT.AGGREGATE", "loop", "loop / FT.AGGREGATE"],
      rows,
    };
    return { tables: [table], figures };
  });
}
