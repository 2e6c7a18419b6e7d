// Opens, feeds and expires this node's journals. There is one for each recent or imminent handover of a database.
import type { NodeId } from "../../../cluster/bus/message.ts";
import type { PubSubMessage } from "../../../cluster/bus/pubsub.ts";
import { FORWARD_ALL_MS } from "../../../cluster/handover.ts";
import type { Handover, StreamPosition } from "../../../cluster/state/handovers.ts";
import { monotonicMs } from "../../../io/clock.ts";
import type { Notifications } from "../../pubsub/notifications.ts";
import type { KeyFeed, KeyListener } from "../../writes/key-feed.ts";
import { type Transfer, Journal } from "./journal.ts";

/** How long a ticket is valid after the transfer. */
const RESUME_MS = 10_000;
/** A journal ends well before the publishers filter their messages again. */
const LIFETIME_MS = FORWARD_ALL_MS - 5000;
/** Above this total, the oldest journals are dropped. */
const MAX_TOTAL_BYTES = 128 << 20;

export class Journals implements KeyListener {
  /** Oldest first. */
  #all: Journal[] = [];
  /** The journals that still record, by database. */
  readonly #open = new Map<number, Journal>();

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

  /** Returns the journal of a completed transfer. */
  find(id: string, database: number): Journal | undefined {
    this.expire();
    return this.#all.find(
      (each) => each.handover.id === id && each.database === database && each.phase !== "awaiting",
    );
  }

  onHandoverStarted(handover: Handover, databases: readonly number[]): void {
    for (const database of databases) {
      this.#drop(this.#open.get(database));
      const journal = new Journal(handover, database, monotonicMs() + LIFETIME_MS);
      this.#all.push(journal);
      this.#open.set(database, journal);
    }
    this.#refresh();
  }

  onHandoverEnded(id: string, database: number, isTaken: boolean): void {
    const journal = this.#open.get(database);
    if (journal?.handover.id !== id) return;
    if (!isTaken) return this.#drop(journal);
    journal.phase = "owning";
    journal.expiresAtMs = Math.min(journal.expiresAtMs, monotonicMs() + RESUME_MS);
  }

  onDatabaseLost(database: number, transfer: Transfer): void {
    const journal = this.#open.get(database);
    if (journal?.phase !== "owning") return;
    journal.phase = transfer;
    this.#open.delete(database);
    this.#refresh();
  }

  expire(): void {
    if (this.#all.length === 0) return;
    const nowMs = monotonicMs();
    let bytes = 0;
    for (const journal of this.#all.toReversed()) {
      bytes += journal.sizeBytes;
      if (nowMs >= journal.expiresAtMs || bytes > MAX_TOTAL_BYTES) this.#drop(journal);
    }
  }

  #drop(journal: Journal | undefined): void {
    if (journal === undefined) return;
    this.#all = this.#all.filter((each) => each !== journal);
    if (this.#open.get(journal.database) === journal) this.#open.delete(journal.database);
    this.#refresh();
  }

  /** The messages before a publisher's marker precede every valid ticket, unless the publisher was silent. */
  onMessage(message: PubSubMessage, publisher: NodeId, position: StreamPosition | undefined): void {
    for (const journal of this.#open.values()) {
      const { awaitedHere, silent } = journal.handover;
      if (!awaitedHere.has(publisher) || silent.has(publisher))
        journal.addMessage(message, position ?? "unnumbered");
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

  #owning(database: number): Journal | undefined {
    const journal = this.#open.get(database);
    return journal?.phase === "owning" ? journal : undefined;
  }
}
