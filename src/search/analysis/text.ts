// Splits the TEXT fields of one document into words, and collects the occurrences of their terms.
import { byteText } from "../../base/byte-text.ts";
import { type Occurrences, positionOf } from "../../engine/search/model.ts";
import type { TextField } from "../definition/model.ts";
import type { Language } from "./languages.ts";
import type { DocumentQuotas } from "./quotas.ts";
import { EMPTY_TERM, lowerCase, missingTerm, phoneticTerm, stemTerm } from "./terms.ts";

/** A shorter word of a document has no stem, or no phonetic code. */
const MIN_STEMMED_BYTES = 4;
const MIN_PHONETIC_BYTES = 3;
/** The share of a field's weight with which a stem counts. */
const STEM_FACTOR = 0.2;
/** The words that a slop counts between two values of a JSON array, as in RediSearch. The most words still fit in WORD_BITS. */
const VALUE_GAP = 100;
/** The engine stores a length in 32 bits. */
const MAX_LENGTH = 2 ** 32 - 1;

const [LETTER, SEPARATOR, ESCAPE] = [0, 1, 2];
const SEPARATORS = " \t!\"#$%&'()*+,-./:;<=>?@[]^`{|}~";

let byteClasses: Uint8Array | undefined;

function classOf(_: unknown, byte: number): number {
  const character = String.fromCharCode(byte);
  if (SEPARATORS.includes(character)) return SEPARATOR;
  return character === "\\" ? ESCAPE : LETTER;
}

/** Visits the words of a text as they are spelled. A backslash makes the next byte a part of the word. */
export function forEachSpelling(text: string, visit: (spelling: string, start: number) => void): void {
  const classes = (byteClasses ??= Uint8Array.from({ length: 256 }, classOf));
  for (let start = 0, end = 0; start < text.length; start = ++end) {
    for (; end < text.length; end++) {
      const byteClass = classes[text.charCodeAt(end)];
      if (byteClass === SEPARATOR) break;
      if (byteClass === ESCAPE) end++;
    }
    if (end > start) visit(text.slice(start, end), start);
  }
}

/**
 * Returns a word in lower case and without escapes. As in RediSearch, control characters other than the tab are
 * removed, so a line break does not separate words. The result can be empty.
 */
export function wordOf(spelling: string): string {
  if (!/[^ -[\]-~\x80-\xff]/.test(spelling)) return lowerCase(spelling);
  const bytes = new Uint8Array(spelling.length);
  let length = 0;
  for (let at = 0; at < spelling.length; at++) {
    const byte = spelling.charCodeAt(spelling[at] === "\\" ? ++at : at);
    if (byte >= 32 && byte !== 127) bytes[length++] = byte;
  }
  return lowerCase(byteText(bytes, 0, length));
}

/** Returns the terms that a field stores for a word, besides the word itself. */
export function derivedTermsOf(
  word: string,
  { isStemmed, isPhonetic }: TextField,
  language: Language,
): [stem: string | undefined, code: string | undefined] {
  const stem = isStemmed && word.length >= MIN_STEMMED_BYTES ? stemTerm(word, language) : undefined;
  const code = isPhonetic && word.length >= MIN_PHONETIC_BYTES ? phoneticTerm(word) : undefined;
  return [stem?.slice(1) === word ? undefined : stem, code];
}

/** A term of a word, and what one occurrence of the word adds to its frequency. */
interface WeightedTerm {
  readonly occurrences: Occurrences;
  readonly weight: number;
}

export class TermCollector {
  readonly terms = new Map<string, Occurrences>();
  /** The sum of the words' weights. Stop words and derived terms do not count. */
  length = 0;

  constructor(
    private readonly stopWords: ReadonlySet<string>,
    private readonly language: Language,
    private readonly quotas: DocumentQuotas,
  ) {}

  /** Adds all values of a field. Call it in the order of the schema, so that positions ascend. */
  add(field: TextField, texts: readonly string[]): void {
    const termsBySpelling = new Map<string, readonly WeightedTerm[]>();
    let position = positionOf(field.textNumber, 0);
    const addWord = (spelling: string): void => {
      this.quotas.words.spend(1);
      let terms = termsBySpelling.get(spelling);
      if (terms === undefined) {
        terms = spelling === "" ? [this.#term(field, EMPTY_TERM, 1)] : this.#termsOf(field, wordOf(spelling));
        this.quotas.entries.spend(Math.max(1, terms.length));
        termsBySpelling.set(spelling, terms);
      }
      if (terms.length === 0) return;
      position++;
      this.length = Math.min(this.length + terms[0]!.weight, MAX_LENGTH);
      for (const { occurrences, weight } of terms) {
        occurrences.frequency += weight;
        occurrences.positions.push(position);
      }
    };
    for (const text of texts) {
      const start = position;
      if (text === "" && field.indexesEmpty) addWord(text);
      else forEachSpelling(text, addWord);
      if (position > start) position += VALUE_GAP;
    }
  }

  /** Records that the document lacks the field at a position of the schema. The field can have any type. */
  addMissing(position: number): void {
    this.terms.set(missingTerm(position), { fields: 1, frequency: 1, positions: [], owner: position });
  }

  /** Returns the word and then its derived terms. A stop word has no terms. */
  #termsOf(field: TextField, word: string): WeightedTerm[] {
    if (word === "" || this.stopWords.has(word)) return [];
    const terms = [this.#term(field, word, 1)];
    const [stem, code] = derivedTermsOf(word, field, this.language);
    if (stem !== undefined) terms.push(this.#term(field, stem, STEM_FACTOR));
    if (code !== undefined) terms.push(this.#term(field, code, 1));
    return terms;
  }

  #term(field: TextField, text: string, factor: number): WeightedTerm {
    let occurrences = this.terms.get(text);
    if (occurrences === undefined)
      this.terms.set(text, (occurrences = { fields: 0, frequency: 0, positions: [] }));
    occurrences.fields = (occurrences.fields | (1 << field.textNumber)) >>> 0;
    return { occurrences, weight: frequencyOf(field.weight * factor) };
  }
}

/** As in RediSearch, an occurrence counts a whole number of times, and at least once. */
const frequencyOf = (weight: number): number => Math.max(1, Math.trunc(Math.fround(weight)));

/** Returns what an occurrence in a field adds to the frequency of a word, and of a stem. */
export const weightsOf = ({ weight }: TextField): number[] => [weight, weight * STEM_FACTOR].map(frequencyOf);
