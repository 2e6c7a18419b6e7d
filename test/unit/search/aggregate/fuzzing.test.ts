// Sends random input to expressions, the aggregation commands, and the merger of the parts that peers send. The
// outcome must be a result or a ReplyError.
import { expect, test } from "bun:test";
import { MALFORMED, WordReader } from "../../../../src/cluster/shard-queries/word-reader.ts";
import { ReplyError } from "../../../../src/resp/errors.ts";
import { FUNCTIONS } from "../../../../src/search/aggregate/expressions/functions.ts";
import { MAX_CLAUSES } from "../../../../src/search/aggregate/limits.ts";
import { namedRow } from "../../../../src/search/aggregate/reply.ts";
import { mergeParts, type Table } from "../../../../src/search/aggregate/run/execution.ts";
import type { Cell, Value } from "../../../../src/search/aggregate/values.ts";
import { CHUNK, TABLE } from "../../../../src/search/cluster/tables.ts";
import { parseDefinition } from "../../../../src/search/definition/parse.ts";
import { parsePlan } from "../../../../src/server/search/aggregations.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { Peer } from "../../../support/node.ts";
import { type Random, seeded } from "../../../support/random.ts";
import { repetitions } from "../../../support/repetitions.ts";
import { ReplyReader } from "../../../support/resp.ts";
import { attempt, compute, untimedResources } from "../../../support/search/aggregations.ts";
import { searchNode } from "../../../support/search/bare-node.ts";

const scope = fileScope();
const ROUNDS = repetitions(2000, 200_000);

const NUMBERS = [0, -0, 1, -1, 0.5, 61, 2 ** 31, 2 ** 53, 8.64e12, -8.64e12, 1e308, 5e-324, Infinity, NaN];
const STRINGS = "|a|1|-inf|0x10|1e999|1,2| , |%|%s|%s%%|%F %T|%b%j|%\n|\0\xff|\r\n|__proto__|1 Jan".split(
  "|",
);

function randomValue(random: Random, depth = 2): Value {
  return random.weighted<Value>([
    [4, () => random.pick(NUMBERS)],
    [4, () => random.pick(STRINGS)],
    [1, () => null],
    [depth, () => some(random, 6, () => randomValue(random, depth - 1))],
  ]);
}

const randomCell = (random: Random): Cell => (random.chance(0.1) ? undefined : randomValue(random));

const some = <T>(random: Random, most: number, make: () => T): T[] =>
  Array.from({ length: random.below(most + 1) }, make);

const randomBytes = (random: Random): string => random.bytes(random.below(8)).toString("latin1");

/** Deletes, replaces or inserts items in a few places. */
function mutated(random: Random, items: readonly string[], other: () => string): string[] {
  const result = [...items];
  for (let left = random.between(1, 2); left > 0; left--)
    result.splice(random.below(result.length + 1), random.below(2), ...some(random, 1, other));
  return result;
}

function isValue(value: unknown): boolean {
  if (Array.isArray(value)) return value.every(isValue);
  return typeof value === "string"
    ? !/[\u0100-\uffff]/.test(value)
    : value === null || typeof value === "number";
}

const OPERATORS = "+ - * / % ^ == != < <= > >= && ||".split(" ");
const CALLS = [...FUNCTIONS, ["case", { arity: [3] }], ["exists", { arity: [1] }]] as const;
const TOKENS = [...OPERATORS, ...CALLS.map(([name]) => `${name}(`), ..."()!,@\\'\" .e1", "@a", "inf", "NULL"];

function randomExpression(random: Random, depth = 2): string {
  if (depth === 0 || random.chance(0.3)) return random.pick(["@a", "@b", "@c", "@a", "@b", "2", "'x'"]);
  const operand = (): string => randomExpression(random, depth - 1);
  if (random.chance(0.3)) return `(${operand()} ${random.pick(OPERATORS)} ${operand()})`;
  const [name, { arity }] = random.pick(CALLS);
  const count = random.between(arity[0], Math.min(arity.at(-1)!, 4));
  return `${name}(${Array.from({ length: count }, operand).join()})`;
}

test.each<[string, number, (random: Random) => string]>([
  ["valid expressions on odd values", 0.2, randomExpression],
  ["mutated expressions", 0.05, (r) => mutated(r, [...randomExpression(r)], () => r.pick(TOKENS)).join("")],
  ["random tokens", 0.002, (random) => some(random, 4, () => random.pick(TOKENS)).join("")],
  ["random bytes", 0, randomBytes],
])("%s", (_, minValidShare, make) =>
  seeded((random) => {
    const outcomes = Array.from({ length: ROUNDS }, () => {
      const source = make(random);
      const value = compute(source, { a: randomCell(random), b: randomCell(random), c: randomCell(random) });
      if (!(value instanceof ReplyError) && !isValue(value)) throw new Error(`${source} gives ${value}`);
      return value;
    });
    const valid = outcomes.filter((outcome) => !(outcome instanceof ReplyError));
    expect(valid.length).toBeWithin(minValidShare * ROUNDS, ROUNDS);
  }),
);

const SCHEMA =
  "SCHEMA a NUMERIC SORTABLE b TAG c TEXT SORTABLE v VECTOR HNSW 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2";
const REDUCERS =
  "COUNT 0, SUM 1 @a, STDDEV 1 @a, QUANTILE 2 @a 0.5, TOLIST 1 @b, COUNT_DISTINCT 1 @c, FIRST_VALUE 4 @b BY @a DESC, RANDOM_SAMPLE 2 @b 2"
    .split(", ")
    .map((reducer, i) => `REDUCE ${reducer} AS r${i}`)
    .join(" ");
const QUERIES = [
  "FT.AGGREGATE i * LOAD * APPLY @a*2 AS d FILTER exists(@b) SORTBY 3 @d DESC @c MAX 3 LIMIT 1 2",
  "FT.AGGREGATE i fig VERBATIM ADDSCORES LOAD 5 @__key $.b AS b @v WITHCURSOR COUNT 1 MAXIDLE 9 TIMEOUT 0",
  `FT.AGGREGATE i * GROUPBY 2 @b @c ${REDUCERS} SORTBY 2 @r4 @r6`,
  `FT.AGGREGATE i * GROUPBY 0 ${REDUCERS} GROUPBY 1 @r4 REDUCE TOLIST 1 @r7 REDUCE AVG 1 @r6`,
  "FT.AGGREGATE i *=>[KNN\t2\t@v\t$q\tAS\td] LOAD 1 @b SORTBY 1 @d PARAMS 2 q a DIALECT 2",
  "FT.HYBRID i SEARCH fig SCORER BM25STD YIELD_SCORE_AS s VSIM @v $q KNN 4 K 2 EF_RUNTIME 9 FILTER 3 * POLICY ADHOC COMBINE RRF 4 CONSTANT 1 WINDOW 2 LOAD * PARAMS 2 q a",
  "FT.HYBRID i SEARCH * VSIM @v $q RANGE 2 RADIUS 9 YIELD_SCORE_AS s COMBINE LINEAR 4 ALPHA 1 BETA 2 NOSORT GROUPBY 1 @b REDUCE MAX 1 @s PARAMS 2 q a",
].map((line) => line.split(" "));

test.each(["HASH", "JSON"])("mutated requests on %s get exactly one reply", (keyType) =>
  seeded((random) => {
    const { node, must } = searchNode(scope);
    const schema = keyType === "HASH" ? SCHEMA : SCHEMA.replace(/ ([abcv])(?= )/g, " $$.$1 AS $1");
    must(
      `FT.CREATE i ON ${keyType} ${schema}; HSET h:1 a 1 b x,y c fig v a; HSET h:2 a inf c fig v b; HSET h:3 a 0`,
    );
    must(
      `JSON.SET j:1 $ '{"a":1,"b":["x","y"],"c":"fig","v":[97]}'; JSON.SET j:2 $ '{"a":2,"b":null,"c":"fig"}'`,
    );
    const peer = new Peer(node);
    const requests = [
      ...QUERIES,
      ["FT.CURSOR", "READ", "i", "1", "COUNT", "1"],
      ["FT.CURSOR", "DEL", "i", "1"],
    ];
    const words = [...requests.flat(), "$", "$..*", "$[", "$[?(@.a>", "@"];
    const word = (): string =>
      random.weighted([
        [6, () => random.pick(words)],
        [2, () => String(random.pick(NUMBERS))],
        [1, () => random.pick(STRINGS)],
        [1, () => randomExpression(random)],
        [1, () => randomBytes(random)],
      ]);
    let resultCount = 0;
    for (let round = 0; round < ROUNDS / 2; round++) {
      if (round % 100 === 0) peer.must("HELLO", random.between(2, 3));
      const [name, ...rest] = random.pick(requests);
      const all = [name!, ...mutated(random, rest, word)];
      const request = random.chance(0.1) ? all.slice(0, random.between(1, all.length)) : all;
      const reader = new ReplyReader();
      reader.feed(Buffer.from(peer.ask(...request.map((each) => Buffer.from(each, "latin1"))), "latin1"));
      reader.feed(Buffer.from(peer.ask("PING")));
      const [reply, pong] = [reader.next()?.value, reader.next()?.value];
      expect([request, pong]).toEqual([request, { kind: "simple", text: "PONG" }]);
      if (reply?.kind !== "error") resultCount++;
    }
    expect(resultCount).toBeGreaterThan(ROUNDS / 20);
  }),
);

const randomTable = (random: Random): Table => ({
  total: random.pick([0, 3, Number.MAX_SAFE_INTEGER]),
  rows: some(random, 3, () => some(random, 11, () => randomCell(random))),
});

test("a table and a chunk survive their conversion to words", () =>
  seeded((random) => {
    for (let round = 0; round < ROUNDS / 10; round++) {
      const chunk = { ...randomTable(random), cursorId: random.below(2 ** 52) };
      expect(CHUNK.read(new WordReader(CHUNK.write(chunk)))).toStrictEqual(chunk);
    }
  }));

test("a peer's arrays may be as deep as the clauses can make them", () => {
  const nested = (depth: number): string[] => ["1", "1", "1", ...Array<string>(depth).fill("*1"), "_"];
  const read = (words: string[]): unknown => attempt(() => TABLE.write(TABLE.read(new WordReader(words))));
  expect(read(nested(MAX_CLAUSES + 2))).toEqual(nested(MAX_CLAUSES + 2));
  expect(read(nested(MAX_CLAUSES + 3))).toBe(MALFORMED);
});

test("malformed parts from peers give a table or a ReplyError", () =>
  seeded((random) => {
    const definition = parseDefinition(["i", ...SCHEMA.split(" ")]);
    const plans = QUERIES.map(([name, , ...words]) =>
      parsePlan(name === "FT.HYBRID" ? "hybrid" : "aggregate", definition, words),
    );
    const word = (): string =>
      random.pick(["", "#", "$", "*", "_", "?"]) + random.pick<number | string>([...NUMBERS, ...STRINGS]);
    const part = (): Table => {
      const words = TABLE.write(randomTable(random));
      return TABLE.read(new WordReader(random.chance(0.3) ? mutated(random, words, word) : words));
    };
    let mergedCount = 0;
    for (let round = 0; round < ROUNDS / 2; round++) {
      const plan = random.pick(plans);
      const table = attempt(() => mergeParts(plan, [part(), part()], untimedResources()));
      if (table instanceof ReplyError) continue;
      mergedCount++;
      expect(String(table.total)).toMatch(/^-?\d+$/);
      expect(table.rows.filter((row) => !isValue(namedRow(plan, row)))).toEqual([]);
    }
    expect(mergedCount).toBeGreaterThan(ROUNDS / 10);
  }));
