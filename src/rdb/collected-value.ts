// Chooses between the two forms in which a value travels to another server: one DUMP payload if the value is
// small, or commands that each add a few elements if it is large.
import {
  RDB_TYPE_HASH,
  RDB_TYPE_LIST_QUICKLIST_2,
  RDB_TYPE_SET,
  RDB_TYPE_STREAM,
  RDB_TYPE_STREAM_2,
  RDB_TYPE_STREAM_3,
  RDB_TYPE_STREAM_4,
  RDB_TYPE_STREAM_5,
  RDB_TYPE_ZSET_2,
  RDB_TYPE_HASH_LISTPACK_EX,
  RDB_TYPE_HASH_LISTPACK_EX_PRE_GA,
  RDB_TYPE_HASH_METADATA,
  RDB_TYPE_HASH_METADATA_PRE_GA,
  RDB_TYPE_HASH_VALKEY,
} from "../../assembly/rdb/format.ts";
import type { RdbValue } from "./sink.ts";

/**
 * Size limit in bytes. Up to this size, a command is joined into one contiguous buffer and a collection
 * becomes a single command.
 */
export const SMALL_VALUE_BYTES = 65_536;

/** The RDB types in which snapshots store large collections. */
export const SPLITTABLE_TYPES: ReadonlySet<number> = new Set([
  RDB_TYPE_HASH,
  RDB_TYPE_LIST_QUICKLIST_2,
  RDB_TYPE_SET,
  RDB_TYPE_ZSET_2,
]);

export const STREAM_TYPES: ReadonlySet<number> = new Set([
  RDB_TYPE_STREAM,
  RDB_TYPE_STREAM_2,
  RDB_TYPE_STREAM_3,
  RDB_TYPE_STREAM_4,
  RDB_TYPE_STREAM_5,
]);

/** Hashes with expiring fields are always split, because Redis and Valkey have no RDB type for them in common. */
export const FIELD_EXPIRY_TYPES: ReadonlySet<number> = new Set([
  RDB_TYPE_HASH_LISTPACK_EX,
  RDB_TYPE_HASH_LISTPACK_EX_PRE_GA,
  RDB_TYPE_HASH_METADATA,
  RDB_TYPE_HASH_METADATA_PRE_GA,
  RDB_TYPE_HASH_VALKEY,
]);

/**
 * Wraps an RdbValue (the consumer of one value's bytes) and collects a copy of the bytes. When the value is
 * complete, the copy is passed to `onComplete`. If the value grows too large first, a replacement consumer
 * takes over and receives the copy instead.
 */
export class CollectedValue implements RdbValue {
  #pieces: Uint8Array[] = [];
  #length = 0;
  #isLarge = false;

  /**
   * @param createLarge creates the replacement consumer for a value that turns out to be large; undefined if
   * the value cannot be split
   * @param limitBytes a value is large above this size
   */
  constructor(
    private value: RdbValue,
    private readonly onComplete: (pieces: readonly Uint8Array[]) => void,
    private readonly isWanted: () => boolean,
    private readonly createLarge?: () => RdbValue,
    private readonly limitBytes = SMALL_VALUE_BYTES,
  ) {}

  get needed(): number {
    return this.value.needed;
  }

  feed(bytes: Uint8Array): number {
    const taken = this.value.feed(bytes);
    if (this.#isLarge) return taken;
    // Avoid copying a possibly huge element if the result is not used.
    if (this.needed === 0 && !this.isWanted()) return taken;
    if (taken > 0) this.#pieces.push(bytes.slice(0, taken));
    this.#length += taken;
    if (this.needed === 0) this.onComplete(this.#pieces);
    else if (this.createLarge !== undefined && this.#length > this.limitBytes)
      this.#switchToLarge(this.createLarge());
    return taken;
  }

  /**
   * Switches to the replacement. The collected bytes end at an element boundary, so the replacement consumes
   * all of them.
   */
  #switchToLarge(replacement: RdbValue): void {
    this.value.abandon();
    this.value = replacement;
    this.#isLarge = true;
    for (const piece of this.#pieces.splice(0)) replacement.feed(piece);
  }

  abandon(): void {
    this.value.abandon();
  }
}
