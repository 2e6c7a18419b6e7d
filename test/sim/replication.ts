// Simulated asynchronous replication. A replica starts with a full sync and then receives each change in
// order, after a network delay. A promoted replica therefore has a prefix of its master's writes. A broken
// link always leads to another full sync.
import type { NodeId } from "../../src/cluster/bus/message.ts";
import type { ReplicationFacts } from "../../src/cluster/state.ts";
import type { Version } from "./keys.ts";
import type { SimNode } from "./sim-node.ts";
import type { WorldContext } from "./world-context.ts";
import type { Network } from "./network.ts";

/** A write to one key. An undefined `version` deletes the key. */
export interface Change {
  readonly slot: number;
  readonly key: string;
  readonly version: Version | undefined;
  /** True if the key is in the staging database of an atomic slot import. */
  readonly staged?: boolean;
  /** True if RESTORE-ASKING wrote the key. */
  readonly isRestored?: boolean;
}

/**
 * A record in the replication stream about an atomic slot migration. "arrived": this shard's import of the
 * slots is complete. "leaving": this shard is exporting the slots, and the target may soon own them.
 * "staying": the export has ended, successfully or not.
 */
export interface MigrationRecord {
  readonly note: "arrived" | "leaving" | "staying";
  readonly slots: readonly number[];
  /** The migration's target, for "leaving". */
  readonly target?: NodeId;
}

export class Replication {
  constructor(
    private readonly world: WorldContext,
    private readonly network: Network,
    /** Called for each write on a master, but not for replicated writes. */
    private readonly onWrite: (node: SimNode, change: Change) => void,
  ) {}

  replicateFrom(node: SimNode, master: NodeId, sharesHistory: boolean): void {
    this.unlink(node);
    node.following = master;
    if (sharesHistory) return;
    node.masterSeenAtMs = undefined;
    node.offset = 0;
  }

  /** Makes the node a master. It keeps its data. */
  promote(node: SimNode): void {
    this.unlink(node);
    node.following = undefined;
  }

  /** Handles a crash. Changes in flight to the node's replicas are lost. */
  onCrash(node: SimNode): void {
    this.unlink(node);
    for (const replica of this.#replicasOf(node)) if (replica.changesInFlight > 0) this.unlink(replica);
  }

  /** Closes a replica's link to its master and drops the changes in flight. */
  unlink(node: SimNode): void {
    node.fullSync = "none";
    node.session++;
    node.changesInFlight = 0;
    node.missed = false;
  }

  /** Applies a write on a master and propagates it to the replicas. */
  write(node: SimNode, change: Change): void {
    node.offset++;
    this.#apply(node, change);
    this.onWrite(node, change);
  }

  note(node: SimNode, note: MigrationRecord): void {
    node.offset++;
    if (note.note === "arrived") for (const slot of note.slots) node.taken.add(slot);
    this.#apply(node, note);
  }

  /**
   * Calls `run` once all synchronized replicas have reached the node's current offset, or after `withinMs`.
   * The call is always asynchronous.
   */
  whenReplicated(node: SimNode, withinMs: number, run: () => void): void {
    const { offset, incarnation } = node;
    const endAtMs = this.world.nowMs + withinMs;
    const poll = (): void => {
      if (node.incarnation !== incarnation) return;
      const isReplicated = this.#replicasOf(node).every(
        (one) => one.fullSync !== "complete" || one.offset >= offset,
      );
      if (isReplicated || this.world.nowMs >= endAtMs) this.world.dispatch(node, run);
      else this.world.later(1, poll);
    };
    this.world.later(this.network.delay(), poll);
  }

  /**
   * Does nothing. With `cluster-write-acks`, a fenced replica stops acknowledging writes, but asynchronous
   * replication has no acknowledgements.
   */
  fenceAcks(_node: SimNode, _on: boolean): void {}

  empty(node: SimNode): void {
    node.origin = node.name;
    node.keys.clear();
    node.staged.clear();
    node.leaving.clear();
    for (const replica of this.#replicasOf(node)) this.unlink(replica);
  }

  /**
   * Called on every tick. Reconnects a replica if needed and updates its offset. Returns the replication
   * status for the cluster state machine.
   */
  report(node: SimNode, nodeNowMs: number): ReplicationFacts {
    const master = this.#masterOf(node);
    const connected = master !== undefined && this.network.areConnected(node, master);
    if (!connected || (node.missed && !node.stuck)) {
      if (node.fullSync !== "none") this.unlink(node);
    }
    if (connected && !node.stuck) {
      if (node.fullSync === "none") this.#startFullSync(node, master);
      else if (node.fullSync === "complete" && node.changesInFlight === 0) node.offset = master.offset;
    }
    return this.#facts(node, nodeNowMs, connected && node.fullSync === "complete");
  }

  #facts(node: SimNode, nodeNowMs: number, masterLinkUp: boolean): ReplicationFacts {
    if (masterLinkUp) node.masterSeenAtMs = this.world.nowMs;
    const { masterSeenAtMs } = node;
    const masterLastSeenAtMs =
      masterSeenAtMs === undefined ? 0 : nodeNowMs - (this.world.nowMs - masterSeenAtMs) - node.staleMs;
    return { offset: node.offset, masterLinkUp, masterLastSeenAtMs, writesPaused: node.writesPaused };
  }

  #masterOf(node: SimNode): SimNode | undefined {
    if (node.following === undefined) return undefined;
    return this.world.nodes.find((other) => other.running && other.id === node.following);
  }

  #replicasOf(node: SimNode): SimNode[] {
    return this.world.nodes.filter((other) => other.running && other.following === node.id);
  }

  /** Starts a full sync. The snapshot is taken when the request reaches the master. */
  #startFullSync(node: SimNode, master: SimNode): void {
    const { session } = node;
    const { incarnation } = master;
    node.fullSync = "inProgress";
    this.world.later(this.network.delay(), () => {
      if (node.session !== session || !node.running) return;
      if (
        !master.isResponsive ||
        master.incarnation !== incarnation ||
        !this.network.areConnected(node, master)
      )
        return this.unlink(node);
      const keys = master.keys.copy();
      const staged = master.staged.copy();
      const leaving = [...master.leaving];
      const { offset, origin } = master;
      this.#ship(node, () => {
        node.keys.replaceBy(keys);
        node.staged.replaceBy(staged);
        node.leaving.clear();
        for (const [slot, target] of leaving) node.leaving.set(slot, target);
        node.offset = offset;
        node.fullSync = "complete";
        node.origin = origin;
        for (const replica of this.#replicasOf(node)) this.unlink(replica);
      });
    });
  }

  #apply(node: SimNode, record: Change | MigrationRecord): void {
    if ("note" in record) applyNote(node, record);
    else {
      const { slot, key, version } = record;
      const keys = record.staged === true ? node.staged : node.keys;
      if (version === undefined) keys.remove(slot, key);
      else keys.put(slot, key, version);
    }
    const { offset } = node;
    for (const replica of this.#replicasOf(node)) {
      if (replica.stuck) replica.missed = true;
      else if (replica.fullSync === "none" || !this.network.areConnected(node, replica)) this.unlink(replica);
      else {
        this.#ship(replica, () => {
          replica.offset = offset;
          this.#apply(replica, record);
          this.#reportImport(replica, record);
        });
      }
    }
  }

  #reportImport(node: SimNode, record: Change | MigrationRecord): void {
    if ("note" in record ? record.note !== "arrived" : record.isRestored !== true) return;
    const slots = "note" in record ? record.slots : [record.slot];
    this.world.feed(node, {
      type: "imported",
      slots,
      facts: this.#facts(node, this.world.clockOf(node), true),
    });
  }

  /** Delivers one item of the replication stream to a replica, in order and after a network delay. */
  #ship(node: SimNode, arrive: () => void): void {
    const { session } = node;
    const { nowMs } = this.world;
    const atMs = Math.max(node.nextArrivalAtMs, nowMs + this.network.delay());
    node.nextArrivalAtMs = atMs;
    node.changesInFlight++;
    this.world.later(atMs - nowMs, () => {
      if (node.session !== session || !node.running) return;
      node.changesInFlight--;
      if (node.isResponsive) arrive();
      else this.unlink(node);
    });
  }
}

function applyNote(node: SimNode, { note, slots, target = "" }: MigrationRecord): void {
  for (const slot of slots) {
    if (note === "arrived") node.keys.adopt(slot, node.staged);
    else if (note === "leaving") node.leaving.set(slot, target);
    else node.leaving.delete(slot);
  }
}
