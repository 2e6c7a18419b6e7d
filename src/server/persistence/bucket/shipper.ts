// Appends the AOF's stream to the log in the bucket, one entry at a time. After a gap in the stream, the log continues
// with a snapshot. Offsets are those of the stream, unless their name says `log`.
import type { Bucket } from "../../../bucket/bucket.ts";
import { appendEntry } from "../../../bucket/history.ts";
import { encodeEntry, RESET } from "../../../bucket/layout.ts";
import { monotonicMs } from "../../../io/clock.ts";
import type { AofStream } from "../../../log/aof-stream.ts";
import type { LogReader } from "../../../log/shared-bytes.ts";
import type { Changes } from "../../writes/changes.ts";
import type { BaseFile } from "./base-file.ts";
import type { Task } from "./task.ts";

/** Stores charge for each request, so writes are collected for this long unless a client waits for them. */
const SHIP_EVERY_MS = 1000;
/** This many bytes are shipped without delay. */
export const FULL_ENTRY_BYTES = 4 << 20;

interface ShipperParts {
  readonly bucket: Bucket;
  readonly writer: string;
  readonly stream: AofStream;
  readonly changes: Changes;
  readonly task: Task;
  /** Called after each entry. */
  onShipped(kind: "writes" | "reset"): void;
  /** Another writer has appended an entry. */
  onFenced(): void;
}

/** An entry may exist although its request has failed, so the same bytes are sent until the outcome is known. */
interface PendingEntry {
  readonly bytes: Uint8Array;
  readonly payloadBytes: number;
  /** The offset that the bucket has reached with this entry. */
  readonly to: number;
  readonly sinceMs: number;
  /** The snapshot of a RESET entry. */
  readonly base?: BaseFile;
  isBaseUploaded?: boolean;
}

export class Shipper {
  /** The offset of the next entry. */
  logEnd: number;
  #shippedTo = 0;
  /** The offset in the log of the stream's byte 0. Undefined until the snapshot after a gap is in the bucket. */
  #logOrigin: number | undefined;
  #reader: LogReader | undefined;
  /** The snapshot with which the log continues after the latest gap. */
  #resetBase: BaseFile | undefined;
  #pending: PendingEntry | undefined;
  /** Each increment begins a new entry, so that a restore can start at its snapshot. */
  #cuts: number[] = [];
  #requestedTo = 0;
  #sealedAtMs = -Infinity;
  /** Since when the stream has data that is in no entry. */
  #unsealedSinceMs: number | undefined;

  constructor(
    private readonly parts: ShipperParts,
    logEnd: number,
  ) {
    this.logEnd = logEnd;
  }

  /** True if the log can continue only with a snapshot that has not been taken. */
  get lacksBase(): boolean {
    return this.#logOrigin === undefined && this.#resetBase === undefined;
  }

  /** The bucket has the data up to this offset. */
  get shippedTo(): number {
    return this.#logOrigin === undefined ? -Infinity : this.#shippedTo;
  }

  get unsealedBytes(): number {
    return this.#reader === undefined ? 0 : this.parts.stream.end - this.#reader.position;
  }

  get unshippedBytes(): number {
    return this.unsealedBytes + (this.#pending?.payloadBytes ?? 0);
  }

  /** The age of the oldest write that the bucket lacks. */
  get lagMs(): number {
    const sinceMs = this.#pending?.sinceMs ?? this.#unsealedSinceMs;
    return sinceMs === undefined ? 0 : monotonicMs() - sinceMs;
  }

  /** The log cannot pass this offset before the snapshot after a gap is in the bucket. A second gap adds a second RESET. */
  get maxLogEnd(): number {
    return this.logEnd + (this.#pending?.payloadBytes ?? 0) + RESET.length;
  }

  logOffsetOf(offset: number): number | undefined {
    return this.#logOrigin === undefined ? undefined : this.#logOrigin + offset;
  }

  /** Declares that the log continues with these bytes of the AOF, and then with the stream. */
  resume(tail: Uint8Array): void {
    const { end } = this.parts.stream;
    this.#shippedTo = end - tail.length;
    this.#logOrigin = this.logEnd - this.#shippedTo;
    if (tail.length > 0) this.#pending = this.#entryOf([tail], end);
  }

  onIncrement(): void {
    const { stream } = this.parts;
    this.#reader ??= stream.open("bucket");
    this.#cuts.push(stream.end);
  }

  /** The stream has closed the reader. */
  onGap(): void {
    if (this.#resetBase !== this.#pending?.base) this.#resetBase?.close();
    this.#reader = this.#logOrigin = this.#resetBase = undefined;
    this.#cuts = [];
    this.#unsealedSinceMs ??= monotonicMs();
  }

  /** Requires `lacksBase`. */
  resetTo(base: BaseFile): void {
    this.#resetBase = base;
    this.parts.stream.advance(this.#reader!, base.streamOffset - this.#reader!.position);
  }

  /** Ships the stream up to this offset without delay. */
  request(offset: number): void {
    this.#requestedTo = Math.max(this.#requestedTo, offset);
  }

  /** Sends the next entry if it is due. */
  run(): void {
    const { changes, task } = this.parts;
    changes.flush();
    if (this.unsealedBytes > 0 || this.lacksBase) this.#unsealedSinceMs ??= monotonicMs();
    if (!task.canStart) return;
    const entry = (this.#pending ??= this.#resetBase ? this.#sealReset(this.#resetBase) : this.#sealWrites());
    if (entry !== undefined)
      task.start(this.#send(entry), (isOwn) => (isOwn ? this.#onAppended(entry) : this.parts.onFenced()));
  }

  #sealReset(base: BaseFile): PendingEntry {
    return { ...this.#entryOf([RESET], base.streamOffset), base };
  }

  #sealWrites(): PendingEntry | undefined {
    const { stream } = this.parts;
    const reader = this.#reader;
    if (reader === undefined || this.#logOrigin === undefined) return undefined;
    const { position } = reader;
    this.#cuts = this.#cuts.filter((cut) => cut > position);
    const isUrgent = this.#requestedTo > position || this.unsealedBytes >= FULL_ENTRY_BYTES;
    if (!isUrgent && monotonicMs() - this.#sealedAtMs < SHIP_EVERY_MS) return undefined;
    stream.endBatch(); // otherwise the file would gain a checksum, and seem to have writes that the bucket lacks
    const to = this.#cuts[0] ?? stream.completeEnd;
    if (to <= position) return undefined;
    const entry = this.#entryOf(firstBytes(stream.peekAll(reader), to - position), to);
    stream.advance(reader, to - position);
    if (to === stream.end) this.#sealedAtMs = monotonicMs();
    return entry;
  }

  #entryOf(pieces: readonly Uint8Array[], to: number): PendingEntry {
    const bytes = encodeEntry(this.parts.writer, this.logEnd, pieces);
    const payloadBytes = pieces.reduce((sum, { length }) => sum + length, 0);
    const sinceMs = this.#unsealedSinceMs ?? monotonicMs();
    if (to === this.parts.stream.end) this.#unsealedSinceMs = undefined;
    return { bytes, payloadBytes, to, sinceMs };
  }

  async #send(entry: PendingEntry): Promise<boolean> {
    const { bucket, writer } = this.parts;
    if (entry.base !== undefined && entry.isBaseUploaded !== true) {
      await entry.base.upload(bucket, { offset: this.logEnd + RESET.length, writer, kind: "reset" });
      entry.isBaseUploaded = true;
    }
    return appendEntry(bucket, writer, this.logEnd, entry.bytes);
  }

  #onAppended({ base, payloadBytes, to }: PendingEntry): void {
    this.#pending = undefined;
    this.logEnd += payloadBytes;
    this.#shippedTo = to;
    base?.close();
    if (base !== undefined && base === this.#resetBase) {
      this.#resetBase = undefined;
      this.#logOrigin = this.logEnd - to;
    }
    this.parts.onShipped(base === undefined ? "writes" : "reset");
  }
}

function firstBytes(pieces: readonly Uint8Array[], length: number): Uint8Array[] {
  let left = length;
  return pieces.map((piece) => {
    const part = piece.subarray(0, left);
    left -= part.length;
    return part;
  });
}
