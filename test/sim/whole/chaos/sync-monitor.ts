// Tracks which shards have been in sync since their last restart, failover or membership change: all replicas have
// caught up, and are on the in-sync list.
import { type Cluster, listingProblem, type Shard } from "../cluster.ts";
import type { Server } from "../server.ts";

const CHECK_INTERVAL_MS = 150;

/** Each promotion starts a new history, so a failover and its reversal do not restore the earlier role. */
const roleOf = ({ isMaster, node }: Server) =>
  isMaster ? node!.replication.state.history.replId : "replica";

/** Changes whenever a node of the shard starts, stops, joins, leaves or changes its role. */
export const stateOf = (shard: Shard): string =>
  shard.map((server) => [server.name, server.starts, server.isRunning, roleOf(server)].join(" ")).join();

/** Returns the nodes that still act as masters, although some node knows of a successor with a later epoch. */
export function replacedMasters(cluster: Cluster): Server[] {
  return cluster.servers.filter((server) => {
    if (!server.isMaster) return false;
    const ownEpoch = server.node!.cluster!.state.myself.configEpoch;
    const others = cluster.shardOf(server).filter((other) => other !== server);
    const known = cluster.servers.flatMap(({ node }) =>
      others.flatMap(({ id }) => node?.cluster!.state.nodes.get(id) ?? []),
    );
    return known.some(({ slotCount, configEpoch }) => slotCount > 0 && configEpoch >= ownEpoch);
  });
}

export class SyncMonitor {
  /** The state of each shard when it was last found in sync. */
  readonly #syncedStates = new Map<Shard, string>();
  #isStopped = false;

  constructor(private readonly cluster: Cluster) {}

  isInSync(shard: Shard): boolean {
    return this.#syncedStates.get(shard) === stateOf(shard);
  }

  async run(): Promise<void> {
    const { cluster } = this;
    while (!this.#isStopped) {
      for (const shard of cluster.shards) {
        const state = stateOf(shard);
        if (this.isInSync(shard)) continue;
        this.#syncedStates.delete(shard);
        if (shard.some(({ isRunning, process }) => !isRunning || process!.isPaused)) continue;
        if (listingProblem(shard) !== undefined) continue;
        if ((await cluster.replicationProblem(shard)) === undefined) this.#syncedStates.set(shard, state);
      }
      await cluster.sim.sleep(CHECK_INTERVAL_MS);
    }
  }

  stop(): void {
    this.#isStopped = true;
  }
}
