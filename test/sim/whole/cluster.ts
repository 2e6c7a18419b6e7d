// A cluster of simulated servers: forms it with the commands that an operator would use, and reads its state.
import { type Argument, type Plain } from "../../support/resp.ts";
import type { Simulation } from "../io/simulation.ts";
import { isError, PORT } from "./connection.ts";
import { type Directives, fieldsOf, Server } from "./server.ts";

export const SLOT_COUNT = 16_384;
/** The default `cluster-node-timeout` of a simulated cluster. */
export const NODE_TIMEOUT_MS = 600;

/** The servers that hold one copy each of the same slots. Their roles change, but they stay together. */
export type Shard = Server[];

/** One line of CLUSTER NODES. */
export interface NodeLine {
  readonly id: string;
  readonly flags: readonly string[];
  readonly masterId: string;
  readonly ranges: readonly (readonly [number, number])[];
  /** The slots that are migrating or importing. */
  readonly openSlots: readonly number[];
}

export const ownsSlot = ({ ranges }: NodeLine, slot: number): boolean =>
  ranges.some(([from, to]) => from <= slot && slot <= to);

/** Returns a server's view of the cluster; nothing if the server does not reply. */
export async function viewOf(server: Server): Promise<NodeLine[]> {
  const text = await server.call("CLUSTER", "NODES");
  if (isError(text)) return [];
  const lines = String(text).trim().split("\n");
  return lines.map((line) => {
    const [id = "", , flags = "", masterId = "", , , , , ...slots] = line.split(" ");
    const ranges = slots.filter((word) => !word.startsWith("[")).map((word) => word.split("-").map(Number));
    return {
      id,
      flags: flags.split(","),
      masterId,
      ranges: ranges.map(([from = 0, to = from]) => [from, to] as const),
      openSlots: slots.filter((word) => word.startsWith("[")).map((word) => parseInt(word.slice(1))),
    };
  });
}

export interface ClusterOptions {
  /** Default: 3. */
  readonly masters?: number;
  /** Replicas per master. Default: 0. */
  readonly replicas?: number;
  readonly directives?: Directives;
  /** True to run the nodes with the product's defaults instead of the simulator's. */
  readonly hasNoOptions?: boolean;
}

export class Cluster {
  readonly shards: Shard[] = [];
  #lastNumber = 0;

  /** Creates a cluster without servers, for a scenario that forms it by itself. */
  constructor(
    readonly sim: Simulation,
    private readonly directives: Directives,
  ) {}

  /** Starts the servers, spreads the slots evenly and waits until the cluster is healthy. */
  static async start(sim: Simulation, options: ClusterOptions = {}): Promise<Cluster> {
    const { masters = 3, replicas = 0, directives } = options;
    // The migration barrier keeps each replica in its shard.
    const defaults = { "cluster-node-timeout": NODE_TIMEOUT_MS, "cluster-migration-barrier": 99, save: "" };
    const cluster = new Cluster(sim, options.hasNoOptions === true ? {} : { ...defaults, ...directives });
    const startShard = (): Promise<Shard> =>
      Promise.all(Array.from({ length: 1 + replicas }, () => cluster.startServer()));
    cluster.shards.push(...(await Promise.all(Array.from({ length: masters }, startShard))));
    await cluster.#form();
    return cluster;
  }

  async #form(): Promise<void> {
    const { shards, servers } = this;
    const firstSlot = (index: number): number => Math.round((index * SLOT_COUNT) / shards.length);
    for (const [index, [master]] of shards.entries()) {
      await master!.must("CLUSTER", "ADDSLOTSRANGE", firstSlot(index), firstSlot(index + 1) - 1);
      await master!.must("CLUSTER", "SET-CONFIG-EPOCH", index + 1);
    }
    for (const [index, server] of servers.entries())
      for (const other of servers.slice(0, index)) await server.must("CLUSTER", "MEET", other.host, PORT);
    for (const [master, ...replicas] of shards)
      for (const replica of replicas) await this.retry(replica, "CLUSTER", "REPLICATE", master!.id);
    await this.untilHealthy();
    for (const server of servers) await server.must("CLUSTER", "SAVECONFIG");
  }

  /** Starts a server on a new machine. The server is not part of the cluster yet. */
  async startServer(number = ++this.#lastNumber): Promise<Server> {
    const server = new Server(this.sim, number, this.directives).start();
    server.id = String(await this.retry(server, "CLUSTER", "MYID"));
    this.sim.names.set(server.id, server.name);
    return server;
  }

  /** Starts a server that meets every node. The caller adds it to a shard. */
  async joinServer(): Promise<Server> {
    const server = await this.startServer();
    for (const { host } of this.servers) await server.must("CLUSTER", "MEET", host, PORT);
    return server;
  }

  /** Repeats a request until its reply is not an error. */
  async retry(server: Server, ...args: readonly Argument[]): Promise<Plain> {
    let reply: Plain = null;
    if (await this.sim.poll(async () => !isError((reply = await server.call(...args))), 60_000)) return reply;
    throw new Error(`${args.slice(0, 4).join(" ")} on ${server.name} keeps failing: ${reply}`);
  }

  get servers(): Server[] {
    return this.shards.flat();
  }

  shardOf(server: Server): Shard {
    return this.shards.find((shard) => shard.includes(server)) ?? [server];
  }

  /** Returns the master that claims the slot, if exactly one running server does. */
  async ownerOf(slot: number): Promise<Server | undefined> {
    const masters = this.servers.filter((server) => server.isMaster);
    const views = await Promise.all(masters.map(viewOf));
    const owners = masters.filter(({ id }, i) =>
      views[i]!.some((line) => line.id === id && ownsSlot(line, slot)),
    );
    return owners.length === 1 ? owners[0] : undefined;
  }

  /**
   * Returns why a shard's replicas do not all have what its master had when this method was called. Returns
   * undefined if they do.
   */
  async replicationProblem(shard: Shard): Promise<string | undefined> {
    const masters = shard.filter((server) => server.isMaster);
    const [master] = masters;
    if (master === undefined || masters.length > 1)
      return `the shard of ${shard[0]!.name} has ${masters.length} masters`;
    const replicas = shard.filter((server) => server !== master);
    const own = await master.info("replication");
    if (own["role"] !== "master" || Number(own["connected_slaves"]) !== replicas.length)
      return `${master.name} has ${own["connected_slaves"]} of ${replicas.length} replicas`;
    for (const replica of replicas) {
      const info = await replica.info("replication");
      if (
        info["master_host"] !== this.sim.network.addressOf(master.host) ||
        info["master_link_status"] !== "up"
      )
        return `${replica.name} is not connected to ${master.name}`;
      const isBehind = Number(info["slave_repl_offset"]) < Number(own["master_repl_offset"]);
      if (isBehind || info["master_replid"] !== own["master_replid"])
        return `${replica.name} is behind ${master.name}`;
    }
    return undefined;
  }

  /** Returns why the servers do not all report the same healthy cluster. Returns undefined if they do. */
  async agreementProblem(): Promise<string | undefined> {
    const { servers } = this;
    let expected: string | undefined;
    for (const server of servers) {
      const state = fieldsOf(await server.call("CLUSTER", "INFO"))["cluster_state"];
      if (state !== "ok") return `the cluster state of ${server.name} is ${state}`;
      const view = await viewOf(server);
      if (view.length !== servers.length)
        return `${server.name} knows ${view.length} of ${servers.length} nodes`;
      const text = view
        .map(({ id, flags, masterId, ranges }) =>
          [id, flags.filter((flag) => flag !== "myself"), masterId, ranges].join(" "),
        )
        .toSorted()
        .join("\n");
      if (/\bfail|handshake|noaddr/.test(text)) return `${server.name} reports unhealthy nodes:\n${text}`;
      if (text !== (expected ??= text))
        return `${server.name} disagrees with ${servers[0]!.name}:\n${text}\n\n${expected}`;
    }
    return undefined;
  }

  /** In a healthy cluster, all servers agree, and every replica has caught up with its master and is listed. */
  async healthProblem(): Promise<string | undefined> {
    let problem = await this.agreementProblem();
    for (const shard of this.shards)
      problem ??= (await this.replicationProblem(shard)) ?? listingProblem(shard);
    return problem;
  }

  untilHealthy(timeoutMs = 30_000): Promise<void> {
    return untilSolved(this.sim, timeoutMs, () => this.healthProblem());
  }
}

/** Names a replica that should be on the in-sync list of its running master, but is not. */
export function listingProblem(shard: Shard): string | undefined {
  const master = shard.find(({ isMaster }) => isMaster);
  const { in_sync_rules: rules = "slotmesh", in_sync_nodes: ids = "" } = master?.replicationInfo ?? {};
  const { config, cluster } = master?.node ?? {};
  if (rules !== "slotmesh" || config?.flag("async-replication") || !cluster?.state.myself.slotCount)
    return undefined;
  const missing = shard.find(
    (server) =>
      server !== master &&
      server.node?.config.flag("cluster-replica-no-failover") !== true &&
      !(server.isAnnounced && ids.includes(server.node!.cluster!.id)),
  );
  return missing && `${missing.name} is not on the in-sync list of ${master!.name}`;
}

/** Waits until `findProblem` finds none. Rejects with the last problem after the timeout. */
export async function untilSolved(
  sim: Simulation,
  timeoutMs: number,
  findProblem: () => Promise<string | undefined>,
): Promise<void> {
  let problem: string | undefined;
  if (!(await sim.poll(async () => (problem = await findProblem()) === undefined, timeoutMs, 100)))
    throw new Error(`after ${timeoutMs} ms, ${sim.withNames(problem!)}`);
}
