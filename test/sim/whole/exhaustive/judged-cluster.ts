// The small cluster of one run of a sweep, with its judge, and the checks that end every run.
//
// Forming the cluster is a large part of a run's cost. Each master therefore owns only two slots, and the cluster runs
// with `cluster-require-full-coverage no`. The judged shard then also has to serve while another shard is down.
import type { Simulation } from "../../io/simulation.ts";
import { Cluster, untilSolved } from "../cluster.ts";
import { PORT } from "../connection.ts";
import { Judge } from "../judge/judge.ts";
import { hasKey, newestClaimant, ownerIdOf } from "../judge/observations.ts";
import type { Server } from "../server.ts";
import { type Configuration, CONFIGURATIONS } from "./configurations.ts";

export const NODE_TIMEOUT_MS = 500;
/** Long enough for FAIL flags and an election, and for a master to give up on a silent replica. */
export const LONG_WAIT_MS = 2500;
/** The judged slot. It belongs to the first shard. */
export const SLOT = 0;
const PROBE_INTERVAL_MS = 250;
const RECOVERY_MS = 30_000;

const DIRECTIVES = {
  "cluster-node-timeout": NODE_TIMEOUT_MS,
  "cluster-require-full-coverage": "no",
  "cluster-allow-replica-migration": "no",
  "cluster-solo": "no",
  "repl-diskless-sync-delay": 0,
  save: "",
};

export class JudgedCluster {
  /** The nodes of the judged shard, in the order of their names in events. The first was the master at the start. */
  nodes: readonly Server[];
  /** The function that reconnects each server that is cut off. */
  readonly #heals = new Map<Server, () => void>();

  private constructor(
    readonly cluster: Cluster,
    readonly judge: Judge,
    private readonly problems: string[],
  ) {
    this.nodes = cluster.shards[0]!;
  }

  /**
   * @param shardSizes the number of nodes in each shard
   * @param problems receives each problem. The run continues, so that a stall does not hide a loss.
   */
  static async start(
    sim: Simulation,
    configuration: Configuration,
    shardSizes: readonly number[],
    problems: string[],
  ): Promise<JudgedCluster> {
    const cluster = new Cluster(sim, { ...DIRECTIVES, ...CONFIGURATIONS[configuration] });
    await form(cluster, shardSizes);
    const judge = await Judge.start(cluster, SLOT, {
      intervalMs: PROBE_INTERVAL_MS,
      excusesLosses: configuration !== "default",
      onProblem: (problem) => problems.push(problem),
    });
    const judged = new JudgedCluster(cluster, judge, problems);
    await untilSolved(sim, RECOVERY_MS, async () => judged.convergenceProblem());
    return judged;
  }

  /** Call after `finish`. Waits for a steady state, and renames the nodes so that the current master is the first. */
  async prepareReuse(): Promise<void> {
    const { sim, shards } = this.cluster;
    // Failure reports and votes expire after twice the node timeout.
    await sim.sleep(2 * NODE_TIMEOUT_MS);
    const shard = shards[0]!;
    const master = newestClaimant(this.cluster, SLOT)!;
    const [a, b] = shard.filter((server) => server !== master) as [Server, Server];
    // Node IDs break ties between candidates, so keep their order.
    this.nodes = a.id < b.id === shard[1]!.id < shard[2]!.id ? [master, a, b] : [master, b, a];
    sim.note(
      `* the next sequence begins; its n1, n2 and n3 are ${this.nodes.map(({ name }) => name).join(", ")}`,
    );
  }

  isCutOff(server: Server): boolean {
    return this.#heals.has(server);
  }

  /** Blocks all traffic between a server and the other nodes. Clients still reach the server. */
  cutOff(server: Server): void {
    const { sim, servers } = this.cluster;
    const heals = servers
      .filter((other) => other !== server)
      .flatMap(({ host }) => [sim.network.route(server.host, host), sim.network.route(host, server.host)])
      .map((route) => route.cut());
    this.#heals.set(server, () => heals.forEach((heal) => heal()));
  }

  heal(server: Server): void {
    this.#heals.get(server)?.();
    this.#heals.delete(server);
  }

  /** Returns undefined if all running nodes agree on the slot's owner, and its whole shard has the newest write. */
  convergenceProblem(): string | undefined {
    const { cluster } = this;
    const owner = newestClaimant(cluster, SLOT);
    if (owner === undefined) return "no node owns the slot";
    const { key } = this.judge.probe.newestAcked!;
    for (const server of cluster.servers.filter(({ isRunning }) => isRunning)) {
      if (ownerIdOf(server, SLOT) !== owner.id)
        return `${server.name} does not know that ${owner.name} owns the slot`;
      if (server === owner || !cluster.shardOf(owner).includes(server)) continue;
      if (server.isMaster) return `${server.name} is a second master in the shard of ${owner.name}`;
      if (!hasKey(server, key)) return `${server.name} has not caught up with ${owner.name}`;
    }
    return undefined;
  }

  /** Checks progress under the current faults, ends them all, and checks progress, recovery and durability. */
  async finish(): Promise<void> {
    const { cluster, judge } = this;
    const { sim } = cluster;
    await judge.awaitProgress();
    sim.note("* all faults end");
    for (const server of cluster.servers) {
      this.heal(server);
      server.start().process!.isPaused = false;
    }
    await judge.awaitProgress();
    // Reading the nodes' state is much cheaper than asking them, so RESP only confirms the result.
    await untilSolved(
      sim,
      RECOVERY_MS,
      async () => this.convergenceProblem() ?? (await cluster.healthProblem()),
    ).catch((error: Error) => this.problems.push(`no recovery: ${error.message}`));
    await judge.verify();
  }
}

async function form(cluster: Cluster, shardSizes: readonly number[]): Promise<void> {
  const startShard = (length: number) => Promise.all(Array.from({ length }, () => cluster.startServer()));
  cluster.shards.push(...(await Promise.all(shardSizes.map(startShard))));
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
