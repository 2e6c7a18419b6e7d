// Parses the replies from the target of a MIGRATE: one line each for AUTH and SELECT (if they were sent),
// then one line per RESTORE. A key is acknowledged if AUTH, SELECT and the key's own RESTORE all succeeded.
// The client that sent MIGRATE receives the first error.
import { byteText } from "../base/byte-text.ts";
import { joinBytes } from "../base/copies.ts";

const OK = Uint8Array.of(43, 79, 75, 13, 10);
const LF = 10;
const CR = 13;
const MINUS = 45;

/** Maximum line length in bytes. A longer line cannot be a reply to these requests. */
const MAX_LINE_BYTES = 65_536;

/** The errors for a payload of the other dialect. Valkey sends the second under `rdb-version-check relaxed`. */
const FOREIGN_PAYLOAD = /^ERR (?:DUMP payload version|Unsupported foreign data type)/;

const NOTHING = new Uint8Array(0);

export class RestoreReplies {
  /** One entry per RESTORE reply received so far: true if the target stored the key. */
  readonly acknowledged: boolean[] = [];
  /** The first error, without the leading "-". */
  error: string | undefined;
  /** True if the target could not read the format of a payload. */
  hasRejectedFormat = false;
  /** Unparsed input: an incomplete line, or everything received before `expect` is called. */
  #rest = NOTHING;
  #setupRepliesLeft = 0;
  /** Number of RESTORE requests; undefined until they have all been written. */
  #restores: number | undefined;
  /**
   * The error that AUTH or SELECT returned. If set, every RESTORE counts as failed regardless of its reply.
   */
  #setupError: string | undefined;

  /** True once every request has a reply. Always false before `expect` is called. */
  get isComplete(): boolean {
    return this.#setupRepliesLeft === 0 && this.acknowledged.length === this.#restores;
  }

  /**
   * Starts parsing. Call this method once all requests have been written. Input may have arrived earlier: for
   * example, a server at `maxclients` sends an error and closes. Such input is treated as the first replies,
   * as in redis-server.
   * @param setupCount number of requests before the first RESTORE (AUTH, SELECT)
   * @param restores number of RESTORE requests
   * @returns false on a protocol error
   */
  expect(setupCount: number, restores: number): boolean {
    this.#setupRepliesLeft = setupCount;
    this.#restores = restores;
    return this.feed(NOTHING);
  }

  /**
   * True if extra bytes follow the last reply. The connection then cannot be reused, because the extra bytes
   * would be read as the reply to the next request.
   */
  get hasSurplus(): boolean {
    return this.isComplete && this.#rest.length > 0;
  }

  /** Parses received bytes. Returns false on a protocol error. */
  feed(chunk: Uint8Array): boolean {
    const bytes = this.#rest.length === 0 ? chunk : joinBytes([this.#rest, chunk]);
    const end = this.#restores === undefined ? 0 : this.#readLines(bytes);
    if (end === undefined) return false;
    this.#rest = end === bytes.length ? NOTHING : bytes.slice(end);
    return this.isComplete || this.#rest.length <= MAX_LINE_BYTES;
  }

  /**
   * Parses complete reply lines. Returns the offset after the last parsed line, or undefined on a protocol
   * error.
   */
  #readLines(bytes: Uint8Array): number | undefined {
    let at = 0;
    while (!this.isComplete) {
      if (this.#setupRepliesLeft === 0 && this.#setupError === undefined && isOk(bytes, at)) {
        this.acknowledged.push(true);
        at += OK.length;
        continue;
      }
      const end = bytes.indexOf(LF, at);
      if (end < 0) break;
      if (end === at) return undefined; // redis-server treats a bare LF as a broken connection
      this.#onLine(bytes, at, bytes[end - 1] === CR && end > at ? end - 1 : end);
      at = end + 1;
    }
    return at;
  }

  #onLine(bytes: Uint8Array, from: number, to: number): void {
    const refusal = bytes[from] === MINUS ? byteText(bytes, from + 1, to) : undefined;
    if (this.#setupRepliesLeft > 0) {
      this.#setupRepliesLeft--;
      this.#setupError ??= refusal;
      return;
    }
    const error = this.#setupError ?? refusal;
    this.acknowledged.push(error === undefined);
    this.error ??= error;
    if (error !== undefined && FOREIGN_PAYLOAD.test(error)) this.hasRejectedFormat = true;
  }
}

function isOk(bytes: Uint8Array, at: number): boolean {
  for (let i = 0; i < OK.length; i++) if (bytes[at + i] !== OK[i]) return false;
  return true;
}
