// The dataset of a simulated node: keys grouped by slot. Instead of a value, each key has a version. Every
// client write gets a version that is unique in the simulation, so diverging copies of a key can be
// distinguished.
export type Version = number;

/** The version of filler keys, which no client wrote. */
const FILLER_VERSION: Version = 0;

export class SimKeys {
  readonly #slots = new Map<number, Map<string, Version>>();

  /** Number of slots that hold keys. */
  get size(): number {
    return this.#slots.size;
  }

  get(slot: number, key: string): Version | undefined {
    return this.#slots.get(slot)?.get(key);
  }

  has(slot: number, key: string): boolean {
    return this.get(slot, key) !== undefined;
  }

  put(slot: number, key: string, version: Version): void {
    let keys = this.#slots.get(slot);
    if (keys === undefined) this.#slots.set(slot, (keys = new Map()));
    keys.set(key, version);
  }

  remove(slot: number, key: string): void {
    const keys = this.#slots.get(slot);
    keys?.delete(key);
    if (keys?.size === 0) this.#slots.delete(slot);
  }

  /** Adds `count` filler keys to a slot. */
  set(slot: number, count: number): this {
    for (let n = 0; n < count; n++) this.put(slot, `filler ${n}`, FILLER_VERSION);
    return this;
  }

  /** Moves a slot's keys from another dataset into this dataset, replacing any keys of that slot. */
  adopt(slot: number, from: SimKeys): void {
    const keys = from.#slots.get(slot);
    from.#slots.delete(slot);
    if (keys === undefined) this.#slots.delete(slot);
    else this.#slots.set(slot, keys);
  }

  /** Slots that hold keys. */
  get slots(): readonly number[] {
    return [...this.#slots.keys()];
  }

  clear(): void {
    this.#slots.clear();
  }

  countIn(slot: number): number {
    return this.#slots.get(slot)?.size ?? 0;
  }

  /** Returns a slot's keys, up to the given limit. */
  in(slot: number, limit = Infinity): string[] {
    return [...(this.#slots.get(slot)?.keys() ?? [])].slice(0, limit);
  }

  *entries(): Generator<{ readonly slot: number; readonly key: string; readonly version: Version }> {
    for (const [slot, keys] of this.#slots) for (const [key, version] of keys) yield { slot, key, version };
  }

  copy(): SimKeys {
    const copy = new SimKeys();
    for (const { slot, key, version } of this.entries()) copy.put(slot, key, version);
    return copy;
  }

  /** Replaces the contents with a copy of another dataset. */
  replaceBy(other: SimKeys): void {
    this.clear();
    for (const { slot, key, version } of other.entries()) this.put(slot, key, version);
  }
}
