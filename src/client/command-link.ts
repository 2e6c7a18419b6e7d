// A promise interface to RespClient, for the code that starts or administers a cluster.
import { nowMs, pause } from "../io/clock.ts";
import { byteText } from "../resp/byte-text.ts";
import type { Part } from "../resp/encode.ts";
import { ReplyError, withoutArguments } from "../resp/errors.ts";
import { printableLine } from "../resp/printable.ts";
import type { ReplyValue } from "../resp/reply-reader.ts";
import { type ClientOptions, type Failure, RespClient, type Target } from "./resp-client.ts";

const QUERY_TIMEOUT_MS = 2000;
const RETRY_MS = 5;

/** The server did not reply in time. The link is closed. */
export class ReplyTimeout extends Error {}

/** Error replies are printed to a terminal, so they must not contain line breaks or control characters. */
const replyError = (text: string): ReplyError => new ReplyError(printableLine(text));

function errorOf({ kind, reason, cause }: Failure, { host, port }: Target): unknown {
  if (kind === "auth") return replyError(withoutArguments(reason));
  if (kind === "timeout") return new ReplyTimeout(reason);
  return cause ?? new Error(kind === "closed" ? `${host}:${port} closed the connection` : reason);
}

export class CommandLink {
  private constructor(
    private readonly client: RespClient<ReplyValue>,
    readonly target: Target,
  ) {}

  /**
   * Connects, and authenticates if there is a password. Rejects if either step fails or exceeds `timeoutMs`.
   * @param replyTimeoutMs the timeout of each later request. Default: none.
   */
  static open(target: Target, timeoutMs: number, replyTimeoutMs?: number): Promise<CommandLink> {
    return new Promise((resolve, reject) => {
      const client: RespClient<ReplyValue> = new RespClient(target, {
        read: (reader) => reader.next(),
        connectTimeoutMs: timeoutMs,
        authTimeoutMs: timeoutMs,
        replyTimeoutMs,
        connected: () => resolve(new CommandLink(client, target)),
        closed: (failure) => reject(errorOf(failure, target)),
      });
    });
  }

  /** Returns the reply. Rejects with a ReplyError, a ReplyTimeout, or an Error if the connection closes. */
  ask(...request: readonly Part[]): Promise<ReplyValue> {
    return this.#ask(request);
  }

  /** Like `ask`, but the strings of the reply are byte strings, which preserve binary keys and values. */
  askBytes(...request: readonly Part[]): Promise<ReplyValue> {
    return this.#ask(request, (reader) => reader.next(byteText));
  }

  #ask(request: readonly Part[], read?: ClientOptions<ReplyValue>["read"]): Promise<ReplyValue> {
    const { target } = this;
    if (this.isClosed)
      return Promise.reject(
        new Error(this.client.tlsCloseReason ?? `no connection to ${target.host}:${target.port}`),
      );
    return new Promise((resolve, reject) =>
      this.client.ask(
        request,
        (reply) => (reply instanceof ReplyError ? reject(replyError(reply.message)) : resolve(reply)),
        (failure) => reject(errorOf(failure, target)),
        read,
      ),
    );
  }

  /** Like `ask`, but rejects unless the reply is a string. */
  async text(...request: readonly Part[]): Promise<string> {
    const value = await this.ask(...request);
    if (typeof value !== "string") throw new Error(`${request.join(" ")}: expected a string reply`);
    return value;
  }

  get isClosed(): boolean {
    return this.client.isClosed;
  }

  close(): void {
    this.client.close();
  }
}

/** Runs `use` on a link, and closes the link afterwards. */
export async function withLink<T>(
  opening: Promise<CommandLink>,
  use: (link: CommandLink) => Promise<T>,
): Promise<T> {
  const link = await opening;
  return await use(link).finally(() => link.close());
}

/** Like `withLink` for several links. If one link fails to open, the other links are closed too. */
export async function withLinks<T>(
  openings: readonly Promise<CommandLink>[],
  use: (links: readonly CommandLink[]) => Promise<T>,
): Promise<T> {
  try {
    return await use(await Promise.all(openings));
  } finally {
    await Promise.allSettled(openings.map(async (opening) => (await opening).close()));
  }
}

/** Runs a query on a new link to a server that may be down or stalled. Returns undefined on any failure. */
export const tryQuery = <T>(
  target: Target,
  query: (link: CommandLink) => Promise<T>,
): Promise<T | undefined> =>
  withLink(CommandLink.open(target, QUERY_TIMEOUT_MS, QUERY_TIMEOUT_MS), query).catch(() => undefined);

export const isErrorReply = (error: unknown, prefix: string): boolean =>
  error instanceof ReplyError && error.message.startsWith(prefix);

/** Repeats a request while the error reply starts with `prefix`, such as "LOADING ", until the deadline. */
export async function retryOn<T>(prefix: string, deadlineMs: number, ask: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await ask();
    } catch (error) {
      if (!isErrorReply(error, prefix) || nowMs() > deadlineMs) throw error;
      await pause(RETRY_MS);
    }
  }
}
