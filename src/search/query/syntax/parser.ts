// Parses a query string into a syntax tree, by recursive descent. precedence.ts decides where an operand ends.
import { overLimit } from "../errors.ts";
import { MAX_NESTING } from "../limits.ts";
import { isKeyword, parseAttributes, parseBracketed, parseComparison, parseKnn } from "./clauses.ts";
import type { Dialect } from "./lexer.ts";
import { CONTINUATIONS, type Operator } from "./precedence.ts";
import { parseTags, parseTextCondition } from "./terms.ts";
import { Tokens } from "./tokens.ts";
import type { Expression, QueryTree } from "./tree.ts";

/** What encloses an expression. */
interface Context {
  readonly depth: number;
  /**
   * True where dialect 2 allows no `@field`: after `@field:`, and after two alternatives that name no field. So
   * `a | b | c @f:d` is `(a | b | c) @f:d`, and `a | b | @f:d` is a syntax error, as in RediSearch.
   */
  readonly isTextOnly: boolean;
}

export function parseQuery(
  query: string,
  dialect: Dialect,
  isStopWord: (word: string) => boolean,
): QueryTree {
  const tokens = new Tokens(query, dialect, isStopWord);
  if (tokens.isAt("end")) return { expression: undefined, knn: undefined };
  const expression = acceptAll(tokens) ?? parseExpression(tokens, "group", { depth: 0, isTextOnly: false });
  const knn = dialect === 2 && tokens.accept("=>") ? parseKnn(tokens) : undefined;
  tokens.expect("end");
  return { expression, knn };
}

/** `*` is valid only as the whole filter. Dialect 2 allows parentheses around it. */
function acceptAll(tokens: Tokens): Expression | undefined {
  let depth = 0;
  let token = tokens.next;
  for (; tokens.dialect === 2 && token.kind === "(" && depth < MAX_NESTING; depth++)
    token = tokens.peekAfter(token);
  if (token.kind !== "*") return undefined;
  for (let taken = 0; taken <= depth; taken++) tokens.take();
  for (; depth > 0; depth--) tokens.expect(")");
  return { kind: "all" };
}

/** Parses the right operand of `operator`. */
function parseExpression(tokens: Tokens, operator: Operator, context: Context): Expression {
  const continuations = CONTINUATIONS[tokens.dialect][operator];
  const mayPrecedeKnn = operator === "group" && context.depth === 0;
  const { fieldCount } = tokens;
  let left = parseOperand(tokens, context);
  let isUnion = false;
  while (continuations.includes(tokens.next.kind)) {
    if (context.isTextOnly && tokens.isAt("field")) break;
    if (tokens.isAt("=>")) {
      if (mayPrecedeKnn && tokens.peekAfter(tokens.next).kind === "[") break;
      tokens.take();
      if (left.kind !== "attributed") left = { kind: "attributed", attributes: [], child: left };
      parseAttributes(tokens, left.attributes);
    } else {
      const kind = tokens.accept("|") ? "or" : "and";
      const isTextUnion =
        tokens.dialect === 2 && kind === "or" && isUnion && tokens.fieldCount === fieldCount;
      const right = parseExpression(tokens, kind, isTextUnion ? { ...context, isTextOnly: true } : context);
      isUnion = kind === "or";
      if (left.kind === kind) left.children.push(right);
      else left = { kind, children: [left, right] };
    }
  }
  return left;
}

function parseNested(tokens: Tokens, operator: Operator, { depth, isTextOnly }: Context): Expression {
  if (depth === MAX_NESTING) throw overLimit(MAX_NESTING, "levels of nesting");
  return parseExpression(tokens, operator, { depth: depth + 1, isTextOnly });
}

function parseOperand(tokens: Tokens, context: Context): Expression {
  if (tokens.accept("-")) return { kind: "not", child: parseNested(tokens, "not", context) };
  if (tokens.accept("~")) return { kind: "optional", child: parseNested(tokens, "optional", context) };
  if (tokens.accept("(")) {
    const inner = parseNested(tokens, "group", context);
    tokens.expect(")");
    return inner;
  }
  if (!context.isTextOnly) {
    if (tokens.isAt("field")) return parseField(tokens, context);
    if (tokens.dialect === 2 && isAtIsMissing(tokens)) return parseIsMissing(tokens);
  }
  return parseTextCondition(tokens);
}

const isAtIsMissing = (tokens: Tokens): boolean =>
  isKeyword(tokens.next, "ismissing") && tokens.peekAfter(tokens.next).kind === "(";

function parseIsMissing(tokens: Tokens): Expression {
  tokens.take();
  tokens.expect("(");
  const field = tokens.expect("field");
  tokens.expect(")");
  return tokens.counted({ kind: "missing", field });
}

function parseField(tokens: Tokens, { depth }: Context): Expression {
  const field = tokens.take();
  if (tokens.isAt("comparison")) return tokens.counted(parseComparison(tokens, field));
  const fields = [field];
  while (tokens.accept("|")) fields.push(tokens.expect("word", "number", "quoted"));
  tokens.expect(":");
  if (fields.length === 1 && tokens.accept("{")) return { kind: "tags", field, tags: parseTags(tokens) };
  if (fields.length === 1 && tokens.accept("[")) {
    const condition = parseBracketed(tokens, field);
    tokens.expect("]");
    return tokens.counted(condition);
  }
  const child = parseNested(tokens, "field", { depth, isTextOnly: tokens.dialect === 2 });
  return { kind: "inFields", fields, child };
}
