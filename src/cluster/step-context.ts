// The context that the cluster state machine passes to its handlers during a step, which is the processing of
// one event or request. The context contains the state, the current time and the list of effects: actions,
// such as sending a packet, that the server executes after the step. Handlers flag follow-up work in
// `pending`, and the state machine turns each flag into effects once, at the end of the step.
//
// A "tick" is the timer event that occurs every 100 ms. A "link" is one cluster bus connection. A
// "checkpoint" is a copy of the state, to which the step is rolled back if nodes.conf cannot be saved.
import { removeSlot } from "../base/slot-bitmap.ts";
import type { Body, BusMessage, Header, LinkId, NodeId } from "./bus/message.ts";
import { encodeOwnMessage, type OwnMessage } from "./bus/own-messages.ts";
import { takeCheckpoint, takeSlotCheckpoint } from "./checkpoint.ts";
import type { ClusterEffect, LogLevel } from "./events.ts";
import type { ClusterNode } from "./node.ts";
import type { KeyspaceView } from "./options.ts";
import { shareSlots } from "./slot-table.ts";
import { type ClusterState, isOffsetFinal } from "./state.ts";

/** Work that handlers have requested for the end of the step. */
interface PendingWork {
  save: "no" | "lazy" | "brief" | "sync";
  /** True if cluster_state must be recomputed. */
  health: boolean;
  /** True if the routing table is stale because slots, roles or cluster_state changed. */
  routes: boolean;
  /** True if peers must be notified now, because this node's slots, role, epoch or PFAIL flags changed. */
  announce: boolean;
  /** Like `announce`, but delayed so that another node's announcement arrives first. */
  announceLater: boolean;
  /** True if some peers have not been notified of newly met nodes. */
  news: boolean;
}

/** Undoes the changes that a step made after its checkpoint. Used when nodes.conf cannot be saved. */
interface Rollback {
  /** Number of effects that the step emitted before the checkpoint. */
  readonly effectsBefore: number;
  /** What the checkpoint covers: the whole state, or one slot. */
  readonly scope: "everything" | "slot";
  undo(): void;
}

/**
 * Joins and changes are announced immediately, with an unsolicited PONG to each peer. This rate limit keeps
 * the announcements from flooding a large cluster.
 */
export const UNSOLICITED_PONGS_PER_TICK = 256;

export interface Neighbours {
  /** The sorted IDs of the masters with slots, except the foreign ones. */
  readonly voters: readonly NodeId[];
  /** The number of all masters with slots. */
  readonly masterCount: number;
  /** The other nodes of this node's shard. */
  readonly shardPeers: readonly ClusterNode[];
}

export type HeaderOptions = Partial<Pick<Header, "forceAck">>;

export class StepContext {
  nowMs = 0;
  /** Effects of the current step. */
  effects: ClusterEffect[] = [];
  readonly pending: PendingWork = {
    save: "no",
    health: true,
    routes: true,
    announce: false,
    announceLater: false,
    news: false,
  };
  /** Number of unsolicited PONGs that may still be sent before the next tick. */
  pongBudget = UNSOLICITED_PONGS_PER_TICK;
  /** Target of the last `replicateFrom` effect. The effect is emitted again only if the target changes. */
  replicationTarget: string | undefined;
  /** Cached list of the PFAIL nodes to include in gossip; undefined = must be recomputed. */
  suspects: readonly ClusterNode[] | undefined;
  /** Cached by failover/in-sync/voter-sets.ts, like `suspects`. */
  neighbours: Neighbours | undefined;
  /** Set once the current step has taken a checkpoint. */
  rollback: Rollback | undefined;
  /**
   * True during the first few ticks after startup. The other nodes may be starting at the same time (see
   * links.ts), and this node's information about them comes only from nodes.conf.
   */
  isStarting = false;
  /** The id of the latest outbound link. */
  lastLinkId: LinkId = 0;

  constructor(
    readonly state: ClusterState,
    readonly keyspace: KeyspaceView,
  ) {}

  do(effect: ClusterEffect): void {
    this.effects.push(effect);
  }

  log(level: LogLevel, text: string): void {
    this.effects.push({ type: "log", level, text });
  }

  /** Schedules a save of nodes.conf without waiting for it. */
  saveSoon(): void {
    if (this.pending.save === "no") this.pending.save = "lazy";
  }

  /**
   * Saves nodes.conf before this step's effects run, without waiting for fsync. The change survives a process
   * crash but not a power failure. Use it for changes that the cluster can agree on again if they are lost.
   */
  saveWithoutFsync(): void {
    if (this.pending.save !== "sync") this.pending.save = "brief";
  }

  /**
   * Saves and fsyncs nodes.conf before this step's effects run. If the save fails, only changes made after a
   * call to `checkpoint` are rolled back.
   */
  saveNow(): void {
    this.pending.save = "sync";
  }

  /**
   * Starts a change that other nodes will rely on: a vote, a new epoch or a new role. If nodes.conf cannot be
   * saved, everything that the step does after this call is rolled back. Call it before the first
   * modification.
   */
  beginDurableChange(): void {
    this.checkpoint();
    this.saveNow();
  }

  /** Takes a checkpoint. If this step's save fails, all later changes are rolled back together. */
  checkpoint(): void {
    if (this.rollback?.scope === "everything") return;
    this.#addRollback("everything", takeCheckpoint(this.state));
  }

  /**
   * Like `checkpoint`, for a step that changes one slot. The step must call `checkpoint` before it changes
   * anything else.
   */
  checkpointSlot(slot: number): void {
    this.#addRollback("slot", takeSlotCheckpoint(this.state, slot));
  }

  #addRollback(scope: "everything" | "slot", restore: () => void): void {
    const { replicationTarget, rollback } = this;
    const { announce } = this.pending;
    const undo = (): void => {
      restore();
      rollback?.undo();
      this.replicationTarget = replicationTarget;
      this.pending.announce = announce;
      this.markTopologyChanged();
      this.saveSoon();
    };
    this.rollback = { effectsBefore: rollback?.effectsBefore ?? this.effects.length, scope, undo };
  }

  /** Records that a node's slots, role or flags changed. */
  markTopologyChanged(): void {
    this.suspects = this.neighbours = undefined;
    this.pending.health = true;
    this.pending.routes = true;
  }

  send(link: LinkId, body: Body, headerOptions: HeaderOptions = {}): void {
    this.sendMessage(link, { header: this.header(headerOptions), body });
  }

  /** Sends one of slotmesh's own messages. Returns false if the node is unknown or its link is down. */
  sendTo(node: ClusterNode | undefined, message: OwnMessage): boolean {
    if (node?.link === undefined || !node.linkUp) return false;
    this.send(node.link, encodeOwnMessage(message));
    return true;
  }

  sendMessage(link: LinkId, message: BusMessage): void {
    if (!this.state.links.has(link)) return;
    const { type } = message.body;
    this.state.sent.set(type, (this.state.sent.get(type) ?? 0) + 1);
    this.effects.push({ type: "send", link, message });
  }

  /** Sends a message to every peer whose link is up. */
  broadcast(body: Body, headerOptions: HeaderOptions = {}): void {
    const message: BusMessage = { header: this.header(headerOptions), body };
    for (const node of this.state.peers()) {
      if (node.link !== undefined && node.linkUp) this.sendMessage(node.link, message);
    }
  }

  header(headerOptions: HeaderOptions = {}): Header {
    const { state } = this;
    const { myself, options } = state;
    const shardMaster = state.shardMasterOf(myself) ?? myself;
    return {
      sender: myself.id,
      master: myself.masterId,
      slots: this.#claimedSlots(shardMaster),
      currentEpoch: state.currentEpoch,
      configEpoch: shardMaster.configEpoch,
      offset: state.replication.offset,
      ip: options.announceIp,
      port: myself.port,
      otherPort: myself.otherPort,
      busPort: myself.busPort,
      flags: myself.flags,
      clusterOk: state.ok,
      paused: isOffsetFinal(state),
      forceAck: headerOptions.forceAck ?? false,
    };
  }

  #claimedSlots(shardMaster: ClusterNode): Uint8Array {
    const { state } = this;
    const { leaving } = state.slots;
    if (leaving.size === 0) return shareSlots(shardMaster);
    const bitmap = shardMaster.slots.slice();
    for (const slot of leaving.keys()) if (state.isUnclaimed(slot)) removeSlot(bitmap, slot);
    return bitmap;
  }

  /**
   * Closes the outbound link to a node. An outstanding PING stays outstanding.
   * @param isReplaced true if another link replaces this one; data already sent is then delivered before the
   * close
   */
  dropLink(node: ClusterNode, isReplaced = false): void {
    const { link } = node;
    if (link === undefined) return;
    this.state.links.delete(link);
    this.state.unlink(node);
    if (node.inbound === link) node.inbound = undefined;
    this.do(isReplaced ? { type: "disconnect", link, isReplaced } : { type: "disconnect", link });
  }

  dropInbound(node: ClusterNode): void {
    const { inbound } = node;
    if (inbound === undefined) return;
    if (inbound === node.link) return this.dropLink(node);
    this.state.links.delete(inbound);
    node.inbound = undefined;
    this.do({ type: "disconnect", link: inbound });
  }

  /**
   * Closes `node.earlierLink`. That is the link of an earlier handshake attempt, which stays open during
   * retries in case the peer replies late.
   */
  dropEarlierLink(node: ClusterNode): void {
    const { earlierLink: link } = node;
    node.earlierLink = undefined;
    if (link !== undefined) this.closeLink(link);
  }

  /** Closes a link that no node refers to. */
  closeLink(link: LinkId): void {
    if (this.state.links.delete(link)) this.do({ type: "disconnect", link });
  }

  removeNode(node: ClusterNode): void {
    this.dropEarlierLink(node);
    this.dropLink(node);
    this.dropInbound(node);
    this.state.removeNode(node);
    this.saveSoon();
    this.markTopologyChanged();
  }
}
