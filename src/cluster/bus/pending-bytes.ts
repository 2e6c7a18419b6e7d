// Bytes that came in and are not read yet. Most chunks hold whole messages and are read where they lie: only what is left of the last
// message is copied, to wait for the rest of it.
import { plainBytes } from "../../resp/copies.ts";

const NOTHING = new Uint8Array(0);

export class PendingBytes {
  /** Those that wait are [start, end) of these. */
  bytes: Uint8Array = NOTHING;
  start = 0;
  end = 0;
  /** The memory is ours: more may be written behind what waits. */
  #isOwn = false;

  get length(): number {
    return this.end - this.start;
  }

  /** @param chunk must stay as it is until `keep` is called */
  add(chunk: Uint8Array): void {
    if (this.length === 0) {
      this.#isOwn = false;
      this.bytes = plainBytes(chunk);
      this.start = 0;
      this.end = chunk.length;
      return;
    }
    if (!this.#isOwn || this.end + chunk.length > this.bytes.length) this.#makeRoom(chunk.length);
    this.bytes.set(chunk, this.end);
    this.end += chunk.length;
  }

  /** The rest has yet to come: what waits for it is copied out of the chunk, which may be part of something far longer. */
  keep(): void {
    if (!this.#isOwn && this.length > 0) this.#makeRoom(0);
  }

  /** The next bytes as a view, which holds until more are added; undefined = they have not all come. */
  take(count: number): Uint8Array | undefined {
    if (this.length < count) {
      this.keep();
      return undefined;
    }
    const taken = this.bytes.subarray(this.start, this.start + count);
    this.skip(count);
    return taken;
  }

  /** So many of them are read. */
  skip(count: number): void {
    this.start += count;
    if (this.start >= this.end) this.clear();
  }

  clear(): void {
    this.bytes = NOTHING;
    this.start = this.end = 0;
    this.#isOwn = false;
  }

  #makeRoom(count: number): void {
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
