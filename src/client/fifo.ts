/** A ring-buffer queue with constant-time `push` and `shift`. Each item may have a size. */
export class Fifo<T extends object> {
  count = 0;
  #items: (T | undefined)[] = Array.from({ length: 16 });
  #sizes = new Uint32Array(16);
  #first = 0;

  get first(): T | undefined {
    return this.#items[this.#first];
  }

  /** The total size of the items. Computed on demand, because it is rarely needed. */
  get size(): number {
    let sum = 0;
    for (let n = 0; n < this.count; n++) sum += this.#sizes[(this.#first + n) & (this.#sizes.length - 1)]!;
    return sum;
  }

  push(item: T, size = 0): void {
    if (this.count === this.#items.length) this.#grow();
    const at = (this.#first + this.count++) & (this.#items.length - 1);
    this.#items[at] = item;
    this.#sizes[at] = size;
  }

  /** Removes and returns all items. */
  takeAll(): T[] {
    return Array.from({ length: this.count }, () => this.shift()!);
  }

  #grow(): void {
    const first = this.#first;
    this.#items = [...this.#items.slice(first), ...this.#items.slice(0, first)];
    const sizes = new Uint32Array(this.#sizes.length * 2);
    sizes.set(this.#sizes.subarray(first));
    sizes.set(this.#sizes.subarray(0, first), this.#sizes.length - first);
    this.#sizes = sizes;
    this.#first = 0;
    this.#items.length *= 2;
  }

  shift(): T | undefined {
    const item = this.#items[this.#first];
    if (item === undefined) return undefined;
    this.#items[this.#first] = undefined;
    this.#first = (this.#first + 1) & (this.#items.length - 1);
    this.count--;
    return item;
  }
}
