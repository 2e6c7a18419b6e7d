// Incremental scanner for an AOF, which contains RESP commands and annotation lines that start with `#`.
// Input can arrive in chunks of any size. The scanner tracks command boundaries, so that a truncated file can
// be cut after its last complete command. A transaction is complete only after its EXEC.
import { byteText } from "../base/byte-text.ts";
import { AckStateReader } from "./aof-ack-state.ts";
import { CHECKSUM_LINE_BYTES, ChecksumVerifier, type Crc32 } from "./aof-checksum.ts";
import { parsePosition, skipAnnotation, type StreamPosition } from "./aof-position.ts";
import { UNLOGGED_LINE } from "./aof-stream.ts";
import { type CommandListener, CommandRuns } from "./command-runs.ts";
import { EXEC, MULTI } from "./record-stream.ts";

/** An AOF that cannot be loaded. The message gives the cause and `offset` the position in the file. */
export class AofError extends Error {
  override readonly name = "AofError";

  constructor(
    reason: string,
    readonly offset: number,
  ) {
    super(reason);
  }
}

const CR = 13;
const LF = 10;
const HASH = 35;
const BULK = 36;
const ARRAY = 42;
const ZERO = 48;
/** Maximum length of an annotation line, in bytes. */
const LINE_LIMIT = 1024;
const MAX_NUMBER = 2 ** 32;
const MAX_SKIPPED_NUMBER = 2 ** 24;
/** Index of a short name in a command without arguments. */
const NAME_AT = 8;
const CASE_BIT = 32;
/** `onRecord` receives at most this many bytes of a word. */
const WORD_LIMIT = 80;

/** What the scanner expects next. `end` is the CRLF after an argument. */
type ScanState = "request" | "annotation" | "count" | "length" | "argument" | "end";

export class AofScanner {
  /** Offset of the end of the last complete command or transaction. */
  completeOffset: number;
  readonly ackState = new AckStateReader();
  /** True after the annotation of `AofStream.onUnloggedWrite`. */
  hasUnloggedWrites = false;
  #at: number;
  #state: ScanState = "request";
  /** Bytes read of the current line. */
  #lineLength = 0;
  /** The number parsed so far from the current line; -1 before the first digit. */
  #number = -1;
  #argumentsLeft = 0;
  /** Unread bytes of the current argument. */
  #bytesLeft = 0;
  #argumentAt = 0;
  /**
   * The command name. It is collected only if the command could be MULTI or EXEC: a name of at most five
   * bytes, without arguments. Otherwise undefined.
   */
  #commandName: string | undefined;
  #isInTransaction = false;
  #annotation = "";
  readonly #runs: CommandRuns;
  readonly #checksum: ChecksumVerifier;
  /** The replication position of the file's byte 0, according to the last annotation. */
  #origin: StreamPosition | undefined;
  /** The words for `onRecord` so far. */
  #words = [""];
  /**
   * Called after each command with the start of its name and of its first two arguments, and after each annotation
   * with `#` and the start of its text. A checksum may be left out. `completeOffset` is up to date.
   */
  onRecord: ((name: string, argument: string, nextArgument: string) => void) | undefined;

  /**
   * @param onCommandBytes receives the input in order, without annotation lines
   * @param from file offset of the first byte
   */
  constructor(crc32: Crc32, onCommandBytes: CommandListener, from = 0) {
    this.#checksum = new ChecksumVerifier(crc32);
    this.#runs = new CommandRuns(onCommandBytes);
    this.#at = this.completeOffset = from;
  }

  /**
   * Scans the next chunk. Throws AofError on malformed input; the malformed command never counts as complete.
   */
  feed(bytes: Uint8Array): void {
    const start = this.#at;
    const runs = this.#runs;
    runs.beginChunk(bytes, start);
    const checksum = this.#checksum;
    /** The bytes before this index have been added to `runs` and `checksum`. */
    let taken = 0;
    const take = (to: number): void => {
      runs.add(taken, to);
      checksum.add(bytes, taken, to);
      taken = to;
    };
    // Emit a command that began in an earlier chunk separately, so that its buffer is freed before the next runs.
    let isContinued = this.#state !== "request";
    for (let i = 0; i < bytes.length; i = this.#at - start) {
      if (this.#state === "argument") {
        this.#argument(bytes, i);
        continue;
      }
      if (isContinued && this.#state === "request") {
        take(i);
        runs.flush();
        isContinued = false;
      }
      if (this.#state === "request" && this.onRecord === undefined && this.#skipCommands(bytes, i)) continue;
      const byte = bytes[i]!;
      if (this.#state === "request" && byte === HASH) {
        take(i);
        if (checksum.matchesAt(bytes, i)) {
          this.#skipChecksum();
          taken = this.#at - start;
          continue;
        }
        this.#annotation = "";
        this.#enter("annotation");
      } else if (this.#state === "annotation") {
        if (byte === LF) this.#endAnnotation();
        else if (++this.#lineLength > LINE_LIMIT) throw this.#error("annotation line is too long");
        else this.#annotation += String.fromCharCode(byte);
      } else {
        this.#structure(byte);
        this.#at++;
        continue;
      }
      taken = ++this.#at - start;
    }
    take(bytes.length);
    runs.flush();
  }

  /** True if the input so far ends with a complete command or transaction. */
  get isComplete(): boolean {
    return this.completeOffset === this.#at;
  }

  /** The replication position at `completeOffset`, if the file has such an annotation. */
  get position(): StreamPosition | undefined {
    const origin = this.#origin;
    return origin && { replId: origin.replId, offset: Math.max(0, origin.offset + this.completeOffset) };
  }

  /** If the input so far ends inside an argument, the offset of that argument's first byte. */
  get unfinishedArgumentAt(): number | undefined {
    return this.#state === "argument" ? this.#argumentAt : undefined;
  }

  get isInTransaction(): boolean {
    return this.#isInTransaction;
  }

  /**
   * Skips the complete, well-formed commands at `from`. Returns false if there is none. Everything else is scanned
   * byte by byte, which finds the offset of an error.
   */
  #skipCommands(bytes: Uint8Array, from: number): boolean {
    let at = from;
    let completeAt = from;
    for (let end = commandEnd(bytes, at); end > 0; end = commandEnd(bytes, at)) {
      if (end - at === MULTI.length && isCommand(bytes, at, MULTI)) this.#isInTransaction = true;
      else if (end - at === EXEC.length && isCommand(bytes, at, EXEC)) this.#isInTransaction = false;
      at = end;
      if (!this.#isInTransaction) completeAt = end;
    }
    if (completeAt > from) this.completeOffset = this.#at + completeAt - from;
    this.#at += at - from;
    return at > from;
  }

  #structure(byte: number): void {
    switch (this.#state) {
      case "request":
        if (byte !== ARRAY) throw this.#error("expected '*' at the start of a command");
        return this.#enter("count");
      case "count":
        if (!this.#endsNumber(byte)) return;
        if (this.#number < 1) throw this.#error("command has an argument count of 0");
        this.#argumentsLeft = this.#number;
        this.#commandName = this.#number === 1 ? "" : undefined;
        return this.#enter("length");
      case "length":
        if (this.#lineLength === 0) {
          if (byte !== BULK) throw this.#error("expected '$' at the start of an argument");
          this.#lineLength = 1;
          return;
        }
        if (!this.#endsNumber(byte)) return;
        this.#bytesLeft = this.#number;
        this.#argumentAt = this.#at + 1;
        if (this.#number > 5) this.#commandName = undefined;
        return this.#enter(this.#bytesLeft === 0 ? "end" : "argument");
      case "end":
        if (byte !== (this.#lineLength++ === 0 ? CR : LF))
          throw this.#error("expected CRLF after an argument");
        if (byte !== LF) return;
        if (--this.#argumentsLeft === 0) return this.#endRequest();
        if (this.onRecord !== undefined && this.#words.length <= 3) this.#words.push("");
        return this.#enter("length");
    }
  }

  #argument(bytes: Uint8Array, from: number): void {
    const length = Math.min(this.#bytesLeft, bytes.length - from);
    if (this.#commandName !== undefined)
      for (let i = 0; i < length; i++) this.#commandName += String.fromCharCode(bytes[from + i]!);
    this.#collect(bytes, from, length);
    this.#bytesLeft -= length;
    this.#at += length;
    if (this.#bytesLeft === 0) this.#enter("end");
  }

  #collect(bytes: Uint8Array, from: number, length: number): void {
    const last = this.#words.length - 1;
    if (this.onRecord === undefined || last > 2) return;
    const word = this.#words[last]!;
    this.#words[last] = word + byteText(bytes, from, from + Math.min(length, WORD_LIMIT - word.length));
  }

  /** Consumes one byte of a number line (digits, then CRLF). Returns true at the end of the line. */
  #endsNumber(byte: number): boolean {
    const hasEnded = this.#lineLength < 0;
    if (hasEnded) {
      if (byte !== LF) throw this.#error("expected LF after a number");
      return true;
    }
    if (byte === CR && this.#number >= 0) {
      this.#lineLength = -1;
      return false;
    }
    const digit = byte - ZERO;
    if (!(digit >= 0 && digit <= 9)) throw this.#error("expected a digit in a count or length");
    this.#number = Math.max(this.#number, 0) * 10 + digit;
    if (this.#number > MAX_NUMBER) throw this.#error("count or length is too large");
    return false;
  }

  #enter(state: ScanState): void {
    this.#state = state;
    this.#lineLength = 0;
    this.#number = -1;
  }

  /** Passes a correct checksum, without the cost of `#endAnnotation`. */
  #skipChecksum(): void {
    this.#at += CHECKSUM_LINE_BYTES;
    this.#checksum.beginBatch(this.#at);
    this.#origin &&= skipAnnotation(this.#origin, CHECKSUM_LINE_BYTES);
    if (!this.#isInTransaction) this.completeOffset = this.#at;
  }

  #endAnnotation(): void {
    const line = `#${this.#annotation}\n`;
    const mismatch = this.#checksum.readLine(line, this.#at + 1 - line.length);
    if (mismatch !== undefined) throw new AofError(mismatch, this.#checksum.batchAt!);
    if (line === UNLOGGED_LINE) {
      this.#runs.flush(); // the earlier commands have no excuse
      this.hasUnloggedWrites = true;
    }
    const position = parsePosition(this.#annotation);
    if (position !== undefined) this.#origin = { ...position, offset: position.offset - (this.#at + 1) };
    else this.#origin &&= skipAnnotation(this.#origin, line.length);
    this.ackState.read(this.#annotation, this.#isInTransaction);
    this.#words = ["#", this.#annotation.slice(0, WORD_LIMIT)];
    this.#endRequest();
  }

  /** Finishes the command or annotation that ends with the current byte. */
  #endRequest(): void {
    const word = this.#state === "annotation" ? undefined : this.#commandName?.toUpperCase();
    if (word === "MULTI") this.#isInTransaction = true;
    if (word === "EXEC") this.#isInTransaction = false;
    if (!this.#isInTransaction) this.completeOffset = this.#at + 1;
    this.#enter("request");
    if (this.onRecord === undefined) return;
    this.onRecord(this.#words[0]!, this.#words[1] ?? "", this.#words[2] ?? "");
    this.#words = [""];
  }

  #error(reason: string): AofError {
    return new AofError(reason, this.#at);
  }
}

/**
 * Returns the index after the command at `at`, or 0 unless the command is complete and well-formed. Also returns 0 if
 * a number has a leading zero or is very large.
 */
function commandEnd(bytes: Uint8Array, at: number): number {
  const { length } = bytes;
  for (let marker = ARRAY, linesLeft = 1; linesLeft > 0; marker = BULK, linesLeft--) {
    if (at + 4 > length || bytes[at] !== marker) return 0;
    let number = bytes[at + 1]! - ZERO;
    if (number < 0 || number > 9) return 0;
    for (at += 2; bytes[at] !== CR; at++) {
      const digit = bytes[at]! - ZERO;
      if (digit < 0 || digit > 9 || number === 0 || number > MAX_SKIPPED_NUMBER || at + 3 > length) return 0;
      number = number * 10 + digit;
    }
    if (bytes[at + 1] !== LF) return 0;
    at += 2;
    if (marker === ARRAY) {
      if (number === 0) return 0;
      linesLeft += number;
    } else {
      at += number + 2;
      if (at > length || bytes[at - 2] !== CR || bytes[at - 1] !== LF) return 0;
    }
  }
  return at;
}

/** Compares the name of the command at `at`, in any case, with that of `command`. The two commands must have the same size. */
function isCommand(bytes: Uint8Array, at: number, command: Uint8Array): boolean {
  for (let i = NAME_AT; i < command.length - 2; i++)
    if ((bytes[at + i]! & ~CASE_BIT) !== command[i]) return false;
  return true;
}
