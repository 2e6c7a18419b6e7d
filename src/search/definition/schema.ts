// Parses the fields that follow SCHEMA in FT.CREATE. A word that is not an option of a field starts the next field.
import { ReplyError } from "../../resp/errors.ts";
import type { Cursor } from "./cursor.ts";
import { MAX_FIELDS, MAX_TEXT_FIELDS, MAX_WEIGHT } from "./limits.ts";
import type { Field, IndexDefinition, TagField, TextField } from "./model.ts";
import { parseVectorOptions } from "./vector-options.ts";

type KeyType = IndexDefinition["keyType"];
type StringOptions = typeof STRING_DEFAULTS;
type TextOptions = Pick<TextField, "weight" | "isStemmed" | "isPhonetic"> & StringOptions;
type TagOptions = Pick<TagField, "separator" | "isCaseSensitive"> & StringOptions;
type Flags = Pick<Field, "isSortable" | "isUnnormalized" | "isIndexed">;

/** The options that TEXT and TAG share. */
const STRING_DEFAULTS = { hasSuffixTrie: false, indexesEmpty: false, indexesMissing: false };

export function parseSchema(cursor: Cursor, keyType: KeyType): Field[] {
  if (cursor.isAtEnd) throw new ReplyError("Fields arguments are missing");
  const fields = new Map<string, Field>();
  let textFields = 0;
  while (!cursor.isAtEnd) {
    if (fields.size === MAX_FIELDS) throw new ReplyError(`Schema is limited to ${MAX_FIELDS} fields`);
    const identifier = cursor.word("SCHEMA");
    const name = cursor.accept("AS") ? cursor.valueOf("AS") : identifier;
    if (fields.has(name)) throw new ReplyError(`Duplicate field in schema - ${name}`);
    const field = parseField(cursor, { identifier, name }, keyType, textFields);
    if (field.type === "TEXT" && ++textFields > MAX_TEXT_FIELDS)
      throw new ReplyError(`Schema is limited to ${MAX_TEXT_FIELDS} TEXT fields`);
    if (field.indexesMissing && !field.isIndexed)
      throw new ReplyError(
        `'Field cannot be defined with both \`NOINDEX\` and \`INDEXMISSING\` \`${name}\` '`,
      );
    fields.set(name, field);
  }
  return [...fields.values()];
}

/** Returns the keywords that may be read as a further option of a field. */
export function optionsAfter({ type, isSortable, isIndexed }: Field): string[] {
  const flags = ["INDEXMISSING", "INDEXEMPTY", "WITHSUFFIXTRIE", "SORTABLE", "UNF", "NOINDEX"];
  if (isSortable || !isIndexed) return flags;
  if (type === "TEXT") return [...flags, "NOSTEM", "WEIGHT", "PHONETIC"];
  return type === "TAG" ? [...flags, "CASESENSITIVE", "SEPARATOR"] : flags;
}

function parseField(
  cursor: Cursor,
  names: Pick<Field, "identifier" | "name">,
  keyType: KeyType,
  textNumber: number,
): Field {
  if (cursor.isAtEnd) throw new ReplyError(`Field \`${names.name}\` does not have a type`);
  cursor.refuse("GEOSHAPE");
  const type = cursor.accept("TEXT", "TAG", "NUMERIC", "GEO", "VECTOR");
  const isJson = keyType === "JSON";
  switch (type) {
    case "TEXT":
      return { ...names, type, textNumber, ...parseTextOptions(cursor), ...parseFlags(cursor, isJson) };
    case "TAG": {
      const options = parseTagOptions(cursor, isJson ? "" : ",");
      return { ...names, type, ...options, ...parseFlags(cursor, isJson || options.isCaseSensitive) };
    }
    case "NUMERIC":
    case "GEO":
      return { ...names, type, ...parseMissing(cursor), ...parseFlags(cursor, isJson || type === "NUMERIC") };
    case "VECTOR": {
      const options = { ...parseVectorOptions(cursor), ...parseMissing(cursor) };
      return { ...names, type, ...options, isSortable: false, isUnnormalized: false, isIndexed: true };
    }
    case undefined:
      throw new ReplyError(`Invalid field type for field \`${names.name}\``);
  }
}

const parseMissing = (cursor: Cursor): Pick<Field, "indexesMissing"> => ({
  indexesMissing: cursor.accept("INDEXMISSING") !== undefined,
});

/** Returns false if the next word is not such an option. */
function acceptStringOption(cursor: Cursor, options: StringOptions): boolean {
  if (cursor.accept("WITHSUFFIXTRIE")) options.hasSuffixTrie = true;
  else if (cursor.accept("INDEXEMPTY")) options.indexesEmpty = true;
  else if (cursor.accept("INDEXMISSING")) options.indexesMissing = true;
  else return false;
  return true;
}

function parseTextOptions(cursor: Cursor): TextOptions {
  const options = { weight: 1, isStemmed: true, isPhonetic: false, ...STRING_DEFAULTS };
  for (;;) {
    if (cursor.accept("NOSTEM")) options.isStemmed = false;
    else if (cursor.accept("WEIGHT")) options.weight = cursor.number("weight", -MAX_WEIGHT, MAX_WEIGHT);
    else if (cursor.accept("PHONETIC")) {
      checkMatcher(cursor.valueOf("PHONETIC"));
      options.isPhonetic = true;
    } else if (!acceptStringOption(cursor, options)) return options;
  }
}

/** Double Metaphone is one algorithm for all four languages, so a definition does not keep the language. */
function checkMatcher(matcher: string): void {
  if (/^dm:(?:en|fr|pt|es)$/.test(matcher)) return;
  throw new ReplyError(
    "Matcher Format: <2 chars algorithm>:<2 chars language>. Support algorithms: double metaphone (dm). " +
      "Supported languages: English (en), French (fr), Portuguese (pt) and Spanish (es)",
  );
}

function parseTagOptions(cursor: Cursor, separator: string): TagOptions {
  const options = { separator, isCaseSensitive: false, ...STRING_DEFAULTS };
  for (;;) {
    if (cursor.accept("CASESENSITIVE")) options.isCaseSensitive = true;
    else if (cursor.accept("SEPARATOR")) {
      options.separator = cursor.valueOf("SEPARATOR");
      if (options.separator.length !== 1)
        throw new ReplyError(`Tag separator must be a single character. Got \`${options.separator}\``);
    } else if (!acceptStringOption(cursor, options)) return options;
  }
}

/** @param impliesUnf true if SORTABLE means SORTABLE UNF for this field */
function parseFlags(cursor: Cursor, impliesUnf: boolean): Flags {
  const flags = { isSortable: false, isUnnormalized: false, isIndexed: true };
  for (;;) {
    if (cursor.accept("NOINDEX")) flags.isIndexed = false;
    else if (cursor.accept("SORTABLE")) {
      flags.isSortable = true;
      if (cursor.accept("UNF") || impliesUnf) flags.isUnnormalized = true;
    } else return flags;
  }
}
