// How far an operand extends. Neither dialect has a plain order of operators: the kind of the next token decides
// whether it still belongs to the operand. These tables reproduce how RediSearch groups a query.
import type { Dialect, TokenKind } from "./lexer.ts";

/** What an expression is the operand of. A `group` is the whole query, or the inside of parentheses. */
export type Operator = "group" | "and" | "or" | "not" | "optional" | "field";

/** In dialect 2 these join the preceding operand: `-a b*` is `-(a b*)`, although `-a b` is `(-a) b`. */
const CLINGING = ["number", "parameter", "prefix", "suffix", "infix", "wildcard", "%"] as const;

const UNQUOTED_STARTS = [...CLINGING, "word", "stopWord", "field", "("] as const;

/** The tokens with which an operand can start. Two adjacent operands are an intersection. */
const STARTS = [...UNQUOTED_STARTS, "quoted", '"', "-", "~"] as const;

/** For each operator, the tokens that continue its right operand. */
export const CONTINUATIONS: Record<Dialect, Record<Operator, readonly TokenKind[]>> = {
  1: {
    group: [...STARTS, "|", "=>"],
    optional: [...UNQUOTED_STARTS, '"', "-", "|", "=>"],
    not: [...UNQUOTED_STARTS, "|", "=>"],
    field: ["|", "=>"],
    and: ["|", "=>"],
    or: ["=>"],
  },
  2: {
    group: [...STARTS, "|", "=>"],
    or: [...STARTS, "=>"],
    optional: [...CLINGING, "=>"],
    not: [...CLINGING, "=>"],
    field: CLINGING,
    and: ["=>"],
  },
};
