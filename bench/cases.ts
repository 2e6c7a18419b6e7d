// Lists all benchmarks with their name, topic, required programs and estimated duration.
import { run as apps } from "./apps/index.ts";
import { run as bigkey, runLarge as bigfields } from "./bigkey.ts";
import { run as bucket } from "./bucket.ts";
import { run as clients } from "./clients.ts";
import { run as bus } from "./cluster/bus.ts";
import { run as crowd } from "./cluster/crowd.ts";
import { run as failover } from "./cluster/failover.ts";
import { run as large } from "./cluster/large.ts";
import { run as acks } from "./cluster/write-acks.ts";
import { run as copy } from "./copy.ts";
import { run as crc16 } from "./crc16.ts";
import { run as dashboard } from "./cluster/dashboard.ts";
import { run as decoder } from "./decoder.ts";
import { run as elements } from "./elements.ts";
import { run as embedded } from "./embedded.ts";
import { run as drops } from "./drops.ts";
import { run as eviction } from "./eviction.ts";
import { run as expiry } from "./expiry.ts";
import { runBits as bits, runCommands as commands } from "./groups/commands.ts";
import { run as fields } from "./groups/field-expiry.ts";
import { runHotkeys as hotkeys, runSecurity as security, runWire as wire } from "./groups/strings.ts";
import { run as heap } from "./heap.ts";
import { run as json } from "./json.ts";
import { run as memory } from "./memory.ts";
import { run as migration, runOwnershipTransfer as handover } from "./migration.ts";
import { run as overhead } from "./overhead/index.ts";
import { run as pauses } from "./pauses.ts";
import { run as peers } from "./peers/index.ts";
import { run as mix } from "./peers/mix.ts";
import { BENCHMARK_PROGRAM } from "./peers/redis-benchmark.ts";
import { compareRuntimes } from "./peers/runtimes.ts";
import { run as persistence } from "./persistence.ts";
import { run as durability } from "./persistence/durability.ts";
import { run as loading } from "./persistence/loading.ts";
import { run as replay } from "./persistence/replay.ts";
import { run as rolling } from "./cluster/rolling-restart.ts";
import { run as placement } from "./cluster/placement.ts";
import { run as proxy } from "./proxy.ts";
import { run as refill } from "./refill.ts";
import { run as reshard } from "./reshard.ts";
import { run as restore } from "./restore.ts";
import { run as rest } from "./rest.ts";
import { run as runtimes } from "./runtimes.ts";
import { run as scripts } from "./scripts.ts";
import { run as search } from "./search.ts";
import { run as sentinel } from "./sentinel.ts";
import { run as series } from "./series.ts";
import { run as start } from "./start.ts";
import { run as survey } from "./survey/index.ts";
import { run as table } from "./table.ts";
import { run as vectors } from "./vectors.ts";
import type { Findings, Options } from "./report.ts";

export interface Case {
  readonly run: (options: Options) => Promise<Findings>;
  /** Estimated duration with the default options on an idle machine with 2 cores. */
  readonly seconds: number;
  readonly topic: string;
  /** Programs that must be on PATH. */
  readonly needs: readonly string[];
  /** The number of rounds without `--rounds`. Default: 3. */
  readonly rounds?: number;
}

export const CASES: Readonly<Record<string, Case>> = {
  apps: {
    run: apps,
    seconds: 600,
    topic: "the traffic of web applications: saturated, at fixed rates, idle, and on cold servers",
    needs: [],
  },
  mix: {
    run: mix,
    seconds: 220,
    topic: "an application's mix of commands, compared with the best installed peer",
    needs: [],
    rounds: 5,
  },
  peers: {
    run: peers,
    seconds: 360,
    topic: "one command at a time, compared with the best installed peer",
    needs: [BENCHMARK_PROGRAM],
    rounds: 5,
  },
  survey: {
    run: survey,
    seconds: 300,
    topic: "a typical form of every command, compared with the best installed peer",
    needs: [],
  },
  clients: {
    run: clients,
    seconds: 70,
    topic: "10 000 clients that connect or send at once, compared with the best installed peer",
    needs: [],
  },
  node: {
    run: (options) => compareRuntimes(["node"], options),
    seconds: 35,
    topic: "small and large values under Node, compared with redis-server",
    needs: ["redis-server", BENCHMARK_PROGRAM, "node"],
    rounds: 5,
  },
  crc16: { run: crc16, seconds: 10, topic: "CRC16 in WebAssembly and in TypeScript", needs: [] },
  table: { run: table, seconds: 30, topic: "key lookups in the engine and in a Map", needs: [] },
  decoder: { run: decoder, seconds: 10, topic: "RESP request decoding", needs: [] },
  bus: { run: bus, seconds: 180, topic: "cluster bus traffic per node", needs: [] },
  large: {
    run: large,
    seconds: 300,
    topic: "convergence and failover of up to 300 simulated nodes",
    needs: [],
  },
  crowd: { run: crowd, seconds: 420, topic: "60 and 100 nodes in one process", needs: [] },
  wire: {
    run: wire,
    seconds: 240,
    topic: "SET and GET throughput",
    needs: ["redis-server", "redis-benchmark"],
  },
  security: {
    run: security,
    seconds: 150,
    topic: "CPU time of ACL checks and TLS",
    needs: ["redis-server", "redis-benchmark"],
  },
  hotkeys: { run: hotkeys, seconds: 45, topic: "CPU time of HOTKEYS tracking", needs: ["redis-benchmark"] },
  fields: {
    run: fields,
    seconds: 240,
    topic: "CPU time and memory of hash field expiry, compared with Redis 8 and Valkey",
    needs: ["redis-benchmark"],
  },
  json: {
    run: json,
    seconds: 100,
    topic: "CPU time of JSON and Bloom filter commands, and memory per document",
    needs: [BENCHMARK_PROGRAM],
    rounds: 5,
  },
  series: {
    run: series,
    seconds: 50,
    topic: "bytes per time series sample, TS.ADD against XADD, and large queries",
    needs: ["redis-server"],
  },
  search: {
    run: search,
    seconds: 360,
    topic: "vector search against VSIM, small queries, indexed writes, GROUPBY and drain",
    needs: [BENCHMARK_PROGRAM],
    rounds: 5,
  },
  vectors: {
    run: vectors,
    seconds: 500,
    topic: "VADD, VSIM and bytes per vector against Redis's vector sets",
    needs: [],
    rounds: 5,
  },
  commands: {
    run: commands,
    seconds: 1200,
    topic: "throughput of collection commands",
    needs: ["redis-server", "redis-benchmark"],
  },
  bits: {
    run: bits,
    seconds: 400,
    topic: "throughput of bitmap and HyperLogLog commands",
    needs: ["redis-server", "redis-benchmark"],
  },
  scripts: {
    run: scripts,
    seconds: 100,
    topic: "Lua scripts and BullMQ jobs",
    needs: ["redis-server", "redis-benchmark"],
  },
  memory: { run: memory, seconds: 120, topic: "memory per key and of an empty node", needs: [] },
  pauses: { run: pauses, seconds: 600, topic: "latency with 5 million keys", needs: ["redis-server"] },
  elements: { run: elements, seconds: 600, topic: "memory per collection element", needs: ["redis-server"] },
  start: { run: start, seconds: 100, topic: "startup time", needs: ["redis-cli", "node"] },
  restore: {
    run: restore,
    seconds: 20,
    topic: "snapshot(), restore() and reset() under Node",
    needs: ["node"],
  },
  embedded: {
    run: embedded,
    seconds: 280,
    topic: "openServer: takeover, latency and memory",
    needs: ["redis-server", "node"],
  },
  runtimes: {
    run: runtimes,
    seconds: 120,
    topic: "Bun, Deno and Node",
    needs: ["redis-server", BENCHMARK_PROGRAM, "node"],
    rounds: 5,
  },
  expiry: { run: expiry, seconds: 120, topic: "expiry of a million keys", needs: ["redis-server"] },
  drops: {
    run: drops,
    seconds: 800,
    topic: "latency while large values are deleted",
    needs: ["redis-server"],
  },
  refill: { run: refill, seconds: 240, topic: "memory after deletion and refill", needs: ["redis-server"] },
  eviction: { run: eviction, seconds: 120, topic: "hit rate under eviction", needs: ["redis-server"] },
  durability: {
    run: durability,
    seconds: 180,
    topic: "writes and reads with appendfsync always",
    needs: ["redis-server", "redis-benchmark"],
  },
  persistence: {
    run: persistence,
    seconds: 900,
    topic: "RDB and AOF",
    needs: ["redis-server", "redis-benchmark"],
  },
  bucket: {
    run: bucket,
    seconds: 300,
    topic: "shipping to a bucket, and restoring from it",
    needs: ["redis-benchmark"],
  },
  loading: {
    run: loading,
    seconds: 420,
    topic: "CPU time to load RDB files, compared with the best installed peer",
    needs: ["redis-server"],
  },
  replay: {
    run: replay,
    seconds: 120,
    topic: "replaying an AOF, compared with the best peer",
    needs: [],
    rounds: 1,
  },
  migration: {
    run: migration,
    seconds: 420,
    topic: "atomic slot migration",
    needs: ["redis-server", "redis-cli"],
  },
  bigkey: {
    run: bigkey,
    seconds: 180,
    topic: "migration of a 1 GB hash with short fields",
    needs: ["redis-cli"],
  },
  bigfields: {
    run: bigfields,
    seconds: 120,
    topic: "migration of a 1 GB hash with long fields",
    needs: ["redis-cli"],
  },
  handover: { run: handover, seconds: 60, topic: "slot ownership transfer under load", needs: ["redis-cli"] },
  reshard: {
    run: reshard,
    seconds: 600,
    topic: "resharding with redis-cli",
    needs: ["redis-server", "redis-cli"],
  },
  copy: {
    run: copy,
    seconds: 570,
    topic: "backup, restore, import and verify",
    needs: ["redis-server", "redis-cli"],
  },
  rolling: { run: rolling, seconds: 390, topic: "a rolling restart of three hosts", needs: [] },
  placement: { run: placement, seconds: 10, topic: "planning the placement of 1000 nodes", needs: [] },
  dashboard: {
    run: dashboard,
    seconds: 480,
    topic: "CPU time that an open dashboard costs a node",
    needs: ["redis-cli", "redis-benchmark"],
  },
  failover: {
    run: failover,
    seconds: 380,
    topic: "cluster failover time",
    needs: ["redis-server", "redis-cli"],
  },
  acks: {
    run: acks,
    seconds: 50,
    topic: "cost of waiting for replicas; write pauses when one fails",
    needs: ["redis-benchmark"],
  },
  sentinel: { run: sentinel, seconds: 240, topic: "Sentinel failover time", needs: ["redis-server"] },
  proxy: {
    run: proxy,
    seconds: 480,
    topic: "the proxy and Twemproxy; a BullMQ job",
    needs: ["redis-server", "redis-benchmark", "nutcracker"],
  },
  rest: { run: rest, seconds: 90, topic: "CPU time of the HTTP API", needs: ["redis-server", "node"] },
  overhead: {
    run: overhead,
    seconds: 45,
    topic: "memory beyond used_memory under a mixed load",
    needs: [],
    rounds: 2,
  },
  heap: { run: heap, seconds: 30, topic: "JavaScript heap growth", needs: ["redis-benchmark"] },
};

/** The benchmarks that `bun bench` runs by default. `failover` takes fewer samples here. */
export const HEADLINE: Readonly<Record<string, Case>> = {
  apps: CASES["apps"]!,
  mix: CASES["mix"]!,
  survey: CASES["survey"]!,
  scripts: CASES["scripts"]!,
  peers: CASES["peers"]!,
  clients: CASES["clients"]!,
  node: CASES["node"]!,
  memory: CASES["memory"]!,
  overhead: CASES["overhead"]!,
  crc16: CASES["crc16"]!,
  start: CASES["start"]!,
  failover: { ...CASES["failover"]!, run: (options) => failover(options, 1), seconds: 55 },
};

/**
 * Looks up the benchmarks named on the command line. Returns the default benchmarks if no name is given.
 * Throws an Error for an unknown name.
 */
export function selectCases(names: readonly string[]): readonly (readonly [name: string, found: Case])[] {
  if (names.length === 0) return Object.entries(HEADLINE);
  return names.flatMap((name) => {
    if (name === "all") return Object.entries(CASES);
    if (!Object.hasOwn(CASES, name)) throw new Error(`unknown benchmark '${name}': see bun bench --list`);
    return [[name, CASES[name]!] as const];
  });
}
