// The data that d4308903 was the first release to store. Do not change it: the stored files would no longer match.
import { type Command, YEAR_2100_MS } from "../dataset.ts";

const words = (line: string): Command => line.split(" ") as unknown as Command;

export const DOCUMENT = {
  text: 'héllo "world"\n😀',
  numbers: [0, -7, 4_000_000_000_000, 1.5, -2.5e-7],
  nested: { empty: {}, none: [], flags: [true, false, null] },
};

/** More items than the first filter of `bloom:scaled` has room for. */
export const BLOOM_ITEMS = Array.from({ length: 30 }, (_, i) => `item${i}`);

/** Commands that ran before the AOF rewrite, so their results are in RDB form. Each has at most one key. */
export const BASE_COMMANDS: readonly Command[] = [
  ["JSON.SET", "document", "$", JSON.stringify(DOCUMENT)],
  ["PEXPIREAT", "document", YEAR_2100_MS],
  words("BF.RESERVE bloom:scaled 0.0001 10 EXPANSION 4"),
  ["BF.MADD", "bloom:scaled", ...BLOOM_ITEMS],
  words("BF.INSERT bloom:fixed CAPACITY 20 ERROR 0.001 NONSCALING ITEMS a"),
  words(
    "FT.CREATE books PREFIX 1 book: STOPWORDS 1 cluster SCHEMA title AS name TEXT WEIGHT 2 " +
      "genre TAG SEPARATOR ; year NUMERIC SORTABLE shop GEO",
  ),
  words("FT.CREATE dropped SCHEMA title TEXT"),
  ["HSET", "book:1", "title", "Running a cluster", "genre", "ops", "year", 2019, "shop", "13.4,52.5"],
  ["HSET", "book:2", "title", "How databases run", "genre", "ops;theory", "year", 2024, "shop", "2.3,48.9"],
  words('JSON.SET place:1 $ {"kind":"park","v":[3,4]}'),
];

/** Commands that ran after the rewrite, so they are in the AOF's incremental file. */
export const INCREMENT_COMMANDS: readonly Command[] = [
  words("FT.DROPINDEX dropped"),
  words(
    "FT.CREATE places ON JSON PREFIX 1 place: SCHEMA $.kind AS kind TAG " +
      "$.v AS v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2",
  ),
  words('JSON.SET place:2 $ {"kind":"park","v":[0]}'),
  words("JSON.ARRAPPEND place:2 $.v 0"),
  words("JSON.NUMINCRBY place:2 $.v[0] 1"),
  words("BF.ADD bloom:fixed b"),
];

/** The keys of a solo node's other databases. The first was written before the rewrite. */
export const OTHER_DATABASES = [
  { database: 1, command: words("SET name one") },
  { database: 15, command: words("JSON.SET name $ 15") },
] as const;

/** The number of keys in database 0. */
export const KEY_COUNT = 7;

/** The flags of the stored host, without its directory and its ports. */
export const HOST_FLAGS = "--nodes 2 --memory 2gb --bind 127.0.0.1 --cluster-node-timeout 60000".split(" ");
