// Answers the requests of a connection that may not reach its server. A client library takes a socket error for an
// outage: it reconnects, and its requests wait. So its handshake succeeds, and each later request gets an error reply.
// The parsers of resp/ need `TextDecoder`, which Jest's jsdom environment lacks.
import { Buffer } from "node:buffer";
import type { Socket } from "node:net";

const HANDSHAKE = /^(HELLO|AUTH|SELECT|CLIENT (SETINFO|SETNAME|MAINT_NOTIFICATIONS|TRACKING))\b/i;

export class RefusedConnection {
  /** The output that is not a whole request yet, with one character per byte. */
  #pending = "";
  #isLibrary = false;

  constructor(
    private readonly socket: Socket,
    private readonly refusal: Error,
  ) {}

  /** Takes the place of a write. Returns the error with which it must fail, if the writer is no client library. */
  write(chunks: readonly (string | Uint8Array)[]): Error | undefined {
    for (const chunk of chunks) this.#pending += Buffer.from(chunk).toString("latin1");
    for (let words; (words = this.#takeRequest()) !== undefined;) {
      const command = words.slice(0, 2).join(" ");
      // ioredis may start with INFO, and fails its requests if that fails.
      this.#isLibrary ||= HANDSHAKE.test(command) || /^INFO\b/i.test(command);
      if (!this.#isLibrary) break;
      const reply = HANDSHAKE.test(command) ? "+OK\r\n" : `-ERR ${this.refusal.message}\r\n`;
      void Promise.resolve().then(() => this.socket.readable && this.socket.push(Buffer.from(reply)));
    }
    return this.#isLibrary ? undefined : this.refusal;
  }

  /** Returns undefined unless the pending output starts with a whole RESP array. */
  #takeRequest(): string[] | undefined {
    const header = /^\*(\d+)\r\n/.exec(this.#pending);
    if (header === null) return undefined;
    const words: string[] = [];
    let rest = this.#pending.slice(header[0].length);
    while (words.length < Number(header[1])) {
      const bulk = /^\$(\d+)\r\n/.exec(rest);
      if (bulk === null) return undefined;
      const end = bulk[0].length + Number(bulk[1]);
      if (rest.length < end + 2) return undefined;
      words.push(rest.slice(bulk[0].length, end));
      rest = rest.slice(end + 2);
    }
    this.#pending = rest;
    return words;
  }
}
