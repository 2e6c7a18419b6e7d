// Helpers for benchmarks of server processes: start a server, fill the keyspace, and read a process's CPU time and
// memory.
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { Scope } from "../test/support/cleanup.ts";
import { must } from "../test/support/client.ts";
import { eventually } from "../test/support/eventually.ts";
import { parseInfo } from "../test/support/info.ts";
import { type PeerName, startPeer } from "../test/support/peers.ts";
import { freePort } from "../test/support/ports.ts";
import { spawn } from "../test/support/process.ts";
import { ownAllSlots, type Server, startSlotmesh, startRedis7 } from "../test/support/servers.ts";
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

const CLUSTER_MODE = { "cluster-enabled": "yes" };

/** Assigns all slots to a server. */
async function targetOf(name: string, server: Server): Promise<Target> {
  await ownAllSlots(server);
  return { name, port: server.port, pid: server.child.pid };
}

export const redisTarget = async (scope: Scope): Promise<Target> =>
  targetOf("redis-server", await startRedis7(scope, CLUSTER_MODE));

export const peerTarget = async (scope: Scope, peer: PeerName): Promise<Target> =>
  targetOf(peer, await startPeer(scope, peer, CLUSTER_MODE));

export const ourTarget = async (scope: Scope): Promise<Target> =>
  targetOf("slotmesh", await startSlotmesh(scope, CLUSTER_MODE));

/** Starts the minimal server. It replies with a value of `valueBytes` bytes, or with +OK by default. */
export async function ceilingTarget(scope: Scope, valueBytes = 0): Promise<Target> {
  const port = await freePort();
  const file = fileURLToPath(new URL("ceiling.ts", import.meta.url));
  const child = spawn(scope, [process.execPath, file, String(port), String(valueBytes)]);
  await child.waitForOutput("counting");
  return { name: "ceiling", port, pid: child.pid };
}

/** Sets the 16-byte keys that redis-benchmark uses to distinct 64-byte values. */
export function fill({ port }: Pick<Target, "port">, keys: number): Promise<void> {
  return feed(
    port,
    numbered(keys, (i) => ["SET", keyOf(i), valueOf(i)]),
  );
}

/** Formats a number like redis-benchmark's `__rand_int__`. */
export const padded = (n: number): string => String(n).padStart(12, "0");

export function keyOf(i: number): string {
  return `key:${padded(i)}`;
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
  const value = parseInfo(String(await must({ port }, "INFO", section))).get(field);
  if (value === undefined) throw new Error(`INFO ${section} has no ${field}`);
  return Number(value);
}

export const countKeys = async (port: number): Promise<number> => Number(await must({ port }, "DBSIZE"));
