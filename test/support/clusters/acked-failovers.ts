// Helpers that test write durability across failovers. Masters are repeatedly killed or partitioned under a self-checking
// workload. The shard must keep every acknowledged write, and a write that was observed as lost must not reappear.
// With `async-replication yes`, the workload's report shows how many writes were lost.
import type { Scope } from "../cleanup.ts";
import type { Report } from "./cluster-load.ts";
import { info, type NodeLine, nodesOf } from "../cluster.ts";
import { eventually } from "../eventually.ts";
import { isMaster, LIMIT_MS, LoadedCluster } from "./loaded-cluster.ts";
import type { Random } from "../random.ts";
import { type Flags, startSlotmesh } from "../servers.ts";

export type Fault = "killed" | "cut off";

export interface ShardOptions {
  readonly flags: Flags;
  /** Number of replicas per master. */
  readonly replicas: number;
}

const NODE_TIMEOUT_MS = 1000;

export class AckedFailovers {
  /** Number of failovers so far. */
  count = 0;

  private constructor(
    private readonly cluster: LoadedCluster,
    private readonly random: Random,
  ) {}

  /** Starts three masters, their replicas and the workload. */
  static async begin(
    scope: Scope,
    random: Random,
    { flags, replicas }: ShardOptions,
  ): Promise<AckedFailovers> {
    const all = { "cluster-node-timeout": NODE_TIMEOUT_MS, ...flags };
    return new AckedFailovers(
      await LoadedCluster.create(scope, startSlotmesh, random, all, replicas),
      random,
    );
  }

  /** Number of reads that have missed an acknowledged write. */
  get losses(): number {
    const { lost, stale } = this.cluster.load.report;
    return lost + stale;
  }

  /** Kills or partitions one random master. Returns when the cluster is healthy again. */
  async injectFault(fault: Fault): Promise<void> {
    await this.cluster.withDiagnostics(`a master is ${fault}`, () => this.#injectFault(fault));
    this.count++;
  }

  async #injectFault(fault: Fault): Promise<void> {
    const { cluster, random } = this;
    const nodes = await cluster.untilHealthy();
    const master = random.pick(nodes.filter(isMaster));
    const candidates = nodes.filter((node) => node.master === master.id);
    cluster.notes.push(
      `the master is ${master.port}, its replicas are ${candidates.map(({ port }) => port).join(" and ")}`,
    );
    await this.#untilWritten(random.between(50, 500));
    if (fault === "killed") await this.#killAheadOfReplicas(master, random.shuffle(candidates));
    else await cluster.network!.cutOff(master.port);
    const hasTakenOver = async (): Promise<boolean> =>
      (await nodesOf(candidates[0]!.port)).some(
        (node) => isMaster(node) && candidates.some(({ id }) => id === node.id),
      );
    // If the stall has lasted a second, the master has continued alone, and the shard waits for it.
    const isWaiting = async ({ port }: NodeLine): Promise<boolean> =>
      (await info(port, "replication"))["in_sync_waiting_for"] === master.id;
    const isDecided = async (): Promise<boolean> =>
      (await hasTakenOver()) || (await Promise.all(candidates.map(isWaiting))).every(Boolean);
    await eventually(isDecided, LIMIT_MS, "a replica is promoted, or all replicas wait for the master");
    await cluster.network!.heal();
    if (fault === "killed") await cluster.restart(master.port);
    await cluster.untilHealthy();
    await this.#untilWritten(50);
  }

  /**
   * Stalls the replication links one after another, and kills the master when every replica lacks some of its
   * writes. A kill alone loses nothing on one machine, because the kernel still delivers what the master has sent.
   */
  async #killAheadOfReplicas(master: NodeLine, replicas: readonly NodeLine[]): Promise<void> {
    const { cluster, random } = this;
    const offsetOf = async ({ port }: NodeLine): Promise<number> =>
      Number((await info(port, "replication"))["master_repl_offset"]);
    for (const replica of replicas) {
      await cluster.network!.stallReplication(replica.port, master.port);
      await Bun.sleep(random.between(50, 250));
    }
    const isAhead = async (): Promise<boolean> => {
      const replicated = Math.max(...(await Promise.all(replicas.map(offsetOf))));
      return (await offsetOf(master)) > replicated;
    };
    await eventually(isAhead, LIMIT_MS, "the master has writes that no replica has");
    await cluster.serverAt(master.port).stop("SIGKILL");
  }

  async #untilWritten(count: number): Promise<void> {
    const { load } = this.cluster;
    const before = load.report.writes;
    await eventually(() => load.report.writes >= before + count, LIMIT_MS, "the clients make progress");
  }

  /** Stops the workload, verifies every key and returns the report. */
  end(): Promise<Report> {
    return this.cluster.load.stop();
  }
}
