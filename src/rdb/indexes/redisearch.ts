// Reads the global data of RediSearch 2.0 and later, and converts each index to the arguments of FT.CREATE. An
// option that slotmesh lacks is converted too, so that the parser of FT.CREATE refuses it by name.
//
//   ft_index0   | count | per index: name, flags, fields, key rule, stop words, synonyms, timeout, aliases |
//   scdtype00   | count | per spelling dictionary: name, count, per term: text, score |
import { bytesOf } from "../../base/byte-text.ts";
import { RdbError } from "../errors.ts";
import type { RdbCodec } from "../sink.ts";
import { type Parse, ValueParser } from "../value-parser.ts";
import { LayoutError, ModuleFields } from "./module-fields.ts";
import { readField, SINCE } from "./redisearch-fields.ts";
import {
  counted,
  nameText,
  type StoredIndex,
  unsupportedIndex,
  UnsupportedSearchError,
} from "./stored-index.ts";

const NEWEST_VERSION = 27;
/** The first field of a module's global data states its position in the RDB. */
const BEFORE_KEYS = 1;

// The flags of an index.
const HAS_OFFSETS = 0x01;
const HAS_FIELD_FLAGS = 0x02;
const HAS_STOP_WORDS = 0x08;
const HAS_FREQUENCIES = 0x10;
const HAS_BYTE_OFFSETS = 0x40;
const IS_WIDE = 0x80;
const HAS_SYNONYMS = 0x100;
const IS_TEMPORARY = 0x200;

/** The options that name a field of each document, and the name that RediSearch 2.0 saves by default. */
const SPECIAL_FIELDS = [
  ["LANGUAGE_FIELD", "__language"],
  ["SCORE_FIELD", "__score"],
  ["PAYLOAD_FIELD", "__payload"],
] as const;

/** By the number that RediSearch saves. */
const LANGUAGES =
  `english arabic basque catalan chinese danish dutch finnish french german greek hindi hungarian italian
  indonesian irish lithuanian nepali norwegian portuguese romanian russian spanish swedish tamil turkish armenian
  serbian yiddish`.split(/\s+/);

export interface SearchDataSink {
  index(index: StoredIndex): void;
  /** Receives what is left out: a dictionary, or an index that FT.CREATE cannot describe. */
  unsupported(error: UnsupportedSearchError): void;
}

export const unsupportedDictionary = (name: string): UnsupportedSearchError =>
  new UnsupportedSearchError(
    `search dictionary ${nameText(name)}`,
    "dictionaries (FT.DICTADD) are not supported",
  );
const unreadable = (reason: string): UnsupportedSearchError =>
  new UnsupportedSearchError("data of RediSearch", reason);

/**
 * RediSearch's definitions have no version, so this one derives from the text. Nodes that load the same definition
 * then agree on it, and any FT.CREATE on slotmesh is newer.
 */
export function unversionedIndex(name: string, options: readonly string[], codec: RdbCodec): StoredIndex {
  const origin = codec.crc64(0n, bytesOf(options.join(" "))).toString(16);
  return { database: 0, version: { counter: 1, origin }, name, options };
}

/** Returns a parser for a module's global data, or undefined if the data is not RediSearch's. */
export function searchDataParser(
  typeName: string,
  version: number,
  codec: RdbCodec,
  sink: SearchDataSink,
): ValueParser | undefined {
  const isIndexes = typeName === "ft_index0" && isKnownVersion(version);
  if (!isIndexes && typeName !== "scdtype00") return undefined;
  return new ValueParser(function* (parser) {
    const input = new ModuleFields(parser, codec, version);
    try {
      const isBeforeKeys = (yield* input.integer()) === BEFORE_KEYS;
      // The dictionaries follow the keys. RediSearch 2 also writes an empty block before them.
      const count = isIndexes || !isBeforeKeys ? yield* input.integer() : 0;
      for (let left = count; left > 0; left--)
        yield* isIndexes ? readIndex(input, codec, sink) : readDictionary(input, sink);
      yield* input.end();
    } catch (error) {
      if (!(error instanceof LayoutError)) throw error;
      sink.unsupported(unreadable(error.message));
      yield* input.skipRest();
    }
  });
}

/** Reads the one index that a slot migration of RediSearch carries in a command. Throws RdbError. */
export function readSerializedIndex(
  bytes: Uint8Array,
  version: number,
  codec: RdbCodec,
  sink: SearchDataSink,
): void {
  if (!isKnownVersion(version)) return sink.unsupported(unreadable(`encoding ${version} is not supported`));
  const parser = new ValueParser((input) => readIndex(new ModuleFields(input, codec, version), codec, sink));
  parser.feed(bytes);
  if (parser.needed > 0) throw new RdbError("the definition of a search index is truncated");
}

const isKnownVersion = (version: number): boolean => version >= SINCE.oldest && version <= NEWEST_VERSION;

function* readIndex(input: ModuleFields, codec: RdbCodec, sink: SearchDataSink): Parse {
  const name = yield* input.name();
  const flags = yield* input.integer();
  const fields = yield* input.list(() => readField(input));
  const rule = yield* readKeyRule(input);
  const stopWords = (flags & HAS_STOP_WORDS) === 0 ? undefined : yield* input.list(() => input.text());
  const synonyms = (flags & HAS_SYNONYMS) === 0 ? [] : yield* input.list(() => readSynonym(input));
  const timeoutMs = yield* input.integer();
  const aliases = yield* input.list(() => input.name());
  const options = [
    ...(aliases.length === 0 ? [] : ["ALIASES", ...counted(aliases)]),
    ...synonymWords(synonyms.flat()),
    ...rule.words,
    ...flagWords(flags),
    ...(stopWords === undefined ? [] : ["STOPWORDS", ...counted(stopWords)]),
    ...((flags & IS_TEMPORARY) === 0 ? [] : ["TEMPORARY", String(Math.ceil(timeoutMs / 1000))]),
    "SCHEMA",
    ...fields.flat(),
  ];
  if (!rule.hasKnownLanguage) sink.unsupported(unsupportedIndex(name, "its LANGUAGE cannot be identified"));
  else sink.index(unversionedIndex(name, options, codec));
}

/** SKIPINITIALSCAN is left out, because RediSearch too indexes all keys that it loads. */
function flagWords(flags: number): string[] {
  const words = (flags & IS_WIDE) === 0 ? [] : ["MAXTEXTFIELDS"];
  if ((flags & HAS_OFFSETS) === 0) words.push("NOOFFSETS");
  if ((flags & HAS_BYTE_OFFSETS) === 0) words.push("NOHL");
  if ((flags & HAS_FIELD_FLAGS) === 0) words.push("NOFIELDS");
  if ((flags & HAS_FREQUENCIES) === 0) words.push("NOFREQS");
  return words;
}

function* readKeyRule(input: ModuleFields): Parse<{ words: string[]; hasKnownLanguage: boolean }> {
  const words = ["ON", yield* input.name(), "PREFIX", ...counted(yield* input.list(() => input.name()))];
  const filter = yield* input.optionalName();
  if (filter !== undefined) words.push("FILTER", filter);
  for (const [option, implicit] of SPECIAL_FIELDS) {
    const field = yield* input.optionalName();
    if (field !== undefined && !(field === implicit && input.version === SINCE.oldest))
      words.push(option, field);
  }
  words.push("SCORE", String(yield* input.double()));
  const number = yield* input.integer();
  // RediSearch 2.0 renumbered the languages without a new encoding version.
  const language = number > 0 && input.version === SINCE.oldest ? undefined : LANGUAGES[number];
  if (number > 0 && language !== undefined) words.push("LANGUAGE", language);
  if (input.version >= SINCE.indexAll && (yield* input.integer()) !== 0) words.push("INDEXALL", "ENABLE");
  return { words, hasKnownLanguage: language !== undefined };
}

type Membership = readonly [group: string, word: string];

/** Reads a word and its groups. */
function* readSynonym(input: ModuleFields): Parse<Membership[]> {
  const word = yield* input.name();
  return (yield* input.list(() => input.name())).map((group) => [group, word]);
}

const synonymWords = (memberships: readonly Membership[]): string[] =>
  [...Map.groupBy(memberships, ([group]) => group)].flatMap(([group, members]) =>
    ["SYNONYMS", group].concat(counted(members.map(([, word]) => word))),
  );

function* readDictionary(input: ModuleFields, sink: SearchDataSink): Parse {
  const name = yield* input.name();
  const terms = yield* input.integer();
  if (terms > 0) sink.unsupported(unsupportedDictionary(name));
  for (let i = 0; i < terms; i++) {
    yield* input.text();
    yield* input.double();
  }
}
