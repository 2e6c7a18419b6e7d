// Parses FT.HYBRID: a text query, a vector query, the way to combine their scores, and the clauses of an aggregation.
import type { Filter, Query } from "../../../engine/search/model.ts";
import { ReplyError } from "../../../resp/errors.ts";
import { Cursor } from "../../definition/cursor.ts";
import type { IndexDefinition } from "../../definition/model.ts";
import { KEY_NAME } from "../../documents/content.ts";
import { echo } from "../../query/errors.ts";
import { MAX_RESULTS } from "../../query/limits.ts";
import { checkedName, parseOptions } from "../../query/options.ts";
import { parseSearch } from "../../query/parse.ts";
import type { SearchRequest } from "../../query/request.ts";
import { fieldTableOf } from "../../query/resolve/fields.ts";
import { queryVector } from "../../query/resolve/vectors.ts";
import { type Contributions, explainFusion, fuse, type Fusion } from "../run/fusion.ts";
import { IDENTITY } from "../values.ts";
import { type Clause, ClauseReader } from "./clauses.ts";
import { type Aggregation, COMBINED_SCORE, DISTANCE, SCORE } from "../model.ts";
import { DEFAULT_LIMIT, type Provided, resolvePipeline } from "./pipeline.ts";

const DEFAULT_NEIGHBOURS = 10;
const DEFAULT_WINDOW = 20;
const DEFAULT_RRF_CONSTANT = 60;
const DEFAULT_WEIGHTS = { alpha: 0.3, beta: 0.7 };
const SCORE_NAME = "__score";
const ALIAS = "YIELD_SCORE_AS";

const UNSUPPORTED = ["DIALECT", "FORMAT", "WITHCURSOR", "WITHSCORES"];

/** The arguments of a method, such as `KNN 2 K 10`. */
class Arguments {
  readonly #values = new Map<string, string>();

  constructor(cursor: Cursor, method: string | undefined, names: readonly string[]) {
    for (const list = new Cursor(method === undefined ? [] : cursor.list(method)); !list.isAtEnd;) {
      const name = list.accept(...names);
      if (name === undefined)
        throw new ReplyError(`Unknown argument \`${echo(list.word(""))}\` in ${method}`);
      if (this.#values.has(name)) throw new ReplyError(`Duplicate ${name} argument`);
      this.#values.set(name, list.word(name));
    }
  }

  text(name: string): string | undefined {
    return this.#values.get(name);
  }

  count(name: string): number | undefined {
    return this.#values.has(name) ? this.#cursorOf(name).integer(name, 1, MAX_RESULTS) : undefined;
  }

  number(name: string, min = -Infinity): number | undefined {
    return this.#values.has(name) ? this.#cursorOf(name).number(name, min, Infinity) : undefined;
  }

  #cursorOf(name: string): Cursor {
    return new Cursor([this.#values.get(name)!]);
  }
}

function missing(name: string): never {
  throw new ReplyError(`Missing required argument ${name}`);
}

interface VectorClause {
  readonly field: string;
  readonly vector: string;
  readonly method: "KNN" | "RANGE" | undefined;
  readonly options: Arguments;
  filter: string;
  alias: string | undefined;
}

/** `words` are the arguments after the name of the index. Throws a ReplyError for every request that cannot run. */
export function parseHybrid(definition: IndexDefinition, words: readonly string[]): Aggregation {
  const reader = new ClauseReader("FT.HYBRID", words);
  const { cursor, clauses, queryWords } = reader;
  cursor.accept("2"); // the number of queries
  if (!cursor.accept("SEARCH")) throw new ReplyError("SEARCH keyword is required");
  const textWords = [cursor.word("SEARCH")];
  let textAlias: string | undefined;
  for (;;) {
    if (cursor.accept(ALIAS)) textAlias = cursor.word(ALIAS);
    else if (!reader.readQueryOption(["SCORER"], textWords)) break;
  }
  parseOptions(textWords); // refuses a SCORER with parameters, before they are taken for the next clause
  const vector = readVectorClause(cursor);
  let combination = readCombination(new Cursor([]), undefined);
  let contributions: Contributions | undefined;
  while (!cursor.isAtEnd) {
    if (cursor.accept("EXPLAINSCORE")) contributions = [new Map(), new Map()];
    else if (cursor.accept("COMBINE"))
      combination = readCombination(cursor, cursor.choice("COMBINE", ["RRF", "LINEAR"]));
    else if (cursor.accept("NOSORT"))
      continue; // a performance hint: the fusion sorts anyway
    else if (!reader.readClause() && !reader.readQueryOption(["PARAMS", "TIMEOUT"]))
      reader.refuse(UNSUPPORTED);
  }
  if (contributions !== undefined && clauses.some(({ kind }) => kind === "group"))
    throw new ReplyError("EXPLAINSCORE is not supported with GROUPBY");
  const { window, method } = combination;
  const common = ["DIALECT", "2", ...queryWords];
  const text = parseSubquery(definition, "SEARCH", [...textWords, ...common]);
  const { query, metric } = resolveVectorQuery(definition, vector, common, window);
  const fusion = { window, vectorWindow: query.limit, metric, method };
  const vectorName = vector.method === "RANGE" ? `RANGE, radius ${vector.options.number("RADIUS")}` : "KNN";
  const names = [text.scorer ?? "BM25STD", vectorName] as const;
  if (!clauses.some(({ kind }) => kind === "page"))
    clauses.push({ kind: "page", order: undefined, offset: 0, limit: DEFAULT_LIMIT });
  return {
    ...resolvePipeline(definition, providedBy(clauses, textAlias, vector.alias, combination.alias), clauses),
    queries: [
      {
        ...text,
        filter: withoutTagScores(text.filter),
        order: { by: "score" },
        limit: window,
        needsScores: true,
      },
      query,
    ],
    select: (rows) => fuse(rows, fusion, contributions),
    explain: contributions && ((row) => explainFusion(row, fusion, contributions, names)),
    cursor: undefined,
    dialect: 2,
    timeoutMs: text.timeoutMs,
  };
}

function readVectorClause(cursor: Cursor): VectorClause {
  if (!cursor.accept("VSIM")) throw new ReplyError("VSIM argument is required");
  const [field, vector] = [cursor.word("VSIM"), cursor.word("VSIM")];
  if (!field.startsWith("@")) throw new ReplyError("Missing @ prefix for vector field name");
  const method = cursor.accept("KNN", "RANGE");
  // EPSILON and SHARD_K_RATIO trade precision for speed, which slotmesh does not.
  const names = method === "RANGE" ? ["RADIUS", "EPSILON"] : ["K", "EF_RUNTIME", "SHARD_K_RATIO"];
  const options = new Arguments(cursor, method, [...names, ALIAS]);
  const clause = { field: field.slice(1), vector, method, options, filter: "*", alias: options.text(ALIAS) };
  if (cursor.accept("FILTER")) {
    // With a count, the hints POLICY and BATCH_SIZE can follow the filter.
    const word = cursor.word("FILTER");
    const [filter = word] = Array.from({ length: /^[135]$/.test(word) ? Number(word) : 0 }, () =>
      cursor.word("FILTER"),
    );
    clause.filter = filter;
    while (cursor.accept("POLICY", "BATCH_SIZE")) cursor.word("FILTER");
  }
  if (cursor.accept(ALIAS)) clause.alias = cursor.word(ALIAS);
  return clause;
}

function readCombination(
  cursor: Cursor,
  name: "RRF" | "LINEAR" | undefined,
): Pick<Fusion, "window" | "method"> & { readonly alias: string | undefined } {
  const names = name === "LINEAR" ? ["ALPHA", "BETA"] : ["CONSTANT"];
  const options = new Arguments(cursor, name, [...names, "WINDOW", ALIAS]);
  const window = options.count("WINDOW") ?? DEFAULT_WINDOW;
  const alias = cursor.accept(ALIAS) ? cursor.word(ALIAS) : options.text(ALIAS);
  if (name !== "LINEAR")
    return { window, alias, method: { constant: options.number("CONSTANT", 0) ?? DEFAULT_RRF_CONSTANT } };
  const [alpha, beta] = [options.number("ALPHA"), options.number("BETA")];
  if (alpha === undefined && beta === undefined) return { window, alias, method: DEFAULT_WEIGHTS };
  return { window, alias, method: { alpha: alpha ?? missing("ALPHA"), beta: beta ?? missing("BETA") } };
}

function hasVectorRange(filter: Filter): boolean {
  if ("children" in filter) return filter.children.some(hasVectorRange);
  return "child" in filter ? hasVectorRange(filter.child) : filter.kind === "within";
}

/** A tag adds to the score of FT.SEARCH, as in RediSearch 8.0. In the releases that have FT.HYBRID, it does not. */
function withoutTagScores(filter: Filter): Filter {
  if ("children" in filter) return { ...filter, children: filter.children.map(withoutTagScores) };
  if ("child" in filter) return { ...filter, child: withoutTagScores(filter.child) };
  return filter.kind === "tag" ? { ...filter, weight: 0 } : filter;
}

function parseSubquery(definition: IndexDefinition, clause: string, words: readonly string[]): SearchRequest {
  const request = parseSearch(definition, words);
  if (request.nearest !== undefined || hasVectorRange(request.filter))
    throw new ReplyError(`Vector expressions are not allowed in FT.HYBRID ${clause}`);
  return request;
}

function resolveVectorQuery(
  definition: IndexDefinition,
  clause: VectorClause,
  common: readonly string[],
  window: number,
): { query: Query; metric: Fusion["metric"] } {
  const { method, options } = clause;
  const field = fieldTableOf(definition).byName.get(clause.field);
  if (field?.type !== "VECTOR") throw new ReplyError(`Expected a VECTOR field \`${echo(clause.field)}\``);
  const words = [clause.filter, ...common];
  const { filter } = parseSubquery(definition, "VSIM FILTER", words);
  if (!clause.vector.startsWith("$"))
    throw new ReplyError("Invalid vector argument, expected a parameter name starting with $");
  const bytes = parseOptions(words).parameters?.get(clause.vector.slice(1));
  if (bytes === undefined) throw new ReplyError(`No such parameter \`${echo(clause.vector.slice(1))}\``);
  const target = { field: field.position, vector: queryVector(field, bytes) };
  const page = { order: { by: "distance", isDescending: false }, offset: 0, needsScores: false } as const;
  if (method === "RANGE") {
    const within: Filter = {
      kind: "within",
      ...target,
      distance: options.number("RADIUS", 0) ?? missing("RADIUS"),
    };
    const both: Filter = { kind: "and", children: [filter, within] };
    return { query: { ...page, filter: both, nearest: undefined, limit: window }, metric: field.metric };
  }
  const count = Math.min(
    window,
    method === undefined ? DEFAULT_NEIGHBOURS : (options.count("K") ?? missing("K")),
  );
  const nearest = { ...target, count, efRuntime: options.count("EF_RUNTIME") ?? field.efRuntime };
  return { query: { ...page, filter, nearest, limit: count }, metric: field.metric };
}

/** Without LOAD, the reply has the key and the combined score. A score with an alias is always in the reply. */
function providedBy(
  clauses: readonly Clause[],
  ...[textAlias, vectorAlias, combinedAlias]: readonly (string | undefined)[]
): Provided {
  const hasLoad = clauses.some(({ kind }) => kind === "load");
  const names = [
    [hasLoad ? undefined : KEY_NAME, IDENTITY],
    [textAlias, SCORE],
    [vectorAlias, DISTANCE],
    [combinedAlias ?? (hasLoad ? undefined : SCORE_NAME), COMBINED_SCORE],
  ] as const;
  return {
    shown: names.flatMap(([name, column]) =>
      name === undefined ? [] : [[checkedName(name), column] as const],
    ),
    hidden: [[SCORE_NAME, COMBINED_SCORE]],
  };
}
