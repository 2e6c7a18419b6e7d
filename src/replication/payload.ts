// Parses the framing of the RDB payload that a master sends in a full sync. There are two formats:
//
//   $<length>\r\n  bytes                 the size is known in advance; the replication stream follows immediately
//   $EOF:<mark>\r\n  bytes  <mark>       diskless: a 40-byte random mark ends the payload; nothing follows until the replica's ACK
//
// Empty lines before the header are keepalives: the master is still preparing the RDB.

const MARK_LENGTH = 40;
const HEAD_LIMIT = 128;
const LF = 10;
const NOTHING = new Uint8Array(0);

export interface PayloadPart {
  /** RDB bytes. They are views into the input, not copies. */
  readonly pieces: readonly Uint8Array[];
  readonly ended: boolean;
  /** Input that follows the payload. */
  readonly rest: Uint8Array;
  /** Error message, set if the master sent something other than a payload. */
  readonly error?: string;
}

export class PayloadReader {
  #head: number[] = [];
  #form: { left: number } | { mark: Uint8Array; tail: Uint8Array } | undefined;
  #received = 0;
  #total: number | undefined;

  /** True once the header line has been parsed. */
  get hasHeader(): boolean {
    return this.#form !== undefined;
  }

  get progress(): { readonly received: number; readonly total: number | undefined } {
    return { received: this.#received, total: this.#total };
  }

  take(bytes: Uint8Array): PayloadPart {
    if (this.#form === undefined) return this.#readHeader(bytes);
    return "mark" in this.#form
      ? this.#readUntilMark(this.#form, bytes)
      : this.#readCounted(this.#form, bytes);
  }

  #readHeader(bytes: Uint8Array): PayloadPart {
    for (let i = 0; i < bytes.length; i++) {
      const byte = bytes[i] as number;
      if (byte !== LF) {
        this.#head.push(byte);
        if (this.#head.length > HEAD_LIMIT)
          return failure("Bad protocol from MASTER: the header line of the RDB payload is too long");
        continue;
      }
      const line = String.fromCharCode(...this.#head).replace(/\r$/, "");
      this.#head = [];
      if (line === "") continue;
      const headerError = this.#begin(line);
      if (headerError !== undefined) return failure(headerError);
      return this.take(bytes.subarray(i + 1));
    }
    return { pieces: [], ended: false, rest: NOTHING };
  }

  #begin(line: string): string | undefined {
    if (line.startsWith("-")) return `MASTER aborted replication with an error: ${line}`;
    const mark = /^\$EOF:(.{40})$/s.exec(line)?.[1];
    if (mark !== undefined) {
      this.#form = { mark: Uint8Array.from(mark, (char) => char.charCodeAt(0)), tail: NOTHING };
      return undefined;
    }
    const length = /^\$(\d{1,15})$/.exec(line)?.[1];
    if (length === undefined) return `Bad protocol from MASTER: expected an RDB payload, got ${line}`;
    this.#total = Number(length);
    this.#form = { left: this.#total };
    return undefined;
  }

  #readCounted(form: { left: number }, bytes: Uint8Array): PayloadPart {
    const piece = bytes.subarray(0, form.left);
    form.left -= piece.length;
    this.#received += piece.length;
    return {
      pieces: piece.length > 0 ? [piece] : [],
      ended: form.left === 0,
      rest: bytes.subarray(piece.length),
    };
  }

  /** Reads a diskless payload. The last 40 bytes stay buffered because they may be the end mark. */
  #readUntilMark(form: { mark: Uint8Array; tail: Uint8Array }, bytes: Uint8Array): PayloadPart {
    const { tail } = form;
    const keepFromTail = Math.max(0, Math.min(tail.length, MARK_LENGTH - bytes.length));
    const sent = tail.subarray(0, tail.length - keepFromTail);
    const fresh = bytes.subarray(0, Math.max(0, bytes.length - MARK_LENGTH));
    const kept = new Uint8Array(keepFromTail + bytes.length - fresh.length);
    kept.set(tail.subarray(tail.length - keepFromTail));
    kept.set(bytes.subarray(fresh.length), keepFromTail);
    form.tail = kept;
    this.#received += sent.length + fresh.length;
    const pieces = [sent, fresh].filter((piece) => piece.length > 0);
    const ended = kept.length === MARK_LENGTH && kept.every((byte, i) => byte === form.mark[i]);
    return { pieces, ended, rest: NOTHING };
  }
}

function failure(text: string): PayloadPart {
  return { pieces: [], ended: false, rest: NOTHING, error: text };
}
