// Decides whether a slot must accept writes in the current state, and for how long it has failed to.
//
// A shard must serve if all its nodes work. It must also serve without one node if at least two others work, and
// either these are all healthy, or one of them is a healthy master with the shard's greatest configEpoch. A node
// works if it is in the working group (reachability.ts). health.ts defines "healthy".
import type { Cluster, Shard } from "../cluster.ts";
import type { Server } from "../server.ts";
import type { Health } from "./health.ts";
import { configEpochOf, hasSlots, newestClaimant, requiredAcksOf } from "./observations.ts";
import type { Probe } from "./probe.ts";
import { workingGroup } from "./reachability.ts";

/** A shard that must serve acknowledges a write within this time after the last change of the faults. */
export const PROGRESS_BOUND = { nodeTimeouts: 4, extraMs: 10_000 } as const;

export const progressBoundMs = (nodeTimeoutMs: number): number =>
  PROGRESS_BOUND.nodeTimeouts * nodeTimeoutMs + PROGRESS_BOUND.extraMs;

export class Progress {
  readonly boundMs: number;
  /** The configEpoch of each server's last process that has ended. */
  readonly #lastEpochs = new Map<Server, number>();
  /** The last node that was seen to own the slot. */
  #owner: Server | undefined;
  /** The working processes since `#sinceMs`. Empty if no progress is due. */
  #situation = "";
  #sinceMs = 0;

  constructor(
    private readonly cluster: Cluster,
    private readonly probe: Probe,
    private readonly health: Health,
  ) {
    const timeouts = cluster.servers.map(({ directives }) => Number(directives["cluster-node-timeout"]));
    this.boundMs = progressBoundMs(Math.max(...timeouts));
    this.#owner = newestClaimant(cluster, probe.slot);
  }

  onExit(server: Server): void {
    this.#lastEpochs.set(server, configEpochOf(server));
  }

  onAck(server: Server): void {
    this.#owner = server;
    this.reset();
  }

  /** Starts the bound again. */
  reset(): void {
    this.#situation = "";
  }

  /** True if the slot must accept writes in the current state. */
  get isDue(): boolean {
    return this.#isDueWith(workingGroup(this.cluster));
  }

  #isDueWith(group: readonly Server[]): boolean {
    const { cluster } = this;
    const owner = newestClaimant(cluster, this.probe.slot) ?? this.#owner;
    if (owner === undefined || !this.#mustServe(cluster.shardOf(owner), group)) return false;
    // An election needs the votes of most masters. By default, the cluster is also down while any shard is.
    const needsAllShards = owner.directives["cluster-require-full-coverage"] !== "no";
    let [shardCount, voterCount] = [0, 0];
    for (const shard of cluster.shards) {
      const master = this.#workingMaster(shard, group);
      if (master !== undefined && !hasSlots(master)) continue;
      shardCount++;
      if (master !== undefined || shard.every((server) => group.includes(server))) voterCount++;
      const hasHealthyMaster = master !== undefined && this.health.isHealthy(master);
      if (needsAllShards && !hasHealthyMaster && !this.#mustServe(shard, group)) return false;
    }
    return voterCount > shardCount / 2;
  }

  /** Returns the master with the shard's greatest configEpoch, if that master works. */
  #workingMaster(shard: Shard, group: readonly Server[]): Server | undefined {
    const epochOf = (server: Server): number =>
      server.isRunning ? configEpochOf(server) : (this.#lastEpochs.get(server) ?? 0);
    const greatest = Math.max(...shard.map(epochOf));
    return shard.find((server) => group.includes(server) && server.isMaster && epochOf(server) === greatest);
  }

  #mustServe(shard: Shard, group: readonly Server[]): boolean {
    const working = shard.filter((server) => group.includes(server));
    if (working.some((server) => working.length <= requiredAcksOf(server)) && shard.length > 1) return false;
    if (working.length === shard.length) return true;
    if (working.length < Math.max(2, shard.length - 1)) return false;
    const master = this.#workingMaster(shard, group);
    if (master !== undefined && this.health.isHealthy(master)) return true;
    return working.every((server) => this.health.isHealthy(server));
  }

  /** Call periodically. Describes the stall if the bound has passed, and then starts to count again. */
  poll(): string | undefined {
    const { nowMs } = this.cluster.sim;
    const group = workingGroup(this.cluster);
    const situation = this.#isDueWith(group)
      ? group.map(({ name, starts }) => `${name}.${starts}`).join()
      : "";
    if (situation !== this.#situation) [this.#situation, this.#sinceMs] = [situation, nowMs];
    if (situation === "" || nowMs - this.#sinceMs < this.boundMs) return undefined;
    this.#sinceMs = nowMs;
    const missing = this.cluster.servers.filter((server) => !group.includes(server)).map(({ name }) => name);
    const state = missing.length === 0 ? "every node works" : `every node but ${missing.join(" and ")} works`;
    return `no progress: no write was acknowledged for ${this.boundMs} ms, although ${state} (last refusal: ${this.probe.lastRefusal})`;
  }
}
