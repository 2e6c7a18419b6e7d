// A client connection: its protocol settings, its input and its state.
import { STATE_ARGC, STATE_REPLY, STATE_REPLY_END, STATE_REPLY_LIMIT } from "../../../assembly/abi.ts";
import type { User, Users } from "../../acl/users.ts";
import type { Client, ClientBuffers, ClientKind, ClientTraffic } from "../../commands/context.ts";
import type { SubscriptionKind } from "../../commands/subscriptions.ts";
import type { TrackingState } from "../../commands/tracking.ts";
import type { ReplyArena } from "../../engine/arena.ts";
import type { Args } from "../../engine/args.ts";
import type { RequestArena } from "../../engine/request-memory.ts";
import { formatClientAddress, formatServerAddress } from "../../io/serving/addresses.ts";
import type { Log } from "../../io/serving/log.ts";
import type { Connection, ConnectionHandler } from "../../io/sockets.ts";
import type { SocketSource } from "../../io/transport/transport.ts";
import { CHUNK_BYTES } from "../../io/transport/connection.ts";
import { Decoder } from "../../resp/decoder.ts";
import type { Slice } from "../../resp/reply.ts";
import {
  NEEDS_AUTH,
  NEEDS_PEER,
  NEEDS_SCRIPT_FLAGS,
  NEEDS_UNSUBSCRIBED,
  REDIRECT_GATES,
} from "../base/gates.ts";
import { BufferedChunks } from "./buffered-chunks.ts";
import {
  type BlockedOn,
  type ClientState,
  CLOSED,
  CLOSING,
  DEFERRED,
  POSTPONED,
  READY,
} from "./client-state.ts";
import { Input, type RequestBlock } from "./input.ts";
import type { Logs } from "./logs.ts";
import type { ClientOutput } from "./reply-barrier.ts";
import { encodeInlineRequest } from "./request-queue.ts";
import type { Transaction } from "./transaction.ts";

type ClientSubscriptions = Readonly<Record<SubscriptionKind, Set<string>>>;

export interface ClientHost {
  readonly requests: RequestArena;
  readonly log: Log;
  readonly users: Users;
  readonly monitors: Set<ClientConnection>;
  /** Runs the complete requests of a chunk. */
  readonly dispatcher: {
    receive(client: ClientConnection, chunk: Uint8Array): void;
    receiveInPlace(client: ClientConnection, length: number): void;
  };
  /** Logs all completed writes. Must precede every reply, because the reply may acknowledge those writes. */
  flushLog(): void;
  /** Returns true if a configured limit applies to the client's unsent output. */
  limitsOutput(client: ClientConnection): boolean;
  beforeRepliesSent(client: ClientConnection, byteCount: number): void;
  onRepliesSent(client: ClientConnection, byteCount: number): void;
  /** Returns the enabled user that the verified certificate names, if `tls-auth-clients-user` is set. */
  certificateUser(connection: Connection): User | undefined;
  closeOverInputLimit(client: ClientConnection): void;
  readonly clientFinishing: { emit(client: ClientConnection): void };
  detach(client: ClientConnection): void;
  remove(client: ClientConnection): void;
}

/** Converts the client that a command handler sees. Every client of a node is a ClientConnection. */
export function connectionOf(client: Client): ClientConnection {
  if (client instanceof ClientConnection) return client;
  throw new Error(`client ${client.id} is not a ClientConnection`);
}

/** Process memory per idle connection, mostly JavaScript objects. */
const CONNECTION_BYTES = 2048;
/** Memory per watched key, subscription or tracking prefix, without its name. */
const ENTRY_BYTES = 512;
/** Beyond this, the input of a deferred client stays in the socket, where it counts towards no limit. */
const MAX_DEFERRED_BYTES = 65_536;
const CRLF = Uint8Array.of(13, 10);

export class ClientConnection implements Client, ConnectionHandler {
  /** Only this class assigns the state. */
  state: ClientState = READY;
  /** True while a batch of requests runs. Their bytes stay in place, even if the connection closes. */
  isRunning = false;
  user: User;
  /** False for a client that connected while a password was required, until it authenticates. */
  #hasLoggedIn = false;
  name = "";
  libraryName = "";
  libraryVersion = "";
  database = 0;
  #protocol: 2 | 3 = 2;
  /** The RESP version of the current reply. A script has its own. */
  replyProtocol: 2 | 3 = 2;
  /** The gates that are closed for this client only. */
  closedGates = 0;
  /** Set by READONLY. */
  readsReplica = false;
  /** Set by ASKING, for the next request. */
  asking = false;
  /** The replication stream from this node's master. Its requests are never rejected or redirected. */
  isMaster = false;
  /** Set by SYNC and PSYNC. */
  isReplica = false;
  /** Set by CLIENT REPLY. "skipping" suppresses the reply to the next request. */
  replyMode: "on" | "off" | "skip" | "skipping" = "on";
  lastActiveAtMs: number;
  /** Maximum bytes of input that may wait to run. */
  inputLimit = Infinity;
  /** Row id of the last command, even if it was rejected; -1 if none or unknown. */
  lastCommand = -1;
  /** The log offsets after the client's last batch or, inside a transaction, after MULTI. */
  backlogOffset = 0;
  aofOffset = 0;
  /** Address of the first request of the current batch. */
  batchStart = 0;
  chunkBytes = CHUNK_BYTES;

  /** Called when the socket has accepted all queued output. Set for replicas. */
  onDrained: (() => void) | undefined;
  /** Called with each error reply. Set for the master, which receives no replies. */
  onError: ((text: string, command: string) => void) | undefined;
  /** Returns true if it has handled the unknown command. */
  onUnknownCommand: ((args: Args) => boolean) | undefined;
  /** Called with the argument of each ECHO. */
  onControlRecord: ((text: string) => void) | undefined;

  readonly decoder = new Decoder();
  readonly input: Input;
  isNoEvict = false;
  isNoTouch = false;
  tracking: TrackingState | undefined;
  #subscriptions: ClientSubscriptions | undefined;
  /** Start and end offsets of this client's pending pushes in the buffer of pubsub/pushes.ts. */
  readonly pushes: number[] = [];
  transaction: Transaction | undefined;
  /** A watched key has changed. */
  isDirty = false;
  /** True while the current requests are calls from this client's script. */
  isInScript = false;
  scriptTimeUs: number | undefined;
  /** The script's declared keys. Under `compat-version 7.0`, tracking records them, whatever the script reads. */
  scriptKeys: readonly string[] | undefined;
  watchedCount = 0;
  /** Total length of the watched keys, and of the subscribed channels and patterns. */
  entryNameBytes = 0;
  readonly traffic: ClientTraffic = {
    inputBytes: 0,
    outputBytes: 0,
    reads: 0,
    requests: 0,
    batches: 0,
    commands: 0,
  };
  /** Total bytes of replies passed to the socket. */
  writtenBytes = 0;
  /** The largest batch of replies since the last reset by the cron. */
  replyPeakBytes = 0;
  #previousOutputBytes = 0;
  /** True once a large value was sent since the last read. Further values wait for their turn. */
  #hasSentValue = false;
  #isMonitor = false;
  /** The peer has closed or half-closed while a request was deferred. */
  #hasPeerLeft = false;
  /** Input that waits while the client is suspended. A postponed request comes first. */
  readonly #bufferedInput = new BufferedChunks();
  /** For the command logs: the arguments of a request that is blocked on keys, and its time so far. */
  pendingLogEntry: { readonly args: readonly Uint8Array[]; readonly us: number } | undefined;

  constructor(
    readonly id: number,
    readonly connection: Connection,
    readonly output: ClientOutput,
    private readonly host: ClientHost,
    public createdAtMs: number,
  ) {
    connection.output = output;
    this.user = host.users.default;
    this.resetUser();
    this.input = new Input(host.requests, this.decoder);
    this.lastActiveAtMs = createdAtMs;
  }

  get protocol(): 2 | 3 {
    return this.#protocol;
  }

  set protocol(version: 2 | 3) {
    this.#protocol = this.replyProtocol = version;
  }

  received(chunk: Uint8Array): void {
    this.#countRead(chunk.length);
    this.host.dispatcher.receive(this, chunk);
  }

  readable(source: SocketSource): boolean {
    if (this.state !== READY) return false;
    const length = this.input.read(source, this.chunkBytes);
    if (length > 0) {
      this.#countRead(length);
      this.host.dispatcher.receiveInPlace(this, length);
    }
    return true;
  }

  #countRead(length: number): void {
    this.#hasSentValue = false;
    this.traffic.reads++;
    this.traffic.inputBytes += length;
  }

  drained(): void {
    this.onDrained?.();
  }

  ended(): void {
    if (this.state === DEFERRED) this.#hasPeerLeft = true;
    else this.end();
  }

  /** Removes the client after its last reply, because the peer may keep the socket open for a long time. */
  finished(): void {
    this.closed();
  }

  closed(): void {
    if (this.state === DEFERRED) return void (this.#hasPeerLeft = true);
    if (this.state === CLOSED) return;
    this.state = CLOSED;
    if (!this.isRunning) this.input.release();
    this.#bufferedInput.clear();
    this.host.remove(this);
  }

  /** Closes immediately and logs the reason. */
  close(reason: string): void {
    this.finish();
    this.host.log.warn(`Closing client ${this.address}: ${reason}`);
    this.connection.close();
  }

  closeOverInputLimit(): void {
    this.host.closeOverInputLimit(this);
  }

  /** Closes after the replies of the current batch are sent. No more input runs. */
  finish(): void {
    if (this.isFinishing) return;
    this.state = CLOSING;
    this.host.clientFinishing.emit(this);
  }

  /** Like `finish`, outside of a batch. The client stops waiting now, although its output may take long. */
  end(): void {
    this.finish();
    this.#bufferedInput.clear();
    this.host.detach(this);
    this.connection.finish();
  }

  #enter(state: ClientState): void {
    if (!this.isFinishing) this.state = state;
  }

  get isFinishing(): boolean {
    return this.state === CLOSING || this.state === CLOSED;
  }

  /** True while new input is buffered to run later. */
  get isSuspended(): boolean {
    return this.state !== READY && !this.isFinishing;
  }

  get isWaiting(): boolean {
    return this.state === POSTPONED || this.state.kind === "blocked";
  }

  get isBlockedOnKeys(): boolean {
    return this.state.kind === "blocked" && this.state.on === "keys";
  }

  get authenticated(): boolean {
    return (this.closedGates & NEEDS_AUTH) === 0;
  }

  logIn(user: User): void {
    this.user = user;
    this.#hasLoggedIn = true;
    this.updateAuthGate();
  }

  resetUser(): void {
    const { users } = this.host;
    const certified = this.host.certificateUser(this.connection);
    this.user = certified ?? users.default;
    this.#hasLoggedIn = certified !== undefined || !users.requiresAuthentication;
    this.updateAuthGate();
  }

  /** Called after a change of the default user. An unauthenticated client may only send small requests. */
  updateAuthGate(): void {
    const isAuthenticated = this.#hasLoggedIn || !this.host.users.requiresAuthentication;
    this.setGate(NEEDS_AUTH, !isAuthenticated);
    this.decoder.trusted = isAuthenticated;
  }

  setGate(gate: number, isClosed: boolean): void {
    this.closedGates = isClosed ? this.closedGates | gate : this.closedGates & ~gate;
  }

  get followsRedirects(): boolean {
    return (this.closedGates & REDIRECT_GATES) !== 0;
  }

  set followsRedirects(value: boolean) {
    this.setGate(REDIRECT_GATES | NEEDS_SCRIPT_FLAGS, value);
  }

  get kind(): ClientKind {
    if (this.isMaster) return "master";
    if (this.isReplica) return "replica";
    return this.#subscriptions === undefined ? "normal" : "pubsub";
  }

  /** True if the client counts towards `maxmemory-clients`. Replicas and the master have their own limits. */
  get isMemoryCounted(): boolean {
    return !this.isMaster && !this.isReplica;
  }

  get isEvictable(): boolean {
    return !this.isNoEvict && this.isMemoryCounted;
  }

  get subscriptions(): ClientSubscriptions | undefined {
    return this.#subscriptions;
  }

  set subscriptions(all: ClientSubscriptions | undefined) {
    this.#subscriptions = all;
    this.setGate(NEEDS_UNSUBSCRIBED, all !== undefined);
  }

  get isMonitor(): boolean {
    return this.#isMonitor;
  }

  set isMonitor(value: boolean) {
    if (value) this.host.monitors.add(this);
    else this.host.monitors.delete(this);
    this.#isMonitor = value;
  }

  get isUnixSocket(): boolean {
    return this.connection.path !== undefined;
  }

  get isTls(): boolean {
    return this.connection.isTls;
  }

  get address(): string {
    return formatClientAddress(this.connection);
  }

  get localAddress(): string {
    return formatServerAddress(this.connection);
  }

  /** Bytes received but not decoded. While requests run, includes their whole batch. */
  get inputBytes(): number {
    const { decoder, input } = this;
    const bytes = this.isRunning ? input.end - this.batchStart : input.bufferedBytes - decoder.decodedBytes;
    return bytes + this.#bufferedInput.byteCount;
  }

  get argumentBytes(): number {
    if (this.isRunning) return currentArgumentBytes(this.host.requests);
    return "argumentBytes" in this.state ? this.state.argumentBytes : this.decoder.argumentBytes;
  }

  /** Buffer sizes for CLIENT LIST. The reply arena is shared by all clients. */
  get buffers(): ClientBuffers {
    const { connection, input } = this;
    const { memory } = this.host.requests;
    const from = memory.getU32(STATE_REPLY);
    return {
      inputBytes: this.inputBytes,
      inputFreeBytes: Math.max(0, input.capacityBytes - input.bufferedBytes),
      argumentBytes: this.argumentBytes,
      replyCapacityBytes: memory.getU32(STATE_REPLY_LIMIT) - from,
      replyPeakBytes: this.replyPeakBytes,
      replyBytes: this.isRunning ? memory.getU32(STATE_REPLY_END) - from : 0,
      queuedBlocks: connection.queuedBlocks,
      queuedBytes: this.outputBytes,
    };
  }

  get isReading(): boolean {
    return !this.connection.isPaused;
  }

  get descriptor(): number {
    return this.connection.descriptor;
  }

  /** Output that waits for the socket or at the reply barrier. */
  get outputBytes(): number {
    const { connection } = this;
    return connection.isClosed ? 0 : connection.queuedBytes + connection.barrierBytes;
  }

  get memoryBytes(): number {
    return this.input.capacityBytes + this.queuedBytes + this.jsHeapBytes;
  }

  /** The part of `memoryBytes` that is outside the engine's heap. */
  get jsHeapBytes(): number {
    const all = this.#subscriptions;
    const entryCount = this.watchedCount + (all ? all.channel.size + all.pattern.size + all.shard.size : 0);
    const bufferedBytes = this.#bufferedInput.byteCount + this.outputBytes;
    let bytes = CONNECTION_BYTES + entryCount * ENTRY_BYTES + this.entryNameBytes + bufferedBytes;
    for (const prefix of this.tracking?.prefixes ?? []) bytes += ENTRY_BYTES + prefix.length;
    if (this.isBlockedOnKeys) bytes += this.argumentBytes;
    return bytes + this.name.length + this.libraryName.length + this.libraryVersion.length;
  }

  /** `timeout` does not apply to clients that wait for others. Replication links have their own. */
  get isSubjectToTimeout(): boolean {
    return !this.isSuspended && !this.#isMonitor && this.kind === "normal";
  }

  /** Called by the cron. A client that reads its output, however slowly, is not idle. */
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

  /** True while the current request is part of EXEC or of a script. */
  get isExecuting(): boolean {
    return this.isInScript || this.transaction?.isExecuting === true;
  }

  /** Records that the client may have written or read everything that is logged now. */
  recordLogOffsets({ backlog, aof }: Logs): void {
    this.backlogOffset = backlog.end;
    this.aofOffset = aof.loggedTo;
  }

  /**
   * Returns a log's offset after this client's previous request. Later writes of other clients do not count.
   * @param end the current end of the log
   */
  offsetBeforeRequest(end: number, recordedOffset = this.backlogOffset): number {
    const ranNothingSince = this.isExecuting || this.decoder.start === this.batchStart;
    return ranNothingSince ? Math.min(recordedOffset, end) : end;
  }

  get cannotBlock(): boolean {
    return this.isMaster || this.isExecuting;
  }

  get isOverInputLimit(): boolean {
    return this.input.bufferedBytes + (this.transaction?.queue.length ?? 0) > this.inputLimit;
  }

  /** Flushes the log, even if the arena is empty. Then sends the contents of the arena and empties it. */
  sendReplies(replies: ReplyArena): void {
    this.host.flushLog();
    const { length } = replies;
    if (length > 0) {
      this.host.beforeRepliesSent(this, length);
      this.connection.send(replies.bytes, replies.start, replies.end);
      replies.reset();
      this.#countSent(length);
    }
    if (this.isFinishing) this.connection.finish();
  }

  /**
   * Sends the contents of the arena and then a large string from its place in the engine's memory. Returns false,
   * and sends nothing, if the reply must go through the arena.
   */
  sendValue(replies: ReplyArena, value: Slice): boolean {
    const { connection, host } = this;
    host.flushLog();
    if (!connection.canSendLent || !replies.tryAppendBulkHeader(value.length)) return false;
    const length = replies.length + value.length + CRLF.length;
    host.beforeRepliesSent(this, length);
    const head = { bytes: replies.bytes, from: replies.start, length: replies.length };
    // Deferred output would count towards a limit, although the socket has room for it.
    const isDeferred = this.#hasSentValue && !host.limitsOutput(this);
    connection.sendLent(head, host.requests.memory.loans.lend(value), CRLF, isDeferred);
    this.#hasSentValue = true;
    replies.reset();
    this.#countSent(length);
    return true;
  }

  #countSent(length: number): void {
    this.writtenBytes += length;
    if (length > this.replyPeakBytes) this.replyPeakBytes = length;
    this.host.onRepliesSent(this, length);
  }

  /** Sends bytes that are not in the arena. */
  push(bytes: Uint8Array): void {
    this.connection.send(bytes);
    this.host.onRepliesSent(this, bytes.length);
  }

  /** Buffers the running request and all later input until `processBufferedInput`. */
  postpone(args: Args, state = POSTPONED): void {
    const { multibulk, start, at } = this.decoder;
    this.#suspend(state, multibulk ? start : at);
    if (!multibulk) this.#bufferedInput.putBack(encodeInlineRequest(args));
  }

  /** Like `postpone`, until `runDeferred`. */
  defer(args: Args): void {
    this.postpone(args, DEFERRED);
  }

  /** Runs the deferred request and the buffered input, and only then handles the peer's close. */
  runDeferred(): void {
    const { connection } = this;
    this.setGate(NEEDS_PEER, connection.probeEof());
    this.resume();
    if (this.state !== DEFERRED && !this.isFinishing) connection.resumeInput();
    if (!this.#hasPeerLeft) return;
    if (connection.isClosed) this.closed();
    else this.ended();
  }

  /** Buffers all input after the running request until `resume`. The request gets its reply later. */
  block(on: BlockedOn = "other"): void {
    const argumentBytes = currentArgumentBytes(this.host.requests);
    this.#suspend({ kind: "blocked", on, argumentBytes }, this.decoder.at);
  }

  #suspend(state: ClientState, inputFrom: number): void {
    this.#enter(state);
    this.#bufferedInput.putBack(this.host.requests.bytes.slice(inputFrom, this.input.end));
    this.decoder.reset();
  }

  /** Like `block`, and keeps the running request for `runDetached`. Returns undefined if out of memory. */
  detachRequest(): RequestBlock | undefined {
    const detached = this.input.detach(this.decoder.start, this.decoder.at);
    if (detached !== undefined) this.block();
    return detached;
  }

  /** Runs the detached request, then the buffered input. */
  runDetached(detached: RequestBlock, run: () => void): void {
    this.#enter(READY);
    this.input.attach(detached);
    run();
    this.#runBufferedInput();
  }

  /** Records that the blocked request has its reply. The caller must call `resume` soon. */
  unblock(): void {
    const { state } = this;
    if (state.kind === "blocked") this.state = { kind: "unblocked", argumentBytes: state.argumentBytes };
  }

  resume(): void {
    if (!this.isSuspended) return;
    this.state = READY;
    this.#runBufferedInput();
  }

  /** Retries the postponed request, if there is one. */
  processBufferedInput(): void {
    if (this.state === POSTPONED) this.resume();
  }

  #runBufferedInput(): void {
    while (this.state === READY) {
      const chunk = this.#bufferedInput.take();
      if (chunk === undefined) return;
      this.host.dispatcher.receive(this, chunk);
    }
  }

  /** Takes input for a client that is not ready. */
  bufferChunk(chunk: Uint8Array): void {
    if (this.isFinishing) return;
    this.#bufferedInput.add(chunk);
    const { byteCount } = this.#bufferedInput;
    if (byteCount > this.inputLimit) this.closeOverInputLimit();
    else if (byteCount > MAX_DEFERRED_BYTES && this.state === DEFERRED) this.connection.pauseInput();
  }

  /** Returns true if CLIENT REPLY suppresses the reply that was just written. */
  consumeReplySuppression(): boolean {
    const mode = this.replyMode;
    if (mode === "skip") this.replyMode = "skipping"; // CLIENT REPLY SKIP has no reply either
    if (mode === "skipping") this.replyMode = "on";
    return mode !== "on";
  }
}

/** Returns the total size of the arguments in the argv table. */
function currentArgumentBytes({ memory, argv }: RequestArena): number {
  let total = 0;
  for (let i = memory.getU32(STATE_ARGC); i > 0; i--) total += memory.u32[argv + i * 2 - 1]!;
  return total;
}
