// Builds the DEL records for all keys that a slot has in one database, in steps.
import type { Keys } from "../../../engine/keys.ts";
import type { Memory } from "../../../engine/memory.ts";
import type { LogRecord } from "../../../log/mutation-log.ts";
import { bulkBytes, head, headerLength, writeAscii, writeBulk } from "../../../resp/encode.ts";

const ARRAY = 42;
const DEL = "DEL";
const NOTHING = new Uint8Array(0);

export class DeletionRecords {
  /** One DEL each. */
  readonly #blocks: Uint8Array[] = [];
  /** Undefined once the scan has ended. */
  #cursor: number | undefined = 0;
  /** Keys added since the last step. The next step scans two more for each, so that writers cannot outpace it. */
  #newCount = 0;

  constructor(
    private readonly parts: { readonly keys: Keys; readonly memory: Memory },
    readonly database: number,
    readonly slot: number,
  ) {}

  /** Adds the next keys of the scan. Returns true if more remain. Throws OUT_OF_MEMORY. */
  step(): boolean {
    if (this.#cursor === undefined) return false;
    const { memory } = this.parts;
    memory.database = this.database;
    const { slots } = this.parts.keys;
    const { keys, cursor } = slots.scan(this.slot, this.#cursor, slots.stepKeys + 2 * this.#newCount);
    this.#newCount = 0;
    this.#cursor = cursor === 0 ? undefined : cursor;
    const sizeBytes = keys.reduce((sum, key) => sum + bulkBytes(key.length), 0);
    this.#add(keys.length, sizeBytes, (block, from) => {
      const { bytes } = memory;
      let at = from;
      for (const { ptr, length } of keys) at = writeBulk(block, at, bytes, ptr, length);
    });
    return cursor !== 0;
  }

  /** Adds the keys that the engine has collected (`Slots.collectNewKeys`). Returns false if one may be missing. */
  addNewKeys(): boolean {
    const taken = this.parts.keys.slots.takeNewKeys();
    if (taken === undefined) return false;
    this.#newCount = taken.count;
    const { ptr, length } = taken.bulks;
    this.#add(taken.count, length, (block, at) =>
      block.set(this.parts.memory.bytes.subarray(ptr, ptr + length), at),
    );
    return true;
  }

  /** Completes the scan and returns the records. The log adopts all blocks but the first without a copy. */
  finish(): readonly LogRecord[] {
    while (this.step());
    const blocks = this.#blocks.slice(1);
    return blocks.length === 0 ? this.#blocks : [this.#blocks[0]!, { head: NOTHING, blocks, tail: NOTHING }];
  }

  /** @param writeKeys writes `sizeBytes` of bulk strings */
  #add(count: number, sizeBytes: number, writeKeys: (block: Uint8Array, at: number) => void): void {
    if (count === 0) return;
    const block = new Uint8Array(headerLength(count + 1) + bulkBytes(DEL.length) + sizeBytes);
    writeKeys(block, writeAscii(block, head(block, 0, ARRAY, count + 1), DEL));
    this.#blocks.push(block);
  }
}
