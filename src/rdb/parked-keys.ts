// Loads an RDB whose data fills the memory reserve, such as a file from a release that kept no reserve.
//
// A large element of a collection needs twice its size while it loads. The node that wrote the file had that room,
// and may then have filled it with other keys. If those keys come first in the file, they are "parked": they
// wait on the JavaScript heap, and are restored last.
import { ALL_DATABASES, LOOKUP_NO_TOUCH, PAGE_BYTES, TYPE_STRING } from "../../assembly/abi.ts";
import { RDB_TYPE_STRING } from "../../assembly/rdb/format.ts";
import { joinBytes } from "../base/copies.ts";
import type { IncomingValue } from "../engine/incoming.ts";
import type { Keys } from "../engine/keys.ts";
import type { Memory } from "../engine/memory.ts";
import type { Rdb } from "../engine/rdb.ts";
import { OUT_OF_MEMORY } from "../resp/errors.ts";
import type { RdbKey } from "./sink.ts";

const SCAN_COUNT = 64;
const PIECE_BYTES = 16_384;
/** Parking stops at this multiple of an element's size: the file then does not fit in any order. */
const MAX_PARKED_FACTOR = 4;

interface ParkedKey {
  readonly database: number;
  readonly key: Uint8Array;
  /** A DUMP payload, or the value itself if `isLongString`. */
  readonly bytes: Uint8Array;
  readonly isLongString: boolean;
  readonly expireAtMs: number;
  readonly clock: number;
  /** Upper bound on the input buffer for restoring the key; 0 if the buffer is small. */
  readonly bufferBytes: number;
}

const idOf = (database: number, key: Uint8Array): string => `${database}:${key.join()}`;

export class ParkedKeys {
  readonly #parked: ParkedKey[] = [];
  #parkedBytes = 0;
  /** The size of the largest element, for each collection that has a large one. */
  readonly #largestElements = new Map<string, number>();
  /** The collection that is loading. */
  #collection: RdbKey | undefined;

  constructor(private readonly parts: { readonly memory: Memory; readonly keys: Keys; readonly rdb: Rdb }) {}

  /** The key's bytes must stay valid until `endCollection`. */
  beginCollection(keyInfo: RdbKey): void {
    this.#collection = keyInfo;
  }

  endCollection(): void {
    this.#collection = undefined;
  }

  noteLargeElement(bytes: number): void {
    if (this.#collection === undefined) return;
    const id = idOf(this.#collection.database, this.#collection.key);
    this.#largestElements.set(id, Math.max(bytes, this.#largestElements.get(id) ?? 0));
  }

  /**
   * Parks keys that are smaller than an element, until they have its size. If there is none, parks one larger
   * key of any size. Returns false if it has parked nothing.
   */
  park(elementBytes: number): boolean {
    const before = this.#parkedBytes;
    const targetBytes = Math.min(before + elementBytes, elementBytes * MAX_PARKED_FACTOR);
    this.#parkUntil(targetBytes, elementBytes, false);
    if (this.#parkedBytes === before) this.#parkUntil(targetBytes, elementBytes, true);
    return this.#parkedBytes > before;
  }

  /** Restores the keys with the largest buffers first, while there is still room. Throws OUT_OF_MEMORY. */
  restore(): void {
    const { keys } = this.parts;
    for (const parked of this.#parked.splice(0).toSorted((a, b) => b.bufferBytes - a.bufferBytes)) {
      const value = this.#load(parked);
      this.#silently(() => keys.clocks.withAccessClock(parked.clock, () => value.store(parked.database)));
    }
  }

  #load({ key, bytes, isLongString, expireAtMs, bufferBytes }: ParkedKey): IncomingValue {
    const { memory, rdb } = this.parts;
    const { ceiling } = memory;
    if (isLongString) ceiling.compact(key.length + bytes.length + 2 * PAGE_BYTES, true);
    else ceiling.compactForInput(bufferBytes, true);
    const value = rdb.incoming(key, isLongString ? RDB_TYPE_STRING : bytes[0]!, expireAtMs, true, () => {
      throw new Error("the payload of a parked key is invalid");
    });
    if (isLongString) value.feedBytes(bytes, bytes.length);
    for (let at = 1; value.needed > 0;) {
      if (at + value.needed > bytes.length) value.refuseAsDamaged();
      ceiling.shrinkEncodings();
      ceiling.keepWorkingRoom();
      at += value.feed(bytes.subarray(at, at + Math.max(PIECE_BYTES, value.needed)));
    }
    return value;
  }

  /** @param takesLarge false to park only keys that are smaller than `elementBytes` */
  #parkUntil(targetBytes: number, elementBytes: number, takesLarge: boolean): void {
    const { keys, memory } = this.parts;
    const consider = (database: number, key: Uint8Array): void => {
      const sizeBytes = keys.inspection.memoryUsage(key, 0);
      if (sizeBytes === undefined) return;
      if (sizeBytes - key.length < elementBytes) return this.#parkKey(database, key, sizeBytes, sizeBytes);
      // Parking a key whose elements are as large would only postpone the need.
      const bufferBytes = this.#largestElements.get(idOf(database, key)) ?? 0;
      if (takesLarge && bufferBytes <= elementBytes / 2) this.#parkKey(database, key, sizeBytes, bufferBytes);
    };
    this.#silently(() => {
      for (let database = 0; database < ALL_DATABASES; database++) {
        memory.database = database;
        for (let cursor = 0n; this.#parkedBytes < targetBytes;) {
          const names: Uint8Array[] = [];
          cursor = keys.databases.scan(cursor, SCAN_COUNT, (key) => names.push(memory.copy(key)));
          for (const key of names) if (this.#parkedBytes < targetBytes) consider(database, key);
          if (cursor === 0n) break;
        }
      }
    });
  }

  #parkKey(database: number, key: Uint8Array, sizeBytes: number, bufferBytes: number): void {
    const { keys, memory } = this.parts;
    const isLongString = bufferBytes === 0 && keys.type(key) === TYPE_STRING;
    try {
      const bytes = isLongString ? memory.copy(keys.string(key, LOOKUP_NO_TOUCH)!) : this.#dump(key);
      const [expireAtMs, clock] = [keys.expireAtMs(key)!, keys.clocks.accessClock(key, LOOKUP_NO_TOUCH)!];
      keys.delete(key);
      this.#parked.push({ database, key, bytes, isLongString, expireAtMs, clock, bufferBytes });
      this.#parkedBytes += sizeBytes;
    } catch (error) {
      if (error !== OUT_OF_MEMORY) throw error; // the payload of another key may fit
    }
    memory.wasm.trimBuffers();
  }

  /** Works in steps, because the engine may have no room for a whole payload. */
  #dump(key: Uint8Array): Uint8Array {
    const { keys, rdb } = this.parts;
    const dump = rdb.beginDump(keys.copyIn(key))!;
    const pieces: Uint8Array[] = [];
    try {
      while (dump.state === "open") pieces.push(dump.step(PIECE_BYTES));
    } finally {
      dump.close();
    }
    return joinBytes(pieces);
  }

  #silently(change: () => void): void {
    const { keys, memory } = this.parts;
    keys.asStored(() => memory.withoutEvents(change));
  }
}
