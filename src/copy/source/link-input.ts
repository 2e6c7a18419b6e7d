// Lets asynchronous code read a connection at its own pace. The socket is paused while unread input piles up.
import { OperatorError } from "../../client/errors.ts";
import { after } from "../../io/clock.ts";
import type { Connection } from "../../io/sockets.ts";

const MAX_UNREAD_BYTES = 1 << 20;
const CHUNK_BYTES = 1 << 16;

/** The connection closed, or the server was silent for too long. */
export class LinkLost extends OperatorError {}

export class LinkInput {
  readonly #unread: Uint8Array[] = [];
  #unreadBytes = 0;
  #failure: LinkLost | undefined;
  #wake: (() => void) | undefined;

  /** @param timeoutMs counts only while `next` waits, so a slow reader never causes a timeout */
  constructor(
    private readonly connection: Connection,
    private readonly address: string,
    private readonly timeoutMs: number,
  ) {
    connection.handler = {
      chunkBytes: CHUNK_BYTES,
      received: (chunk) => {
        this.#unread.push(chunk);
        this.#unreadBytes += chunk.length;
        if (this.#unreadBytes > MAX_UNREAD_BYTES) connection.pauseInput();
        this.#wake?.();
      },
      ended: () => connection.close(),
      closed: () => this.#fail(connection.tls?.closeReason ?? `${address} closed the connection`),
    };
  }

  /** Returns the next chunk, which the caller may keep. Rejects with LinkLost after the last chunk. */
  async next(): Promise<Uint8Array> {
    while (this.#unread.length === 0) {
      if (this.#failure !== undefined) throw this.#failure;
      const timer = after(this.timeoutMs, () =>
        this.#fail(`${this.address} has sent nothing for ${this.timeoutMs / 1000} s`),
      );
      await new Promise<void>((resolve) => (this.#wake = resolve));
      timer.stop();
    }
    return this.#take();
  }

  /** Like `next`, but adds the chunks that have already arrived, until it has `wantedBytes`. */
  async nextBatch(wantedBytes: number): Promise<Uint8Array[]> {
    const chunks = [await this.next()];
    for (
      let size = chunks[0]!.length;
      size < wantedBytes && this.#unread.length > 0;
      size += chunks.at(-1)!.length
    )
      chunks.push(this.#take());
    return chunks;
  }

  #take(): Uint8Array {
    const chunk = this.#unread.shift()!;
    this.#unreadBytes -= chunk.length;
    if (this.#unreadBytes < MAX_UNREAD_BYTES / 2) this.connection.resumeInput();
    return chunk;
  }

  /** Makes `bytes` the next chunk. */
  unshift(bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    this.#unread.unshift(bytes);
    this.#unreadBytes += bytes.length;
  }

  /** Closes the connection and discards the unread input. */
  close(): void {
    this.#unread.length = 0;
    this.#fail(`the connection to ${this.address} was closed`);
    this.connection.close();
  }

  #fail(reason: string): void {
    this.#failure ??= new LinkLost(reason);
    this.#wake?.();
  }
}
