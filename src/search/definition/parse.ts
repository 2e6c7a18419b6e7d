// Parses FT.CREATE. Definitions from files and from other nodes pass through the same parser: see words.ts.
import { ReplyError } from "../../resp/errors.ts";
import { findLanguage, type Language } from "../analysis/languages.ts";
import { parseDecimal } from "../analysis/numbers.ts";
import { lowerCase } from "../analysis/terms.ts";
import { Cursor, isKeyword, unsupported } from "./cursor.ts";
import {
  MAX_ALIASES,
  MAX_DEFINITION_BYTES,
  MAX_IDLE_SECONDS,
  MAX_PREFIXES,
  MAX_STOP_WORDS,
} from "./limits.ts";
import { type IndexDefinition, STORAGE_HINTS } from "./model.ts";
import { parseSchema } from "./schema.ts";
import { mergeSynonyms, type SynonymList } from "./synonyms.ts";
import { definitionWords } from "./words.ts";

/** @param words the arguments of FT.CREATE, starting with the name of the index */
export function parseDefinition(words: readonly string[]): IndexDefinition {
  checkSize(words);
  const cursor = new Cursor(words);
  const name = cursor.word("the index name");
  const options = parseOptions(cursor);
  if (cursor.isAtEnd) throw new ReplyError("No schema found");
  if (!cursor.accept("SCHEMA")) throw new ReplyError(`Unknown argument \`${cursor.word("SCHEMA")}\``);
  const definition = { name, ...options, fields: parseSchema(cursor, options.keyType) };
  // The stored form can be longer, and a definition that was accepted must always load.
  checkSize(definitionWords(definition));
  return definition;
}

/** Normalizes a changed definition. Throws a ReplyError if it exceeds a limit. */
export const validated = (definition: IndexDefinition): IndexDefinition =>
  parseDefinition(definitionWords(definition));

/** Returns the definition with further synonyms. Throws a ReplyError if it exceeds a limit. */
export function withSynonyms(definition: IndexDefinition, list: SynonymList): IndexDefinition {
  const extended = { ...definition, synonyms: mergeSynonyms([list], definition.synonyms) };
  checkSize(definitionWords(extended));
  return extended;
}

function checkSize(words: readonly string[]): void {
  if (words.reduce((bytes, word) => bytes + word.length, 0) > MAX_DEFINITION_BYTES)
    throw new ReplyError(`Index definition is limited to ${MAX_DEFINITION_BYTES} bytes`);
}

/** The last of several occurrences of an option counts. */
function parseOptions(cursor: Cursor): Omit<IndexDefinition, "name" | "fields"> {
  let [keyType, score, language] = ["HASH", "1", "english"];
  let prefixes: string[] = [];
  let stopWords: string[] | undefined;
  let idleSeconds = -1;
  let filter: string | undefined, scoreField: string | undefined, languageField: string | undefined;
  let payloadField: string | undefined;
  let aliases = new Set<string>();
  const synonyms: SynonymList[] = [];
  const flags = new Set<string>();
  for (;;) {
    cursor.refuse("INDEXALL");
    const flag = cursor.accept(...STORAGE_HINTS, "ASYNC", "NOSCOREIDX", "SKIPINITIALSCAN");
    if (flag !== undefined) flags.add(flag);
    else if (cursor.accept("ON")) keyType = cursor.word("ON");
    else if (cursor.accept("PREFIX")) prefixes = cursor.list("PREFIX");
    else if (cursor.accept("SCORE")) score = cursor.word("SCORE");
    else if (cursor.accept("LANGUAGE")) language = cursor.word("LANGUAGE");
    else if (cursor.accept("STOPWORDS")) stopWords = cursor.list("STOPWORDS");
    else if (cursor.accept("TEMPORARY")) idleSeconds = cursor.integer("TEMPORARY", -1, MAX_IDLE_SECONDS);
    else if (cursor.accept("FILTER")) filter = cursor.word("FILTER");
    else if (cursor.accept("SCORE_FIELD")) scoreField = cursor.word("SCORE_FIELD");
    else if (cursor.accept("LANGUAGE_FIELD")) languageField = cursor.word("LANGUAGE_FIELD");
    else if (cursor.accept("PAYLOAD_FIELD")) payloadField = cursor.word("PAYLOAD_FIELD");
    else if (cursor.accept("ALIASES")) aliases = new Set(cursor.list("ALIASES"));
    else if (cursor.accept("SYNONYMS")) synonyms.push([cursor.word("SYNONYMS"), cursor.list("SYNONYMS")]);
    else break;
  }
  if (flags.has("NOOFFSETS")) flags.add("NOHL");
  const skipsInitialScan = flags.has("SKIPINITIALSCAN");
  // Its expiry would also delete the keys that the index has skipped.
  if (skipsInitialScan && idleSeconds !== -1) throw unsupported("SKIPINITIALSCAN with TEMPORARY");
  if (aliases.size > MAX_ALIASES) throw new ReplyError(`Index is limited to ${MAX_ALIASES} aliases`);
  if (prefixes.length > MAX_PREFIXES) throw new ReplyError(`Index is limited to ${MAX_PREFIXES} prefixes`);
  return {
    aliases: [...aliases].toSorted(),
    synonyms: mergeSynonyms(synonyms),
    keyType: parseKeyType(keyType),
    prefixes: prefixes.length === 0 ? [""] : prefixes,
    filter,
    defaultScore: parseScore(score),
    scoreField,
    languageField,
    payloadField,
    skipsInitialScan,
    language: parseLanguage(language),
    hints: STORAGE_HINTS.filter((hint) => flags.has(hint)),
    stopWords: stopWords && normalizeStopWords(stopWords),
    idleSeconds: idleSeconds === -1 ? undefined : idleSeconds,
  };
}

function parseKeyType(word: string): IndexDefinition["keyType"] {
  if (isKeyword(word, "HASH")) return "HASH";
  if (isKeyword(word, "JSON")) return "JSON";
  throw new ReplyError(`Invalid rule type: ${word}`);
}

function parseLanguage(word: string): Language {
  const language = findLanguage(word);
  if (language === undefined) throw unsupported(`LANGUAGE ${word}`);
  return language;
}

function parseScore(word: string): number {
  const score = parseDecimal(word);
  if (!(score >= 0 && score <= 1)) throw new ReplyError("Invalid score");
  return Math.abs(score);
}

function normalizeStopWords(words: readonly string[]): string[] {
  if (words.length > MAX_STOP_WORDS) throw new ReplyError(`Index is limited to ${MAX_STOP_WORDS} stop words`);
  return [...new Set(words.map(lowerCase))].toSorted();
}
