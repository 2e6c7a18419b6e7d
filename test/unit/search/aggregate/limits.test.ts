// Tests the limits of an aggregation, and that a failure in the middle of a scan frees the engine's memory.
import { beforeAll, describe, expect, test } from "bun:test";
import {
  MAX_RESULT_BYTES,
  RESULTS_TOO_LARGE,
  SEARCH_TIMED_OUT,
} from "../../../../src/engine/search/errors.ts";
import { ReplyError } from "../../../../src/resp/errors.ts";
import * as limits from "../../../../src/search/aggregate/limits.ts";
import { Groups } from "../../../../src/search/aggregate/run/groups.ts";
import { TopRows } from "../../../../src/search/aggregate/run/top-rows.ts";
import { mapKeyOf } from "../../../../src/search/aggregate/values.ts";
import {
  MAX_ARGUMENTS,
  MAX_LISTED_FIELDS,
  MAX_NAME_BYTES,
  MAX_RESULTS,
} from "../../../../src/search/query/limits.ts";
import { Budget } from "../../../../src/search/results/budget.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { longTest } from "../../../support/repetitions.ts";
import type { Plain } from "../../../support/resp.ts";
import { attempt, printTable, untimedResources } from "../../../support/search/aggregations.ts";
import { searchNode } from "../../../support/search/bare-node.ts";

const scope = fileScope();
const { node, ask, must, repeat } = searchNode(scope);

const DOCUMENTS = 700;
const COUNT = "FT.AGGREGATE i * GROUPBY 0 REDUCE COUNT 0 AS c";

beforeAll(() => {
  must(
    "FT.CREATE i PREFIX 1 d: SCHEMA n NUMERIC SORTABLE t TEXT; FT.CREATE one PREFIX 1 one SCHEMA n NUMERIC",
  );
  repeat(DOCUMENTS, "redis.call('HSET', 'd:' .. n, 'n', n, 't', 'fig' .. n)");
  must("HSET one n 1");
});

const times = (count: number, word: (i: number) => string): string =>
  Array.from({ length: count }, (_, i) => word(i)).join(" ");

const { MAX_CLAUSES, MAX_EXPRESSION_BYTES, MAX_KEYS, MAX_ROWS, MAX_SAMPLE_SIZE } = limits;

test.each<[string, number, (count: number) => string]>([
  ["clauses", MAX_CLAUSES, (n) => times(n, () => "FILTER 1")],
  ["clauses", MAX_CLAUSES, (n) => `GROUPBY 0 ${times(n - 1, (i) => `REDUCE COUNT 0 AS c${i}`)}`],
  ["bytes of expressions", MAX_EXPRESSION_BYTES, (n) => `FILTER 1 FILTER ${"1".repeat(n - 1)}`],
  ["properties in SORTBY", MAX_KEYS, (n) => `SORTBY ${n} ${times(n, () => "@n")}`],
  [
    "properties in GROUPBY",
    MAX_KEYS,
    (n) => `LOAD ${n} ${times(n, (i) => `p${i}`)} GROUPBY ${n} ${times(n, (i) => `@p${i}`)}`,
  ],
  ["fields in LOAD", MAX_LISTED_FIELDS, (n) => `LOAD 1 n LOAD ${n - 1} ${times(n - 1, (i) => `p${i}`)}`],
  ["bytes in a name", MAX_NAME_BYTES, (n) => `APPLY 1 AS ${"a".repeat(n)}`],
  ["arguments", MAX_ARGUMENTS, (n) => times(n - 1, () => "ADDSCORES")],
  ["<sample size>", MAX_SAMPLE_SIZE, (n) => `GROUPBY 0 REDUCE RANDOM_SAMPLE 2 @n ${n}`],
  ["LIMIT", MAX_RESULTS, (n) => `LIMIT ${n} 9223372036854775807`],
  ["MAX", MAX_RESULTS, (n) => `SORTBY 1 @n MAX ${n}`],
])("%s: at most %d", (what, limit, clauses) => {
  expect(printTable(ask(`FT.AGGREGATE one * ${clauses(limit)}`))).toMatch(/^1\b/);
  expect(ask(`FT.AGGREGATE one * ${clauses(limit + 1)}`)).toMatch(
    new RegExp(`limit of ${limit} ${what}$|for ${what}: .*at most ${limit}`),
  );
});

test("rows in memory", () => {
  const rows = new TopRows([], Infinity, untimedResources().budget);
  for (let i = 0; i < MAX_ROWS; i++) rows.add([]);
  expect(() => rows.add([])).toThrow(`limit of ${MAX_ROWS} rows in memory`);
});

longTest("groups in memory", () => {
  const groups = new Groups({ kind: "group", keys: [0], reducers: [], operands: [] }, untimedResources());
  for (let i = 0; i < MAX_ROWS; i++) groups.add([i]);
  groups.add([0]);
  expect(() => groups.add([-1])).toThrow(`limit of ${MAX_ROWS} groups`);
});

test("only the rows that may be on the page count towards the bytes of a result", () => {
  const text = "a".repeat(MAX_RESULT_BYTES / 100);
  const keep = (limit: number): unknown => {
    const rows = new TopRows([{ column: 0, isDescending: true }], limit, untimedResources().budget);
    return attempt(() => Array.from({ length: 200 }, (_, n) => rows.add([n, text])));
  };
  expect(keep(49)).not.toBeInstanceOf(ReplyError);
  expect(keep(100)).toBeInstanceOf(ReplyError);
});

/** Each row has this text 200 times, without a copy. */
const wide = `APPLY "'${"a".repeat(4000)}'" AS a ${times(200, (i) => `APPLY @a AS a${i}`)}`;

describe("a failure in the middle of a scan", () => {
  // Before the first large scan, because a later one would reuse what an earlier one has not freed.
  let usedBytes = 0;
  beforeAll(() => {
    must(`FT.INFO i; ECHO ${"a".repeat(2 * wide.length)}`); // the buffers for requests grow too
    usedBytes = node.memory.usedBytes;
  });

  /** Puts each row 100 ** 6 times into one group. */
  const endless = `${times(6, (i) => `APPLY "split('${"a,".repeat(100)}')" AS a${i}`)} GROUPBY 6 ${times(6, (i) => `@a${i}`)}`;

  test.each([
    ["in the first batch", "FILTER @n!=10||strlen(1)", "-Invalid type"],
    ["in a later batch", "FILTER @n!=400||strlen(1)", "-Invalid type"],
    ["in the last batch", `FILTER @n!=${DOCUMENTS}||strlen(1)`, "-Invalid type"],
    ["for the size of the rows", wide, `-ERR the results exceed ${MAX_RESULT_BYTES} bytes`],
    ["for TIMEOUT", `${endless} TIMEOUT 1`, "-Timeout limit was reached"],
  ])("%s frees the engine's memory", (_, clauses, error) => {
    expect(ask(`FT.AGGREGATE i fi* ${clauses}`)).toStartWith(error);
    expect(node.memory.usedBytes).toBe(usedBytes);
    expect(printTable(must(COUNT))).toBe(`1 | c ${DOCUMENTS}`);
  });

  test("search-timeout bounds a longer TIMEOUT", () => {
    const reply = ask(`CONFIG SET search-timeout 1; FT.AGGREGATE i * ${endless} TIMEOUT 9999999`);
    must("CONFIG SET search-timeout 0");
    expect(reply).toBe("-Timeout limit was reached");
  });
});

test("the cursors of a node can have 512 MiB of unread rows", () => {
  // 200 MiB each.
  const open = (): Plain => ask(`FT.AGGREGATE i "@n:[1 250]" ${wide} WITHCURSOR COUNT 1`);
  const ids = [open(), open()].map((reply) => (reply as number[])[1]);
  expect(open()).toStartWith("-OOM the open cursors of this node would exceed 536870912 bytes");
  must(`FT.CURSOR DEL i ${ids[0]}`);
  ids[0] = (open() as number[])[1];
  for (const id of ids) expect(ask(`FT.CURSOR DEL i ${id}`)).toBe("OK");
});

longTest("a read ends early at 32 MiB", () => {
  const [table, id] = must(`FT.AGGREGATE i "@n:[1 50]" ${wide} WITHCURSOR`) as [Plain[], number];
  const [rest, lastId] = must(`FT.CURSOR READ i ${id}`) as [Plain[], number];
  expect([table.length - 1, rest.length - 1, lastId]).toEqual([40, 10, 0]);
});

test.each([
  ["maxmemory", { maxmemory: "16mb" }],
  ["the memory ceiling", { "memory-ceiling": "32mb" }],
])("aggregations and cursors work at %s", (_, directives) => {
  const full = searchNode(scope, { ...directives, save: "" });
  full.must("FT.CREATE i PREFIX 1 d: SCHEMA n NUMERIC");
  full.repeat(DOCUMENTS, "redis.call('HSET', 'd:' .. n, 'n', n)");
  full.must(COUNT);
  let key = 0;
  for (const bytes of [1 << 20, 1 << 15, 1 << 10])
    while (full.ask(`SETRANGE filler:${key++} ${bytes} x`) === bytes + 1);
  expect(full.ask("SETRANGE last 1024 x")).toStartWith("-OOM");
  expect(printTable(full.ask(COUNT))).toBe(`1 | c ${DOCUMENTS}`);
  const [, id] = full.must("FT.AGGREGATE i * LOAD * SORTBY 1 @n WITHCURSOR COUNT 1") as number[];
  expect(full.ask(`FT.CURSOR READ i ${id}`)).toEqual([[1, ["n", "2"]], id!]);
});

test("values that exceed the size of a result are refused before they are joined into a key", () => {
  const values = Array.from({ length: 5 }, () => "").fill("x".repeat(MAX_RESULT_BYTES / 4));
  expect(() => void mapKeyOf(values)).toThrow(RESULTS_TOO_LARGE);
});

test("the timeout applies between the operands of one row", () => {
  const list = Array.from({ length: 10_000 }, () => "a");
  let reads = 0;
  const row = Object.defineProperty([], 1, { get: () => (reads++, list) });
  const step = {
    kind: "group",
    keys: [],
    reducers: [],
    operands: Array.from({ length: 100 }, () => 1),
  } as const;
  const groups = new Groups(step, { ...untimedResources(), budget: new Budget(() => true) });
  expect(() => groups.add(row)).toThrow(SEARCH_TIMED_OUT);
  expect(reads).toBe(1);
});
