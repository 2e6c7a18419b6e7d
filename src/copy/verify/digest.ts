// A 128-bit digest. Data in order is chained through the Chaskey permutation, as in a CBC-MAC. Digests of unordered
// data are added. node:crypto would cost more per call than a small key costs in total.
import { randomWords } from "../../io/random.ts";

/** The initial state is random, so no data collides in every run. Digests are comparable only within a process. */
const [SEED_A, SEED_B, SEED_C, SEED_D] = randomWords();
const ROUNDS = 8;
const BLOCK_BYTES = 16;

const double = new Float64Array(1);
const doubleWords = new Int32Array(double.buffer);

const rotate = (word: number, bits: number): number => (word << bits) | (word >>> (32 - bits));

const wordAt = (bytes: Uint8Array, at: number): number =>
  bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);

/** Like `wordAt`, with zeros from `end` on. */
function paddedWordAt(bytes: Uint8Array, at: number, end: number): number {
  let word = 0;
  for (let i = Math.min(at + 4, end) - 1; i >= at; i--) word = (word << 8) | bytes[i]!;
  return word;
}

/** The `mix` methods depend on the order of the calls, and `add` does not. */
export class Digest {
  a = SEED_A | 0;
  b = SEED_B | 0;
  c = SEED_C | 0;
  d = SEED_D | 0;

  /** Returns the empty sum. */
  static zero(): Digest {
    const sum = new Digest();
    sum.a = sum.b = sum.c = sum.d = 0;
    return sum;
  }

  reset(): this {
    this.a = SEED_A | 0;
    this.b = SEED_B | 0;
    this.c = SEED_C | 0;
    this.d = SEED_D | 0;
    return this;
  }

  /** Mixes in bytes[from, to) after their length, so that the boundary between two calls matters. */
  mixBytes(bytes: Uint8Array, from = 0, to = bytes.length): this {
    this.#mix(to - from, 0, 0, 0);
    let at = from;
    for (; at + BLOCK_BYTES <= to; at += BLOCK_BYTES)
      this.#mix(wordAt(bytes, at), wordAt(bytes, at + 4), wordAt(bytes, at + 8), wordAt(bytes, at + 12));
    if (at === to) return this;
    return this.#mix(
      paddedWordAt(bytes, at, to),
      paddedWordAt(bytes, at + 4, to),
      paddedWordAt(bytes, at + 8, to),
      paddedWordAt(bytes, at + 12, to),
    );
  }

  /** -0 counts as 0, because some encodings of a score drop the sign. */
  mixNumber(value: number): this {
    double[0] = value === 0 ? 0 : value;
    return this.#mix(doubleWords[0]!, doubleWords[1]!, 1, 0);
  }

  mixDigest({ a, b, c, d }: Digest): this {
    return this.#mix(a, b, c, d);
  }

  /** Addition, unlike XOR, does not cancel a digest that is added twice. */
  add({ a, b, c, d }: Digest): this {
    this.a = (this.a + a) | 0;
    this.b = (this.b + b) | 0;
    this.c = (this.c + c) | 0;
    this.d = (this.d + d) | 0;
    return this;
  }

  equals({ a, b, c, d }: Digest): boolean {
    return this.a === a && this.b === b && this.c === c && this.d === d;
  }

  #mix(first: number, second: number, third: number, fourth: number): this {
    let a = this.a ^ first;
    let b = this.b ^ second;
    let c = this.c ^ third;
    let d = this.d ^ fourth;
    for (let round = 0; round < ROUNDS; round++) {
      a = (a + b) | 0;
      b = rotate(b, 5) ^ a;
      c = (c + d) | 0;
      d = rotate(d, 8) ^ c;
      a = (rotate(a, 16) + d) | 0;
      d = rotate(d, 13) ^ a;
      c = (c + b) | 0;
      b = rotate(b, 7) ^ c;
      c = rotate(c, 16);
    }
    this.a = a;
    this.b = b;
    this.c = c;
    this.d = d;
    return this;
  }
}
