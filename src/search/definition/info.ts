// The reply of FT.INFO. It has every entry of RediSearch 8.0's reply in the same position, because clients read it
// by position. An entry for something that slotmesh does not have, such as garbage collection, is 0.
import type { Reply } from "../../resp/reply.ts";
import { algorithmOf, type Field, type IndexDefinition, type VectorField } from "./model.ts";
import { type FieldStats, type IndexStats, NO_FIELD_STATS } from "./stats.ts";
import { groupsByWord } from "./synonyms.ts";

/** A string is a simple string, a number is an integer, and a function writes any other value. */
type Value = string | number | readonly Value[] | ((reply: Reply) => void);
type Entries = Readonly<Record<string, Value | undefined>>;

export function writeInfo(reply: Reply, definition: IndexDefinition, stats: IndexStats): void {
  const { name, hints, keyType, prefixes, defaultScore, language, fields, stopWords, idleSeconds } =
    definition;
  const info = map({
    index_name: name,
    index_options: definition.skipsInitialScan ? [...hints, "SKIPINITIALSCAN"] : hints,
    index_definition: map({
      key_type: keyType,
      prefixes,
      filter: definition.filter,
      default_language: language === "english" ? undefined : language,
      language_field: definition.languageField,
      default_score: defaultScore === 0 ? undefined : double(defaultScore),
      score_field: definition.scoreField,
      payload_field: definition.payloadField,
      indexes_all: "false",
    }),
    attributes: fields.map(attribute),
    ...sizes(stats),
    ...activity(stats),
    // RediSearch collects no garbage in a temporary index.
    gc_stats: idleSeconds === undefined ? garbageCollection() : undefined,
    cursor_stats: map({ global_idle: 0, global_total: 0, index_capacity: 0, index_total: 0 }),
    stopwords_list: stopWords?.map(bulk),
    dialect_stats: map(
      Object.fromEntries([1, 2, 3, 4].map((n) => [`dialect_${n}`, stats.dialectUses[n - 1] ? 1 : 0])),
    ),
    "Index Errors": map({ ...errors(stats), "background indexing status": "OK" }),
    "field statistics": fields.map((field, i) => fieldStatistics(field, stats.fields[i] ?? NO_FIELD_STATS)),
  });
  write(reply, info);
}

/** The reply of FT.ALIASLIST. */
export function writeAliases(reply: Reply, { aliases }: IndexDefinition): void {
  reply.set(aliases.length);
  for (const alias of aliases) reply.bulkLatin1(alias);
}

/** The reply of FT.SYNDUMP. */
export function writeSynonyms(reply: Reply, { synonyms }: IndexDefinition): void {
  const groups = groupsByWord(synonyms);
  reply.map(groups.size);
  for (const [word, ids] of groups) {
    reply.bulkLatin1(word);
    write(reply, ids.map(bulk));
  }
}

function attribute(field: Field): Value {
  const entries = {
    identifier: field.identifier,
    attribute: field.name,
    type: field.type,
    ...options(field),
  };
  const flags = Object.entries({
    CASESENSITIVE: field.type === "TAG" && field.isCaseSensitive,
    SORTABLE: field.isSortable,
    UNF: field.isUnnormalized,
    NOSTEM: field.type === "TEXT" && !field.isStemmed,
    NOINDEX: !field.isIndexed,
    WITHSUFFIXTRIE: "hasSuffixTrie" in field && field.hasSuffixTrie,
    INDEXEMPTY: "indexesEmpty" in field && field.indexesEmpty,
    INDEXMISSING: field.indexesMissing,
  }).flatMap(([flag, isSet]) => (isSet ? flag : []));
  return (reply) =>
    write(reply, reply.protocol === 3 ? map({ ...entries, flags }) : [...flatten(entries), ...flags]);
}

function options(field: Field): Entries {
  if (field.type === "TEXT") return { WEIGHT: double(field.weight) };
  if (field.type === "TAG") return { SEPARATOR: field.separator };
  if (field.type !== "VECTOR") return {};
  return {
    algorithm: algorithmOf(field),
    data_type: field.elementType,
    dim: field.dimensions,
    distance_metric: field.metric,
    ...graphOptions(field),
  };
}

function graphOptions({ algorithm, m, efConstruction, vamana }: VectorField): Entries {
  if (vamana === undefined) return algorithm === "HNSW" ? { M: m, ef_construction: efConstruction } : {};
  return Object.fromEntries(Object.entries(vamana).map(([name, value]) => [name.toLowerCase(), value]));
}

const sizes = (stats: IndexStats): Entries => ({
  num_docs: stats.documents,
  max_doc_id: stats.documentIds,
  num_terms: stats.terms,
  num_records: stats.records,
  inverted_sz_mb: megabytes(stats.postingBytes),
  vector_index_sz_mb: megabytes(stats.fields.reduce((sum, field) => sum + field.vectorBytes, 0)),
  total_inverted_index_blocks: 0,
  offset_vectors_sz_mb: double(0),
  doc_table_size_mb: megabytes(stats.documentBytes),
  sortable_values_size_mb: double(0),
  key_table_size_mb: double(0),
  tag_overhead_sz_mb: double(0),
  text_overhead_sz_mb: double(0),
  total_index_memory_sz_mb: megabytes(stats.totalBytes),
  geoshapes_sz_mb: double(0),
  records_per_doc_avg: average(stats.records, stats.documents),
  bytes_per_record_avg: average(stats.postingBytes, stats.records),
  offsets_per_term_avg: double(0),
  offset_bits_per_record_avg: double(0),
});

const activity = ({ failures, indexingMs, doneWork, pendingWork, uses }: IndexStats): Entries => ({
  hash_indexing_failures: failures,
  total_indexing_time: double(indexingMs),
  indexing: pendingWork > 0 ? 1 : 0,
  percent_indexed: pendingWork > 0 ? average(doneWork, doneWork + pendingWork) : double(1),
  number_of_uses: uses,
  cleaning: 0,
});

const garbageCollection = (): Value =>
  map({
    bytes_collected: double(0),
    total_ms_run: double(0),
    total_cycles: double(0),
    average_cycle_time_ms: double(0),
    last_run_time_ms: double(0),
    gc_numeric_trees_missed: double(0),
    gc_blocks_denied: double(0),
  });

const errors = ({ failures, lastError }: IndexStats | FieldStats): Entries => ({
  "indexing failures": failures,
  "last indexing error": lastError?.message ?? "N/A",
  "last indexing error key": bulk(lastError?.key ?? "N/A"),
});

const fieldStatistics = (field: Field, stats: FieldStats): Value =>
  map({
    identifier: field.identifier,
    attribute: field.name,
    "Index Errors": map(errors(stats)),
    ...(field.type === "VECTOR" && { memory: stats.vectorBytes, marked_deleted: 0 }),
  });

const megabytes = (bytes: number): Value => double(bytes / 2 ** 20);

const average = (sum: number, count: number): Value => double(count === 0 ? NaN : sum / count);

function double(value: number): Value {
  return (reply) => reply.double(Number.isNaN(value) ? "nan" : String(value));
}

function bulk(text: string): Value {
  return (reply) => reply.bulkLatin1(text);
}

function map(entries: Entries): Value {
  const values = flatten(entries);
  return (reply) => {
    reply.map(values.length / 2);
    for (const value of values) write(reply, value);
  };
}

const flatten = (entries: Entries): Value[] =>
  Object.entries(entries).flatMap(([name, value]) => (value === undefined ? [] : [name, value]));

function write(reply: Reply, value: Value): void {
  if (typeof value === "function") value(reply);
  else if (typeof value === "number") reply.integer(value);
  else if (typeof value !== "string") {
    reply.array(value.length);
    for (const element of value) write(reply, element);
  } else if (/[^ -~]/.test(value))
    write(reply, bulk(value)); // A simple string cannot contain a line break.
  else reply.simple(value);
}
