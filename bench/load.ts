// Helpers for benchmarks of server processes: start a server, run redis-benchmark, fill the keyspace, and
// read a process's CPU time and memory.
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { Scope } from "../test/support/cleanup.ts";
import { Client } from "../test/support/client.ts";
import { eventually } from "../test/support/eventually.ts";
import { type PeerName, startPeer } from "../test/support/peers.ts";
import { freePort } from "../test/support/ports.ts";
import { run, spawn } from "../test/support/process.ts";
import type { Runtime } from "../test/support/install/runtimes.ts";
import { type Flags, ownAllSlots, type Server, startSlotmesh, startRedis } from "../test/support/servers.ts";
import { feed, numbered } from "./feed.ts";
import { libc } from "./libc.ts";

export const VALUE_BYTES = 64;

export interface Target {
  readonly name: string;
  readonly port: number;
  readonly pid: number;
}

/** Runs `work` in a new scope and closes the scope afterwards. */
export async function withScope<T>(work: (scope: Scope) => Promise<T>): Promise<T> {
  const scope = new Scope();
  try {
    return await work(scope);
  } finally {
    await scope.close();
  }
}

function targetOf(name: string, server: Server): Target {
  return { name, port: server.port, pid: server.child.pid };
}

/**
 * Starts redis-server in cluster mode with all slots assigned. Persistence is off unless `flags` enables it.
 */
export async function redisTarget(scope: Scope, flags: Flags = {}): Promise<Target> {
  const server = await startRedis(scope, { "cluster-enabled": "yes", ...flags });
  await ownAllSlots(server);
  return targetOf("redis-server", server);
}

/** Starts a peer in cluster mode with all slots assigned. */
export async function peerTarget(scope: Scope, peer: PeerName): Promise<Target> {
  const server = await startPeer(scope, peer, { "cluster-enabled": "yes" });
  await ownAllSlots(server);
  return targetOf(peer, server);
}

/** Starts slotmesh in cluster mode with all slots assigned. */
export async function ourTarget(
  scope: Scope,
  runtime: Runtime = "bun",
  name = "slotmesh",
  flags: Flags = {},
): Promise<Target> {
  const server = await startSlotmesh(scope, { "cluster-enabled": "yes", ...flags }, { runtime });
  await ownAllSlots(server);
  return targetOf(name, server);
}

/** Starts the minimal server. It replies with a value of `valueBytes` bytes, or with +OK by default. */
export async function ceilingTarget(scope: Scope, valueBytes = 0): Promise<Target> {
  const port = await freePort();
  const file = fileURLToPath(new URL("ceiling.ts", import.meta.url));
  const child = spawn(scope, [process.execPath, file, String(port), String(valueBytes)]);
  await child.waitForOutput("counting");
  return { name: "ceiling", port, pid: child.pid };
}

export interface Load {
  readonly command: "set" | "get";
  readonly pipeline: number;
  readonly requests: number;
  readonly keys: number;
}

export interface Measured {
  readonly rate: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** Server CPU time per request in microseconds, user plus system. */
  readonly processorUs: number;
}

/** Returns the redis-benchmark command line for a load, without the port. */
export function benchmarkArgs({ command, pipeline, requests, keys }: Load): string[] {
  const settings = { t: command, P: pipeline, n: requests, r: keys, c: 50, d: VALUE_BYTES };
  return [
    "redis-benchmark",
    ...Object.entries(settings).flatMap(([flag, value]) => [`-${flag}`, String(value)]),
    "--csv",
  ];
}

export function runBenchmark(target: Target, load: Load): Promise<Measured> {
  return measure(target, benchmarkArgs(load), load.command);
}

/**
 * Runs one redis-benchmark test against a server.
 * @param args the command line, with `-n` and `--csv` and without the port
 * @param test the prefix of the test's line in the report, case-insensitive
 */
export async function measure(
  { port, pid }: Target,
  args: readonly string[],
  test: string,
): Promise<Measured> {
  const before = processorMs(pid);
  const ended = await run([args[0]!, "-p", String(port), ...args.slice(1)], {}, 600_000);
  const processorUs = ((processorMs(pid) - before) * 1000) / Number(args[args.indexOf("-n") + 1]);
  // "test","rps","avg_latency_ms","min_latency_ms","p50_latency_ms","p95_latency_ms","p99_latency_ms","max_latency_ms"
  const line = ended.stdout
    .split("\n")
    .find((text) => text.toLowerCase().startsWith(`"${test.toLowerCase()}`));
  const numbers = line?.slice(line.indexOf('",')).match(/\d+(\.\d+)?/g) ?? [];
  const [rate, , , p50Ms, , p99Ms] = numbers.map(Number);
  if (ended.code !== 0 || rate === undefined || p50Ms === undefined || p99Ms === undefined || !(rate > 0)) {
    throw new Error(`redis-benchmark reported no result for ${test}:\n${ended.output}`);
  }
  return { rate, p50Ms, p99Ms, processorUs };
}

/** Sets the 16-byte keys that redis-benchmark uses to distinct 64-byte values. */
export function fill({ port }: Target, keys: number): Promise<void> {
  return feed(
    port,
    numbered(keys, (i) => ["SET", keyOf(i), valueOf(i)]),
  );
}

export function keyOf(i: number): string {
  return `key:${String(i).padStart(12, "0")}`;
}

export function valueOf(i: number, bytes: number = VALUE_BYTES): string {
  return `value ${i} `.padEnd(bytes, "v");
}

/**
 * Returns a process's CPU time in milliseconds, user plus system. The process CPU clock counts nanoseconds
 * and includes threads that have exited.
 */
export function processorMs(pid: number): number {
  const clock = new Int32Array(1);
  const time = new BigInt64Array(2);
  if (libc().clock_getcpuclockid(pid, clock) !== 0 || libc().clock_gettime(clock[0]!, time) !== 0)
    throw new Error(`cannot read the CPU time of process ${pid}`);
  return Number(time[0]) * 1000 + Number(time[1]) / 1e6;
}

/** Returns a process's resident memory (VmRSS) in bytes. */
export function residentBytes(pid: number): number {
  const kib = /VmRSS:\s+(\d+) kB/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1];
  if (kib === undefined) throw new Error(`/proc/${pid}/status has no VmRSS`);
  return Number(kib) * 1024;
}

const STEADY_BYTES = 256 * 1024;
/**
 * Number of consecutive memory readings, 250 ms apart, that must lie within `STEADY_BYTES` of each other. The
 * readings must span more than a second, because an idle server takes about that long to release freed
 * memory.
 */
const STEADY_READINGS = 10;

/** Waits until a process's resident memory is stable and returns it in bytes. */
export async function steadyBytes(pid: number): Promise<number> {
  let readings: number[] = [];
  await eventually(async () => {
    readings = [...readings.slice(1 - STEADY_READINGS), residentBytes(pid)];
    await Bun.sleep(250);
    return (
      readings.length === STEADY_READINGS && Math.max(...readings) - Math.min(...readings) < STEADY_BYTES
    );
  }, "resident memory is stable");
  return readings.at(-1) ?? 0;
}

export async function infoField(port: number, section: string, field: string): Promise<number> {
  const client = await Client.open(port);
  try {
    const text = await client.text("INFO", section);
    const value = new RegExp(`^${field}:(\\d+)`, "m").exec(text)?.[1];
    if (value === undefined) throw new Error(`INFO ${section} has no ${field}`);
    return Number(value);
  } finally {
    client.close();
  }
}

export async function countKeys(port: number): Promise<number> {
  const client = await Client.open(port);
  try {
    return Number(await client.ask("DBSIZE"));
  } finally {
    client.close();
  }
}
