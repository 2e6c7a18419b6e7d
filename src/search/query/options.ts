// Parses the arguments of FT.SEARCH that follow the query string.
import { type Point, type Scorer, SCORERS } from "../../engine/search/model.ts";
import { ReplyError } from "../../resp/errors.ts";
import { findLanguage, type Language } from "../analysis/languages.ts";
import { parseDecimal } from "../analysis/numbers.ts";
import { Cursor, isKeyword } from "../definition/cursor.ts";
import { echo, overLimit, unsupported } from "./errors.ts";
import { MAX_ARGUMENTS, MAX_LISTED_FIELDS, MAX_NAME_BYTES, MAX_PARAMETERS, MAX_RESULTS } from "./limits.ts";
import { type MarkupClauses, readHighlight, readSummarize } from "./markup.ts";
import type { ReturnedField } from "./request.ts";
import type { Dialect } from "./syntax/lexer.ts";

export interface SearchOptions extends MarkupClauses {
  dialect: Dialect;
  /** The value of DIALECT. Dialects 3 and 4 have the syntax of dialect 2. */
  statedDialect?: number;
  offset: number;
  limit: number;
  sortBy?: { readonly name: string; readonly isDescending: boolean };
  returned?: readonly ReturnedField[];
  parameters?: ReadonlyMap<string, string>;
  inFields?: readonly string[];
  inKeys?: readonly string[];
  /** FILTER and GEOFILTER. */
  readonly ranges: { name: string; min: string; max: string }[];
  readonly circles: { name: string; center: Point; radius: number; unit: string }[];
  slop?: number;
  scorer?: Scorer;
  /** Of the scorers, only HAMMING would read it. */
  payload?: string;
  timeoutMs?: number;
  /** Selects the stemmer for the words of the query. Default: the language of the index. */
  language?: Language;
  readonly flags: Set<(typeof FLAGS)[number]>;
}

/** WITHCOUNT and WITHOUTCOUNT are performance hints: the total is always exact. */
const FLAGS = [
  "NOCONTENT",
  "WITHSCORES",
  "EXPLAINSCORE",
  "WITHPAYLOADS",
  "WITHSORTKEYS",
  "VERBATIM",
  "NOSTOPWORDS",
  "INORDER",
  "WITHCOUNT",
  "WITHOUTCOUNT",
] as const;

const UNSUPPORTED = ["ADDSCORES", "BM25STD_TANH_FACTOR", "EXPANDER", "FORMAT", "WITHCURSOR"];

const READERS: Readonly<Record<string, (cursor: Cursor, options: SearchOptions) => void>> = {
  LIMIT: readLimit,
  SORTBY: readSortBy,
  RETURN: readReturn,
  HIGHLIGHT: readHighlight,
  SUMMARIZE: readSummarize,
  PARAMS: readParameters,
  DIALECT: readDialect,
  TIMEOUT: readTimeout,
  INFIELDS: readInFields,
  INKEYS: (cursor, options) => void (options.inKeys = cursor.list("INKEYS")),
  FILTER: readFilter,
  GEOFILTER: readGeoFilter,
  SLOP: (cursor, options) => void (options.slop = slopOf(cursor.integer("SLOP", -1))),
  LANGUAGE: readLanguage,
  SCORER: readScorer,
  PAYLOAD: (cursor, options) => void (options.payload = cursor.word("PAYLOAD")),
};
const READER_NAMES = Object.keys(READERS);

/** `words` starts with the query string, which this function skips. */
export function parseOptions(words: readonly string[]): SearchOptions {
  const options: SearchOptions = {
    dialect: 1,
    offset: 0,
    limit: 10,
    ranges: [],
    circles: [],
    flags: new Set(),
  };
  if (words.length > MAX_ARGUMENTS) throw overLimit(MAX_ARGUMENTS, "arguments");
  const cursor = new Cursor(words);
  cursor.word("the query");
  while (!cursor.isAtEnd) {
    const name = cursor.accept(...READER_NAMES);
    if (name === undefined) options.flags.add(cursor.accept(...FLAGS) ?? refuse(cursor));
    else READERS[name]!(cursor, options);
  }
  return options;
}

function refuse(cursor: Cursor): never {
  const feature = cursor.accept(...UNSUPPORTED);
  if (feature !== undefined) throw unsupported(feature);
  throw unknownArgument(cursor, "FT.SEARCH");
}

/** Consumes the next word, and returns the error for it. */
export function unknownArgument(cursor: Cursor, command: string): ReplyError {
  const { position } = cursor;
  return new ReplyError(
    `Unknown argument \`${echo(cursor.word(command))}\` at position ${position} for <main>`,
  );
}

function readWord(cursor: Cursor, errorIfMissing: string): string {
  if (cursor.isAtEnd) throw new ReplyError(errorIfMissing);
  return cursor.word("FT.SEARCH");
}

/** Returns undefined unless the text is an integer that is not negative. */
export function parseCount(text: string): number | undefined {
  const value = parseDecimal(text);
  return Number.isInteger(value) && value >= 0 ? Math.abs(value) : undefined;
}

function readLimit(cursor: Cursor, options: SearchOptions): void {
  const readCount = (): number | undefined => parseCount(readWord(cursor, "LIMIT requires two arguments"));
  const [offset, limit] = [readCount(), readCount()];
  if (offset === undefined || limit === undefined) throw new ReplyError("LIMIT needs two numeric arguments");
  if (limit === 0 && offset > 0) throw new ReplyError("The `offset` of the LIMIT must be 0 when `num` is 0");
  if (limit > MAX_RESULTS) throw new ReplyError(`LIMIT exceeds maximum of ${MAX_RESULTS}`);
  if (offset > MAX_RESULTS) throw new ReplyError(`OFFSET exceeds maximum of ${MAX_RESULTS}`);
  options.offset = offset;
  options.limit = limit;
}

function readSortBy(cursor: Cursor, options: SearchOptions): void {
  if (options.sortBy !== undefined) throw new ReplyError("Multiple SORTBY steps are not allowed");
  const name = readWord(cursor, "Bad SORTBY arguments");
  options.sortBy = { name, isDescending: cursor.accept("ASC", "DESC") === "DESC" };
  if (cursor.accept("MAX")) throw new ReplyError("SORTBY MAX is not supported by FT.SEARCH");
}

export function checkedName(name: string): string {
  if (name.length > MAX_NAME_BYTES) throw overLimit(MAX_NAME_BYTES, "bytes in a name");
  return name;
}

function readInFields(cursor: Cursor, options: SearchOptions): void {
  const names = cursor.list("INFIELDS");
  if (names.length > MAX_LISTED_FIELDS) throw overLimit(MAX_LISTED_FIELDS, "fields in INFIELDS");
  options.inFields = names.map(checkedName);
}

function readFilter(cursor: Cursor, options: SearchOptions): void {
  const read = (): string => readWord(cursor, "FILTER requires 3 arguments");
  options.ranges.push({ name: checkedName(read()), min: read(), max: read() });
}

function readGeoFilter(cursor: Cursor, options: SearchOptions): void {
  const name = checkedName(cursor.word("GEOFILTER"));
  const read = (subject: string): number => cursor.number(subject, -Infinity, Infinity);
  const center = { longitude: read("<lon>"), latitude: read("<lat>") };
  options.circles.push({ name, center, radius: read("<radius>"), unit: cursor.word("GEOFILTER") });
}

/** -1 means no limit. */
export const slopOf = (value: number): number => (value < 0 ? Infinity : value);

/** Of several fields with one label, the first is returned. */
function readReturn(cursor: Cursor, options: SearchOptions): void {
  const list = new Cursor(cursor.list("RETURN").map(checkedName));
  const fields = new Map<string, ReturnedField>();
  for (let count = 0; !list.isAtEnd; count++) {
    if (count === MAX_LISTED_FIELDS) throw overLimit(MAX_LISTED_FIELDS, "fields in RETURN");
    const source = list.word("RETURN");
    let label = source;
    if (list.accept("AS")) {
      label = readWord(list, "RETURN path AS name - must be accompanied with NAME");
      if (isKeyword(label, "AS")) throw new ReplyError("Alias for RETURN cannot be `AS`");
    }
    if (!fields.has(label)) fields.set(label, { source, label });
  }
  options.returned = [...fields.values()];
}

function readParameters(cursor: Cursor, options: SearchOptions): void {
  const words = cursor.list("PARAMS");
  if (options.parameters !== undefined) {
    throw new ReplyError("Multiple PARAMS are not allowed. Parameters can be defined only once");
  }
  if (words.length === 0 || words.length % 2 === 1) {
    throw new ReplyError("Parameters must be specified in PARAM VALUE pairs");
  }
  if (words.length > 2 * MAX_PARAMETERS) throw overLimit(MAX_PARAMETERS, "parameters");
  const parameters = new Map<string, string>();
  for (let at = 0; at < words.length; at += 2) {
    const name = checkedName(words[at]!);
    if (parameters.has(name)) throw new ReplyError(`Duplicate parameter \`${echo(name)}\``);
    parameters.set(name, words[at + 1]!);
  }
  options.parameters = parameters;
}

function readDialect(cursor: Cursor, options: SearchOptions): void {
  const dialect = parseCount(readWord(cursor, "Need an argument for DIALECT"));
  if (dialect === undefined || dialect < 1 || dialect > 4)
    throw new ReplyError("DIALECT requires a non negative integer >=1 and <= 4");
  options.dialect = dialect === 1 ? 1 : 2;
  options.statedDialect = dialect;
}

function readTimeout(cursor: Cursor, options: SearchOptions): void {
  const timeoutMs = parseCount(readWord(cursor, "Need argument for TIMEOUT"));
  if (timeoutMs === undefined) throw new ReplyError("TIMEOUT requires a non negative integer");
  options.timeoutMs = timeoutMs;
}

function readLanguage(cursor: Cursor, options: SearchOptions): void {
  const name = cursor.word("LANGUAGE");
  const language = findLanguage(name);
  if (language === undefined) throw unsupported(`LANGUAGE ${name}`);
  options.language = language;
}

function readScorer(cursor: Cursor, options: SearchOptions): void {
  const scorer = cursor.accept(...(Object.keys(SCORERS) as Scorer[]));
  if (scorer === undefined) throw unsupported(`SCORER ${cursor.word("SCORER")}`);
  options.scorer = scorer;
}
