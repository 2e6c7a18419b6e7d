// Nearest neighbours in a tenth of `--keys` vectors: HNSW against VSIM at the same recall, and FLAT against VSIM TRUTH.
import type { Scope } from "../../test/support/cleanup.ts";
import { Random } from "../../test/support/random.ts";
import type { Argument } from "../../test/support/resp.ts";
import { clustered } from "../../test/support/search/vectors.ts";
import { feed, numbered, type RequestOf } from "../feed.ts";
import { infoField, withScope } from "../load.ts";
import { deploy } from "../peers/index.ts";
import { installedProducts, OURS } from "../peers/products.ts";
import type { BenchedServer } from "../peers/rounds.ts";
import { singleNode } from "../peers/topologies.ts";
import { compact, type Findings, median, type Options, pairedRatio, type Table, times } from "../report.ts";
import { deployOurs, INDEX, interleaved, PREFIX, serverUs } from "./shared.ts";

const DIMENSIONS = 384;
const NEIGHBOURS = 10;
const RECALL = 0.95;
const MAX_EF = 5120;
/** Narrow searches by each approximate method before the measurement. A JIT compiles the request path during about the first 10 000. */
const WARM_UP_QUERIES = 20_000;
/** A cluster is wider than the distance between centres, and has far more vectors than a search keeps. */
const CLUSTER = { size: 1000, spread: 1.5 };

/** A server that contains the vectors, and the cost per vector of loading them. */
export interface Loaded {
  readonly name: string;
  readonly server: BenchedServer;
  readonly loadUs: number;
  readonly bytes: number;
}

/** A way to search. `find` returns the keys of the nearest vectors. */
interface Method {
  readonly name: string;
  readonly server: BenchedServer;
  readonly find: (query: Buffer, ef: number) => Promise<string[]>;
}

interface Query {
  readonly vector: Buffer;
  readonly nearest: readonly string[];
}

export interface DataSet {
  /** Describes the vectors in a title. */
  readonly name: string;
  readonly vectors: readonly Buffer[];
  readonly queries: readonly Buffer[];
}

export function dataSetOf({ keys, isQuick }: Options): DataSet {
  const count = Math.floor(keys / 10);
  const clusters = { dimensions: DIMENSIONS, count: Math.ceil(count / CLUSTER.size), spread: CLUSTER.spread };
  const draw = clustered(new Random(1), clusters);
  const drawAll = (length: number): Buffer[] => Array.from({ length }, () => Buffer.from(draw().buffer));
  return {
    name: `${count} vectors of ${DIMENSIONS} dimensions in ${clusters.count} clusters`,
    vectors: drawAll(count),
    queries: drawAll(isQuick ? 20 : 500),
  };
}

async function load(
  name: string,
  server: BenchedServer,
  count: number,
  requestOf: RequestOf,
): Promise<Loaded> {
  const usedBytes = (): Promise<number> => infoField(server.port, "memory", "used_memory");
  const before = await usedBytes();
  const totalUs = await serverUs(server, () => feed(server.port, numbered(count, requestOf)));
  return { name, server, loadUs: totalUs / count, bytes: ((await usedBytes()) - before) / count };
}

async function loadOurs(scope: Scope, algorithm: string, vectors: readonly Buffer[]): Promise<Loaded> {
  const settings = ["TYPE", "FLOAT32", "DIM", DIMENSIONS, "DISTANCE_METRIC", "COSINE"];
  const server = await deployOurs(scope, ["v", "VECTOR", algorithm, settings.length, ...settings]);
  return load(`${OURS} HSET, ${algorithm}`, server, vectors.length, (i) => [
    "HSET",
    PREFIX + i,
    "v",
    vectors[i]!,
  ]);
}

export function loadVectorSet(
  server: BenchedServer,
  vectors: readonly Buffer[],
  quantization: string,
): Promise<Loaded> {
  const request: RequestOf = (i) => ["VADD", INDEX, "FP32", vectors[i]!, PREFIX + i, quantization];
  return load(`${server.name} VADD`, server, vectors.length, request);
}

/** Returns no server unless Redis 8, which has vector sets, is installed. */
export async function loadRedis(
  scope: Scope,
  vectors: readonly Buffer[],
  quantization: string,
): Promise<Loaded[]> {
  const product = installedProducts().find(({ name }) => name.startsWith("redis "));
  if (product === undefined) return [];
  return [await loadVectorSet(await deploy(scope, singleNode, product), vectors, quantization)];
}

function knn({ server }: Loaded, algorithm: "HNSW" | "FLAT"): Method {
  const find: Method["find"] = async (query, ef) => {
    const text = `*=>[KNN ${NEIGHBOURS} @v $q ${algorithm === "HNSW" ? `EF_RUNTIME ${ef} ` : ""}AS distance]`;
    const options = ["NOCONTENT", "SORTBY", "distance", "PARAMS", 2, "q", query, "DIALECT", 2];
    return ((await server.admins[0]!.must("FT.SEARCH", INDEX, text, ...options)) as string[]).slice(1);
  };
  return { name: `${OURS} ${algorithm}`, server, find };
}

/** Redis starts a thread for each query, unless NOTHREAD is given. */
export function vsim({ server }: Loaded, ...flags: readonly string[]): Method[] {
  return [flags, [...flags, "NOTHREAD"]].map((all) => ({
    name: [server.name, "VSIM", ...all].join(" "),
    server,
    find: async (query, ef) => {
      const options: Argument[] = ["COUNT", NEIGHBOURS, "EF", ef, ...all];
      return (await server.admins[0]!.must("VSIM", INDEX, "FP32", query, ...options)) as string[];
    },
  }));
}

async function recallOf({ find }: Method, queries: readonly Query[], ef: number): Promise<number> {
  let found = 0;
  for (const { vector, nearest } of queries)
    found += (await find(vector, ef)).filter((key) => nearest.includes(key)).length;
  return found / (queries.length * NEIGHBOURS);
}

/** Returns the least ef that reaches the recall, by doubling and then bisection. */
async function leastEf(method: Method, queries: readonly Query[]): Promise<number> {
  let [failing, reaching] = [NEIGHBOURS - 1, NEIGHBOURS];
  for (; (await recallOf(method, queries, reaching)) < RECALL; reaching *= 2) {
    if (reaching >= MAX_EF) throw new Error(`${method.name} does not reach a recall of ${RECALL}`);
    failing = reaching;
  }
  while (reaching - failing > 1) {
    const middle = (failing + reaching) >> 1;
    if ((await recallOf(method, queries, middle)) < RECALL) failing = middle;
    else reaching = middle;
  }
  return reaching;
}

/** Compares the methods with the first one. */
async function compare(
  title: string,
  methods: readonly Method[],
  queries: readonly Query[],
  rounds: number,
): Promise<Findings> {
  const tuned: { method: Method; ef: number; recall: number }[] = [];
  for (const method of methods) tuned.push({ method, ef: await leastEf(method, queries), recall: 0 });
  const measurements = tuned.map((each) => async () => {
    const run = async (): Promise<number> => (each.recall = await recallOf(each.method, queries, each.ef));
    return (await serverUs(each.method.server, run)) / queries.length;
  });
  const samples = await interleaved(measurements, rounds);
  const ratios = samples.map((series) => pairedRatio(series, samples[0]!));
  const table: Table = {
    title: `${title}: server CPU time per query over all threads, microseconds`,
    note: `${queries.length} queries, one at a time; the least ef with a recall@${NEIGHBOURS} of ${RECALL}, where an exact search gives the true neighbours`,
    columns: ["method", "ef", "recall", "CPU time", `method / ${OURS}`],
    rows: tuned.map(({ method, ef, recall }, i) => [
      method.name,
      ef,
      recall.toFixed(3),
      compact(median(samples[i]!)),
      times(ratios[i]!),
    ]),
  };
  const figures = methods.map(
    ({ name }, i) => [`${methods[0]!.name}: ratio to ${name}`, ratios[i]!] as const,
  );
  return { tables: [table], figures: Object.fromEntries(figures.slice(1)) };
}

/** Like `compare`, after a warm-up of each method. */
export async function compareWarm(
  title: string,
  methods: readonly Method[],
  queries: readonly Query[],
  { rounds, isQuick }: Options,
): Promise<Findings> {
  const warmUps = isQuick ? 0 : WARM_UP_QUERIES;
  for (const method of methods)
    for (let sent = 0; sent < warmUps; sent += queries.length) await recallOf(method, queries, NEIGHBOURS);
  return await compare(`${title}, after ${warmUps} queries`, methods, queries, rounds);
}

export async function queriesOf(exact: Method, vectors: readonly Buffer[]): Promise<Query[]> {
  const queries: Query[] = [];
  for (const vector of vectors) queries.push({ vector, nearest: await exact.find(vector, NEIGHBOURS) });
  return queries;
}

export function measureVectors(options: Options): Promise<Findings> {
  return withScope(async (scope) => {
    const data = dataSetOf(options);
    const hnsw = await loadOurs(scope, "HNSW", data.vectors);
    const flat = await loadOurs(scope, "FLAT", data.vectors);
    const peers = await loadRedis(scope, data.vectors, "NOQUANT");

    const exact = knn(flat, "FLAT");
    const queries = await queriesOf(exact, data.queries);
    const graphs = [knn(hnsw, "HNSW"), ...peers.flatMap((peer) => vsim(peer))];
    const scans = [exact, ...peers.flatMap((peer) => vsim(peer, "TRUTH"))];
    const near = await compareWarm(`approximate search of ${data.name}`, graphs, queries, options);
    const full = await compare("exact search", scans, queries.slice(0, 40), options.rounds);
    const loading: Table = {
      title: "loading, per vector",
      note: `cosine distance, M 16, EF_CONSTRUCTION 200; ${OURS} stores a vector in its hash and in the index`,
      columns: ["command", "CPU time, microseconds", "used_memory, bytes"],
      rows: [hnsw, flat, ...peers].map(({ name, loadUs, bytes }) => [name, compact(loadUs), compact(bytes)]),
    };
    return {
      tables: [...near.tables, ...full.tables, loading],
      figures: { ...near.figures, ...full.figures },
    };
  });
}
