// Time series in several slots, each with a compaction rule, and a count-min sketch of their samples. TS.MRANGE
// returns every series with every acknowledged sample, and each destination has the sums of its source's buckets.
import { eventually } from "../../eventually.ts";
import { SETTLE_MS } from "../../hosts/host-group.ts";
import type { Plain } from "../../resp.ts";
import { assertNone, untilNoProblems } from "../checks.ts";
import { RoutedClient } from "../routed-client.ts";
import type { Interval, PortableContext, PortableKind, Workload } from "../workload.ts";

const PREFIX = "app:metric:";
const SKETCH = `${PREFIX}counts`;
const SENSORS = ["a", "b", "c", "d", "e", "f"];
const BUCKET_MS = 20;
const STEPS_PER_QUERY = 5;
/** A query during a period reads this many of the latest timestamps. */
const QUERIED_MS = 100;

const rawKey = (sensor: string): string => `${PREFIX}{${sensor}}:raw`;
const sumKey = (sensor: string): string => `${PREFIX}{${sensor}}:sum`;
/** A timestamp determines the sample's series and value. */
const sensorAt = (timestamp: number): string => SENSORS[timestamp % SENSORS.length]!;
const valueAt = (timestamp: number): number => timestamp % 7;
const rangeRequest = (from: number, kind: string) => ["TS.MRANGE", from, "+", "FILTER", `metric=${kind}`];

type Samples = readonly (readonly [timestamp: number, value: number])[];

function seriesIn(reply: Plain): Map<string, Samples> {
  const series = reply as readonly [string, Plain, [number, string][]][];
  return new Map(series.map(([key, , samples]) => [key, samples.map(([at, value]) => [at, Number(value)])]));
}

/** Returns the sum of each bucket that a later sample has closed. */
function closedSums(samples: Samples): Samples {
  const buckets = Map.groupBy(samples, ([at]) => at - (at % BUCKET_MS));
  return [...buckets]
    .slice(0, -1)
    .map(([start, group]) => [start, group.reduce((sum, [, value]) => sum + value, 0)]);
}

class MetricWorkload implements Workload<Interval> {
  readonly counts = { samples: 0, queries: 0, buckets: 0, "stale results": 0, "restored samples": 0 };
  readonly #client: RoutedClient;
  /** Timestamps. An acknowledged sample is also a possible one. */
  #samples = { acknowledged: new Set<number>(), possible: new Set<number>() };
  #increments = { acknowledged: 0, possible: 0 };
  readonly #wrongResults = new Map<string, string>();
  #nextTimestamp = 0;

  constructor(private readonly context: PortableContext) {
    this.#client = new RoutedClient(context.entries, context.access).inDatabase(context.database);
    context.scope.defer(() => this.#client.close());
  }

  adopt(earlier: MetricWorkload): void {
    this.#samples = earlier.#samples;
    this.#increments = earlier.#increments;
    this.#nextTimestamp = earlier.#nextTimestamp;
  }

  async begin(): Promise<void> {}

  async step(): Promise<boolean> {
    const timestamp = this.#nextTimestamp++;
    const results = await Promise.all([this.#add(timestamp), this.#increment(sensorAt(timestamp))]);
    if (timestamp % STEPS_PER_QUERY === 0) results.push(await this.#query(timestamp - QUERIED_MS));
    return !results.includes(false);
  }

  async #add(timestamp: number): Promise<boolean> {
    const { acknowledged, possible } = this.#samples;
    possible.add(timestamp);
    const key = rawKey(sensorAt(timestamp));
    const { kind } = await this.#client.send("TS.ADD", key, timestamp, valueAt(timestamp));
    if (kind === "refused") possible.delete(timestamp);
    if (kind !== "acknowledged") return false;
    acknowledged.add(timestamp);
    this.counts.samples++;
    return true;
  }

  async #increment(sensor: string): Promise<boolean> {
    this.#increments.possible++;
    const { kind } = await this.#client.send("CMS.INCRBY", SKETCH, sensor, 1);
    if (kind === "refused") this.#increments.possible--;
    if (kind === "acknowledged") this.#increments.acknowledged++;
    return kind === "acknowledged";
  }

  async #query(from: number): Promise<boolean> {
    const required = [...this.#samples.acknowledged].filter((timestamp) => timestamp >= from);
    const outcome = await this.#client.send(...rangeRequest(Math.max(0, from), "raw"));
    if (outcome.kind !== "acknowledged") return false;
    for (const [key, text] of this.#compare(seriesIn(outcome.reply), required))
      this.#wrongResults.set(key, text);
    this.counts.queries++;
    return true;
  }

  /** Returns a description of each wrong series, by key. */
  #compare(series: ReadonlyMap<string, Samples>, required: readonly number[]): Map<string, string> {
    const wrong = new Map<string, string>();
    for (const sensor of SENSORS) {
      const key = rawKey(sensor);
      const found = new Map(series.get(key));
      const missing = required.filter((at) => sensorAt(at) === sensor && !found.has(at));
      const invented = [...found].filter(
        ([at, value]) => !this.#samples.possible.has(at) || sensorAt(at) !== sensor || value !== valueAt(at),
      );
      if (!series.has(key)) wrong.set(key, `TS.MRANGE omits ${key}`);
      else if (missing.length + invented.length > 0)
        wrong.set(key, `${key} lacks [${missing.join(" ")}], and has the unknown [${invented.join(" ")}]`);
    }
    return wrong;
  }

  async #inspect(client: RoutedClient, required: readonly number[], leastCount: number): Promise<string[]> {
    const raw = seriesIn(await client.must(...rangeRequest(0, "raw")));
    const sums = seriesIn(await client.must(...rangeRequest(0, "sum")));
    const problems = [...this.#compare(raw, required).values()];
    for (const sensor of SENSORS)
      if (!Bun.deepEquals(sums.get(sumKey(sensor)), closedSums(raw.get(rawKey(sensor)) ?? [])))
        problems.push(`${sumKey(sensor)} does not have the sums of its source`);
    this.counts.buckets = [...sums.values()].flat().length;
    // The sketch is wide enough to count each sensor exactly.
    const counts = await client.must<number[]>("CMS.QUERY", SKETCH, ...SENSORS);
    const [total, { possible }] = [counts.reduce((sum, count) => sum + count), this.#increments];
    if (total < leastCount || total > possible)
      problems.push(`the sketch counts ${total}, but must count ${leastCount} to ${possible}`);
    return problems;
  }

  async verify(period: Interval): Promise<void> {
    await untilNoProblems("the series, their rules and the sketch are right", () =>
      this.#inspect(this.context.admin, [...this.#samples.acknowledged], this.#increments.acknowledged),
    );
    // Only a master that has been replaced may give a stale answer.
    const isSteady = await period.readSteadiness();
    assertNone([...this.#wrongResults].filter(([key]) => isSteady(key)).map(([, text]) => text));
    this.counts["stale results"] += this.#wrongResults.size;
    this.#wrongResults.clear();
  }

  expectInBackup(): (restored: RoutedClient) => Promise<void> {
    const [required, leastCount] = [[...this.#samples.acknowledged], this.#increments.acknowledged];
    return async (restored) => {
      assertNone(await this.#inspect(restored, required, leastCount));
      this.counts["restored samples"] += required.length;
    };
  }
}

/** Creates what is missing, so that it can be repeated after a failure, and by a later run. */
async function createKeys(admin: RoutedClient): Promise<true> {
  const createOnce = async (command: string, key: string, ...args: (string | number)[]): Promise<void> => {
    if ((await admin.must("EXISTS", key)) === 0) await admin.must(command, key, ...args);
  };
  await createOnce("CMS.INITBYDIM", SKETCH, 2000, 5);
  for (const sensor of SENSORS) {
    const [raw, sum] = [rawKey(sensor), sumKey(sensor)];
    await createOnce("TS.CREATE", raw, "LABELS", "metric", "raw");
    await createOnce("TS.CREATE", sum, "LABELS", "metric", "sum");
    const info = await admin.must<Plain[]>("TS.INFO", raw);
    // Only an empty series gets a rule, so a later run does not repair a lost one.
    if (info[info.indexOf("totalSamples") + 1] === 0 && !JSON.stringify(info).includes(sum))
      await admin.must("TS.CREATERULE", raw, sum, "AGGREGATION", "sum", BUCKET_MS);
  }
  return true;
}

export const metrics: PortableKind = {
  name: "metrics",
  rules: `~${PREFIX}* +ts.add +ts.mrange +cms.incrby`,
  minimums: { samples: 200, queries: 40, buckets: 30, "restored samples": 10 },
  async start(context) {
    await eventually(() => createKeys(context.admin), SETTLE_MS, "the series exist");
    return new MetricWorkload(context);
  },
};
