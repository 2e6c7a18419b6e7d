// Those who wait for a reply to a question of the proxy's own.
import { joinBytes } from "../../resp/copies.ts";
import { byteText, bytesOf } from "../../resp/byte-text.ts";
import type { ReplyError } from "../../resp/errors.ts";
import { errorLine } from "../../resp/reply.ts";
import type { ReplyReceiver, Link } from "./link.ts";

const LF = 10;

export const errorBytes = (error: ReplyError): Uint8Array => bytesOf(errorLine(error.message));

/** What an error reply says. */
export const errorText = (reply: Uint8Array): string => byteText(reply, 1, reply.length - 2);

export const isError = (reply: Uint8Array): boolean => reply[0] === "-".charCodeAt(0);

/** The bulks that an array begins with, as text that stands for bytes. */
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

/** Waits for a whole reply, an error included. */
export class ReplyCollector implements ReplyReceiver {
  readonly #pieces: Uint8Array[] = [];

  constructor(private readonly done: (reply: Uint8Array) => void) {}

  take(bytes: Uint8Array, from: number, to: number, isLast: boolean): void {
    this.#pieces.push(bytes.slice(from, to));
    if (isLast) this.done(this.#pieces.length === 1 ? this.#pieces[0]! : joinBytes(this.#pieces));
  }

  fail(error: ReplyError): void {
    this.done(errorBytes(error));
  }
}

/** Asks a server something; the reply is whole, and may be an error. */
export const sendRequest = (link: Link, request: Uint8Array): Promise<Uint8Array> =>
  new Promise((resolve) => link.send(new ReplyCollector(resolve), request));

/** Passes over a reply that says nothing new. */
export const ignoreReply: ReplyReceiver = { take: () => {}, fail: () => {} };
