// Random FT.AGGREGATE and FT.HYBRID requests, with the tables that they must return.
import type { Random } from "../../../../support/random.ts";
import type { Argument } from "../../../../support/resp.ts";
import type { Documents } from "../documents.ts";
import { compare, COSINE_ERROR, evaluate, TooClose } from "../evaluator.ts";
import { Printer, requestOf } from "../printing.ts";
import { ALL_RESULTS, type Condition, Queries, type Search } from "../queries.ts";
import type { Document } from "../scan.ts";
import type { Field, Schema } from "../schemas.ts";
import { distanceBetween } from "../vectors.ts";
import type { Request } from "../writes.ts";
import { Pipeline } from "./pipelines.ts";
import type { Property } from "./reducers.ts";
import { type Cell, near, type Row, type Table } from "./tables.ts";

export interface Trial {
  readonly schema: Schema;
  readonly request: Request;
  /** The FT.SEARCH request that returns the text scores, if the trial needs them. The evaluator computes none. */
  readonly scoring: Request | undefined;
  /** Throws Failure or TooClose. */
  expected(documents: readonly Document[], scores: ReadonlyMap<string, number>): Table;
}

const UNPAGED = { isApproximate: false, order: undefined, offset: 0, limit: ALL_RESULTS } as const;

const rowOf = (document: Document, cells: Row["cells"]): Row => ({
  identity: [document.key],
  document,
  cells,
});

const parametersOf = ({ parameters }: Printer): Argument[] =>
  parameters.length === 0 ? [] : ["PARAMS", parameters.length, ...parameters];

const numeric = (name: string, isExact = true): Property => ({ name, type: isExact ? "number" : "inexact" });

const measured = (value: number | undefined, isExact: boolean): Cell | undefined =>
  isExact || value === undefined ? value : near(value, 2 * COSINE_ERROR);

export class Trials {
  readonly #queries: Queries;

  constructor(
    private readonly random: Random,
    private readonly documents: Documents,
    private readonly schema: Schema,
  ) {
    this.#queries = new Queries(random, documents, schema);
  }

  next(): Trial {
    const field = this.schema.fields.find(({ type }) => type === "VECTOR");
    return field !== undefined && this.random.chance(0.25) ? this.#hybrid(field) : this.#aggregation();
  }

  #aggregation(): Trial {
    const { random, schema } = this;
    const search = {
      ...(random.chance(0.25) ? this.#queries.listing() : this.#queries.search()),
      ...UNPAGED,
    };
    const isExact = search.nearest?.field.metric !== "COSINE";
    const hasScores = random.chance(0.25);
    const pipeline = new Pipeline(random, schema, [
      ...(search.nearest ? [numeric("distance", isExact)] : []),
      ...(hasScores ? [numeric("__score")] : []),
    ]);
    // Without the key, rows with inexact values could not be distinguished.
    if (!isExact || random.chance(0.7)) pipeline.addLoad();
    pipeline.addSteps(false);
    const printer = new Printer(search, random);
    const request: Argument[] = ["FT.AGGREGATE", schema.name, printer.query(), ...pipeline.words];
    if (hasScores) request.push("ADDSCORES");
    if (random.chance(0.2)) request.push("WITHCURSOR", "COUNT", random.pick([5, 10, 100]));
    return {
      schema,
      request: [...request, ...parametersOf(printer), "DIALECT", search.dialect],
      scoring: hasScores ? requestOf(search, random) : undefined,
      expected(documents, scores) {
        const rows = evaluate(search, documents).map(({ document, distance }) =>
          rowOf(document, { distance: measured(distance, isExact), __score: scores.get(document.key) }),
        );
        return pipeline.run({ total: rows.length, rows, isOrdered: false });
      },
    };
  }

  /** Returns a search without vectors. */
  #textSearch(): Search {
    const search = this.#queries.search();
    if (JSON.stringify(search.condition).includes('"within"')) return this.#textSearch();
    return { ...search, ...UNPAGED, nearest: undefined, dialect: 2 };
  }

  /** Returns the VSIM clause, and the search that finds the same documents. */
  #vectorSearch(field: Field, window: number, printer: Printer): { words: Argument[]; search: Search } {
    const { random, documents } = this;
    const vector = documents.vector();
    const filter = random.chance(0.4) ? this.#textSearch() : this.#queries.listing();
    const words: Argument[] = ["VSIM", `@${field.name}`, printer.vector(vector)];
    let condition: Condition = filter.condition;
    let count = window;
    if (random.chance(0.3)) {
      const distance = Math.abs(distanceBetween(vector, documents.vector(), field));
      words.push("RANGE", 2, "RADIUS", distance);
      condition = { kind: "and", children: [condition, { kind: "within", field, vector, distance }] };
    } else {
      const k = random.pick([1, 10, 50]);
      words.push("KNN", 4, "K", k, "EF_RUNTIME", ALL_RESULTS);
      count = Math.min(k, window);
    }
    if (filter.condition.kind !== "all") words.push("FILTER", printer.print(filter.condition));
    return { words, search: { ...filter, condition, nearest: { field, vector, count } } };
  }

  #hybrid(field: Field): Trial {
    const { random, schema } = this;
    const text = this.#textSearch();
    const printer = new Printer(text, random);
    const window = random.pick([1, 5, 20, 300]);
    const vectors = this.#vectorSearch(field, window, printer);
    const isLinear = random.chance(0.5);
    const [alpha, beta, constant] = [random.pick([0, 0.25, 1]), random.pick([0.5, 1]), random.pick([1, 60])];
    const method = isLinear ? ["LINEAR", 6, "ALPHA", alpha, "BETA", beta] : ["RRF", 4, "CONSTANT", constant];
    const hasExactDistances = field.metric !== "COSINE";
    const isExact = hasExactDistances || !isLinear;
    const provided = [numeric("text"), numeric("similarity", hasExactDistances), numeric("both", isExact)];
    const pipeline = new Pipeline(random, schema, provided);
    pipeline.addLoad();
    if (random.chance(0.5)) pipeline.addSteps(true);
    else pipeline.words.push("LIMIT", 0, ALL_RESULTS);
    const request = [
      ["FT.HYBRID", schema.name, "SEARCH", printer.query(), "YIELD_SCORE_AS", "text"],
      [...vectors.words, "YIELD_SCORE_AS", "similarity"],
      ["COMBINE", ...method, "WINDOW", window, "YIELD_SCORE_AS", "both"],
      pipeline.words,
      parametersOf(printer),
    ].flat();

    const expected: Trial["expected"] = (documents, scores) => {
      const byText = evaluate(text, documents)
        .map(({ document }) => ({ document, score: scores.get(document.key)! }))
        .toSorted(byScore)
        .slice(0, window);
      const byVector = evaluate(vectors.search, documents).map(({ document, distance = NaN }) => ({
        document,
        score: field.metric === "L2" ? 1 / (1 + distance) : 1 - distance / 2,
      }));
      const partOf = (ranking: readonly Scored[], weight: number, document: Document) => {
        const at = ranking.findIndex((each) => each.document === document);
        const score = ranking[at]?.score;
        return { score, part: score === undefined ? 0 : isLinear ? weight * score : 1 / (constant + at + 1) };
      };
      const fused = [...new Set([...byText, ...byVector].map(({ document }) => document))]
        .map((document) => {
          const [a, b] = [partOf(byText, alpha, document), partOf(byVector, beta, document)];
          return { document, score: a.part + b.part, text: a.score, similarity: b.score };
        })
        .toSorted(byScore);
      for (const [i, next] of fused.slice(1).entries()) {
        const isRounded = !isExact && (next.similarity ?? fused[i]!.similarity) !== undefined;
        if (isRounded && fused[i]!.score - next.score < 2 * COSINE_ERROR) throw new TooClose();
      }
      const rows = fused.map((each) =>
        rowOf(each.document, {
          text: each.text,
          similarity: measured(each.similarity, hasExactDistances),
          both: measured(each.score, isExact),
        }),
      );
      return pipeline.run({ total: rows.length, rows, isOrdered: true });
    };
    return { schema, request, scoring: requestOf(text, random, false), expected };
  }
}

interface Scored {
  readonly document: Document;
  readonly score: number;
}

const byScore = (a: Scored, b: Scored): number =>
  b.score - a.score || compare(a.document.key, b.document.key);
