// Redis-style glob matching on bytes: `*`, `?`, `[a-z]`, `[^a]` and `\` as the escape character. Unlike in
// shell globs, dots and slashes are not special, and an unterminated character class is not an error.

const STAR = 42;
const QUESTION = 63;
const OPEN = 91;
const CLOSE = 93;
const CARET = 94;
const DASH = 45;
const BACKSLASH = 92;

/**
 * The result of matching one pattern element against one byte: whether it matched, and the index of the next
 * element.
 */
interface Step {
  isMatch: boolean;
  next: number;
}

/** Converts a byte to a signed char. Ranges compare signed values as in C, so 0x80 to 0xff sort first. */
function signed(byte: number): number {
  return (byte << 24) >> 24;
}

function lower(byte: number): number {
  return byte >= 65 && byte <= 90 ? byte + 32 : byte;
}

export class Glob {
  /** True if the pattern is `*`. Callers may then skip matching. */
  readonly matchesAll: boolean;
  readonly #pattern: Uint8Array;
  readonly #ignoreCase: boolean;
  /** The number of bytes at the start of the pattern that match only themselves. */
  readonly #prefixLength: number;
  readonly #step: Step = { isMatch: false, next: 0 };

  constructor(pattern: Uint8Array, options: { readonly ignoreCase?: boolean } = {}) {
    this.#pattern = pattern;
    this.#ignoreCase = options.ignoreCase === true;
    const special = pattern.findIndex((byte) => [STAR, QUESTION, OPEN, BACKSLASH].includes(byte));
    this.#prefixLength = this.#ignoreCase ? 0 : special < 0 ? pattern.length : special;
    this.matchesAll = pattern.length === 1 && pattern[0] === STAR;
  }

  /**
   * Returns true if bytes[from, from + length) matches the whole pattern. Empty input matches only the empty
   * pattern.
   */
  matches(bytes: Uint8Array, from = 0, length = bytes.length - from): boolean {
    const pattern = this.#pattern;
    if (length === 0) return pattern.length === 0;
    const end = from + length;
    const step = this.#step;
    let p = this.#prefixLength;
    if (length < p) return false;
    for (let i = 0; i < p; i++) if (bytes[from + i] !== pattern[i]) return false;
    let at = from + p;
    // Backtrack only to the most recent star: it can consume any bytes that an earlier star could.
    let star = -1;
    let starAt = 0;
    while (at < end) {
      if (p < pattern.length && pattern[p] === STAR) {
        star = ++p;
        if (star === pattern.length) return true;
        starAt = at;
        continue;
      }
      if (p < pattern.length) {
        this.#element(p, bytes[at] ?? 0);
        if (step.isMatch) {
          p = step.next;
          at++;
          continue;
        }
      }
      if (star < 0) return false;
      p = star;
      at = ++starAt;
    }
    while (p < pattern.length && pattern[p] === STAR) p++;
    return p === pattern.length;
  }

  /** Matches the element at `p`, which is not a star, against one byte. Stores the result in `#step`. */
  #element(p: number, byte: number): void {
    const pattern = this.#pattern;
    const step = this.#step;
    const head = pattern[p];
    if (head === OPEN) return this.#class(p + 1, byte);
    if (head === QUESTION) {
      step.isMatch = true;
      step.next = p + 1;
      return;
    }
    const literal = head === BACKSLASH && p + 1 < pattern.length ? p + 1 : p;
    step.isMatch = this.#same(pattern[literal] ?? 0, byte);
    step.next = literal + 1;
  }

  /**
   * Matches a character class. `p` is the index after `[`. Without a closing bracket, the class extends to
   * the end of the pattern.
   */
  #class(p: number, byte: number): void {
    const pattern = this.#pattern;
    const negated = pattern[p] === CARET;
    let at = negated ? p + 1 : p;
    let found = false;
    while (at < pattern.length && pattern[at] !== CLOSE) {
      if (pattern[at] === BACKSLASH && at + 1 < pattern.length) {
        found ||= pattern[at + 1] === byte; // an escaped byte is always case-sensitive, as in Redis
        at += 2;
      } else if (at + 2 < pattern.length && pattern[at + 1] === DASH) {
        found ||= this.#within(pattern[at] ?? 0, pattern[at + 2] ?? 0, byte);
        at += 3;
      } else {
        found ||= this.#same(pattern[at] ?? 0, byte);
        at++;
      }
    }
    this.#step.isMatch = found !== negated;
    this.#step.next = Math.min(at + 1, pattern.length);
  }

  #same(a: number, b: number): boolean {
    return a === b || (this.#ignoreCase && lower(a) === lower(b));
  }

  /** Returns true if the byte is in the range. Reversed bounds are swapped before case folding. */
  #within(first: number, last: number, byte: number): boolean {
    const fold = (value: number): number => signed(this.#ignoreCase ? lower(value) : value);
    const ordered = signed(first) <= signed(last);
    const value = fold(byte);
    return value >= fold(ordered ? first : last) && value <= fold(ordered ? last : first);
  }
}
