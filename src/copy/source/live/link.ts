// A pipelined, binary-safe connection for reading the keys of a live server.
import { type Failure, RespClient, type Target } from "../../../client/resp-client.ts";
import { every, monotonicMs, type Timer } from "../../../io/clock.ts";
import { joinBytes } from "../../../resp/copies.ts";
import type { Part } from "../../../resp/encode.ts";
import { withoutArguments } from "../../../resp/errors.ts";
import { printableLine } from "../../../resp/printable.ts";
import type { ReplyReader } from "../../../resp/reply-reader.ts";
import { RequestWriter } from "../../../resp/request-writer.ts";
import { connectionHint } from "../../../admin/connection-hints.ts";
import { NodeReplyError } from "../../../admin/live-cluster.ts";
import { OperatorError } from "../../../admin/operator-error.ts";
import { REPLY_TIMEOUT_MS } from "../../deployment.ts";
import { decodeReply, isError, type Reply } from "./replies.ts";

const CONNECT_TIMEOUT_MS = 30_000;
const WATCHDOG_MS = 1000;
const PUSH = ">".charCodeAt(0);

/** Strings must be ASCII. */
export type Request = readonly Part[];

interface Pipeline {
  readonly length: number;
  readonly replies: Reply[];
  resolve(replies: Reply[]): void;
  reject(error: OperatorError): void;
}

interface Message {
  readonly isPush: boolean;
  readonly reply: Reply;
}

function readMessage(reader: ReplyReader): Message | undefined {
  // Four of the five replies about a key are integers.
  const integer = reader.nextInteger();
  if (integer !== undefined) return { isPush: false, reply: integer };
  const bytes = reader.nextEncoded();
  return bytes && { isPush: bytes[0] === PUSH, reply: decodeReply(bytes) };
}

/** All links share one encoder, because each pipeline is encoded and sent in one step. */
const encoder = new RequestWriter();

function encode(requests: readonly Request[]): Uint8Array {
  encoder.reset();
  for (const request of requests) {
    encoder.begin(request.length);
    for (const part of request)
      if (part instanceof Uint8Array) encoder.bytes(part);
      else encoder.text(String(part));
  }
  return joinBytes(encoder.take());
}

export class SourceLink {
  readonly address: string;
  readonly #client: RespClient<Message>;
  readonly #pipelines: Pipeline[] = [];
  readonly #watchdog: Timer;
  #waitingSinceMs = 0;
  #failure: OperatorError | undefined;

  /**
   * Starts connecting. Requests reject with an OperatorError if the connection fails.
   * @param onPush receives the push messages of RESP3
   */
  constructor(
    readonly target: Target,
    private readonly onPush?: (message: Reply) => void,
  ) {
    this.address = `${target.host}:${target.port}`;
    this.#client = new RespClient(target, {
      read: readMessage,
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
      authTimeoutMs: CONNECT_TIMEOUT_MS,
      onReply: (message) => this.#received(message),
      closed: (failure) => this.#fail(this.#reasonOf(failure)),
    });
    this.#watchdog = every(WATCHDOG_MS, () => {
      if (this.#pipelines.length > 0 && monotonicMs() - this.#waitingSinceMs > REPLY_TIMEOUT_MS)
        this.#fail(`no reply for ${REPLY_TIMEOUT_MS / 1000} s`);
    });
    // Reading must not protect keys from eviction. Redis before 7.2 rejects the command.
    this.pipeline([["CLIENT", "NO-TOUCH", "ON"]]).catch(() => {});
  }

  get isClosed(): boolean {
    return this.#failure !== undefined;
  }

  /** Returns one reply per request. Error replies are returned as values. */
  pipeline(requests: readonly Request[]): Promise<Reply[]> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    if (requests.length === 0) return Promise.resolve([]);
    if (this.#pipelines.length === 0) this.#waitingSinceMs = monotonicMs();
    return new Promise((resolve, reject) => {
      this.#pipelines.push({ length: requests.length, replies: [], resolve, reject });
      this.#client.send(encode(requests));
    });
  }

  /** Like `pipeline`, in a database. Selects database 0 again afterwards, so that database 0 needs no SELECT. */
  async pipelineIn(database: number, requests: readonly Request[]): Promise<Reply[]> {
    if (database === 0) return await this.pipeline(requests);
    const replies = await this.pipeline([["SELECT", database], ...requests, ["SELECT", 0]]);
    this.checked(`SELECT ${database}`, replies[0]);
    return replies.slice(1, -1);
  }

  /** Returns an error reply as a value. */
  async reply(...request: Request): Promise<Reply> {
    return (await this.pipeline([request]))[0]!;
  }

  /** Throws a NodeReplyError if the reply is an error. */
  checked(command: string, reply: Reply | undefined): Reply {
    if (isError(reply)) throw new NodeReplyError(this.address, command, reply.message);
    return reply ?? null;
  }

  close(): void {
    this.#fail("the connection was closed");
  }

  #received({ isPush, reply }: Message): void {
    if (isPush) return this.onPush?.(reply);
    const pipeline = this.#pipelines[0];
    if (pipeline === undefined)
      return this.#fail(isError(reply) ? reply.message : "the server replied without a request");
    if (pipeline.replies.push(reply) < pipeline.length) return;
    this.#waitingSinceMs = monotonicMs();
    this.#pipelines.shift();
    pipeline.resolve(pipeline.replies);
  }

  #reasonOf({ kind, reason }: Failure): string {
    if (kind === "closed") return `${reason}. Check the server, then run the command again.`;
    const text = printableLine(withoutArguments(reason));
    return text + connectionHint(text, this.target);
  }

  #fail(reason: string): void {
    this.#failure ??= new OperatorError(`${this.address}: ${reason}`);
    this.#watchdog.stop();
    this.#client.close();
    for (const { reject } of this.#pipelines.splice(0)) reject(this.#failure);
  }
}
