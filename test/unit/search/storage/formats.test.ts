// Tests the stored form of an index definition, and the conversion of RediSearch's data and commands to it.
import { describe, expect, test } from "bun:test";
import { byteText } from "../../../../src/base/byte-text.ts";
import { splitWords } from "../../../../src/base/words.ts";
import { SourceIndexes } from "../../../../src/copy/source/indexes.ts";
import { ValueDecoder } from "../../../../src/copy/source/values.ts";
import { RdbError } from "../../../../src/rdb/errors.ts";
import {
  formatIndexChange,
  formatIndexField,
  parseIndex,
  parseIndexChange,
  parseIndexField,
} from "../../../../src/rdb/indexes/stored-index.ts";
import { RdbReader } from "../../../../src/rdb/reader.ts";
import type { RdbSink } from "../../../../src/rdb/sink.ts";
import type { IndexDefinition } from "../../../../src/search/definition/model.ts";
import { parseDefinition } from "../../../../src/search/definition/parse.ts";
import { decodeEntry, encodeEntry, fromStored, toStored } from "../../../../src/search/stored.ts";
import { type Random, seeded } from "../../../support/random.ts";
import { repetitions } from "../../../support/repetitions.ts";
import {
  dictionariesRecord,
  indexesRecord,
  indexFields,
  rdbWith,
  type SavedIndex,
} from "../../../support/search/redisearch-data.ts";

const { codec } = new ValueDecoder();
const definitionOf = (line: string): IndexDefinition => parseDefinition(splitWords(line)!);

const PLAIN: SavedIndex = { name: "i", fields: [{ name: "n", type: "NUMERIC" }] };
const VECTORS: SavedIndex = {
  name: "v",
  keyType: "JSON",
  fields: [
    { name: "a", path: "$.a", type: "FLAT" },
    { name: "b", path: "$.b", type: "HNSW" },
  ],
};
const SCALARS: SavedIndex = {
  name: "s",
  prefixes: ["a:", "\xff"],
  stopWords: ["und"],
  timeoutMs: 90_000,
  fields: [
    { name: "t", type: "TEXT", optionBits: 0x0b },
    { name: "k", type: "TAG", optionBits: 0x25 },
    { name: "g", type: "GEO" },
  ],
};

function refuseKey(): never {
  throw new RdbError("a key");
}

function load(file: Uint8Array, chunkBytes = file.length, extra: Partial<RdbSink> = {}): IndexDefinition[] {
  const definitions: IndexDefinition[] = [];
  const sink: RdbSink = {
    aux: () => {},
    string: refuseKey,
    collection: refuseKey,
    index: (index) => void definitions.push(fromStored(index).definition!),
    ...extra,
  };
  const reader = new RdbReader(sink, codec);
  reader.expect(file.length);
  for (let at = 0; at < file.length; at += chunkBytes) reader.feed(file.subarray(at, at + chunkBytes));
  reader.finish();
  return definitions;
}

describe("the stored form", () => {
  const name = 'a "b"\n\0\xff';
  const version = { counter: 1_700_000_000_000, origin: "0f" };
  const definition = parseDefinition([name, "PREFIX", "2", "", "'\\", "SCHEMA", "\xe9 x", "TAG"]);

  test.each([definition, undefined])("is ASCII text that restores the entry", (each) => {
    const entry = { name, version, definition: each };
    expect(encodeEntry(entry)).toMatch(/^[ -~]+$/);
    expect(decodeEntry(encodeEntry(entry))).toEqual(entry);
    for (const database of [0, 1, 15]) {
      const index = toStored(entry, database);
      expect(parseIndexField(...formatIndexField(index))).toEqual(index);
      for (const change of [
        { type: "store", index },
        { type: "remove", database, name },
      ] as const)
        expect(parseIndexChange(formatIndexChange(change))).toEqual(change);
    }
  });

  test.each([
    [0, "slotmesh-index", "slotmesh:index ", "slotmesh:unindex ", ""],
    [3, "slotmesh-db-index", "slotmesh:db-index ", "slotmesh:db-unindex ", "3 "],
  ])("of database %d has the field %s", (database, field, store, remove, number) => {
    const index = { database, name: "i", version: { counter: 5, origin: "ab" }, options: [] };
    expect(formatIndexField(index)).toEqual([field, `${number}5 ab i`]);
    expect(formatIndexChange({ type: "store", index })).toBe(`${store}${number}5 ab i`);
    expect(formatIndexChange({ type: "remove", database, name: "i" })).toBe(`${remove}${number}i`);
  });

  test.each(["i", "0 i", "-1 i", "01 i", "1234567890 i", "1"])("the removal %j is refused", (text) =>
    expect(() => parseIndexChange(`slotmesh:db-unindex ${text}`)).toThrow(RdbError),
  );

  test("stays as earlier files have it", () => {
    expect(decodeEntry('5 ab i ON HASH PREFIX 1 "" SCHEMA n NUMERIC')).toEqual({
      name: "i",
      version: { counter: 5, origin: "ab" },
      definition: definitionOf("i SCHEMA n NUMERIC"),
    });
  });

  test.each(["", "1 a", "-1 a i", "9007199254740992 a i", '1 a "i', "1 a \u20ac", "1 a i SCHEMA"])(
    "%j is refused",
    (text) => expect(() => decodeEntry(text)).toThrow(RdbError),
  );
});

describe("RediSearch's global data", () => {
  test.each([17, 18, 20, 21, 22, 23, 24, 25, 26, 27])("loads in encoding %d", (version) => {
    const vector = "TYPE FLOAT64 DIM 3 DISTANCE_METRIC COSINE";
    const expected = [
      's PREFIX 2 a: "\\xff" STOPWORDS 1 und TEMPORARY 90 SCHEMA t TEXT WEIGHT 2 NOSTEM PHONETIC dm:en SORTABLE ' +
        "k TAG SEPARATOR ; CASESENSITIVE SORTABLE UNF NOINDEX g GEO",
      `v ON JSON SCHEMA $.a AS a VECTOR FLAT 6 ${vector} $.b AS b VECTOR HNSW 12 ${vector} M 5 EF_CONSTRUCTION 60 EF_RUNTIME 7`,
    ].map(definitionOf);
    const indexes = version < 20 ? [SCALARS] : [SCALARS, VECTORS];
    const file = rdbWith(indexesRecord(version, ...indexes), dictionariesRecord({ unused: [] }));
    for (const chunkBytes of [1, file.length])
      expect(load(file, chunkBytes)).toEqual(expected.slice(0, indexes.length));
  });

  const changed = (change: Partial<SavedIndex>): number[] => indexesRecord(24, { ...PLAIN, ...change });
  test("keeps NOOFFSETS, NOFIELDS and NOFREQS", () =>
    expect(load(rdbWith(changed({ flags: 0 })))).toEqual([
      definitionOf("i NOOFFSETS NOFIELDS NOFREQS SCHEMA n NUMERIC"),
    ]));

  test("keeps a language, INDEXEMPTY and INDEXMISSING", () => {
    const record = changed({ language: 9, fields: [{ name: "t", type: "TEXT", optionBits: 0x301 }] });
    expect(load(rdbWith(record))).toEqual([
      definitionOf("i LANGUAGE german SCHEMA t TEXT WEIGHT 2 INDEXEMPTY INDEXMISSING SORTABLE"),
    ]);
  });

  test.each([
    [/search index i: .*Unknown function/, changed({ filter: "other(@n)" })],
    [/search index i: .*LANGUAGE chinese/, changed({ language: 4 })],
    [/search index i: its LANGUAGE/, changed({ language: 99 })],
    [/search index i: its LANGUAGE/, indexesRecord(17, { ...PLAIN, language: 9 })],
    [/search index i: .*GEOSHAPE/, changed({ fields: [{ name: "g", type: "GEOSHAPE" }] })],
    [/search dictionary slang: dictionaries/, dictionariesRecord({ slang: ["yo"] })],
    [/module data \(type ft_index0\)/, indexesRecord(28, PLAIN)],
  ])("is refused with %p", (message, record) => {
    expect(() => load(rdbWith(record))).toThrow(message);
  });

  test("in an unexpected layout can be skipped", () => {
    const record = changed({});
    const longer = [...record.slice(0, -1), 5, 1, 120, 2, 7, 0];
    const skipped: string[] = [];
    load(rdbWith(longer), 1, { unsupportedSearch: ({ subject }) => void skipped.push(subject) });
    expect(skipped).toEqual(["data of RediSearch"]);
  });
});

test("RediSearch's commands create, extend, restore and drop an index, and can be repeated", () => {
  const indexes = new SourceIndexes(false);
  const serialized = byteText(Uint8Array.from(indexFields(26, PLAIN).flat()));
  const apply = (...command: string[]): readonly IndexDefinition[] => {
    for (let i = 0; i < 2; i++) indexes.applyRediSearch(command, codec);
    return indexes.copied().map(({ definition }) => definition);
  };
  expect(apply("_FT._RESTOREIFNX", "SCHEMA", "26", serialized)).toEqual([definitionOf("i SCHEMA n NUMERIC")]);
  expect(apply("FT._CREATEIFNX", "i", "SCHEMA", "x", "GEO")).toEqual([definitionOf("i SCHEMA n NUMERIC")]);
  expect(apply(..."_FT._ALTERIFNX i SKIPINITIALSCAN schema add a as b tag".split(" "))).toEqual([
    definitionOf("i SCHEMA n NUMERIC a AS b TAG"),
  ]);
  expect(() => apply("_FT._RESTOREIFNX", "SCHEMA", "26", serialized.slice(0, -1))).toThrow("truncated");
  expect(() => apply("FT._DROPINDEXIFX", "i", "dd")).toThrow("without a DEL");
  expect(() => apply("FT._DROPIFX", "i")).toThrow("without a DEL");
  expect(apply("FT._DROPIFX", "other", "KEEPDOCS")).toHaveLength(1);
  expect(apply("FT._DROPINDEXIFX", "other")).toHaveLength(1);
  expect(apply("_FT._DROPINDEXIFX", "i", "_FORCEKEEPDOCS")).toEqual([]);
});

test("RediSearch's commands change aliases and synonyms, and reach an index by its alias", () => {
  const indexes = new SourceIndexes(false);
  const apply = (...lines: string[]): IndexDefinition[] => {
    for (const line of lines) indexes.applyRediSearch(line.split(" "), codec);
    return indexes.copied().map(({ definition }) => definition);
  };
  const expectAfter = (line: string, ...expected: string[]): void =>
    expect(new Set(apply(line, line))).toEqual(new Set(expected.map((each) => definitionOf(each))));
  apply("_FT.CREATE i SCHEMA t TEXT", "_FT.CREATE j LANGUAGE_FIELD l SCHEMA t TEXT");
  const j = "LANGUAGE_FIELD l SCHEMA t TEXT";
  expectAfter("_FT._ALIASADDIFNX a i", "i ALIASES 1 a SCHEMA t TEXT", `j ${j}`);
  expectAfter("_FT.ALIASUPDATE a j", "i SCHEMA t TEXT", `j ALIASES 1 a ${j}`);
  apply("_FT._ALIASADDIFNX b i", "_FT._ALTERIFNX b SCHEMA ADD n GEO", "_FT._DROPINDEXIFX a");
  expectAfter("_FT.SYNUPDATE b g SKIPINITIALSCAN X y", "i ALIASES 1 b SYNONYMS g 2 x y SCHEMA t TEXT n GEO");
  expectAfter("_FT._ALIASDELIFX b", "i SYNONYMS g 2 x y SCHEMA t TEXT n GEO");
  const words = Array.from({ length: 10_001 }, (_, n) => n).join(" ");
  expect(() => apply(`_FT.SYNUPDATE i g ${words}`)).toThrow(/search index i: .*10000 words/);
});

function damage(random: Random, original: Uint8Array): Uint8Array {
  const bytes = [...original];
  for (let edits = random.between(1, 3); edits > 0; edits--) {
    const inserted = random.pick([
      [],
      [random.below(8)],
      [random.below(256)],
      [0x80, ...random.bytes(4)],
      [0x81, ...Buffer.alloc(8, 255)],
      [0xc3, 2, 0x80, 0x1f, 255, 255, 255],
      [...Buffer.from(random.pick([" 99999999999 ", '"', " -1 ", "\\x"]))],
    ]);
    bytes.splice(random.below(bytes.length), random.below(3), ...inserted);
  }
  return Uint8Array.from(bytes);
}

test("a damaged definition is refused, or loads in a form that can be stored", () =>
  seeded((random) => {
    const version = { counter: 1, origin: "a" };
    const files = [21, 24, 26].map((each) =>
      rdbWith(indexesRecord(each, SCALARS, VECTORS), dictionariesRecord({ unused: [] })),
    );
    const lines = load(files[0]!).map((definition) =>
      encodeEntry({ name: definition.name, version, definition }),
    );
    const attempt = (read: () => (IndexDefinition | undefined)[]): void => {
      let definitions: (IndexDefinition | undefined)[] = [];
      try {
        definitions = read();
      } catch (error) {
        if (!(error instanceof RdbError)) throw error;
      }
      for (const definition of definitions)
        if (definition !== undefined)
          expect(decodeEntry(encodeEntry({ name: definition.name, version, definition })).definition).toEqual(
            definition,
          );
    };
    for (let i = 0; i < repetitions(500, 100_000); i++) {
      attempt(() => load(damage(random, random.pick(files)), random.between(1, 500)));
      attempt(() => [decodeEntry(byteText(damage(random, Buffer.from(random.pick(lines))))).definition]);
    }
  }));

test("a copy gives an alias only to the index that the source finds by it", () => {
  const indexes = new SourceIndexes(false);
  for (const line of ["2 a new ALIASES 1 live SCHEMA t TEXT", "1 a old ALIASES 2 live new SCHEMA t TEXT"])
    indexes.add(parseIndex(line, 0));
  expect(indexes.copied().map(({ definition }) => definition.aliases)).toEqual([["live"], []]);
});
