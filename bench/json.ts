// Benchmark: CPU time of the JSON and Bloom filter commands, and memory per document. Each row has a budget that
// derives from a baseline of the same run.
import type { Client } from "../test/support/client.ts";
import { feed } from "./feed.ts";
import { LONGER_NAME, NAME, ORDER, records, SHAPES, wideObject } from "./json/documents.ts";
import { type Load, LOADS } from "./json/loads.ts";
import { processorMs, withScope } from "./load.ts";
import { deploy } from "./peers/index.ts";
import { installedProducts, OURS } from "./peers/products.ts";
import { type BenchedServer, measureWorkload } from "./peers/rounds.ts";
import { compareWithBest } from "./peers/statistics.ts";
import { singleNode } from "./peers/topologies.ts";
import { EXECUTED, workload } from "./peers/workloads.ts";
import { type Findings, median, type Options, pairedRatio, selectRows, type Table, times } from "./report.ts";

const PIPELINE = 16;
const MEMORY_BUDGET = 1.5;
/** An even number, which restores the document. */
const REWRITES = 200;

/** Returns the CPU time of one call in this process, in microseconds. */
function callUs(call: () => unknown, { isQuick }: Options): number {
  const count = isQuick ? 1000 : 50_000;
  const beforeMs = processorMs(process.pid);
  for (let i = 0; i < count; i++) if (call() === undefined) throw new Error("a call returned nothing");
  return ((processorMs(process.pid) - beforeMs) * 1000) / count;
}

interface Result {
  readonly name: string;
  readonly measured: number;
  /** How the budget was calculated. */
  readonly basis: string;
  readonly budget: number;
  readonly ratio: number;
}

async function measureLoad(servers: readonly BenchedServer[], load: Load, options: Options): Promise<Result> {
  const { name, subject, baseline, budget, commandsPerRequest } = load;
  const [ours, ...peers] = servers as [BenchedServer, ...BenchedServer[]];
  const others = typeof budget === "number" ? peers : [{ ...ours, name: baseline.command }];
  await feed(
    servers.map(({ port }) => port),
    [["FLUSHALL", "SYNC"]],
  );
  await feed(ours.port, subject.create());
  await feed(
    others.map(({ port }) => port),
    baseline.create(),
  );
  const contenders = [ours, ...Array.from(others, (other) => ({ ...other, driver: baseline.driver }))];
  const traffic = workload({
    name,
    data: { scale: 1 },
    driver: subject.driver,
    counters: EXECUTED,
    pipeline: PIPELINE / commandsPerRequest,
    runMs: 140,
    warmUps: 3,
  });
  const samples = await withScope((scope) =>
    measureWorkload(scope, contenders, traffic, load.range, options),
  );
  const series = new Map(
    Array.from(samples, ([server, all]) => [
      server,
      all.map(({ processorUs }) => processorUs / commandsPerRequest),
    ]),
  );
  const { bestPeer } = compareWithBest(series, "lower")!;
  const [own, bases] = [series.get(OURS)!, series.get(bestPeer)!];
  const budgets = bases.map((us) =>
    typeof budget === "number" ? us * budget : us + callUs(budget.run, options),
  );
  const base = `${baseline.command} (${median(bases).toFixed(2)})`;
  const basis = typeof budget === "number" ? `${budget} x ${bestPeer} ${base}` : `${base} + ${budget.name}`;
  return { name, measured: median(own), basis, budget: median(budgets), ratio: pairedRatio(budgets, own) };
}

interface Shape {
  readonly name: string;
  readonly make: () => unknown;
  /** The path of a string that is rewritten with changing lengths. The result is the peak. */
  readonly rewrites?: string;
}

const MEMORY_SHAPES: readonly Shape[] = [
  { name: "1 KB order", make: () => ORDER },
  { name: "1 KB order, peak during writes", make: () => ORDER, rewrites: "$.customer.name" },
  { name: "1 MB object", make: wideObject },
  { name: "1 MB array of records", make: records },
  ...Object.entries(SHAPES).map(([name, make]) => ({ name, make })),
];

async function measureShape(client: Client, { name, make, rewrites }: Shape): Promise<Result> {
  const text = JSON.stringify(make());
  const usage = async (): Promise<number> => Number(await client.must("MEMORY", "USAGE", "shape"));
  await client.must("JSON.SET", "shape", "$", text);
  let measured = await usage();
  for (let i = 0; i < (rewrites === undefined ? 0 : REWRITES); i++) {
    await client.must("JSON.SET", "shape", rewrites!, `"${i % 2 === 0 ? LONGER_NAME : NAME}"`);
    measured = Math.max(measured, await usage());
  }
  if ((await client.text("JSON.GET", "shape")) !== text) throw new Error(`${name}: the document has changed`);
  const budget = MEMORY_BUDGET * text.length;
  return {
    name,
    measured,
    basis: `${MEMORY_BUDGET} x text (${text.length})`,
    budget,
    ratio: budget / measured,
  };
}

export async function run(options: Options): Promise<Findings> {
  const cpu: Result[] = [];
  const memory: Result[] = [];
  await withScope(async (scope) => {
    const servers = await Promise.all(
      installedProducts().map((product) => deploy(scope, singleNode, product)),
    );
    const loads = LOADS.filter(({ budget }) => servers.length > 1 || typeof budget !== "number");
    for (const load of selectRows(loads, options)) cpu.push(await measureLoad(servers, load, options));
    for (const shape of selectRows(MEMORY_SHAPES, options))
      memory.push(await measureShape(servers[0]!.admins[0]!, shape));
  });
  const tableOf = (title: string, note: string, results: readonly Result[], digits: number): Table => ({
    title,
    note,
    columns: ["load", OURS, "budget", "calculated as", `budget / ${OURS}`],
    rows: results.map(({ name, measured, budget, basis, ratio }) => [
      name,
      measured.toFixed(digits),
      budget.toFixed(digits),
      basis,
      times(ratio),
    ]),
  });
  const tables = [
    tableOf(
      `server CPU time per command at pipeline ${PIPELINE}, microseconds`,
      "50 clients, random keys or fields; field writes come in pairs on both sides; most rows need a peer",
      cpu,
      2,
    ),
    tableOf("memory per document, bytes", "MEMORY USAGE, which includes the key", memory, 0),
  ];
  return {
    tables: tables.filter(({ rows }) => rows.length > 0),
    figures: Object.fromEntries(
      [...cpu, ...memory].map(({ name, ratio }) => [`${name}: budget ratio`, ratio]),
    ),
  };
}
