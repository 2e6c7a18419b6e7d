// Decides which histories may lose acknowledged writes. The decision uses the state of the nodes at the instant at
// which a process ends, and never the schedule of the faults.
import type { Cluster } from "../cluster.ts";
import type { Server } from "../server.ts";
import { hasKeysOf, sharedOffset } from "./copies.ts";
import type { TagHistory } from "./history.ts";
import type { Guarantee } from "./profiles.ts";

/**
 * A history's writes up to a replication offset. Two processes had them when one of the two ended, so a master may
 * have acknowledged them. Writes that only one process ever had get no entry: their loss is never excused.
 */
interface Replicated {
  readonly history: TagHistory;
  readonly offset: number;
  /** The servers whose current processes are known to have these writes. */
  readonly copies: Set<Server>;
}

export class Losses {
  readonly #replicated: Replicated[] = [];
  #isStopped = false;

  constructor(
    private readonly cluster: Cluster,
    private readonly guarantee: Guarantee,
    private readonly histories: readonly TagHistory[],
  ) {
    if (guarantee === "none") for (const history of histories) history.mayLoseFromMs = 0;
    for (const server of cluster.servers) this.watch(server);
    cluster.sim.cleanups.unshift(() => this.stop());
  }

  /** Later exits excuse nothing. */
  stop(): void {
    this.#isStopped = true;
  }

  /** True while no acknowledged write of any history may be lost. */
  get isDurable(): boolean {
    return this.histories.every(({ isDurable }) => isDurable);
  }

  /** Call for each server that joins later. */
  watch(server: Server): void {
    server.exitListeners.add(() => this.#onExit(server));
  }

  /** Returns true if the end of the server's process at this instant may destroy the last copy of a write. */
  hasLastCopy(server: Server): boolean {
    if (this.guarantee === "idleDisk") return hasUnwrittenData(server);
    return this.#replicated.some(
      (writes) => writes.copies.has(server) && this.#otherCopies(writes, server).length === 0,
    );
  }

  #onExit(server: Server): void {
    if (this.#isStopped) return;
    const histories = this.histories.filter((history) => history.isDurable && hasKeysOf(server, history));
    if (this.guarantee === "idleDisk" && hasUnwrittenData(server))
      for (const history of histories) this.#excuse(history, server);
    if (this.guarantee !== "lastProcess") return;
    for (const writes of this.#replicated) if (writes.copies.has(server)) this.#removeCopy(writes, server);
    const peers = this.#peersOf(server);
    const offset = Math.max(-1, ...peers.map((peer) => sharedOffset(server, peer)));
    if (offset < 0) return;
    const copies = peers.filter((peer) => sharedOffset(server, peer) === offset);
    for (const history of histories) this.#replicated.push({ history, offset, copies: new Set(copies) });
  }

  #peersOf(server: Server): Server[] {
    return this.cluster.shardOf(server).filter((peer) => peer !== server && peer.isRunning);
  }

  /** Includes the processes that have caught up since the entry was made. */
  #otherCopies({ copies, offset }: Replicated, server: Server): Server[] {
    return this.#peersOf(server).filter((peer) => copies.has(peer) || sharedOffset(server, peer) >= offset);
  }

  #removeCopy(writes: Replicated, ending: Server): void {
    const { history, offset, copies } = writes;
    copies.delete(ending);
    // A process that has discarded the writes by itself, for example in a full sync, excuses nothing.
    if (!history.isDurable || !hasKeysOf(ending, history) || ending.node!.replication.offset < offset) return;
    for (const peer of this.#otherCopies(writes, ending)) copies.add(peer);
    // An outdated replica protects no history: its shard may have continued without it, and does not wait for it.
    if (copies.size === 0) this.#excuse(history, ending);
  }

  #excuse(history: TagHistory, { name }: Server): void {
    const { sim } = this.cluster;
    sim.note(`* ${name} had the last copy of writes to slot ${history.slot} in database ${history.database}`);
    history.mayLoseFromMs = sim.nowMs;
  }
}

/**
 * With `appendfsync everysec`, a node keeps acknowledged writes in its memory while its disk is busy or failing. A
 * clean shutdown writes them, although it leaves background operations pending.
 */
const hasUnwrittenData = ({ node, process, mayFailOnDisk }: Server): boolean =>
  (process!.pendingDiskOperations > 0 && node?.isStopped === false) || mayFailOnDisk;
