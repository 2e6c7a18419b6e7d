// The CPU time of TS.ADD, compared with the best peer's XADD of the same values.
import type { Argument } from "../../test/support/resp.ts";
import { encode, feed } from "../feed.ts";
import { record, recordedTrack } from "../generator/tracks.ts";
import { withScope } from "../load.ts";
import { type Driver, trackDriver } from "../peers/driver.ts";
import { deploy } from "../peers/index.ts";
import { installedProducts, OURS } from "../peers/products.ts";
import { type BenchedServer, measureWorkload } from "../peers/rounds.ts";
import { singleNode } from "../peers/topologies.ts";
import { workload } from "../peers/workloads.ts";
import { type Findings, median, type Options, times } from "../report.ts";
import { decimalGauge } from "./samples.ts";

const KEYS = 10_000;
/** The values that each key gets before they repeat. */
const VALUES_PER_KEY = 20;
const WITH_RULE = `${OURS} with a rule`;
/** Runs have a fixed size, so that the warm-up sends enough requests to compile the code on a busy machine too. */
const DEPTHS = [
  { name: "pipeline 16", pipeline: 16, requests: 64_000 },
  { name: "no pipeline", pipeline: 1, requests: 10_000 },
];

/** Sends a value to each key in turn, as a metrics collector does. */
function inTurn(requestOf: (key: number, value: number) => readonly Argument[]): Driver {
  const values = decimalGauge(KEYS + VALUES_PER_KEY);
  const requests = Array.from({ length: KEYS * VALUES_PER_KEY }, (_, i) =>
    encode(requestOf(i % KEYS, values[(i % KEYS) + Math.floor(i / KEYS)]!)),
  );
  const recording = record(requests);
  return trackDriver(() => recordedTrack(recording));
}

function* creations(): Generator<readonly Argument[]> {
  // A stall can give two samples of a series the same time, which the default policy refuses.
  const policy = ["DUPLICATE_POLICY", "LAST"];
  for (let key = 0; key < KEYS; key++) {
    yield ["TS.CREATE", `{${key}}:plain`, ...policy];
    yield ["TS.CREATE", `{${key}}:ruled`, ...policy];
    yield ["TS.CREATE", `{${key}}:mean`];
    yield ["TS.CREATERULE", `{${key}}:ruled`, `{${key}}:mean`, "AGGREGATION", "avg", 1000];
  }
}

export function measureWrites(options: Options): Promise<Findings> {
  return withScope(async (scope) => {
    const servers = await Promise.all(installedProducts().map((each) => deploy(scope, singleNode, each)));
    const [ours, ...peers] = servers as [BenchedServer, ...BenchedServer[]];
    await feed(ours.port, creations());
    const subjects = [
      { ...ours, driver: inTurn((key, value) => ["TS.ADD", `{${key}}:plain`, "*", value]) },
      { ...ours, name: WITH_RULE, driver: inTurn((key, value) => ["TS.ADD", `{${key}}:ruled`, "*", value]) },
    ];
    const driver = inTurn((key, value) => ["XADD", `{${key}}:plain`, "*", "value", value]);
    const rows: string[][] = [];
    const figures: Record<string, number> = {};
    for (const { name, pipeline, requests } of DEPTHS) {
      const counters = { rdb_changes_since_last_save: 1 };
      const traffic = workload({
        name,
        data: { scale: 1 },
        driver,
        counters,
        pipeline,
        requests,
        runMs: undefined,
        warmUps: 4,
      });
      const samples = await withScope((inner) =>
        measureWorkload(inner, [...subjects, ...peers], traffic, KEYS, options),
      );
      const usOf = (server: BenchedServer): number[] =>
        samples.get(server.name)!.map(({ processorUs }) => processorUs);
      const best = peers.toSorted((a, b) => median(usOf(a)) - median(usOf(b)))[0]!;
      for (const subject of subjects) {
        const load = `${subject.name.replace(OURS, "TS.ADD")}, ${name}`;
        const ratio = median(usOf(best)) / median(usOf(subject));
        rows.push([
          load,
          median(usOf(subject)).toFixed(2),
          median(usOf(best)).toFixed(2),
          best.name,
          times(ratio),
        ]);
        figures[`${load}: CPU ratio`] = ratio;
      }
    }
    const table = {
      title: "server CPU time per sample, microseconds",
      note: `50 clients, ${KEYS} keys in turn, the server's clock; the rule averages each second; the target is a ratio of at least 1`,
      columns: ["load", OURS, "XADD", "best peer", `XADD / ${OURS}`],
      rows,
    };
    return { tables: [table], figures };
  });
}
