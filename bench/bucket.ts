// Benchmark: what a bucket costs a server. The store is MinIO on the same machine, so it competes for the cores.
import { randomBytes } from "node:crypto";
import { type BucketStore, hasStore, startStore } from "../test/support/bucket-stores.ts";
import type { Scope } from "../test/support/cleanup.ts";
import { eventually } from "../test/support/eventually.ts";
import { type Server, startSlotmesh } from "../test/support/servers.ts";
import { feed, numbered } from "./feed.ts";
import { atDepths, SET } from "./groups/rows.ts";
import { infoField, keyOf, withScope } from "./load.ts";
import { measureRows, presentRows } from "./peers/groups.ts";
import { runRedisBenchmark } from "./peers/redis-benchmark.ts";
import type { BenchedServer } from "./peers/rounds.ts";
import { CPU, THROUGHPUT } from "./peers/tables.ts";
import { type Findings, inTurns, median, mergeFindings, type Options, pairedRatio, times } from "./report.ts";

const AOF = { "cluster-enabled": "no", appendonly: "yes", appendfsync: "everysec" };
const LOAD_TIMEOUT_MS = 300_000;
const LAG_SAMPLE_MS = 20;
const RESTORED_VALUE_BYTES = 1000;

export async function run(options: Options): Promise<Findings> {
  if (!hasStore("minio")) throw new Error("MinIO is not installed: run .ci/run install");
  const findings: Findings[] = [];
  for (const [name, measure] of Object.entries({ writes, lag, restore, idle }))
    if (name.includes(options.only))
      findings.push(
        await withScope(async (scope) => measure(scope, await startStore(scope, "minio"), options)),
      );
  return mergeFindings(findings);
}

const startWithBucket = (scope: Scope, store: BucketStore, flags = {}): Promise<Server> =>
  startSlotmesh(
    scope,
    { ...AOF, bucket: store.freshUrl(), ...flags },
    { env: store.env, startMs: LOAD_TIMEOUT_MS },
  );

async function writes(scope: Scope, store: BucketStore, options: Options): Promise<Findings> {
  const started = { AOF: await startSlotmesh(scope, AOF), bucket: await startWithBucket(scope, store) };
  const shipping = await started.bucket.connect();
  const servers: BenchedServer[] = [];
  for (const [name, server] of Object.entries(started)) {
    const prepare = (): Promise<unknown> => shipping.must("WAITBUCKET", 0);
    servers.push({
      name,
      port: server.port,
      pids: [server.child.pid],
      admins: [await server.connect()],
      prepare,
    });
  }
  const rows = atDepths("SET", { 1: 400_000, 16: 2_000_000 }, { command: SET, range: options.keys / 10 });
  const pair = { subject: "bucket", baseline: "AOF" };
  return presentRows(await measureRows(servers, rows, options), {
    title: "Shipping to a bucket",
    note: "both servers have an AOF with automatic rewrites",
    metrics: [THROUGHPUT, CPU],
    ratios: [
      { name: "ratio", metric: THROUGHPUT, ...pair },
      { name: "CPU ratio", metric: CPU, ...pair },
    ],
  });
}

async function lag(scope: Scope, store: BucketStore, options: Options): Promise<Findings> {
  const { port } = await startWithBucket(scope, store);
  const p99Ms: Record<string, number> = {};
  for (const [pipeline, requests] of [
    [1, 1_000_000],
    [16, 5_000_000],
  ] as const) {
    // prettier-ignore
    const traffic = { port, clients: 50, pipeline, range: options.keys / 10 };
    const load = runRedisBenchmark(traffic, options.isQuick ? requests / 50 : requests, SET);
    const lags: number[] = [];
    do lags.push(await infoField(port, "persistence", "bucket_lag_ms"));
    while ((await Promise.race([load, Bun.sleep(LAG_SAMPLE_MS)])) === undefined);
    p99Ms[`SET, pipeline ${pipeline}: p99 lag, ms`] = lags.toSorted((a, b) => a - b)[
      Math.floor(lags.length * 0.99)
    ]!;
  }
  const note = `bucket_lag_ms, read every ${LAG_SAMPLE_MS} ms under full load`;
  return {
    tables: [{ title: "Lag", note, columns: ["", "bucket"], rows: Object.entries(p99Ms) }],
    figures: p99Ms,
  };
}

async function restore(scope: Scope, store: BucketStore, options: Options): Promise<Findings> {
  const bucket = store.freshUrl();
  const source = await startSlotmesh(scope, { ...AOF, "auto-aof-rewrite-percentage": 0 });
  // Random values, because an RDB would compress others.
  const valueOf = (): string => randomBytes((RESTORED_VALUE_BYTES * 3) / 4).toString("base64");
  await feed(
    [source.port],
    numbered(options.keys, (i) => ["SET", keyOf(i), valueOf()]),
  );
  await (await source.connect()).must("BGREWRITEAOF");
  const isRewritten = async (): Promise<boolean> =>
    (await infoField(source.port, "persistence", "aof_rewrite_in_progress")) === 0;
  await eventually(isRewritten, LOAD_TIMEOUT_MS, "the AOF rewrite has finished");
  const sizeMb = Math.round((await infoField(source.port, "persistence", "aof_base_size")) / 1e6);
  await source.stop("SIGTERM");
  const secondsToStart = (flags: object, place: { readonly dir?: string }): Promise<number> =>
    withScope(async (own) => {
      const startMs = performance.now();
      const server = await startSlotmesh(
        own,
        { ...AOF, ...flags },
        { ...place, env: store.env, startMs: LOAD_TIMEOUT_MS },
      );
      const seconds = (performance.now() - startMs) / 1000;
      const keyCount = await (await server.connect()).must("DBSIZE");
      if (keyCount !== options.keys) throw new Error(`the server has ${keyCount} of ${options.keys} keys`);
      await server.stop("SIGTERM");
      return seconds;
    });
  const { dir } = source;
  await secondsToStart({ bucket }, { dir }); // uploads the data
  const starts = [() => secondsToStart({}, { dir }), () => secondsToStart({ bucket }, {})];
  const [disk, restored] = (await inTurns(starts, options.rounds, (start) => start())) as [
    number[],
    number[],
  ];
  const ratio = pairedRatio(disk, restored);
  const table = {
    title: "A start",
    note: "from the start of the process to its first reply; the files are in the page cache",
    columns: ["", "from disk", "from the bucket", "disk/bucket"],
    rows: [[`${sizeMb} MB, s`, median(disk).toFixed(2), median(restored).toFixed(2), times(ratio)]],
  };
  return { tables: [table], figures: { "restore: speed ratio": ratio } };
}

async function idle(scope: Scope, store: BucketStore, { isQuick }: Options): Promise<Findings> {
  const { port } = await startWithBucket(scope, store);
  const seconds = isQuick ? 1 : 60;
  const requestCount = (): Promise<number> => infoField(port, "persistence", "bucket_requests");
  await Bun.sleep(1000); // the first check for old history belongs to the start
  const before = await requestCount();
  await Bun.sleep(seconds * 1000);
  const figures = { [`requests in ${seconds} s`]: (await requestCount()) - before };
  const table = {
    title: "An idle server",
    note: "all requests to the store",
    columns: ["", "bucket"],
    rows: Object.entries(figures),
  };
  return { tables: [table], figures };
}
