// Simulated replication for `cluster-write-acks`, where a write is acknowledged only after replicas have it.
// A node's dataset is modelled as its replication stream: an in-memory array with one entry per write. A
// crash reverts the stream to its state at the last save.
//
// The model checks that every acknowledged write is present on the shard's current master, as long as a
// running master or in-sync replica still has that write.
import type { NodeId } from "../../src/cluster/bus/message.ts";
import { isMaster } from "../../src/cluster/node.ts";
import type { ReplicationFacts } from "../../src/cluster/state.ts";
import { History } from "../../src/replication/history.ts";
import {
  type ConnectedReplica,
  CommitTracker,
  type InSyncReplicas,
} from "../../src/replication/in-sync-replicas.ts";
import { answerPsync } from "../../src/replication/psync.ts";
import { Replication } from "./replication.ts";
import type { SimNode } from "./sim-node.ts";
import type { World } from "./world.ts";
import type { Network } from "./network.ts";

/**
 * An entry of the replication stream: the sequence number of a client write, or a control record that lists
 * the in-sync replicas.
 */
type Entry = number | InSyncReplicas;

interface Link extends ConnectedReplica {
  readonly replica: SimNode;
  readonly session: string;
  ackOffset: number;
  isOpen: boolean;
  /** Earliest time at which the next entry may reach the replica. This keeps the entries in order. */
  nextArrivalAtMs: number;
}

/** The slots that clients write to, one per shard. */
export const SLOTS = [0, 8000, 16_000];

/** A replica's current connection to its master. */
interface Source {
  readonly master: SimNode;
  readonly link: Link;
}

const epochOf = ({ machine: { state } }: SimNode): number => state.myself.configEpoch;

class Data {
  readonly history: History;
  stream: Entry[] = [];
  inSyncSet: InSyncReplicas | undefined;
  hasHistory = true;
  /** True if the master's backlog no longer covers this replica's offset, so it needs a full sync. */
  isOverrun = false;
  isFenced = false;
  source: Source | undefined;
  readonly links = new Set<Link>();
  readonly writes: CommitTracker;
  /** The dataset on disk. */
  saved: { readonly replId: string; readonly length: number; readonly stream: readonly Entry[] };

  constructor(
    node: SimNode,
    replId: string,
    public session: string,
  ) {
    this.history = new History(replId);
    this.saved = { replId, length: 0, stream: [] };
    const mayInherit = (id: NodeId): boolean => {
      const { state } = node.machine;
      const other = state.nodes.get(id);
      return other !== undefined && state.isPossibleCandidate(other);
    };
    const epoch = (): number => node.machine.state.myself.configEpoch;
    this.writes = new CommitTracker(() => node.id, mayInherit, epoch);
  }

  save(): void {
    const { history, stream } = this;
    this.saved = { replId: history.replId, length: stream.length, stream: [...stream] };
  }
}

export class AckedStreams extends Replication {
  readonly #data = new Map<SimNode, Data>();
  /** Acknowledged writes, by slot. */
  readonly acknowledged = new Map<number, Set<number>>();
  /** The slot of each write, indexed by write number. */
  readonly #slots: number[] = [];
  /** Number of acknowledged writes that were unavoidably lost, because every node that had them crashed. */
  unrecoverable = 0;
  #lastId = 0;

  constructor(
    private readonly sim: World,
    private readonly net: Network,
    private readonly requiredAcks: number,
  ) {
    super(sim, net, () => {});
  }

  #of(node: SimNode): Data {
    let data = this.#data.get(node);
    if (data === undefined) this.#data.set(node, (data = new Data(node, this.#newId(40), this.#newId(8))));
    return data;
  }

  #newId(digits: number): string {
    return (++this.#lastId).toString(16).padStart(digits, "0");
  }

  // --- Clients -------------------------------------------------------------------------------------------------

  /** Performs a client write on the node. Returns false if the node rejects it. */
  put(node: SimNode, slot: number): boolean {
    const data = this.#of(node);
    const { serveHere, state } = node.machine;
    if (!node.isResponsive || node.writesPaused || serveHere[slot] !== 1 || !isMaster(state.myself))
      return false;
    if (data.links.size < this.requiredAcks) return false;
    this.#slots.push(slot);
    this.#append(node, this.#slots.length - 1);
    return true;
  }

  #append(node: SimNode, entry: Entry): void {
    const data = this.#of(node);
    data.stream.push(entry);
    node.offset = data.stream.length;
    for (const link of data.links) this.#send(node, link, data.stream.length);
  }

  /**
   * Sends the first `length` entries of the node's stream to a replica, which appends the entries that it
   * lacks.
   */
  #send(node: SimNode, link: Link, length: number): void {
    const { nowMs } = this.sim;
    const { stream } = this.#of(node); // capture the array: a crash replaces it
    link.nextArrivalAtMs = Math.max(link.nextArrivalAtMs, nowMs + this.net.delay());
    const { incarnation } = link.replica;
    this.sim.later(link.nextArrivalAtMs - nowMs, () => {
      const replica = link.replica;
      if (!link.isOpen || replica.incarnation !== incarnation) return;
      if (!this.net.canReach(node, replica)) return this.#close(node, link);
      this.sim.dispatch(replica, () => this.#receive(replica, node, link, stream, length));
    });
  }

  #receive(replica: SimNode, master: SimNode, link: Link, stream: readonly Entry[], length: number): void {
    const data = this.#of(replica);
    if (data.source?.link !== link) return;
    while (data.stream.length < length) {
      const entry = stream[data.stream.length]!;
      data.stream.push(entry);
      if (typeof entry !== "number") data.inSyncSet = entry;
    }
    replica.offset = data.stream.length;
    if (!data.isFenced) this.#acknowledge(replica, master, link, data.stream.length);
  }

  #acknowledge(replica: SimNode, master: SimNode, link: Link, offset: number): void {
    const { incarnation } = master;
    this.sim.later(this.net.delay(), () => {
      if (!link.isOpen || master.incarnation !== incarnation || !this.net.canReach(replica, master)) return;
      this.sim.dispatch(master, () => {
        link.ackOffset = Math.max(link.ackOffset, offset);
        this.#updateAcked(master);
      });
    });
  }

  #updateAcked(master: SimNode): void {
    const data = this.#of(master);
    const { committedOffset } = data.writes;
    if (
      !isMaster(master.machine.state.myself) ||
      !data.writes.updateCommittedOffset(this.#eligibleLinks(master))
    )
      return;
    for (const entry of data.stream.slice(committedOffset, data.writes.committedOffset)) {
      if (typeof entry !== "number") continue;
      const slot = this.#slots[entry]!;
      const writes = this.acknowledged.get(slot) ?? new Set();
      this.acknowledged.set(slot, writes.add(entry));
      const currentMaster = this.#masterOfSlot(slot);
      if (
        currentMaster !== undefined &&
        currentMaster !== master &&
        !this.#of(currentMaster).stream.includes(entry)
      )
        this.sim.fail(
          `${master.name} acknowledged a write that the current master ${currentMaster.name} does not have`,
        );
    }
  }

  /** Breaks a replica's link and forces a full sync, as if the backlog had overflowed. */
  overrun(node: SimNode): void {
    this.unlink(node);
    this.#of(node).isOverrun = true;
  }

  /** Saves the node's data set, like SAVE. */
  save(node: SimNode): void {
    this.#of(node).save();
  }

  // --- Checking for lost writes ----------------------------------------------------------------------------

  /** Returns the node that claims the slot with the highest config epoch, whether or not it is running. */
  #masterOfSlot(slot: number): SimNode | undefined {
    const claims = this.sim.nodes.filter(
      ({ machine: { state } }) => state.slots.owner(slot) === state.myself,
    );
    return claims.toSorted((a, b) => epochOf(b) - epochOf(a))[0];
  }

  /**
   * Returns true if the node is a running in-sync replica, or a current master that has not lost its data.
   */
  #isInSync(node: SimNode): boolean {
    const data = this.#of(node);
    if (!node.running) return false;
    const { myself, recovery } = node.machine.state;
    // A master that was replaced does not count.
    if (isMaster(myself))
      return recovery === undefined && SLOTS.some((slot) => this.#masterOfSlot(slot) === node);
    return data.hasHistory && data.inSyncSet?.sessions.get(node.id) === data.session;
  }

  /** Returns an error message if the node lacks acknowledged writes to the slot. */
  checkAckedWrites(node: SimNode, slot: number): string | undefined {
    const stream = new Set(this.#of(node).stream);
    const lost = [...(this.acknowledged.get(slot) ?? [])].filter((write) => !stream.has(write));
    return lost.length === 0 ? undefined : `${node.name} lacks ${lost.length} acknowledged writes`;
  }

  /**
   * Stops checking the acknowledged writes that no running master or in-sync replica has. No protocol could
   * recover those writes.
   */
  #dropUnrecoverable(): void {
    const living = this.sim.nodes.filter((node) => this.#isInSync(node)).map((node) => this.#of(node).stream);
    const left = new Set(living.flat());
    for (const writes of this.acknowledged.values())
      for (const write of writes) if (!left.has(write) && writes.delete(write)) this.unrecoverable++;
  }

  // --- Overrides of Replication ----------------------------------------------------------------------------

  override replicateFrom(node: SimNode, master: NodeId, sharesHistory: boolean): void {
    this.unlink(node);
    node.following = master;
    if (sharesHistory) return;
    node.masterSeenAtMs = undefined;
    const data = this.#of(node);
    data.hasHistory = false;
    data.inSyncSet = undefined;
  }

  override promote(node: SimNode): void {
    const data = this.#of(node);
    this.unlink(node);
    node.following = undefined;
    data.history.shift(this.#newId(40), data.stream.length);
    data.writes.onPromoted(data.inSyncSet, data.stream.length);
    data.inSyncSet = undefined;
    const { slots, myself } = node.machine.state;
    for (const slot of this.acknowledged.keys()) {
      const problem = slots.owner(slot) === myself ? this.checkAckedWrites(node, slot) : undefined;
      if (problem !== undefined) this.sim.fail(`${problem} but was promoted`);
    }
  }

  /** Handles a crash: the node's dataset reverts to its last save. */
  override onCrash(node: SimNode): void {
    const data = this.#of(node);
    this.unlink(node);
    for (const link of data.links) this.#close(node, link);
    const { replId, length, stream } = data.saved;
    data.stream = stream.slice(0, length);
    data.history.renew(replId);
    data.hasHistory = length > 0;
    data.inSyncSet = undefined;
    data.writes.onPromoted(undefined, length);
    data.isFenced = false;
    data.session = this.#newId(8);
    node.offset = length;
    this.#dropUnrecoverable();
  }

  override unlink(node: SimNode): void {
    const data = this.#of(node);
    if (data.source !== undefined) this.#close(data.source.master, data.source.link);
    data.source = undefined;
    node.fullSync = "none";
  }

  #close(master: SimNode, link: Link): void {
    link.isOpen = false;
    this.#of(master).links.delete(link);
  }

  override fenceAcks(node: SimNode, on: boolean): void {
    this.#of(node).isFenced = on;
  }

  override report(node: SimNode, nodeNowMs: number): ReplicationFacts {
    const data = this.#of(node);
    if (this.sim.random() < 0.01) data.save();
    const master = this.sim.nodes.find((other) => other.running && other.id === node.following);
    if (node.following === undefined) this.#announceInSync(node, data);
    else if (
      master === undefined ||
      !this.net.areConnected(node, master) ||
      data.source?.link.isOpen === false
    )
      this.unlink(node);
    if (master !== undefined && data.source === undefined && this.net.areConnected(node, master))
      this.#sendPsync(node, master);
    const masterLinkUp = node.fullSync === "complete";
    if (masterLinkUp) node.masterSeenAtMs = this.sim.nowMs;
    const { masterSeenAtMs } = node;
    const acked = data.inSyncSet !== undefined && {
      replId: data.history.replId,
      epoch: data.inSyncSet.epoch,
      requiredAcks: data.inSyncSet.requiredAcks,
      inSyncReplicas: [...data.inSyncSet.sessions.keys()],
      isInSync: this.#isInSync(node),
      isFenced: data.isFenced,
    };
    return {
      offset: data.hasHistory || node.following === undefined ? data.stream.length : 0,
      masterLinkUp,
      masterLastSeenAtMs: masterSeenAtMs === undefined ? 0 : nodeNowMs - (this.sim.nowMs - masterSeenAtMs),
      writesPaused: node.writesPaused,
      ...(acked === false ? {} : { acked }),
    };
  }

  /**
   * Returns the master's links to the replicas whose acknowledgements count. A replica counts only if, in the
   * master's view of the cluster, that replica could be promoted to replace the master.
   */
  #eligibleLinks(node: SimNode): Link[] {
    const { state } = node.machine;
    return [...this.#of(node).links].filter(({ replica }) => {
      const known = state.nodes.get(replica.id);
      return known !== undefined && state.isPossibleCandidate(known);
    });
  }

  #announceInSync(node: SimNode, data: Data): void {
    const links = this.#eligibleLinks(node);
    if (node.unsaved || node.writesPaused || links.length === 0 || !isMaster(node.machine.state.myself))
      return;
    const inSyncSet = data.writes.nextSet(this.requiredAcks, links);
    if (inSyncSet === undefined) return;
    this.#append(node, inSyncSet);
    data.writes.onAnnounced(inSyncSet, links, data.stream.length);
  }

  /** Sends PSYNC to the master. */
  #sendPsync(node: SimNode, master: SimNode): void {
    const data = this.#of(node);
    const { session } = data;
    const member = { id: node.id, session };
    const link: Link = { replica: node, session, member, ackOffset: 0, isOpen: true, nextArrivalAtMs: 0 };
    data.source = { master, link };
    node.fullSync = "inProgress";
    const { incarnation } = master;
    this.sim.later(this.net.delay(), () => {
      if (!link.isOpen) return;
      const isThere =
        master.isResponsive && master.incarnation === incarnation && this.net.areConnected(node, master);
      const { state } = master.machine;
      if (!isThere || !isMaster(state.myself) || state.recovery !== undefined) {
        link.isOpen = false;
        return;
      }
      this.#replyToPsync(node, master, link);
    });
  }

  #replyToPsync(node: SimNode, master: SimNode, link: Link): void {
    const masterData = this.#of(master);
    const data = this.#of(node);
    const replId = data.hasHistory && !data.isOverrun ? data.history.replId : "?";
    const kept = { start: 0, end: masterData.stream.length };
    const answer = answerPsync({ replId, offset: data.stream.length + 1 }, masterData.history, kept);
    const newId = masterData.history.replId;
    const { origin } = master;
    const length = masterData.stream.length;
    const { stream } = masterData;
    const { inSyncReplicas } = masterData.writes;
    const copy = answer.type === "full" ? stream.slice() : undefined;
    masterData.links.add(link);
    link.nextArrivalAtMs = this.sim.nowMs + this.net.delay();
    const { incarnation } = node;
    this.sim.later(link.nextArrivalAtMs - this.sim.nowMs, () => {
      if (!link.isOpen || node.incarnation !== incarnation) return;
      this.sim.dispatch(node, () => {
        if (data.source?.link !== link) return;
        if (copy !== undefined) {
          data.stream = copy;
          data.inSyncSet = inSyncReplicas;
          data.history.renew(newId);
          data.hasHistory = true;
          data.isOverrun = false;
        } else if (newId !== data.history.replId) data.history.shift(newId, data.stream.length);
        node.fullSync = "complete";
        node.origin = origin;
        this.#receive(node, master, link, stream, length);
      });
    });
  }
}
