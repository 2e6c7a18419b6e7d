// Estimates how far a server can compress the nodes of lists. The size of an RDB file does not show that, because
// `rdbcompression` may have been off.
import { builtin } from "../../io/runtime.ts";

/** The default size of a list node, which a server compresses on its own. */
const SAMPLE_BYTES = 8192;
const BYTES_PER_SAMPLE = 16 * SAMPLE_BYTES;

export class Compressibility {
  #ratio = 0;
  #bytesUntilSample = 0;

  /** Returns the compressed size as a fraction of the size. Between two samples, returns the last result. */
  ratioOf(bytes: Uint8Array): number {
    this.#bytesUntilSample -= bytes.length;
    if (this.#bytesUntilSample >= 0) return this.#ratio;
    this.#bytesUntilSample = BYTES_PER_SAMPLE;
    const sample = bytes.subarray(0, SAMPLE_BYTES);
    const { deflateRawSync, constants } = builtin("node:zlib");
    // With fixed Huffman codes, deflate gains only from repetitions, like the servers' LZF.
    const { length } = deflateRawSync(sample, { strategy: constants.Z_FIXED });
    return (this.#ratio = Math.min(1, length / sample.length));
  }
}
