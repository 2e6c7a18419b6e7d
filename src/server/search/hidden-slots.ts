// The slots whose entries no query may see, because database 0 has no key in them. The entries of such a slot follow
// the importing database instead: they are built during an atomic import, and removed after an export or an aborted
// import. This work runs only in the background, so it delays neither a search nor the stream of an import.
import { IMPORTING_DATABASE, SLOT_COUNT } from "../../../assembly/abi.ts";
import { bytesOf } from "../../base/byte-text.ts";
import { emptyBitmap, type SlotBitmap } from "../../base/slot-bitmap.ts";
import { slotOf } from "../../client/slots.ts";
import { SlotSet } from "../../cluster/bus/slot-map.ts";
import type { EngineIndex } from "../../engine/search/index.ts";
import { scanKeys, type Keyspace } from "./key-scan.ts";
import { UnreadySlots } from "./unready-slots.ts";

/** Beyond this size of the queue, the slot of a modified key is scanned again instead. */
const MAX_QUEUED_BYTES = 4 * 2 ** 20;
const BYTES_PER_KEY = 64;

/** Unlike `Keys.slotOf`, needs none of the engine's memory. */
const slotOfKey = (key: string): number => slotOf(bytesOf(key), 0, key.length);

export class HiddenSlots {
  readonly unready = new UnreadySlots(emptyBitmap());
  readonly #slots = new SlotSet();
  /** Keys whose entries may be outdated. */
  readonly #queue = new Set<string>();
  #queuedBytes = 0;

  /** @param entries must be empty */
  constructor(
    private readonly keyspace: Keyspace,
    private readonly entries: EngineIndex,
  ) {
    if (!this.#isImporting) return;
    const all = Array.from({ length: SLOT_COUNT }, (_, slot) => slot);
    this.hide(all.filter((slot) => this.#hasOnlyImportedKeys(slot)));
  }

  get bitmap(): SlotBitmap {
    return this.#slots.bits;
  }

  get isEmpty(): boolean {
    return this.#slots.size === 0;
  }

  get hasWork(): boolean {
    return !this.unready.isEmpty || this.#queue.size > 0;
  }

  get queuedKeys(): number {
    return this.#queue.size;
  }

  get #isImporting(): boolean {
    return this.keyspace.keys.databases.size(IMPORTING_DATABASE) > 0;
  }

  #hasLiveKeys(slot: number): boolean {
    return this.keyspace.keys.slots.countInSlot(slot, 0) > 0;
  }

  #hasOnlyImportedKeys(slot: number): boolean {
    return this.keyspace.keys.slots.countInSlot(slot, IMPORTING_DATABASE) > 0 && !this.#hasLiveKeys(slot);
  }

  hasKey(key: string): boolean {
    return !this.isEmpty && this.#slots.has(slotOfKey(key));
  }

  /** Hides the slots, and schedules the replacement of their entries. */
  hide(slots: readonly number[]): void {
    if (slots.length === 0) return;
    for (const slot of slots) this.#slots.add(slot);
    const areImported = slots.every((slot) => this.#hasOnlyImportedKeys(slot));
    this.unready.addStale(slots, !areImported);
    this.#publish();
  }

  /**
   * Shows the slots to queries, and passes their unfinished work on. A slot that was not hidden becomes stale.
   * @returns the keys of these slots that still need an update
   */
  reveal(slots: readonly number[], visible: UnreadySlots): string[] {
    const stale: number[] = [];
    const { size } = this.#slots;
    for (const slot of slots) {
      const work = this.#slots.delete(slot) ? this.unready.take(slot) : "stale";
      if (work === "stale") stale.push(slot);
      else if (work === "incomplete") visible.addIncomplete(slot);
    }
    if (stale.length > 0) visible.addStale(stale);
    if (this.#slots.size === size) return [];
    this.#publish();
    const keys = [...this.#queue].filter((key) => !this.hasKey(key));
    for (const key of keys) this.#dequeue(key);
    return keys;
  }

  /**
   * Queues the modified keys that belong to hidden slots, and returns the others.
   * @param onLiveKeys receives the hidden slots in which database 0 has got a key
   */
  filter(keys: readonly string[], onLiveKeys: (slots: readonly number[]) => void): readonly string[] {
    if (this.isEmpty && !this.#isImporting) return keys;
    const keySlots = keys.map(slotOfKey);
    const slots = [...new Set(keySlots)];
    this.hide(slots.filter((slot) => !this.#slots.has(slot) && this.#hasOnlyImportedKeys(slot)));
    onLiveKeys(slots.filter((slot) => this.#slots.has(slot) && this.#hasLiveKeys(slot)));
    return keys.filter((key, i) => {
      const slot = keySlots[i]!;
      if (!this.#slots.has(slot)) return true;
      if (this.unready.isStale(slot)) return false;
      if (this.unready.isAhead(slot) || this.#queuedBytes > MAX_QUEUED_BYTES) this.#leaveToScan(key);
      else this.#enqueue(key);
      return false;
    });
  }

  /** Queues about `count` further keys of the unready slots. Requires that no purge remains. Throws OUT_OF_MEMORY. */
  scan(count: number, covers: (key: string) => boolean): void {
    const step = scanKeys(this.keyspace, this.unready.nextCursor(), count, IMPORTING_DATABASE);
    for (const key of step.names) if (covers(key) && this.hasKey(key)) this.#enqueue(key);
    this.unready.advance(step);
  }

  /** Passes the next queued key to `index`, which returns false if it has not updated the key's entry. */
  takeKey(index: (key: string) => boolean): void {
    const key = this.#queue.values().next().value!;
    this.#dequeue(key);
    if (!index(key)) this.#leaveToScan(key);
  }

  /** Reads every key again. */
  rescan(): void {
    for (const slot of this.#slots) this.unready.addIncomplete(slot);
  }

  /** Ends the hiding once no entry is left, because it makes queries slower. Requires that no purge remains. */
  settle(): void {
    if (this.isEmpty || this.#queue.size > 0 || this.#isImporting) return;
    for (const slot of this.#slots) this.unready.take(slot);
    this.#slots.clear();
    this.#publish();
  }

  #leaveToScan(key: string): void {
    this.entries.remove(key); // the scan does not find a deleted key
    this.unready.addIncomplete(slotOfKey(key));
  }

  #enqueue(key: string): void {
    if (!this.#queue.has(key)) this.#queuedBytes += key.length + BYTES_PER_KEY;
    this.#queue.add(key);
  }

  #dequeue(key: string): void {
    this.#queue.delete(key);
    this.#queuedBytes -= key.length + BYTES_PER_KEY;
  }

  #publish(): void {
    this.entries.hide(this.isEmpty ? undefined : this);
  }
}
