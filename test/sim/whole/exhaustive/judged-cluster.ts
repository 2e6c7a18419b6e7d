// The small cluster of one run of a sweep, with its judge and its faults.
//
// Forming the cluster is a large part of a run's cost. Each master therefore owns only two slots, and the cluster runs
// with `cluster-require-full-coverage no`. The judged shard then also has to serve while another shard is down.
import type { DiskImage } from "../../io/disk.ts";
import type { Simulation } from "../../io/simulation.ts";
import { Cluster, untilSolved } from "../cluster.ts";
import { PORT } from "../connection.ts";
import { Judge } from "../judge/judge.ts";
import { claims, hasKey, newestClaimant, ownerIdOf } from "../judge/observations.ts";
import type { Server } from "../server.ts";
import { type Configuration, CONFIGURATIONS } from "./configurations.ts";

export const NODE_TIMEOUT_MS = 500;
/** Shorter than the node timeout, but long enough for a restart, a reconnection or a planned failover. */
export const SHORT_WAIT_MS = 200;
/** Long enough for FAIL flags and an election, and for a master to give up on a silent replica. */
export const LONG_WAIT_MS = 2500;
/** The judged slot. It belongs to the first shard. */
export const SLOT = 0;
const PROBE_INTERVAL_MS = 250;
export const RECOVERY_MS = 30_000;
/** A stall lasts this much longer than the progress bound, and so longer than every timeout of an operation. */
const STALL_MARGIN_MS = 1000;
/** The machines have at most this number, including those that join later. */
const LAST_MACHINE = 9;

const DIRECTIVES = {
  "cluster-node-timeout": NODE_TIMEOUT_MS,
  "cluster-require-full-coverage": "no",
  "cluster-allow-replica-migration": "no",
  "cluster-solo": "no",
  "repl-diskless-sync-delay": 0,
};

export const isAwake = ({ isRunning, process }: Server): boolean => isRunning && !process!.isPaused;

const linkOf = (a: string, b: string): string => [a, b].toSorted().join(" ");

export class JudgedCluster {
  /** Every server that has ever been started, by name. */
  readonly servers: Map<string, Server>;
  /** The servers that have lost their disks, and never return. */
  readonly destroyed = new Set<Server>();
  /** A copy of each disk of the judged shard, from before the last writes. */
  readonly earlierDisks = new Map<Server, DiskImage>();
  /** The function that reconnects each link that is cut, by the addresses of its ends. */
  readonly #heals = new Map<string, () => void>();

  private constructor(
    readonly cluster: Cluster,
    readonly judge: Judge,
    readonly problems: string[],
  ) {
    this.servers = new Map(cluster.servers.map((server) => [server.name, server]));
  }

  /**
   * @param layout the numbers of the machines of each shard, starting with its master
   * @param problems receives each problem. The run continues, so that a stall does not hide a loss.
   */
  static async start(
    sim: Simulation,
    configuration: Configuration,
    layout: readonly (readonly number[])[],
    problems: string[],
  ): Promise<JudgedCluster> {
    const cluster = new Cluster(sim, { ...DIRECTIVES, ...CONFIGURATIONS[configuration] });
    await form(cluster, layout);
    const judge = await Judge.start(cluster, SLOT, {
      intervalMs: PROBE_INTERVAL_MS,
      excusesLosses: configuration !== "async",
      onProblem: (problem) => problems.push(problem),
    });
    const judged = new JudgedCluster(cluster, judge, problems);
    for (const server of cluster.shards[0]!) judged.earlierDisks.set(server, server.volume.image());
    for (let count = 0; count < 2; count++) await judge.awaitProgress();
    await untilSolved(sim, RECOVERY_MS, async () => judged.convergenceProblem());
    return judged;
  }

  get stallMs(): number {
    return this.judge.progress.boundMs + STALL_MARGIN_MS;
  }

  /** True if an awake node claims the slot. */
  get hasWriter(): boolean {
    return this.cluster.servers.some((server) => isAwake(server) && claims(server, SLOT));
  }

  /** The caller adds the server to a shard. */
  async startServer(number: number): Promise<Server> {
    const server = await this.cluster.startServer(number);
    this.servers.set(server.name, server);
    this.judge.watch(server);
    return server;
  }

  /** Stops a server for good, and erases its disk. */
  destroy(server: Server): void {
    server.replaceDisk();
    this.cluster.sim.network.powerOn(server.host); // the machine resets its old connections
    this.destroyed.add(server);
  }

  /** Returns the addresses of all other machines, including those that join later. */
  #othersOf({ host }: Server): string[] {
    const hosts = Array.from({ length: LAST_MACHINE }, (_, i) => host.replace(/\d+$/, String(i + 1)));
    return hosts.filter((other) => other !== host);
  }

  isCut(a: Server, b: Server): boolean {
    return this.#heals.has(linkOf(a.host, b.host));
  }

  isCutOff(server: Server): boolean {
    return this.#othersOf(server).every((other) => this.#heals.has(linkOf(server.host, other)));
  }

  /** True if `heal` would reconnect a link. */
  hasCutLink(server: Server): boolean {
    return this.#healableLinksOf(server).length > 0;
  }

  cutLink(a: Server, b: Server): void {
    this.#cut(a.host, b.host);
  }

  /** Blocks all traffic between a server and the other nodes. Clients still reach the server. */
  cutOff(server: Server): void {
    for (const other of this.#othersOf(server)) this.#cut(server.host, other);
  }

  #cut(a: string, b: string): void {
    if (this.#heals.has(linkOf(a, b))) return;
    const { network } = this.cluster.sim;
    const heals = [network.route(a, b).cut(), network.route(b, a).cut()];
    this.#heals.set(linkOf(a, b), () => heals.forEach((heal) => heal()));
  }

  #healableLinksOf(server: Server): string[] {
    const isolated = new Set(
      [...this.servers.values()].filter((each) => this.isCutOff(each)).map(({ host }) => host),
    );
    const others = this.#othersOf(server).filter((other) => !isolated.has(other));
    return others.map((other) => linkOf(server.host, other)).filter((link) => this.#heals.has(link));
  }

  /** Reconnects the server's links, except those to servers that are cut off. Default: all links of the cluster. */
  heal(server?: Server): void {
    for (const link of server === undefined ? [...this.#heals.keys()] : this.#healableLinksOf(server)) {
      this.#heals.get(link)!();
      this.#heals.delete(link);
    }
  }

  /** Returns undefined if all running nodes agree on the slot's owner, and its whole shard has the newest write. */
  convergenceProblem(): string | undefined {
    const { cluster } = this;
    const owner = newestClaimant(cluster, SLOT);
    if (owner === undefined) return "no node owns the slot";
    // With `cluster-write-acks`, a shard that has lost all copies of a write may be unable to accept a newer one.
    const newest = this.judge.durability.required.at(-1);
    const lacksNewest = (server: Server): boolean => newest !== undefined && !hasKey(server, newest.key);
    if (lacksNewest(owner)) return `${owner.name} lacks the newest write`;
    for (const server of cluster.servers.filter(({ isRunning }) => isRunning)) {
      if (ownerIdOf(server, SLOT) !== owner.id)
        return `${server.name} does not know that ${owner.name} owns the slot`;
      if (server === owner || !cluster.shardOf(owner).includes(server)) continue;
      if (server.isMaster) return `${server.name} is a second master in the shard of ${owner.name}`;
      if (lacksNewest(server)) return `${server.name} has not caught up with ${owner.name}`;
    }
    return undefined;
  }
}

async function form(cluster: Cluster, layout: readonly (readonly number[])[]): Promise<void> {
  const startShard = (numbers: readonly number[]) =>
    Promise.all(numbers.map((each) => cluster.startServer(each)));
  cluster.shards.push(...(await Promise.all(layout.map(startShard))));
  const { sim, shards, servers } = cluster;
  for (const [index, [master]] of shards.entries()) {
    await master!.must("CLUSTER", "ADDSLOTS", 2 * index, 2 * index + 1);
    await master!.must("CLUSTER", "SET-CONFIG-EPOCH", index + 1);
  }
  for (const [index, server] of servers.entries())
    for (const other of servers.slice(0, index)) await server.must("CLUSTER", "MEET", other.host, PORT);
  for (const [master, ...replicas] of shards)
    for (const replica of replicas) await cluster.retry(replica, "CLUSTER", "REPLICATE", master!.id);
  // The replicas finish their first sync, and heartbeats spread the roles.
  await sim.sleep(NODE_TIMEOUT_MS);
  await cluster.untilHealthy();
  for (const server of servers) await server.must("CLUSTER", "SAVECONFIG");
}
