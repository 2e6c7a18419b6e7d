// Tracks the keys of one MIGRATE command. The engine (the WebAssembly module) keeps their state in a block of
// linear memory (see assembly/keyspace/movinglist.ts). The caller must call `close` to free the block.
import {
  MIGRATE_DELETED,
  MIGRATE_KEPT,
  MIGRATE_SENT,
  MIGRATE_STORED,
  MOVING_ALL,
  MOVING_LONG,
  STATE_RESULT_NUMBER,
} from "../../assembly/abi.ts";
import { RDB_VERSION_NEWEST } from "../../assembly/rdb/format.ts";
import type { Slice } from "../resp/reply.ts";
import type { Memory } from "./memory.ts";
import { recordBytes } from "./record.ts";
import { orThrow } from "./refused.ts";

/**
 * Result of `pack`:
 * - "all": all keys have been serialized.
 * - "more": more keys remain.
 * - "long": the next key has a large value, which the caller must serialize separately and incrementally.
 */
export type Packed = "all" | "more" | "long";

export class MovingKeys {
  /** Number of keys sent so far. */
  sentCount = 0;

  private constructor(
    private readonly memory: Memory,
    private readonly block: number,
  ) {}

  /**
   * Collects the request's arguments `from` to `to` that exist as keys in the selected database. Each lookup
   * counts as a read. Returns undefined if none exists. Throws OUT_OF_MEMORY.
   */
  static fromArguments(memory: Memory, from: number, to: number): MovingKeys | undefined {
    const count = orThrow(memory.wasm.collectMoving(from, to));
    return count === 0 ? undefined : new MovingKeys(memory, memory.result().ptr);
  }

  /** Returns true if the key, a slice of linear memory, is one of the migrating keys. */
  has({ ptr, length }: Slice): boolean {
    return this.memory.wasm.isMoving(this.block, ptr, length) !== 0;
  }

  /** Restarts at the first key, to send the keys again over a new connection. */
  rewind(): void {
    this.sentCount = 0;
    this.memory.wasm.rewindMoving(this.block);
  }

  /**
   * Serializes the RESTORE commands for the next batch of keys into `packed`. Throws OUT_OF_MEMORY.
   * @param isAsking true to use RESTORE-ASKING instead of RESTORE
   */
  pack(isAsking: boolean, replaces: boolean, version: number = RDB_VERSION_NEWEST): Packed {
    const outcome = orThrow(this.memory.wasm.packMoving(this.block, isAsking, replaces, version));
    this.sentCount += this.memory.getF64(STATE_RESULT_NUMBER);
    if (outcome === MOVING_ALL) return "all";
    return outcome === MOVING_LONG ? "long" : "more";
  }

  /** Output of the last `pack` or `packWithoutPayload` call, valid until the next engine call. */
  get packed(): Uint8Array {
    return recordBytes(this.memory);
  }

  /** The key with the large value, after `pack` has returned "long". */
  get next(): Slice {
    this.memory.wasm.nextMoving(this.block);
    return this.memory.result();
  }

  /**
   * Serializes the RESTORE command for the `next` key into `packed`, without its payload, and counts the key
   * as sent. Throws OUT_OF_MEMORY.
   * @returns the offset in `packed` at which the payload belongs, or undefined if the key no longer exists
   */
  packWithoutPayload(payloadBytes: number, isAsking: boolean, replaces: boolean): number | undefined {
    const { memory } = this;
    if (orThrow(memory.wasm.frameMoving(this.block, payloadBytes, isAsking, replaces)) === 0)
      return undefined;
    this.sentCount++;
    return memory.getF64(STATE_RESULT_NUMBER);
  }

  /** Advances past the `next` key. */
  skipNext(): void {
    this.memory.wasm.skipMoving(this.block);
  }

  /**
   * Excludes from deletion the sent keys that the target did not acknowledge.
   * @param acknowledged one entry per sent key, in order; a missing entry counts as false
   */
  keepUnacknowledged(acknowledged: readonly boolean[]): void {
    let sent = 0;
    this.#each(MIGRATE_SENT, (key) => {
      if (acknowledged[sent++] !== true) this.memory.wasm.markMoving(key, MIGRATE_KEPT);
    });
  }

  /** Ends a round: after `rewind`, only the keys that the target did not acknowledge are sent again. */
  settle(acknowledged: readonly boolean[]): void {
    this.keepUnacknowledged(acknowledged);
    this.#each(MIGRATE_SENT, (key) => this.memory.wasm.markMoving(key, MIGRATE_STORED));
  }

  /**
   * Deletes the acknowledged keys from the selected database and returns their number.
   * @param answers number of sent keys that the target replied to; later keys are not deleted
   */
  drop(answers: number): number {
    return this.memory.wasm.dropMoved(this.block, answers);
  }

  /** Returns copies of the keys that were deleted. */
  deletedKeys(): readonly Uint8Array[] {
    return this.#copies(MIGRATE_DELETED);
  }

  /** Returns copies of the keys that were sent but not deleted. */
  sent(): readonly Uint8Array[] {
    return [...this.#copies(MIGRATE_STORED), ...this.#copies(MIGRATE_SENT)];
  }

  close(): void {
    this.memory.wasm.closeMoving(this.block);
  }

  #copies(fate: number): readonly Uint8Array[] {
    const keys: Uint8Array[] = [];
    this.#each(fate, () => keys.push(this.memory.copy(this.memory.result())));
    return keys;
  }

  /** Visits the keys in the given state. During `visit`, `memory.result()` is the key's name. */
  #each(fate: number, visit: (key: number) => void): void {
    const { wasm } = this.memory;
    for (let key = 0; (key = wasm.walkMoving(this.block, key, fate) >>> 0) !== 0;) visit(key);
  }
}
