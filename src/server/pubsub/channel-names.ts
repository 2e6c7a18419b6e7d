// Converts channel names from bytes to strings. Recent names are cached, so that publishing to a busy channel
// allocates no string.
import type { Args } from "../../engine/args.ts";

const INDEX_BITS = 10;
/** Longer names are not cached. */
const MAX_NAME_BYTES = 128;
const HASH_FACTOR = 0x9e3779b1;

export class ChannelNames {
  /** A direct-mapped cache: a name replaces the previous name with the same hash. */
  readonly #names: string[] = Array<string>(1 << INDEX_BITS).fill("");

  /** Returns the same string as `args.latin1(index)`. */
  read(args: Args, index: number): string {
    const length = args.length(index);
    if (length > MAX_NAME_BYTES) return args.latin1(index);
    const { buffer } = args;
    const ptr = args.ptr(index);
    let hash = 0;
    for (let i = 0; i < length; i++) hash = Math.imul(hash ^ buffer[ptr + i]!, HASH_FACTOR);
    const at = hash >>> (32 - INDEX_BITS);
    const cached = this.#names[at]!;
    return args.equals(index, cached) ? cached : (this.#names[at] = args.latin1(index));
  }
}
