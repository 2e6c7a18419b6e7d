// A client connection of the proxy. Routes each request by its keys, and sends the replies in request order.
import type { User } from "../../acl/users.ts";
import type { ClientKind } from "../../commands/context.ts";
import { flagBit } from "../../commands/flags.ts";
import { notFound, wrongArity } from "../../commands/refusal.ts";
import { UNKNOWN } from "../../commands/table.ts";
import { steadyMs } from "../../io/clock.ts";
import { formatClientAddress, formatServerAddress } from "../../io/serving/addresses.ts";
import { type ConnectionHandler, openSockets } from "../../io/sockets.ts";
import { Decoder, MALFORMED, REQUEST } from "../../resp/decoder.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { NO_AUTH, ReplyError, subscribedModeError, TOO_MANY_CLIENTS } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { PinnedSession } from "../pinned/session.ts";
import type { Pool } from "../pool.ts";
import { commonPartition } from "../routing/common-partition.ts";
import { sendIfAllowed, sendToAnyNode, split } from "../sharded/fan-out.ts";
import { unsubscribeAll } from "../sharded/subscribing.ts";
import { Transaction } from "../sharded/transaction.ts";
import { Fifo } from "../upstream/fifo.ts";
import type { ShardLink } from "../upstream/link.ts";
import { Outbox } from "../upstream/outbox.ts";
import type { ConnectionProfile } from "../upstream/profile.ts";
import { noSubscriptions } from "../upstream/pubsub/subscriber-link.ts";
import { RedirectingRequest } from "../upstream/redirecting-request.ts";
import { deliverReply, errorBytes, type ReplyReceiver } from "../upstream/reply-collector.ts";
import type { Links, ShardSet } from "../upstream/shard-set.ts";
import type { ProxyShard } from "../upstream/shard.ts";
import { resetUser } from "./access/authentication.ts";
import { refusalOf } from "./access/permissions.ts";
import { Backpressure, BACKPRESSURE_BYTES } from "./backpressure.ts";
import type { ClientSocket } from "./client-socket.ts";
import { ProxyInput } from "./input.ts";
import { PendingReply, type ReplyQueueOwner } from "./pending-reply.ts";

/** While input is suspended, reading from the socket pauses at this many undecoded bytes. */
const MAX_INPUT_BYTES = 1_048_576;
/** The default of redis-server's hard `client-output-buffer-limit` for subscribers. */
const PUBSUB_OUTPUT_LIMIT_BYTES = 33_554_432;
/** Memory per queued request or subscription, beyond its bytes. */
const ENTRY_BYTES = 64;

export class ProxyClient implements ConnectionHandler, ReplyQueueOwner {
  readonly createdAtMs = steadyMs();
  user!: User;
  name = "";
  libraryName = "";
  libraryVersion = "";
  readonly transaction: Transaction;
  readonly subscriptions = noSubscriptions();
  subscriptionCount = 0;
  /** Total length of the subscribed names. */
  subscriptionBytes = 0;
  profile: ConnectionProfile;
  readonly decoder = new Decoder();
  readonly #input: ProxyInput;
  #pendingReplies = new Fifo<PendingReply>();
  bufferedReplyBytes = 0;
  /** Input is suspended until this reply is complete. */
  #awaited: PendingReply | undefined;
  /** The blocking request that `#awaited` belongs to, if any. */
  blockedRequest: Uint8Array | undefined;
  /** True while the next request waits for all pending replies, because it must not overtake them. */
  #isDraining = false;
  #latest: PendingReply | undefined;
  readonly #backpressure = new Backpressure();
  readonly #outbox: Outbox;
  #isBackpressured = false;
  #isEnding = false;
  /** True after EOF from the client. Requests that were already received still run. */
  #hasInputEnded = false;
  #hasProtocolError = false;
  /** Pub/Sub messages that wait for a partly sent reply or for a subscription's confirmation. */
  #pushes: Uint8Array[] = [];
  #pushBytes = 0;
  isSubscribing = false;
  #isRunning = false;
  #set: ShardSet;
  #revision = 0;
  /** The shard connections that this client shares with other clients. */
  links: Links;
  /** Shard connections of this client alone, for blocking commands, WATCH and searches in a cluster. */
  readonly #dedicatedLinks = new Map<ProxyShard, ShardLink>();
  /** Defined while the selected database is pinned. */
  pinned: PinnedSession<ProxyClient> | undefined;
  /** Outlives a visit to database 0, because WAIT needs to know of the earlier writes. */
  #session: PinnedSession<ProxyClient> | undefined;

  constructor(
    readonly id: number,
    readonly connection: ClientSocket,
    readonly pool: Pool,
    readonly certificateUser: User | undefined,
    profile: ConnectionProfile = { protocol: 2, database: pool.settings.database },
  ) {
    resetUser(this);
    this.#set = pool.set;
    this.profile = profile;
    this.links = this.#set.linksOf(this.profile, id);
    this.#outbox = new Outbox(connection, () => this.#pendingReplies.count > 0);
    this.#input = new ProxyInput(pool.requests, this.decoder);
    this.transaction = new Transaction(this);
  }

  /** Receives the shard's reply to each command that a transaction queues. */
  onQueued?(reply: Uint8Array): void;

  /** Called before a transaction is sent on a link. Resolves to the error reply that takes its place, if any. */
  refusalOfTransactions?(link: ShardLink): Promise<Uint8Array | undefined>;

  /** Called if a transaction's connection fails before the reply to MULTI. */
  onMultiFailed?(error: ReplyError): void;

  received(chunk: Uint8Array): void {
    if (this.blockedRequest !== undefined && this.connection.probeEof()) return this.ended();
    if (this.#inputBytes + chunk.length > this.pool.settings.inputLimitBytes)
      return this.pool.closeClient(this, "its requests and subscriptions exceed client_input_limit");
    this.#input.receive(chunk);
    if (!this.#isInputSuspended) this.#run();
    if (!this.#isInputSuspended || this.#input.bufferedBytes <= MAX_INPUT_BYTES) return;
    // Keep reading from a blocked client: if its disconnect went unnoticed, a popped element would be lost.
    if (this.blockedRequest === undefined) this.connection.pauseInput();
    else if (this.#input.bufferedBytes > BACKPRESSURE_BYTES) this.connection.close();
  }

  get #inputBytes(): number {
    const { queuedBytes, queuedCount } = this.transaction;
    const entryCount = Math.max(0, queuedCount) + this.subscriptionCount;
    return this.#input.bufferedBytes + queuedBytes + this.subscriptionBytes + entryCount * ENTRY_BYTES;
  }

  drained(): void {
    this.#resume();
  }

  closed(): void {
    this.pool.onClientClosed(this, (this.#hasInputEnded || this.#isEnding) && !this.#hasProtocolError);
    this.#pendingReplies = new Fifo(); // frees the replies that are buffered behind a slow one
    unsubscribeAll(this);
    this.pinned?.release();
    this.#closeDedicatedLinks();
  }

  get #isInputSuspended(): boolean {
    return this.#awaited !== undefined || this.#isDraining || this.#isBackpressured || this.#isEnding;
  }

  /** The decoder stores this flag, because it accepts larger requests from authenticated clients. */
  get isAuthenticated(): boolean {
    return this.decoder.trusted;
  }

  set isAuthenticated(value: boolean) {
    this.decoder.trusted = value;
  }

  #run(): void {
    const { requests } = this.pool;
    const { decoder } = this;
    const input = this.#input;
    this.#isRunning = true;
    input.open();
    while (!this.#isInputSuspended && !this.connection.isClosed) {
      const found = decoder.next(requests, input.end);
      if (found === REQUEST) {
        requests.count = decoder.argc;
        this.#handle(decoder.argc);
        this.#isBackpressured = this.#backpressure.isNeeded(this.#pendingReplies.count, this.connection);
        continue;
      }
      if (found === MALFORMED) {
        this.#hasProtocolError = true;
        this.replyError(new ReplyError(`ERR ${decoder.error}`));
        this.finish();
      }
      break;
    }
    input.close();
    if (this.#hasInputEnded && !this.#isInputSuspended) this.finish();
    this.#isRunning = false;
    if (this.#isEnding && this.#pendingReplies.count === 0) this.#end();
  }

  #resume(): void {
    this.#isBackpressured =
      this.#isBackpressured && this.#backpressure.isNeeded(this.#pendingReplies.count, this.connection);
    if (this.#isInputSuspended || this.#isRunning || this.connection.isClosed) return;
    this.#run();
    if (!this.#isInputSuspended || this.#input.bufferedBytes <= MAX_INPUT_BYTES)
      this.connection.resumeInput();
  }

  /** Runs the current request again once all earlier requests have their replies. */
  #postpone(): void {
    const { decoder } = this;
    this.#isDraining = true;
    if (decoder.multibulk) decoder.at = decoder.start;
    else this.#input.putBack(this.request()); // an inline request was unescaped in place
  }

  /** No reply may be pending. */
  #postponeUntil(ready: Promise<void>): void {
    this.#postpone();
    void ready.then(() => {
      this.#isDraining = false;
      this.#resume();
    });
  }

  #handle(count: number): void {
    const { pool } = this;
    const { requests, args } = pool;
    if ((this.#set !== pool.set || this.#revision !== pool.set.revision) && !this.transaction.isActive) {
      if (this.#pendingReplies.count > 0) return this.#postpone();
      const subscribed = pool.set.redirects?.subscribed;
      if (subscribed !== undefined) return this.#postponeUntil(subscribed);
      this.#set = pool.set;
      this.#refreshLinks();
    }
    const { table, routes } = pool.commands;
    const id = table.resolve(requests.bytes, requests.u32, requests.argv, count);
    if (id === UNKNOWN && (args.is(0, "POST") || args.is(0, "HOST:"))) {
      this.connection.abort(); // HTTP, possibly a cross-protocol attack from a web page: send nothing more
      return this.closed();
    }
    if (id === UNKNOWN)
      return this.transaction.reject(notFound(table, args, this.pool.settings.compatVersion), id);
    if (!table.acceptsCount(id, count)) return this.transaction.reject(wrongArity(table, id), id);
    const flags = table.flags[id]!;
    if (!this.isAuthenticated && (flags & flagBit.no_auth) === 0) return this.replyError(NO_AUTH);
    if (this.user.isRestricted) {
      const refusal = refusalOf(this.user, pool.commands.builtInId[id]!, args, this.pinned !== undefined);
      if (refusal !== undefined) return this.transaction.reject(refusal, id);
    }
    if (this.isInSubscribedMode && table.rows[id]!.command.whileSubscribed !== true)
      return this.replyError(subscribedModeError(table.rows[id]!.fullName));
    const isBlocking = (flags & flagBit.blocking) !== 0;
    const { pinned } = this;
    const pinnedRoute = pinned && pool.commands.pinnedRoutes[id]!;
    if (
      this.#pendingReplies.count > 0 &&
      (pinnedRoute?.isBarrier ?? (isBlocking || pool.commands.isBarrier[id] === 1)) &&
      !this.transaction.usesSharedLink
    )
      return this.#postpone();
    const localHandler = pool.commands.localHandlers[id];
    try {
      if (pinnedRoute !== undefined) {
        if (!pinnedRoute.keepsCaching && !this.transaction.isOpen) pinned!.tracking.consumeCaching();
        if (pinnedRoute.handle !== undefined) return pinnedRoute.handle(pinned!, args, table.rows[id]!);
      }
      if (localHandler !== undefined) return localHandler(this, args);
      if (this.transaction.isOpen) return this.transaction.add(id);
      const only = routes.onlyKey[id]!;
      if (only > 0 && !isBlocking) return this.forward(this.partitionOfArg(only), this.reserveReply(), flags);
      this.#route(id, isBlocking);
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      this.replyError(error);
    }
  }

  #route(id: number, isBlocking: boolean): void {
    const route = this.pool.commands.routes.of[id]!;
    switch (route.type) {
      case "whole": {
        const partition = this.partitionOfKeys(id);
        if (isBlocking) return this.forwardDedicated(partition, true);
        this.pool.partialAnswers.check(this, this.pool.commands.table.rows[id]!, partition);
        return this.forward(partition, this.reserveReply(), this.pool.commands.table.flags[id]!);
      }
      case "split":
        return split(this, id, route.merge);
      case "everywhere":
        return sendIfAllowed(this, route.merge);
      case "anyNode":
        return sendToAnyNode(this);
      case "refused":
        throw new ReplyError(
          "ERR this command applies to a single server and is not supported by the proxy: send it directly to a shard",
        );
      default:
        route satisfies never;
    }
  }

  partitionOfArg(index: number): number {
    const { bytes, u32, argv } = this.pool.requests;
    const at = u32[argv + index * 2]!;
    return this.#set.partitionOf(bytes, at, at + u32[argv + index * 2 + 1]!);
  }

  /** Returns the common partition of the request's keys, or 0 without keys. Throws a CROSSSLOT ReplyError. */
  partitionOfKeys(id: number): number {
    return commonPartition(this.pool.commands.table, id, this.pool.args, this);
  }

  crossSlotError(subject: string): ReplyError {
    const { redirects, settings } = this.#set;
    const [open, close] = redirects === undefined ? settings.spread.hashTag : "{}";
    const partitions = redirects === undefined ? "shards" : "slots";
    const advice =
      open === undefined
        ? "set 'hash_tag' in the proxy configuration, and give them the same hash tag"
        : `give them the same ${open}hash tag${close}`;
    return new ReplyError(`CROSSSLOT ${subject} belong to different ${partitions}: ${advice}`);
  }

  get kind(): ClientKind {
    return this.subscriptionCount > 0 ? "pubsub" : "normal";
  }

  get address(): string {
    return formatClientAddress(this.connection);
  }

  get localAddress(): string {
    return formatServerAddress(this.connection);
  }

  close(): void {
    this.connection.close();
  }

  get shardSet(): ShardSet {
    return this.#set;
  }

  /** True if the decoder's range of the input is the whole current request, in multibulk format. */
  get isRequestInInput(): boolean {
    return this.decoder.multibulk;
  }

  /** Returns a copy of the current request in multibulk format. */
  request(): Uint8Array {
    const { args, requests } = this.pool;
    const { decoder } = this;
    if (decoder.multibulk) return requests.bytes.slice(decoder.start, decoder.at);
    return encodeRequest(Array.from({ length: args.count }, (_, i) => args.view(i)));
  }

  /** Sends the current request on a shared connection. */
  forward(partition: number, receiver: ReplyReceiver, flags = 0): void {
    const { decoder } = this;
    const links = this.linksFor(flags);
    if (decoder.multibulk)
      return this.sendOn(links, partition, receiver, this.pool.requests.bytes, decoder.start, decoder.at);
    this.sendOn(links, partition, receiver, this.request());
  }

  /**
   * Calls `send` with a link to every shard. No redirect corrects a request without keys, so a cluster's masters are
   * checked first, and input is suspended until the reply is complete.
   */
  withAllShards(pendingReply: PendingReply, send: (links: readonly ShardLink[]) => void): void {
    const set = this.#set;
    if (set.redirects === undefined) return send(this.links.all);
    this.waitForReply(pendingReply);
    void set.redirects.syncMasters().then(() => {
      if (this.isDisconnected) return;
      this.links = set.linksOf(this.profile, this.id);
      send(this.links.all);
    });
  }

  /** @param flags the command's flags */
  linksFor(flags: number): readonly ShardLink[] {
    // Scripts are loaded only on masters. Reads under WATCH decide what is written, so they must not be
    // stale.
    const isForMaster =
      (flags & (flagBit.readonly | flagBit.noscript)) !== flagBit.readonly || this.transaction.isActive;
    return isForMaster ? this.links.writes : this.links.reads;
  }

  /** Sends the request in [from, to) and follows cluster redirects. The caller may reuse the bytes. */
  sendOn(
    links: readonly ShardLink[],
    index: number,
    receiver: ReplyReceiver,
    bytes: Uint8Array,
    from = 0,
    to = bytes.length,
  ): void {
    const { redirects } = this.#set;
    const link = links[index]!;
    if (redirects === undefined) link.send(receiver, bytes, from, to);
    else {
      const linkTo = (shard: ProxyShard): ShardLink => shard.link(this.profile, this.id);
      const { reads, writes } = this.links;
      const master = links === reads && reads !== writes ? writes[index] : undefined;
      const retryContext = { redirects, linkTo, claimRetry: this.createRetryGuard(), master };
      new RedirectingRequest(bytes.slice(from, to), receiver, retryContext, link).send();
    }
    this.checkBacklog(link);
  }

  /** Call after sending a request. Applies backpressure if the shard does not keep up. */
  checkBacklog(link: ShardLink): void {
    if (link.queuedBytes > BACKPRESSURE_BYTES) this.#backpressure.slowLink = link;
  }

  /**
   * Returns a function that permits a retry of the latest request only if no further request has been sent,
   * which preserves the order. Permitting the retry suspends input until the reply arrives.
   */
  createRetryGuard(): () => boolean {
    const count = this.#backpressure.requestCount;
    return () => {
      if (this.#backpressure.requestCount !== count) return false;
      this.waitForLatestReply();
      return true;
    };
  }

  /**
   * Sends the current request on a dedicated connection. To preserve the order, no reply may be pending, and
   * input is suspended until this request's reply arrives.
   * @param canRetry false to pass TRYAGAIN on to the client
   */
  forwardDedicated(partition: number, isBlocking: boolean, canRetry = true): void {
    if (isBlocking && this.connection.probeEof()) return this.finish();
    const bytes = this.request();
    const { redirects } = this.#set;
    const prepare = (link: ShardLink): ShardLink => {
      link.isBlocking = isBlocking;
      return link;
    };
    const link = prepare(this.dedicatedLink(partition));
    if (isBlocking) this.connection.resumeInput();
    const pendingReply = this.reserveDedicatedReply();
    if (isBlocking) this.blockedRequest = bytes;
    if (redirects === undefined) return link.send(pendingReply, bytes);
    const retryContext = {
      redirects,
      linkTo: (shard: ProxyShard): ShardLink => prepare(this.#dedicatedLinkTo(shard)),
      claimRetry: () => canRetry,
    };
    new RedirectingRequest(bytes, pendingReply, retryContext, link).send();
  }

  /** Reserves a reply that arrives on a dedicated connection, and suspends input until then. */
  reserveDedicatedReply(): PendingReply {
    const pendingReply = this.reserveReply();
    this.#awaited = pendingReply;
    return pendingReply;
  }

  /** Throws a ReplyError if a new connection would exceed the socket limit. */
  dedicatedLink(partition: number): ShardLink {
    const shard = this.#set.shardAt(partition);
    if (openSockets.isAtLimit && !this.#dedicatedLinks.has(shard)) throw TOO_MANY_CLIENTS;
    return this.#dedicatedLinkTo(shard);
  }

  #dedicatedLinkTo(shard: ProxyShard): ShardLink {
    const link = this.#dedicatedLinks.get(shard) ?? shard.openDedicatedLink(this.profile);
    if (this.connection.isClosed) shard.closeDedicatedLink(link);
    else this.#dedicatedLinks.set(shard, link);
    return link;
  }

  changeProfile(profile: ConnectionProfile): void {
    this.profile = profile;
    this.#refreshLinks();
  }

  #refreshLinks(): void {
    this.links = this.#set.linksOf(this.profile, this.id);
    this.#revision = this.#set.revision;
    this.#closeDedicatedLinks();
    const { database } = this.profile;
    const isPinned = database > 0 && database <= (this.#set.redirects?.pinning.highest ?? 0);
    if (!isPinned && this.pinned?.tracking.isOn === true)
      this.pinned.disconnect("it is not pinned, so tracking has ended");
    if (!isPinned) this.pinned?.release();
    this.pinned = isPinned ? (this.#session ??= new PinnedSession(this)) : undefined;
  }

  #closeDedicatedLinks(): void {
    for (const [shard, link] of this.#dedicatedLinks) shard.closeDedicatedLink(link);
    this.#dedicatedLinks.clear();
  }

  /** Suspends input until the reply is complete. */
  waitForReply(pendingReply: PendingReply): void {
    if (!pendingReply.isComplete) this.#awaited = pendingReply;
  }

  waitForLatestReply(): void {
    if (this.#latest !== undefined) this.waitForReply(this.#latest);
  }

  /** Reserves the next position in the reply order. */
  reserveReply(): PendingReply {
    const pendingReply = new PendingReply(this);
    this.#pendingReplies.push(pendingReply);
    this.#latest = pendingReply;
    this.#backpressure.requestCount++;
    return pendingReply;
  }

  /** Replies to the current request without asking a shard. */
  reply(write: (reply: Reply) => void): void {
    const bytes = this.pool.encodeReply(this.profile.protocol, write);
    deliverReply(this.reserveReply(), bytes);
  }

  replyError(error: ReplyError): void {
    deliverReply(this.reserveReply(), errorBytes(error));
  }

  /**
   * Handles EOF. A half-closed client still receives its pending replies. A blocked client is closed, because
   * it may have disconnected, and a popped element would then be lost.
   */
  ended(): void {
    this.#hasInputEnded = true;
    if (this.blockedRequest !== undefined) this.connection.close();
    else if (!this.#isInputSuspended) this.finish();
  }

  /** Closes the connection after all pending replies. */
  finish(): void {
    if (this.#isEnding) return;
    this.#isEnding = true;
    if (this.#pendingReplies.count === 0 && !this.#isRunning) this.#end();
  }

  flush(): void {
    this.#outbox.flush();
  }

  #end(): void {
    this.flush();
    this.connection.finish();
  }

  get isDisconnected(): boolean {
    return this.connection.isClosed;
  }

  /** Enforces the output limit. Backpressure alone cannot, because forwarded requests cannot be recalled. */
  onReplyStarted(): void {
    const unread = this.bufferedReplyBytes + this.connection.queuedBytes;
    if (unread > 0 && unread > this.pool.settings.outputLimitBytes)
      this.pool.closeForOutputLimit(this, unread);
  }

  isNext(pendingReply: PendingReply): boolean {
    return this.#pendingReplies.first === pendingReply;
  }

  send(bytes: Uint8Array, from: number, to: number): void {
    this.#backpressure.replyBytes += to - from;
    this.#outbox.put(bytes, from, to);
  }

  onReplyComplete(pendingReply: PendingReply): void {
    const pendingReplies = this.#pendingReplies;
    while (pendingReplies.first?.isComplete === true) {
      pendingReplies.shift();
      pendingReplies.first?.flushBuffered();
    }
    if (this.#pushes.length > 0) this.#releasePushes();
    if (this.#isEnding && pendingReplies.count === 0 && !this.#isRunning) return this.#end();
    let wasSuspended = this.#isBackpressured;
    if (this.#awaited === pendingReply) {
      this.#awaited = undefined;
      this.blockedRequest = undefined;
      wasSuspended = true;
    }
    if (this.#isDraining && pendingReplies.count === 0) {
      this.#isDraining = false;
      wasSuspended = true;
    }
    if (wasSuspended && !this.#isRunning) this.#resume();
  }

  get isInSubscribedMode(): boolean {
    return this.subscriptionCount > 0 && this.profile.protocol === 2;
  }

  /** Sends a Pub/Sub message between two replies, never inside one. */
  push(message: Uint8Array): void {
    const queuedBytes = this.connection.queuedBytes + this.#pushBytes;
    if (queuedBytes > PUBSUB_OUTPUT_LIMIT_BYTES) return this.pool.closeForOutputLimit(this, queuedBytes);
    this.#pushes.push(message);
    this.#pushBytes += message.length;
    this.#releasePushes();
  }

  #releasePushes(): void {
    if (this.isSubscribing || this.#pendingReplies.first?.isPartial === true) return;
    this.#pushBytes = 0;
    for (const message of this.#pushes.splice(0)) this.#outbox.put(message, 0, message.length);
  }

  onGap(reason: string): void {
    this.pinned?.disconnect(reason);
  }

  abortReply(): void {
    this.connection.close();
  }
}
