// Translates the commands that RediSearch writes to its replication stream and its AOF. Most are not the commands
// of its clients, and only a replay accepts those.
import { bytesOf } from "../../base/byte-text.ts";
import { quoteIfNeeded, splitWords } from "../../base/words.ts";
import { RdbError } from "../errors.ts";
import type { RdbCodec } from "../sink.ts";
import {
  readSerializedIndex,
  type SearchDataSink,
  unsupportedDictionary,
  unversionedIndex,
} from "./redisearch.ts";
import { indexText } from "./stored-index.ts";

const RECORD_PREFIX = "slotmesh:redisearch ";

export interface SearchCommandSink extends SearchDataSink {
  /** Returns the arguments of an existing index's FT.CREATE, after the name. */
  optionsOf(name: string): readonly string[] | undefined;
  hasField(name: string, field: string): boolean;
  /** Returns the name of the index that has this alias, or else the argument. */
  resolve(name: string): string;
  /** @param name undefined to delete the alias */
  setAlias(alias: string, name: string | undefined): void;
  /** @param words the arguments of FT.SYNUPDATE after the name */
  updateSynonyms(name: string, words: readonly string[]): void;
  /** Drops an index, if it exists. The deletions of its documents are separate commands. */
  remove(name: string): void;
}

type Translation = (words: readonly string[], sink: SearchCommandSink, codec: RdbCodec) => void;

const create: Translation = ([name = "", ...options], sink, codec) => {
  if (options.length === 0) throw new RdbError(`${indexText(name)} has no schema`);
  if (sink.optionsOf(name) === undefined) sink.index(unversionedIndex(name, options, codec));
};

/** `name [SKIPINITIALSCAN] SCHEMA ADD field ...` */
const alter: Translation = ([given = "", ...words], sink, codec) => {
  const name = sink.resolve(given);
  const options = sink.optionsOf(name);
  const fields = words.slice(words.findIndex((word) => word.toUpperCase() === "ADD") + 1);
  const first = (fields[1]?.toUpperCase() === "AS" ? fields[2] : fields[0]) ?? "";
  if (options !== undefined && !sink.hasField(name, first))
    sink.index(unversionedIndex(name, [...options, ...fields], codec));
};

/** `SCHEMA version bytes` */
const restore: Translation = ([, version, bytes = ""], sink, codec) =>
  readSerializedIndex(bytesOf(bytes), Number(version), codec, {
    index(index) {
      if (sink.optionsOf(index.name) === undefined) sink.index(index);
    },
    unsupported: (error) => sink.unsupported(error),
  });

/** Early versions of RediSearch 2.0 send no DEL for the documents, and leave their deletion to the replica. */
const dropping =
  (keepsDocuments: RegExp): Translation =>
  ([name = "", option = ""], sink) => {
    if (!keepsDocuments.test(option))
      throw new RdbError(`the ${indexText(name)} is dropped without a DEL for each of its documents`);
    sink.remove(sink.resolve(name));
  };

/** RediSearch sends only the commands that have succeeded, so an addition need not check for the alias. */
const setAlias: Translation = ([alias = "", name = ""], sink) => sink.setAlias(alias, name);
/** There is never a dictionary to delete from. */
const ignore: Translation = () => {};

const TRANSLATIONS: ReadonlyMap<string, Translation> = new Map<string, Translation>([
  ["FT.CREATE", create],
  ["FT._CREATEIFNX", create],
  ["FT._ALTERIFNX", alter],
  ["FT._RESTOREIFNX", restore],
  ["FT.DROPINDEX", dropping(/^(?!DD$)/i)],
  ["FT._DROPINDEXIFX", dropping(/^(?!DD$)/i)],
  ["FT._DROPIFX", dropping(/KEEPDOCS$/i)],
  ["FT._ALIASADDIFNX", setAlias],
  ["FT.ALIASUPDATE", setAlias],
  ["FT._ALIASDELIFX", ([alias = ""], sink) => sink.setAlias(alias, undefined)],
  ["FT.SYNUPDATE", ([name = "", ...words], sink) => sink.updateSynonyms(name, words)],
  ["FT.DICTADD", ([name = ""], sink) => sink.unsupported(unsupportedDictionary(name))],
  ["FT.DICTDEL", ignore],
]);

/** Builds that include the cluster coordinator put an underscore before each name. */
const translationOf = (command: string): Translation | undefined =>
  TRANSLATIONS.get(command.replace(/^_/, "").toUpperCase());

export const isRediSearchCommand = (command: string): boolean => translationOf(command) !== undefined;

/** Wraps a command in a control record, so that a replayed transaction can queue it. Such a record is never logged. */
export const formatRediSearchRecord = (command: readonly string[]): string =>
  RECORD_PREFIX + command.map(quoteIfNeeded).join(" ");

/** Returns undefined for any other control record. */
export const parseRediSearchRecord = (text: string): string[] | undefined =>
  text.startsWith(RECORD_PREFIX) ? splitWords(text.slice(RECORD_PREFIX.length)) : undefined;

/** Passes the effect of a command to the sink. Throws RdbError. */
export function translateRediSearchCommand(
  [command = "", ...words]: readonly string[],
  sink: SearchCommandSink,
  codec: RdbCodec,
): void {
  translationOf(command)?.(words, sink, codec);
}
