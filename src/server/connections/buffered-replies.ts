// What a node has answered and may not send yet: a reply goes out when all that it may tell of is safe. With `appendfsync
// always` that is on disk, with `cluster-write-acks` at so many replicas. It includes what others wrote, so nothing passes
// anything else.
//
//   taken -> covered by the sync that is under way, or by the offset that replicas must have -> written
import { GatheredOutput, type Outlet, type OutputBuffer, writeBatch } from "../../io/write-batch.ts";

/** What is longer gets a buffer of its own. */
const LONG_BYTES = 16_384;
/** Buffers kept for the next replies. */
const MAX_SPARE_BUFFERS = 4;

/** Replies, or what is to be done behind them. */
export type BufferedPart = GatheredOutput | (() => void);

/** Parts that may go out together. */
interface SealedBatch {
  /** How far the log must be safe for that. */
  readonly requiredOffset: number;
  readonly parts: readonly BufferedPart[];
  /** Replies among them. */
  readonly count: number;
}

export class BufferedReplies implements OutputBuffer {
  /** Bytes that wait. */
  byteCount = 0;
  /** Replies that wait; what a client gets of one turn may count as one. */
  count = 0;
  #unsealed: BufferedPart[] = [];
  #unsealedCount = 0;
  readonly #sealed: SealedBatch[] = [];
  readonly #spare: GatheredOutput[] = [];

  /** @param onBuffered told when something waits */
  constructor(private readonly onBuffered: () => void) {}

  get isEmpty(): boolean {
    return this.#unsealed.length + this.#sealed.length === 0;
  }

  take(outlet: Outlet, bytes: Uint8Array, from: number, to: number): boolean {
    const last = this.#unsealed.at(-1);
    this.byteCount += to - from;
    this.count++;
    this.#unsealedCount++;
    this.onBuffered();
    if (last instanceof GatheredOutput && last.add(outlet, bytes, from, to)) return true;
    const length = to - from;
    const next =
      length > LONG_BYTES ? new GatheredOutput(length) : (this.#spare.pop() ?? new GatheredOutput());
    next.add(outlet, bytes, from, to);
    this.#unsealed.push(next);
    return true;
  }

  afterAll(then: () => void): void {
    this.#unsealed.push(then);
    this.onBuffered();
  }

  /** All that was taken so far may go out once the log is safe up to there. */
  seal(requiredOffset = 0): void {
    if (this.#unsealed.length === 0) return;
    this.#sealed.push({ requiredOffset, parts: this.#unsealed, count: this.#unsealedCount });
    this.#unsealed = [];
    this.#unsealedCount = 0;
  }

  /** The log is safe up to there: what is covered by that is to be written, before anything that is taken later. */
  takeDurable(durableOffset = 0): readonly BufferedPart[] {
    const firstPending = this.#sealed.findIndex(({ requiredOffset }) => requiredOffset > durableOffset);
    const batches = this.#sealed.splice(0, firstPending < 0 ? this.#sealed.length : firstPending);
    for (const { count } of batches) this.count -= count;
    return batches.length === 1 ? batches[0]!.parts : batches.flatMap(({ parts }) => parts);
  }

  /** Nobody is told what is not safe. @returns what does not go out */
  drop(): readonly BufferedPart[] {
    this.seal();
    this.byteCount = 0;
    return this.takeDurable(Infinity);
  }

  /** @param next where they go from here; undefined = to their sockets */
  write(parts: readonly BufferedPart[], next?: OutputBuffer): void {
    if (parts.length === 0) return;
    if (next === undefined) writeBatch.flush(); // what was sent before it had to wait
    for (const part of parts) {
      if (!(part instanceof GatheredOutput)) {
        if (next === undefined) part();
        else next.afterAll(part);
        continue;
      }
      this.byteCount -= part.length;
      part.write(next);
      if (part.hasDefaultCapacity && this.#spare.length < MAX_SPARE_BUFFERS) this.#spare.push(part);
    }
  }
}
