// Loads an RDB whose data fills the memory reserve, such as a file from a release that kept no reserve.
//
// A large element of a collection needs twice its size while it loads. The node that wrote the file had that room,
// and may then have filled it with smaller keys. If those keys come first in the file, they are "parked": they
// wait on the JavaScript heap as DUMP payloads, and are restored last.
import { ALL_DATABASES, LOOKUP_NO_TOUCH } from "../../assembly/abi.ts";
import { RDB_VERSION_NEWEST } from "../../assembly/rdb/format.ts";
import type { Keys } from "../engine/keys.ts";
import type { Memory } from "../engine/memory.ts";
import type { Rdb } from "../engine/rdb.ts";
import { OUT_OF_MEMORY } from "../resp/errors.ts";

const SCAN_COUNT = 64;
/** With more than this multiple of an element's size parked, the file does not fit in any order. */
const MAX_PARKED_FACTOR = 4;

interface ParkedKey {
  readonly database: number;
  readonly key: Uint8Array;
  readonly payload: Uint8Array;
  readonly expireAtMs: number;
  readonly clock: number;
  readonly sizeBytes: number;
}

export class ParkedKeys {
  readonly #parked: ParkedKey[] = [];
  #parkedBytes = 0;

  constructor(private readonly parts: { readonly memory: Memory; readonly keys: Keys; readonly rdb: Rdb }) {}

  /** Parks smaller keys with a total of about `elementBytes`. Returns false if it has parked none. */
  park(elementBytes: number): boolean {
    const { keys, memory } = this.parts;
    const before = this.#parkedBytes;
    const targetBytes = Math.min(before + elementBytes, elementBytes * MAX_PARKED_FACTOR);
    this.#silently(() => {
      for (let database = 0; database < ALL_DATABASES; database++) {
        memory.database = database;
        for (let cursor = 0n; this.#parkedBytes < targetBytes;) {
          const names: Uint8Array[] = [];
          cursor = keys.scan(cursor, SCAN_COUNT, (key) => names.push(memory.copy(key)));
          for (const key of names)
            if (this.#parkedBytes < targetBytes) this.#parkKey(database, key, elementBytes);
          if (cursor === 0n) break;
        }
      }
    });
    return this.#parkedBytes > before;
  }

  /** Restores the largest keys first, while there is still room for their buffers. Throws OUT_OF_MEMORY. */
  restore(): void {
    const { keys, memory, rdb } = this.parts;
    const parked = this.#parked.splice(0).toSorted((a, b) => b.sizeBytes - a.sizeBytes);
    for (const { database, key, payload, expireAtMs, clock, sizeBytes } of parked) {
      memory.ceiling.compactForInput(sizeBytes, true);
      const value = rdb.incoming(key, payload[0]!, expireAtMs, true, () => {
        throw new Error("the payload of a parked key is invalid");
      });
      value.feed(payload.subarray(1));
      this.#silently(() => keys.withAccessClock(clock, () => value.store(database)));
    }
  }

  #parkKey(database: number, key: Uint8Array, maxBytes: number): void {
    const { keys, memory, rdb } = this.parts;
    const sizeBytes = keys.memoryUsage(key, 0);
    if (sizeBytes === undefined || sizeBytes >= maxBytes) return;
    try {
      const payload = rdb.dumpFor(RDB_VERSION_NEWEST, database, key)!;
      const [expireAtMs, clock] = [keys.expireAtMs(key)!, keys.accessClock(key, LOOKUP_NO_TOUCH)!];
      keys.delete(key);
      this.#parked.push({ database, key, payload, expireAtMs, clock, sizeBytes });
      this.#parkedBytes += sizeBytes;
    } catch (error) {
      if (error !== OUT_OF_MEMORY) throw error; // the payload of another key may fit
    }
    memory.wasm.trimBuffers();
  }

  #silently(change: () => void): void {
    const { keys, memory } = this.parts;
    keys.asStored(() => memory.withoutEvents(change));
  }
}
