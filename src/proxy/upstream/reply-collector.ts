// The receiver of a reply, and helpers for the replies that the proxy reads itself.
import { byteText, bytesOf } from "../../base/byte-text.ts";
import { joinBytes } from "../../base/copies.ts";
import { waitAtMost } from "../../io/clock.ts";
import { ReplyError } from "../../resp/errors.ts";
import { errorLine } from "../../resp/reply.ts";

const LF = 10;
const WAIT_STEP_MS = 50;

export interface ReplyReceiver {
  /** Receives the next part of the reply in [from, to). The bytes are valid only during the call. */
  take(bytes: Uint8Array, from: number, to: number, isLast: boolean): void;
  /**
   * Called instead of the reply, or of its remaining parts.
   * @param isUnsent true if the request has certainly not reached the shard
   */
  fail(error: ReplyError, isUnsent?: boolean): void;
}

export function deliverReply(receiver: ReplyReceiver, reply: Uint8Array): void {
  receiver.take(reply, 0, reply.length, true);
}

interface RequestSender {
  send(receiver: ReplyReceiver, request: Uint8Array): void;
}

export const errorBytes = (error: ReplyError): Uint8Array => bytesOf(errorLine(error.message));

/** Returns the text of an error or status reply, as a byte string. */
export const errorText = (reply: Uint8Array): string => byteText(reply, 1, reply.length - 2);

export const isError = (reply: Uint8Array): boolean => reply[0] === "-".charCodeAt(0);

/** Returns the leading bulk strings of an array reply, as byte strings. */
export function bulksOf(reply: Uint8Array, maxCount = Number.POSITIVE_INFINITY): readonly string[] {
  const words: string[] = [];
  let at = reply.indexOf(LF) + 1;
  while (words.length < maxCount && reply[at] === "$".charCodeAt(0)) {
    const from = reply.indexOf(LF, at) + 1;
    const to = from + Number(byteText(reply, at + 1, from - 2));
    words.push(byteText(reply, from, to));
    at = to + 2;
  }
  return words;
}

/** Collects a complete reply. A connection failure is delivered as an error reply, and as `failure`. */
export class ReplyCollector implements ReplyReceiver {
  readonly #pieces: Uint8Array[] = [];

  constructor(private readonly done: (reply: Uint8Array, failure?: ReplyError) => void) {}

  take(bytes: Uint8Array, from: number, to: number, isLast: boolean): void {
    this.#pieces.push(bytes.slice(from, to));
    if (isLast) this.done(this.#pieces.length === 1 ? this.#pieces[0]! : joinBytes(this.#pieces));
  }

  fail(error: ReplyError): void {
    this.done(errorBytes(error), error);
  }
}

/** Resolves with the complete reply, which may be an error reply. */
export const sendRequest = (link: RequestSender, request: Uint8Array): Promise<Uint8Array> =>
  new Promise((resolve) => link.send(new ReplyCollector(resolve), request));

/** Resolves with the shard's reply, with the cause of a connection failure, or with undefined after `timeoutMs`. */
export async function outcomeWithin(
  timeoutMs: number,
  link: RequestSender,
  request: Uint8Array,
): Promise<Uint8Array | ReplyError | undefined> {
  let outcome: Uint8Array | ReplyError | undefined;
  const received = new Promise((resolve) =>
    link.send(new ReplyCollector((reply, failure) => resolve((outcome = failure ?? reply))), request),
  );
  // Short waits keep a stall of this process from using up the timeout.
  for (let waitedMs = 0; waitedMs < timeoutMs; waitedMs += WAIT_STEP_MS) {
    await waitAtMost(WAIT_STEP_MS, received);
    if (outcome !== undefined) break;
  }
  return outcome;
}

/** Like `sendRequest`, but resolves with undefined after `timeoutMs`. */
export async function replyWithin(
  timeoutMs: number,
  link: RequestSender,
  request: Uint8Array,
): Promise<Uint8Array | undefined> {
  const outcome = await outcomeWithin(timeoutMs, link, request);
  return outcome instanceof ReplyError ? errorBytes(outcome) : outcome;
}

export const ignoreReply: ReplyReceiver = { take: () => {}, fail: () => {} };
