// Decides which words of a text a query matches. It works on the resolved filter, so every expansion of a query's
// word counts. The patterns behave like the engine's (assembly/search/query/patterns.ts).
import type { FieldMask, Filter, TermPattern } from "../../engine/search/model.ts";
import type { TextField } from "../definition/model.ts";
import type { Language } from "../analysis/languages.ts";
import { derivedTermsOf } from "../analysis/text.ts";
import type { Budget } from "../results/budget.ts";

const MAX_CODE_POINT_BYTES = 4;
/** The work of one test or one derivation besides the bytes of its word, for `Budget.work`. */
const TEST_WORK = 16;
const DERIVATION_WORK = 128;

export class WordMatcher {
  readonly #terms = new Map<string, FieldMask>();
  readonly #patterns: { readonly pattern: TermPattern; readonly fields: FieldMask }[] = [];

  constructor(
    filter: Filter,
    private readonly budget: Budget,
  ) {
    this.#collect(filter);
  }

  /** The word is in lower case, and is not a stop word. */
  matches(word: string, field: TextField, language: Language): boolean {
    const bit = 1 << field.textNumber;
    const isWanted = (term: string | undefined): boolean =>
      term !== undefined && ((this.#terms.get(term) ?? 0) & bit) !== 0;
    this.budget.work(DERIVATION_WORK);
    return (
      isWanted(word) ||
      derivedTermsOf(word, field, language).some(isWanted) ||
      this.#patterns.some(({ pattern, fields }) => this.#fits(word, pattern) && (fields & bit) !== 0)
    );
  }

  /** A negation and the conditions on other types of fields have no words to mark. */
  #collect(filter: Filter): void {
    if (filter.kind === "and" || filter.kind === "or")
      for (const child of filter.children) this.#collect(child);
    else if (filter.kind === "optional") this.#collect(filter.child);
    else if (filter.kind === "phrase") for (const term of filter.words.flat()) this.#add(term, filter.fields);
    else if (filter.kind !== "term") return;
    else if (filter.pattern.kind === "exact") this.#add(filter.pattern.text, filter.fields);
    else this.#patterns.push(filter);
  }

  #add(term: string, fields: FieldMask): void {
    this.#terms.set(term, (this.#terms.get(term) ?? 0) | fields);
  }

  #fits(word: string, pattern: TermPattern): boolean {
    const { text } = pattern;
    this.budget.work(TEST_WORK + word.length);
    if (pattern.kind === "prefix") return word.startsWith(text);
    if (pattern.kind === "suffix") return word.endsWith(text);
    if (pattern.kind === "fuzzy")
      return (
        Math.abs(word.length - text.length) <= pattern.distance * MAX_CODE_POINT_BYTES &&
        isNear(word, 0, text, 0, pattern.distance)
      );
    // `includes` can take quadratic time, during which the timeout would not apply.
    for (let at = 0; at + text.length <= word.length; at++) {
      if (word[at] !== text[0]) continue;
      if (word.startsWith(text, at)) return true;
      this.budget.work(text.length);
    }
    return false;
  }
}

/** Returns true if at most `edits` insertions, deletions and replacements of code points turn one rest into the other. */
function isNear(a: string, aAt: number, b: string, bAt: number, edits: number): boolean {
  let [x, y] = [codePointAt(a, aAt), codePointAt(b, bAt)];
  while (x === y && x !== "") [x, y] = [codePointAt(a, (aAt += x.length)), codePointAt(b, (bAt += y.length))];
  if (x === y || edits === 0) return x === y;
  return (
    isNear(a, aAt + x.length, b, bAt + y.length, edits - 1) ||
    isNear(a, aAt + x.length, b, bAt, edits - 1) ||
    isNear(a, aAt, b, bAt + y.length, edits - 1)
  );
}

/** Returns the bytes of a code point, or "" at the end. A byte that continues no sequence counts as a code point. */
function codePointAt(text: string, at: number): string {
  let end = at + 1;
  if (text.charCodeAt(at) >= 0xc0)
    while (end - at < MAX_CODE_POINT_BYTES && (text.charCodeAt(end) & 0xc0) === 0x80) end++;
  return text.slice(at, end);
}
