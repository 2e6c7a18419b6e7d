// The limits of one FT.SEARCH request. They bound the time and the memory that parsing takes.

/** Bytes of the query string, plus the value of each parameter that it uses as text or as a number. */
export const MAX_QUERY_BYTES = 256 * 1024;

/** Words, tags, ranges and other conditions of a query, before stemming and expansion. */
export const MAX_TERMS = 4096;

/** The synonyms of all words of a query. */
export const MAX_EXPANDED_SYNONYMS = 10_000;

/** Parentheses, `-`, `~` and `@field:` around one condition. */
export const MAX_NESTING = 128;

/** VECTOR_RANGE conditions, each of which has its own copy of a vector. */
export const MAX_VECTOR_RANGES = 16;

export const MAX_PARAMETERS = 4096;

/** Fields in RETURN, and in INFIELDS. */
export const MAX_LISTED_FIELDS = 1024;

/** Bytes of a name in RETURN, INFIELDS or PARAMS. V8 hashes much longer strings by their length alone. */
export const MAX_NAME_BYTES = 4096;

/** Arguments after the name of the index. An option can be repeated, so the other limits do not bound them. */
export const MAX_ARGUMENTS = 16_384;

/** Each of LIMIT's two arguments. */
export const MAX_RESULTS = 1_000_000;

/** The query's tree in FT.EXPLAIN and FT.PROFILE. */
export const MAX_EXPLANATION_BYTES = 4 * 2 ** 20;
