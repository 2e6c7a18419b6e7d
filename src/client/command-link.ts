// The promise interface to RespClient, for the code that starts, administers, watches or copies a deployment.
// Requests reject with a NodeReplyError or a ConnectionError (see errors.ts).
import { byteText } from "../base/byte-text.ts";
import { joinBytes } from "../base/copies.ts";
import { printableLine } from "../base/printable.ts";
import { steadyMs } from "../io/clock.ts";
import { retryWhile } from "../io/time/polling.ts";
import type { Part } from "../resp/encode.ts";
import { ReplyError, withoutArguments } from "../resp/errors.ts";
import type { RawReply, ReplyReader, ReplyValue } from "../resp/reply-reader.ts";
import { RequestWriter } from "../resp/request-writer.ts";
import { ConnectionError, isErrorReply, NodeReplyError } from "./errors.ts";
import { type Failure, RespClient, type Target } from "./resp-client.ts";

const QUERY_TIMEOUT_MS = 2000;
const RETRY_MS = 5;

export type Request = readonly Part[];

/** All links share one encoder, because each pipeline is encoded and sent in one step. */
const encoder = new RequestWriter();

function encodePipeline(requests: readonly Request[]): Uint8Array {
  encoder.reset();
  for (const request of requests) {
    encoder.begin(request.length);
    for (const part of request)
      if (part instanceof Uint8Array) encoder.bytes(part);
      else encoder.text(String(part));
  }
  return joinBytes(encoder.take());
}

/** Names a request in a message. The name omits binary arguments and passwords. */
export const requestName = ([command, argument]: Request): string =>
  typeof argument === "string" && command !== "AUTH" ? `${command} ${argument}` : String(command);

export class CommandLink {
  readonly address: string;
  /** Resolves when the link is connected and authenticated. Rejects with a NodeReplyError if AUTH is rejected. */
  readonly opened: Promise<void>;
  /** Receives the push messages of RESP3. Only `pipeline` and `askRaw` can read replies between them. */
  onPush: (message: RawReply) => void = () => {};
  protected client: RespClient<RawReply>;
  readonly #rejectOpened: (error: unknown) => void;
  #failure: Failure | undefined;

  /**
   * Starts connecting. Requests wait for the connection.
   * @param timeoutMs the timeout of connecting, and by default of AUTH
   * @param replyTimeoutMs the timeout of each request or pipeline, after which the link closes. Default: none.
   */
  constructor(
    readonly target: Target,
    timeoutMs: number,
    readonly replyTimeoutMs?: number,
    authTimeoutMs = timeoutMs,
  ) {
    this.address = `${target.host}:${target.port}`;
    const { promise, resolve: connected, reject } = Promise.withResolvers<void>();
    this.opened = promise;
    this.#rejectOpened = reject;
    this.opened.catch(() => {}); // each request reports the failure too
    this.client = new RespClient(target, {
      read: (reader) => reader.nextRaw(this.onPush),
      connectTimeoutMs: timeoutMs,
      authTimeoutMs,
      replyTimeoutMs,
      connected: () => connected(),
      closed: (failure) => {
        this.#failure = failure;
        this.#rejectOpened(
          failure.kind === "auth"
            ? this.#replyError("AUTH", withoutArguments(failure.reason))
            : this.#connectionError(failure, authTimeoutMs),
        );
      },
    });
  }

  /** Like the constructor, but waits for `opened`. */
  static async open(target: Target, timeoutMs: number, replyTimeoutMs?: number): Promise<CommandLink> {
    const link = new CommandLink(target, timeoutMs, replyTimeoutMs);
    await link.opened;
    return link;
  }

  /** Returns the reply, which may have up to 64 MiB. Its strings are decoded as UTF-8. */
  ask(...request: Request): Promise<ReplyValue> {
    return this.#ask(request, (reader) => reader.next());
  }

  /** Like `ask`, but the strings of the reply are byte strings, which preserve binary keys and values. */
  askBytes(...request: Request): Promise<ReplyValue> {
    return this.#ask(request, (reader) => reader.next(byteText));
  }

  /** Like `ask`, but converts the reply to a string. */
  async text(...request: Request): Promise<string> {
    return String(await this.ask(...request));
  }

  /**
   * Sends the requests in one write, and returns one reply of any size for each. Error replies are returned as
   * values. The strings of the requests must be ASCII.
   * @param database a database other than 0 is selected for these requests only
   */
  async pipeline(requests: readonly Request[], database = 0): Promise<RawReply[]> {
    if (database !== 0) {
      const replies = await this.pipeline([["SELECT", database], ...requests, ["SELECT", 0]]);
      this.checked(`SELECT ${database}`, replies[0]);
      return replies.slice(1, -1);
    }
    if (requests.length === 0) return [];
    const replies: RawReply[] = [];
    return await this.#send(encodePipeline(requests), (reader) => {
      for (let reply; (reply = reader.nextRaw(this.onPush)) !== undefined;)
        if (replies.push(reply) === requests.length) return replies;
      return undefined;
    });
  }

  /** A pipeline of one request. */
  async askRaw(...request: Request): Promise<RawReply> {
    return (await this.pipeline([request]))[0] ?? null;
  }

  /** Sends one encoded request, and returns its reply undecoded. */
  askEncoded(request: Uint8Array): Promise<Uint8Array> {
    return this.#send(request, (reader) => reader.nextEncoded());
  }

  /** Throws a NodeReplyError if a reply of a pipeline is an error. */
  checked<T extends RawReply>(request: string, reply: T | undefined): T | null {
    if (reply instanceof ReplyError) throw this.#replyError(request, reply.message);
    return reply ?? null;
  }

  get isClosed(): boolean {
    return this.client.isClosed;
  }

  /** See `RespClient.probeEof`. */
  probeEof(): boolean {
    return this.client.probeEof();
  }

  /** Lets the process exit while the opened link is in use. */
  unref(): void {
    this.client.unref();
  }

  close(): void {
    this.client.close();
    this.#rejectOpened(this.#closedError());
  }

  #ask(request: Request, read: (reader: ReplyReader) => ReplyValue | undefined): Promise<ReplyValue> {
    return this.#send(request, read).then((reply) => this.checked(requestName(request), reply));
  }

  #send<T>(request: Request | Uint8Array, read: (reader: ReplyReader) => T | undefined): Promise<T> {
    if (this.isClosed) return Promise.reject(this.#closedError());
    return new Promise((resolve, reject) =>
      this.client.askAs(read, request, resolve, (failure) => reject(this.#connectionError(failure))),
    );
  }

  /** Error replies are printed to a terminal, so they must not contain line breaks or control characters. */
  #replyError(request: string, reply: string): NodeReplyError {
    return new NodeReplyError(this.address, request, printableLine(reply));
  }

  #closedError(): ConnectionError {
    const reason = `no connection to ${this.address}`;
    return this.#connectionError(this.#failure ?? { kind: "closed", reason, cause: new Error(reason) });
  }

  #connectionError(failure: Failure, timeoutMs = this.replyTimeoutMs ?? 0): ConnectionError {
    const { address } = this;
    const isPlainClose = failure.kind === "closed" && failure.cause === undefined;
    const reason = isPlainClose ? `${address} closed the connection` : withoutArguments(failure.reason);
    const message =
      failure.kind === "timeout"
        ? `${address} has not answered for ${timeoutMs / 1000} s`
        : printableLine(isPlainClose ? reason : `${address}: ${reason}`);
    return new ConnectionError(message, { cause: failure.cause ?? new Error(reason) });
  }
}

/** Runs `use` on a link, and closes the link afterwards. */
export async function withLink<T>(
  opening: CommandLink | Promise<CommandLink>,
  use: (link: CommandLink) => Promise<T>,
): Promise<T> {
  const link = await opening;
  return await use(link).finally(() => link.close());
}

/** Like `withLink` for several links. If one link fails to open, the other links are closed too. */
export async function withLinks<T>(
  openings: readonly (CommandLink | Promise<CommandLink>)[],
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

/** Repeats a request while the error reply starts with `prefix`, such as "LOADING ", until a time of `steadyMs`. */
export function retryOn<T>(prefix: string, deadlineMs: number, ask: () => Promise<T>): Promise<T> {
  const timing = { intervalMs: RETRY_MS, timeoutMs: deadlineMs - steadyMs() };
  return retryWhile((error) => isErrorReply(error, prefix), ask, timing);
}
