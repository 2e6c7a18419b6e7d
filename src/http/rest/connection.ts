// One connection of the runtime's HTTP server. It serves its requests one at a time, whereas the runtime would
// start all pipelined requests at once. It also keeps the deadlines: the runtime's own are subject to fake
// timers, and Deno's end a blocked command.
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { processMs } from "../../io/clock.ts";
import { type BudgetClient, chargeLoginBudget } from "../../io/transport/login-budget.ts";
import { LOGIN_STALL_MS } from "../../io/transport/login-guard.ts";
import { HttpError } from "../http-error.ts";
import { abortConnection, collectBody, filterBody } from "../messages.ts";
import { errorResponse, type Response } from "./formats.ts";
import type { Limits } from "./options.ts";

/** Clients are given a shorter time, so that they never send a request on a connection that is closing. */
const IDLE_TIMEOUT_MS = 120_000;
const KEEP_ALIVE = "timeout=60";
/** Limit on the requests that a client sends ahead, while an earlier request runs. */
const MAX_WAITING_REQUESTS = 128;
/**
 * A connection without a token is closed after this many requests and small pieces of bodies. The runtime would otherwise
 * parse such input for as long as it arrives, and serve no other client. From half as many, a response announces the close.
 */
const MAX_ANONYMOUS_EVENTS = 256;
/**
 * Limit on the requests that a client without a token sends ahead. Deno reads from hundreds of connections in one
 * event-loop iteration, and keeps all that it has parsed until the iteration ends.
 */
const MAX_ANONYMOUS_WAITING_BYTES = 16_384;
const SMALL_PIECE_BYTES = 1024;
/** Memory of a request and its response, beyond their text. */
const EXCHANGE_BYTES = 1024;

export interface RequestHandler {
  /** True until the client has presented a valid token. */
  readonly isAnonymous: boolean;
  /** Checks the token without logging in, because the request may still have to wait. */
  hasValidToken(request: IncomingMessage): boolean;
  /** Called for each request that has no valid token, while the client is anonymous. */
  onTokenlessRequest(): void;
  /** Resolves to undefined if the response is a stream. Rejects with an HttpError to refuse the request. */
  onRequest(request: IncomingMessage): Promise<Response | undefined>;
  onClosed(): void;
}

interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** True if the client waits for `100 Continue`. */
  readonly awaitsContinue: boolean;
}

export class HttpConnection implements BudgetClient {
  /** More headers for the response to the current request. */
  extraHeaders: OutgoingHttpHeaders | undefined;
  isClosed = false;
  /** The first is the current request. */
  readonly #exchanges: Exchange[] = [];
  /** In real time, so advancing a test's clock does not end a request. */
  #deadlineAtMs: number;
  #isReadingBody = false;
  #anonymousEvents = 0;
  /** A later request must not run, because it would get no response. */
  #hasAnnouncedClose = false;

  constructor(
    private readonly socket: Socket,
    readonly limits: Limits,
    private readonly handler: RequestHandler,
  ) {
    this.#deadlineAtMs = processMs() + limits.headerTimeoutMs;
    socket.once("close", () => this.close());
  }

  /** Unsent output is lost. */
  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    chargeLoginBudget(this, 0);
    abortConnection(this.socket);
    this.handler.onClosed();
  }

  onOverBudget(): void {
    this.close();
  }

  #chargeWaitingRequests(): void {
    const charged = this.handler.isAnonymous && !this.isClosed ? this.#exchanges : [];
    chargeLoginBudget(this, totalSizeOf(charged));
  }

  #countIfAnonymous(): void {
    if (this.handler.isAnonymous && ++this.#anonymousEvents > MAX_ANONYMOUS_EVENTS) this.close();
  }

  readonly #acceptsPiece = ({ length }: Uint8Array): boolean => {
    if (length < SMALL_PIECE_BYTES) this.#countIfAnonymous();
    return !this.isClosed;
  };

  receive(exchange: Exchange): void {
    if (this.handler.isAnonymous && !this.handler.hasValidToken(exchange.request)) {
      this.handler.onTokenlessRequest();
      this.#countIfAnonymous();
      if (totalSizeOf(this.#exchanges) > MAX_ANONYMOUS_WAITING_BYTES) this.close();
      filterBody(exchange.request, this.#acceptsPiece);
    }
    if (this.isClosed) return;
    const count = this.#exchanges.push(exchange);
    if (count === 1) this.#serve(exchange);
    else if (count > MAX_WAITING_REQUESTS) this.close();
    this.#chargeWaitingRequests();
  }

  /** Resolves to the body of the current request, as a byte string. Rejects with an HttpError. */
  async readBody(): Promise<string> {
    const { request, response, awaitsContinue } = this.#exchanges[0]!;
    const { maxBodyBytes, bodyTimeoutMs } = this.limits;
    if (awaitsContinue && !(Number(request.headers["content-length"]) > maxBodyBytes))
      response.writeContinue();
    this.#deadlineAtMs = processMs() + bodyTimeoutMs;
    this.#isReadingBody = true;
    const body = await collectBody(request, maxBodyBytes);
    if (response.headersSent) throw timedOut();
    if (body === undefined)
      throw new HttpError(413, `ERR max request size exceeded: the limit is ${maxBodyBytes} bytes`);
    this.#deadlineAtMs = Infinity;
    this.#isReadingBody = false;
    return body;
  }

  checkDeadline(): void {
    if (processMs() < this.#deadlineAtMs) return;
    if (this.#isReadingBody) this.#respond(this.#exchanges[0]!.response, errorResponse(timedOut()));
    else this.close();
  }

  /** Starts a response of server-sent events, which lasts until the connection ends. */
  startStream(): void {
    const headers = { "content-type": "text/event-stream", "x-accel-buffering": "no", connection: "close" };
    this.#writeHead(this.#exchanges[0]!.response, 200, headers);
  }

  /** Closes the connection if the client reads too slowly. */
  writeStream(text: string): void {
    if (this.isClosed) return;
    const { response } = this.#exchanges[0]!;
    if (response.writableLength > this.limits.maxStreamBufferBytes) this.close();
    else response.write(text, "latin1");
  }

  endStream(): void {
    if (!this.isClosed) this.#end(this.#exchanges[0]!.response, "");
  }

  #serve({ request, response }: Exchange): void {
    this.extraHeaders = undefined;
    // The next request waits until the socket has taken this response.
    response.on("finish", this.#serveNext);
    this.handler.onRequest(request).then(
      (answer) => answer && this.#respond(response, answer),
      (error: unknown) => this.#respond(response, errorResponse(error)),
    );
  }

  readonly #serveNext = (): void => {
    this.#exchanges.shift();
    if (this.handler.isAnonymous) this.#deadlineAtMs = processMs() + IDLE_TIMEOUT_MS;
    const next = this.#exchanges[0];
    if (next !== undefined && !this.isClosed && !this.#hasAnnouncedClose) this.#serve(next);
    this.#chargeWaitingRequests();
  };

  #respond(response: ServerResponse, { status, headers, body }: Response): void {
    if (this.isClosed || response.headersSent) return;
    this.#isReadingBody = false;
    const hasTimedOut = status === 408;
    headers["content-length"] = body.length;
    const isOverused = this.handler.isAnonymous && this.#anonymousEvents >= MAX_ANONYMOUS_EVENTS / 2;
    this.#hasAnnouncedClose = hasTimedOut || isOverused;
    if (this.#hasAnnouncedClose) headers.connection = "close";
    else headers["keep-alive"] = KEEP_ALIVE;
    if (!this.#writeHead(response, status, headers)) return;
    if (hasTimedOut || response.req.readableEnded) return this.#end(response, body);
    // Discard the rest of a refused request. A close would hide the reason from a client that is still sending,
    // and Deno stops reading once the response has ended.
    response.write(body, "latin1");
    this.#deadlineAtMs = processMs() + this.limits.bodyTimeoutMs;
    response.req.on("end", () => this.#end(response, "")).resume();
  }

  /** Returns false if the runtime rejects a header value, which a CORS header copies from the request. */
  #writeHead(response: ServerResponse, status: number, headers: OutgoingHttpHeaders): boolean {
    headers["cache-control"] = "no-store";
    headers["x-content-type-options"] = "nosniff";
    try {
      response.writeHead(status, Object.assign(headers, this.extraHeaders));
    } catch {
      this.close();
    }
    return !this.isClosed;
  }

  #end(response: ServerResponse, body: string): void {
    this.#deadlineAtMs = processMs() + (this.handler.isAnonymous ? LOGIN_STALL_MS : IDLE_TIMEOUT_MS);
    response.end(body, "latin1");
  }
}

const sizeOf = ({ url = "", rawHeaders }: IncomingMessage): number =>
  rawHeaders.reduce((sum, { length }) => sum + length, EXCHANGE_BYTES + url.length);

const totalSizeOf = (exchanges: readonly Exchange[]): number =>
  exchanges.reduce((sum, { request }) => sum + sizeOf(request), 0);

const timedOut = (): HttpError => new HttpError(408, "ERR the body of the request did not arrive in time");
