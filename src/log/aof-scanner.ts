// Reads the text of an append-only file, fed in pieces of any size: requests in RESP, and between them lines that begin
// with `#`, which are remarks. It finds where requests end, so that a file whose end is missing can be cut behind the last
// one that is whole; a transaction is whole with its EXEC.

/** The file cannot be loaded; the message says what is wrong, `offset` where. */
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
/** The longest number or remark, bytes. */
const LINE_LIMIT = 1024;
const LONGEST = 2 ** 32;

/** What the next byte belongs to. `end` = the two bytes behind an argument. */
type Place = "request" | "remark" | "count" | "length" | "argument" | "end";

export class AofScanner {
  /** Where the file would end if it were cut behind its last whole request, or transaction. */
  wholeTo: number;
  #at: number;
  #place: Place = "request";
  /** Bytes of the line at hand. */
  #lineLength = 0;
  /** The number in it, so far. */
  #number = -1;
  #argumentsLeft = 0;
  /** Of the argument at hand. */
  #bytesLeft = 0;
  /** MULTI and EXEC stand alone; a request with more words, or a longer one, is neither. */
  #word: string | undefined;
  #isInTransaction = false;

  /**
   * @param take gets the bytes of requests, in order and in pieces of the input, and the offset behind each piece
   * @param from the offset of the first byte
   */
  constructor(
    private readonly take: (bytes: Uint8Array, endsAt: number) => void,
    from = 0,
  ) {
    this.#at = this.wholeTo = from;
  }

  /** Throws AofError, before anything of the request that is damaged is known to be whole. */
  feed(bytes: Uint8Array): void {
    const start = this.#at;
    let taken = 0;
    const handOn = (to: number): void => {
      if (to > taken) this.take(bytes.subarray(taken, to), start + to);
    };
    for (let i = 0; i < bytes.length; i = this.#at - start) {
      if (this.#place === "argument") {
        this.#argument(bytes, i);
        continue;
      }
      const byte = bytes[i]!;
      if (this.#place === "request" && byte === HASH) {
        handOn(i);
        taken = i + 1;
        this.#enter("remark");
      } else if (this.#place === "remark") {
        taken = i + 1;
        if (byte === LF) this.#endRequest();
        else if (++this.#lineLength > LINE_LIMIT) throw this.#error("a remark without an end");
      } else {
        this.#structure(byte);
      }
      this.#at++;
    }
    handOn(bytes.length);
  }

  /** Whether the input ends with a whole request, or transaction. */
  get isWhole(): boolean {
    return this.wholeTo === this.#at;
  }

  get isInTransaction(): boolean {
    return this.#isInTransaction;
  }

  #structure(byte: number): void {
    switch (this.#place) {
      case "request":
        if (byte !== ARRAY) throw this.#error("a request was expected");
        return this.#enter("count");
      case "count":
        if (!this.#endsNumber(byte)) return;
        if (this.#number < 1) throw this.#error("a request without words");
        this.#argumentsLeft = this.#number;
        this.#word = this.#number === 1 ? "" : undefined;
        return this.#enter("length");
      case "length":
        if (this.#lineLength === 0) {
          if (byte !== BULK) throw this.#error("the length of a word was expected");
          this.#lineLength = 1;
          return;
        }
        if (!this.#endsNumber(byte)) return;
        this.#bytesLeft = this.#number;
        if (this.#number > 5) this.#word = undefined;
        return this.#enter(this.#bytesLeft === 0 ? "end" : "argument");
      case "end":
        if (byte !== (this.#lineLength++ === 0 ? CR : LF))
          throw this.#error("the end of a word was expected");
        if (byte !== LF) return;
        if (--this.#argumentsLeft > 0) return this.#enter("length");
        return this.#endRequest();
    }
  }

  #argument(bytes: Uint8Array, from: number): void {
    const length = Math.min(this.#bytesLeft, bytes.length - from);
    if (this.#word !== undefined)
      for (let i = 0; i < length; i++) this.#word += String.fromCharCode(bytes[from + i]!);
    this.#bytesLeft -= length;
    this.#at += length;
    if (this.#bytesLeft === 0) this.#enter("end");
  }

  /** Takes a byte of a number's line, digits and CRLF; true = it was the last. */
  #endsNumber(byte: number): boolean {
    const hasEnded = this.#lineLength < 0;
    if (hasEnded) {
      if (byte !== LF) throw this.#error("a number was expected");
      return true;
    }
    if (byte === CR && this.#number >= 0) {
      this.#lineLength = -1;
      return false;
    }
    const digit = byte - ZERO;
    if (!(digit >= 0 && digit <= 9)) throw this.#error("a number was expected");
    this.#number = Math.max(this.#number, 0) * 10 + digit;
    if (this.#number > LONGEST) throw this.#error("a number that is too large");
    return false;
  }

  #enter(place: Place): void {
    this.#place = place;
    this.#lineLength = 0;
    this.#number = -1;
  }

  /** The byte at hand is its last. */
  #endRequest(): void {
    const word = this.#place === "remark" ? undefined : this.#word?.toUpperCase();
    if (word === "MULTI") this.#isInTransaction = true;
    if (word === "EXEC") this.#isInTransaction = false;
    if (!this.#isInTransaction) this.wholeTo = this.#at + 1;
    this.#enter("request");
  }

  #error(reason: string): AofError {
    return new AofError(reason, this.#at);
  }
}
