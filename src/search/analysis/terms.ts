// The terms that stand for a word, in documents and in queries alike. All texts are byte strings.
import { doubleMetaphone } from "double-metaphone";
import { bytesOf, byteText, fromUnicode, toUnicode } from "../../base/byte-text.ts";
import { DERIVED_MARKS } from "../../engine/search/model.ts";
import type { IndexDefinition } from "../definition/model.ts";
import { type Language, stemmerOf } from "./languages.ts";

/** A longer word has no stem and no phonetic code. */
const MAX_DERIVED_BYTES = 64;
const PHONETIC_CODE_LENGTH = 4;
/** The start of a word from which its code is computed. Double Metaphone is slow, and the rest is cut anyway. */
const PHONETIC_INPUT_BYTES = 24;

const DEFAULT_STOP_WORDS =
  "a an and are as at be but by for if in into is it no not of on or such that the their then there these they " +
  "this to was will with";

/** The term of an empty value in an INDEXEMPTY field of the type TEXT. */
export const EMPTY_TERM = DERIVED_MARKS.absence;

/** Returns the term of the documents that lack the INDEXMISSING field at a position of the schema. */
export const missingTerm = (position: number): string => DERIVED_MARKS.absence + position;

const NON_ASCII = /[\x80-\xff]/;

const isAscii = (text: string): boolean => !NON_ASCII.test(text);

/** In text that is not valid UTF-8, only the ASCII letters change. */
export function lowerCase(text: string): string {
  if (isAscii(text)) return text.toLowerCase();
  // `toLowerCase` has a special form for a sigma at the end of a word, with which a prefix would not match.
  const lowered = mapUnicode(text, (unicode) => unicode.replaceAll("\u03a3", "\u03c3").toLowerCase());
  if (lowered !== undefined) return lowered;
  // `lowerAscii` would take a second for a large value.
  const bytes = bytesOf(text);
  for (let at = 0; at < bytes.length; at++) if (bytes[at]! >= 65 && bytes[at]! <= 90) bytes[at]! += 32;
  return byteText(bytes);
}

/** Returns the form by which a SORTABLE field sorts. Unlike `lowerCase`, it expands letters such as the sharp s. */
export const foldCase = (text: string): string =>
  lowerCase(isAscii(text) ? text : (mapUnicode(text, (unicode) => unicode.toUpperCase()) ?? text));

/** Returns the stem of a lower-case word, with its mark, even if the word is its own stem. */
export function stemTerm(word: string, language: Language): string | undefined {
  if (word.length > MAX_DERIVED_BYTES) return undefined;
  const stem = stemmerOf(language);
  // In other languages, an ASCII word can have a stem that is not ASCII: the Turkish `sonucu` has `sonuç`.
  const stemmed = language === "english" && isAscii(word) ? stem(word) : mapUnicode(word, stem);
  return stemmed ? DERIVED_MARKS.stem + stemmed : undefined;
}

/** Returns the primary Double Metaphone code of a word, with its mark. Undefined if no letter of it has a code. */
export function phoneticTerm(word: string): string | undefined {
  if (word.length > MAX_DERIVED_BYTES) return undefined;
  const [code] = doubleMetaphone(word.slice(0, PHONETIC_INPUT_BYTES).replace(/[\x80-\xff]/g, "?"));
  return code === "" ? undefined : DERIVED_MARKS.phonetic + code.slice(0, PHONETIC_CODE_LENGTH);
}

const stopWordSets = new WeakMap<IndexDefinition, ReadonlySet<string>>();

export function stopWordsOf(definition: IndexDefinition): ReadonlySet<string> {
  let words = stopWordSets.get(definition);
  if (words === undefined) {
    words = new Set(definition.stopWords ?? DEFAULT_STOP_WORDS.split(" "));
    stopWordSets.set(definition, words);
  }
  return words;
}

/** Ignores the case of the word. */
export const isStopWord = (definition: IndexDefinition, word: string): boolean =>
  stopWordsOf(definition).has(lowerCase(word));

/** Applies a function to the characters of UTF-8 text. Returns undefined if the text is not valid UTF-8. */
function mapUnicode(text: string, map: (unicode: string) => string): string | undefined {
  const unicode = toUnicode(text);
  return unicode.includes("\ufffd") && fromUnicode(unicode) !== text ? undefined : fromUnicode(map(unicode));
}
