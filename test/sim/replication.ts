// Asynchronous replication as the world does it. A replica takes a copy of its master's data set, and then each change
// some time after it was made: so a replica that takes over holds a prefix of what its master did. A link that broke
// begins with a copy again.
import type { NodeId } from "../../src/cluster/bus/message.ts";
import type { ReplicationFacts } from "../../src/cluster/state.ts";
import type { Version } from "./keys.ts";
import type { SimNode } from "./sim-node.ts";
import type { Surroundings } from "./surroundings.ts";
import type { Wires } from "./wires.ts";

/** A key's new version; undefined = it was deleted. */
export interface Change {
  readonly slot: number;
  readonly key: string;
  readonly version: Version | undefined;
  /** In the database of slots that are on their way here whole. */
  readonly arriving?: boolean;
  /** Written by RESTORE-ASKING. */
  readonly isRestored?: boolean;
}

/** What the stream says of slots that move whole: they are served here now; they are being handed over; they are not. */
export interface SlotsNote {
  readonly note: "arrived" | "leaving" | "staying";
  readonly slots: readonly number[];
  /** Whom they leave for. */
  readonly target?: NodeId;
}

export class Replication {
  constructor(
    private readonly world: Surroundings,
    private readonly wires: Wires,
    /** Called for each change made at a node itself. */
    private readonly wrote: (node: SimNode, change: Change) => void,
  ) {}

  follow(node: SimNode, master: NodeId, sharesHistory: boolean): void {
    this.unlink(node);
    node.following = master;
    if (sharesHistory) return;
    node.masterSeenAtMs = undefined;
    node.offset = 0;
  }

  /** It is a master; its data stays. */
  promote(node: SimNode): void {
    this.unlink(node);
    node.following = undefined;
  }

  /** A node died, and what it was just sending to its replicas with it. */
  died(node: SimNode): void {
    this.unlink(node);
    for (const follower of this.#followers(node)) if (follower.changesInFlight > 0) this.unlink(follower);
  }

  /** Its link to its master is gone, with what was on it. */
  unlink(node: SimNode): void {
    node.copy = "none";
    node.session++;
    node.changesInFlight = 0;
    node.missed = false;
  }

  /** A change made at a node that takes changes. */
  write(node: SimNode, change: Change): void {
    node.offset++;
    this.#apply(node, change);
    this.wrote(node, change);
  }

  note(node: SimNode, note: SlotsNote): void {
    node.offset++;
    if (note.note === "arrived") for (const slot of note.slots) node.taken.add(slot);
    this.#apply(node, note);
  }

  /** Calls back once the replicas that follow have all that was written, or when time is up; never at once. */
  whenHeld(node: SimNode, withinMs: number, run: () => void): void {
    const { offset, incarnation } = node;
    const endAtMs = this.world.nowMs + withinMs;
    const look = (): void => {
      if (node.incarnation !== incarnation) return;
      const isHeld = this.#followers(node).every((one) => one.copy !== "held" || one.offset >= offset);
      if (isHeld || this.world.nowMs >= endAtMs) this.world.tell(node, run);
      else this.world.later(1, look);
    };
    this.world.later(this.wires.delay(), look);
  }

  /** Nobody waits for acknowledgements here. */
  withholdAcks(_node: SimNode, _on: boolean): void {}

  empty(node: SimNode): void {
    node.origin = node.name;
    node.keys.clear();
    node.arriving.clear();
    node.leaving.clear();
    for (const follower of this.#followers(node)) this.unlink(follower);
  }

  /** At every tick of a replica: makes the link anew, and takes over the offset. @returns what the machine is told */
  report(node: SimNode, nodeNowMs: number): ReplicationFacts {
    const master = this.#masterOf(node);
    const connected = master !== undefined && this.wires.reach(node, master);
    if (!connected || (node.missed && !node.stuck)) {
      if (node.copy !== "none") this.unlink(node);
    }
    if (connected && !node.stuck) {
      if (node.copy === "none") this.#beginCopy(node, master);
      else if (node.copy === "held" && node.changesInFlight === 0) node.offset = master.offset;
    }
    return this.#facts(node, nodeNowMs, connected && node.copy === "held");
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

  #followers(node: SimNode): SimNode[] {
    return this.world.nodes.filter((other) => other.running && other.following === node.id);
  }

  /** The request travels to the master; what it holds at that moment travels back. */
  #beginCopy(node: SimNode, master: SimNode): void {
    const { session } = node;
    const { incarnation } = master;
    node.copy = "underway";
    this.world.later(this.wires.delay(), () => {
      if (node.session !== session || !node.running) return;
      if (!master.awake || master.incarnation !== incarnation || !this.wires.reach(node, master))
        return this.unlink(node);
      const keys = master.keys.copy();
      const arriving = master.arriving.copy();
      const leaving = [...master.leaving];
      const { offset, origin } = master;
      this.#ship(node, () => {
        node.keys.replaceBy(keys);
        node.arriving.replaceBy(arriving);
        node.leaving.clear();
        for (const [slot, target] of leaving) node.leaving.set(slot, target);
        node.offset = offset;
        node.copy = "held";
        node.origin = origin;
        for (const follower of this.#followers(node)) this.unlink(follower);
      });
    });
  }

  #apply(node: SimNode, record: Change | SlotsNote): void {
    if ("note" in record) applyNote(node, record);
    else {
      const { slot, key, version } = record;
      const keys = record.arriving === true ? node.arriving : node.keys;
      if (version === undefined) keys.remove(slot, key);
      else keys.put(slot, key, version);
    }
    const { offset } = node;
    for (const follower of this.#followers(node)) {
      if (follower.stuck) follower.missed = true;
      else if (follower.copy === "none" || !this.wires.reach(node, follower)) this.unlink(follower);
      else {
        this.#ship(follower, () => {
          follower.offset = offset;
          this.#apply(follower, record);
          this.#reportImport(follower, record);
        });
      }
    }
  }

  #reportImport(node: SimNode, record: Change | SlotsNote): void {
    if ("note" in record ? record.note !== "arrived" : record.isRestored !== true) return;
    const slots = "note" in record ? record.slots : [record.slot];
    this.world.feed(node, {
      type: "imported",
      slots,
      facts: this.#facts(node, this.world.clockOf(node), true),
    });
  }

  /** Something of the stream, in order. */
  #ship(node: SimNode, arrive: () => void): void {
    const { session } = node;
    const { nowMs } = this.world;
    const atMs = Math.max(node.streamClearAtMs, nowMs + this.wires.delay());
    node.streamClearAtMs = atMs;
    node.changesInFlight++;
    this.world.later(atMs - nowMs, () => {
      if (node.session !== session || !node.running) return;
      node.changesInFlight--;
      if (node.awake) arrive();
      else this.unlink(node);
    });
  }
}

function applyNote(node: SimNode, { note, slots, target = "" }: SlotsNote): void {
  for (const slot of slots) {
    if (note === "arrived") node.keys.adopt(slot, node.arriving);
    else if (note === "leaving") node.leaving.set(slot, target);
    else node.leaving.delete(slot);
  }
}
