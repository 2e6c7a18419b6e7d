// The limits of FT.AGGREGATE and FT.HYBRID, besides those of the query (query/limits.ts).

/** APPLY, FILTER, GROUPBY, REDUCE and SORTBY clauses of one request. */
export const MAX_CLAUSES = 256;

/** Bytes of all expressions of one request. */
export const MAX_EXPRESSION_BYTES = 256 * 1024;

/** Parentheses, calls, `!` and `^` around one operand. */
export const MAX_EXPRESSION_DEPTH = 128;

/** Properties in one GROUPBY or SORTBY. */
export const MAX_KEYS = 64;

/** The rows or groups that one step keeps. */
export const MAX_ROWS = 1_000_000;

/** The strings and arrays that the expressions create for one row. */
export const MAX_COMPUTED_BYTES = 32 * 2 ** 20;

export const MAX_SAMPLE_SIZE = 1000;
