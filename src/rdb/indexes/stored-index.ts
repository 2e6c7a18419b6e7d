// The stored form of a search index: its version and the arguments of its FT.CREATE, as one line of ASCII text.
//
//   counter origin name ON HASH PREFIX ...   a definition
//   counter origin name                      a tombstone
//
// An RDB has one AUX field per line, and the mutation log has one control record per change. Redis, Valkey and
// earlier releases ignore both.
//
//   ECHO slotmesh:index LINE     stores the entry, whatever its version
//   ECHO slotmesh:unindex NAME   removes the entry without a tombstone
import { bytesOf } from "../../resp/byte-text.ts";
import { quoteIfNeeded, splitWords } from "../../resp/words.ts";
import { keyText, RdbError, SkippableDataError } from "../errors.ts";

/** Name of the AUX field. */
export const INDEX_FIELD = "slotmesh-index";
const STORE_PREFIX = "slotmesh:index ";
const REMOVE_PREFIX = "slotmesh:unindex ";

export interface StoredIndex {
  readonly version: { readonly counter: number; readonly origin: string };
  readonly name: string;
  /** The arguments of FT.CREATE after the name, as byte strings. Empty for a tombstone. */
  readonly options: readonly string[];
}

export type IndexChange =
  | { readonly type: "store"; readonly index: StoredIndex }
  | { readonly type: "remove"; readonly name: string };

/** Returns a list as FT.CREATE takes it, after its length. */
export const counted = (words: readonly string[]): string[] => [String(words.length), ...words];

export const formatIndex = ({ version, name, options }: StoredIndex): string =>
  [String(version.counter), version.origin, name, ...options].map(quoteIfNeeded).join(" ");

/** Throws RdbError. */
export function parseIndex(line: string): StoredIndex {
  const [counter = "", origin = "", name, ...options] = (/[^ -~]/.test(line) ? [] : splitWords(line)) ?? [];
  if (name === undefined || !/^\d{1,16}$/.test(counter) || !Number.isSafeInteger(Number(counter)))
    throw new RdbError("the definition of a search index is corrupt");
  return { version: { counter: Number(counter), origin }, name, options };
}

export const formatIndexChange = (change: IndexChange): string =>
  change.type === "store"
    ? STORE_PREFIX + formatIndex(change.index)
    : REMOVE_PREFIX + quoteIfNeeded(change.name);

/** Returns undefined for any other control record. Throws RdbError. */
export function parseIndexChange(text: string): IndexChange | undefined {
  if (text.startsWith(STORE_PREFIX))
    return { type: "store", index: parseIndex(text.slice(STORE_PREFIX.length)) };
  if (!text.startsWith(REMOVE_PREFIX)) return undefined;
  const name = splitWords(text.slice(REMOVE_PREFIX.length))?.[0];
  if (name === undefined) throw new RdbError("the name of a dropped search index is corrupt");
  return { type: "remove", name };
}

/** Search data that slotmesh cannot use: an index with an unsupported option, an alias or a dictionary. */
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
