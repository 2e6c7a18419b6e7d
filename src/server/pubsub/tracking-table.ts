// Records which clients may have cached which keys. A key stays until it changes or the table is too large.
// IDs of closed clients remain, which is harmless because IDs are not reused.

export class TrackingTable {
  /** Client IDs by key (one character per byte). */
  readonly #ids = new Map<string, number | Set<number>>();
  /** Total number of client IDs. */
  itemCount = 0;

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
    else before.add(id);
    this.itemCount++;
  }

  /** Removes the key and returns its clients. They must read it again to get another invalidation. */
  take(key: string): readonly number[] {
    const found = this.#ids.get(key);
    if (found === undefined) return [];
    this.#ids.delete(key);
    const ids = typeof found === "number" ? [found] : [...found];
    this.itemCount -= ids.length;
    return ids;
  }

  keys(): Iterator<string> {
    return this.#ids.keys();
  }

  get oldest(): string | undefined {
    for (const key of this.#ids.keys()) return key;
    return undefined;
  }

  clear(): void {
    this.#ids.clear();
    this.itemCount = 0;
  }
}
