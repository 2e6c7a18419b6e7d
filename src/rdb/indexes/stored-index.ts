// The stored form of a search index: its version and the arguments of its FT.CREATE, as one line of ASCII text.
//
//   counter origin name ON HASH PREFIX ...   a definition
//   counter origin name                      a tombstone
//
// Aliases and synonyms are further options of a definition: `ALIASES n alias...` and `SYNONYMS group n word...`.
//
// An RDB has one AUX field per line, and the mutation log has one control record per change. Redis and Valkey
// ignore both.
//
//   ECHO slotmesh:index LINE     stores the entry, whatever its version
//   ECHO slotmesh:unindex NAME   removes the entry without a tombstone
//   ECHO slotmesh:synonyms counter origin name group word...
//                                adds words to a synonym group, and gives the entry this version
//
// These names are for database 0. For another database, the field and the records have
// other names, and their text starts with the number of the database.
//
//   ECHO slotmesh:db-index DATABASE LINE
//   ECHO slotmesh:db-unindex DATABASE NAME
//   ECHO slotmesh:db-synonyms DATABASE counter origin name group word...
import { bytesOf } from "../../base/byte-text.ts";
import { quoteIfNeeded, splitWords } from "../../base/words.ts";
import { keyText, RdbError, SkippableDataError } from "../errors.ts";

const FIELD = "slotmesh-index";
const DATABASE_FIELD = "slotmesh-db-index";
const RECORD_PREFIX = /^slotmesh:(db-)?(index|unindex|synonyms) /;

export interface StoredIndex {
  /** A staging database while an atomic slot migration imports the index. */
  readonly database: number;
  readonly version: { readonly counter: number; readonly origin: string };
  readonly name: string;
  /** The arguments of FT.CREATE after the name, as byte strings. Empty for a tombstone. */
  readonly options: readonly string[];
}

export type IndexChange =
  | { readonly type: "store"; readonly index: StoredIndex }
  /** The `options` are the ID of a synonym group and its new words. */
  | { readonly type: "addSynonyms"; readonly index: StoredIndex }
  | { readonly type: "remove"; readonly database: number; readonly name: string };

/** Returns a list as FT.CREATE takes it, after its length. */
export const counted = (words: readonly string[]): string[] => [String(words.length), ...words];

/** The line omits the database. */
export const formatIndex = ({ version, name, options }: StoredIndex): string =>
  [String(version.counter), version.origin, name, ...options].map(quoteIfNeeded).join(" ");

/** Throws RdbError. */
export function parseIndex(line: string, database: number): StoredIndex {
  const [counter = "", origin = "", name, ...options] = (/[^ -~]/.test(line) ? [] : splitWords(line)) ?? [];
  if (name === undefined || !/^\d{1,16}$/.test(counter) || !Number.isSafeInteger(Number(counter)))
    throw new RdbError("the definition of a search index is corrupt");
  return { database, version: { counter: Number(counter), origin }, name, options };
}

/** Splits off the number of a database other than 0. Throws RdbError. */
function splitDatabase(text: string): [rest: string, database: number] {
  const number = /^[1-9]\d{0,8} /.exec(text)?.[0];
  if (number === undefined) throw new RdbError("the database of a search index is corrupt");
  return [text.slice(number.length), Number(number)];
}

/** Returns the AUX field of an index. */
export const formatIndexField = (index: StoredIndex): [name: string, value: string] =>
  index.database === 0
    ? [FIELD, formatIndex(index)]
    : [DATABASE_FIELD, `${index.database} ${formatIndex(index)}`];

/** Returns undefined for any other AUX field. Throws RdbError. */
export function parseIndexField(name: string, value: string): StoredIndex | undefined {
  if (name === FIELD) return parseIndex(value, 0);
  return name === DATABASE_FIELD ? parseIndex(...splitDatabase(value)) : undefined;
}

export const databaseOfChange = (change: IndexChange): number =>
  change.type === "remove" ? change.database : change.index.database;

const VERBS = { store: "index", addSynonyms: "synonyms", remove: "unindex" } as const;

export function formatIndexChange(change: IndexChange): string {
  const database = databaseOfChange(change);
  const verb = VERBS[change.type];
  const text = change.type === "remove" ? quoteIfNeeded(change.name) : formatIndex(change.index);
  return database === 0 ? `slotmesh:${verb} ${text}` : `slotmesh:db-${verb} ${database} ${text}`;
}

/** Returns undefined for any other control record. Throws RdbError. */
export function parseIndexChange(record: string): IndexChange | undefined {
  const [prefix, databaseMark, verb] = RECORD_PREFIX.exec(record) ?? [];
  if (prefix === undefined) return undefined;
  const rest = record.slice(prefix.length);
  const [text, database] = databaseMark === undefined ? [rest, 0] : splitDatabase(rest);
  if (verb !== VERBS.remove)
    return { type: verb === VERBS.store ? "store" : "addSynonyms", index: parseIndex(text, database) };
  const name = splitWords(text)?.[0];
  if (name === undefined) throw new RdbError("the name of a dropped search index is corrupt");
  return { type: "remove", database, name };
}

/** Search data that slotmesh cannot use: an index with an unsupported option, or a dictionary. */
export class UnsupportedSearchError extends SkippableDataError {
  /**
   * @param subject such as "search index books"
   * @param indexName set if the subject is an index
   */
  constructor(
    readonly subject: string,
    readonly reason: string,
    readonly indexName?: string,
  ) {
    super(`cannot load ${subject}: ${reason}`);
  }
}

const MAX_SHOWN_NAMES = 10;

/** Formats a name for a message: escaped, and truncated. */
export const nameText = (name: string): string => keyText(bytesOf(name));

export const indexText = (name: string): string => `search index ${nameText(name)}`;

/** Such as "search indexes books, users". */
export function indexesText(names: readonly string[]): string {
  const rest = names.length > MAX_SHOWN_NAMES ? ` and ${names.length - MAX_SHOWN_NAMES} more` : "";
  const noun = names.length === 1 ? "index" : "indexes";
  return `search ${noun} ${names.slice(0, MAX_SHOWN_NAMES).map(nameText).join(", ")}${rest}`;
}

export const unsupportedIndex = (name: string, reason: string): UnsupportedSearchError =>
  new UnsupportedSearchError(indexText(name), reason, name);
