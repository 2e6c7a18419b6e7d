// Converts a definition back to the arguments of FT.CREATE. This is the form in which a definition is stored and
// transmitted, so that `parseDefinition` validates every definition, whatever its source.
import { counted } from "../../rdb/indexes/stored-index.ts";
import { algorithmOf, type Field, type IndexDefinition, type VectorField } from "./model.ts";

/**
 * Returns words, starting with the name, from which `parseDefinition` builds an equal definition. ALIASES and SYNONYMS
 * exist only in this form: FT.CREATE refuses them.
 */
export function definitionWords(definition: IndexDefinition): string[] {
  const { name, aliases, synonyms } = definition;
  return [
    name,
    ...(aliases.length > 0 ? ["ALIASES", ...counted(aliases)] : []),
    ...[...synonyms].flatMap(([id, words]) => ["SYNONYMS", id].concat(counted(words))),
    ...creationWords(definition).slice(1),
  ];
}

/** Returns the aliases in the words that follow the name. */
export const aliasesIn = ([first, count, ...rest]: readonly string[]): string[] =>
  first === "ALIASES" ? rest.slice(0, Number(count)) : [];

/** Returns the SYNONYMS clauses in the words that follow the name. Equal synonyms have equal clauses. */
export function synonymClausesIn(words: readonly string[]): string[] {
  const start = words[0] === "ALIASES" ? 2 + aliasesIn(words).length : 0;
  let end = start;
  while (words[end] === "SYNONYMS") end += 3 + Math.max(Number(words[end + 2]), 0);
  return words.slice(start, end);
}

/** Returns the arguments of FT.CREATE. The entries of an index depend only on these. */
export function creationWords(definition: IndexDefinition): string[] {
  const { name, keyType, prefixes, defaultScore, language, hints, stopWords, idleSeconds, fields } =
    definition;
  const { filter, languageField, scoreField, payloadField, skipsInitialScan } = definition;
  const words = [name, "ON", keyType, "PREFIX", ...counted(prefixes), ...hints];
  if (filter !== undefined) words.push("FILTER", filter);
  if (languageField !== undefined) words.push("LANGUAGE_FIELD", languageField);
  if (scoreField !== undefined) words.push("SCORE_FIELD", scoreField);
  if (payloadField !== undefined) words.push("PAYLOAD_FIELD", payloadField);
  if (skipsInitialScan) words.push("SKIPINITIALSCAN");
  if (defaultScore !== 1) words.push("SCORE", String(defaultScore));
  if (language !== "english") words.push("LANGUAGE", language);
  if (stopWords !== undefined) words.push("STOPWORDS", ...counted(stopWords));
  if (idleSeconds !== undefined) words.push("TEMPORARY", String(idleSeconds));
  return [...words, "SCHEMA", ...fields.flatMap(fieldWords)];
}

/** True if the definitions differ at most in their aliases and synonyms. */
export const hasSameEntries = (a: IndexDefinition, b: IndexDefinition): boolean =>
  JSON.stringify(creationWords(a)) === JSON.stringify(creationWords(b));

function fieldWords(field: Field): string[] {
  const words = [field.identifier];
  if (field.name !== field.identifier) words.push("AS", field.name);
  words.push(field.type);
  if (field.type === "TEXT") {
    if (field.weight !== 1) words.push("WEIGHT", String(field.weight));
    if (!field.isStemmed) words.push("NOSTEM");
    if (field.isPhonetic) words.push("PHONETIC", "dm:en");
  } else if (field.type === "TAG") {
    if (field.separator !== "") words.push("SEPARATOR", field.separator);
    if (field.isCaseSensitive) words.push("CASESENSITIVE");
  } else if (field.type === "VECTOR") words.push(algorithmOf(field), ...counted(vectorParameters(field)));
  if ("hasSuffixTrie" in field && field.hasSuffixTrie) words.push("WITHSUFFIXTRIE");
  if ("indexesEmpty" in field && field.indexesEmpty) words.push("INDEXEMPTY");
  if (field.indexesMissing) words.push("INDEXMISSING");
  if (field.isSortable) words.push("SORTABLE");
  if (field.isUnnormalized) words.push("UNF");
  if (!field.isIndexed) words.push("NOINDEX");
  return words;
}

function vectorParameters(field: VectorField): string[] {
  const common = ["TYPE", field.elementType, "DIM", field.dimensions, "DISTANCE_METRIC", field.metric];
  if (field.vamana !== undefined) return [...common, ...Object.entries(field.vamana).flat()].map(String);
  const graph = ["M", field.m, "EF_CONSTRUCTION", field.efConstruction, "EF_RUNTIME", field.efRuntime];
  return (field.algorithm === "HNSW" ? [...common, ...graph] : common).map(String);
}
