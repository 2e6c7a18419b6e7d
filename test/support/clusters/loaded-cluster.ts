// A cluster of real processes under a self-checking workload (`ClusterLoad`): three masters and their
// replicas. Tests inject faults into the cluster during migrations and failovers, and then check the data on
// each node.
import { expect } from "bun:test";
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { BreakableNetwork, canBreakNetwork } from "./breakable-network.ts";
import type { Scope } from "../cleanup.ts";
import { Client } from "../client.ts";
import { type KeyVersions, ClusterLoad } from "./cluster-load.ts";
import { createWithCli, type NodeLine, nodesOf, untilAgreed, untilElectable, untilOk } from "../cluster.ts";
import { eventually } from "../eventually.ts";
import { freePorts } from "../ports.ts";
import { type Random } from "../random.ts";
import { type Flags, type Server, type startSlotmesh, type StartOptions, startRedis7 } from "../servers.ts";
import { tempDir } from "../temp.ts";

/** Number of hot slots. These are the lowest slots, and they hold half of the workload's keys. */
export const HOT_SLOTS = 40;
export const LIMIT_MS = 40_000;
const MASTERS = 3;
const KEYS_PER_CLIENT = 512;
/** Number of characters from the end of each node's log to include in a failure message. */
const LOG_LENGTH = 1500;

export class LoadedCluster {
  readonly servers: Server[] = [];
  load!: ClusterLoad;
  /** Partitions the network between the nodes. Undefined unless `canBreakNetwork` is true. */
  network: BreakableNetwork | undefined;
  /** Context to include in a failure message. */
  notes: string[] = [];

  private constructor(
    private readonly scope: Scope,
    private readonly start: typeof startSlotmesh,
    private readonly flags: Flags,
  ) {}

  /** Creates the cluster with `replicas` replicas per master, and starts the workload. */
  static async create(
    scope: Scope,
    start: typeof startSlotmesh,
    random: Random,
    flags: Flags,
    replicas = 1,
  ): Promise<LoadedCluster> {
    const cluster = new LoadedCluster(scope, start, flags);
    await cluster.#begin(random, replicas);
    return cluster;
  }

  async #begin(random: Random, replicas: number): Promise<void> {
    const ports = await freePorts(MASTERS * (1 + replicas));
    if (canBreakNetwork) this.network = await BreakableNetwork.begin(this.scope, ports);
    this.servers.push(...(await Promise.all(ports.map((port) => this.#startNode({ port })))));
    await createWithCli(this.servers, replicas);
    await this.untilHealthy();
    const slots = Array.from({ length: HOT_SLOTS }, (_, slot) => slot);
    const settings = { slots, keysPerClient: KEYS_PER_CLIENT, nodesMayDie: true };
    this.load = new ClusterLoad({ ports, ...settings, seed: random.below(2 ** 31) });
    this.scope.defer(() => this.load.close());
    await this.load.start();
  }

  #startNode(options: StartOptions): Promise<Server> {
    return this.start(this.scope, this.flags, { ...options, groupByPort: this.network !== undefined });
  }

  serverAt(port: number): Server {
    return this.servers.find((server) => server.port === port)!;
  }

  /** Restarts a killed node from its directory. */
  async restart(port: number): Promise<void> {
    const { dir } = this.serverAt(port);
    const back = await this.#startNode({ port, dir });
    this.servers[this.servers.findIndex((server) => server.port === port)] = back;
  }

  /** Sets `cluster-node-timeout` on all running nodes. */
  async setNodeTimeout(ms: number): Promise<void> {
    for (const { port, child } of this.servers) {
      if (!child.isRunning) continue;
      const client = await Client.open(port);
      await client.ok("CONFIG", "SET", "cluster-node-timeout", ms);
      client.close();
    }
  }

  /** Runs `work`. If it fails, adds the notes and each node's log to the error. */
  async withDiagnostics<T>(what: string, work: () => Promise<T>): Promise<T> {
    this.notes = [what];
    try {
      return await work();
    } catch (error) {
      const logs = this.servers.map(({ port, child }) => `-- ${port}\n${child.output.slice(-LOG_LENGTH)}`);
      throw new Error([String(error), ...this.notes, ...logs].join("\n"), { cause: error });
    }
  }

  /** Stops the workload. Throws if the workload saw an error or an inconsistency. */
  async end(): Promise<void> {
    await this.load.stop();
    this.expectClean();
  }

  expectClean(): void {
    const { errors, errorTexts, lost, stale, wrong, findings } = this.load.report;
    expect({ errors, errorTexts, lost, stale, wrong, findings }).toEqual({
      errors: 0,
      errorTexts: {},
      lost: 0,
      stale: 0,
      wrong: 0,
      findings: [],
    });
  }

  /** Resumes the paused workload with reset counters, and waits until it makes progress. */
  async resumeLoad(): Promise<void> {
    this.load.resetCounters();
    this.load.resume();
    await eventually(() => this.load.report.requests > 200, LIMIT_MS, "the workload makes progress");
  }

  async untilHealthy(): Promise<readonly NodeLine[]> {
    const ports = this.servers.map(({ port }) => port);
    await untilAgreed(ports);
    await untilOk(ports);
    const nodes = await untilAgreed(ports);
    await untilElectable(nodes.filter((node) => !isMaster(node)).map(({ port }) => port));
    return nodes;
  }

  /**
   * Gives each master without a replica a spare replica of another master, as an operator would. A master can
   * lack a replica after a killed migration source restarts. The restarted node replicates the last node that
   * it sees claiming its former slots. That node can be the migration target instead of the source's promoted
   * replica.
   */
  async spreadReplicas(): Promise<readonly NodeLine[]> {
    const nodes = await this.untilHealthy();
    const replicasOf = (master: NodeLine): NodeLine[] => nodes.filter((node) => node.master === master.id);
    const alone = nodes.filter((node) => isMaster(node) && replicasOf(node).length === 0);
    if (alone.length === 0) return nodes;
    const spare = nodes.filter(isMaster).flatMap((master) => replicasOf(master).slice(1));
    expect(spare.length).toBe(alone.length);
    for (const [i, { id }] of alone.entries()) {
      const client = await Client.open(spare[i]!.port);
      await client.ok("CLUSTER", "REPLICATE", id);
      client.close();
    }
    const moved = (views: readonly NodeLine[]): boolean =>
      alone.every(({ id }, i) => views.find((node) => node.id === spare[i]!.id)!.master === id);
    await eventually(
      async () => moved(await nodesOf(nodes[0]!.port)),
      "the spare replicas have switched masters",
    );
    return this.untilHealthy();
  }

  /**
   * Returns the versions of the workload's keys on a node. Saves an RDB file and loads it in a server started
   * with `startReader`.
   */
  readVersions(scope: Scope, port: number, startReader: typeof startSlotmesh): Promise<KeyVersions> {
    return this.#readFile(scope, port, startReader, (reader) => this.load.readVersions(reader.port));
  }

  /** Saves a node's RDB file and returns the number of keys that redis-server loads from it. */
  countInFile(scope: Scope, port: number): Promise<number> {
    return this.#readFile(scope, port, startRedis7, async (reader) =>
      Number(await (await reader.connect()).ask("DBSIZE")),
    );
  }

  async #readFile<T>(
    scope: Scope,
    port: number,
    startReader: typeof startSlotmesh,
    read: (reader: Server) => Promise<T>,
  ): Promise<T> {
    const client = await Client.open(port);
    await client.ok("SAVE");
    client.close();
    const copy = tempDir(scope);
    copyFileSync(join(this.serverAt(port).dir, "dump.rdb"), join(copy, "dump.rdb"));
    const reader = await startReader(scope, { "cluster-enabled": "no" }, { dir: copy });
    try {
      return await read(reader);
    } finally {
      await reader.stop("SIGKILL");
    }
  }

  /** Maps each key to the port of the master that has it. Fails if a key is on more than one master. */
  async locateKeys(ports: readonly number[]): Promise<ReadonlyMap<string, number>> {
    const locateKeys = new Map<string, number>();
    const twice: string[] = [];
    for (const port of ports) {
      const client = await Client.open(port);
      for (let cursor = "0", isFirst = true; isFirst || cursor !== "0"; isFirst = false) {
        const [next, names] = (await client.ask("SCAN", cursor, "COUNT", 1000)) as [string, string[]];
        for (const name of names) {
          if (locateKeys.has(name) && locateKeys.get(name) !== port) twice.push(name);
          locateKeys.set(name, port);
        }
        cursor = next;
      }
      client.close();
    }
    expect(twice).toEqual([]);
    return locateKeys;
  }

  /**
   * Throws if a replica's DEBUG DIGEST differs from its master's. A replica that is still catching up also
   * fails this check.
   */
  async expectReplicasInSync(): Promise<void> {
    const digests = new Map<string, unknown>();
    const nodes = await nodesOf(this.servers[0]!.port);
    for (const { id, port } of nodes) {
      const client = await Client.open(port);
      digests.set(id, await client.ask("DEBUG", "DIGEST"));
      client.close();
    }
    for (const node of nodes.filter((each) => !isMaster(each)))
      expect({ port: node.port, digest: digests.get(node.id) }).toEqual({
        port: node.port,
        digest: digests.get(node.master),
      });
  }
}

export const isMaster = (node: NodeLine): boolean => node.flags.includes("master");

/** Returns the number of hot slots that a node owns. */
export function countHotSlots({ slots }: NodeLine): number {
  return slots.reduce((sum, text) => {
    const [from = 0, to = from] = text.split("-").map(Number);
    return sum + Math.max(0, Math.min(to + 1, HOT_SLOTS) - from);
  }, 0);
}

/** Picks the master with the most hot slots as the source, and a random other master as the target. */
export function pickSourceAndTarget(
  nodes: readonly NodeLine[],
  random: Random,
): { source: NodeLine; target: NodeLine } {
  const masters = nodes.filter(isMaster);
  const source = masters.toSorted((a, b) => countHotSlots(b) - countHotSlots(a))[0]!;
  return { source, target: random.pick(masters.filter((node) => node !== source)) };
}
