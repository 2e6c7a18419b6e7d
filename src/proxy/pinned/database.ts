// What the sessions of one pinned database share.
import { pinnedSlotOf } from "../../engine/pinned-slots.ts";
import { every, pause, type Timer, waitAtMost } from "../../io/clock.ts";
import type { MasterWatcher, Redirects, ShardSet } from "../upstream/shard-set.ts";
import type { ProxyShard } from "../upstream/shard.ts";

export const CHECK_INTERVAL_MS = 250;
/** One client's subscription delays the requests of other clients for at most this long. */
const MAX_WAIT_MS = 1000;
const HANDOVER_POLL_MS = 5;

/** A session that has state on a node. */
export interface StatefulSession {
  /** True if the session has subscriptions that the owner in the slot map lacks. */
  readonly isInTransit: boolean;
  /** Called every `CHECK_INTERVAL_MS`. */
  check(): void;
}

export class PinnedDatabase implements MasterWatcher {
  static readonly #bySet = new WeakMap<ShardSet, PinnedDatabase[]>();
  readonly slot: number;
  /**
   * Resolves when the subscriptions so far are confirmed, and is undefined if they are. Some libraries publish without
   * waiting for the confirmation.
   */
  subscribing: Promise<unknown> | undefined;
  /** Incremented whenever subscriptions may have begun to move. */
  handoverCount = 0;
  #handover: { remainingMs: number; poll?: Promise<unknown> | undefined } | undefined;
  #knownMovedAtMs = NaN;
  readonly #stateful = new Set<StatefulSession>();
  #timer: Timer | undefined;

  private constructor(
    readonly set: ShardSet,
    readonly index: number,
  ) {
    this.slot = pinnedSlotOf(index)!;
  }

  static of(set: ShardSet, index: number): PinnedDatabase {
    if (!this.#bySet.has(set)) this.#bySet.set(set, []);
    return (this.#bySet.get(set)![index] ??= new PinnedDatabase(set, index));
  }

  get cluster(): Redirects {
    return this.set.redirects!;
  }

  /** The owner in the slot map, which may be outdated. */
  get listedOwner(): ProxyShard {
    return this.set.shardAt(this.slot);
  }

  /** Defined while the hubs subscribe on a new owner. */
  get hubsSubscribed(): Promise<void> | undefined {
    return this.cluster.subscribedOn(this.listedOwner);
  }

  get movedAtMs(): number {
    return this.set.slots!.movedAtSteadyMs[this.slot]!;
  }

  /** Returns the function to call when the owner has answered a subscription. */
  beginSubscription(): () => void {
    const { promise, resolve: onAnswered } = Promise.withResolvers<void>();
    const answered = waitAtMost(MAX_WAIT_MS, promise);
    const all: Promise<unknown> = Promise.all([this.subscribing, answered]).then(() => {
      if (this.subscribing === all) this.subscribing = undefined;
    });
    this.subscribing = all;
    return onAnswered;
  }

  beginHandover(): void {
    this.handoverCount++;
    this.#handover = { remainingMs: MAX_WAIT_MS };
  }

  /**
   * A new owner delivers every message to the subscribers in transit, but does not count them. While there are any,
   * returns a promise, after which the caller must ask again.
   */
  pollHandover(): Promise<unknown> | undefined {
    if (this.#knownMovedAtMs !== this.movedAtMs) this.beginHandover();
    this.#knownMovedAtMs = this.movedAtMs;
    const handover = this.#handover;
    if (handover === undefined || handover.poll !== undefined) return handover?.poll;
    handover.remainingMs -= HANDOVER_POLL_MS;
    if (handover.remainingMs > 0 && [...this.#stateful].some(({ isInTransit }) => isInTransit))
      handover.poll = pause(HANDOVER_POLL_MS).then(() => (handover.poll = undefined));
    else this.#handover = undefined;
    return handover.poll;
  }

  /** Checks the session periodically, and keeps the slot map fresh meanwhile. */
  addStateful(session: StatefulSession): void {
    this.#stateful.add(session);
    this.cluster.watchers.add(this);
    const start = (): Timer => every(CHECK_INTERVAL_MS, () => this.#stateful.forEach((each) => each.check()));
    // After an `await`, no domain is current, and the timer would keep an intercepted cluster's process alive.
    this.#timer ??= this.listedOwner.domain?.within(start) ?? start();
  }

  removeStateful(session: StatefulSession): void {
    if (!this.#stateful.delete(session) || this.#stateful.size > 0) return;
    this.cluster.watchers.delete(this);
    this.#timer?.stop();
    this.#timer = undefined;
  }

  /** Being a watcher only makes the proxy refresh its slot map more often. */
  untilSubscribed(): Promise<void> {
    return Promise.resolve();
  }
}
