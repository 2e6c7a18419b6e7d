// Decodes a client's requests, and decides when the next one runs.
import { invariant } from "../../base/invariant.ts";
import { Args } from "../../engine/args.ts";
import { contained } from "../../io/fault-domain.ts";
import { Decoder, MALFORMED, REQUEST } from "../../resp/decoder.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { ReplyError } from "../../resp/errors.ts";
import { type RequestTable, wordsOf } from "../routing/request-table.ts";
import { Backpressure, BACKPRESSURE_BYTES } from "./backpressure.ts";
import type { ClientSocket } from "./client-socket.ts";
import { ProxyInput } from "./input.ts";
import type { PendingReply, ReplyQueue } from "./reply-queue.ts";

/** While no request may run, reading from the socket pauses at this many undecoded bytes. */
const MAX_INPUT_BYTES = 1_048_576;

type Phase =
  | { readonly kind: "ready" }
  /** The latest request must have its reply before the next one runs. */
  | { readonly kind: "awaiting"; readonly reply: PendingReply }
  /** Like "awaiting", for a blocking request. No other reply is pending. */
  | { readonly kind: "blocked"; readonly reply: PendingReply; readonly request: Uint8Array }
  /** The current request runs again once no reply is pending. */
  | { readonly kind: "draining" }
  /** The current request runs again when a promise resolves. */
  | { readonly kind: "postponed" }
  /** Too many requests or replies are queued. */
  | { readonly kind: "throttled" }
  /** No more requests run. The only next phase is "closed", which begins once no reply is pending. */
  | { readonly kind: "finishing" }
  | { readonly kind: "closed" };

const READY: Phase = { kind: "ready" };
const CLOSED: Phase = { kind: "closed" };

export interface RequestHandler {
  readonly connection: ClientSocket;
  readonly replies: ReplyQueue;
  /** Runs the request in the request table. */
  onRequest(): void;
  onProtocolError(error: ReplyError): void;
  /** Called after the last reply. */
  onFinished(): void;
  close(): void;
}

export class RequestLoop {
  readonly decoder = new Decoder();
  readonly backpressure: Backpressure;
  /** True after EOF or a disconnection. Requests that were already received still run. */
  hasInputEnded = false;
  readonly #input: ProxyInput;
  #phase = READY;
  /** True while `#run` is on the stack. */
  #isRunning = false;

  constructor(
    private readonly client: RequestHandler,
    private readonly table: RequestTable,
  ) {
    this.#input = new ProxyInput(table, this.decoder);
    this.backpressure = new Backpressure(client.replies);
  }

  get bufferedBytes(): number {
    return this.#input.bufferedBytes;
  }

  get blockedRequest(): Uint8Array | undefined {
    return this.#phase.kind === "blocked" ? this.#phase.request : undefined;
  }

  get isClosed(): boolean {
    return this.#phase === CLOSED;
  }

  /** Returns a copy of the current request in multibulk format. */
  copyRequest(): Uint8Array {
    const { decoder, table } = this;
    if (decoder.multibulk) return table.bytes.slice(decoder.start, decoder.at);
    return encodeRequest(wordsOf(new Args(table)));
  }

  receive(chunk: Uint8Array): void {
    const { client } = this;
    if (this.#phase.kind === "blocked" && client.connection.probeEof()) return this.endInput();
    this.#input.receive(chunk);
    if (this.#phase === READY) this.#run();
    if (this.#phase === READY || this.bufferedBytes <= MAX_INPUT_BYTES) return;
    // Keep reading from a blocked client: if its disconnect went unnoticed, a popped element would be lost.
    if (this.#phase.kind !== "blocked") client.connection.pauseInput();
    else if (this.bufferedBytes > BACKPRESSURE_BYTES) client.close();
  }

  /** A blocked client is closed, because it may have disconnected, and a popped element would then be lost. */
  endInput(): void {
    this.hasInputEnded = true;
    if (this.#phase.kind === "blocked") this.client.close();
    else if (this.#phase === READY && !this.#isRunning) this.finish();
    else this.resume();
  }

  #run(): void {
    const { client, decoder, table } = this;
    this.#isRunning = true;
    this.#input.open();
    while (this.#phase === READY) {
      const found = decoder.next(table, this.#input.end);
      if (found === MALFORMED) client.onProtocolError(new ReplyError(`ERR ${decoder.error}`));
      if (found !== REQUEST) break;
      table.count = decoder.argc;
      client.onRequest();
      if (this.#isWaitOver()) this.#phase = this.backpressure.isNeeded() ? { kind: "throttled" } : READY;
    }
    this.#input.close();
    this.#isRunning = false;
    if (this.#phase === READY ? this.hasInputEnded : this.#phase.kind === "finishing") this.finish();
  }

  #isWaitOver(): boolean {
    const phase = this.#phase;
    switch (phase.kind) {
      case "ready":
        return true;
      case "awaiting":
      case "blocked":
        return phase.reply.isComplete;
      case "draining":
        return this.client.replies.pendingCount === 0;
      case "throttled":
        return !this.backpressure.isNeeded();
      case "postponed":
      case "finishing":
      case "closed":
        return false;
      default:
        return phase satisfies never;
    }
  }

  /** Call when a reply is complete, or the socket has accepted all output. */
  resume(): void {
    if (this.#phase === READY || this.#isRunning) return;
    if (this.#phase.kind === "finishing") this.finish();
    else if (this.#isWaitOver()) this.#continue();
  }

  #continue(): void {
    this.#phase = this.backpressure.isNeeded() ? { kind: "throttled" } : READY;
    if (this.#phase === READY) this.#run();
    if (this.#phase === READY || this.bufferedBytes <= MAX_INPUT_BYTES) this.client.connection.resumeInput();
  }

  /** Runs no further request until the latest one has its reply. */
  awaitLatestReply(): void {
    const reply = this.client.replies.latest;
    if (reply?.isComplete === false && (this.#phase === READY || this.#phase.kind === "throttled"))
      this.#phase = { kind: "awaiting", reply };
  }

  /** Reserves the reply to a blocking request. Returns undefined if the client has left, so the request must not run. */
  block(request: Uint8Array): PendingReply | undefined {
    const { connection, replies } = this.client;
    invariant(replies.pendingCount === 0, "a blocking request follows all earlier replies");
    if (this.#phase !== READY || this.hasInputEnded || connection.probeEof()) {
      this.finish();
      return undefined;
    }
    const reply = replies.reserve();
    this.#phase = { kind: "blocked", reply, request };
    connection.resumeInput();
    return reply;
  }

  /** Runs the current request again once all earlier requests have their replies. */
  drain(): void {
    invariant(this.client.replies.pendingCount > 0, "a reply will end the wait");
    this.#rewind({ kind: "draining" });
  }

  /** Runs the current request again when the promise resolves. */
  postponeUntil(ready: Promise<unknown>): void {
    this.#rewind({ kind: "postponed" });
    void ready.then(
      contained(() => {
        if (this.#phase.kind === "postponed") this.#continue();
      }),
    );
  }

  #rewind(next: Phase): void {
    invariant(this.#isRunning, "only the current request can be postponed");
    if (this.isClosed) return;
    const { decoder } = this;
    this.#phase = next;
    if (decoder.multibulk) decoder.at = decoder.start;
    else this.#input.putBack(this.copyRequest()); // an inline request was unescaped in place
  }

  /** Runs no further request, and calls `onFinished` after all pending replies. */
  finish(): void {
    if (this.isClosed) return;
    this.#phase = { kind: "finishing" };
    if (this.client.replies.pendingCount === 0 && !this.#isRunning) this.client.onFinished();
  }

  close(): void {
    this.#phase = CLOSED;
  }
}
