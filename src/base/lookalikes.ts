// Detects characters that look like a space, a quote or a hyphen, or are invisible, so that error messages
// can name them. Text pasted from a web page or a word processor often contains them.
import { isUnicode, toUnicode } from "./byte-text.ts";

/** Unicode spaces other than U+0020, and format characters such as the zero-width space. */
const INVISIBLE = String.raw`(?! )[\p{Z}\p{Cf}]`;
const PUNCTUATION = String.raw`[\u2010-\u2015\u2212\u2018-\u201f]`;
const LOOKALIKE = new RegExp(`${INVISIBLE}|${PUNCTUATION}`, "u");
const ANY_INVISIBLE = new RegExp(INVISIBLE, "u");
const AT_WORD_EDGE = new RegExp(`(?<=^|[ \t])${INVISIBLE}|${INVISIBLE}(?=$|[ \t])`, "u");
const QUOTED = /"(?:\\.|[^"\\])*"|'(?:\\'|[^'])*'/gs;

const KINDS: readonly (readonly [pattern: RegExp, name: string, fix: string])[] = [
  [/[\u00a0\u2007\u202f]/, "a no-break space", "replace it with an ordinary space"],
  [/\p{Z}/u, "a Unicode space", "replace it with an ordinary space"],
  [/[\u2018-\u201f]/, "a typographic quote", "replace it with \" or '"],
  [/[\u2010-\u2015\u2212]/, "a typographic dash", "replace it with -"],
  [/\ufeff/, "a byte order mark", "remove it"],
  [/\p{Cf}/u, "an invisible character", "remove it"],
];

/** Describes the first lookalike character in a byte string, if any. */
export const describeLookalike = (line: string): string | undefined => describe(decode(line), LOOKALIKE);

/** Describes the first invisible character or Unicode space in a byte string, if any. */
export const describeInvisible = (line: string): string | undefined => describe(decode(line), ANY_INVISIBLE);

/**
 * Describes an invisible character at the start or end of an unquoted word in a byte string, if any. The
 * character would silently become part of a password or a file name.
 */
export function describeInvisibleMargin(line: string): string | undefined {
  if (!/[\x80-\xff]/.test(line)) return undefined;
  // 0xA0 is a no-break space in Latin-1, but may be part of another character in an unknown encoding.
  if (!isUnicode(line) && /[\x80-\x9f\xa1-\xff]/.test(line)) return undefined;
  const unquoted = decode(line).replace(QUOTED, (quoted) => "_".repeat(quoted.length));
  return describe(unquoted, AT_WORD_EDGE);
}

const decode = (line: string): string => (isUnicode(line) ? toUnicode(line) : line);

function describe(text: string, pattern: RegExp): string | undefined {
  const match = pattern.exec(text);
  if (match === null) return undefined;
  const [, name, fix] = KINDS.find(([kind]) => kind.test(match[0]))!;
  const code = match[0].codePointAt(0)!.toString(16).toUpperCase().padStart(4, "0");
  return `The line contains ${name} (U+${code}) at column ${match.index + 1}: ${fix}`;
}
