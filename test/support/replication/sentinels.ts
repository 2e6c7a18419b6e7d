// Helpers for Sentinel tests: start a standalone master with replicas, and sentinels that monitor it. Each
// process can be either Redis or slotmesh.
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Login } from "../../../src/admin/users/login.ts";
import type { NodeHandle } from "../../../src/embed/api.ts";
import { masterName, sentinelFile } from "../../../src/local-cluster/sentinel-files.ts";
import type { Scope } from "../cleanup.ts";
import { Client } from "../client.ts";
import { eventually } from "../eventually.ts";
import { untilLinked } from "./replication.ts";
import { slotmesh, TESTED_RUNTIME } from "../install/runtimes.ts";
import { type Server, start, type StartOptions, startSlotmesh, startRedis7 } from "../servers.ts";
import { tempDir } from "../temp.ts";

export type Implementation = "slotmesh" | "redis";

export const MASTER = "mymaster";

/**
 * Returns the path of a `redis-sentinel` symlink. redis-server runs in Sentinel mode when it is invoked under
 * that name.
 */
export function redisSentinel(scope: Scope, program = Bun.which("redis-server")!): string {
  const path = join(tempDir(scope), "redis-sentinel");
  symlinkSync(program, path);
  return path;
}

/** Starts a sentinel with `lines` as its configuration file. */
export function startSentinel(
  scope: Scope,
  implementation: Implementation,
  lines: readonly string[],
  options: StartOptions = {},
): Promise<Server> {
  const command =
    implementation === "redis" ? [redisSentinel(scope)] : [...slotmesh(TESTED_RUNTIME), "sentinel"];
  const name = implementation === "redis" ? "redis-sentinel" : "slotmesh sentinel";
  return start(scope, name, command, { bind: "127.0.0.1" }, { ...options, config: lines });
}

/** Starts a master (the first entry) and its replicas, and waits until every replication link is up. */
export async function startReplicated(
  scope: Scope,
  implementations: readonly Implementation[],
): Promise<Server[]> {
  const servers: Server[] = [];
  for (const implementation of implementations) {
    const [master] = servers;
    const flags = master === undefined ? {} : { replicaof: `127.0.0.1 ${master.port}` };
    const extra = { ...flags, "repl-diskless-sync-delay": 0 };
    servers.push(
      await (implementation === "redis"
        ? startRedis7(scope, extra)
        : startSlotmesh(scope, { ...extra, "cluster-enabled": "no" })),
    );
  }
  for (const replica of servers.slice(1)) await untilLinked(await replica.connect());
  return servers;
}

/**
 * The value of `down-after-milliseconds` while all servers are up. With a short value, a busy machine would
 * cause unwanted failovers.
 */
export const LONG_DOWN_AFTER_MS = 15_000;
/** The value once the master is dead. It also applies to the replicas, so it must outlast a stall. */
export const SHORT_DOWN_AFTER_MS = 3000;
/**
 * Timeout for waiting on sentinels. A sentinel that stalls for two seconds enters TILT mode and does nothing
 * for 30 seconds.
 */
export const SENTINEL_TIMEOUT_MS = 70_000;

/**
 * Returns a `--dir` for `slotmesh cluster --sentinels`, in which the sentinels' files have a long down-after. With
 * the launcher's own value of one second, a stall could cause a failover even during the start.
 * @param masterPorts the first ports of the cluster, one per master
 */
export function patientSentinelDir(
  scope: Scope,
  sentinels: number,
  masterPorts: readonly number[],
  login: Login = { name: "default", password: "" },
): string {
  const dir = tempDir(scope);
  const masters = masterPorts.map((port, i) => ({ name: masterName(i), host: "127.0.0.1", port, login }));
  for (let i = 1; i <= sentinels; i++) {
    mkdirSync(join(dir, `sentinel-${i}`));
    writeFileSync(join(dir, `sentinel-${i}`, "sentinel.conf"), sentinelFile(masters, sentinels, 600_000));
  }
  return dir;
}

export interface WatchOptions {
  readonly downAfterMs?: number;
  /** Extra lines for each sentinel's configuration file. */
  readonly lines?: readonly string[];
}

/**
 * Starts sentinels that monitor the first server, and waits until each has discovered the other sentinels and
 * the replicas.
 */
export async function watch(
  scope: Scope,
  [master, ...replicas]: readonly Server[],
  implementations: readonly Implementation[],
  options: WatchOptions = {},
): Promise<Server[]> {
  const quorum = Math.floor(implementations.length / 2) + 1;
  const lines = [
    `sentinel monitor ${MASTER} 127.0.0.1 ${master?.port} ${quorum}`,
    `sentinel down-after-milliseconds ${MASTER} ${options.downAfterMs ?? LONG_DOWN_AFTER_MS}`,
    `sentinel failover-timeout ${MASTER} 10000`,
    ...(options.lines ?? []),
  ];
  const sentinels = await Promise.all(
    implementations.map((implementation) => startSentinel(scope, implementation, lines)),
  );
  for (const sentinel of sentinels)
    await untilWatching(sentinel, implementations.length - 1, replicas.length);
  return sentinels;
}

/**
 * Sends a SENTINEL subcommand that replies with field-value pairs, such as SENTINEL MASTER, and returns the
 * pairs as a map.
 */
export async function fieldsOf(client: Client, ...request: readonly string[]): Promise<Map<string, string>> {
  const flat = (await client.ask("SENTINEL", ...request)) as string[];
  return new Map(flat.flatMap((name, i) => (i % 2 === 0 ? [[name, flat[i + 1] ?? ""] as const] : [])));
}

export async function untilWatching(sentinel: Server, others: number, replicas: number): Promise<void> {
  const client = await sentinel.connect();
  await eventually(
    async () => {
      const fields = await fieldsOf(client, "master", MASTER);
      return (
        fields.get("flags") === "master" &&
        fields.get("num-other-sentinels") === String(others) &&
        fields.get("num-slaves") === String(replicas)
      );
    },
    SENTINEL_TIMEOUT_MS,
    `${sentinel.name} has discovered ${others} other sentinels and ${replicas} replicas`,
  );
  client.close();
}

/** Returns the master's port according to one sentinel. */
export async function masterPort(client: Client): Promise<number> {
  const [, port] = (await client.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", MASTER)) as [string, string];
  return Number(port);
}

/**
 * Shortens TILT mode to 100 ms. After 30 seconds of it, a sentinel notices a dead master so late that it finds
 * every replica outdated, and never fails over.
 */
export async function shortenTilt(
  sentinels: readonly Pick<Server, "port">[],
  password?: string,
): Promise<void> {
  for (const { port } of sentinels) {
    const client = await Client.open(port, { password });
    await client.ok("SENTINEL", "DEBUG", "tilt-period", 100).finally(() => client.close());
  }
}

/**
 * Makes an embedded sentinel promote the only replica of `MASTER`, and waits until it has switched to that replica.
 * A stall of the process would otherwise suspend the failover with TILT mode, or abort it for lack of a fresh replica.
 */
export async function forceFailover({ command }: NodeHandle, replicaPort: number): Promise<void> {
  await command("SENTINEL", "DEBUG", "tilt-period", 100);
  const hasSwitched = async (): Promise<boolean> => {
    const fields = String(await command("SENTINEL", "MASTER", MASTER));
    if (fields.includes(`,port,${replicaPort},`)) return true;
    if (!fields.includes("failover_in_progress")) await command("SENTINEL", "FAILOVER", MASTER);
    return false;
  };
  await eventually(hasSwitched, SENTINEL_TIMEOUT_MS, `port ${replicaPort} is promoted`);
}

/**
 * Kills the master, then lowers `down-after-milliseconds` so that the sentinels detect the failure quickly.
 */
export async function killMaster(sentinels: readonly Server[], master: Server): Promise<void> {
  await shortenTilt(sentinels);
  await master.stop("SIGKILL");
  await setDownAfter(sentinels, SHORT_DOWN_AFTER_MS);
}

export async function setDownAfter(
  sentinels: readonly Pick<Server, "port">[],
  ms: number,
  password?: string,
): Promise<void> {
  const clients = await Promise.all(sentinels.map(({ port }) => Client.open(port, { password })));
  await Promise.all(
    clients.map((client) => client.ok("SENTINEL", "SET", MASTER, "down-after-milliseconds", ms)),
  );
  for (const client of clients) client.close();
}

/**
 * Kills the master, waits for the failover and restores the long `down-after-milliseconds`. Returns the new
 * master's port.
 */
export async function replaceMaster(sentinels: readonly Server[], master: Server): Promise<number> {
  await killMaster(sentinels, master);
  const port = await untilSwitched(sentinels, master.port);
  await setDownAfter(sentinels, LONG_DOWN_AFTER_MS);
  return port;
}

/** Waits until all sentinels report the same master port and it differs from `before`. Returns that port. */
export async function untilSwitched(sentinels: readonly Server[], before: number): Promise<number> {
  const clients = await Promise.all(sentinels.map((sentinel) => sentinel.connect()));
  const port = await eventually(
    async () => {
      const ports = new Set(await Promise.all(clients.map(masterPort)));
      const [first] = ports;
      return ports.size === 1 && first !== before && first;
    },
    SENTINEL_TIMEOUT_MS,
    "all sentinels report the new master",
  );
  for (const client of clients) client.close();
  return port;
}
