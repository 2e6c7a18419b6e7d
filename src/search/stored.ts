// Converts the entries of a catalog to and from their stored form (rdb/indexes/stored-index.ts).
import { toUnicode } from "../base/byte-text.ts";
import { onOneLine } from "../base/words.ts";
import { isSameLineage, supersedes } from "../catalog/catalog.ts";
import { type SearchCommandSink, translateRediSearchCommand } from "../rdb/indexes/redisearch-commands.ts";
import {
  formatIndex,
  type IndexChange,
  parseIndex,
  type StoredIndex,
  unsupportedIndex,
  UnsupportedSearchError,
} from "../rdb/indexes/stored-index.ts";
import type { RdbCodec } from "../rdb/sink.ts";
import { ReplyError } from "../resp/errors.ts";
import { moveAlias } from "./aliases.ts";
import type { Catalog, CatalogEntry } from "./catalog.ts";
import { parseSynonymUpdate } from "./definition/alteration.ts";
import type { IndexDefinition } from "./definition/model.ts";
import { parseDefinition, withSynonyms } from "./definition/parse.ts";
import { synonymsMissingFrom } from "./definition/synonyms.ts";
import { definitionWords, hasSameEntries } from "./definition/words.ts";
import { DocumentRules } from "./documents/rules.ts";

const MAX_REASON_LENGTH = 300;

export const toStored = ({ name, version, definition }: CatalogEntry, database: number): StoredIndex => ({
  database,
  name,
  version,
  options: definition === undefined ? [] : definitionWords(definition).slice(1),
});

/** Throws UnsupportedSearchError if FT.CREATE would refuse the definition. */
export function fromStored({ name, version, options }: StoredIndex): CatalogEntry {
  if (options.length === 0) return { name, version, definition: undefined };
  return orUnsupported(name, () => {
    const definition = parseDefinition([name, ...options]);
    DocumentRules.check(definition);
    return { name, version, definition };
  });
}

const isRevision = (entry: CatalogEntry, previous: CatalogEntry | undefined): boolean =>
  previous !== undefined && isSameLineage(entry.version, previous.version) && supersedes(entry, previous);

/**
 * Returns the record that replaces `previous` with `entry`. The record of an FT.SYNUPDATE has only the new words,
 * because thousands of calls would otherwise each repeat all synonyms. The first synonyms are stored with the whole
 * definition.
 */
export function changeTo(
  entry: CatalogEntry,
  previous: CatalogEntry | undefined,
  database: number,
): IndexChange {
  const { name, version, definition: after } = entry;
  const before = isRevision(entry, previous) ? previous?.definition : undefined;
  const onlyGainsSynonyms =
    after !== undefined &&
    before !== undefined &&
    before.synonyms.size > 0 &&
    hasSameEntries(before, after) &&
    JSON.stringify(before.aliases) === JSON.stringify(after.aliases) &&
    synonymsMissingFrom(after.synonyms, before.synonyms).length === 0;
  const lists = onlyGainsSynonyms ? synonymsMissingFrom(before.synonyms, after.synonyms) : undefined;
  return lists === undefined || lists.length > 1
    ? { type: "store", index: toStored(entry, database) }
    : { type: "addSynonyms", index: { database, name, version, options: lists.flat(2) } };
}

/** Applies a record of the type `addSynonyms`, unless the catalog is ahead of it. Throws UnsupportedSearchError. */
export function addSynonyms(catalog: Catalog, { name, version, options }: StoredIndex): void {
  const known = catalog.get(name);
  const before = known?.definition;
  if (before === undefined || !isRevision({ name, version, definition: before }, known)) return;
  const definition = orUnsupported(name, () => withSynonyms(before, [options[0] ?? "", options.slice(1)]));
  catalog.put({ name, version, definition }, "replayed");
}

function orUnsupported<T>(name: string, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    if (!(error instanceof ReplyError)) throw error;
    const reason = error.message.replace(/^ERR /, "").slice(0, MAX_REASON_LENGTH);
    throw unsupportedIndex(name, onOneLine(toUnicode(reason)));
  }
}

/** Returns one line of printable ASCII text. */
export const encodeEntry = (entry: CatalogEntry): string => formatIndex(toStored(entry, 0));

/** Throws RdbError. */
export const decodeEntry = (text: string): CatalogEntry => fromStored(parseIndex(text, 0));

/** Returns what a command of RediSearch's stream would change in the catalog. Throws RdbError. */
export function changesOfRediSearch(
  command: readonly string[],
  catalog: Catalog,
  codec: RdbCodec,
  unsupported: (error: UnsupportedSearchError) => void,
): IndexChange[] {
  const changes: IndexChange[] = [];
  const revise = (name: string, changed: () => IndexDefinition[]): void => {
    try {
      for (const definition of orUnsupported(name, changed))
        sink.index(toStored(catalog.revised(definition, "0"), 0));
    } catch (error) {
      if (!(error instanceof UnsupportedSearchError)) throw error;
      unsupported(error);
    }
  };
  const sink: SearchCommandSink = {
    resolve: (name) => catalog.resolve(name)?.name ?? name,
    setAlias(alias, name) {
      const target = name === undefined ? undefined : catalog.get(name)?.definition;
      revise(name ?? alias, () => moveAlias(catalog, alias, target));
    },
    updateSynonyms(name, words) {
      const entry = catalog.resolve(name);
      if (entry !== undefined) revise(entry.name, () => [parseSynonymUpdate(entry.definition, words)]);
    },
    optionsOf(name) {
      const entry = catalog.get(name);
      return entry?.definition && toStored(entry, 0).options;
    },
    hasField: (name, field) =>
      catalog.get(name)?.definition?.fields.some((one) => one.name === field) === true,
    index: (index) => void changes.push({ type: "store", index }),
    remove: (name) => void changes.push({ type: "remove", database: 0, name }),
    unsupported,
  };
  translateRediSearchCommand(command, sink, codec);
  return changes;
}
