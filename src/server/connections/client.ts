// A client's connection: its place in the protocol, its input, and what it is allowed and waiting for.
import type { Client, ClientBuffers, ClientKind } from "../../commands/context.ts";
import type { TrackingState } from "../../commands/tracking.ts";
import type { ReplyArena } from "../../engine/arena.ts";
import type { Args } from "../../engine/args.ts";
import type { RequestArena } from "../../engine/request-memory.ts";
import type { Connection, ConnectionHandler } from "../../io/sockets.ts";
import type { Backlog } from "../../replication/backlog.ts";
import { Decoder } from "../../resp/decoder.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { formatClientAddress, formatServerAddress } from "../../io/serving/addresses.ts";
import { currentArgumentBytes, buffersOf } from "./buffers.ts";
import { NEEDS_AUTH, NEEDS_UNSUBSCRIBED } from "../base/gates.ts";
import type { Log } from "../../io/serving/log.ts";
import type { NodeAof } from "../persistence/aof/aof.ts";
import type { NodeReplication } from "../replication/replication.ts";
import type { Dispatcher } from "../execution/dispatch.ts";
import type { Clients } from "./clients.ts";
import { BufferedChunks } from "./buffered-chunks.ts";
import { Input, type RequestBlock } from "./input.ts";
import type { ClientSubscriptions } from "../pubsub/pubsub.ts";
import type { Runs } from "../pubsub/pushes.ts";
import type { Transaction } from "./transaction.ts";

const EMPTY_SET = { size: 0 };
const NO_SUBSCRIPTIONS = { channel: EMPTY_SET, pattern: EMPTY_SET, shard: EMPTY_SET };

/** What a connection needs of the node it belongs to. */
export interface ClientHost {
  readonly requests: RequestArena;
  readonly dispatcher: Dispatcher;
  readonly clients: Clients;
  readonly replication: NodeReplication;
  readonly log: Log;
  /** A client is gone: all who know of it forget it. */
  onClientClosed(client: ClientConnection): void;
}

/** The connection behind a client as handlers see it: all clients of a node are such. */
export function connectionOf(client: Client): ClientConnection {
  if (client instanceof ClientConnection) return client;
  throw new Error(`client ${client.id} is not a ClientConnection`);
}

/** What is written is logged for replicas and for the append-only file. */
export interface Logs {
  readonly backlog: Backlog;
  readonly aof: NodeAof;
}

/** What a server's process grows by with each connection that says nothing, most of it JavaScript's objects. */
const CONNECTION_BYTES = 2048;
/** And with each key that is watched, and each subscription. */
const WATCH_OR_SUBSCRIPTION_BYTES = 512;

export class ClientConnection implements Client, ConnectionHandler {
  name = "";
  libraryName = "";
  libraryVersion = "";
  database = 0;
  #protocol: 2 | 3 = 2;
  /** The version that what runs now replies in: a script has its own. */
  replyProtocol: 2 | 3 = 2;
  /** Gates of gates.ts that are closed for this client alone. */
  closedGates = 0;
  /** READONLY was said: a replica serves this client's reads. */
  readsReplica = false;
  /** ASKING was said just before: an importing slot serves the next request. */
  asking = false;
  /** The stream of our master: nothing of it is refused or redirected. */
  isMaster = false;
  /** CLIENT REPLY; `skipping` mutes the reply of the very next request. */
  replyMode: "on" | "off" | "skip" | "skipping" = "on";
  lastActiveAtMs: number;
  /** More bytes than this may not wait to be run. */
  inputLimit = Infinity;
  /** Row id of the last command, run or not; -1 = none yet, or unknown. */
  lastCommand = -1;
  /** Where the log ended when its last batch had run; in a transaction, when MULTI had. */
  backlogOffset = 0;
  /** The same in the log of the append-only file. */
  aofOffset = 0;
  /** Address of the first request of the batch at hand. */
  batchStart = 0;

  /** Set for a connection that is sent more than replies: its socket has taken all that was queued. */
  onDrained: (() => void) | undefined;

  /** Told every error this client's requests end in; set for our master, whom no reply tells. */
  onError: ((text: string) => void) | undefined;
  /** Asked about commands that do not exist; true = it was dealt with. */
  onUnknownCommand: ((name: string) => boolean) | undefined;
  /** Told what it says by ECHO. */
  onControlRecord: ((text: string) => void) | undefined;

  readonly decoder = new Decoder();
  readonly input: Input;
  /** Its requests are being run: their bytes stay where they are, whatever becomes of the connection. */
  isRunning = false;
  isPostponedOrBlocked = false;
  isFinishing = false;
  #isClosed = false;
  /** CLIENT NO-EVICT. */
  isNoEvict = false;
  /** CLIENT NO-TOUCH. */
  isNoTouch = false;
  tracking: TrackingState | undefined;
  #subscriptions: ClientSubscriptions | undefined;
  /** What waits for it in the block of server/pubsub/pushes.ts. */
  readonly pushes: Runs = [];
  /** MULTI was said. */
  transaction: Transaction | undefined;
  isDirty = false;
  /** A script of its runs: its requests are those that the script calls. */
  isInScript = false;
  /** The keys that script was given, while keys are remembered for this client: whatever the script reads, it is taken for them. */
  scriptKeys: readonly string[] | undefined;
  /** How many keys it WATCHes. */
  watchedCount = 0;
  /** Bytes of replies handed to the socket so far. */
  writtenBytes = 0;
  /** The most of them at once since the cron last began to count. */
  replyPeakBytes = 0;
  /** Bytes that waited for the socket when the cron last looked. */
  #previousOutputBytes = 0;
  #isMonitor = false;
  /** What came while the client was held, the request it was held at first. */
  readonly #bufferedInput = new BufferedChunks();
  /** Its request waits for an answer. */
  #isBlocked = false;
  /** Bytes of that request's arguments. */
  #blockedBytes = 0;
  /** It waits for keys to come to be. */
  isBlockedOnKeys = false;
  /** The request it does so in, for the slow log: what is kept of its arguments, and how long it took so far. */
  pendingSlowlogEntry: { readonly args: readonly Uint8Array[]; readonly us: number } | undefined;
  #isUnblocked = false;

  constructor(
    readonly id: number,
    readonly connection: Connection,
    private readonly host: ClientHost,
    readonly createdAtMs: number,
  ) {
    this.input = new Input(host.requests, this.decoder);
    this.lastActiveAtMs = createdAtMs;
  }

  get protocol(): 2 | 3 {
    return this.#protocol;
  }

  set protocol(version: 2 | 3) {
    this.#protocol = version;
    this.replyProtocol = version;
  }

  received(chunk: Uint8Array): void {
    this.host.dispatcher.receive(this, chunk);
  }

  drained(): void {
    this.onDrained?.();
  }

  /** It has had its last reply, and takes no part in anything any more: its peer may let the connection stand for long. */
  finished(): void {
    this.closed();
  }

  closed(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.isFinishing = true;
    if (!this.isRunning) this.input.release();
    this.#bufferedInput.clear();
    this.host.onClientClosed(this);
  }

  /** Closes at once; `reason` goes to the log. */
  close(reason: string): void {
    this.isFinishing = true;
    this.host.log.warn(`Closing client ${this.address}: ${reason}`);
    this.connection.close();
  }

  /** Closes once the replies so far have gone out; nothing more of its input runs. */
  finish(): void {
    this.isFinishing = true;
  }

  /** Closes once all that was sent has gone out. */
  end(): void {
    this.isFinishing = true;
    this.connection.finish();
  }

  /** Until it is, the gate of authentication is closed and its requests may not be large. */
  get authenticated(): boolean {
    return (this.closedGates & NEEDS_AUTH) === 0;
  }

  set authenticated(value: boolean) {
    this.closedGates = value ? this.closedGates & ~NEEDS_AUTH : this.closedGates | NEEDS_AUTH;
    this.decoder.trusted = value;
  }

  get kind(): ClientKind {
    if (this.isMaster) return "master";
    if (this.host.replication.isReplica(this)) return "replica";
    return this.#subscriptions === undefined ? "normal" : "pubsub";
  }

  /** What it takes counts for `maxmemory-clients`: replicas and our master have limits of their own. */
  get isMemoryCounted(): boolean {
    const { kind } = this;
    return kind === "normal" || kind === "pubsub";
  }

  get isEvictable(): boolean {
    return !this.isNoEvict && this.isMemoryCounted;
  }

  get subscriptions(): ClientSubscriptions | undefined {
    return this.#subscriptions;
  }

  set subscriptions(all: ClientSubscriptions | undefined) {
    this.#subscriptions = all;
    this.closedGates =
      all === undefined ? this.closedGates & ~NEEDS_UNSUBSCRIBED : this.closedGates | NEEDS_UNSUBSCRIBED;
  }

  get isMonitor(): boolean {
    return this.#isMonitor;
  }

  set isMonitor(value: boolean) {
    if (value !== this.#isMonitor) this.host.clients.monitorCount += value ? 1 : -1;
    this.#isMonitor = value;
  }

  get isUnixSocket(): boolean {
    return this.connection.path !== undefined;
  }

  get address(): string {
    return formatClientAddress(this.connection);
  }

  get localAddress(): string {
    return formatServerAddress(this.connection);
  }

  /** What came and was not decoded yet; while its requests run, all of their batch. */
  get inputBytes(): number {
    const { decoder, input } = this;
    const bytes = this.isRunning ? input.end - this.batchStart : input.bufferedBytes - decoder.decodedBytes;
    return bytes + this.#bufferedInput.byteCount;
  }

  get argumentBytes(): number {
    if (this.isRunning) return currentArgumentBytes(this.host.requests);
    return this.#isBlocked ? this.#blockedBytes : this.decoder.argumentBytes;
  }

  get buffers(): ClientBuffers {
    return buffersOf(this, this.host.requests);
  }

  get isReading(): boolean {
    return !this.connection.isPaused;
  }

  get descriptor(): number {
    return this.connection.descriptor;
  }

  get outputBytes(): number {
    return this.connection.queuedBytes;
  }

  get memoryBytes(): number {
    return this.input.capacityBytes + this.queuedBytes + this.jsHeapBytes;
  }

  /** Of `memoryBytes`, what lies outside of the engine's heap. */
  get jsHeapBytes(): number {
    const { channel, pattern, shard } = this.#subscriptions ?? NO_SUBSCRIPTIONS;
    const entryCount = this.watchedCount + channel.size + pattern.size + shard.size;
    return (
      CONNECTION_BYTES +
      entryCount * WATCH_OR_SUBSCRIPTION_BYTES +
      this.#bufferedInput.byteCount +
      this.outputBytes
    );
  }

  /**
   * False for those that are meant to be silent, whom `timeout` does not concern: they wait for what others do, or speak
   * under rules of their own, as masters and replicas.
   */
  get isSubjectToTimeout(): boolean {
    return !this.isPostponedOrBlocked && !this.#isMonitor && this.kind === "normal";
  }

  /** A client that takes what it is sent, however slowly, is not silent. */
  updateOutputActivity(nowMs: number): void {
    const { outputBytes } = this;
    if (outputBytes !== this.#previousOutputBytes) this.lastActiveAtMs = nowMs;
    this.#previousOutputBytes = outputBytes;
  }

  get queuedCount(): number {
    return this.transaction?.queue.count ?? -1;
  }

  get queuedBytes(): number {
    return this.transaction?.queue.capacityBytes ?? 0;
  }

  /** EXEC runs what it queued, or a script runs: its requests are part of one. */
  get isExecuting(): boolean {
    return this.isInScript || this.transaction?.isExecuting === true;
  }

  /** What is in the logs now is what this client has written or seen. */
  recordLogOffsets({ backlog, aof }: Logs): void {
    this.backlogOffset = backlog.end;
    this.aofOffset = aof.loggedTo;
  }

  /**
   * Where a log ended before the request at hand, as far as this client's requests went: what others have written
   * since its last one is none of its business.
   * @param end where the log ends now
   * @param recordedOffset where it ended when that was noted last
   */
  offsetBeforeRequest(end: number, recordedOffset = this.backlogOffset): number {
    const ranNothingSince = this.isExecuting || this.decoder.start === this.batchStart;
    return ranNothingSince ? Math.min(recordedOffset, end) : end;
  }

  get cannotBlock(): boolean {
    return this.isMaster || this.isExecuting;
  }

  /** Whether more waits to be run than a client may make wait. */
  get isOverInputLimit(): boolean {
    return this.input.bufferedBytes + (this.transaction?.queue.length ?? 0) > this.inputLimit;
  }

  /** Sends what is in the arena and empties it. */
  sendReplies(replies: ReplyArena): void {
    const { length } = replies;
    if (length > 0) {
      const { outputLimits } = this.host.clients;
      if (length >= outputLimits.checkThresholdBytes) outputLimits.check(this, this.lastActiveAtMs, length);
      this.connection.send(replies.bytes, replies.start, replies.end);
      this.writtenBytes += length;
      if (length > this.replyPeakBytes) this.replyPeakBytes = length;
      replies.reset();
      this.host.clients.onRepliesSent(this, length);
    }
    if (this.isFinishing) this.connection.finish();
  }

  /** Sends what is not in the arena. */
  push(bytes: Uint8Array): void {
    this.connection.send(bytes);
    this.host.clients.onRepliesSent(this, bytes.length);
  }

  /** Puts the request at hand and all that came after it aside until `release`. To be called while it runs. */
  postpone(args: Args): void {
    const { decoder, input } = this;
    const { bytes } = this.host.requests;
    this.isPostponedOrBlocked = true;
    if (decoder.multibulk) {
      this.#bufferedInput.putBack(bytes.slice(decoder.start, input.end));
    } else {
      this.#bufferedInput.putBack(bytes.slice(decoder.at, input.end));
      // The words of an inline request were unescaped where they lay: its line is no more.
      this.#bufferedInput.putBack(
        encodeRequest(Array.from({ length: args.count }, (_, index) => args.bytes(index))),
      );
    }
    decoder.reset();
  }

  /** The request at hand is answered later: all that came after it waits until `resume`. To be called while it runs. */
  block(): void {
    const { decoder, input } = this;
    this.isPostponedOrBlocked = true;
    this.#isBlocked = true;
    this.#blockedBytes = currentArgumentBytes(this.host.requests);
    this.#bufferedInput.putBack(this.host.requests.bytes.slice(decoder.at, input.end));
    decoder.reset();
  }

  /** As `block`, with the request at hand put aside as well, where it lies, for `runDetached`. Undefined = no memory. */
  detachRequest(): RequestBlock | undefined {
    const { decoder, input } = this;
    const detached = input.detach(decoder.start, decoder.at);
    if (detached !== undefined) this.block();
    return detached;
  }

  /** Runs the request that was put aside, then what came after it. */
  runDetached(detached: RequestBlock, run: () => void): void {
    this.#isBlocked = false;
    this.isPostponedOrBlocked = false;
    this.input.attach(detached);
    run();
    if (this.isPostponedOrBlocked || this.isFinishing) return;
    this.isPostponedOrBlocked = true;
    this.processBufferedInput();
  }

  /** It has been answered; what came after it is about to run. */
  unblock(): void {
    this.#isUnblocked = true;
  }

  resume(): void {
    this.#isBlocked = false;
    this.#isUnblocked = false;
    this.processBufferedInput();
  }

  /** Its request has begun to run, and is answered later. */
  get isBlocked(): boolean {
    return this.#isBlocked && !this.#isUnblocked;
  }

  get isWaiting(): boolean {
    return this.isPostponedOrBlocked && !this.#isUnblocked;
  }

  bufferChunk(chunk: Uint8Array): void {
    this.#bufferedInput.add(chunk);
    if (this.#bufferedInput.byteCount > this.inputLimit)
      this.close("reached max query buffer length (client-query-buffer-limit)");
  }

  /** Goes on with what was put aside, unless it waits for an answer. */
  processBufferedInput(): void {
    if (!this.isPostponedOrBlocked || this.#isBlocked) return;
    this.isPostponedOrBlocked = false;
    while (!this.isPostponedOrBlocked && !this.isFinishing) {
      const chunk = this.#bufferedInput.take();
      if (chunk === undefined) return;
      this.host.dispatcher.receive(this, chunk);
    }
  }

  /** Whether the reply just written is to be dropped, by CLIENT REPLY. */
  consumeReplySuppression(): boolean {
    switch (this.replyMode) {
      case "on":
        return false;
      case "off":
        return true;
      case "skip":
        this.replyMode = "skipping"; // CLIENT REPLY SKIP itself has none
        return true;
      case "skipping":
        this.replyMode = "on";
        return true;
    }
  }
}
