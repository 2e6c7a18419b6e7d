// Finds the boundaries between RESP2 or RESP3 replies in a chunked byte stream, for code that forwards
// replies without decoding them. It parses only the headers of values, and does not copy or allocate.

const CR = 13;
const LF = 10;
const MINUS = 45;
const ZERO = 48;
const NINE = 57;

/**
 * For each aggregate type byte, the number of nested values per unit of length: 1 for arrays, sets and
 * pushes, 2 for maps and attributes. 0 for all other types.
 */
const VALUES = new Uint8Array(256);
for (const type of "*~>") VALUES[type.charCodeAt(0)] = 1;
for (const type of "%|") VALUES[type.charCodeAt(0)] = 2;
/** 1 for the type bytes whose header is followed by `length` bytes of data. */
const BULKS = new Uint8Array(256);
for (const type of "$=!") BULKS[type.charCodeAt(0)] = 1;
const LINES = new Uint8Array(256);
for (const type of "+-:,#_(") LINES[type.charCodeAt(0)] = 1;
/** An attribute precedes the value that it describes, and does not count as a value itself. */
const ATTRIBUTE = "|".charCodeAt(0);

export class ReplyScanner {
  /** The number of values still expected in the current reply. 0 between replies. */
  #left = 0;
  /** The number of bytes still to skip in the current bulk string, including its CRLF. */
  #skip = 0;
  /** The type byte of the current line, or 0 between lines. */
  #type = 0;
  #length = 0;
  #isNull = false;

  /**
   * Continues scanning the current reply, or starts the next one. Throws an Error if the input is not valid
   * RESP.
   * @returns the offset after the reply, or -1 if the reply continues in the next chunk
   */
  next(bytes: Uint8Array, from: number): number {
    const end = bytes.length;
    let at = from;
    while (at < end) {
      if (this.#skip > 0) {
        const step = Math.min(this.#skip, end - at);
        at += step;
        this.#skip -= step;
        if (this.#skip === 0 && --this.#left === 0) return at;
        continue;
      }
      if (this.#type === 0) this.#begin(bytes[at++]!);
      at = LINES[this.#type] === 1 ? lineEnd(bytes, at) : this.#readLength(bytes, at);
      if (at < 0) return -1;
      if (this.#endLine()) return at;
    }
    return -1;
  }

  #begin(type: number): void {
    if (LINES[type] === 0 && BULKS[type] === 0 && VALUES[type] === 0)
      throw new Error(`reply starts with invalid type byte ${type}`);
    if (this.#left === 0) this.#left = 1;
    this.#type = type;
    this.#length = 0;
    this.#isNull = false;
  }

  /**
   * Parses the length in a header line. Returns the offset after the line, or -1 if the line continues in the
   * next chunk.
   */
  #readLength(bytes: Uint8Array, from: number): number {
    for (let at = from; at < bytes.length; at++) {
      const byte = bytes[at]!;
      if (byte >= ZERO && byte <= NINE) this.#length = this.#length * 10 + byte - ZERO;
      else if (byte === LF) return at + 1;
      else if (byte === MINUS) this.#isNull = true;
      else if (byte !== CR) throw new Error("reply has a non-numeric length");
    }
    return -1;
  }

  /** Handles the end of the current line. Returns true if the line completes the reply. */
  #endLine(): boolean {
    const type = this.#type;
    const length = this.#isNull ? 0 : this.#length;
    this.#type = 0;
    if (BULKS[type] === 1 && !this.#isNull) {
      this.#skip = length + 2;
      return false;
    }
    this.#left += length * VALUES[type]! - (type === ATTRIBUTE ? 0 : 1);
    return this.#left === 0;
  }
}

function lineEnd(bytes: Uint8Array, from: number): number {
  return bytes.indexOf(LF, from) + 1 || -1;
}
