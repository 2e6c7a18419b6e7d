// Keeps the order of a slot's requests through a redirect.
//
// When a node refuses a pipelined request with MOVED, ASK or TRYAGAIN, later requests of the slot are already on
// their way. New requests of the slot then wait in a queue until that node has answered everything. The refused
// requests and the waiting requests are sent one at a time, until none is left and pipelining resumes. A refused
// request had no effect, so nothing is applied twice. If the node has meanwhile applied a later request to one of the
// same keys, the order is broken, and the copy stops.
import { byteText } from "../../../base/byte-text.ts";
import { joinBytes } from "../../../base/copies.ts";
import { OperatorError } from "../../../client/errors.ts";
import { parseRedirect } from "../../../client/redirect.ts";
import { commandTable } from "../../../commands/families.ts";
import { monotonicMs, pause } from "../../../io/clock.ts";
import { encodeRequest } from "../../../resp/encode.ts";
import { ReplyError } from "../../../resp/errors.ts";
import type { ReplyValue } from "../../../resp/reply-reader.ts";
import { CommandCursor } from "../../resp-cursor.ts";
import { Batch, type Request } from "./batch.ts";
import { isNodeError, refusalError, requestText, RERUN } from "./errors.ts";
import type { LinkOwner, TargetLink } from "./target-link.ts";
import type { TargetMasters } from "./target-masters.ts";

const ASKING = encodeRequest(["ASKING"]);
/** Nodes can redirect to each other until gossip arrives. After this many attempts, a pause precedes each attempt. */
const PROMPT_ATTEMPTS = 3;
const RETRY_MS = 20;
/** The approximate memory of a queued request, in addition to its bytes. */
const ENTRY_BYTES = 512;

export interface RedirectQueueOwner extends Pick<LinkOwner, "addPending" | "wait"> {
  readonly masters: TargetMasters;
  /** The link of each slot's master. */
  readonly owners: TargetLink[];
  readonly timeoutMs: number;
}

export class RedirectQueue {
  readonly #refused: Request[] = [];
  readonly #refusedKeys = new Set<string>();
  /** Batches of one request each, and the callbacks of `settled`. */
  readonly #waiting: (Batch | (() => void))[] = [];

  constructor(private readonly router: RedirectQueueOwner) {}

  /** Like `TargetLink.reserve`, for a request that waits. */
  reserve(size: number, tailBytes: number): Batch {
    const batch = new Batch(size);
    this.#waiting.push(batch);
    this.router.addPending(size + tailBytes + ENTRY_BYTES);
    return batch;
  }

  addRefused(request: Request): void {
    this.#refused.push(request);
    for (const key of possibleKeys(request)) this.#refusedKeys.add(key);
    this.router.addPending(request.bytes.length + ENTRY_BYTES);
  }

  /** Throws an OperatorError if the applied request has overtaken a refused request for one of its keys. */
  checkApplied(link: TargetLink, request: Request): void {
    if (possibleKeys(request).some((key) => this.#refusedKeys.has(key)))
      throw new OperatorError(
        `${link.address} applied ${requestText(request.bytes)} before an earlier command that it had redirected, because slot ${request.slot} is migrating. Let the migration end, then ${RERUN}.`,
      );
  }

  /** Resolves when all requests so far have been applied. */
  settled(): Promise<void> {
    return this.router.wait((resolve) => this.#waiting.push(resolve));
  }

  /** @param onEmpty called synchronously after the last request, so that no new request can be left behind */
  async run(refusing: TargetLink, onEmpty: () => void): Promise<void> {
    await refusing.settled();
    for (const request of this.#refused.splice(0)) {
      await this.#deliver(request);
      this.router.addPending(-request.bytes.length - ENTRY_BYTES);
    }
    for (let next = this.#waiting.shift(); next !== undefined; next = this.#waiting.shift()) {
      if (next instanceof Batch) {
        await this.#deliver(next.request(0));
        this.router.addPending(-next.heldBytes - ENTRY_BYTES);
      } else next();
    }
    onEmpty();
  }

  async #deliver(request: Request): Promise<void> {
    const { masters, owners, timeoutMs } = this.router;
    const deadlineMs = monotonicMs() + timeoutMs;
    let asked: TargetLink | undefined;
    for (let attempt = 1; ; attempt++) {
      const link = asked ?? owners[request.slot]!;
      const replies = await this.#send(link, request, asked !== undefined);
      const refusal = refusalOf(replies);
      if (refusal === undefined) return complete(link, request, replies);
      if (attempt > PROMPT_ATTEMPTS && monotonicMs() > deadlineMs)
        throw refusalError(link.address, request.bytes, refusal);
      if (attempt >= PROMPT_ATTEMPTS) await pause(RETRY_MS);
      const redirect = parseRedirect(refusal);
      const next = redirect && (await masters.linkTo(redirect.host || link.target.host, redirect.port));
      asked = redirect?.kind === "ASK" ? next : undefined;
      if (redirect?.kind === "MOVED") owners[request.slot] = next!;
    }
  }

  async #send(link: TargetLink, request: Request, isAsking: boolean): Promise<readonly ReplyValue[]> {
    const { database, commands } = request;
    const bytes = isAsking ? joinBytes([ASKING, request.bytes]) : request.bytes;
    const replies = await this.router.wait<readonly ReplyValue[]>((resolve) =>
      link.send(database, bytes, commands + Number(isAsking), resolve),
    );
    const [first] = replies;
    if (isAsking && first instanceof ReplyError) throw refusalError(link.address, ASKING, first.message);
    return replies.slice(Number(isAsking));
  }
}

/** Returns the error with which a node has sent a request elsewhere, without applying any part of it. */
export function refusalOf(replies: readonly ReplyValue[]): string | undefined {
  if (!(replies.at(-1) instanceof ReplyError)) return undefined;
  // In a transaction, the redirect of a queued command precedes EXECABORT.
  const { message } = replies.find((reply) => reply instanceof ReplyError)!;
  return /^(MOVED|ASK|TRYAGAIN) /.test(message) ? message : undefined;
}

/** Passes on the final replies. Throws an OperatorError for an error that the request's sender cannot handle. */
export function complete(link: TargetLink, request: Request, replies: readonly ReplyValue[]): void {
  const { bytes, onReplies } = request;
  for (const reply of replies.flat())
    if (reply instanceof ReplyError && (onReplies === undefined || isNodeError(reply.message)))
      throw refusalError(link.address, bytes, reply.message);
  onReplies?.(replies);
}

/** The argument index of the key, for the commands that have exactly one key. */
const ONLY_KEYS = new Map(
  commandTable.commands.map(({ id, fullName }) => [fullName, commandTable.onlyKey[id]]),
);
/** Keys are compared by a prefix of this length, because an argument may be a large value. */
const COMPARED_BYTES = 1024;

/** Returns the keys of a request. Every argument of a command with several keys counts as a key. */
function possibleKeys({ bytes }: Request): string[] {
  const keys: string[] = [];
  const cursor = new CommandCursor(bytes);
  while (cursor.nextCommand()) {
    const onlyKey = ONLY_KEYS.get(cursor.text().toLowerCase()) ?? 0;
    for (let index = 1; cursor.nextArgument(); index++)
      if (onlyKey === 0 || index === onlyKey) keys.push(byteText(cursor.bulk().subarray(0, COMPARED_BYTES)));
  }
  return keys;
}
