// Finds the key arguments of a request and their access flags, for cluster routing and COMMAND GETKEYS. For
// most commands, the keys follow from three numbers: first key, last key and step. The remaining commands use
// their key specs, or a "finder" function where the specs are not sufficient.
import type { Command, KeyFlag, KeySpec } from "./row.ts";
import type { CommandTable } from "./table.ts";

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
 * Fills `found` with the keys by which a request is routed. The request must be for command `id` and must
 * have passed the arity check. Shard channels (flagged `not_key`) are included, because they are routed by
 * slot too.
 *
 * Like Redis, routing prefers the command's finder, whereas COMMAND GETKEYS prefers the key specs. Routing
 * happens before the options are validated, and the two methods can return different keys for a malformed
 * request.
 * @returns false if the request is malformed, in which case `found` is empty
 */
export function findKeys(table: CommandTable, id: number, words: Words, found: KeyPositions): boolean {
  found.clear();
  const { keys = [] } = table.rows[id]!.command;
  const finder = table.finders[id];
  if (finder === undefined && table.hasPlainKeys[id] === 1)
    return addPlain(table, id, keys, words.count, found);
  if (finder === undefined ? followSpecs(keys, words, found) : finder(words, found)) return true;
  found.clear();
  return false;
}

/** Like `findKeys`, but tries the key specs first, as COMMAND GETKEYS does. */
export function findKeysBySpecs(table: CommandTable, id: number, words: Words, found: KeyPositions): boolean {
  found.clear();
  const { keys = [] } = table.rows[id]!.command;
  const isComplete = !keys.some(({ flags }) => flags.includes("variable_flags"));
  if (isComplete && keys.length > 0 && followSpecs(keys, words, found)) return true;
  found.clear();
  if (table.finders[id]?.(words, found) ?? keys.length === 0) return true;
  found.clear();
  return false;
}

/** Adds the keys given by the first key, last key and step, without allocating. */
function addPlain(
  table: CommandTable,
  id: number,
  keys: readonly KeySpec[],
  count: number,
  found: KeyPositions,
): boolean {
  if (keys.length === 0) return true;
  const first = table.firstKey[id]!;
  const step = table.keyStep[id]!;
  let last = table.lastKey[id]!;
  if (last < 0) last += count;
  if (last >= count || last < first || first >= count) return false;
  for (let at = first, n = 0; at <= last; at += step, n++) {
    found.add(at, keys[n < keys.length ? n : keys.length - 1]!.flags);
  }
  return true;
}

function followSpecs(specs: readonly KeySpec[], words: Words, found: KeyPositions): boolean {
  for (const spec of specs) {
    const first = beginOf(spec, words);
    if (first === undefined) return false;
    if (first === 0) continue; // the spec's keyword is absent
    if (!addFound(spec, first, words, found) || spec.flags.includes("incomplete")) return false;
  }
  return true;
}

/**
 * Returns the argument index at which a spec's keys begin: 0 if its keyword is absent, undefined if the
 * spec's position is "unknown".
 */
function beginOf({ begin }: KeySpec, words: Words): number | undefined {
  if (begin === "unknown") return undefined;
  if ("index" in begin) return begin.index;
  const { keyword, startFrom } = begin;
  const step = startFrom > 0 ? 1 : -1;
  const end = startFrom > 0 ? words.count - 1 : 1;
  const start = startFrom > 0 ? startFrom : words.count + startFrom;
  for (let at = start; (end - at) * step > 0; at += step) if (words.is(at, keyword)) return at + 1;
  return 0;
}

function addFound({ find, flags }: KeySpec, begin: number, words: Words, found: KeyPositions): boolean {
  if (find === "unknown") return false;
  let first = begin;
  let last: number;
  let step: number;
  if ("range" in find) {
    const [lastKey, stride, limit] = find.range;
    step = stride;
    if (lastKey >= 0) last = first + lastKey;
    else
      last =
        limit === 0 ? words.count + lastKey : first + Math.trunc((words.count - first) / limit) + lastKey;
  } else {
    const [countIndex, firstKey, stride] = find.keynum;
    step = stride;
    const count = first + countIndex < words.count ? words.integer(first + countIndex) : undefined;
    if (count === undefined || count < 0n) return false;
    first += firstKey;
    last = first + (Number(count) - 1) * step;
  }
  if (last >= words.count || last < first || first >= words.count) return false;
  for (let at = first; at <= last; at += step) found.add(at, flags);
  return true;
}

/**
 * Returns the finder that routing uses instead of a command's key specs, or undefined if routing needs no
 * finder. A command's custom finder has priority. For a command with a `numkeys` argument, a finder is built
 * that parses `numkeys` like C's `atoi`. That finder adds the counted keys first, and then any key at a fixed
 * position, such as the destination in `ZUNIONSTORE destination numkeys key ...`.
 */
export function finderOf({ keys = [], findKeys: finder }: Command): KeyFinder | undefined {
  if (finder !== undefined) return finder;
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
function asInt(value: bigint): number {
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
