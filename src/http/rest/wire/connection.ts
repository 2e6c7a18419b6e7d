// One HTTP/1.1 connection, which serves its requests one at a time. It uses io/sockets.ts instead of
// `node:http`, so TLS, timeouts and the detection of a closed client are the same on every runtime.
import { Buffer } from "node:buffer";
import { processMs } from "../../../io/clock.ts";
import type { Connection, ConnectionHandler } from "../../../io/sockets.ts";
import { bytesOf, byteText } from "../../../resp/byte-text.ts";
import { HttpError } from "../../http-error.ts";
import type { Limits } from "../options.ts";
import { BodyReader } from "./body.ts";
import { MAX_HEAD_BYTES, parseHead, type RequestHead } from "./head.ts";
import {
  errorResponse,
  formatResponse,
  formatStreamHead,
  IDLE_TIMEOUT_MS,
  type Response,
} from "./response.ts";

const CONTINUE = bytesOf("HTTP/1.1 100 Continue\r\n\r\n");
/** Limit on the requests that a client sends ahead, while an earlier request runs. */
const MAX_BUFFERED_BYTES = 1_048_576;

/** Short responses are encoded here, which saves an allocation. */
const scratchBytes = new Uint8Array(16_384);
const scratch = Buffer.from(scratchBytes.buffer);

export interface RequestHandler {
  /** Called before the body is read. Throws an HttpError to refuse the request. */
  onHead(head: RequestHead): void;
  /** Resolves to undefined if the response is a stream. Rejects with an HttpError to refuse the request. */
  onRequest(head: RequestHead, body: string): Promise<Response | undefined>;
  /** Header lines for the response to the current request. */
  readonly extraHeaders: string;
  /** True if the current request must stop when the client shuts down its sending side. */
  readonly needsLiveClient: boolean;
  onClosed(): void;
}

type State =
  | { readonly kind: "idle" | "head" | "running" | "discarding" }
  | { readonly kind: "body"; readonly head: RequestHead; readonly body: BodyReader };

export class HttpConnection implements ConnectionHandler {
  #state: State = { kind: "head" };
  #deadlineMs: number;
  /** Unparsed input, as a byte string. */
  #input = "";
  /** The end of the head is not before this offset. */
  #searchedBytes = 0;
  #head: RequestHead | undefined;
  #hasInputEnded = false;

  constructor(
    private readonly socket: Connection,
    private readonly limits: Limits,
    private readonly handler: RequestHandler,
  ) {
    this.#deadlineMs = processMs() + limits.headerTimeoutMs;
  }

  received(chunk: Uint8Array): void {
    if (this.#state.kind === "discarding") return;
    this.#input += byteText(chunk);
    if (!this.#isBusy) this.#parse();
    // Reading never pauses, because a paused socket would not report that a blocked client has left.
    else if (this.#input.length > MAX_BUFFERED_BYTES) this.socket.close();
  }

  /** The next request waits until the client has read the previous response. */
  get #isBusy(): boolean {
    const { kind } = this.#state;
    return kind === "running" || (kind === "idle" && this.socket.queuedBytes > 0);
  }

  drained(): void {
    if (this.#state.kind === "idle") this.#continue();
  }

  ended(): void {
    this.#hasInputEnded = true;
    if (this.handler.needsLiveClient) this.socket.close();
    else if (!this.#isBusy) this.#finish();
  }

  closed(): void {
    this.handler.onClosed();
  }

  /** Deadlines are in real time, so advancing a test's clock does not end a request. */
  checkDeadline(): void {
    const { kind } = this.#state;
    if (kind === "running" || processMs() < this.#deadlineMs) return;
    if (kind === "body" || (kind === "head" && this.#input !== ""))
      this.#refuse(new HttpError(408, `ERR the ${kind} of the request did not arrive in time`));
    else this.socket.close();
  }

  #enter(state: State, timeoutMs: number): void {
    this.#state = state;
    this.#deadlineMs = processMs() + timeoutMs;
  }

  #parse(): void {
    try {
      if (this.#state.kind !== "body") this.#parseHead();
      const state = this.#state;
      if (state.kind !== "body") return;
      this.#input = state.body.read(this.#input);
      if (!state.body.isComplete) return;
      this.#state = { kind: "running" };
      this.handler.onRequest(state.head, state.body.text).then(this.#respond, this.#respondWithError);
    } catch (error) {
      this.#refuse(error);
    }
  }

  #parseHead(): void {
    this.#head = undefined;
    const input = this.#input;
    const end = input.indexOf("\r\n\r\n", this.#searchedBytes);
    if ((end < 0 ? input.length : end) > MAX_HEAD_BYTES)
      throw new HttpError(431, `ERR the URL and headers exceed ${MAX_HEAD_BYTES} bytes`);
    this.#searchedBytes = end < 0 ? input.length - 3 : 0;
    if (end < 0) {
      // Do not let a Redis or TLS client wait for the timeout.
      if (!/^[A-Z]/.test(input)) throw new HttpError(400, "ERR the request is not HTTP/1.1");
      if (this.#state.kind === "idle") this.#enter({ kind: "head" }, this.limits.headerTimeoutMs);
      return;
    }
    const head = (this.#head = parseHead(input.slice(0, end)));
    this.#input = input.slice(end + 4);
    this.handler.onHead(head);
    const body = new BodyReader(head.bodyBytes, this.limits.maxBodyBytes);
    this.#enter({ kind: "body", head, body }, this.limits.bodyTimeoutMs);
    if (head.headers.get("expect")?.toLowerCase() === "100-continue") this.socket.send(CONTINUE);
  }

  readonly #respond = (response: Response | undefined): void => {
    if (response === undefined || this.socket.isClosed) return;
    const { keepsAlive } = this.#head!;
    this.#send(response, keepsAlive);
    if (!keepsAlive) return this.#finish();
    this.#enter({ kind: "idle" }, IDLE_TIMEOUT_MS);
    if (!this.#isBusy) this.#continue();
  };

  readonly #respondWithError = (error: unknown): void => this.#respond(errorResponse(error));

  #continue(): void {
    if (this.#input !== "") this.#parse();
    if (this.#hasInputEnded && !this.#isBusy) this.#finish();
  }

  #send(response: Response, keepsAlive: boolean): void {
    const hasBody = this.#head?.method !== "HEAD";
    this.#write(formatResponse(response, this.handler.extraHeaders, keepsAlive, hasBody));
  }

  #write(text: string): void {
    if (text.length > scratch.length) this.socket.send(bytesOf(text));
    else this.socket.send(scratchBytes, 0, scratch.write(text, "latin1"));
  }

  /** Answers a request that has not been read completely, and ends the connection. */
  #refuse(error: unknown): void {
    const response = errorResponse(error);
    this.#send(response, false);
    // Many clients read the response only after they have sent the body, so a close would hide the reason.
    if (response.status === 413) this.#discardInput();
    else this.#finish();
  }

  #discardInput(): void {
    this.#input = "";
    this.#enter({ kind: "discarding" }, this.limits.bodyTimeoutMs);
  }

  #finish(): void {
    this.#discardInput();
    this.#deadlineMs = Infinity; // the socket has its own limits for a graceful close
    this.socket.finish();
  }

  /** Starts a response of server-sent events, which lasts until the connection ends. */
  startStream(): void {
    this.#write(formatStreamHead(this.handler.extraHeaders, !this.#head!.isHttp10));
  }

  /** An empty text is the end of the stream. Closes the connection if the client reads too slowly. */
  writeStream(text: string): void {
    if (this.socket.queuedBytes > this.limits.maxStreamBufferBytes) return this.socket.close();
    this.#write(this.#head!.isHttp10 ? text : `${text.length.toString(16)}\r\n${text}\r\n`);
    if (text === "") this.#finish();
  }
}
