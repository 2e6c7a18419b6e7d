// A cache that drops its least recently used half at a limit. A single Map would have to delete and insert an entry at
// each use, which takes time proportional to its size.

export class RecentValues<Value> {
  #newer = new Map<string, Value>();
  #older = new Map<string, Value>();
  #newerSize = 0;

  /** @param maxSize in the unit of `sizeOf` */
  constructor(
    private readonly maxSize: number,
    private readonly sizeOf: (value: Value) => number,
    private readonly onDropped: (values: readonly Value[]) => void,
  ) {}

  get(name: string): Value | undefined {
    const older = this.#older.get(name);
    if (older !== undefined) this.set(name, older);
    return this.#newer.get(name);
  }

  set(name: string, value: Value): void {
    this.#older.delete(name);
    if (this.#newer.has(name)) return void this.#newer.set(name, value);
    if (this.#newerSize >= this.maxSize / 2) {
      if (this.#older.size > 0) this.onDropped([...this.#older.values()]);
      this.#older = this.#newer;
      this.#newer = new Map();
      this.#newerSize = 0;
    }
    this.#newerSize += this.sizeOf(value);
    this.#newer.set(name, value);
  }
}
