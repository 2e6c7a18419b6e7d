// Ranks keys by CPU time, bytes and requests. Each access is buffered as a sample, because its duration is
// known only after its request is gone. Ranking the samples in bulk also lets the cache misses overlap.
import type { HotKeyMetric } from "../../../commands/hot-keys.ts";
import { monotonicMs } from "../../../io/clock.ts";
import { TopKeys } from "./top-keys.ts";

/** A longer key is tracked and reported as its prefix of this length. */
export const MAX_NAME_BYTES = 8192;
const MAX_SAMPLES = 1024;
const NAME_BUFFER_BYTES = 65_536;
const ONE_PER_SAMPLE = new Float64Array(MAX_SAMPLES).fill(1);

function mix(hash: number, word: number): number {
  const product = Math.imul(hash ^ word, 0x9e3779b1);
  return product ^ (product >>> 15);
}

export class KeyRankings {
  readonly byCpu: TopKeys | undefined;
  readonly byNetwork: TopKeys | undefined;
  readonly byRequests: TopKeys | undefined;
  /** The time spent ranking samples. */
  rankingMs = 0;
  readonly #names = new DataView(new ArrayBuffer(NAME_BUFFER_BYTES));
  /** The name of sample i extends from offset i to offset i + 1. */
  readonly #nameOffsets = new Int32Array(MAX_SAMPLES + 1);
  readonly #hashes = new Int32Array(MAX_SAMPLES);
  readonly #bytes = new Float64Array(MAX_SAMPLES);
  /** Until a sample is timed, this is the key's share of its call. */
  readonly #us = new Float64Array(MAX_SAMPLES);
  #count = 0;
  #timedCount = 0;

  constructor(
    metrics: ReadonlySet<HotKeyMetric>,
    private readonly seed: number,
  ) {
    const nameOf = (i: number): Uint8Array =>
      new Uint8Array(this.#names.buffer.slice(this.#nameOffsets[i], this.#nameOffsets[i + 1]));
    this.byCpu = metrics.has("CPU") ? new TopKeys(nameOf) : undefined;
    this.byNetwork = metrics.has("NET") ? new TopKeys(nameOf) : undefined;
    this.byRequests = metrics.has("REQUESTS") ? new TopKeys(nameOf) : undefined;
  }

  /** If true, `setDuration` must be called before the next `add`. */
  get isFull(): boolean {
    return (
      this.#count === MAX_SAMPLES || this.#nameOffsets[this.#count]! > NAME_BUFFER_BYTES - MAX_NAME_BYTES
    );
  }

  /** Adds a sample for the key at `ptr`. `share` is the key's fraction of the duration of its call. */
  add(memory: DataView, ptr: number, length: number, share: number, bytes: number): void {
    const i = this.#count++;
    const offset = this.#nameOffsets[i]!;
    const nameBytes = Math.min(length, MAX_NAME_BYTES);
    this.#nameOffsets[i + 1] = offset + nameBytes;
    this.#hashes[i] = this.#copyAndHash(memory, ptr, nameBytes, offset);
    this.#us[i] = share;
    this.#bytes[i] = bytes;
  }

  /** Times the samples that were added since the last call. */
  setDuration(usPerCall: number): void {
    const count = this.#count;
    for (let i = this.#timedCount; i < count; i++) this.#us[i]! *= usPerCall;
    this.#timedCount = count;
    if (count >= MAX_SAMPLES / 2 || this.isFull) this.flush();
  }

  /** Ranks the samples, which must all be timed. */
  flush(): void {
    const startMs = monotonicMs();
    if (this.byCpu !== undefined) this.#rank(this.byCpu, this.#us);
    if (this.byNetwork !== undefined) this.#rank(this.byNetwork, this.#bytes);
    if (this.byRequests !== undefined) this.#rank(this.byRequests, ONE_PER_SAMPLE);
    this.#count = this.#timedCount = 0;
    this.rankingMs += monotonicMs() - startMs;
  }

  #rank(top: TopKeys, weights: Float64Array): void {
    const [hashes, count] = [this.#hashes, this.#count];
    for (let i = 0; i < count; i++) top.add(i, hashes[i]!, weights[i]!);
  }

  #copyAndHash(memory: DataView, ptr: number, length: number, offset: number): number {
    const names = this.#names;
    let hash = mix(this.seed, length);
    let at = 0;
    for (; at + 4 <= length; at += 4) {
      const word = memory.getInt32(ptr + at, true);
      names.setInt32(offset + at, word, true);
      hash = mix(hash, word);
    }
    for (; at < length; at++) {
      const byte = memory.getUint8(ptr + at);
      names.setUint8(offset + at, byte);
      hash = mix(hash, byte);
    }
    return mix(hash, 0);
  }
}
