// Turns the samples of `bun bench peers` into tables and named figures.
import { compact, type Findings, median, type Table } from "../report.ts";
import { FLOOR, OURS } from "./products.ts";
import type { Sample, Samples } from "./rounds.ts";
import { compareWithBest, type Comparison } from "./statistics.ts";
import { type Section, SECTIONS } from "./workloads.ts";

export interface Result {
  readonly name: string;
  readonly section: Section;
  readonly samples: Samples;
}

export interface Metric {
  readonly field: keyof Sample;
  readonly label: string;
  readonly unit: string;
}

export const CPU: Metric = { field: "processorUs", label: "CPU", unit: "us" };
export const THROUGHPUT: Metric = { field: "rate", label: "throughput", unit: "requests/s" };
export const P50: Metric = { field: "p50Ms", label: "p50", unit: "ms" };
export const P99: Metric = { field: "p99Ms", label: "p99", unit: "ms" };
const P999: Metric = { field: "p999Ms", label: "p99.9", unit: "ms" };
const SEND_LAG: Metric = { field: "sendLagMs", label: "send lag", unit: "ms" };

const GENERATOR: Metric = { field: "generatorUs", label: "generator", unit: "us" };

const RATIO_NOTE =
  "ratios to the best peer of each measure, above 1 = slotmesh is better: ratio of the medians (lowest-highest round); us = CPU time per request";

const metricsOf = (section: Section): Metric[] => [
  CPU,
  section === "fixed rate" ? P50 : THROUGHPUT,
  P99,
  P999,
];

function seriesOf({ samples }: Result, { field }: Metric): Map<string, number[]> {
  return new Map(
    [...samples].map(([server, rounds]) => [server, rounds.flatMap((each) => each[field] ?? [])]),
  );
}

function compare(result: Result, metric: Metric): Comparison | undefined {
  return compareWithBest(seriesOf(result, metric), metric === THROUGHPUT ? "higher" : "lower");
}

function medianCell(result: Result, metric: Metric, server: string): string {
  const values = seriesOf(result, metric).get(server);
  return values === undefined ? "" : compact(median(values));
}

function ratioCell(comparison: Comparison | undefined): string {
  if (comparison === undefined) return "";
  const { ratio, lowest, highest } = comparison;
  return `${ratio.toFixed(2)} (${lowest.toFixed(2)}-${highest.toFixed(2)})`;
}

/** Returns the median and the worst ratio of each metric. Only the single-command sections have a summary. */
function summarize(section: Section, results: readonly Result[]): [name: string, ratios: number[]][] {
  if (section !== "pipeline 16" && section !== "no pipeline") return [];
  const columns = metricsOf(section).map((metric) =>
    results.flatMap((result) => compare(result, metric)?.ratio ?? []),
  );
  if (columns.some((ratios) => ratios.length < 2)) return [];
  return [
    [`median of ${results.length}`, columns.map(median)],
    [`worst of ${results.length}`, columns.map((ratios) => Math.min(...ratios))],
  ];
}

function ratioTable(section: Section, results: readonly Result[]): Table {
  const metrics = metricsOf(section);
  // For scale, a row has the CPU time of the minimal server, or of the generator of the mix.
  const [scaleName, scale, scaleServer] =
    section === "an application's mix" ? [GENERATOR.label, GENERATOR, OURS] : [FLOOR, CPU, FLOOR];
  const rows = results.map((result) => {
    const bestPeer = compare(result, CPU)?.bestPeer ?? "none";
    return [
      result.name.replace(new RegExp(`, ${section}$`), ""),
      ...metrics.map((metric) => ratioCell(compare(result, metric))),
      medianCell(result, CPU, OURS),
      medianCell(result, scale, scaleServer),
      medianCell(result, CPU, bestPeer),
      bestPeer,
    ];
  });
  const summary = Array.from(summarize(section, results), ([name, ratios]) => [
    name,
    ...ratios.map((ratio) => ratio.toFixed(2)),
  ]);
  return {
    title: section,
    note: scaleName === FLOOR ? `${RATIO_NOTE}; floor = a minimal Bun.listen server` : RATIO_NOTE,
    columns: [
      "load",
      ...metrics.map(({ label }) => label),
      `${OURS} us`,
      `${scaleName} us`,
      "peer us",
      "best peer by CPU",
    ],
    rows: [...rows, ...summary],
  };
}

function latencyTable(result: Result): Table {
  const metrics = [P50, P99, P999, SEND_LAG];
  return {
    title: `latency of ${result.name}`,
    note: "from each request's scheduled time, medians of the rounds; send lag = p99.9 of the delay before the write, mostly waits for a CPU, which the latency includes",
    columns: ["server", ...metrics.map(({ label, unit }) => `${label} ${unit}`)],
    rows: Array.from(result.samples.keys(), (server) => [
      server,
      ...metrics.map((metric) => medianCell(result, metric, server)),
    ]),
  };
}

function* figuresOf(section: Section, results: readonly Result[]): Generator<[name: string, value: number]> {
  const metrics = metricsOf(section);
  for (const result of results) {
    for (const metric of metrics) {
      const name = `${result.name}: ${metric.label}`;
      yield [`${name}, ${metric.unit}`, median(seriesOf(result, metric).get(OURS)!)];
      const comparison = compare(result, metric);
      if (comparison !== undefined) yield [`${name} ratio`, comparison.ratio];
    }
  }
  for (const [name, ratios] of summarize(section, results))
    for (const [i, { label }] of metrics.entries()) yield [`${name}, ${section}: ${label} ratio`, ratios[i]!];
}

export function present(results: readonly Result[]): Findings {
  const groups = Map.groupBy(results, ({ section }) => section);
  const sections = SECTIONS.filter((section) => groups.has(section));
  return {
    tables: [
      ...sections.map((section) => ratioTable(section, groups.get(section)!)),
      ...(groups.get("fixed rate") ?? []).map(latencyTable),
    ],
    figures: Object.fromEntries(
      sections.flatMap((section) => figuresOf(section, groups.get(section)!).toArray()),
    ),
    samples: Object.fromEntries(results.map(({ name, samples }) => [name, Object.fromEntries(samples)])),
  };
}
