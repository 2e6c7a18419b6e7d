// Prints a search as a request. Groups have parentheses, because the dialects differ in operator precedence.
import type { Random } from "../../../support/random.ts";
import type { Argument } from "../../../support/resp.ts";
import { ALL_RESULTS, type Bound, type Condition, type Pattern, type Search } from "./queries.ts";
import type { Field } from "./schemas.ts";
import { encodeVector } from "./vectors.ts";

/** Returns the FT.SEARCH request. Each result has its score, its `note`, and its `distance` if it is a neighbour. */
export function requestOf(search: Search, random: Random, scoresTags = true): Argument[] {
  const { schema, dialect, nearest, order, offset, limit } = search;
  const printer = new Printer(search, random, scoresTags);
  const query = printer.query();
  const returned = [
    schema.keyType === "HASH" ? "note" : "$.note",
    "AS",
    "note",
    ...(nearest ? ["distance"] : []),
  ];
  const words: Argument[] = [
    "FT.SEARCH",
    schema.name,
    query,
    "WITHSCORES",
    "RETURN",
    returned.length,
    ...returned,
  ];
  if (order !== undefined)
    words.push(
      "SORTBY",
      order.by === "distance" ? order.by : order.by.name,
      order.isDescending ? "DESC" : "ASC",
    );
  if (printer.parameters.length > 0) words.push("PARAMS", printer.parameters.length, ...printer.parameters);
  return [...words, "LIMIT", offset, limit, "DIALECT", dialect];
}

export class Printer {
  /** Names and values. */
  readonly parameters: Argument[] = [];

  constructor(
    private readonly search: Search,
    private readonly random: Random,
    private readonly scoresTags = true,
  ) {}

  /** Returns the query string of the search. */
  query(): string {
    const { condition, nearest, isApproximate } = this.search;
    const text = this.print(condition);
    if (nearest === undefined) return text;
    const { field, vector, count } = nearest;
    // This number of candidates makes HNSW exact.
    const effort = field.algorithm === "HNSW" && !isApproximate ? ` EF_RUNTIME ${ALL_RESULTS}` : "";
    const filter = condition.kind === "all" ? text : `(${text})`;
    return `${filter}=>[KNN ${count} @${field.name} ${this.vector(vector)}${effort} AS distance]`;
  }

  print(condition: Condition): string {
    const text = this.#condition(condition);
    const isTag = condition.kind === "tags" || (condition.kind === "empty" && condition.field.type === "TAG");
    return isTag && !this.scoresTags ? `(${text})=>{$weight: 0}` : text;
  }

  #condition(condition: Condition): string {
    switch (condition.kind) {
      case "all":
        return "*";
      case "term":
        return inFields(condition.fields, this.#term(condition.pattern));
      case "phrase":
        return inFields(condition.fields, `"${condition.words.join(" ")}"`);
      case "near": {
        const words = condition.words.map((word) => `("${word}")`).join(" ");
        return `(${words})=>{$slop: ${condition.slop}; $inorder: ${condition.isInOrder}}`;
      }
      case "tags":
        return `@${condition.field.name}:{${condition.patterns.map((tag) => this.#tag(tag)).join(" | ")}}`;
      case "missing":
        return `ismissing(@${condition.field.name})`;
      case "empty": {
        const value = this.random.chance(0.3) ? this.#parameter("") : this.random.pick(['""', "''"]);
        return `@${condition.field.name}:${condition.field.type === "TAG" ? `{${value}}` : value}`;
      }
      case "range":
        return `@${condition.field.name}:[${this.#bound(condition.min)} ${this.#bound(condition.max)}]`;
      case "radius": {
        const radius = this.random.pick([`${condition.km} km`, `${condition.km * 1000} m`]);
        return `@${condition.field.name}:[${condition.center.join(" ")} ${radius}]`;
      }
      case "within":
        return `@${condition.field.name}:[VECTOR_RANGE ${this.#parameter(condition.distance)} ${this.vector(condition.vector)}]`;
      case "and":
      case "or":
        return condition.children
          .map((child) => `(${this.print(child)})`)
          .join(condition.kind === "or" ? " | " : " ");
      case "not":
        return `-(${this.print(condition.child)})`;
      case "optional":
        return `~(${this.print(condition.child)})`;
      default:
        return condition satisfies never;
    }
  }

  vector(vector: readonly number[]): string {
    return this.#parameter(encodeVector(vector, this.search.schema));
  }

  #term(pattern: Pattern): string {
    if (pattern.match === "exact") return `"${pattern.text}"`;
    return pattern.match === "word" ? this.#literal(pattern.text) : withWildcards(pattern);
  }

  #tag(pattern: Pattern): string {
    return pattern.match === "exact" ? this.#literal(pattern.text) : withWildcards(pattern);
  }

  #bound({ value, isExcluded }: Bound): string {
    if (!Number.isFinite(value)) return value < 0 ? "-inf" : "+inf";
    return `${isExcluded ? "(" : ""}${this.#literal(value)}`;
  }

  /** Returns the value, or in dialect 2 sometimes a parameter in its place. */
  #literal(value: string | number): string {
    if (this.search.dialect === 2 && this.random.chance(0.2)) return this.#parameter(value);
    return typeof value === "number" ? String(value) : value.replaceAll(/[ @.-]/g, "\\$&");
  }

  #parameter(value: Argument): string {
    const name = `p${this.parameters.length}`;
    this.parameters.push(name, value);
    return `$${name}`;
  }
}

const inFields = (fields: readonly Field[] | undefined, text: string): string =>
  fields === undefined ? text : `@${fields.map(({ name }) => name).join("|")}:${text}`;

function withWildcards(pattern: Pattern): string {
  const { match, text } = pattern;
  if (match === "fuzzy") return `${"%".repeat(pattern.edits)}${text}${"%".repeat(pattern.edits)}`;
  return `${match === "prefix" ? "" : "*"}${text}${match === "suffix" ? "" : "*"}`;
}
