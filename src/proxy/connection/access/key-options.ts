// For some commands, options determine the keys or the access to them. The permission check is valid only if
// the shard parses these options as the proxy does.
import { type KeyFinder, KeyPositions, WordsFrom } from "../../../commands/key-finders.ts";
import type { Args } from "../../../engine/args.ts";

/** Redis compares an option only up to its first NUL byte, so it accepts `STORE\0x` as STORE. */
class NulDetectingWords extends WordsFrom {
  hasNulInOption = false;

  constructor(private readonly args: Args) {
    super(args, 0);
  }

  override is(index: number, word: string): boolean {
    const { args } = this;
    const { length } = word;
    if (index < args.count && args.length(index) > length && args.buffer[args.ptr(index) + length] === 0)
      this.hasNulInOption ||= args.latin1(index).slice(0, length).toUpperCase() === word;
    return args.is(index, word);
  }
}

const ignoredKeys = new KeyPositions();

/** False if an option contains a NUL byte, or if the finder rejects a request that a newer shard may accept. */
export function hasUnambiguousKeys(findKeys: KeyFinder, args: Args): boolean {
  const words = new NulDetectingWords(args);
  ignoredKeys.clear();
  return findKeys(words, ignoredKeys) && !words.hasNulInOption;
}
