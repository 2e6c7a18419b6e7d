// Tracks the one way in which a completed key-by-key migration can split a transaction or a compaction rule. MIGRATE
// restores each batch of keys as a separate write, so the files of the target's shard can have only some of the keys: a
// snapshot was taken during the migration, or an AOF has lost its end before an fsync covered the last batch.
import type { Cluster, Shard } from "../cluster.ts";
import { hasAof } from "../judge/observations.ts";
import type { Server } from "../server.ts";
import type { TagHistory } from "./history.ts";
import { markerOf, SERIES_NAMES } from "./series.ts";

const POLL_INTERVAL_MS = 10;
const TRANSFER_KEYS = ["from", "to", "ledger"];

interface Import {
  readonly history: TagHistory;
  readonly server: Server;
  /** Call when the node restarts. */
  readonly mayBePartial: () => boolean;
}

export class MovedKeys {
  readonly #imports: Import[] = [];

  constructor(private readonly cluster: Cluster) {}

  /** Call when all nodes of the target's shard have applied the migration. */
  onMigrated(history: TagHistory, shard: Shard): void {
    for (const server of shard) {
      const mayBePartial = hasAof(server)
        ? this.#watchAof(server)
        : () => hasPartialSnapshot(server, history);
      this.#imports.push({ history, server, mayBePartial });
    }
  }

  #watchAof(server: Server): () => boolean {
    const { sim } = this.cluster;
    const { process, volume } = server;
    const { aof } = server.node!.layers.persistence;
    const [{ loggedTo }, { bootId }] = [aof, volume];
    let state: "buffered" | "written" | "synced" = "buffered";
    const isSettled = (): boolean => {
      if (!process!.isAlive) return true;
      // A node postpones its writes only while its disk is busy or failing.
      if (process!.pendingDiskOperations === 0 && !server.mayFailOnDisk) state = "written";
      if (aof.syncedTo >= loggedTo) state = "synced";
      return state === "synced";
    };
    void sim.spawn(sim.poll(isSettled, Infinity, POLL_INTERVAL_MS));
    return () => state === "buffered" || (state === "written" && volume.bootId !== bootId);
  }

  onRestart(restarted: Server): void {
    for (const { history, server, mayBePartial } of this.#imports)
      if (server === restarted && mayBePartial()) void this.cluster.sim.spawn(this.#excuse(history, server));
  }

  /** Excuses the node until it has caught up with a master, and the whole slot if the node is that master itself. */
  async #excuse(history: TagHistory, server: Server): Promise<void> {
    const { cluster } = this;
    const shard = cluster.shardOf(server);
    const isSoleMaster = (): boolean => shard.every((each) => each.isMaster === (each === server));
    history.nodesLackingMovedKeys.add(server.name);
    const isSettled = async (): Promise<boolean> => {
      if (shard.includes(server) && isSoleMaster()) return (history.mayLackMovedKeys = true);
      return (await cluster.replicationProblem(shard)) === undefined && !server.isMaster;
    };
    await cluster.sim.poll(isSettled, Infinity, POLL_INTERVAL_MS);
    history.nodesLackingMovedKeys.delete(server.name);
  }
}

function hasPartialSnapshot({ volume }: Server, history: TagHistory): boolean {
  const snapshot = volume.read("dump.rdb");
  const hasOnlySome = (texts: readonly string[]): boolean =>
    new Set(texts.map((text) => snapshot?.includes(text))).size > 1;
  return (
    hasOnlySome(TRANSFER_KEYS.map((name) => history.key(name))) ||
    hasOnlySome(SERIES_NAMES.map((name) => markerOf(history, name)))
  );
}
