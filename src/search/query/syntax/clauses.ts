// Parses numeric comparisons, the clauses in square brackets, and attributes.
import { lowerAscii } from "../../../base/ascii.ts";
import { errorAt, unsupported } from "../errors.ts";
import type { Token } from "./lexer.ts";
import type { Tokens } from "./tokens.ts";
import type { Attribute, Bound, Expression, FieldCondition, KnnClause } from "./tree.ts";

const SHAPE_PREDICATES = new Set(["within", "contains", "intersects", "disjoint"]);

export const isKeyword = (token: Token, keyword: string): boolean =>
  token.kind === "word" && lowerAscii(token.text) === keyword;

function parseBound(tokens: Tokens, mayExclude: boolean): Bound {
  const isExcluded = (mayExclude || tokens.dialect === 1) && tokens.accept("(") !== undefined;
  let isNegated = false;
  while (tokens.accept("-")) isNegated = !isNegated;
  const value = tokens.dialect === 1 ? tokens.expect("number") : tokens.expect("number", "parameter");
  return { value, isNegated, isExcluded };
}

/** Parses `<= 5` and the like, after the field. */
export function parseComparison(tokens: Tokens, field: Token): Expression {
  const operator = tokens.take().text;
  const bound = { ...parseBound(tokens, false), isExcluded: operator.length === 1 };
  if (operator.startsWith("<")) return { kind: "range", field, max: bound };
  if (operator.startsWith(">")) return { kind: "range", field, min: bound };
  const equal: Expression = { kind: "range", field, min: bound, max: bound };
  return operator === "==" ? equal : { kind: "not", child: equal };
}

/** Parses what follows `@field:[`, without the closing bracket. */
export function parseBracketed(tokens: Tokens, field: Token): FieldCondition {
  const isDialect2 = tokens.dialect === 2;
  if (isDialect2 && tokens.isAt("word")) return parseVectorRange(tokens, field);
  const first = parseBound(tokens, true);
  if (isDialect2 && !first.isExcluded && tokens.isAt("]"))
    return { kind: "range", field, min: first, max: first };
  const second = parseBound(tokens, true);
  if (tokens.isAt("]")) return { kind: "range", field, min: first, max: second };
  if (isDialect2 && (first.isExcluded || second.isExcluded)) throw tokens.unexpected();
  const radius = parseBound(tokens, false);
  const unit = isDialect2 ? tokens.expectValue() : tokens.expect("word");
  return { kind: "radius", field, longitude: first, latitude: second, radius, unit };
}

function parseVectorRange(tokens: Tokens, field: Token): FieldCondition {
  const command = tokens.take();
  if (SHAPE_PREDICATES.has(lowerAscii(command.text)) && tokens.isAt("parameter")) {
    throw unsupported(`the GEOSHAPE predicate ${command.text}`);
  }
  const radius = parseBound(tokens, false);
  const vector = tokens.expect("parameter");
  if (!isKeyword(command, "vector_range")) {
    throw errorAt("Syntax error: expecting vector similarity range command", command);
  }
  return { kind: "vectorRange", field, radius, vector };
}

/** Parses `{$name: value; ...}`, after `=>`, and appends to `attributes`. */
export function parseAttributes(tokens: Tokens, attributes: Attribute[]): Attribute[] {
  tokens.expect("{");
  do {
    const name = tokens.accept("parameter");
    if (name === undefined) continue;
    tokens.expect(":");
    attributes.push({ name: name.text, value: tokens.expectValue() });
  } while (tokens.accept(";"));
  tokens.expect("}");
  return attributes;
}

/** Parses `[KNN ...]` and its attributes, after `=>`. */
export function parseKnn(tokens: Tokens): KnnClause {
  tokens.expect("[");
  const command = tokens.expect("word");
  if (tokens.isAt("number") && /\D/.test(tokens.next.text)) throw tokens.unexpected();
  const count = tokens.expect("number", "parameter");
  const field = tokens.expect("field");
  const vector = tokens.expect("parameter");
  if (!isKeyword(command, "knn")) throw errorAt("Syntax error: Expecting Vector Similarity command", command);
  const options: Attribute[] = [];
  let alias: Token | undefined;
  while (alias === undefined && tokens.isAt("word")) {
    const name = tokens.take();
    if (isKeyword(name, "as")) alias = tokens.expectValue();
    else options.push({ name: name.text, value: tokens.expectValue() });
  }
  tokens.expect("]");
  const attributes = tokens.accept("=>") ? parseAttributes(tokens, []) : [];
  return { count, field, vector, options, alias, attributes };
}
