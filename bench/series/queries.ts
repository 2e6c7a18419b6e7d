// The CPU time of queries on one long series and on many short ones, and the waits of another client meanwhile.
import type { Scope } from "../../test/support/cleanup.ts";
import type { Client } from "../../test/support/client.ts";
import { Random } from "../../test/support/random.ts";
import type { Argument } from "../../test/support/resp.ts";
import { encode, feed, numbered } from "../feed.ts";
import { withScope } from "../load.ts";
import { PacedProber, type PacedWaits } from "../paced-probe.ts";
import { type BenchedServer, untilIdle } from "../peers/rounds.ts";
import { compact, type Findings, median, mergeFindings, type Options } from "../report.ts";
import { deployOurs, interleaved, serverUs } from "../search/shared.ts";
import { additionOf, decimalGauge, INTERVAL_MS, START_MS } from "./samples.ts";

const LONG_KEY = "long";
/** The long series repeats its values after this many samples, which is more than a branch predictor can learn. */
const PERIOD = 100_000;
const HOUR_MS = 3_600_000;
/** The short series that share the label `host`. */
const PER_HOST = 10;
const ZONES = 20;
/** The samples of each series in zone 0. The other series have one. */
const SHORT_SAMPLES = 100;
const SELECTIONS = 500;
const SETTLE_MS = 100;
const IDLE_MS = 1000;

interface Sizes {
  readonly longSamples: number;
  readonly rawSamples: number;
  readonly shortSeries: number;
}

const FULL: Sizes = { longSamples: 50_000_000, rawSamples: 1_000_000, shortSeries: 200_000 };
const QUICK: Sizes = { longSamples: 500_000, rawSamples: 10_000, shortSeries: 2000 };

interface Query {
  readonly name: string;
  readonly request: readonly Argument[];
  /** The samples that the query reads. */
  readonly samples: number;
}

function queriesOf({ longSamples, rawSamples, shortSeries }: Sizes): Query[] {
  const wholeRange = ["TS.RANGE", LONG_KEY, "-", "+"];
  const perZone = shortSeries / ZONES;
  return [
    ...["avg", "twa"].map((aggregator) => ({
      name: `TS.RANGE, ${aggregator} per hour`,
      request: [...wholeRange, "AGGREGATION", aggregator, HOUR_MS],
      samples: longSamples,
    })),
    { name: "TS.RANGE, raw", request: [...wholeRange, "COUNT", rawSamples], samples: rawSamples },
    {
      name: `TS.MRANGE, raw, ${perZone} series`,
      request: ["TS.MRANGE", "-", "+", "WITHLABELS", "FILTER", "zone=z0"],
      samples: perZone * SHORT_SAMPLES,
    },
  ];
}

/** Repeats one TS.MADD with later times, because encoding every sample would take longer than storing it. */
async function createLongSeries(client: Client, count: number): Promise<void> {
  const request = encode(additionOf(LONG_KEY, decimalGauge(PERIOD)));
  // All times of one period have the same leading digits.
  const firstPrefix = START_MS / (PERIOD * INTERVAL_MS);
  const prefixes = request.toString("latin1").matchAll(new RegExp(`(?<=\n)${firstPrefix}`, "g"));
  const offsets = Array.from(prefixes, ({ index }) => index);
  await client.ok("TS.CREATE", LONG_KEY);
  for (let period = 0; period < count / PERIOD; period++) {
    for (const [i, digit] of Buffer.from(String(firstPrefix + period)).entries())
      for (const offset of offsets) request[offset + i] = digit;
    client.write(encode(["CLIENT", "REPLY", "SKIP"]));
    client.write(request);
    await client.must("PING");
  }
  const info = (await client.must("TS.INFO", LONG_KEY)) as unknown[];
  const total = info[info.indexOf("totalSamples") + 1];
  if (total !== count) throw new Error(`the long series has ${String(total)} samples`);
}

async function createShortSeries({ port, admins }: BenchedServer, count: number): Promise<void> {
  const values = decimalGauge(SHORT_SAMPLES);
  const labelsOf = (i: number): string[] => {
    return ["host", `h${Math.floor(i / PER_HOST)}`, "metric", `m${i % PER_HOST}`, "zone", `z${i % ZONES}`];
  };
  await feed(
    port,
    numbered(count, (i) => ["TS.ADD", `short:${i}`, START_MS - INTERVAL_MS, 20, "LABELS", ...labelsOf(i)]),
  );
  await feed(
    port,
    numbered(count / ZONES, (i) => additionOf(`short:${i * ZONES}`, values.slice(1))),
  );
  const zone = (await admins[0]!.must("TS.QUERYINDEX", "zone=z0")) as unknown[];
  if (zone.length !== count / ZONES) throw new Error(`the zone has ${zone.length} series`);
}

/** The CPU time includes that of the probe's requests. */
async function measureRanges(
  scope: Scope,
  server: BenchedServer,
  sizes: Sizes,
  { rounds }: Options,
): Promise<Findings> {
  const prober = await PacedProber.start(scope, [{ port: server.port, pid: server.pids[0]! }]);
  const longestWaits = async (): Promise<PacedWaits> => {
    // The probe's last replies may follow the reply to a query.
    await Bun.sleep(SETTLE_MS);
    return (await prober.waits())[0]!;
  };
  const rows: string[][] = [];
  const figures: Record<string, number> = {};
  for (const { name, request, samples } of queriesOf(sizes)) {
    await longestWaits();
    const usedUs: number[] = [];
    for (let round = 0; round < rounds; round++)
      usedUs.push(await serverUs(server, () => feed(server.port, [request])));
    const { worstMs, workMs } = await longestWaits();
    const millionsPerSecond = samples / median(usedUs);
    const cells = [median(usedUs) / 1000, millionsPerSecond, worstMs, workMs];
    rows.push([name, compact(samples), ...cells.map((cell) => cell.toFixed(1))]);
    figures[`${name}: M samples/s`] = millionsPerSecond;
    figures[`${name}: longest wait, ms`] = worstMs;
  }
  await Bun.sleep(IDLE_MS);
  const idle = await longestWaits();
  rows.push(["no query", "", "", "", idle.worstMs.toFixed(1), idle.workMs.toFixed(1)]);
  const table = {
    title: "large queries, and the longest wait of another client in all rounds",
    note:
      "samples per second of server CPU time, which includes a PING every millisecond; work = the most CPU time of the " +
      "event loop during one PING; the targets for an aggregation are 50 M samples/s and a wait of 20 ms",
    columns: ["query", "samples", "CPU ms", "M samples/s", "wait ms", "work ms"],
    rows,
  };
  return { tables: [table], figures };
}

async function measureSelection(
  server: BenchedServer,
  { shortSeries }: Sizes,
  { rounds }: Options,
): Promise<Findings> {
  const random = new Random(1);
  const selectHosts = async (): Promise<void> => {
    for (let i = 0; i < SELECTIONS; i++) {
      const filter = `host=h${random.below(shortSeries / PER_HOST)}`;
      const { length } = (await server.admins[0]!.must("TS.MGET", "FILTER", filter)) as unknown[];
      if (length !== PER_HOST) throw new Error(`${filter} has ${length} matches`);
    }
  };
  const [usedUs] = await interleaved([() => serverUs(server, selectHosts)], rounds);
  const queryUs = median(usedUs!) / SELECTIONS;
  const name = `TS.MGET of ${PER_HOST} among ${shortSeries} series`;
  const table = {
    title: "server CPU time per selection by a label, microseconds",
    note: "three labels per series; random values, one query at a time",
    columns: ["query", "CPU time"],
    rows: [[name, queryUs.toFixed(0)]],
  };
  return { tables: [table], figures: { [`${name}, µs`]: queryUs } };
}

export function measureQueries(options: Options): Promise<Findings> {
  return withScope(async (scope) => {
    const sizes = options.isQuick ? QUICK : FULL;
    const server = await deployOurs(scope);
    await createLongSeries(server.admins[0]!, sizes.longSamples);
    await createShortSeries(server, sizes.shortSeries);
    await untilIdle(server);
    const ranges = await withScope((inner) => measureRanges(inner, server, sizes, options));
    return mergeFindings([ranges, await measureSelection(server, sizes, options)]);
  });
}
