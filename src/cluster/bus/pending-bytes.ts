// Receive buffer for a cluster bus connection. Most chunks contain whole messages and are parsed in place.
// Only an incomplete last message is copied, to wait for its remaining bytes.
import { plainBytes } from "../../base/copies.ts";

const NOTHING = new Uint8Array(0);

export class PendingBytes {
  /** The unread bytes are [start, end) of this array. */
  bytes: Uint8Array = NOTHING;
  start = 0;
  end = 0;
  /** True if `bytes` was allocated here, so that more data may be appended in place. */
  #isOwn = false;

  get length(): number {
    return this.end - this.start;
  }

  /**
   * Appends a chunk.
   * @param chunk must not be modified until `keep` is called
   */
  add(chunk: Uint8Array): void {
    if (this.length === 0) {
      this.#isOwn = false;
      this.bytes = plainBytes(chunk);
      this.start = 0;
      this.end = chunk.length;
      return;
    }
    if (!this.#isOwn || this.end + chunk.length > this.bytes.length) this.#reserve(chunk.length);
    this.bytes.set(chunk, this.end);
    this.end += chunk.length;
  }

  /**
   * Copies the unread bytes out of the caller's chunk. The chunk may be a view into a much larger buffer,
   * which would otherwise stay in memory. Call this method before waiting for more data.
   */
  keep(): void {
    if (!this.#isOwn && this.length > 0) this.#reserve(0);
  }

  /**
   * Consumes `count` bytes and returns a view that is valid until the next `add`. Returns undefined if too
   * few bytes have arrived.
   */
  take(count: number): Uint8Array | undefined {
    if (this.length < count) {
      this.keep();
      return undefined;
    }
    const taken = this.bytes.subarray(this.start, this.start + count);
    this.skip(count);
    return taken;
  }

  /** Consumes `count` bytes. */
  skip(count: number): void {
    this.start += count;
    if (this.start >= this.end) this.clear();
  }

  clear(): void {
    this.bytes = NOTHING;
    this.start = this.end = 0;
    this.#isOwn = false;
  }

  #reserve(count: number): void {
    const needed = this.length + count;
    const whole = this.bytes.subarray(this.start, this.end);
    if (!this.#isOwn || needed > this.bytes.length)
      this.bytes = new Uint8Array(Math.max(needed, 2 * whole.length));
    this.#isOwn = true;
    this.bytes.set(whole);
    this.end -= this.start;
    this.start = 0;
  }
}
