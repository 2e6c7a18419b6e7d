// Splits the TEXT fields of one document into words, and collects the occurrences of their terms.
import { type Occurrences, positionOf } from "../../engine/search/model.ts";
import { byteText } from "../../resp/byte-text.ts";
import type { TextField } from "../definition/model.ts";
import { isAscii, lowerCase, phoneticTerm, stemTerm } from "./terms.ts";

/** A shorter word of a document has no stem, or no phonetic code. */
const MIN_STEMMED_BYTES = 4;
const MIN_PHONETIC_BYTES = 3;
/** The share of a field's weight with which a stem counts. */
const STEM_FACTOR = 0.2;

const [LETTER, SEPARATOR, CONTROL, ESCAPE] = [0, 1, 2, 3];
const SEPARATORS = " \t!\"#$%&'()*+,-./:;<=>?@[]^`{|}~";

let byteClasses: Uint8Array | undefined;

function classOf(_: unknown, byte: number): number {
  const character = String.fromCharCode(byte);
  if (SEPARATORS.includes(character)) return SEPARATOR;
  if (byte < 32 || byte === 127) return CONTROL;
  return character === "\\" ? ESCAPE : LETTER;
}

/**
 * Visits the words of a text, in lower case. A backslash makes the next byte a part of the word. As in RediSearch,
 * control characters other than the tab are removed, so a line break does not separate words.
 */
export function forEachWord(text: string, visit: (word: string) => void): void {
  const classes = (byteClasses ??= Uint8Array.from({ length: 256 }, classOf));
  const isLowered = isAscii(text);
  const input = isLowered ? text.toLowerCase() : text;
  for (let start = 0, end = 0; start < input.length; start = ++end) {
    let isPlain = true;
    for (; end < input.length; end++) {
      const byteClass = classes[input.charCodeAt(end)];
      if (byteClass === LETTER) continue;
      if (byteClass === SEPARATOR) break;
      if (byteClass === ESCAPE) end++;
      isPlain = false;
    }
    const word = isPlain ? input.slice(start, end) : unescape(input.slice(start, end), classes);
    if (word !== "") visit(isLowered ? word : lowerCase(word));
  }
}

function unescape(word: string, classes: Uint8Array): string {
  const bytes = new Uint8Array(word.length);
  let length = 0;
  for (let i = 0; i < word.length; i++) {
    if (word[i] === "\\" && ++i === word.length) break;
    const byte = word.charCodeAt(i);
    if (byte >= 32 && classes[byte] !== CONTROL) bytes[length++] = byte;
  }
  return byteText(bytes, 0, length);
}

export class TermCollector {
  readonly terms = new Map<string, Occurrences>();
  /** The sum of the words' weights. Stop words and derived terms do not count. */
  length = 0;

  constructor(private readonly stopWords: ReadonlySet<string>) {}

  /** Adds all values of a field. Call it in the order of the schema, so that positions ascend. */
  add(field: TextField, texts: readonly string[]): void {
    const [weight, stemWeight] = [frequencyOf(field.weight), frequencyOf(field.weight * STEM_FACTOR)];
    const mask = (1 << field.textNumber) >>> 0;
    let position = positionOf(field.textNumber, 0);
    const addWord = (word: string): void => {
      if (this.stopWords.has(word)) return;
      this.#addTerm(word, mask, weight, ++position);
      this.length += weight;
      const stem = field.isStemmed && word.length >= MIN_STEMMED_BYTES ? stemTerm(word) : undefined;
      if (stem !== undefined && stem.slice(1) !== word) this.#addTerm(stem, mask, stemWeight, position);
      const code = field.isPhonetic && word.length >= MIN_PHONETIC_BYTES ? phoneticTerm(word) : undefined;
      if (code !== undefined) this.#addTerm(code, mask, weight, position);
    };
    for (const text of texts) {
      forEachWord(text, addWord);
      position++; // No phrase spans two values.
    }
  }

  #addTerm(term: string, fields: number, frequency: number, position: number): void {
    const known = this.terms.get(term);
    if (known === undefined) return void this.terms.set(term, { fields, frequency, positions: [position] });
    known.fields = (known.fields | fields) >>> 0;
    known.frequency += frequency;
    known.positions.push(position);
  }
}

/** As in RediSearch, an occurrence counts a whole number of times, and at least once. */
const frequencyOf = (weight: number): number => Math.max(1, Math.trunc(Math.fround(weight)));
