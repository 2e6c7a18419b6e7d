// The value types of directives: how each is parsed, validated and printed. Words and texts are byte strings
// (base/byte-text.ts).
import { isUnicode } from "../base/byte-text.ts";
import { quote, quoteIfNeeded, splitWords } from "../base/words.ts";

/** An invalid value. The message becomes the last part of the CONFIG SET error. */
export class ConfigError extends Error {
  override readonly name = "ConfigError";
}

/** A parsed value, and its text for CONFIG GET. */
export interface Setting<V = unknown> {
  readonly value: V;
  readonly text: string;
  /** The configured text, if it has no effect or only a partial one. The node logs a warning. */
  readonly ignored?: string;
  /** The text as it was given, if `text` may omit a part of the value. */
  readonly given?: string;
}

export interface Kind<V> {
  /**
   * Throws ConfigError.
   * @param words the unquoted arguments after the directive's name
   * @param before the previous setting, for types whose lines accumulate
   */
  parse(words: readonly string[], before?: Setting<V>): Setting<V>;
  /** The words may also be given as one argument. */
  readonly takesMultipleWords?: true;
  /** CONFIG SET and the first line of a file replace the value. Later lines add to it. */
  readonly replacesAtRunTime?: true;
  /** Returns the lines for CONFIG REWRITE, without the directive's name. */
  lines(setting: Setting<V>): readonly string[];
}

const INT64_MAX = 2n ** 63n - 1n;
const UINT64_MAX = 2n ** 64n - 1n;
export const INT_MAX = 2147483647;
/** Maximum of a 64-bit directive. Above 2^53, only the setting's text is exact. */
export const LONG_MAX = INT64_MAX;

function single(words: readonly string[]): string {
  const [word] = words;
  if (word === undefined || words.length > 1) throw new ConfigError("wrong number of arguments");
  return word;
}

/** Returns the words of a list. A single empty word means an empty list. */
export function listWords(words: readonly string[]): readonly string[] {
  return words.length === 1 && words[0] === "" ? [] : words;
}

export function flag(): Kind<boolean> {
  return {
    parse(words) {
      const word = single(words).toLowerCase();
      if (word !== "yes" && word !== "no") throw new ConfigError("argument must be 'yes' or 'no'");
      return { value: word === "yes", text: word };
    },
    lines: ({ text }) => [text],
  };
}

export interface IntegerOptions {
  /** For file modes. */
  readonly octal?: boolean;
  /** Silently clamps valid values to this range, as Redis does for `hz`. */
  readonly clamp?: readonly [low: number, high: number];
  readonly multipleOf?: number;
}

export function integer(
  min: number | bigint,
  max: number | bigint,
  options: IntegerOptions = {},
): Kind<number> {
  return {
    parse(words) {
      const word = single(words);
      const pattern = options.octal === true ? /^[0-7]+$/ : /^(0|-?[1-9][0-9]*)$/;
      const exact = pattern.test(word) ? BigInt(options.octal === true ? `0o${word}` : word) : undefined;
      if (exact === undefined || exact > INT64_MAX || exact < -INT64_MAX - 1n) {
        const wanted = options.octal === true ? "an octal number" : "an integer";
        throw new ConfigError(`argument couldn't be parsed into ${wanted}`);
      }
      if (exact < min || exact > max)
        throw new ConfigError(`argument must be between ${min} and ${max} inclusive`);
      if (exact % BigInt(options.multipleOf ?? 1) !== 0n)
        throw new ConfigError(`argument must be a multiple of ${options.multipleOf}`);
      if (options.clamp !== undefined) {
        const value = Math.min(Math.max(Number(exact), options.clamp[0]), options.clamp[1]);
        return { value, text: String(value) };
      }
      return { value: Number(exact), text: exact.toString(options.octal === true ? 8 : 10) };
    },
    lines: ({ text }) => [text],
  };
}

/** A decimal number between 0 and 1, exclusive. A value above `cap` is silently lowered to it. */
export function fraction(cap: number): Kind<number> {
  return {
    parse(words) {
      const word = single(words);
      const value = Number(word);
      if (!(value > 0 && value < 1))
        throw new ConfigError("argument must be a number between 0 and 1 exclusive");
      return value > cap ? { value: cap, text: String(cap) } : { value, text: word.trim() };
    },
    lines: ({ text }) => [text],
  };
}

/** A finite decimal number that is not negative. */
export function magnitude(): Kind<number> {
  return {
    parse(words) {
      const word = single(words);
      const value = /^[\d.]/.test(word) ? Number(word) : NaN;
      if (!Number.isFinite(value)) throw new ConfigError("argument must be a number that is not negative");
      return { value, text: String(value) };
    },
    lines: ({ text }) => [text],
  };
}

const UNITS: Record<string, bigint> = {
  "": 1n,
  b: 1n,
  k: 1000n,
  kb: 1024n,
  m: 1000n ** 2n,
  mb: 1024n ** 2n,
  g: 1000n ** 3n,
  gb: 1024n ** 3n,
};

/**
 * Parses a size such as `64`, `1k` (1000) or `1kb` (1024) into bytes. Returns undefined if it is invalid. As
 * in Redis, missing digits mean 0, and the number saturates at 64 bits.
 */
export function parseMemory(word: string): bigint | undefined {
  const match = /^([0-9]*)([a-z]*)$/.exec(word.toLowerCase());
  const unit = match === null ? undefined : UNITS[match[2] ?? ""];
  if (match === null || unit === undefined) return undefined;
  const count = BigInt(match[1] || "0");
  const bytes = (count > UINT64_MAX ? UINT64_MAX : count) * unit;
  return bytes > UINT64_MAX ? undefined : bytes;
}

export interface MemoryOptions {
  readonly min?: number;
  readonly max?: number | bigint;
  /** Smaller values are silently raised to this value. */
  readonly atLeast?: number;
  /** Also accepts a percentage. `5%` is stored as -5. */
  readonly percent?: boolean;
  /** Also accepts -1. */
  readonly unlimited?: boolean;
}

export function memory(options: MemoryOptions = {}): Kind<number> {
  const min = BigInt(options.min ?? 0);
  const max = BigInt(options.max ?? INT64_MAX);
  const wanted = options.percent === true ? "memory or percent" : "memory";
  return {
    parse(words) {
      const word = single(words);
      if (options.percent === true && /^[0-9]+%$/.test(word)) {
        const share = Number(word.slice(0, -1));
        if (share > 100) throw new ConfigError("percentage argument must be less or equal to 100");
        return { value: -share, text: `${share}%` };
      }
      if (options.unlimited === true && word === "-1") return { value: -1, text: word };
      const bytes = parseMemory(word);
      if (bytes === undefined) throw new ConfigError(`argument must be a ${wanted} value`);
      if (bytes < min || bytes > max)
        throw new ConfigError(`argument must be between ${min} and ${max} inclusive`);
      const value = Math.max(Number(bytes), options.atLeast ?? 0);
      return { value, text: value === Number(bytes) ? String(bytes) : String(value) };
    },
    lines: ({ text }) => [shortMemory(text)],
  };
}

/** Formats a size in the largest unit that divides it, like CONFIG REWRITE. */
function shortMemory(text: string): string {
  if (!/^[1-9][0-9]*$/.test(text)) return text;
  const bytes = BigInt(text);
  for (const unit of ["gb", "mb", "kb"]) {
    const size = UNITS[unit] ?? 1n;
    if (bytes % size === 0n) return `${bytes / size}${unit}`;
  }
  return text;
}

export function choice<const W extends string>(...options: readonly W[]): Kind<W> {
  return extendedChoice(options, []);
}

/** The only value that is left of a choice. */
export function soleValue<const W extends string>(value: W, refusal: string): Kind<W> {
  return {
    parse(words) {
      if (single(words) !== value) throw new ConfigError(refusal);
      return { value, text: value };
    },
    lines: ({ text }) => [text],
  };
}

/** @param newer values that only Valkey has. The error message omits them, so that it matches Redis. */
export function extendedChoice<const W extends string>(options: readonly W[], newer: readonly W[]): Kind<W> {
  return {
    parse(words) {
      const word = single(words).toLowerCase();
      const found = [...options, ...newer].find((option) => option === word);
      if (found === undefined) {
        throw new ConfigError(`argument(s) must be one of the following: ${options.join(", ")}`);
      }
      return { value: found, text: found };
    },
    lines: ({ text }) => [text],
  };
}

/**
 * A set of keywords, such as `nosave now`. `validate` returns an error for an invalid combination.
 * @param newer as in `extendedChoice`
 */
export function choices<const W extends string>(
  options: readonly W[],
  validate: (words: readonly W[]) => string | undefined,
  newer: readonly W[] = [],
): Kind<readonly W[]> {
  const all = [...options, ...newer];
  return {
    takesMultipleWords: true,
    parse(words) {
      const found = words.map((word) => all.find((option) => option === word.toLowerCase()));
      const known = all.filter((option) => found.includes(option));
      if (found.length === 0 || found.includes(undefined)) {
        throw new ConfigError(`argument(s) must be one of the following: ${options.join(", ")}`);
      }
      const reason = validate(known);
      if (reason !== undefined) throw new ConfigError(reason);
      return { value: known, text: known.join(" ") };
    },
    lines: ({ text }) => [text],
  };
}

/** Like `anyBytes`, but rejects NUL, at which Redis would silently truncate the value. */
export function string(validate: (word: string) => string | undefined = () => undefined): Kind<string> {
  return anyBytes((word) => (word.includes("\0") ? "argument must not contain a NUL byte" : validate(word)));
}

/** Requires UTF-8, because the runtime's file functions take strings. */
export function fileName(validate: (word: string) => string | undefined = () => undefined): Kind<string> {
  return string((word) => (isUnicode(word) ? validate(word) : "a file name must be valid UTF-8"));
}

/** `validate` returns an error message for an invalid value. */
export function anyBytes(validate: (word: string) => string | undefined = () => undefined): Kind<string> {
  return {
    parse(words) {
      const word = single(words);
      const reason = validate(word);
      if (reason !== undefined) throw new ConfigError(reason);
      return { value: word, text: word };
    },
    lines: (setting) => [quote(setting.text)],
  };
}

/** A list of at most `limit` words, as for `bind`. */
export function list(limit: number, tooManyMessage: string): Kind<readonly string[]> {
  return {
    takesMultipleWords: true,
    parse(words) {
      const value = listWords(words);
      if (value.length > limit) throw new ConfigError(tooManyMessage);
      return { value, text: value.join(" ") };
    },
    lines: ({ value }) => [listText(value)],
  };
}

function listText(words: readonly string[]): string {
  const [only = "", another] = words;
  // A directive's only argument is split into words again when it is read, so it may need a second pair of
  // quotes.
  if (only !== "" && another === undefined && splitWords(only)?.[0] !== only) return quote(quote(only));
  return words.length === 0 ? '""' : words.map(quoteIfNeeded).join(" ");
}

export interface Address {
  readonly host: string;
  readonly port: number;
}

/** `host port`, or `no one` for none. */
export function address(): Kind<Address | undefined> {
  return {
    takesMultipleWords: true,
    parse(words) {
      const [host, port, ...rest] = words;
      if (host === undefined || port === undefined || rest.length > 0)
        throw new ConfigError("wrong number of arguments");
      if (host.toLowerCase() === "no" && port.toLowerCase() === "one") return { value: undefined, text: "" };
      if (!/^[0-9]+$/.test(port) || Number(port) > 65535) throw new ConfigError("Invalid master port");
      return { value: { host, port: Number(port) }, text: `${host} ${port}` };
    },
    lines: ({ value }) => (value === undefined ? [] : [`${quoteIfNeeded(value.host)} ${value.port}`]),
  };
}

/**
 * Accepts a value that slotmesh cannot apply. CONFIG GET shows the substitute, because tools act on it, and CONFIG
 * REWRITE keeps the configured value.
 * @param substituteOf returns the text to apply instead, or undefined if the value is supported
 */
export function withSubstitute<V>(kind: Kind<V>, substituteOf: (value: V) => string | undefined): Kind<V> {
  return {
    parse(words) {
      const setting = kind.parse(words);
      const substitute = substituteOf(setting.value);
      return substitute === undefined ? setting : { ...kind.parse([substitute]), ignored: setting.text };
    },
    lines: (setting) => kind.lines({ ...setting, text: setting.ignored ?? setting.text }),
  };
}
