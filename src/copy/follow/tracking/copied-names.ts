// A Bloom filter of key names. With ten million names, it mistakes about one other name in 3000 for one of them.
import { hashOf } from "../../name-hash.ts";

const BITS = 2 ** 28;
const MULTIPLIERS = [0x85ebca6b, 0xc2b2ae35, 0x9e3779b1, 0x27d4eb2f];

const bitsOf = (key: Uint8Array): number[] => MULTIPLIERS.map((each) => hashOf(key, 1, each) % BITS);

export class CopiedNames {
  readonly #bytes = new Uint8Array(BITS / 8);

  add(keys: readonly Uint8Array[]): void {
    for (const bit of keys.flatMap(bitsOf)) this.#bytes[bit >>> 3]! |= 1 << (bit & 7);
  }

  mayHave(key: Uint8Array): boolean {
    return bitsOf(key).every((bit) => (this.#bytes[bit >>> 3]! & (1 << (bit & 7))) !== 0);
  }
}
