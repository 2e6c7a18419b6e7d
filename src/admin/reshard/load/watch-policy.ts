// Decides when `slotmesh rebalance --watch` acts, and which slots it must leave in place. A state machine
// without I/O: samples, failures and time go in, and decisions come out.
import { sum } from "../../../base/numbers.ts";
import { rangeText, slotsIn } from "../../../base/slot-bitmap.ts";
import type { Master } from "../slot-plan.ts";
import { imbalancesOf, isConclusive, type LoadSample, mergeSamples } from "./sample.ts";

/** An imbalance must last for this many consecutive windows. */
export const LASTING_WINDOWS = 3;
const MAX_REQUIRED_WINDOWS = 24;
/** Up to this many windows with few requests are merged and count as one. */
const MAX_MERGED_WINDOWS = 10;
/** A slot stays in place for this long after its first move. Each further move doubles the time. */
export const PIN_MS = 3_600_000;

const OPPOSITE = { above: "below", below: "above" } as const;

export type Decision =
  | { readonly kind: "idle" | "collecting" | "balanced" | "uneven" }
  | { readonly kind: "rebalance"; readonly sample: LoadSample; readonly pinned: ReadonlySet<number> };

export interface StartedMove {
  readonly slots: readonly number[];
  /** The IDs of the target and its replicas. After a failover, any of them can own the slots. */
  readonly targetShard: readonly string[];
}

export class WatchPolicy {
  /** The slot ownership during the last window. */
  #layout = "";
  /** The number of consecutive windows with each imbalance, by master ID and direction. */
  #streaks = new Map<string, number>();
  /** Windows that together have too few requests so far. */
  #sparse: LoadSample[] = [];
  #recent: readonly LoadSample[] = [];
  /** Doubles with each attempt until the load is balanced, because a plan measures the size of every slot. */
  #requiredWindows = LASTING_WINDOWS;
  #started: readonly StartedMove[] = [];
  readonly #pins = new Map<number, { readonly untilMs: number; readonly durationMs: number }>();

  onSample(masters: readonly Master[], sample: LoadSample, nowMs: number): Decision {
    this.#pinMovedSlots(masters, nowMs);
    this.#checkLayout(masters);
    this.#sparse.push(sample);
    const merged = mergeSamples(this.#sparse);
    if (isConclusive(merged, masters.length)) {
      this.#sparse = [];
      return this.#decide(masters, merged, nowMs);
    }
    if (sum(sample.requests) > 0 && this.#sparse.length < MAX_MERGED_WINDOWS) return { kind: "collecting" };
    this.#restart();
    return { kind: "idle" };
  }

  #decide(masters: readonly Master[], sample: LoadSample, nowMs: number): Decision {
    this.#extendStreaks(masters, sample);
    if (this.#streaks.size === 0) {
      this.#requiredWindows = LASTING_WINDOWS;
      return { kind: "balanced" };
    }
    if (Math.max(...this.#streaks.values()) < this.#requiredWindows) return { kind: "uneven" };
    this.#restart();
    this.#requiredWindows = Math.min(this.#requiredWindows * 2, MAX_REQUIRED_WINDOWS);
    const pinned = [...this.#pins].filter(([, { untilMs }]) => untilMs > nowMs).map(([slot]) => slot);
    return { kind: "rebalance", sample: mergeSamples(this.#recent), pinned: new Set(pinned) };
  }

  /** A failure distorts the load, so the windows before it no longer count. */
  onFailure(): void {
    this.#restart();
  }

  /** Migrations can fail, or finish unobserved. The ownership at the next sample shows which slots moved. */
  onMovesStarted(moves: readonly StartedMove[]): void {
    this.#started = moves;
  }

  #restart(): void {
    this.#streaks.clear();
    this.#sparse = [];
  }

  #checkLayout(masters: readonly Master[]): void {
    const layout = masters
      .map(({ id, slots }) => `${id} ${slots.map(rangeText).join()}`)
      .toSorted()
      .join();
    if (layout !== this.#layout) this.#restart();
    this.#layout = layout;
  }

  #extendStreaks(masters: readonly Master[], sample: LoadSample): void {
    const imbalances = [...imbalancesOf(masters, sample.requests)];
    // If a master has changed sides, the earlier windows describe a load that has ended.
    if (imbalances.some(([id, side]) => this.#streaks.has([id, OPPOSITE[side]].join())))
      this.#streaks.clear();
    const keys = imbalances.map((imbalance) => imbalance.join());
    this.#streaks = new Map(keys.map((key) => [key, (this.#streaks.get(key) ?? 0) + 1]));
    this.#recent = [...this.#recent, sample].slice(-LASTING_WINDOWS);
  }

  #pinMovedSlots(masters: readonly Master[], nowMs: number): void {
    for (const { slots, targetShard } of this.#started) {
      const owned = new Set(
        slotsIn(masters.flatMap((each) => (targetShard.includes(each.id) ? each.slots : []))),
      );
      for (const slot of slots.filter((each) => owned.has(each))) {
        const previous = this.#pins.get(slot);
        const durationMs = previous === undefined ? PIN_MS : previous.durationMs * 2;
        this.#pins.set(slot, { untilMs: nowMs + durationMs, durationMs });
      }
    }
    this.#started = [];
  }
}
