// Records which clients may have cached which keys. A key stays until it changes or the table is too large.
// IDs are not reused, so the IDs of closed clients remain until they are the majority for a key.
import type { KeyFilter } from "../../engine/key-filter.ts";

/** A smaller set of IDs is not searched for closed clients. */
const MIN_PRUNED_IDS = 16;

export class TrackingTable {
  /** Client IDs by key (one character per byte). */
  readonly #ids = new Map<string, number | Set<number>>();
  /** Total number of client IDs. */
  itemCount = 0;

  /** @param connectedIds the connected clients that have ever enabled tracking */
  constructor(
    private readonly connectedIds: ReadonlySet<number>,
    private readonly filter?: KeyFilter,
  ) {}

  get keyCount(): number {
    return this.#ids.size;
  }

  has(key: string): boolean {
    return this.#ids.has(key);
  }

  remember(key: string, id: number): void {
    const before = this.#ids.get(key);
    if (before === id) return;
    if (before === undefined) this.#ids.set(key, id);
    else if (typeof before === "number") this.#ids.set(key, new Set([before, id]));
    else if (before.has(id)) return;
    else this.#prune(before.add(id));
    if (before === undefined) this.filter?.add(key);
    this.itemCount++;
  }

  #prune(ids: Set<number>): void {
    if (ids.size < MIN_PRUNED_IDS || ids.size <= 2 * this.connectedIds.size) return;
    for (const id of ids) if (!this.connectedIds.has(id) && ids.delete(id)) this.itemCount--;
  }

  /** Removes the key and returns its clients. They must read it again to get another invalidation. */
  take(key: string): readonly number[] {
    const found = this.#ids.get(key);
    if (found === undefined) return [];
    this.#ids.delete(key);
    this.filter?.delete(key);
    const ids = typeof found === "number" ? [found] : [...found];
    this.itemCount -= ids.length;
    return ids;
  }

  keys(): IterableIterator<string> {
    return this.#ids.keys();
  }

  get oldest(): string | undefined {
    for (const key of this.#ids.keys()) return key;
    return undefined;
  }

  clear(): void {
    this.#ids.clear();
    this.filter?.clear();
    this.itemCount = 0;
  }
}
