// Keys that have arrived with their slots, for clients that cache keys: they may have been answered before that there was none, and no
// request says that there is one now. What they cache is gone through, not the millions that may have come, unless somebody is told of
// all keys with a prefix.
import { LOOKUP_PEEK } from "../../../engine/keys.ts";
import { SlotSet } from "../../../cluster/bus/slot-map.ts";
import { bytesOf } from "../../../resp/byte-text.ts";
import { SlotKeyInvalidator, type SlotKeyInvalidatorParts } from "../../writes/slot-key-invalidator.ts";
import type { KeyTracking } from "../../pubsub/tracking.ts";

/** Cached keys looked at in one step: some hundred microseconds. */
const STEP_KEYS = 256;

interface ImportInvalidationsParts extends SlotKeyInvalidatorParts {
  readonly tracking: KeyTracking;
}

export class ImportInvalidations {
  /** Gone through whole, for prefixes. */
  readonly #allKeys: SlotKeyInvalidator;
  /** Of which cached keys are looked for. */
  readonly #slots = new SlotSet();
  #cached: Iterator<string> | undefined;
  /** Cached keys still to be looked at. Those behind them have been read since. */
  #remaining = 0;

  constructor(private readonly parts: ImportInvalidationsParts) {
    this.#allKeys = new SlotKeyInvalidator(parts, parts.tracking);
  }

  add(slots: readonly number[]): void {
    const { tracking } = this.parts;
    if (tracking.prefixCount > 0) return this.#allKeys.add(slots);
    if (this.#cached === undefined) this.#slots.clear();
    for (const slot of slots) this.#slots.add(slot);
    this.#cached = tracking.cachedKeys();
    this.#remaining = tracking.keyCount;
  }

  /** Tells of a few; whether there are more. */
  step(): boolean {
    return this.#allKeys.step() || this.#checkCachedKeys();
  }

  #checkCachedKeys(): boolean {
    const { keys, tracking } = this.parts;
    for (let i = 0; i < STEP_KEYS; i++) {
      const next = this.#remaining-- > 0 ? this.#cached?.next() : undefined;
      if (next === undefined || next.done === true) {
        this.#cached = undefined;
        return false;
      }
      const key = bytesOf(next.value);
      if (this.#slots.has(keys.slotOf(key)) && keys.hasIn(0, key, LOOKUP_PEEK))
        tracking.changed(0, next.value, 0);
    }
    return true;
  }
}
