// Converts the entries of a catalog to and from their stored form (rdb/indexes/stored-index.ts).
import {
  formatIndex,
  indexText,
  parseIndex,
  type StoredIndex,
  UnsupportedSearchError,
} from "../rdb/indexes/stored-index.ts";
import { toUnicode } from "../resp/byte-text.ts";
import { ReplyError } from "../resp/errors.ts";
import { onOneLine } from "../resp/words.ts";
import type { CatalogEntry } from "./catalog.ts";
import { parseDefinition } from "./definition/parse.ts";
import { definitionWords } from "./definition/words.ts";

const MAX_REASON_LENGTH = 300;

export const toStored = ({ name, version, definition }: CatalogEntry): StoredIndex => ({
  name,
  version,
  options: definition === undefined ? [] : definitionWords(definition).slice(1),
});

/** Throws UnsupportedSearchError if FT.CREATE would refuse the definition. */
export function fromStored({ name, version, options }: StoredIndex): CatalogEntry {
  try {
    return {
      name,
      version,
      definition: options.length === 0 ? undefined : parseDefinition([name, ...options]),
    };
  } catch (error) {
    if (!(error instanceof ReplyError)) throw error;
    const reason = error.message.replace(/^ERR /, "").slice(0, MAX_REASON_LENGTH);
    throw new UnsupportedSearchError(indexText(name), onOneLine(toUnicode(reason)));
  }
}

/** Returns one line of printable ASCII text. */
export const encodeEntry = (entry: CatalogEntry): string => formatIndex(toStored(entry));

/** Throws RdbError. */
export const decodeEntry = (text: string): CatalogEntry => fromStored(parseIndex(text));
