// A client of the proxy: its identity and connection state. It admits each request, and passes it to its session.
import type { User, Users } from "../../acl/users.ts";
import type { ClientKind, TrackingState } from "../../commands/client.ts";
import { flagBit } from "../../commands/flags.ts";
import {
  hasOverlongName,
  MAX_TEXT_BYTES,
  replyErrorOf,
  TEXT_TOO_LONG,
} from "../../commands/long-arguments.ts";
import { notFound, wrongArity } from "../../commands/refusal.ts";
import { type Row, UNKNOWN } from "../../commands/table.ts";
import type { Args } from "../../engine/args.ts";
import { after, soon, steadyMs, type Timer } from "../../io/clock.ts";
import { formatClientAddress, formatServerAddress } from "../../io/serving/addresses.ts";
import type { Log } from "../../io/serving/log.ts";
import { RareWarnings } from "../../io/serving/rare-warnings.ts";
import type { ConnectionHandler } from "../../io/sockets.ts";
import { type ExceededBuffer, LOGIN_LIMIT_REASONS } from "../../io/transport/login-guard.ts";
import { abortedBy, NO_AUTH, ReplyError, subscribedModeError } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { PoolSettings } from "../config/settings.ts";
import type { RoutedCommands } from "../routing/commands.ts";
import type { RequestTable } from "../routing/request-table.ts";
import type { ShardLink } from "../upstream/link.ts";
import { Outbox } from "../upstream/outbox.ts";
import type { ConnectionProfile } from "../upstream/profile.ts";
import { deliverReply, errorBytes } from "../upstream/reply-collector.ts";
import { resetUser } from "./access/authentication.ts";
import { refusalOf } from "./access/permissions.ts";
import type { ClientSocket } from "./client-socket.ts";
import { type PendingReply, type ReplyOutlet, ReplyQueue } from "./reply-queue.ts";
import { type RequestHandler, RequestLoop } from "./request-loop.ts";
import type { Session } from "./session.ts";
import { SubscribedTopics } from "./subscriptions.ts";
import type { QueuedTransaction } from "./transaction.ts";

/** Memory per queued request or subscription, beyond its bytes. */
const ENTRY_BYTES = 64;
/** After a disconnection, the requests that the client has sent have this long to run. */
const LINGER_MS = 10_000;
/** For the clients that have not logged in. */
const warnings = new RareWarnings();

/** The pool, as its clients see it. */
export interface ClientPool {
  readonly settings: PoolSettings;
  readonly log: Log;
  readonly users: Users;
  readonly commands: RoutedCommands;
  readonly clients: ReadonlySet<ProxyClient>;
  /** The clients that have disconnected, but still have requests to run. */
  readonly lingering: Set<ProxyClient>;
  /** The current request, of whichever client is running. */
  readonly requests: RequestTable;
  readonly args: Args;
  onClientClosed(client: ProxyClient, isCleanClose: boolean): void;
  /** Encodes a reply, or the ReplyError that `write` throws. The next call overwrites the returned bytes. */
  encodeReply(protocol: 2 | 3, write: (reply: Reply) => void): Uint8Array;
}

export interface ClientOrigin {
  readonly id: number;
  readonly connection: ClientSocket;
  readonly profile: ConnectionProfile;
  readonly certificateUser?: User | undefined;
}

export class ProxyClient implements ConnectionHandler, ReplyOutlet, RequestHandler {
  readonly id: number;
  readonly connection: ClientSocket;
  readonly certificateUser: User | undefined;
  readonly createdAtMs = steadyMs();
  lastActiveAtMs = this.createdAtMs;
  lastCommand: Row | undefined;
  user!: User;
  name = "";
  libraryName = "";
  libraryVersion = "";
  /** Changes only while no reply is pending. */
  profile: ConnectionProfile;
  /** Defined between MULTI and EXEC. */
  transaction: QueuedTransaction | undefined;
  /** Defined while tracking is on. `target` receives the invalidations. */
  tracking: (TrackingState & { readonly target: ProxyClient }) | undefined;
  readonly subscriptions = new SubscribedTopics();
  readonly replies: ReplyQueue = new ReplyQueue(this);
  readonly loop: RequestLoop;
  readonly session: Session;
  readonly #outbox: Outbox;
  /** For the statistics: the first cause of the connection's end. */
  #endCause: "clean" | "error" | undefined;
  #linger: Timer | undefined;

  constructor(
    origin: ClientOrigin,
    readonly pool: ClientPool,
    openSession: (client: ProxyClient) => Session,
  ) {
    this.id = origin.id;
    this.connection = origin.connection;
    this.profile = origin.profile;
    this.certificateUser = origin.certificateUser;
    this.loop = new RequestLoop(this, pool.requests);
    this.#outbox = new Outbox(this.connection, () => this.replies.pendingCount > 0);
    resetUser(this);
    this.session = openSession(this);
  }

  /** Receives the shard's reply to each command that a transaction queues. */
  onQueued?(reply: Uint8Array): void;

  /** Called before a transaction is sent on a link. Resolves to the error reply that takes its place, if any. */
  refusalOfTransactions?(link: ShardLink): Promise<Uint8Array | undefined>;

  /** Called if a transaction's connection fails before the reply to MULTI. */
  onMultiFailed?(error: ReplyError): void;

  /** The decoder stores this flag, because it accepts larger requests from authenticated clients. */
  get isAuthenticated(): boolean {
    return this.loop.decoder.trusted;
  }

  set isAuthenticated(value: boolean) {
    this.loop.decoder.trusted = value;
    this.connection.needsLogin = !value;
  }

  get kind(): ClientKind {
    return this.subscriptions.count > 0 ? "pubsub" : "normal";
  }

  get isInSubscribedMode(): boolean {
    return this.subscriptions.count > 0 && this.profile.protocol === 2;
  }

  /** True from WATCH or MULTI until the transaction ends. */
  get isInTransaction(): boolean {
    return this.transaction !== undefined || this.session.isWatching;
  }

  get address(): string {
    return formatClientAddress(this.connection);
  }

  get localAddress(): string {
    return formatServerAddress(this.connection);
  }

  // --- Requests ---

  received(chunk: Uint8Array): void {
    if (this.inputBytes + chunk.length > this.pool.settings.inputLimitBytes)
      return this.disconnect("its requests and subscriptions exceed client_input_limit");
    this.lastActiveAtMs = steadyMs();
    this.loop.receive(chunk);
    if (!this.isAuthenticated) this.connection.inputBytes = this.inputBytes + this.name.length;
  }

  exceededLoginLimit(buffer: ExceededBuffer): void {
    this.disconnect(LOGIN_LIMIT_REASONS[buffer]);
  }

  get inputBytes(): number {
    const { loop, subscriptions, transaction } = this;
    const entryCount = subscriptions.count + (transaction?.queue.length ?? 0);
    return (
      loop.bufferedBytes + subscriptions.sizeBytes + (transaction?.sizeBytes ?? 0) + entryCount * ENTRY_BYTES
    );
  }

  onRequest(): void {
    const { requests, args, commands } = this.pool;
    const { table } = commands;
    const id = table.resolve(requests.bytes, requests.u32, requests.argv, requests.count);
    const row = (this.lastCommand = id === UNKNOWN ? undefined : table.rows[id]);
    if (row === undefined && (args.is(0, "POST") || args.is(0, "HOST:"))) {
      this.#release();
      this.connection.abort(); // HTTP, possibly a cross-protocol attack from a web page: send nothing more
      return this.closed();
    }
    if (row === undefined) return this.#refuse(notFound(table, args));
    if (!table.acceptsCount(id, requests.count)) return this.#refuse(wrongArity(table, id));
    if (!this.isAuthenticated && (table.flags[id]! & flagBit.no_auth) === 0) return this.replyError(NO_AUTH);
    const { at, start } = this.loop.decoder;
    if (at - start > MAX_TEXT_BYTES && hasOverlongName(table, id, args)) return this.#refuse(TEXT_TOO_LONG);
    const refusal = this.user.isRestricted ? refusalOf(this, commands.builtInId[id]!, args) : undefined;
    if (refusal !== undefined) return this.#refuse(refusal);
    if (this.isInSubscribedMode && row.command.whileSubscribed !== true)
      return this.#refuse(subscribedModeError(row.fullName));
    try {
      this.session.handle(row);
    } catch (error) {
      if (row.command.duringMulti === undefined) this.#refuse(replyErrorOf(error));
      else this.replyError(replyErrorOf(error));
    }
  }

  /** Like `reject`, but after the pushes that a shard has already sent. */
  #refuse(error: ReplyError): void {
    if (this.session.postponeLocalReply?.() !== true) this.reject(error);
  }

  onProtocolError(error: ReplyError): void {
    this.#endCause = "error";
    this.replyError(error);
    this.finish();
  }

  /** True if the decoder's range of the input is the whole current request, in multibulk format. */
  get isRequestInInput(): boolean {
    return this.loop.decoder.multibulk;
  }

  /** Returns a copy of the current request in multibulk format. */
  request(): Uint8Array {
    return this.loop.copyRequest();
  }

  /** Adds the current request to the open transaction. */
  queue(row: Row): void {
    this.transaction!.add({ row, bytes: this.request() });
    this.reply((reply) => reply.simple("QUEUED"));
  }

  /** Refuses the current request, which makes an open transaction fail. A refused EXEC discards the transaction. */
  reject(error: ReplyError): void {
    const isExec = this.lastCommand?.fullName === "exec";
    if (isExec) this.discardTransaction();
    else if (this.transaction !== undefined) this.transaction.isAborted = true;
    this.replyError(isExec ? abortedBy(error) : error);
  }

  discardTransaction(): void {
    this.transaction = undefined;
    this.session.unwatch();
  }

  // --- Replies ---

  /** Reserves a reply, and runs no further request until it is complete. */
  reserveAwaitedReply(): PendingReply {
    const pendingReply = this.replies.reserve();
    this.loop.awaitLatestReply();
    return pendingReply;
  }

  /** Like `ClientPool.encodeReply`, in the client's protocol. */
  encode(write: (reply: Reply) => void): Uint8Array {
    return this.pool.encodeReply(this.profile.protocol, write);
  }

  /** Replies to the current request without asking a shard. */
  reply(write: (reply: Reply) => void): void {
    const bytes = this.encode(write);
    deliverReply(this.replies.reserve(), bytes);
  }

  replyError(error: ReplyError): void {
    deliverReply(this.replies.reserve(), errorBytes(error));
  }

  get unsentBytes(): number {
    return this.connection.isClosed ? 0 : this.connection.queuedBytes;
  }

  get outputLimitBytes(): number {
    return this.pool.settings.outputLimitBytes;
  }

  send(bytes: Uint8Array, from: number, to: number): void {
    this.#outbox.put(bytes, from, to);
  }

  onReplyComplete(): void {
    this.loop.resume();
  }

  drained(): void {
    this.loop.resume();
  }

  // --- The end of the connection ---

  /** True once no further request of this client may be sent. */
  get isDisconnected(): boolean {
    return this.loop.isClosed;
  }

  /** Handles EOF. A half-closed client still receives its replies. */
  ended(): void {
    this.#endCause ??= "clean";
    this.loop.endInput();
  }

  /** As on a server, the requests of a client that has closed its socket still run. */
  closed(): void {
    this.pool.onClientClosed(this, this.#endCause === "clean");
    if (this.isDisconnected) return;
    this.pool.lingering.add(this);
    this.#linger = after(LINGER_MS, () => this.close(), false);
    soon(() => this.loop.endInput()); // a failed write can close the socket during another client's request
    if (this.loop.blockedRequest !== undefined) this.close();
  }

  /** Closes the connection after all pending replies. */
  finish(): void {
    this.loop.finish();
  }

  onFinished(): void {
    this.#endCause ??= "clean";
    this.#release();
    this.#outbox.flush();
    this.connection.finish();
  }

  /** Closes the connection, and drops the requests that have not been sent. */
  close(): void {
    this.#release();
    this.connection.close();
  }

  /** Like `close`, but first sends the replies so far and logs the reason. */
  disconnect(reason: string): void {
    if (this.isDisconnected) return;
    const text = `Closing client ${this.id} at ${this.address}: ${reason}`;
    const admitted = this.isAuthenticated ? text : warnings.admit(reason, text);
    if (admitted !== undefined) this.pool.log.warn(admitted);
    this.#outbox.flush();
    this.close();
  }

  #release(): void {
    if (this.isDisconnected) return;
    this.loop.close();
    this.#linger?.stop();
    this.pool.lingering.delete(this);
    this.replies.discard();
    this.session.release();
  }
}
