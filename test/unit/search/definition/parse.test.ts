// The parser of FT.CREATE, and its inverse.
import { expect, test } from "bun:test";
import { ReplyError } from "../../../../src/resp/errors.ts";
import * as limits from "../../../../src/search/definition/limits.ts";
import type { IndexDefinition } from "../../../../src/search/definition/model.ts";
import { parseDefinition } from "../../../../src/search/definition/parse.ts";
import { definitionWords } from "../../../../src/search/definition/words.ts";
import { type Random, seeded } from "../../../support/random.ts";
import { repetitions } from "../../../support/repetitions.ts";

const define = (options: string): IndexDefinition => parseDefinition(["index", ...options.split(" ")]);

const HNSW = "VECTOR HNSW 6 TYPE INT8 DIM 3 DISTANCE_METRIC IP";

const EXAMPLES = [
  "on json prefix 2 x: y: score 0.25 language English nohl maxtextfields async temporary 60 stopwords 2 Up down " +
    "schema $.a as a text nostem weight 2.5 phonetic dm:fr withsuffixtrie sortable $.b tag $.c geo noindex",
  "SCHEMA g TAG SEPARATOR ; CASESENSITIVE SORTABLE n NUMERIC NOINDEX SORTABLE t TEXT SORTABLE UNF u TEXT SORTABLE",
  "SCHEMA v VECTOR HNSW 16 TYPE FLOAT16 DIM 4 DISTANCE_METRIC COSINE M 8 EF_CONSTRUCTION 50 EF_RUNTIME 7 " +
    "EPSILON 0.1 INITIAL_CAP 9 w VECTOR FLAT 8 DIM 1 BLOCK_SIZE 5 TYPE UINT8 DISTANCE_METRIC L2",
  `LANGUAGE German SCHEMA t TEXT INDEXMISSING NOSTEM INDEXEMPTY g TAG INDEXEMPTY n GEO INDEXMISSING SORTABLE v ${HNSW} INDEXMISSING`,
] as const;

test("the defaults", () => {
  const flags = { isSortable: false, isUnnormalized: false, isIndexed: true };
  expect(define(`SCHEMA t TEXT g TAG v ${HNSW}`)).toMatchObject({
    keyType: "HASH",
    prefixes: [""],
    defaultScore: 1,
    stopWords: undefined,
    idleSeconds: undefined,
    fields: [
      { ...flags, name: "t", weight: 1, isStemmed: true, isPhonetic: false, textNumber: 0 },
      { ...flags, name: "g", separator: ",", isCaseSensitive: false },
      { ...flags, name: "v", m: 16, efConstruction: 200, efRuntime: 10 },
    ],
  });
});

test("the stored form, which other releases read", () => {
  expect(EXAMPLES.map((options) => definitionWords(define(options)).join(" "))).toEqual([
    "index ON JSON PREFIX 2 x: y: NOHL MAXTEXTFIELDS SCORE 0.25 STOPWORDS 2 down up TEMPORARY 60 SCHEMA " +
      "$.a AS a TEXT WEIGHT 2.5 NOSTEM PHONETIC dm:en WITHSUFFIXTRIE SORTABLE UNF $.b TAG $.c GEO NOINDEX",
    "index ON HASH PREFIX 1  SCHEMA g TAG SEPARATOR ; CASESENSITIVE SORTABLE UNF n NUMERIC SORTABLE UNF NOINDEX " +
      "t TEXT SORTABLE UNF u TEXT SORTABLE",
    "index ON HASH PREFIX 1  SCHEMA v VECTOR HNSW 12 TYPE FLOAT16 DIM 4 DISTANCE_METRIC COSINE M 8 " +
      "EF_CONSTRUCTION 50 EF_RUNTIME 7 w VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2",
    "index ON HASH PREFIX 1  LANGUAGE german SCHEMA t TEXT NOSTEM INDEXEMPTY INDEXMISSING g TAG SEPARATOR , " +
      "INDEXEMPTY n GEO INDEXMISSING SORTABLE v VECTOR HNSW 12 TYPE INT8 DIM 3 DISTANCE_METRIC IP M 16 " +
      "EF_CONSTRUCTION 200 EF_RUNTIME 10 INDEXMISSING",
  ]);
});

test.each([
  ["ON SET SCHEMA a TAG", "Invalid rule type: SET"],
  ["ON HASH", "No schema found"],
  ["ON HASH SCHEMA", "Fields arguments are missing"],
  ["PREFIXES 1 a SCHEMA a TAG", "Unknown argument `PREFIXES`"],
  ["PREFIX 9 a SCHEMA a TAG", "Bad arguments for PREFIX: Expected an argument, but none provided"],
  ["STOPWORDS -1 SCHEMA a TAG", "Bad arguments for STOPWORDS: Value is outside acceptable bounds"],
  ["SCORE 1.5 SCHEMA a TAG", "Invalid score"],
  ["SCHEMA a TAG b", "Field `b` does not have a type"],
  ["SCHEMA a TAG b AS a GEO", "Duplicate field in schema - a"],
  ["SCHEMA a TAG SEPARATOR", "SEPARATOR requires an argument"],
  ["SCHEMA a VECTOR FLAT 4 DIM 2", "Expected 4 parameters but got 2"],
  ["SCHEMA a VECTOR FLAT 2 M 2", "Bad arguments for algorithm FLAT: M"],
  ["INDEXALL ENABLE SCHEMA a NUMERIC", "does not support INDEXALL"],
  ["LANGUAGE chinese SCHEMA a TEXT", "does not support LANGUAGE chinese"],
  ["skipinitialscan TEMPORARY 9 SCHEMA a TEXT", "does not support SKIPINITIALSCAN with TEMPORARY"],
  ["SCHEMA a GEOSHAPE", "does not support GEOSHAPE"],
  ["SCHEMA a NUMERIC INDEXEMPTY", "Field `INDEXEMPTY` does not have a type"],
  ["SCHEMA a TAG INDEXMISSING NOINDEX", "Field cannot be defined with both `NOINDEX` and `INDEXMISSING` `a`"],
])("refuses %s", (options, message) => expect(() => define(options)).toThrow(message));

const numbered = (count: number, suffix: string): string =>
  Array.from({ length: count }, (_, i) => `w${i}${suffix}`).join(" ");

test.each<[string, number, (count: number) => string]>([
  ["fields", limits.MAX_FIELDS, (n) => `SCHEMA ${numbered(n, " TAG")}`],
  ["TEXT fields", limits.MAX_TEXT_FIELDS, (n) => `SCHEMA ${numbered(n, " TEXT")}`],
  ["prefixes", limits.MAX_PREFIXES, (n) => `PREFIX ${n} ${numbered(n, "")} SCHEMA a TAG`],
  ["stop words", limits.MAX_STOP_WORDS, (n) => `STOPWORDS ${n} ${numbered(n, "")} SCHEMA a TAG`],
  ["dimensions", limits.MAX_DIMENSIONS, (n) => `SCHEMA a ${HNSW.replace("DIM 3", `DIM ${n}`)}`],
  [
    "bytes",
    limits.MAX_DEFINITION_BYTES,
    (n) => `SCHEMA ${"a".repeat(n - "indexONHASHPREFIX1SCHEMAGEO".length)} GEO`,
  ],
])("limits the number of %s", (_, limit, options) => {
  expect(() => define(options(limit))).not.toThrow();
  expect(() => define(options(limit + 1))).toThrow(String(limit));
});

const ODD_WORDS = ["", "\0", "\xff\r\n", "-0", "1e21", "1e-7", "4294967296", "nan", "__proto__", "0"];

function mutatedDefinition(random: Random): string[] {
  const vocabulary = [...EXAMPLES.join(" ").split(" "), ...ODD_WORDS];
  const words = ["index", ...random.pick(EXAMPLES).split(" ")];
  for (let edits = random.between(1, 3); edits > 0; edits--) {
    const inserted = Array.from({ length: random.below(3) }, () => random.pick(vocabulary));
    words.splice(random.below(words.length + 1), random.pick([0, 1, 1, 2, 50]), ...inserted);
  }
  return words;
}

test("any words are either refused, or survive the stored form", () =>
  seeded((random) => {
    let accepted = 0;
    for (let run = 0; run < repetitions(3000, 300_000); run++) {
      let definition: IndexDefinition;
      try {
        definition = parseDefinition(mutatedDefinition(random));
      } catch (error) {
        if (error instanceof ReplyError) continue;
        throw error;
      }
      expect(parseDefinition(definitionWords(definition))).toEqual(definition);
      accepted++;
    }
    expect(accepted).toBeGreaterThan(50);
  }));
