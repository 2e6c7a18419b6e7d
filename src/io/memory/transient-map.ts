// A map for objects that come and go, such as connections. When a Map or Set of JavaScriptCore or V8 rehashes,
// the old table keeps its entries and refers to the new one, for the sake of iterators. A minor collection treats
// an old table as live, so it promotes nearly every object that has passed through the collection since. Here
// the tables refer only to boxes, and `delete` empties the box.

interface Box<Value> {
  value: Value | undefined;
}

/** A WeakMap for keys that are objects, and otherwise a Map. */
interface Index<Key, Value> {
  get(key: Key): Box<Value> | undefined;
  set(key: Key, box: Box<Value>): unknown;
  delete(key: Key): unknown;
}

export class TransientMap<Key, Value extends object> {
  readonly #boxes = new Set<Box<Value>>();

  private constructor(private readonly index: Index<Key, Value>) {}

  static byNumber<Value extends object>(): TransientMap<number, Value> {
    return new TransientMap<number, Value>(new Map());
  }

  static byObject<Key extends object, Value extends object>(): TransientMap<Key, Value> {
    return new TransientMap<Key, Value>(new WeakMap());
  }

  get size(): number {
    return this.#boxes.size;
  }

  get(key: Key): Value | undefined {
    return this.index.get(key)?.value;
  }

  set(key: Key, value: Value): void {
    const box = this.index.get(key) ?? { value };
    box.value = value;
    this.index.set(key, box);
    this.#boxes.add(box);
  }

  delete(key: Key): void {
    const box = this.index.get(key);
    if (box === undefined) return;
    box.value = undefined;
    this.index.delete(key);
    this.#boxes.delete(box);
  }

  /** Like a Map's iterator, this has the order of insertion and reflects changes during the iteration. */
  *values(): Generator<Value, void> {
    for (const { value } of this.#boxes) yield value!;
  }
}
