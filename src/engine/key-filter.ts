// A counting Bloom filter of the keys that clients watch, cache or block on. The engine tests its bits
// (assembly/keyspace/keyfilter.ts), so that a write to another key raises no event. A false positive only causes a
// needless event. The filter ignores databases.
import { FILTERED_NAME_BYTES, KEY_BITMAP_BITS, KEY_HASH_FACTOR } from "../../assembly/abi.ts";
import type { Memory } from "./memory.ts";

/** Must equal `bitOfKey` in the engine. */
function bitOfKey(key: string): number {
  let hash = 0;
  for (let i = Math.max(0, key.length - FILTERED_NAME_BYTES); i < key.length; i++)
    hash = Math.imul(hash ^ key.charCodeAt(i), KEY_HASH_FACTOR);
  return hash >>> 16;
}

/** Keys have one character per byte. */
export class KeyFilter {
  readonly #bitmap: number;
  /** The number of keys for each bit. Allocated for the first key. */
  #counts: Uint32Array | undefined;
  #size = 0;

  /** @param eventClass CLASS_READY, CLASS_WATCHED or CLASS_TRACKED. It is enabled while the filter has keys. */
  constructor(
    private readonly memory: Memory,
    private readonly eventClass: number,
  ) {
    this.#bitmap = memory.wasm.keyBitmapOf(eventClass);
  }

  add(key: string): void {
    const bit = bitOfKey(key);
    (this.#counts ??= new Uint32Array(KEY_BITMAP_BITS))[bit]!++;
    this.memory.bytes[this.#bitmap + (bit >> 3)]! |= 1 << (bit & 7);
    if (this.#size++ === 0) this.memory.enableEvents(this.eventClass, true);
  }

  /** Undoes one `add` of the key. */
  delete(key: string): void {
    const bit = bitOfKey(key);
    if (--this.#counts![bit]! === 0) this.memory.bytes[this.#bitmap + (bit >> 3)]! &= ~(1 << (bit & 7));
    if (--this.#size === 0) this.memory.enableEvents(this.eventClass, false);
  }

  clear(): void {
    if (this.#size === 0) return;
    this.#size = 0;
    this.#counts!.fill(0);
    this.memory.bytes.fill(0, this.#bitmap, this.#bitmap + KEY_BITMAP_BITS / 8);
    this.memory.enableEvents(this.eventClass, false);
  }
}

/** A map by database and key, whose keys are in a `KeyFilter`. */
export class FilteredKeyMap<T> {
  readonly #byDatabase: (Map<string, T> | undefined)[] = [];
  size = 0;

  constructor(private readonly filter: KeyFilter) {}

  get(database: number, key: string): T | undefined {
    return this.#byDatabase[database]?.get(key);
  }

  /** The key must not be in the map. Returns the value. */
  add(database: number, key: string, value: T): T {
    (this.#byDatabase[database] ??= new Map()).set(key, value);
    this.filter.add(key);
    this.size++;
    return value;
  }

  delete(database: number, key: string): void {
    if (this.#byDatabase[database]?.delete(key) !== true) return;
    this.filter.delete(key);
    this.size--;
  }

  *values(): Iterable<T> {
    for (const map of this.#byDatabase) if (map !== undefined) yield* map.values();
  }
}
