// A client of the proxy: its requests are decoded, sent to the shards their keys belong to, and answered in order.
import { flagBit } from "../commands/flags.ts";
import type { ClientKind } from "../commands/context.ts";
import { findKeys } from "../commands/getkeys.ts";
import { notFound, wrongArity } from "../commands/refusal.ts";
import { UNKNOWN } from "../commands/table.ts";
import { nowMs } from "../io/clock.ts";
import { type Connection, type ConnectionHandler, openSockets } from "../io/sockets.ts";
import { Decoder, MALFORMED, REQUEST } from "../resp/decoder.ts";
import { encodeRequest } from "../resp/encode.ts";
import { NO_AUTH, ReplyError, subscribedModeError, TOO_MANY_CLIENTS } from "../resp/errors.ts";
import type { Reply } from "../resp/reply.ts";
import { formatClientAddress, formatServerAddress } from "../io/serving/addresses.ts";
import { PendingReply, type ReplyQueueOwner } from "./pending-reply.ts";
import { sendIfAllowed, split } from "./fan-out.ts";
import { ProxyInput } from "./input.ts";
import type { Pool } from "./pool.ts";
import { Fifo } from "./shards/fifo.ts";
import { type ReplyReceiver, type ConnectionProfile, type Link, deliverReply } from "./shards/link.ts";
import { Outbox } from "./shards/outbox.ts";
import { RedirectingRequest } from "./shards/redirecting-request.ts";
import type { Links, Redirects, ShardSet } from "./shards/shard-set.ts";
import type { Shard } from "./shards/shard.ts";
import { errorBytes } from "./shards/reply-collector.ts";
import { noSubscriptions } from "./shards/subscriber-link.ts";
import { unsubscribeAll } from "./subscribing.ts";
import { Transaction } from "./transaction.ts";

/** Requests that may be without an answer at a time, at most and at least: as many as give `BACKPRESSURE_BYTES` of answers. */
const MAX_PENDING_REPLIES = 10_000;
const MIN_PENDING_REPLIES = 64;
/** Answers that were not read, or requests that a shard has not taken: with more of them no more requests are taken. */
const BACKPRESSURE_BYTES = 16_777_216;
/** What answers are taken for before there were any, bytes. */
const INITIAL_REPLY_ESTIMATE_BYTES = 65_536;
/** Bytes that may wait to be decoded meanwhile, beyond the request at hand. */
const MAX_INPUT_BYTES = 1_048_576;
/** A subscriber that leaves so much unread is sent away, as redis-server does with its usual limits. */
const PUBSUB_OUTPUT_LIMIT_BYTES = 33_554_432;

export class ProxyClient implements ConnectionHandler, ReplyQueueOwner {
  readonly createdAtMs = nowMs();
  name = "";
  libraryName = "";
  libraryVersion = "";
  readonly transaction: Transaction;
  readonly subscriptions = noSubscriptions();
  subscriptionCount = 0;
  profile: ConnectionProfile;
  readonly decoder = new Decoder();
  readonly #input: ProxyInput;
  #pendingReplies = new Fifo<PendingReply>();
  bufferedReplyBytes = 0;
  /** What is sent next must not overtake this answer. */
  #awaited: PendingReply | undefined;
  /** It was asked on a connection of the client's own, and may take long. */
  #isBlocked = false;
  /** The next request is one that must not overtake any other: it is taken when all before it are answered. */
  #isDraining = false;
  /** The answer expected last, and how many there were. */
  #latest: PendingReply | undefined;
  #expectedCount = 0;
  #sentBytes = 0;
  /** A shard that does not take requests as fast as they come. */
  #slowLink: Link | undefined;
  readonly #outbox: Outbox;
  #isBackpressured = false;
  #isEnding = false;
  /** The client sends nothing more: what it has sent is still taken. */
  #hasInputEnded = false;
  /** It sent what is no request. */
  #hasProtocolError = false;
  /** Messages that came while an answer was going out, or before it was told what it is subscribed to. */
  #pushes: Uint8Array[] = [];
  isSubscribing = false;
  #isRunning = false;
  /** The shards it talks to. */
  #set: ShardSet;
  #revision = 0;
  /** Connections that clients share. */
  links: Links;
  /** Connections of its own. */
  readonly #dedicatedLinks = new Map<Shard, Link>();

  constructor(
    readonly id: number,
    readonly connection: Connection,
    readonly pool: Pool,
  ) {
    this.isAuthenticated = pool.settings.password === "";
    this.#set = pool.set;
    this.profile = { protocol: 2, database: pool.settings.database };
    this.links = this.#set.linksOf(this.profile, id);
    this.#outbox = new Outbox(connection, () => this.#pendingReplies.count > 0);
    this.#input = new ProxyInput(pool.requests, this.decoder);
    this.transaction = new Transaction(this);
  }

  received(chunk: Uint8Array): void {
    this.#input.receive(chunk);
    if (!this.#isInputSuspended) this.#run();
    if (!this.#isInputSuspended || this.#input.bufferedBytes <= MAX_INPUT_BYTES) return;
    // One that waits must be heard when it leaves, or it would be given the next element of a list.
    if (!this.#isBlocked) this.connection.pauseInput();
    else if (this.#input.bufferedBytes > BACKPRESSURE_BYTES) this.connection.close();
  }

  drained(): void {
    this.#resume();
  }

  closed(): void {
    this.pool.onClientClosed(this, (this.#hasInputEnded || this.#isEnding) && !this.#hasProtocolError);
    this.#pendingReplies = new Fifo(); // a shard may take long over the first, and others are kept until then
    unsubscribeAll(this);
    this.#closeDedicatedLinks();
  }

  get #isInputSuspended(): boolean {
    return this.#awaited !== undefined || this.#isDraining || this.#isBackpressured || this.#isEnding;
  }

  /** It has said the password, or none is asked for: longer requests are taken from it. */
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
        this.#isBackpressured = this.#needsBackpressure();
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

  #needsBackpressure(): boolean {
    // Without an answer to come nobody would look again: others may keep the shard busy for ever.
    if (this.#pendingReplies.count === 0 || (this.#slowLink?.queuedBytes ?? 0) <= BACKPRESSURE_BYTES)
      this.#slowLink = undefined;
    if (this.#slowLink !== undefined || this.connection.queuedBytes > BACKPRESSURE_BYTES) return true;
    const { count } = this.#pendingReplies;
    if (count < MIN_PENDING_REPLIES) return false;
    const answered = this.#expectedCount - count;
    const average = (INITIAL_REPLY_ESTIMATE_BYTES + this.#sentBytes) / (answered + 1);
    return (
      count >= Math.max(MIN_PENDING_REPLIES, Math.min(MAX_PENDING_REPLIES, BACKPRESSURE_BYTES / average))
    );
  }

  /** Takes requests again that had to wait. */
  #resume(): void {
    this.#isBackpressured = this.#isBackpressured && this.#needsBackpressure();
    if (this.#isInputSuspended || this.#isRunning || this.connection.isClosed) return;
    this.#run();
    if (!this.#isInputSuspended || this.#input.bufferedBytes <= MAX_INPUT_BYTES)
      this.connection.resumeInput();
  }

  /** The request at hand is taken again once all before it have been answered. */
  #postpone(): void {
    const { decoder } = this;
    this.#isDraining = true;
    if (decoder.multibulk) decoder.at = decoder.start;
    else this.#input.putBack(this.request()); // its words were unescaped where they lay
  }

  #handle(count: number): void {
    const { pool } = this;
    const { requests, args } = pool;
    if ((this.#set !== pool.set || this.#revision !== pool.set.revision) && !this.transaction.isActive) {
      if (this.#pendingReplies.count > 0) return this.#postpone();
      this.#set = pool.set;
      if (pool.settings.password === "") this.isAuthenticated = true;
      this.#refreshLinks();
    }
    const { table, routes } = pool.commands;
    const id = table.resolve(requests.bytes, requests.u32, requests.argv, count);
    const rejection =
      id === UNKNOWN
        ? notFound(table, args)
        : table.acceptsCount(id, count)
          ? undefined
          : wrongArity(table, id);
    if (id === UNKNOWN && (args.is(0, "POST") || args.is(0, "HOST:"))) return this.#dropCrossProtocolClient();
    if (rejection !== undefined) return this.transaction.reject(rejection, id);
    const flags = table.flags[id]!;
    if (!this.isAuthenticated && (flags & flagBit.no_auth) === 0) return this.replyError(NO_AUTH);
    if (this.isInSubscribedMode && table.rows[id]!.command.whileSubscribed !== true)
      return this.replyError(subscribedModeError(table.rows[id]!.fullName));
    const isBlocking = (flags & flagBit.blocking) !== 0;
    if (
      this.#pendingReplies.count > 0 &&
      (isBlocking || pool.commands.isBarrier[id] === 1) &&
      !this.transaction.usesSharedLink
    )
      return this.#postpone();
    const localHandler = pool.commands.localHandlers[id];
    try {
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

  /** A browser was led here by somebody else's page: it is told nothing, not even what it was told so far. */
  #dropCrossProtocolClient(): void {
    this.connection.abort();
    this.closed();
  }

  #route(id: number, isBlocking: boolean): void {
    const route = this.pool.commands.routes.of[id]!;
    switch (route.type) {
      case "whole": {
        const partition = this.partitionOfKeys(id);
        if (isBlocking) return this.forwardDedicated(partition, true);
        return this.forward(partition, this.reserveReply(), this.pool.commands.table.flags[id]!);
      }
      case "split":
        return split(this, id, route.merge);
      case "everywhere":
        return sendIfAllowed(this, route.merge);
      case "refused":
        throw new ReplyError(
          "ERR this command applies to a single server and is not supported by the proxy: send it directly to a shard",
        );
      default:
        route satisfies never;
    }
  }

  /** Where a word of the request at hand belongs, as a key. */
  partitionOfArg(index: number): number {
    const { bytes, u32, argv } = this.pool.requests;
    const at = u32[argv + index * 2]!;
    return this.#set.partitionOf(bytes, at, at + u32[argv + index * 2 + 1]!);
  }

  /** Where all keys of the request at hand belong; the first place when it has none. Throws a ReplyError. */
  partitionOfKeys(id: number): number {
    const { args, commands, places } = this.pool;
    // Of what cannot be read as it should be, a shard says what is wrong.
    if (!findKeys(commands.table, id, args, places) || places.count === 0) return 0;
    const partition = this.partitionOfArg(places.position(0));
    for (let n = 1; n < places.count; n++) {
      if (this.partitionOfArg(places.position(n)) === partition) continue;
      const [first, other] = [places.position(0), places.position(n)].map((index) =>
        args.latin1(index).slice(0, 128),
      );
      throw new ReplyError(`CROSSSLOT the keys '${first}' and '${other}' belong to different shards`);
    }
    return partition;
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

  /** For a command that takes as long as it likes. */
  get isBlocking(): boolean {
    return this.#isBlocked;
  }

  close(): void {
    this.connection.close();
  }

  get shardSet(): ShardSet {
    return this.#set;
  }

  get redirects(): Redirects | undefined {
    return this.#set.redirects;
  }

  /** The request at hand as a shard understands it. */
  request(): Uint8Array {
    const { args, requests } = this.pool;
    const { decoder } = this;
    if (decoder.multibulk) return requests.bytes.slice(decoder.start, decoder.at);
    return encodeRequest(Array.from({ length: args.count }, (_, i) => args.view(i)));
  }

  /** Sends the request at hand to a shard, on a connection that others use too. */
  forward(partition: number, receiver: ReplyReceiver, flags = 0): void {
    const { decoder } = this;
    const links = this.linksFor(flags);
    if (decoder.multibulk)
      return this.sendOn(links, partition, receiver, this.pool.requests.bytes, decoder.start, decoder.at);
    this.sendOn(links, partition, receiver, this.request());
  }

  /** @param flags of the command's row */
  linksFor(flags: number): readonly Link[] {
    // Scripts are loaded at masters. What is read under a watch decides what is written: a replica may not know it yet.
    const isForMaster =
      (flags & (flagBit.readonly | flagBit.noscript)) !== flagBit.readonly || this.transaction.isActive;
    return isForMaster ? this.links.writes : this.links.reads;
  }

  /** Sends the request in [from, to) on one of the client's `links`; the bytes may be used again when this returns. */
  sendOn(
    links: readonly Link[],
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
      const linkTo = (shard: Shard): Link => shard.link(this.profile, this.id);
      const { reads, writes } = this.links;
      const master = links === reads && reads !== writes ? writes[index] : undefined;
      const retryContext = { redirects, linkTo, claimRetry: this.createRetryGuard(), master };
      new RedirectingRequest(bytes.slice(from, to), receiver, retryContext, link).send();
    }
    if (link.queuedBytes > BACKPRESSURE_BYTES) this.#slowLink = link;
  }

  /** @returns tells whether nothing was asked since now; nothing more is, then, until all has been answered */
  createRetryGuard(): () => boolean {
    const count = this.#expectedCount;
    return () => {
      if (this.#expectedCount !== count) return false;
      if (this.#latest !== undefined) this.waitForReply(this.#latest);
      return true;
    };
  }

  /**
   * Sends the request at hand on a connection of this client alone, where it could overtake others: none is without an answer,
   * and those behind it wait for its own.
   * @param isBlocking it may take as long as it likes
   */
  forwardDedicated(partition: number, isBlocking: boolean): void {
    if (isBlocking && this.#hasInputEnded) return this.finish();
    const bytes = this.request();
    const { redirects } = this.#set;
    const link = this.dedicatedLink(partition);
    link.isBlocking = isBlocking;
    if (isBlocking) this.connection.resumeInput();
    const pendingReply = this.reserveDedicatedReply(isBlocking);
    if (redirects === undefined) return link.send(pendingReply, bytes);
    const retryContext = {
      redirects,
      linkTo: (shard: Shard): Link => this.#dedicatedLinkTo(shard),
      claimRetry: () => true,
    };
    new RedirectingRequest(bytes, pendingReply, retryContext, link).send();
  }

  /** The place of an answer that comes on a connection of its own. */
  reserveDedicatedReply(isBlocking = false): PendingReply {
    const pendingReply = this.reserveReply();
    this.#awaited = pendingReply;
    this.#isBlocked = isBlocking;
    return pendingReply;
  }

  /** Throws a ReplyError when there are no more connections to be had. */
  dedicatedLink(partition: number): Link {
    const shard = this.#set.shardAt(partition);
    if (openSockets.isAtLimit && !this.#dedicatedLinks.has(shard)) throw TOO_MANY_CLIENTS;
    return this.#dedicatedLinkTo(shard);
  }

  #dedicatedLinkTo(shard: Shard): Link {
    const link = this.#dedicatedLinks.get(shard) ?? shard.openDedicatedLink(this.profile);
    if (this.connection.isClosed) shard.closeDedicatedLink(link);
    else this.#dedicatedLinks.set(shard, link);
    return link;
  }

  /** Other connections are used from here on. */
  changeProfile(profile: ConnectionProfile): void {
    this.profile = profile;
    this.#refreshLinks();
  }

  #refreshLinks(): void {
    this.links = this.#set.linksOf(this.profile, this.id);
    this.#revision = this.#set.revision;
    this.#closeDedicatedLinks();
  }

  #closeDedicatedLinks(): void {
    for (const [shard, link] of this.#dedicatedLinks) shard.closeDedicatedLink(link);
    this.#dedicatedLinks.clear();
  }

  /** What is to come waits until this has been answered. */
  waitForReply(pendingReply: PendingReply): void {
    if (!pendingReply.isComplete) this.#awaited = pendingReply;
  }

  /** The place of the next answer. */
  reserveReply(): PendingReply {
    const pendingReply = new PendingReply(this);
    this.#pendingReplies.push(pendingReply);
    this.#latest = pendingReply;
    this.#expectedCount++;
    return pendingReply;
  }

  /** Answers the request at hand here. */
  reply(write: (reply: Reply) => void): void {
    const bytes = this.pool.encodeReply(this.profile.protocol, write);
    deliverReply(this.reserveReply(), bytes);
  }

  replyError(error: ReplyError): void {
    const bytes = errorBytes(error);
    deliverReply(this.reserveReply(), bytes);
  }

  /**
   * The client sends nothing more, and may still read: it gets its answers, but nothing that it would have to wait for. Whoever
   * is gone looks the same, and must not be given the next element of a list.
   */
  ended(): void {
    this.#hasInputEnded = true;
    if (this.#isBlocked) this.connection.close();
    else if (!this.#isInputSuspended) this.finish();
  }

  /** Ends the connection once all that was asked has been answered. */
  finish(): void {
    if (this.#isEnding) return;
    this.#isEnding = true;
    if (this.#pendingReplies.count === 0 && !this.#isRunning) this.#end();
  }

  #end(): void {
    this.#outbox.flush();
    this.connection.finish();
  }

  get isDisconnected(): boolean {
    return this.connection.isClosed;
  }

  /** What was asked cannot be called back: whoever asks for much and reads nothing must not fill the memory. */
  onReplyStarted(): void {
    const unread = this.bufferedReplyBytes + this.connection.queuedBytes;
    if (unread > 0 && unread > this.pool.settings.outputLimitBytes)
      this.pool.closeForOutputLimit(this, unread);
  }

  isNext(pendingReply: PendingReply): boolean {
    return this.#pendingReplies.first === pendingReply;
  }

  send(bytes: Uint8Array, from: number, to: number): void {
    this.#sentBytes += to - from;
    this.#outbox.put(bytes, from, to);
  }

  onReplyComplete(pendingReply: PendingReply): void {
    const pendingReplies = this.#pendingReplies;
    while (pendingReplies.first?.isComplete === true) {
      pendingReplies.shift();
      pendingReplies.first?.flushBuffered();
    }
    if (this.#pushes.length > 0) this.releasePushes();
    if (this.#isEnding && pendingReplies.count === 0 && !this.#isRunning) return this.#end();
    let wasSuspended = this.#isBackpressured;
    if (this.#awaited === pendingReply) {
      this.#awaited = undefined;
      this.#isBlocked = false;
      wasSuspended = true;
    }
    if (this.#isDraining && pendingReplies.count === 0) {
      this.#isDraining = false;
      wasSuspended = true;
    }
    if (wasSuspended && !this.#isRunning) this.#resume();
  }

  /** A client of RESP2 that is subscribed to anything takes what comes for messages. */
  get isInSubscribedMode(): boolean {
    return this.subscriptionCount > 0 && this.profile.protocol === 2;
  }

  /** A message that was not asked for: between two answers, never within one. */
  push(message: Uint8Array): void {
    const { queuedBytes } = this.connection;
    if (queuedBytes > PUBSUB_OUTPUT_LIMIT_BYTES) return this.pool.closeForOutputLimit(this, queuedBytes);
    this.#pushes.push(message);
    this.releasePushes();
  }

  releasePushes(): void {
    if (this.isSubscribing || this.#pendingReplies.first?.isPartial === true) return;
    for (const message of this.#pushes.splice(0)) this.#outbox.put(message, 0, message.length);
  }

  abortReply(): void {
    this.connection.close();
  }
}
