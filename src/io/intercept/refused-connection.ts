// Answers the requests of a connection that may not reach its server. A client library takes a socket error for an
// outage: it reconnects, and its requests wait. So its handshake succeeds, and each later request gets an error reply.
import { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import { ReplyReader } from "../../resp/reply-reader.ts";

const HANDSHAKE = /^(HELLO|AUTH|SELECT|CLIENT (SETINFO|SETNAME|MAINT_NOTIFICATIONS|TRACKING))\b/i;

export class RefusedConnection {
  /** A request has the form of an array reply. */
  readonly #requests = new ReplyReader();
  #hasHandshake = false;

  constructor(
    private readonly socket: Socket,
    private readonly refusal: Error,
  ) {}

  /** Takes the place of a write. Returns the error with which it must fail, if the writer is no client library. */
  write(chunks: readonly (string | Uint8Array)[]): Error | undefined {
    for (const chunk of chunks) this.#requests.feed(Buffer.from(chunk));
    try {
      for (let request; (request = this.#requests.next()) !== undefined;) {
        const text = [request].flat().slice(0, 2).join(" ");
        // ioredis may start with INFO, and fails its requests if that fails.
        this.#hasHandshake ||= HANDSHAKE.test(text) || /^INFO\b/i.test(text);
        if (!this.#hasHandshake) return this.refusal;
        const reply = HANDSHAKE.test(text) ? "+OK\r\n" : `-ERR ${this.refusal.message}\r\n`;
        void Promise.resolve().then(() => this.socket.readable && this.socket.push(Buffer.from(reply)));
      }
      return undefined;
    } catch {
      return this.refusal; // an inline command
    }
  }
}
