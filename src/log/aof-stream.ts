// The AOF buffer: records (RESP write commands) that have not been written to the append-only file yet. With
// `aof-timestamp-enabled`, an annotation such as `#TS:1797841369` precedes the first record of each second.
import { type AckState, ackStateLines } from "./aof-ack-state.ts";
import { checksumLine, type Crc32, NO_CHECKSUM_LINE } from "./aof-checksum.ts";
import type { LogRecord } from "./mutation-log.ts";
import { RecordStream } from "./record-stream.ts";
import type { LogReader } from "./shared-bytes.ts";

const encoder = new TextEncoder();

/** Returns the timestamp annotation for a Unix time in seconds. */
export const timestampLine = (second: number): Uint8Array => encoder.encode(`#TS:${second}\r\n`);

export const UNLOGGED_LINE = "#UNLOGGED-WRITES\r\n";

export class AofStream extends RecordStream {
  readonly audience = "file";
  /** True if `aof-timestamp-enabled` is set. */
  hasTimestamps = false;
  /** True if a write may treat an expired key as missing, and log no deletion. A replay would find that key. */
  hidesExpiredKeys = false;
  /** Called after each record is appended. */
  onAppend: () => void = () => {};
  /** Called after `stop`, which closes all readers. */
  onStop: () => void = () => {};
  /** Returns the state that describes the records so far, or undefined if it is not known now. */
  currentAckState: () => AckState | undefined = () => undefined;
  /** The last state in the AOF's files. */
  ackState: AckState | undefined;
  /** The end of this stream at the last call of `annotateAckState`. */
  #annotatedTo = 0;
  #isAckStateInFile = false;
  #isUnloggedLineInFile = false;
  #file: LogReader | undefined;
  /** The offset after the last `#CRC:` line. Undefined before the first since `begin`. */
  #batchStart: number | undefined;
  #stampedSecond = 0;
  /** The offset at which the unfinished unit begins. */
  #unitStart: number | undefined;

  /** @param nowMs returns the time of the command that is being logged, in Unix milliseconds */
  constructor(
    private readonly crc32: Crc32,
    private readonly nowMs: () => number,
  ) {
    super();
  }

  get wantsRecords(): boolean {
    return this.#file !== undefined;
  }

  /** Number of bytes not yet written to the file. */
  get length(): number {
    return this.#file === undefined ? 0 : this.end - this.#file.position;
  }

  /** The offset after the last complete command or unit. */
  get completeEnd(): number {
    return this.#unitStart ?? this.end;
  }

  /** Starts buffering records for the file. */
  begin(): void {
    this.#file ??= this.open("append-only file");
    this.forgetDatabase();
    this.#stampedSecond = 0; // `restore --until` needs a time for the first record of each file
    this.#batchStart = undefined;
    this.#isAckStateInFile = this.#isUnloggedLineInFile = false;
    this.markPosition(); // a rewrite deletes the earlier annotations
    if (this.length > 0) this.onAppend();
  }

  /** Appends the checksum of the unwritten bytes that have none (see aof-checksum.ts). */
  endBatch(): void {
    const file = this.#file;
    if (file === undefined || this.end === Math.max(file.position, this.#batchStart ?? 0)) return;
    this.#appendChecksum(file);
  }

  #appendChecksum({ position }: LogReader): void {
    const { end } = this;
    const start = this.#batchStart ?? -1; // before `position` if the writer has discarded a part of the batch
    this.write(start < position ? NO_CHECKSUM_LINE : checksumLine(this.#crcFrom(start)));
    this.#batchStart = this.end;
    if (this.#annotatedTo === end) this.#annotatedTo = this.end; // a checksum is no record
  }

  #crcFrom(offset: number): number {
    let crc = 0;
    while (offset < this.end) {
      const { bytes, start, end } = this.blockAt(offset);
      const to = Math.min(end, this.end);
      crc = this.crc32(bytes, offset - start, to - start, crc);
      offset = to;
    }
    return crc;
  }

  /**
   * Appends the state now if its text has changed, or if records were appended since the last call.
   * @param isForced true to append a changed offset in any case
   */
  annotateAckState(isForced = false): void {
    if (this.#file === undefined) return;
    if (!isForced && this.end === this.#annotatedTo && this.currentAckState()?.text === this.ackState?.text)
      return;
    this.markPosition();
    this.#annotatedTo = this.end;
    if (this.length > 0) this.onAppend();
  }

  /** Records that the file may lack a write, so that a replay accepts later commands that fail without it. */
  onUnloggedWrite(): void {
    if (this.#file === undefined || this.#isUnloggedLineInFile) return;
    this.#isUnloggedLineInFile = true;
    this.write(encoder.encode(UNLOGGED_LINE));
    this.onAppend();
  }

  /** Appends the node's position, if it has changed (see aof-ack-state.ts). */
  markPosition(): void {
    const state = this.currentAckState();
    if (state === undefined || (state.text === "" && (this.ackState?.text ?? "") === "")) return;
    const lines = ackStateLines(state, this.#isAckStateInFile ? this.ackState : undefined);
    this.ackState = state;
    this.#isAckStateInFile = true;
    this.write(lines);
  }

  /** Stops buffering and discards the buffered records. */
  stop(): void {
    this.restart(this.end);
    this.#file = this.#unitStart = undefined;
    this.onStop();
  }

  /** Returns all unwritten bytes, as views that are valid until `markWritten` is called. */
  pieces(): readonly Uint8Array[] {
    return this.#file === undefined ? [] : this.peekAll(this.#file);
  }

  /** Records that `length` more bytes were written to the file. */
  markWritten(length: number): void {
    if (this.#file !== undefined) this.advance(this.#file, length);
  }

  override beginUnit(database: number): void {
    this.#unitStart = this.end;
    this.#beforeRecord();
    super.beginUnit(database);
  }

  override append(database: number, slot: number, record: LogRecord): void {
    this.#beforeRecord();
    super.append(database, slot, record);
    this.onAppend();
  }

  override endUnit(): void {
    this.#unitStart = undefined;
    if (this.wantsRecords) super.endUnit(); // the AOF may have been turned off between this MULTI and its EXEC
  }

  #beforeRecord(): void {
    this.#stamp();
    if (this.#batchStart === undefined && this.#file !== undefined) this.#appendChecksum(this.#file);
    if (this.hidesExpiredKeys) this.onUnloggedWrite();
  }

  #stamp(): void {
    if (!this.hasTimestamps) return;
    const second = Math.floor(this.nowMs() / 1000);
    if (second <= this.#stampedSecond) return;
    this.#stampedSecond = second;
    this.write(timestampLine(second));
  }
}
