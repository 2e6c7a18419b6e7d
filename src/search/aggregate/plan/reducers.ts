// Resolves the REDUCE clauses of a GROUPBY.
import { lowerAscii } from "../../../base/ascii.ts";
import { ReplyError } from "../../../resp/errors.ts";
import { Cursor } from "../../definition/cursor.ts";
import { echo } from "../../query/errors.ts";
import { MAX_RESULTS } from "../../query/limits.ts";
import { MAX_SAMPLE_SIZE } from "../limits.ts";
import type { Reducer } from "../model.ts";
import { Collection } from "../run/collection.ts";
import {
  Count,
  Distinct,
  FirstValue,
  Quantile,
  RandomSample,
  type Statistic,
  Statistics,
} from "../run/reducers.ts";
import { IDENTITY, type SortKey } from "../values.ts";
import { readSortKeys, type ReduceClause, withoutAt } from "./clauses.ts";

/** The properties of the rows that a GROUPBY receives. */
interface Properties {
  /** Those that the earlier clauses and the keys of the GROUPBY have named. */
  readonly named: readonly string[];
  readonly columnOf: (name: string) => number;
}

/** @param property reads the name of a property, and returns its column */
type Reader = (property: () => number, cursor: Cursor, properties: Properties) => Reducer;

const statistic =
  (name: Statistic): Reader =>
  (property) => {
    const column = property();
    return () => new Statistics(column, name);
  };

const distinct =
  (kind: "list" | "count"): Reader =>
  (property) => {
    const column = property();
    return ({ budget }) => new Distinct(column, kind, budget);
  };

const readQuantile: Reader = (property, cursor) => {
  const [column, share] = [property(), cursor.number("QUANTILE", 0, 1)];
  if (!cursor.isAtEnd) cursor.integer("<resolution>", 1); // the result is exact
  return ({ budget }) => new Quantile(column, share, budget);
};

const readFirstValue: Reader = (property, cursor) => {
  const column = property();
  const by = cursor.accept("BY") && {
    column: property(),
    isDescending: cursor.accept("ASC", "DESC") === "DESC",
  };
  return ({ budget }) => new FirstValue(column, by, budget);
};

const readRandomSample: Reader = (property, cursor) => {
  const [column, size] = [property(), cursor.integer("<sample size>", 0, MAX_SAMPLE_SIZE)];
  return (resources) => new RandomSample(column, size, resources);
};

const readCollect: Reader = (_property, cursor, { named, columnOf }) => {
  cursor.choice("COLLECT", ["FIELDS"]);
  const listed = cursor.accept("*") ? ["*"] : cursor.list("FIELDS");
  if (listed.length === 0) throw new ReplyError("Bad arguments for COLLECT: FIELDS needs at least one field");
  const names = listed.length === 1 && listed[0] === "*" ? named : [...new Set(listed.map(withoutAt))];
  const columns = [IDENTITY, ...names.map(columnOf)];
  const isDistinct = cursor.accept("DISTINCT") !== undefined;
  const order: SortKey[] = [];
  for (const { name, isDescending } of cursor.accept("SORTBY") ? readSortKeys(cursor) : [])
    order.push({ column: columns.push(columnOf(name)) - 1, isDescending });
  // Without an order, the page would depend on the shards.
  if (order.length === 0) order.push({ column: IDENTITY, isDescending: false });
  const readCount = (): number => cursor.integer("LIMIT", 0, MAX_RESULTS);
  const [offset, limit] = cursor.accept("LIMIT") ? [readCount(), readCount()] : [0, Infinity];
  const options = { columns, names, order, isDistinct, offset, limit };
  return ({ budget }) => new Collection(options, budget);
};

const READERS: ReadonlyMap<string, Reader> = new Map([
  ["avg", statistic("AVG")],
  ["collect", readCollect],
  ["count", () => () => new Count()],
  ["count_distinct", distinct("count")],
  ["count_distinctish", distinct("count")],
  ["first_value", readFirstValue],
  ["max", statistic("MAX")],
  ["min", statistic("MIN")],
  ["quantile", readQuantile],
  ["random_sample", readRandomSample],
  ["stddev", statistic("STDDEV")],
  ["sum", statistic("SUM")],
  ["tolist", distinct("list")],
]);

const UNSUPPORTED = new Set(["hll", "hll_sum"]);

export function resolveReducer({ name, words }: ReduceClause, properties: Properties): Reducer {
  if (UNSUPPORTED.has(lowerAscii(name))) throw new ReplyError(`ERR the reducer ${name} is not supported`);
  const read = READERS.get(lowerAscii(name));
  if (read === undefined) throw new ReplyError(`No such reducer: ${echo(name)}`);
  const cursor = new Cursor(words);
  const reducer = read(() => properties.columnOf(withoutAt(cursor.word(name))), cursor, properties);
  if (!cursor.isAtEnd)
    throw new ReplyError(`Bad arguments for ${name}: Unknown argument \`${echo(cursor.word(name))}\``);
  return reducer;
}

/** Returns the name of a reducer's result. Clients know the form of the default. */
export const resultName = ({ name, words, alias }: ReduceClause): string =>
  alias ?? lowerAscii(`__generated_alias${name}${words.map(withoutAt).join(",")}`);

export const needsKeys = ({ name }: ReduceClause): boolean =>
  ["collect", "first_value"].includes(lowerAscii(name));
