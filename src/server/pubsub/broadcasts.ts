// Collects changed keys by prefix for CLIENT TRACKING BCAST. The invalidations are sent together after the
// current batch of requests.

export interface KeyChanges {
  /** The ID of the client that last changed the key; 0 for none. */
  readonly changedBy: number;
  /** The databases in which a key of this name has changed. */
  readonly databases: readonly number[];
}

interface Prefix {
  readonly clients: Set<number>;
  readonly changed: Map<string, KeyChanges>;
}

export class Broadcasts {
  readonly #prefixes = new Map<string, Prefix>();
  #hasChanges = false;

  get prefixCount(): number {
    return this.#prefixes.size;
  }

  get prefixes(): string[] {
    return [...this.#prefixes.keys()];
  }

  add(prefix: string, id: number): void {
    const entry = this.#prefixes.getOrInsertComputed(prefix, () => ({
      clients: new Set(),
      changed: new Map(),
    }));
    entry.clients.add(id);
  }

  remove(prefix: string, id: number): void {
    const entry = this.#prefixes.get(prefix);
    if (entry?.clients.delete(id) === true && entry.clients.size === 0) this.#prefixes.delete(prefix);
  }

  matches(key: string): boolean {
    for (const prefix of this.#prefixes.keys()) if (key.startsWith(prefix)) return true;
    return false;
  }

  changed(database: number, key: string, changedBy: number): void {
    for (const [prefix, entry] of this.#prefixes) {
      if (!key.startsWith(prefix)) continue;
      const before = entry.changed.get(key)?.databases ?? [];
      entry.changed.set(key, {
        changedBy,
        databases: before.includes(database) ? before : [...before, database],
      });
      this.#hasChanges = true;
    }
  }

  /** Visits and clears the changes, prefix by prefix. Keys are sorted by their bytes. */
  take(visit: (id: number, keys: readonly string[], changes: ReadonlyMap<string, KeyChanges>) => void): void {
    if (!this.#hasChanges) return;
    this.#hasChanges = false;
    const prefixes = [...this.#prefixes].toSorted(([a], [b]) => (a < b ? -1 : 1));
    for (const [, { clients, changed }] of prefixes) {
      if (changed.size === 0) continue;
      const changes = new Map(changed);
      changed.clear();
      const keys = [...changes.keys()].toSorted();
      for (const id of clients) visit(id, keys, changes);
    }
  }
}
