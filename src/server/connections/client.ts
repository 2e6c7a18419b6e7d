// A client connection: its input, its output, and the state that decides when its requests run.
import { STATE_REPLY, STATE_REPLY_END, STATE_REPLY_LIMIT } from "../../../assembly/abi.ts";
import type { Client, ClientBuffers, ClientTraffic } from "../../commands/client.ts";
import type { ReplyArena } from "../../engine/arena.ts";
import type { Args } from "../../engine/args.ts";
import type { RequestArena } from "../../engine/request-memory.ts";
import type { Connection, ConnectionHandler } from "../../io/sockets.ts";
import type { ExceededBuffer } from "../../io/transport/login-guard.ts";
import type { SocketSource } from "../../io/transport/transport.ts";
import { CHUNK_BYTES } from "../../io/transport/connection.ts";
import type { Slice } from "../../resp/reply.ts";
import { NEEDS_PEER } from "../base/gates.ts";
import { BufferedChunks } from "./buffered-chunks.ts";
import { type Accounts, ClientSession } from "./client-session.ts";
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
import type { ClientOutput } from "./reply-barrier.ts";
import { encodeInlineRequest } from "./request-queue.ts";

export interface ClientHost extends Accounts {
  readonly requests: RequestArena;
  readonly monitors: Set<ClientConnection>;
  /** The ids of the blocked and postponed clients. */
  readonly waitingIds: Set<number>;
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
  closeOverInputLimit(client: ClientConnection): void;
  closeOverLoginLimit(client: ClientConnection, buffer: ExceededBuffer): void;
  logClose(client: ClientConnection, reason: string): void;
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
/** Beyond this, the input of a deferred or unauthenticated client stays in the socket, where it counts towards no limit. */
const MAX_DEFERRED_BYTES = 65_536;
const CRLF = Uint8Array.of(13, 10);

export class ClientConnection extends ClientSession implements Client, ConnectionHandler {
  /** Only `#setState` assigns the state. */
  state: ClientState = READY;
  /** True while a batch of requests runs. Their bytes stay in place, even if the connection closes. */
  isRunning = false;
  lastActiveAtMs: number;
  /** Maximum bytes of input that may wait to run. */
  inputLimit = Infinity;
  /** Address of the first request of the current batch. */
  batchStart = 0;
  chunkBytes = CHUNK_BYTES;

  /** Called when the socket has accepted all queued output. Set for replicas. */
  onDrained: (() => void) | undefined;

  readonly input: Input;
  /** Start and end offsets of this client's pending pushes in the buffer of pubsub/pushes.ts. */
  readonly pushes: number[] = [];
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
  /** True once a large value was sent since the last read. Further values let other connections write first. */
  #hasSentValue = false;
  #isMonitor = false;
  /** Set before a postponement that Redis does not have. Like a deferred request, that one outlives the peer. */
  isPostponedByNode = false;
  /** The peer has closed or half-closed while its request had to outlive it. */
  #hasPeerLeft = false;
  #hasPausedInput = false;
  /** Input that waits while the client is suspended. A postponed request comes first. */
  readonly #bufferedInput = new BufferedChunks();

  constructor(
    id: number,
    connection: Connection,
    readonly output: ClientOutput,
    private readonly host: ClientHost,
    public createdAtMs: number,
  ) {
    super(id, connection, host);
    connection.output = output;
    this.input = new Input(host.requests, this.decoder);
    this.lastActiveAtMs = createdAtMs;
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

  get #outlivesPeer(): boolean {
    return this.state === DEFERRED || (this.state === POSTPONED && this.isPostponedByNode);
  }

  ended(): void {
    if (this.#outlivesPeer) this.#hasPeerLeft = true;
    else this.end();
  }

  /** Removes the client after its last reply, because the peer may keep the socket open for a long time. */
  finished(): void {
    this.closed();
  }

  closed(): void {
    if (this.#outlivesPeer) {
      this.#hasPeerLeft = true;
      return;
    }
    if (this.state === CLOSED) return;
    this.#setState(CLOSED);
    if (!this.isRunning) this.input.release();
    this.#bufferedInput.clear();
    this.host.remove(this);
  }

  /** Closes immediately and logs the reason. */
  close(reason: string): void {
    this.finish();
    this.host.logClose(this, reason);
    this.connection.close();
  }

  closeOverInputLimit(): void {
    this.host.closeOverInputLimit(this);
  }

  exceededLoginLimit(buffer: ExceededBuffer): void {
    this.host.closeOverLoginLimit(this, buffer);
  }

  /** Called when an unauthenticated client has sent input. */
  chargeInput(): void {
    this.connection.inputBytes = this.input.capacityBytes + this.name.length;
  }

  /** Closes after the replies of the current batch are sent. No more input runs. */
  finish(): void {
    if (this.isFinishing) return;
    this.#setState(CLOSING);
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
    if (!this.isFinishing) this.#setState(state);
  }

  #setState(state: ClientState): void {
    if (this.isWaiting) this.host.waitingIds.delete(this.id);
    this.state = state;
    if (this.isWaiting) this.host.waitingIds.add(this.id);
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

  get isBlocked(): boolean {
    return this.state.kind === "blocked";
  }

  get isBlockedOnKeys(): boolean {
    return this.state.kind === "blocked" && this.state.on === "keys";
  }

  get isMonitor(): boolean {
    return this.#isMonitor;
  }

  set isMonitor(value: boolean) {
    if (value) this.host.monitors.add(this);
    else this.host.monitors.delete(this);
    this.#isMonitor = value;
  }

  /** Bytes received but not decoded. While requests run, includes their whole batch. */
  get inputBytes(): number {
    const { decoder, input } = this;
    const bytes = this.isRunning ? input.end - this.batchStart : input.bufferedBytes - decoder.decodedBytes;
    return bytes + this.#bufferedInput.byteCount;
  }

  get hasBufferedInput(): boolean {
    return this.#bufferedInput.byteCount > 0;
  }

  get argumentBytes(): number {
    if (this.isRunning) return this.host.requests.argumentBytes;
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
    const bytes = CONNECTION_BYTES + this.sessionBytes + this.#bufferedInput.byteCount + this.outputBytes;
    return this.isBlockedOnKeys ? bytes + this.argumentBytes : bytes;
  }

  /** Called by the cron. A client that reads its output, however slowly, is not idle. */
  updateOutputActivity(nowMs: number): void {
    const { outputBytes } = this;
    if (outputBytes !== this.#previousOutputBytes) this.lastActiveAtMs = nowMs;
    this.#previousOutputBytes = outputBytes;
  }

  /**
   * Returns a log's offset after this client's previous request. Later writes of other clients do not count.
   * @param end the current end of the log
   */
  offsetBeforeRequest(end: number, recordedOffset = this.backlogOffset): number {
    const ranNothingSince = this.isExecuting || this.decoder.start === this.batchStart;
    return ranNothingSince ? Math.min(recordedOffset, end) : end;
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
    if (!connection.canSendZeroCopy || !replies.tryAppendBulkHeader(value.length)) return false;
    const length = replies.length + value.length + CRLF.length;
    host.beforeRepliesSent(this, length);
    const head = { bytes: replies.bytes, from: replies.start, length: replies.length };
    // Deferred output would count towards a limit, although the socket has room for it.
    const isDeferred = this.#hasSentValue && !host.limitsOutput(this);
    connection.sendZeroCopy(head, host.requests.memory.sharedStrings.share(value), CRLF, isDeferred);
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
    if (!this.#hasPeerLeft) return;
    if (connection.isClosed) this.closed();
    else this.ended();
  }

  /** Buffers all input after the running request until `resume`. The request gets its reply later. */
  block(on: BlockedOn = "other"): void {
    const { argumentBytes } = this.host.requests;
    this.#suspend({ kind: "blocked", on, argumentBytes }, this.decoder.at);
  }

  #suspend(state: ClientState, inputFrom: number): void {
    this.#enter(state);
    if (inputFrom < this.input.end)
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
    if (state.kind === "blocked") this.#setState({ kind: "unblocked", argumentBytes: state.argumentBytes });
  }

  resume(): void {
    if (!this.isSuspended) return;
    this.#setState(READY);
    this.#runBufferedInput();
  }

  /** Retries the postponed request, if there is one. */
  processBufferedInput(): void {
    if (this.state !== POSTPONED) return;
    if (!this.isPostponedByNode) return this.resume();
    this.isPostponedByNode = false;
    this.runDeferred();
  }

  #runBufferedInput(): void {
    while (this.state === READY) {
      const chunk = this.#bufferedInput.take();
      if (chunk === undefined) break;
      this.host.dispatcher.receive(this, chunk);
    }
    if (!this.#hasPausedInput || this.#mustPauseInput || this.isFinishing) return;
    this.#hasPausedInput = false;
    this.connection.resumeInput();
  }

  get #mustPauseInput(): boolean {
    return (
      this.#bufferedInput.byteCount > MAX_DEFERRED_BYTES && (this.state === DEFERRED || !this.authenticated)
    );
  }

  /** Takes input for a client that is not ready. */
  bufferChunk(chunk: Uint8Array): void {
    if (this.isFinishing) return;
    this.#bufferedInput.add(chunk);
    if (this.#bufferedInput.byteCount > this.inputLimit) return this.closeOverInputLimit();
    if (!this.#mustPauseInput) return;
    this.#hasPausedInput = true;
    this.connection.pauseInput();
  }
}
