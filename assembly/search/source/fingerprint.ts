// Fingerprints of a document's values, by which an index recognises the fields that a write has not changed. They are
// keyed with the node's secret seed and never leave the node, so a client cannot construct a collision.
import { SOURCE_MAX_BYTES } from "../../abi";
import { hashOf } from "../../base/siphash";

const BLOCK_WORDS: u32 = 64;
/** Without this bit, any word is a finite double, which JavaScript compares exactly. */
const EXPONENT_BIT: u64 = 1 << 62;

/** Hashes a sequence of words in blocks. Each block starts with the hash of the previous block. */
@unmanaged
export class Fingerprint {
  /** The size of all values since the document was opened. */
  bytes: f64;
  private words: u32;

  /** @param previous the fingerprint to continue, or 0 */
  begin(previous: f64): void {
    store<f64>(BLOCK, previous);
    this.words = 1;
  }

  add(word: u64): void {
    if (this.words == BLOCK_WORDS) this.begin(this.end());
    store<u64>(BLOCK + (this.words++ << 3), word);
  }

  addText(text: usize, length: u32): void {
    this.bytes += length;
    if (!this.isTooLarge()) this.add(hashOf(text, length));
  }

  /** True if the document cannot be indexed, so that reading more of it is useless. */
  @inline isTooLarge(): bool {
    return this.bytes > SOURCE_MAX_BYTES;
  }

  /** Returns NaN if the document is too large. */
  end(): f64 {
    return this.isTooLarge() ? NaN : reinterpret<f64>(hashOf(BLOCK, this.words << 3) & ~EXPONENT_BIT);
  }
}

const BLOCK: usize = memory.data(BLOCK_WORDS << 3, 8);
export const FINGERPRINT = changetype<Fingerprint>(memory.data(offsetof<Fingerprint>(), 8));
