// A "finder" is a function that locates the keys of a request where the command's key specs are not sufficient.
import type { KeyFlag, KeySpec } from "./keyspec.ts";

/** Read access to a request's arguments. Index 0 is the command name. */
export interface Words {
  readonly count: number;
  /** Returns true if the argument equals the upper-case `word`, ignoring case. */
  is(index: number, word: string): boolean;
  /** Parses the argument as a 64-bit decimal integer. Returns undefined if it is not one. */
  integer(index: number): bigint | undefined;
  /** Like `integer`, but only for values that a JavaScript number represents exactly. */
  number(index: number): number | undefined;
  /** Returns the argument as a string with one character per byte. */
  latin1(index: number): string;
}

/** A view of a command nested in another command's arguments, such as `get k` in `COMMAND GETKEYS get k`. */
export class WordsFrom implements Words {
  constructor(
    private readonly words: Words,
    private readonly start: number,
  ) {}

  get count(): number {
    return this.words.count - this.start;
  }

  is(index: number, word: string): boolean {
    return this.words.is(this.start + index, word);
  }

  integer(index: number): bigint | undefined {
    return this.words.integer(this.start + index);
  }

  number(index: number): number | undefined {
    return this.words.number(this.start + index);
  }

  latin1(index: number): string {
    return this.words.latin1(this.start + index);
  }
}

/** Adds the keys of a request to `found`. Returns false if the request is malformed. */
export type KeyFinder = (words: Words, found: KeyPositions) => boolean;

/** The argument indexes and flags of a request's keys. An instance is reused across requests. */
export class KeyPositions {
  count = 0;
  #positions = new Uint32Array(64);
  readonly #flags: (readonly KeyFlag[])[] = [];

  clear(): void {
    this.count = 0;
  }

  /** Returns the argument index of the nth key. */
  position(n: number): number {
    return this.#positions[n]!;
  }

  /**
   * The lowest argument index of any key. A finder adds the key with the lowest index either first or last.
   */
  get earliest(): number {
    return Math.min(this.#positions[0]!, this.#positions[this.count - 1]!);
  }

  flags(n: number): readonly KeyFlag[] {
    return this.#flags[n] ?? [];
  }

  add(position: number, flags: readonly KeyFlag[]): void {
    if (this.count === this.#positions.length) {
      const larger = new Uint32Array(this.count * 2);
      larger.set(this.#positions);
      this.#positions = larger;
    }
    this.#flags[this.count] = flags;
    this.#positions[this.count++] = position;
  }
}

/**
 * Returns the finder that routing uses instead of the key specs of a command with a `numkeys` argument, or
 * undefined for other specs. The finder parses `numkeys` like C's `atoi`. It
 * adds the counted keys first, and then any key at a fixed
 * position, such as the destination in `ZUNIONSTORE destination numkeys key ...`.
 */
export function finderOf(keys: readonly KeySpec[]): KeyFinder | undefined {
  let [countAt, first, destination] = [0, 0, 0];
  for (const { begin, find } of keys) {
    if (begin === "unknown" || find === "unknown" || !("index" in begin)) return undefined;
    if ("range" in find) destination = begin.index;
    else if (find.keynum[2] !== 1)
      return undefined; // keys with values, as in MSETEX, follow the spec
    else [countAt, first] = [begin.index + find.keynum[0], begin.index + find.keynum[1]];
  }
  if (countAt === 0) return undefined;
  return (words, found) => {
    const declared = words.number(countAt);
    const count =
      declared !== undefined && Math.abs(declared) < 2 ** 31
        ? declared
        : asInt(words.integer(countAt) ?? leadingInteger(words.latin1(countAt)));
    if (count < 1 || count > words.count - first) return false;
    for (let n = 0; n < count; n++) found.add(first + n, NO_FLAGS);
    if (destination !== 0) found.add(destination, NO_FLAGS);
    return true;
  };
}

/** Keys found through `numkeys` carry no access flags. */
const NO_FLAGS: readonly KeyFlag[] = [];

/** Parses like C's `atoi` on a 64-bit machine: optional whitespace, sign and digits, clamped to 64 bits. */
function leadingInteger(text: string): bigint {
  const digits = /^[\t-\r ]*([+-]?\d+)/.exec(text)?.[1];
  if (digits === undefined) return 0n;
  const value = BigInt(digits.replace("+", ""));
  const [min, max] = [-(2n ** 63n), 2n ** 63n - 1n];
  return value < min ? min : value > max ? max : value;
}

/** Truncates a 64-bit integer to 32 bits, as Redis does when it stores the value in an int. */
export function asInt(value: bigint): number {
  return Number(BigInt.asIntN(32, value));
}

/**
 * Finds the keys in `STREAMS key [key ...] id [id ...]`. It parses the preceding options, because an option's
 * value could also be "STREAMS".
 */
export const findStreamKeys: KeyFinder = (words, found) => {
  let at = 1;
  while (!words.is(at, "STREAMS")) {
    if (words.is(at, "GROUP")) at += 3;
    else if (words.is(at, "BLOCK") || words.is(at, "COUNT") || words.is(at, "CLAIM")) at += 2;
    else if (words.is(at, "MAXCOUNT") || words.is(at, "MAXSIZE")) at += 2;
    else if (words.is(at, "NOACK")) at++;
    else return false;
  }
  const rest = words.count - at - 1;
  if (rest === 0 || rest % 2 !== 0) return false;
  for (let n = 1; n <= rest / 2; n++) found.add(at + n, ["RO", "access"]);
  return true;
};
