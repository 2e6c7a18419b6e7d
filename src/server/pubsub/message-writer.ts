// Encodes a Pub/Sub message into the block of `Pushes`. The encodings for each protocol version and pattern
// differ only in their start, so later encodings copy the body (channel and payload) from the first one.
import type { Pushes } from "./pushes.ts";

const NO_BYTES = new Uint8Array(0);

export class MessageWriter {
  #channel = "";
  /** Contains the payload. Released once the body is written. */
  #bytes: Uint8Array = NO_BYTES;
  #payloadFrom = 0;
  #payloadBytes = 0;
  /** Range of the body in the block. Empty until the body is written. */
  #bodyFrom = 0;
  #bodyTo = 0;

  constructor(private readonly pushes: Pushes) {}

  get bodyBytes(): number {
    return this.#bodyTo - this.#bodyFrom;
  }

  /** Starts a message whose payload is at offset `from` in `bytes`. Only the first `write` reads `bytes`. */
  begin(channel: string, bytes: Uint8Array, from: number, length: number): void {
    this.#channel = channel;
    this.#bytes = bytes;
    this.#payloadFrom = from;
    this.#payloadBytes = length;
    this.#bodyFrom = this.#bodyTo = 0;
  }

  /** Writes one encoding of the message. Returns its offset. */
  write(typeByte: string, head: string): number {
    const { pushes } = this;
    const from = pushes.writeText(typeByte);
    pushes.writeText(head);
    if (this.bodyBytes > 0) pushes.repeat(this.#bodyFrom, this.#bodyTo);
    else this.#writeBody();
    return from;
  }

  #writeBody(): void {
    const { pushes } = this;
    this.#bodyFrom = pushes.length;
    pushes.writeBulkHeader(this.#channel.length);
    pushes.writeText(this.#channel);
    pushes.writeText("\r\n");
    pushes.writeBulkHeader(this.#payloadBytes);
    pushes.write(this.#bytes, this.#payloadFrom, this.#payloadBytes);
    pushes.writeText("\r\n");
    this.#bodyTo = pushes.length;
    this.#bytes = NO_BYTES;
  }
}
