// Blocking commands on a pinned database, and CLIENT UNBLOCK. A redirected command continues on the new owner.
import { integerAt } from "../../commands/arguments.ts";
import type { Row } from "../../commands/table.ts";
import type { Args } from "../../engine/args.ts";
import { monotonicMs } from "../../io/clock.ts";
import { encodeRequest, type Part } from "../../resp/encode.ts";
import { ReplyError, ROLE_CHANGED } from "../../resp/errors.ts";
import { readReply } from "../../resp/reply-reader.ts";
import { decodeRequest, wordsOf } from "../routing/request-table.ts";
import type { ShardLink } from "../upstream/link.ts";
import {
  deliverReply,
  errorText,
  isError,
  ReplyCollector,
  type ReplyReceiver,
  sendRequest,
} from "../upstream/reply-collector.ts";
import type { PinnedClient } from "./client.ts";
import { type DataAccess, OwnLinkRequest, PinnedRequest } from "./request.ts";
import type { PinnedSession } from "./session.ts";

const CLIENT_ID = encodeRequest(["CLIENT", "ID"]);
/** A request that is rejected later than this was blocked, so the database had an owner in the meantime. */
const BLOCKED_MS = 500;
const AMBIGUOUS_ID = new ReplyError(
  "ERR a client ID is ambiguous in a proxy with several workers: set 'workers: 1' in the proxy configuration",
);

/** The position and unit of the timeout, and for a stream command the position of the first key. */
function layoutOf({ group, command }: Row, args: Args): { at: number; unitMs: number; streamsAt?: number } {
  if (group !== "stream") {
    const at = command.syntax?.startsWith("timeout") === true ? 1 : args.count - 1;
    return { at, unitMs: command.keys === undefined ? 1 : 1000 };
  }
  let [at, i] = [0, 1];
  for (; i < args.count && !args.is(i, "STREAMS"); i++) {
    if (args.is(i, "GROUP")) i += 2;
    else if (args.is(i, "BLOCK") && i + 1 < args.count) at = ++i;
  }
  return { at, unitMs: 1, streamsAt: i + 1 };
}

class BlockingRequest extends OwnLinkRequest {
  /** The reply to CLIENT ID on the connection of the current attempt. */
  nodeClientId!: Promise<Uint8Array>;
  readonly #startedAtMs = monotonicMs();
  #sentAtMs: number | undefined;
  readonly #layout: ReturnType<typeof layoutOf>;
  /** By the position of a `$` argument: the stream's key, and its last ID when the request first blocked. */
  readonly #streams = new Map<number, { readonly key: Uint8Array; lastId?: string }>();

  constructor(session: PinnedSession, receiver: ReplyReceiver, access: DataAccess, row: Row) {
    super(session, receiver, access, session.client.blockedRequest!);
    const { args } = session.client.pool;
    const { streamsAt = args.count } = (this.#layout = layoutOf(row, args));
    const count = access === "read" ? (args.count - streamsAt) >> 1 : 0;
    for (let i = streamsAt; i < streamsAt + count; i++)
      if (args.equals(i + count, "$")) this.#streams.set(i + count, { key: args.bytes(i) });
  }

  override transmit(link: ShardLink): void {
    const bytes = this.#sentAtMs === undefined ? this.bytes : this.#remainder();
    this.#sentAtMs = monotonicMs();
    // WAIT relies on this request too: it covers what the node had logged at the connection's previous request.
    this.nodeClientId = sendRequest(link, CLIENT_ID);
    for (const stream of this.#streams.values()) {
      const receiver = new ReplyCollector((reply) => {
        if (!isError(reply)) stream.lastId ??= (readReply(reply) as string[][])[0]?.[0] ?? "0-0";
      });
      link.send(receiver, encodeRequest(["XREVRANGE", stream.key, "+", "-", "COUNT", 1]));
    }
    this.sendCaching(link);
    link.isBlocking = true;
    link.send(this, bytes);
  }

  /** Returns the request with its remaining timeout. `$` would skip the entries that the new owner has added. */
  #remainder(): Uint8Array {
    const args = decodeRequest(this.bytes);
    const words: Part[] = wordsOf(args);
    const { at, unitMs } = this.#layout;
    const timeoutMs = Number(args.latin1(at)) * unitMs;
    if (timeoutMs > 0 && timeoutMs < Number.MAX_SAFE_INTEGER)
      words[at] = String(Math.max(1, Math.ceil(this.#startedAtMs + timeoutMs - monotonicMs())) / unitMs);
    for (const [i, { lastId = "$" }] of this.#streams) words[i] = lastId;
    return encodeRequest(words);
  }

  protected override isRejection(error: string): boolean {
    return error === ROLE_CHANGED.message || super.isRejection(error);
  }

  override take(bytes: Uint8Array, from: number, to: number, isLast: boolean): void {
    if (monotonicMs() - this.#sentAtMs! > BLOCKED_MS) this.session.endOutage();
    super.take(bytes, from, to, isLast);
  }
}

/**
 * Sends the current request, which may block. No reply may be pending.
 * @param verify corrects the reply
 */
export function block(
  session: PinnedSession,
  row: Row,
  access: DataAccess,
  verify?: (reply: Uint8Array) => Promise<Uint8Array>,
): void {
  const { client } = session;
  if (client.connection.probeEof()) return client.finish();
  session.checkSocketLimit();
  client.connection.resumeInput();
  const pendingReply = client.reserveDedicatedReply();
  client.blockedRequest = client.request();
  const receiver =
    verify &&
    new ReplyCollector((reply) => void verify(reply).then((bytes) => deliverReply(pendingReply, bytes)));
  if (access === "keyless") session.confirmOwner();
  session.submit(new BlockingRequest(session, receiver ?? pendingReply, access, row));
}

/** Throws a ReplyError if the ID may belong to a client of another process. */
export function clientWithId({ pool }: PinnedClient, id: number): PinnedClient | undefined {
  if (pool.settings.workerCount > 1) throw AMBIGUOUS_ID;
  return [...pool.clients].find((client) => client.id === id);
}

export function unblock(session: PinnedSession, args: Args): void {
  const { client } = session;
  const target = clientWithId(client, Number(integerAt(args, 2)));
  if (target?.blockedRequest !== undefined && target.pinned === undefined)
    throw new ReplyError("ERR the proxy can unblock only the clients of pinned databases");
  const blocked = target?.pinned?.lastSent;
  const words: Part[] = wordsOf(args);
  const pendingReply = client.reserveDedicatedReply();
  void Promise.resolve(blocked instanceof BlockingRequest ? blocked.nodeClientId : undefined).then((id) => {
    // No client has the ID 0, so a node only validates that request.
    const isBlocked = id !== undefined && !isError(id) && target?.pinned?.lastSent === blocked;
    words[2] = isBlocked ? errorText(id) : 0;
    if (isBlocked)
      target!.pinned!.owner.link(client.profile, client.id).send(pendingReply, encodeRequest(words));
    else session.submit(new PinnedRequest(session, pendingReply, "keyless", encodeRequest(words)));
  });
}
