// The values on which the contract test runs: one for each way in which the engine stores a value. Every type
// needs a sample whose DUMP payload has more than LARGE_BYTES, and every encoding needs a sample.
import { logForm } from "../../support/rdb/module-forms.ts";
import { payload } from "../../support/rdb/rdbforms.ts";
import type { Argument } from "../../support/resp.ts";

/** A payload of this size takes several steps to save and to load. */
export const LARGE_BYTES = 131_072;

/** A command and the arguments that follow its key. It must be smaller than 512 KiB. */
export type Request = readonly [command: string, ...args: Argument[]];

export interface Sample {
  /** The reply of TYPE. */
  readonly type: string;
  /** The reply of OBJECT ENCODING. */
  readonly encoding: string;
  /** Distinguishes samples that have the same type and encoding. */
  readonly variant?: string;
  /** The requests that create the value. The result must not depend on time or randomness. */
  readonly create: readonly Request[] | ((key: string) => Argument[][]);
  /** A `denyoom` write that changes the digest, and keeps the encoding. */
  readonly change: Request;
  /** A read of data that the digest does not cover. */
  readonly read?: Request;
  /** True if the value has a block of more than 32 KiB that compaction must be able to move. */
  readonly hasLargeBlock?: true;
  /** True if defragmentation leaves some small blocks in place. */
  readonly hasFixedBlocks?: true;
  /** True if COPY refuses the value. */
  readonly refusesCopy?: true;
}

/** Returns text that does not compress. */
export function noise(length: number, seed = 1): string {
  let state = seed;
  const next = (): string => ((state = (state * 48_271) % 2_147_483_647) % 36).toString(36);
  return Array.from({ length }, next).join("");
}

const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));

const FAR_MS = 4_102_444_800_000;
/** A string that takes several steps by itself, and is a large block. */
const LONG = noise(70_000);
const WORDS = times(1200, (i) => noise(80, i + 2));
const FIELDS = WORDS.flatMap((word, i) => [`field${i}`, word]);

const vectorOf = (seed: number, dimensions: number): Argument[] => [
  "VALUES",
  dimensions,
  ...times(dimensions, (i) => (((seed + 2) * (i + 3) ** 2 * 7919) % 1009) - 504),
];

const restoreLog = (weight: number, lines: readonly string[]): Request => [
  "RESTORE",
  0,
  payload(logForm(weight, lines)),
  "REPLACE",
];

export const SAMPLES: readonly Sample[] = [
  { type: "string", encoding: "int", create: [["SET", 12]], change: ["INCR"] },
  { type: "string", encoding: "embstr", create: [["SET", "short"]], change: ["SET", "other"] },
  {
    type: "string",
    encoding: "raw",
    create: [["SET", noise(200_000)]],
    change: ["APPEND", LONG],
    hasLargeBlock: true,
  },
  { type: "list", encoding: "listpack", create: [["RPUSH", "a", 1, "c"]], change: ["LPUSH", "d"] },
  {
    type: "list",
    encoding: "quicklist",
    create: [["RPUSH", ...WORDS, LONG, "last"]],
    change: ["LPUSH", ...WORDS],
  },
  { type: "set", encoding: "intset", create: [["SADD", 1, -2, 70_000]], change: ["SADD", 2 ** 40] },
  { type: "set", encoding: "listpack", create: [["SADD", "a", 1]], change: ["SADD", "b"] },
  {
    type: "set",
    encoding: "hashtable",
    create: [["SADD", ...WORDS, LONG]],
    change: ["SADD", "a", "b"],
    hasLargeBlock: true,
  },
  { type: "zset", encoding: "listpack", create: [["ZADD", 1, "a", 2.5, "b"]], change: ["ZADD", 3, "c"] },
  {
    type: "zset",
    encoding: "skiplist",
    create: [["ZADD", ...WORDS.flatMap((word, i) => [i / 4, word]), -1, LONG]],
    change: ["ZADD", 7, "a", 8, "b"],
  },
  { type: "hash", encoding: "listpack", create: [["HSET", "a", 1, "b", "c"]], change: ["HSET", "d", 2] },
  {
    type: "hash",
    encoding: "listpackex",
    create: [
      ["HSET", "a", 1, "b", "c"],
      ["HPEXPIREAT", FAR_MS, "FIELDS", 1, "b"],
    ],
    change: ["HSET", "d", 2],
    read: ["HPEXPIRETIME", "FIELDS", 2, "a", "b"],
  },
  {
    type: "hash",
    encoding: "hashtable",
    create: [["HSET", ...FIELDS, "long", LONG]],
    change: ["HSET", "a", 1, "b", 2],
    hasLargeBlock: true,
  },
  {
    type: "hash",
    encoding: "hashtable",
    variant: "with expiring fields",
    create: [
      ["HSET", ...FIELDS, "long", LONG],
      ["HPEXPIREAT", FAR_MS, "FIELDS", 301, "long", ...times(300, (i) => `field${i}`)],
    ],
    change: ["HSET", "field0", 1, "b", 2],
    read: ["HPEXPIRETIME", "FIELDS", 3, "long", "field299", "field300"],
    hasLargeBlock: true,
  },
  {
    type: "stream",
    encoding: "stream",
    create: [
      ...times(30, (i): Request => ["XADD", `${i + 1}-0`, ...FIELDS.slice(i * 80, i * 80 + 80)]),
      ["XADD", "40-0", "long", LONG],
    ],
    change: ["XADD", "50-0", "a", LONG],
  },
  {
    type: "stream",
    encoding: "stream",
    variant: "with a group",
    create: (key) => [
      ...times(5, (i) => ["XADD", key, `${i + 1}-0`, "field", i]),
      ["XGROUP", "CREATE", key, "group", 0],
      ["XREADGROUP", "GROUP", "group", "consumer", "COUNT", 3, "STREAMS", key, ">"],
    ],
    change: ["XADD", "50-0", "a", 1],
    read: ["XPENDING", "group"],
    hasFixedBlocks: true,
  },
  {
    type: "MBbloom--",
    encoding: "raw",
    create: [["BF.INSERT", "CAPACITY", 1, "EXPANSION", 1, "ITEMS", ...times(100, String)]],
    change: ["BF.MADD", "a", "b", "c"],
    refusesCopy: true,
  },
  {
    type: "MBbloom--",
    encoding: "raw",
    variant: "large",
    create: [
      ["BF.RESERVE", 0.01, 150_000],
      ...times(2, (i): Request => ["BF.LOADCHUNK", 1 + (i + 1) * LONG.length, noise(LONG.length, i + 1)]),
    ],
    change: ["BF.MADD", "a", "b", "c"],
    hasLargeBlock: true,
    refusesCopy: true,
  },
  {
    type: "MBbloomCF",
    encoding: "raw",
    create: [["CF.INSERT", "CAPACITY", 8, "ITEMS", ...times(100, String)]],
    change: ["CF.INSERT", "ITEMS", "a", "b", "c"],
    refusesCopy: true,
  },
  {
    type: "MBbloomCF",
    encoding: "raw",
    variant: "large",
    create: [
      ["CF.RESERVE", 262_144],
      ...times(2, (i): Request => ["CF.LOADCHUNK", 1 + (i + 1) * LONG.length, noise(LONG.length, i + 1)]),
    ],
    change: ["CF.ADD", "a"],
    hasLargeBlock: true,
    refusesCopy: true,
  },
  {
    type: "CMSk-TYPE",
    encoding: "raw",
    create: [
      ["CMS.INITBYDIM", 20, 3],
      ["CMS.INCRBY", "a", 5, "b", 7],
    ],
    change: ["CMS.INCRBY", "c", 1],
    refusesCopy: true,
  },
  {
    type: "CMSk-TYPE",
    encoding: "raw",
    variant: "large",
    create: [
      ["CMS.INITBYDIM", 1000, 50],
      ["CMS.INCRBY", ...times(3000, (i) => [i, 1 + ((i * 2_654_435_761) % 2 ** 26)]).flat()],
    ],
    change: ["CMS.INCRBY", "c", 1],
    hasLargeBlock: true,
    refusesCopy: true,
  },
  {
    type: "trietype0",
    encoding: "raw",
    create: [
      ["FT.SUGADD", "Éclair", 2.5, "PAYLOAD", "a\0b"],
      ["FT.SUGADD", "eel", -1],
    ],
    change: ["FT.SUGADD", "eel", 3, "INCR"],
    refusesCopy: true,
  },
  {
    type: "trietype0",
    encoding: "raw",
    variant: "large",
    create: [
      ...WORDS.map((word, i): Request => ["FT.SUGADD", word, i, "PAYLOAD", word.slice(i % 81)]),
      ["FT.SUGADD", "Long", 1, "PAYLOAD", LONG],
    ],
    change: ["FT.SUGADD", "eel", 3, "INCR"],
    hasLargeBlock: true,
    refusesCopy: true,
  },
  {
    type: "TopK-TYPE",
    encoding: "raw",
    create: [
      ["TOPK.RESERVE", 6],
      ["TOPK.INCRBY", "a", 5, "", 7, "b\0c", 2],
    ],
    change: ["TOPK.ADD", "a"],
    refusesCopy: true,
  },
  {
    type: "TopK-TYPE",
    encoding: "raw",
    variant: "large",
    create: [
      ["TOPK.RESERVE", 1500, 5000, 2, 0.9],
      ["TOPK.ADD", ...WORDS, LONG],
    ],
    change: ["TOPK.ADD", "a"],
    hasLargeBlock: true,
    refusesCopy: true,
  },
  {
    type: "TDIS-TYPE",
    encoding: "raw",
    create: [
      ["TDIGEST.CREATE", "COMPRESSION", 10],
      ["TDIGEST.ADD", ...times(100, (i) => i % 7)],
    ],
    change: ["TDIGEST.ADD", 1.5],
    refusesCopy: true,
  },
  {
    type: "TDIS-TYPE",
    encoding: "raw",
    variant: "large",
    create: [
      ["TDIGEST.CREATE", "COMPRESSION", 1500],
      ["TDIGEST.ADD", ...times(8000, (i) => (i * 7919) % 5003)],
    ],
    change: ["TDIGEST.ADD", 1.5],
    hasLargeBlock: true,
    refusesCopy: true,
  },
  {
    type: "ReJSON-RL",
    encoding: "raw",
    create: [["JSON.SET", "$", '{"list":[1,2.5,"é\\n",null],"id":18446744073709551615}']],
    change: ["JSON.ARRAPPEND", "$.list", '{"a":true}'],
  },
  {
    type: "ReJSON-RL",
    encoding: "raw",
    variant: "large",
    create: [
      [
        "JSON.SET",
        "$",
        JSON.stringify(Object.fromEntries(WORDS.map((word, i) => [word, [i / 7, "\u0001"]]))),
      ],
      ["JSON.SET", "$.long", JSON.stringify([`${LONG}"`])],
    ],
    change: ["JSON.ARRAPPEND", "$.long", JSON.stringify(LONG)],
    hasLargeBlock: true,
  },
  {
    type: "TSDB-TYPE",
    encoding: "raw",
    create: [
      ["TS.ADD", 1000, 1.5, "LABELS", "room", "hall"],
      ["TS.ADD", 2000, -2],
    ],
    change: ["TS.ADD", 1500, 7, "ON_DUPLICATE", "SUM"],
  },
  {
    type: "TSDB-TYPE",
    encoding: "raw",
    variant: "large",
    create: (key) => [
      ["TS.CREATE", key, "LABELS", "note", noise(300)],
      ...times(5, (batch) => [
        "TS.MADD",
        ...times(4000, (i) => 4000 * batch + i).flatMap((n) => [key, n * n, Math.sqrt(n + 0.5)]),
      ]),
    ],
    change: ["TS.ADD", 2, 7, "ON_DUPLICATE", "SUM"],
  },
  ...["Q8", "NOQUANT", "BIN"].map((quantization): Sample => ({
    type: "vectorset",
    encoding: "raw",
    variant: quantization,
    create: [
      ...times(6, (i): Request => [
        "VADD",
        ...vectorOf(i % 5, 5),
        `e${i}`,
        quantization,
        "SETATTR",
        `{"n":${i}}`,
      ]),
      ["VREM", "e1"],
      ["VSETATTR", "e2", ""],
    ],
    change: ["VADD", ...vectorOf(9, 5), "new", quantization, "SETATTR", "{}"],
    read: ["VRANGE", "-", "+"],
    refusesCopy: true,
  })),
  {
    type: "vectorset",
    encoding: "raw",
    variant: "large, with a projection",
    create: [
      ...times(150, (i): Request => [
        "VADD",
        "REDUCE",
        90,
        ...vectorOf(i, 100),
        WORDS[i]!,
        "NOQUANT",
        "EF",
        20,
      ]),
      ["VSETATTR", WORDS[7]!, JSON.stringify(LONG)],
    ],
    change: [
      "VADD",
      "REDUCE",
      90,
      ...vectorOf(-1, 100),
      WORDS[3]!,
      "NOQUANT",
      "SETATTR",
      JSON.stringify(LONG),
    ],
    read: ["VRANGE", "-", "+", 20],
    hasLargeBlock: true,
    refusesCopy: true,
  },
  // The sample kind has no command that clients can call.
  {
    type: "SampleLog",
    encoding: "lines",
    create: [restoreLog(0.5, ["a", "12"])],
    change: restoreLog(1, ["a"]),
  },
  {
    type: "SampleLog",
    encoding: "lines",
    variant: "large",
    create: [restoreLog(-3, [...WORDS, LONG, "last"])],
    change: restoreLog(-3, WORDS),
    hasLargeBlock: true,
  },
];

export const nameOf = ({ type, encoding, variant }: Sample): string =>
  `${type}, ${encoding}${variant === undefined ? "" : `, ${variant}`}`;

export const on = (key: string, [command, ...args]: Request): Argument[] => [command, key, ...args];

export const creationOf = ({ create }: Sample, key: string): Argument[][] =>
  typeof create === "function" ? create(key) : create.map((request) => on(key, request));

/** Returns requests whose replies are equal for two keys only if their values and expiry times are. */
export const probesOf = ({ read }: Sample, key: string): Argument[][] => [
  ["TYPE", key],
  ["OBJECT", "ENCODING", key],
  ["DEBUG", "DIGEST-VALUE", key],
  ["EXPIRETIME", key], // in seconds, because MIGRATE sends a relative time
  ...(read === undefined ? [] : [on(key, read)]),
];

/** The expiry time of every sample's key. */
export const EXPIRE_AT_MS = FAR_MS + 1;
