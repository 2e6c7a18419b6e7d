// Blocking commands on a pinned database, and CLIENT UNBLOCK. A redirected command continues on the new owner.
import { byteText } from "../../base/byte-text.ts";
import type { UnblockReason } from "../../commands/connection/clients.ts";
import { NO_SUCH_SERIES } from "../../commands/series/words.ts";
import type { Row } from "../../commands/table.ts";
import type { Args } from "../../engine/args.ts";
import { monotonicMs, pause } from "../../io/clock.ts";
import { encodeRequest, type Part } from "../../resp/encode.ts";
import { ReplyError, ROLE_CHANGED } from "../../resp/errors.ts";
import { readReply } from "../../resp/reply-reader.ts";
import type { ProxyClient } from "../connection/client.ts";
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
import { OWNER_PROBE } from "./own-requests.ts";
import { type DataAccess, PinnedRequest, PLAIN_COMMANDS } from "./request.ts";
import { type PinnedSession, pinnedSessionsOf } from "./session.ts";

const CLIENT_ID = encodeRequest(["CLIENT", "ID"]);
/** A request that is rejected later than this was blocked, so the database had an owner in the meantime. */
const BLOCKED_MS = 500;
const UNBLOCK_RETRY_MS = 10;
const NOT_PINNED = new ReplyError("ERR the proxy can unblock only the clients of pinned databases");
const STREAM_READS = new Set(["xread", "xreadgroup"]);

/** The position and unit of the timeout, and for a stream command the position of the first key. */
function layoutOf(
  { command, fullName }: Row,
  args: Args,
): { at: number; unitMs: number; streamsAt?: number } {
  if (fullName === "ts.read") {
    const optionAt = [3, 5].find((index) => args.is(index, "BLOCK") && index + 1 < args.count);
    return { at: optionAt === undefined ? 0 : optionAt + 1, unitMs: 1 };
  }
  if (!STREAM_READS.has(fullName)) {
    const at = command.timeoutAt ?? args.count - 1;
    return { at, unitMs: command.waitsForWrites ? 1 : 1000 };
  }
  let [at, i] = [0, 1];
  for (; i < args.count && !args.is(i, "STREAMS"); i++) {
    if (args.is(i, "GROUP")) i += 2;
    else if (args.is(i, "BLOCK") && i + 1 < args.count) at = ++i;
  }
  return { at, unitMs: 1, streamsAt: i + 1 };
}

/** An argument such as `$`, which means the end of a stream or a series when the request first blocked. */
interface RelativeCursor {
  /** The request that reads that end. */
  readonly probe: Uint8Array;
  /** Returns the absolute form of the argument, unless the node has rejected the probe. */
  resolve(reply: Uint8Array): string | undefined;
  value?: string | undefined;
}

const endOfStream = (key: Uint8Array): RelativeCursor => ({
  probe: encodeRequest(["XREVRANGE", key, "+", "-", "COUNT", 1]),
  resolve: (reply) => (isError(reply) ? undefined : ((readReply(reply) as string[][])[0]?.[0] ?? "0-0")),
});

const endOfSeries = (key: Uint8Array, offset: bigint): RelativeCursor => ({
  probe: encodeRequest(["TS.GET", key]),
  resolve(reply) {
    if (isError(reply)) return errorText(reply) === NO_SUCH_SERIES.message ? "0" : undefined;
    const time = /:(\d+)/.exec(byteText(reply))?.[1]; // a number would round a large time
    return time === undefined ? "0" : String(BigInt(time) + offset);
  },
});

class BlockingRequest extends PinnedRequest {
  override needsOwnLink = true;
  /** The reply to CLIENT ID on the connection of the current attempt. */
  nodeClientId!: Promise<Uint8Array>;
  readonly #startedAtMs = monotonicMs();
  #sentAtMs: number | undefined;
  readonly #layout: ReturnType<typeof layoutOf>;
  /** By the position of an argument. */
  readonly #cursors = new Map<number, RelativeCursor>();

  constructor(
    private readonly session: PinnedSession,
    receiver: ReplyReceiver,
    access: DataAccess,
    row: Row,
  ) {
    super(session.queue, receiver, PLAIN_COMMANDS[access], session.client.loop.blockedRequest!);
    const { args } = session.client.pool;
    const { streamsAt = args.count } = (this.#layout = layoutOf(row, args));
    const count = access === "read" ? (args.count - streamsAt) >> 1 : 0;
    for (let i = streamsAt; i < streamsAt + count; i++)
      if (args.equals(i + count, "$")) this.#cursors.set(i + count, endOfStream(args.bytes(i)));
    if (row.fullName === "ts.read" && (args.equals(2, "$") || args.equals(2, "+")))
      this.#cursors.set(2, endOfSeries(args.bytes(1), args.equals(2, "$") ? 1n : 0n));
  }

  override transmit(link: ShardLink): void {
    const bytes = this.#sentAtMs === undefined ? this.bytes : this.#remainder();
    this.#sentAtMs = monotonicMs();
    // WAIT relies on this request too: it covers what the node had logged at the connection's previous request.
    this.nodeClientId = sendRequest(link, CLIENT_ID);
    for (const cursor of this.#cursors.values())
      link.send(new ReplyCollector((reply) => void (cursor.value ??= cursor.resolve(reply))), cursor.probe);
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
    for (const [i, { value }] of this.#cursors) words[i] = value ?? words[i]!;
    return encodeRequest(words);
  }

  protected override rejectionIn(error: string): string | undefined {
    return error === ROLE_CHANGED.message ? error : super.rejectionIn(error);
  }

  override take(bytes: Uint8Array, from: number, to: number, isLast: boolean): void {
    if (monotonicMs() - this.#sentAtMs! > BLOCKED_MS) this.session.queue.endOutage();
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
  if (layoutOf(row, client.pool.args).at === 0) return session.forward(PLAIN_COMMANDS[access]); // without BLOCK
  session.owner.checkSocketLimit();
  const pendingReply = client.loop.block(client.request());
  if (pendingReply === undefined) return;
  const receiver =
    verify &&
    new ReplyCollector((reply) => void verify(reply).then((bytes) => deliverReply(pendingReply, bytes)));
  const request = new BlockingRequest(session, receiver ?? pendingReply, access, row);
  // WAIT has no key, so a node that has lost the database would not redirect it. The probe detects that case.
  if (row.command.waitsForWrites) session.queue.submitOwn(encodeRequest(OWNER_PROBE));
  session.submit(request);
}

/** Resolves to false if the client is not blocked. Rejects with a ReplyError. */
export async function unblockClient(target: ProxyClient, how: UnblockReason): Promise<boolean> {
  const blocked = target.loop.blockedRequest;
  if (blocked === undefined) return false;
  const session = pinnedSessionsOf(target).find(({ database }) => database.index === target.profile.database);
  if (session === undefined) throw NOT_PINNED;
  // The blocked request may be on its way to an owner.
  while (target.loop.blockedRequest === blocked) {
    const reply = await unblockOnOwner(session, how);
    if (reply !== undefined && isError(reply)) throw new ReplyError(errorText(reply));
    if (reply !== undefined && errorText(reply) !== "0") return true;
    await pause(UNBLOCK_RETRY_MS);
  }
  return false;
}

/** Resolves to undefined if the session's request is not on a node. */
async function unblockOnOwner(
  { owner, queue }: PinnedSession,
  how: UnblockReason,
): Promise<Uint8Array | undefined> {
  const { lastSent } = queue;
  const { sharedLink } = owner;
  const id = lastSent instanceof BlockingRequest ? await lastSent.nodeClientId : undefined;
  if (id === undefined || isError(id) || queue.lastSent !== lastSent) return undefined;
  return await sendRequest(sharedLink, encodeRequest(["CLIENT", "UNBLOCK", errorText(id), how]));
}
