// Sends a request that is never in memory as a whole. Its chunks are encoded as fast as the socket accepts them.
import type { Connection } from "../../io/sockets.ts";
import { Fifo } from "../../client/fifo.ts";
import { Outbox, SHARD_BUFFER_BYTES } from "./outbox.ts";

/** Its own bytes are a shortened request, which serves for routing. A link sends the chunks in their place. */
export class StreamedRequest extends Uint8Array {
  /** Called again for each redirect. A chunk is valid until the next one is taken. */
  chunks!: () => Iterator<Uint8Array>;
}

export class StreamingOutbox extends Outbox {
  /** The unfinished request, and the requests behind it. */
  readonly #backlog = new Fifo<Iterator<Uint8Array>>();

  constructor(private readonly socket: Connection) {
    super(socket, () => false, SHARD_BUFFER_BYTES);
  }

  override put(bytes: Uint8Array, from: number, to: number): void {
    const isStreamed = bytes instanceof StreamedRequest;
    if (!isStreamed && this.#backlog.count === 0) return super.put(bytes, from, to);
    this.#backlog.push(isStreamed ? bytes.chunks() : [bytes.slice(from, to)].values());
    this.resume();
  }

  /** Call when the socket has accepted all output. */
  resume(): void {
    while (this.#backlog.count > 0 && this.socket.queuedBytes === 0 && !this.socket.isClosed) {
      const { done, value } = this.#backlog.first!.next();
      if (done === true) this.#backlog.shift();
      else super.put(value, 0, value.length);
    }
  }
}
