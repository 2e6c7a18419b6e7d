// The expected failures of the tools, among them the errors of a CommandLink. A link's errors name the server, so a
// tool can print them as they are.
import { reasonOf } from "../io/reason.ts";
import { ReplyError } from "../resp/errors.ts";

/** An expected failure of an operation. Its message is shown to the user without a stack trace. */
export class OperatorError extends Error {}

/** The server sent an error reply. */
export class NodeReplyError extends OperatorError {
  constructor(
    where: string,
    request: string,
    readonly reply: string,
  ) {
    super(`${where} rejected ${request}: ${reply}`, { cause: new ReplyError(reply) });
  }
}

/** A request has no reply: the connection could not be opened, has closed, or has timed out. */
export class ConnectionError extends OperatorError {}

/** Returns the ReplyError or the socket's error behind the error of a link. Returns any other error unchanged. */
export const causeOf = (error: unknown): unknown =>
  error instanceof NodeReplyError || error instanceof ConnectionError ? error.cause : error;

/** Like `reasonOf`, but omits the address and the request. For text that already names the server. */
export const shortReasonOf = (error: unknown): string => reasonOf(causeOf(error));

/** Returns the text of an error reply, or undefined for any other error. */
export const errorReplyOf = (error: unknown): string | undefined =>
  error instanceof NodeReplyError ? error.reply : undefined;

export const isErrorReply = (error: unknown, prefix: string): boolean =>
  errorReplyOf(error)?.startsWith(prefix) === true;

/** True if the server lacks the command, or denies it to the user. */
export const isRefused = (error: unknown): boolean => /^(NOPERM|ERR) /.test(errorReplyOf(error) ?? "");

/** A rejection handler for an optional request. Unlike `ignoreErrorReply`, it rethrows errors such as LOADING. */
export function ignoreRefused(error: unknown): undefined {
  if (!isRefused(error)) throw error;
}

/** A rejection handler for an optional request, which a node may not know or may deny to the user. */
export function ignoreErrorReply(error: unknown): undefined {
  if (!(error instanceof NodeReplyError)) throw error;
}

/** Returns a rejection handler that ignores the error replies that match. */
export const ignoreReply =
  (pattern: RegExp) =>
  (error: unknown): undefined => {
    if (!(error instanceof NodeReplyError && pattern.test(error.reply))) throw error;
  };

export const ignoreLoading = ignoreReply(/^LOADING /);

/** Like `ignoreErrorReply`, but also ignores a failed connection. */
export function ignoreNodeFailure(error: unknown): undefined {
  if (!(error instanceof OperatorError)) throw error;
}
