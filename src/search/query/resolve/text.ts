// Turns words, phrases and patterns into filters on the terms that the index stores.
import {
  ALL_FIELDS,
  type FieldMask,
  type Filter,
  isDerived,
  type TermPattern,
} from "../../../engine/search/model.ts";
import { ReplyError } from "../../../resp/errors.ts";
import { parseNumeric } from "../../analysis/numbers.ts";
import { EMPTY_TERM, lowerCase, phoneticTerm, stemTerm } from "../../analysis/terms.ts";
import { type Token, unescaped } from "../syntax/lexer.ts";
import type { TextCondition } from "../syntax/tree.ts";
import type { Bindings } from "./bindings.ts";
import { combine, NOTHING } from "./combine.ts";
import { commonFields } from "./fields.ts";

/** What a text condition inherits from the expressions around it. */
export interface TextScope {
  readonly fields: FieldMask;
  /** True after `@field:`. INFIELDS only narrows `fields`. */
  readonly isNamed: boolean;
  readonly weight: number;
  /** The `$phonetic` attribute. */
  readonly isPhonetic?: boolean | undefined;
}

/** A shorter prefix, suffix or infix matches nothing. */
export const MIN_AFFIX_BYTES = 2;

export const normalized = (text: string): string => lowerCase(unescaped(text));

export const NEEDS_INDEXEMPTY = new ReplyError(
  "Use `INDEXEMPTY` in field creation in order to index and query for empty strings",
);

/** Only a parameter or a quoted text can contain a mark. It must not select derived terms. */
const isWord = (text: string): boolean => !isDerived(text);

function term(pattern: TermPattern, { fields, weight }: TextScope): Filter {
  return fields === 0 ? NOTHING : { kind: "term", pattern, fields, weight };
}

const exact = (text: string | undefined, scope: TextScope): Filter =>
  text === undefined ? NOTHING : term({ kind: "exact", text }, scope);

/** Returns undefined for a stop word. */
export function textFilter(
  bindings: Bindings,
  condition: TextCondition,
  scope: TextScope,
): Filter | undefined {
  if (condition.kind === "phrase") return phraseFilter(condition.words.map(normalized), scope);
  if (condition.kind === "word") return wordFilter(bindings, condition.value, scope);
  const text = normalized(bindings.text(condition.value));
  if (condition.kind === "fuzzy") return term({ kind: "fuzzy", text, distance: condition.distance }, scope);
  return text.length < MIN_AFFIX_BYTES ? NOTHING : term({ kind: condition.kind, text }, scope);
}

/** The words of a phrase are not stemmed. Stop words are not indexed, so a phrase with one matches nothing. */
function phraseFilter(words: readonly string[], scope: TextScope): Filter {
  if (words.length === 0 || scope.fields === 0 || !words.every(isWord)) return NOTHING;
  if (words.length === 1) return exact(words[0], scope);
  return { kind: "phrase", words: words.map((word) => [word]), fields: scope.fields, weight: scope.weight };
}

function wordFilter(bindings: Bindings, token: Token, scope: TextScope): Filter | undefined {
  if (token.kind === "stopWord" || (token.kind === "word" && bindings.isStopWord(token.text)))
    return undefined;
  const word = normalized(bindings.text(token));
  if (word === "") return emptyFilter(bindings, scope);
  if (!isWord(word)) return NOTHING;
  const { dialect, flags } = bindings.options;
  const isVerbatim = flags.has("VERBATIM") || (dialect === 2 && !Number.isNaN(parseNumeric(word)));
  const derived = isVerbatim ? [] : derivedTerms(bindings, word, scope);
  const synonyms = isVerbatim ? [] : bindings.synonymsOf(word).filter(isWord);
  return combine("or", [exact(word, scope), ...derived, ...synonyms.map((other) => exact(other, scope))]);
}

function emptyFilter({ fields }: Bindings, scope: TextScope): Filter {
  const isRestricted = scope.fields !== ALL_FIELDS && scope.fields !== 0;
  if (isRestricted && commonFields(scope.fields, fields.indexingEmpty) === 0) throw NEEDS_INDEXEMPTY;
  return exact(EMPTY_TERM, { ...scope, fields: commonFields(scope.fields, fields.indexingEmpty) });
}

/**
 * As in RediSearch, nothing is derived for named NOSTEM fields, not even a phonetic code. A query that names no field
 * searches all fields for the stem, so `cups` finds the word `cup` even in a NOSTEM field.
 */
function derivedTerms({ fields, language }: Bindings, word: string, scope: TextScope): Filter[] {
  const { isNamed } = scope;
  const stemmed = isNamed ? { ...scope, fields: commonFields(scope.fields, fields.stemmed) } : scope;
  if (stemmed.fields === 0) return [];
  if (scope.isPhonetic !== undefined && commonFields(scope.fields, fields.phonetic) === 0) {
    throw new ReplyError("field does not support phonetics");
  }
  const byDefault = commonFields(scope.fields, isNamed ? fields.phoneticByName : fields.phonetic) !== 0;
  const stem = stemTerm(word, language);
  // A document has no marked stem for a word that is its own stem.
  const stemAsWord = stem?.slice(1) ?? word;
  return [
    exact((scope.isPhonetic ?? byDefault) ? phoneticTerm(word) : undefined, scope),
    exact(stem, stemmed),
    exact(stemAsWord === word || !isWord(stemAsWord) ? undefined : stemAsWord, stemmed),
  ];
}
