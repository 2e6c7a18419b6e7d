// Steps that many scenarios share: starting servers, attaching replicas, waiting for a state, long scripts.
import { test } from "bun:test";
import { pickSeeds } from "../../support/random.ts";
import { IS_LONG_RUN, repetitions, untilSoakEnds } from "../../support/repetitions.ts";
import { TEST_TIMEOUT_MS } from "../../support/timeouts.ts";
import type { Argument, Plain } from "../../support/resp.ts";
import { luaComputingFor, type Simulation, simulate } from "../io/simulation.ts";
import { Cluster, type ClusterOptions, type NodeLine, viewOf } from "./cluster.ts";
import { type Connection, PORT } from "./connection.ts";
import { isFinished } from "./migrations.ts";
import { type Directives, fieldsOf, Server } from "./server.ts";

/** A node saves some changes to nodes.conf up to a second late. */
export const CONFIG_SAVED_MS = 1500;

/**
 * Declares a test that runs `body` in a simulation, with one seed by default and three in a soak.
 * SLOTMESH_RUNS overrides the number of seeds.
 */
export function scenario(name: string, body: (sim: Simulation) => Promise<void>): void {
  const run = (): void => {
    for (const seed of untilSoakEnds(pickSeeds(repetitions(1, 3)))) simulate(seed, body);
  };
  test(name, run, TEST_TIMEOUT_MS);
}

/** Declares a scenario only in a soak. Another test must cover the feature outside a soak. */
export const longScenario: typeof scenario = IS_LONG_RUN ? scenario : () => {};

/** Starts a cluster whose full syncs begin without a delay. */
export function startCluster(sim: Simulation, options: ClusterOptions = {}): Promise<Cluster> {
  const directives = { "repl-diskless-sync-delay": 0, ...options.directives };
  return Cluster.start(sim, { ...options, directives });
}

/** A node publishes only to the peers to which it already has a link. */
export async function untilLinked(sim: Simulation, servers: readonly Server[]): Promise<void> {
  for (const server of servers)
    await sim.until(
      "the nodes are linked",
      async () => !String(await server.must("CLUSTER", "NODES")).includes("disconnected"),
    );
}

/** Starts a server without cluster mode. */
export function startStandalone(sim: Simulation, number: number, directives?: Directives): Promise<Server> {
  const defaults = {
    "cluster-enabled": "no",
    "cluster-solo": "yes",
    "repl-diskless-sync-delay": 0,
    save: "",
  };
  return start(sim, new Server(sim, number, { ...defaults, ...directives }));
}

/** Starts a server and waits until it has loaded its data. */
export async function start(sim: Simulation, server: Server): Promise<Server> {
  await untilInfo(sim, server.start(), "persistence", "loading", "0");
  return server;
}

export function killAndRestart(sim: Simulation, server: Server): Promise<Server> {
  server.kill();
  return start(sim, server);
}

/** Sends SHUTDOWN and waits until the process has exited. */
export function shutDown(sim: Simulation, server: Server): Promise<void> {
  void server.connect().call("SHUTDOWN");
  return sim.until(`${server.name} has exited`, () => !server.isRunning, 60_000, 1);
}

/** Opens a connection and waits until the server has accepted it. */
export async function connect(server: Server): Promise<Connection> {
  const connection = server.connect();
  await connection.must("PING");
  return connection;
}

/** Runs `work` while the server's process is paused. */
export async function whilePaused<T>(server: Server, work: () => Promise<T>): Promise<T> {
  const process = server.process!;
  process.isPaused = true;
  const result = await work();
  process.isPaused = false;
  return result;
}

/** Blocks all traffic from each of `from` to each of `to`, until the returned function is called. */
export function cut(sim: Simulation, from: readonly Server[], to: readonly Server[]): () => void {
  const heals = from.flatMap((a) => to.map((b) => sim.network.route(a.host, b.host).cut()));
  return () => heals.forEach((heal) => heal());
}

/** Adds an empty master to the cluster, as a shard of its own. */
export async function addServer(cluster: Cluster): Promise<Server> {
  const server = await cluster.joinServer();
  cluster.shards.push([server]);
  await cluster.untilHealthy();
  return server;
}

/** Adds a replica of `master` to the cluster and waits until it has caught up. */
export async function addReplica(cluster: Cluster, master: Server): Promise<Server> {
  const replica = await cluster.joinServer();
  cluster.shardOf(master).push(replica);
  await cluster.retry(replica, "CLUSTER", "REPLICATE", master.id);
  await cluster.untilHealthy();
  return replica;
}

/** Makes a standalone server a replica and waits for the end of its full sync. */
export async function attachReplica(sim: Simulation, replica: Server, master: Server): Promise<Server> {
  await replica.must("REPLICAOF", master.host, PORT);
  await untilInfo(sim, replica, "replication", "master_link_status", "up");
  return replica;
}

export async function untilCaughtUp(sim: Simulation, replica: Server, master: Server): Promise<void> {
  const { master_replid: replId, master_repl_offset: offset } = await master.info("replication");
  await sim.until(`${replica.name} has caught up`, async () => {
    const info = await replica.info("replication");
    const isLinked = info["master_link_status"] === "up" && info["master_replid"] === replId;
    return isLinked && Number(info["slave_repl_offset"]) >= Number(offset);
  });
}

export function untilInfo(
  sim: Simulation,
  server: Server,
  section: string,
  field: string,
  value: string,
): Promise<void> {
  const matches = async (): Promise<boolean> => (await server.info(section))[field] === value;
  return sim.until(`${server.name} reports ${field}:${value}`, matches);
}

/** Waits until each server reports the `cluster_state`. */
export async function untilState(sim: Simulation, servers: readonly Server[], state: string): Promise<void> {
  for (const server of servers) {
    const matches = async (): Promise<boolean> =>
      fieldsOf(await server.call("CLUSTER", "INFO"))["cluster_state"] === state;
    await sim.until(`the cluster state of ${server.name} is ${state}`, matches);
  }
}

export function untilPromoted(sim: Simulation, replica: Server): Promise<void> {
  return sim.until(`${replica.name} is promoted`, () => replica.isMaster);
}

/** Waits until the server logs a line that contains `text`. Earlier lines do not count. */
export function untilLogged(sim: Simulation, server: Server, text: string): Promise<void> {
  const from = sim.lines.length;
  const matches = (line: string): boolean => line.includes(` ${server.name} `) && line.includes(text);
  return sim.until(`${server.name} logs "${text}"`, () => sim.lines.slice(from).some(matches));
}

/** Returns the line for `subject` in the CLUSTER NODES of `observer`. */
export async function lineOf(observer: Server, subject: Server): Promise<NodeLine | undefined> {
  return (await viewOf(observer)).find(({ id }) => id === subject.id);
}

/** The fields of one job in CLUSTER GETSLOTMIGRATIONS. */
export type MigrationJob = Readonly<Record<string, Plain>>;

export async function newestMigration(server: Server): Promise<MigrationJob> {
  const [job = []] = (await server.must("CLUSTER", "GETSLOTMIGRATIONS")) as Plain[][];
  return Object.fromEntries(job.flatMap((name, i) => (i % 2 === 0 ? [[name, job[i + 1]]] : [])));
}

/** Polls without a pause, so that the caller continues right after the migration has ended. */
export async function untilMigrationEnds(sim: Simulation, server: Server): Promise<MigrationJob> {
  let job: MigrationJob = {};
  const hasEnded = async (): Promise<boolean> =>
    isFinished(String((job = await newestMigration(server))["state"]));
  await sim.until(`the migration on ${server.name} has ended`, hasEnded, 30_000, 0);
  return job;
}

/** Migrates one slot atomically. Rejects unless the migration succeeds. */
export async function migrateSlot(
  sim: Simulation,
  source: Server,
  target: Server,
  slot: number,
): Promise<void> {
  await source.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", target.id);
  const { state, message } = await untilMigrationEnds(sim, source);
  if (state !== "success") throw new Error(`the migration of slot ${slot} failed: ${message}`);
}

/** Returns Lua code that computes for as long as a Lua expression is true. */
export const luaWhile = (condition: string): string => `while ${condition} do ${luaComputingFor(50)} end`;

/** Returns Lua code that computes for `ms`, in steps between which the node's background tasks can run. */
export const luaSpin = (ms: number): string => `for _ = 1, ${ms / 50} do ${luaComputingFor(50)} end`;

/** Lua code that computes until the scenario calls `finish`. */
export const GATE = luaWhile("redis.call('client', 'list'):find('name=gate')");

export interface LongScript {
  /** Ends the script's `GATE` loop. Resolves to the script's reply. */
  finish(): Promise<Plain>;
}

export async function isBusy(server: Server): Promise<boolean> {
  return String(await server.call("PING")).startsWith("-BUSY");
}

/**
 * Starts a script and waits until the server replies BUSY to other clients.
 * @param before requests to send ahead of the script, in the same pipeline
 */
export async function startLongScript(
  sim: Simulation,
  server: Server,
  script: string,
  keys: readonly string[] = [],
  before: readonly (readonly Argument[])[] = [],
): Promise<LongScript> {
  await server.must("DEBUG", "SET-DISABLE-DENY-SCRIPTS", 1);
  await server.must("CONFIG", "SET", "busy-reply-threshold", 20);
  const gate = server.connect();
  await gate.must("CLIENT", "SETNAME", "gate");
  const replies = server.connect().pipeline([...before, ["EVAL", script, keys.length, ...keys]]);
  await sim.until("the script is suspended", () => isBusy(server));
  return {
    finish: async () => {
      gate.close();
      return (await replies).at(-1)!;
    },
  };
}
