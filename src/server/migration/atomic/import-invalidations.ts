// Invalidates imported keys for tracking clients, which may have cached them as missing. An import can have
// millions of keys, so this scans the tracked keys instead, unless a client tracks a prefix (BCAST).
import { bytesOf } from "../../../base/byte-text.ts";
import { SlotSet } from "../../../cluster/bus/slot-map.ts";
import { LOOKUP_PEEK } from "../../../engine/keys.ts";
import type { KeyTracking } from "../../pubsub/tracking.ts";
import { SlotKeyInvalidator, type SlotKeyInvalidatorParts } from "../../writes/slot-key-invalidator.ts";

/** Tracked keys checked per step: a few hundred microseconds. */
const STEP_KEYS = 256;

interface ImportInvalidationsParts extends SlotKeyInvalidatorParts {
  readonly tracking: KeyTracking;
}

export class ImportInvalidations {
  readonly #allKeys: SlotKeyInvalidator;
  readonly #slots = new SlotSet();
  #cached: Iterator<string> | undefined;
  /** Tracked keys left to check. Later entries were read after the import. */
  #remaining = 0;

  constructor(private readonly parts: ImportInvalidationsParts) {
    this.#allKeys = new SlotKeyInvalidator(parts, parts.tracking);
  }

  add(slots: readonly number[]): void {
    const { tracking } = this.parts;
    if (tracking.prefixCount > 0) return this.#allKeys.add(slots);
    this.#allKeys.addPinned(slots);
    if (this.#cached === undefined) this.#slots.clear();
    for (const slot of slots) this.#slots.add(slot);
    this.#cached = tracking.cachedKeys();
    this.#remaining = tracking.keyCount;
  }

  /** Returns true if work remains. */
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
