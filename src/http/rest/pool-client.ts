// A client of the proxy's pool inside this process. It receives its requests from an HTTP connection.

import type { Socket } from "node:net";
import { bytesOf, byteText } from "../../base/byte-text.ts";
import { ProxyClient } from "../../proxy/connection/client.ts";
import { InnerSocket } from "../../proxy/inner/socket.ts";
import type { Pool } from "../../proxy/pool.ts";
import { SessionSwitch } from "../../proxy/sessions.ts";
import { type ShardLink, UnreachableError } from "../../proxy/upstream/link.ts";
import { errorText, isError, sendRequest } from "../../proxy/upstream/reply-collector.ts";
import type { StreamedRequest } from "../../proxy/upstream/streamed-request.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { ReplyError } from "../../resp/errors.ts";
import { HttpError } from "../http-error.ts";
import type { LoginProfile } from "./backend.ts";
import { HttpRouter } from "./cluster-request.ts";
import { splitReplies } from "./resp-text.ts";

const REDIRECT = /-(?:MOVED|ASK) \d/;
const SLOT_HAS_MOVED = "-TRYAGAIN the key has moved to another node of the cluster\r\n";
const CLIENT_HAS_LEFT = bytesOf("-ERR the connection was closed\r\n");
const EMPTY_TRANSACTION = [encodeRequest(["MULTI"]), encodeRequest(["EXEC"])];
const NO_TRANSACTIONS = /^(NOPERM|EXECABORT|ERR unknown command)/;

export class PoolClient extends ProxyClient {
  declare readonly pool: Pool;
  /** The size of the replies to the current HTTP request. */
  replyBytes = 0;
  /** The first error with which a server has refused to queue a command of the current transaction. */
  queueError: string | undefined;
  isTransactionUnsent = false;
  /** True if a single server has sent a redirect, because it has joined a cluster. */
  wasRedirected = false;
  #replies = "";
  #missingCount = 0;
  #streamed: StreamedRequest | undefined;
  #resolve: ((replies: string) => void) | undefined;
  #reject: ((error: HttpError) => void) | undefined;

  constructor(http: Socket, pool: Pool, profile: LoginProfile) {
    const socket = new InnerSocket(http.remoteAddress, http.remotePort);
    super(
      { id: profile.login.id, connection: socket, profile },
      pool,
      (client) => new SessionSwitch(client, pool, HttpRouter),
    );
    socket.onClosed = () => {
      this.closed();
      this.#reject?.(this.#closeReason());
    };
  }

  /**
   * Runs encoded requests, and resolves to their replies. Both are byte strings. Rejects with an HttpError if
   * this client closes. Calls must not overlap.
   */
  run(requests: string, count: number): Promise<string> {
    return new Promise((resolve, reject) => {
      if (this.isDisconnected) return reject(this.#closeReason());
      this.#missingCount = count;
      this.#resolve = resolve;
      this.#reject = reject;
      this.received(bytesOf(requests));
    });
  }

  /** Like `run`, for one request. */
  runStreamed(request: StreamedRequest): Promise<string> {
    this.#streamed = request;
    return this.run(byteText(request), 1).finally(() => (this.#streamed = undefined));
  }

  override get isRequestInInput(): boolean {
    return this.#streamed === undefined && super.isRequestInInput;
  }

  override request(): Uint8Array {
    return this.#streamed ?? super.request();
  }

  #closeReason(): HttpError {
    const limit = this.pool.settings.outputLimitBytes;
    return this.replyBytes + this.replies.bufferedBytes > limit
      ? new HttpError(
          413,
          `ERR max reply size exceeded: the limit is ${limit} bytes; commands have been executed`,
        )
      : new HttpError(503, "ERR the connection was lost; commands may have been executed");
  }

  override send(bytes: Uint8Array, from: number, to: number): void {
    if (this.isDisconnected) return;
    this.replyBytes += to - from;
    if (this.replyBytes > this.pool.settings.outputLimitBytes) return this.close();
    this.#replies += byteText(bytes, from, to);
  }

  /** An HTTP client cannot follow a redirect that the pool has not followed. */
  #withoutRedirects(replies: string): string {
    if (!REDIRECT.test(replies)) return replies;
    return splitReplies(replies)
      .map((reply) => {
        if (reply.search(REDIRECT) !== 0) return reply;
        this.wasRedirected = this.pool.set.redirects === undefined;
        return SLOT_HAS_MOVED;
      })
      .join("");
  }

  override onReplyComplete(): void {
    super.onReplyComplete();
    if (--this.#missingCount > 0) return;
    this.#resolve?.(this.#withoutRedirects(this.#replies));
    this.#replies = "";
    this.#resolve = this.#reject = undefined;
  }

  /**
   * Tries an empty transaction, on each node, because each has its own users. Without MULTI, the commands would
   * run one by one. Without EXEC, the shared connection would stay inside the transaction.
   */
  override async refusalOfTransactions(link: ShardLink): Promise<Uint8Array | undefined> {
    const { counts } = link.destination;
    const { timedOut } = counts;
    const replies = await Promise.all(EMPTY_TRANSACTION.map((request) => sendRequest(link, request)));
    if (errorText(replies[1]!).startsWith("ERR unknown command"))
      link.close("the server has no EXEC command");
    if (this.isDisconnected) return CLIENT_HAS_LEFT; // the pool may have stopped, and a request would reconnect
    // After a timeout, the transaction itself would wait as long again. Other failures may be over by then.
    if (counts.timedOut > timedOut) return replies.find(isError);
    return replies.find((reply) => NO_TRANSACTIONS.test(errorText(reply)));
  }

  override onMultiFailed(error: ReplyError): void {
    this.isTransactionUnsent = error instanceof UnreachableError;
  }

  override onQueued(reply: Uint8Array): void {
    if (isError(reply)) this.queueError ??= this.#withoutRedirects(byteText(reply)).slice(1, -2);
  }
}
