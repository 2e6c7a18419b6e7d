// Opens, feeds and expires this node's replay buffers. There is one for each recent or imminent handover of a database.
import type { NodeId } from "../../../cluster/bus/message.ts";
import type { PubSubMessage } from "../../../cluster/bus/pubsub.ts";
import { FORWARD_ALL_MS } from "../../../cluster/handover.ts";
import type { Handover, StreamPosition } from "../../../cluster/state/handovers.ts";
import { monotonicMs } from "../../../io/clock.ts";
import type { Notifications } from "../../pubsub/notifications.ts";
import type { KeyFeed, KeyListener } from "../../writes/key-feed.ts";
import { type Transfer, ReplayBuffer } from "./replay-buffer.ts";

/** How long a ticket is valid after the transfer. */
const RESUME_MS = 10_000;
/** A replay buffer ends well before the publishers filter their messages again. */
const LIFETIME_MS = FORWARD_ALL_MS - 5000;
/** Above this total, the oldest replay buffers are dropped. */
const MAX_TOTAL_BYTES = 128 << 20;

export class ReplayBuffers implements KeyListener {
  /** Oldest first. */
  #all: ReplayBuffer[] = [];
  /** The replay buffers that still record, by database. */
  readonly #open = new Map<number, ReplayBuffer>();

  constructor(
    private readonly feed: KeyFeed,
    private readonly notifications: Notifications,
  ) {
    feed.add(this);
  }

  #refresh(): void {
    this.feed.refresh();
    this.notifications.setRecorded(this.isActive);
  }

  get isActive(): boolean {
    return this.#open.size > 0;
  }

  get hasWatchedKeys(): boolean {
    return this.isActive;
  }

  /** Returns the replay buffer of a completed transfer. */
  find(id: string, database: number): ReplayBuffer | undefined {
    this.expire();
    return this.#all.find(
      (each) => each.handover.id === id && each.database === database && each.phase !== "awaiting",
    );
  }

  onHandoverStarted(handover: Handover, databases: readonly number[]): void {
    for (const database of databases) {
      this.#drop(this.#open.get(database));
      const replayBuffer = new ReplayBuffer(handover, database, monotonicMs() + LIFETIME_MS);
      this.#all.push(replayBuffer);
      this.#open.set(database, replayBuffer);
    }
    this.#refresh();
  }

  onHandoverEnded(id: string, database: number, isTaken: boolean): void {
    const replayBuffer = this.#open.get(database);
    if (replayBuffer?.handover.id !== id) return;
    if (!isTaken) return this.#drop(replayBuffer);
    replayBuffer.phase = "owning";
    replayBuffer.expiresAtMs = Math.min(replayBuffer.expiresAtMs, monotonicMs() + RESUME_MS);
  }

  onDatabaseLost(database: number, transfer: Transfer): void {
    const replayBuffer = this.#open.get(database);
    if (replayBuffer?.phase !== "owning") return;
    replayBuffer.phase = transfer;
    this.#open.delete(database);
    this.#refresh();
  }

  expire(): void {
    if (this.#all.length === 0) return;
    const nowMs = monotonicMs();
    let bytes = 0;
    for (const replayBuffer of this.#all.toReversed()) {
      bytes += replayBuffer.sizeBytes;
      if (nowMs >= replayBuffer.expiresAtMs || bytes > MAX_TOTAL_BYTES) this.#drop(replayBuffer);
    }
  }

  #drop(replayBuffer: ReplayBuffer | undefined): void {
    if (replayBuffer === undefined) return;
    this.#all = this.#all.filter((each) => each !== replayBuffer);
    if (this.#open.get(replayBuffer.database) === replayBuffer) this.#open.delete(replayBuffer.database);
    this.#refresh();
  }

  /** The messages before a publisher's marker precede every valid ticket, unless the publisher was silent. */
  onMessage(message: PubSubMessage, publisher: NodeId, position: StreamPosition | undefined): void {
    for (const replayBuffer of this.#open.values()) {
      const { awaitedHere, silent } = replayBuffer.handover;
      if (!awaitedHere.has(publisher) || silent.has(publisher))
        replayBuffer.addMessage(message, position ?? "unnumbered");
    }
  }

  onNotification(database: number, channel: Uint8Array, payload: Uint8Array): void {
    this.#owning(database)?.addMessage({ shard: false, channel, payload }, "notification");
  }

  /** A flush needs no record, because EXEC notices that a watched key is missing. */
  changed(database: number, key: string): void {
    this.#owning(database)?.addChange(key);
  }

  /** @param database undefined for all databases */
  onReplaced(database: number | undefined): void {
    for (const each of database === undefined ? this.#open.keys() : [database])
      this.#owning(each)?.markAllChanged();
  }

  #owning(database: number): ReplayBuffer | undefined {
    const replayBuffer = this.#open.get(database);
    return replayBuffer?.phase === "owning" ? replayBuffer : undefined;
  }
}
