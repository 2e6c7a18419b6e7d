// The errors with which a query fails in the engine, besides OUT_OF_MEMORY.
import { SEARCH_MAX_EXPANSIONS } from "../../../assembly/abi.ts";
import { ReplyError } from "../../resp/errors.ts";

export const SEARCH_TIMED_OUT: ReplyError = new ReplyError("Timeout limit was reached");

export const TOO_MANY_EXPANSIONS: ReplyError = new ReplyError(
  `ERR The query's prefix, suffix, infix and fuzzy patterns match more than ${SEARCH_MAX_EXPANSIONS} terms. Use longer patterns`,
);

/** Results are on the JavaScript heap until they are written. */
export const MAX_RESULT_BYTES: number = 256 * 2 ** 20;

export const RESULTS_TOO_LARGE: ReplyError = new ReplyError(
  `ERR the results exceed ${MAX_RESULT_BYTES} bytes; use LIMIT, RETURN or NOCONTENT to ask for less`,
);
