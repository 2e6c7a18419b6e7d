// Buffers records that are not in the mutation log yet. The bytes are copied into shared blocks, and adjacent
// records with the same properties form one entry, so a script with millions of writes needs few objects.
import { copyBytes } from "../../base/copies.ts";
import {
  ByteRange,
  type PropagationTarget,
  type LogRecord,
  type MutationLog,
} from "../../log/mutation-log.ts";
import type { LongRequest } from "../../resp/encode.ts";

const BLOCK_BYTES = 16_384;
/** Memory of an entry, without its records. */
const ENTRY_BYTES = 96;
const NO_BLOCK = new Uint8Array(0);

interface Entry {
  readonly database: number;
  readonly slot: number;
  readonly isMessage: boolean;
  /** Readers that `redis.set_repl` excluded when the records were added. */
  readonly excludedReaders: readonly PropagationTarget[];
  /** A block, in which the entry spans `from` to `to`; or a long request, which is not copied. */
  readonly source: Uint8Array | LongRequest;
  readonly from: number;
  to: number;
}

export class PendingRecords {
  /** Number of records. Several that were added at once count as two. */
  count = 0;
  #entries: Entry[] = [];
  #block = NO_BLOCK;
  #usedBytes = 0;
  #memoryBytes = 0;
  readonly #range = new ByteRange();

  constructor(private readonly log: MutationLog) {}

  add(database: number, slot: number, given: LogRecord, isMessage: boolean, isSeveral: boolean): void {
    const record = given instanceof Uint8Array ? this.#range.set(given, 0, given.length) : given;
    const { bySlot, excluded: excludedReaders } = this.log;
    this.count += isSeveral ? 2 : 1;
    if (!(record instanceof ByteRange)) {
      this.#entries.push({ database, slot, isMessage, excludedReaders, source: record, from: 0, to: 0 });
      return;
    }
    const from = this.#copy(record);
    const to = this.#usedBytes;
    const last = this.#entries.at(-1);
    const continuesLast =
      last?.source === this.#block &&
      last.database === database &&
      last.isMessage === isMessage &&
      last.excludedReaders === excludedReaders &&
      (last.slot === slot || !bySlot);
    const addedBytes = to - from + (continuesLast ? 0 : ENTRY_BYTES);
    this.#memoryBytes += addedBytes;
    this.log.pendingBytes += addedBytes;
    if (continuesLast) last.to = to;
    else this.#entries.push({ database, slot, isMessage, excludedReaders, source: this.#block, from, to });
  }

  /** Appends all records to the log, each for the readers that it was meant for. */
  drain(): void {
    if (this.count === 0) return;
    const { log } = this;
    const current = log.excluded;
    for (const { database, slot, isMessage, excludedReaders, source, from, to } of this.#entries) {
      log.exclude(excludedReaders);
      const record = source instanceof Uint8Array ? this.#range.set(source, from, to) : source;
      log.append(database, slot, record, isMessage);
    }
    log.exclude(current);
    this.#entries = [];
    log.pendingBytes -= this.#memoryBytes;
    this.count = this.#usedBytes = this.#memoryBytes = 0;
    this.#range.bytes = NO_BLOCK; // do not retain a large record
    if (this.#block.length > BLOCK_BYTES) this.#block = NO_BLOCK;
  }

  /** @returns the position of the copy in the current block */
  #copy({ bytes, from, to }: ByteRange): number {
    if (this.#usedBytes + to - from > this.#block.length) {
      this.#block = new Uint8Array(Math.max(BLOCK_BYTES, to - from));
      this.#usedBytes = 0;
    }
    const at = this.#usedBytes;
    this.#usedBytes = copyBytes(bytes, from, to, this.#block, at);
    return at;
  }
}
