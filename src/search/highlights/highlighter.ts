// Applies HIGHLIGHT and SUMMARIZE to the fields of a result. The index stores no byte offsets, so the returned text
// is split into words again. Words end at ASCII bytes, so no tag or fragment splits a UTF-8 character.
import type { Source } from "../../engine/search/source.ts";
import type { Language } from "../analysis/languages.ts";
import { stopWordsOf } from "../analysis/terms.ts";
import { forEachSpelling, wordOf } from "../analysis/text.ts";
import type { IndexDefinition, TextField } from "../definition/model.ts";
import type { HighlightTags, Markup, SummaryFormat } from "../query/markup.ts";
import type { SearchRequest } from "../query/request.ts";
import { fieldTableOf } from "../query/resolve/fields.ts";
import type { Budget } from "../results/budget.ts";
import type { Content } from "../results/model.ts";
import { type ByteRange, fragmentsOf, type Match, type ScannedText } from "./fragments.ts";
import { WordMatcher } from "./matcher.ts";

/** The work for a word besides its bytes, for `Budget.work`. */
const WORD_WORK = 16;
const NO_TAGS: HighlightTags = { open: "", close: "" };

/** What happens to one returned value. A schema can index the value under several names. */
interface Target {
  readonly fields: readonly TextField[];
  readonly tags: HighlightTags | undefined;
  readonly format: SummaryFormat | undefined;
}

/** Serves one query. `apply` throws a ReplyError if the query exceeds its budget. */
export class Highlighter {
  /** By the label in the reply. */
  readonly #targets = new Map<string, Target>();
  readonly #matcher: WordMatcher;

  constructor(
    private readonly definition: IndexDefinition,
    { filter, content, distanceName }: SearchRequest,
    { tagsOf, formatOf }: Markup,
    private readonly budget: Budget,
  ) {
    this.#matcher = new WordMatcher(filter, budget);
    const texts = definition.fields.filter((field) => field.type === "TEXT");
    const isListed = typeof content !== "string";
    const all = texts.map(({ identifier }) => ({ source: identifier, label: identifier }));
    for (const { source, label } of isListed ? content : all) {
      const key = isListed && fieldTableOf(definition).byName.has(source) ? "name" : "identifier";
      const fields = texts.filter((field) => field[key] === source);
      const tags = fields.map(({ name }) => tagsOf(name)).find(Boolean);
      const format = fields.map(({ name }) => formatOf(name)).find(Boolean);
      if (source !== distanceName && (tags ?? format)) this.#targets.set(label, { fields, tags, format });
    }
  }

  apply(content: Content, source: Source, language: Language): Content {
    return content.map(([label, value]) => {
      const target = this.#targets.get(label);
      if (target === undefined || value === null || !isString(source, target)) return [label, value];
      return [label, this.#rewrite(value, target, language)];
    });
  }

  #rewrite(text: string, { fields, tags = NO_TAGS, format }: Target, language: Language): string {
    const scanned = this.#scan(text, fields, language);
    const { starts, ends, matches } = scanned;
    const { ranges, separator } = rangesOf(scanned, format);
    // A summary may refer to the memory of its text, so the whole text counts.
    this.budget.keep(text.length + ranges.length * separator.length);
    const plain = (start: number, end: number): string =>
      format === undefined ? text.slice(start, end) : text.slice(start, end).replace(/[\t-\r ]+/g, " ");
    const parts: string[] = [];
    let next = 0;
    for (let [start, end] of ranges) {
      for (; next < matches.length && ends[matches[next]!.at]! <= end; next++) {
        const { at } = matches[next]!;
        if (starts[at]! < start) continue;
        this.budget.keep(tags.open.length + tags.close.length);
        parts.push(plain(start, starts[at]!), tags.open, plain(starts[at]!, ends[at]!), tags.close);
        start = ends[at]!;
      }
      parts.push(plain(start, end), separator);
    }
    const result = parts.join("");
    this.budget.release(result.length); // the caller accounts for every returned value
    return result;
  }

  #scan(text: string, fields: readonly TextField[], language: Language): ScannedText {
    const stopWords = stopWordsOf(this.definition);
    const indexed = fields.filter(({ isIndexed }) => isIndexed);
    const [starts, ends, matches] = [[] as number[], [] as number[], [] as Match[]];
    /** By spelling: the word if the query matches it, or else "". */
    const known = new Map<string, string>();
    forEachSpelling(text, (spelling, start) => {
      this.budget.work(WORD_WORK + spelling.length);
      // A line break beside a word is a part of its spelling.
      let end = start + spelling.length;
      while (start < end && text.charCodeAt(start) < 32) start++;
      while (start < end && text.charCodeAt(end - 1) < 32) end--;
      if (start === end) return;
      let matched = indexed.length === 0 ? "" : known.get(spelling);
      if (matched === undefined) {
        const word = wordOf(spelling);
        const isMatch = (field: TextField): boolean => this.#matcher.matches(word, field, language);
        known.set(spelling, (matched = !stopWords.has(word) && indexed.some(isMatch) ? word : ""));
      }
      if (matched !== "") matches.push({ at: starts.length, word: matched });
      starts.push(start);
      ends.push(end);
    });
    return { length: text.length, starts, ends, matches };
  }
}

/** A tag inside the serialization of a JSON array could make it invalid. */
function isString(source: Source, { fields }: Target): boolean {
  if (source.type === "HASH") return true;
  const [cell] = source.match(fields[0]!.identifier, 1);
  return cell !== undefined && source.typeOf(cell) === "string";
}

/** Returns the parts of a text to show, and what follows each. Without a match, a summary is the text's start. */
function rangesOf(
  text: ScannedText,
  format: SummaryFormat | undefined,
): { ranges: ByteRange[]; separator: string } {
  const whole = { ranges: [[0, text.length] as const], separator: "" };
  if (format === undefined) return whole;
  const { fragments, words, separator } = format;
  if (text.matches.length > 0) return { ranges: fragmentsOf(text, format), separator };
  const shown = fragments * words;
  return text.ends.length <= shown ? whole : { ranges: [[0, text.ends[shown - 1]!]], separator };
}
