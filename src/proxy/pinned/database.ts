// What the sessions of one pinned database share.
import { pinnedSlotOf } from "../../engine/pinned-slots.ts";
import { every, type Timer, waitAtMost } from "../../io/clock.ts";
import type { MasterWatcher, Redirects, ShardSet } from "../upstream/shard-set.ts";
import type { ProxyShard } from "../upstream/shard.ts";

export const CHECK_INTERVAL_MS = 250;
/** One client delays the others for at most this long. */
const MAX_WAIT_MS = 500;

/** Work of some clients that the later requests of other clients should not overtake. */
class PendingWork {
  /** Resolves when the work that has been added so far is done. Undefined if there is none. */
  done: Promise<unknown> | undefined;
  addedCount = 0;

  /** Returns the function to call when the work is done. */
  add(): () => void {
    let onDone!: () => void;
    const work = waitAtMost(MAX_WAIT_MS, new Promise<void>((resolve) => (onDone = resolve)));
    const done: Promise<unknown> = Promise.all([this.done, work]).then(() => {
      if (this.done === done) this.done = undefined;
    });
    this.done = done;
    this.addedCount++;
    return onDone;
  }
}

export class PinnedDatabase implements MasterWatcher {
  static readonly #bySet = new WeakMap<ShardSet, PinnedDatabase[]>();
  readonly slot: number;
  /** The clients whose state is on its way to a new owner. Until it arrives, PUBLISH would not count them. */
  readonly handovers = new PendingWork();
  /** The unconfirmed subscriptions. Some libraries publish without waiting for the confirmation. */
  readonly subscribing = new PendingWork();
  readonly #checks = new Set<() => void>();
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

  get movedAtMs(): number {
    return this.set.slots!.movedAtSteadyMs[this.slot]!;
  }

  /** Calls `check` every `CHECK_INTERVAL_MS`, and keeps the slot map fresh meanwhile. */
  addCheck(check: () => void): void {
    this.#checks.add(check);
    this.cluster.watchers.add(this);
    this.#timer ??= every(CHECK_INTERVAL_MS, () => this.#checks.forEach((each) => each()));
  }

  removeCheck(check: () => void): void {
    if (!this.#checks.delete(check) || this.#checks.size > 0) return;
    this.cluster.watchers.delete(this);
    this.#timer?.stop();
    this.#timer = undefined;
  }

  /** Being a watcher only makes the proxy refresh its slot map more often. */
  untilSubscribed(): Promise<void> {
    return Promise.resolve();
  }
}
