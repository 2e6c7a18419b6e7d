// Splits the TEXT fields of one document into words, and collects the occurrences of their terms.
import { type Occurrences, positionOf } from "../../engine/search/model.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { TextField } from "../definition/model.ts";
import { lowerCase, lowerUtf8, phoneticTerm, stemTerm } from "./terms.ts";

/** A shorter word of a document has no stem, or no phonetic code. */
const MIN_STEMMED_BYTES = 4;
const MIN_PHONETIC_BYTES = 3;
/** The share of a field's weight with which a stem counts. */
const STEM_FACTOR = 0.2;
/** Bounds the JavaScript heap. A long novel has about 30 000 distinct words and stems. */
const MAX_TERMS = 250_000;
/** The engine stores a length in 32 bits. */
const MAX_LENGTH = 2 ** 32 - 1;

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
  const lowered = lowerUtf8(text);
  const input = lowered ?? text;
  for (let start = 0, end = 0; start < input.length; start = ++end) {
    let isPlain = true;
    for (; end < input.length; end++) {
      const byteClass = classes[input.charCodeAt(end)];
      if (byteClass === LETTER) continue;
      if (byteClass === SEPARATOR) break;
      if (byteClass === ESCAPE) end++;
      isPlain = false;
    }
    const word = isPlain ? input.slice(start, end) : unescape(input.slice(start, end));
    if (word !== "") visit(lowered === undefined ? lowerCase(word) : word);
  }
}

const unescape = (word: string): string => word.replace(/\\([^]?)/g, "$1").replace(/[^ -~\x80-\xff]/g, "");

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
      this.length = Math.min(this.length + weight, MAX_LENGTH);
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
    if (known !== undefined) {
      known.fields = (known.fields | fields) >>> 0;
      known.frequency += frequency;
      known.positions.push(position);
    } else if (this.terms.size < MAX_TERMS)
      this.terms.set(term, { fields, frequency, positions: [position] });
    else throw new ReplyError(`A document is limited to ${MAX_TERMS} distinct terms`);
  }
}

/** As in RediSearch, an occurrence counts a whole number of times, and at least once. */
const frequencyOf = (weight: number): number => Math.max(1, Math.trunc(Math.fround(weight)));
