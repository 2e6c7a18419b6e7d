// The errors that several parts of the query parser throw. Clients match RediSearch's texts, which have no
// error code.
import { ReplyError } from "../../resp/errors.ts";

const MAX_ECHOED_BYTES = 128;

/** Shortens a client's text for an error message, and replaces its ASCII control characters with spaces. */
export const echo = (text: string): string =>
  text.slice(0, MAX_ECHOED_BYTES).replace(/[^ -~\x80-\xff]/g, " ");

/** An error about one place in the query string. */
export const errorAt = (problem: string, { offset, text }: { offset: number; text: string }): ReplyError =>
  new ReplyError(`${problem} at offset ${offset} near ${echo(text)}`);

const IN_SEARCH = " is not supported in FT.SEARCH";

/** Refuses a feature that RediSearch has. */
export const unsupported = (feature: string): ReplyError =>
  new ReplyError(`ERR ${echo(feature)}${IN_SEARCH}`);

/** Makes a refusal name another command that uses the parser of FT.SEARCH. */
export const forCommand = (command: string, error: unknown): unknown =>
  error instanceof ReplyError && error.message.endsWith(IN_SEARCH)
    ? new ReplyError(error.message.replace(/FT\.SEARCH$/, command))
    : error;

export const overLimit = (limit: number, what: string): ReplyError =>
  new ReplyError(`ERR the query exceeds the limit of ${limit} ${what}`);
