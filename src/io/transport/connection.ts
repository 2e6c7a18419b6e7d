// A buffered connection over a socket, with the same behaviour on every runtime.
//
// This module handles what the runtimes leave to the caller. The rest of a partial write is queued and
// written when the socket drains. A graceful close first shuts down the sending side and waits for the peer
// to close, because closing with unread input can reset the connection and discard data that the peer has not
// read yet. The peer is untrusted, so this wait is limited in time, in bytes and in the number of sockets.
//
// Each socket belongs to a fault domain. Here that means an in-process scope that owns one node's sockets and
// timers, and closes them if the node crashes (see fault-domain.ts).
import { monotonicUs } from "../clock.ts";
import { contained, FaultDomain, type Resource } from "../fault-domain.ts";
import type { PolledSocket, SocketReader } from "../poller/polled-socket.ts";
import { poller } from "../poller/process-poller.ts";
import type { ConnectionHandler, TlsSession } from "./connection-handler.ts";
import { hasHungUp } from "./hang-up.ts";
import { GUARDED_CHUNK_BYTES, LoginGuard } from "./login-guard.ts";
import { closing, ended, handle, received, type SocketReceiver } from "./socket-receiver.ts";
import type { BorrowedInput, RawSocket, SocketSource, UrlLogin } from "./transport.ts";
import { type RealTimeout, setImmediate, startTimeout } from "../time/real-time.ts";
import { NO_RUN, type Outlet, type OutputBuffer } from "../output/gathered-output.ts";
import { type ByteRange, type BorrowedBytes, OutputQueue } from "../output/output-queue.ts";
import { writeBatch } from "../output/write-batch.ts";
import type { ScheduledWriter } from "../output/write-scheduler.ts";

/** Time for the peer to close its side after this side has shut down. */
const LINGER_MS = 5_000;
/** A closing connection is dropped if the peer reads none of the remaining output for this long. */
const STALL_MS = 30_000;
/**
 * Maximum number of bytes that are read and discarded while waiting for the peer to close. If the peer sends
 * more, the connection is closed immediately.
 */
const MAX_DISCARDED_BYTES = 1_048_576;
/**
 * Maximum number of connections that wait for their peer to close. If there are more, the oldest connection
 * is closed immediately.
 */
const MAX_LINGERING = 64;
const lingering = new Set<Connection>();

/** Counts the sockets of this process, including listeners. */
export const openSockets = {
  count: 0,
  /** New connections are rejected once this many sockets are open. See server/connections/limit.ts. */
  limit: Infinity,
  get isAtLimit(): boolean {
    return this.count >= this.limit;
  },
};

/**
 * A socket can deliver megabytes at once. Input is passed to the handler in chunks of CHUNK_BYTES, for at
 * most TIME_SLICE_US before yielding, so that one heavy pipeline does not block all other clients.
 */
export const CHUNK_BYTES = 16_384;
export const TIME_SLICE_US = 1000;

const PAUSED_BY_HANDLER = 1;
const PAUSED_BY_GUARD = 2;
export const PAUSED_BY_DISK = 4;

/** The address reported for both ends of a Unix socket, as in redis-server. */
const UNIX_ADDRESS = "/unixsocket";

/** The simulated networks that currently inject partitions, delay or packet loss. See network.ts. */
export const faultyNetworks = new Set<{
  opened(connection: Connection): void;
  waitUntilReachable(port: number, timeoutMs: number): Promise<void> | undefined;
}>();

export class Connection implements Outlet, Resource, SocketReader, SocketReceiver, ScheduledWriter {
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly localAddress: string;
  readonly localPort: number;
  /** The value of `queuedBytes` when the connection closed. */
  unsentBytes = 0;
  /**
   * Buffers output before it is written to the socket. The default is the process-wide write batch, which is
   * flushed at the end of each event-loop iteration (see write-batch.ts).
   */
  output: OutputBuffer = writeBatch;
  /** Delays output after `output` has released it, while network faults are injected (see network.ts). */
  delay: Pick<OutputBuffer, "take" | "afterAll"> | undefined;
  /**
   * True while an injected network partition blocks the connection. Output is queued until `onDrain` is
   * called.
   */
  isPartitioned = false;
  hasPriority = false;
  firstRun = NO_RUN;
  barrierBytes = 0;
  generation = 0;

  #handler: ConnectionHandler | undefined;
  #polled: PolledSocket | undefined;
  readonly #queue: OutputQueue;
  /**
   * Input not yet delivered to the handler. Reading from the socket pauses when TIME_SLICE_US is used up,
   * when there is no handler yet, or after `pauseInput`.
   */
  #unread: Uint8Array[] = [];
  #isPaused = false;
  /** The reasons for which input is not delivered, as PAUSED_BY bits. */
  #inputPauses = 0;
  /** Defined while `needsLogin` is set. */
  #guard: LoginGuard | undefined;
  #hasLoggedIn = false;
  #isOverLoginLimit = false;
  #finishing = false;
  /** True once `finish` was called and `output` has released all data for this connection. */
  #hasWrittenAll = false;
  #discardedBytes = 0;
  /** Timer that closes the connection if the peer takes too long during a graceful close. */
  #deadline: RealTimeout | undefined;
  #peerEnded = false;
  #closed = false;

  constructor(
    private readonly socket: RawSocket<unknown>,
    /** The fault domain in which the handler runs. */
    readonly domain = FaultDomain.current,
    /** Path of the Unix socket; undefined for TCP. */
    readonly path?: string,
    /** Undefined for a plaintext connection. */
    readonly tls?: TlsSession,
  ) {
    openSockets.count++;
    this.#queue = new OutputQueue(socket, tls === undefined);
    this.remoteAddress = path === undefined ? plainAddress(socket.remoteAddress) : UNIX_ADDRESS;
    this.remotePort = path === undefined ? socket.remotePort : 0;
    this.localAddress = path === undefined ? plainAddress(socket.localAddress) : UNIX_ADDRESS;
    this.localPort = path === undefined ? socket.localPort : 0;
    socket.data = this;
    domain?.own(this);
    for (const network of faultyNetworks) network.opened(this);
  }

  /** Redirects the socket's raw events to another receiver. */
  set socketReceiver(handler: SocketReceiver) {
    poller?.release(this);
    this.socket.data = handler;
  }

  get isTls(): boolean {
    return this.tls !== undefined;
  }

  get urlLogins(): readonly UrlLogin[] {
    return this.socket.urlLogins ?? [];
  }

  get owesReply(): boolean {
    return (
      this.#unread.length + this.queuedBytes + this.barrierBytes > 0 || this.#handler?.isSuspended === true
    );
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  /** True while reading is paused for backpressure. */
  get isPaused(): boolean {
    return this.#isPaused;
  }

  /**
   * Returns true if the peer has closed or half-closed, even if the handler has not been notified yet. Costs a
   * system call.
   */
  probeEof(): boolean {
    if (this.#peerEnded || this.#closed) return true;
    if (this.socket.data !== this) return false; // an injected fault delays the EOF too
    return hasHungUp(this.descriptor) ?? this.socket.probeEof?.() ?? false;
  }

  /** Bytes that were sent, but that the socket has not taken yet. */
  get queuedBytes(): number {
    return this.#queue.byteCount;
  }

  /** The part of `queuedBytes` that `sendZeroCopy` has not copied. */
  get sharedBytes(): number {
    return this.#queue.sharedBytes;
  }

  /** Input that waits for its time slice, or for the client to read. 0 while the server makes the client wait. */
  get backlogBytes(): number {
    if (this.#handler?.isSuspended === true) return 0;
    return this.#unread.reduce((sum, { length }) => sum + length, 0);
  }

  /** Number of blocks in the output queue. */
  get queuedBlocks(): number {
    return this.#queue.segmentCount;
  }

  /** The socket's file descriptor; -1 if the runtime does not expose it or the socket is closed. */
  get descriptor(): number {
    return this.socket.fd ?? -1;
  }

  /**
   * Sets the handler. Data may have arrived, or the connection may have closed, before any handler was set.
   * In that case, the first handler that is set gets the data or the `closed` call in a later event-loop
   * iteration.
   */
  set handler(handler: ConnectionHandler) {
    const isFirst = this.#handler === undefined;
    this.#handler = handler;
    if (!isFirst) return;
    if (this.#closed) setImmediate(contained(() => handler.closed()));
    else if (this.#unread.length > 0) this.#deliverLater();
  }

  /** While this is true, the limits of login-guard.ts apply. */
  set needsLogin(needsLogin: boolean) {
    if (!needsLogin) {
      this.#hasLoggedIn = true;
      this.#endGuard();
    } else if (!this.#closed) this.#guard ??= this.#createGuard();
  }

  /** The memory that the handler has for this client's input. It counts only while `needsLogin` is set. */
  set inputBytes(byteCount: number) {
    if (this.#guard === undefined) return;
    this.#guard.inputBytes = byteCount;
    this.#guard.update();
  }

  #createGuard(): LoginGuard {
    return new LoginGuard(
      this,
      {
        run: (work) => handle(this, work, undefined),
        throttle: (isOn) => (isOn ? this.pauseInput(PAUSED_BY_GUARD) : this.resumeInput(PAUSED_BY_GUARD)),
        write: () => this.onDrain(),
        close: (buffer) => {
          this.#isOverLoginLimit = true;
          this.#handler?.exceededLoginLimit?.(buffer);
          this.close();
        },
      },
      !this.#hasLoggedIn,
    );
  }

  #endGuard(): void {
    const guard = this.#guard;
    this.#guard = undefined;
    guard?.end();
  }

  /**
   * Sends the bytes in [from, to), at the latest at the end of this event-loop iteration. The caller may
   * reuse them after the call.
   */
  send(bytes: Uint8Array, from = 0, to = bytes.length): void {
    if (this.#closed || this.#finishing || from === to) return;
    if (!this.output.take(this, bytes, from, to)) this.write(bytes, from, to);
    else this.#guard?.update();
  }

  /** Writes after any queued bytes, bypassing `output`. Called by the output buffer when it flushes. */
  write(bytes: Uint8Array, from: number, to: number): void {
    if (this.delay?.take(this, bytes, from, to) !== true) this.writeNow(bytes, from, to);
  }

  writeNow(bytes: Uint8Array, from: number, to: number): void {
    this.#writeOrQueue(bytes, from, to);
    this.#guard?.update();
  }

  #writeOrQueue(bytes: Uint8Array, from: number, to: number): void {
    if (this.#closed) return;
    let written = 0;
    if (this.queuedBytes === 0 && !this.isPartitioned) {
      written = this.#polled?.write(bytes, from, to - from) ?? 0;
      if (written === to - from) return;
      const accepted = this.socket.write(bytes, from + written, to - from - written);
      written += accepted;
      if (accepted < 0 || written === to - from) return; // after an error, the close event follows
    }
    this.#queue.copy(bytes, from + written, to);
  }

  /** True if `sendZeroCopy` may be called now: no output is waiting for a condition or an injected delay. */
  get canSendZeroCopy(): boolean {
    return this.output.isPassing?.(this) !== false && this.delay === undefined;
  }

  /**
   * Sends `head`, `body` and `tail` without copying `body`. The caller may reuse the other two after the call.
   * @param isDeferred true to let other connections write first (see write-scheduler.ts)
   */
  sendZeroCopy(head: ByteRange, body: BorrowedBytes, tail: Uint8Array, isDeferred: boolean): void {
    writeBatch.flush();
    if (this.#closed || this.#finishing) return body.release();
    const queue = this.#queue;
    const isFirst = queue.byteCount === 0;
    queue.copy(head.bytes, head.from, head.from + head.length);
    queue.borrow(body);
    queue.copy(tail, 0, tail.length);
    if (!isFirst || this.isPartitioned) return;
    if (isDeferred) writeBatch.scheduler.add(this);
    else queue.write(Infinity);
  }

  writeQuantum(maxBytes: number): void {
    handle(this, Connection.#writeQueue, maxBytes);
  }

  /**
   * Starts a graceful close: the connection closes after the pending output has been written. From now on,
   * `send` does nothing and incoming data is discarded.
   */
  finish(): void {
    if (this.#closed || this.#finishing) return;
    this.#finishing = true;
    poller?.release(this);
    this.#unread = [];
    const end = (): void => {
      this.#hasWrittenAll = true;
      if (this.#closed) return;
      if (this.queuedBytes === 0) return this.#shutdown();
      // Further input would only be discarded. After EOF there is none, and Bun does not report the close of a
      // paused Unix socket.
      if (!this.#peerEnded) this.#pause();
      this.#closeAfter(STALL_MS);
    };
    this.output.afterAll(() => (this.delay === undefined ? end() : this.delay.afterAll(end)));
  }

  /**
   * Closes immediately. Queued output is lost. Bytes that the socket has already accepted still reach the
   * peer, unless unread input causes a connection reset.
   */
  close(): void {
    if (this.#closed) return;
    writeBatch.flush();
    if (writeBatch.scheduler.delete(this) && !this.isPartitioned) this.#queue.write(Infinity);
    poller?.release(this);
    // After `end`, the runtime keeps the socket for some seconds while it has unsent output.
    if (this.#isOverLoginLimit) this.socket.terminate();
    else this.socket.end();
    this.onClose();
  }

  /**
   * Closes immediately without calling the handler. All unwritten output is lost, including output in the
   * write batch.
   */
  abort(): void {
    if (!this.#markClosed()) return;
    this.socket.terminate();
  }

  /** Called when the fault domain is paused. Incoming data stays in the kernel's buffer. */
  onDomainPause(): void {
    poller?.release(this);
    if (!this.#isPaused) this.socket.pause();
  }

  onDomainResume(): void {
    if (!this.#isPaused && !this.#closed) this.socket.resume();
  }

  /** Enables TCP keepalive after `seconds` of inactivity; 0 disables it. */
  keepAlive(seconds: number): void {
    this.socket.setKeepAlive(seconds > 0, seconds * 1000);
  }

  unref(): void {
    this.socket.unref?.();
  }

  onData(chunk: Uint8Array): void {
    if (this.#closed) return;
    if (this.#finishing) return this.#discard(chunk.length);
    if (poller !== undefined && this.#canBePolled)
      this.#polled = poller.offer(this, this.socket, chunk.length);
    this.#receive(chunk);
  }

  /** The poller bypasses TLS, injected faults and pauses. Each later change of these releases the socket. */
  get #canBePolled(): boolean {
    return this.tls === undefined && !this.#isPaused && this.socket.data === this;
  }

  onReadable(source: SocketSource): void {
    handle(this, Connection.#read, source);
  }

  onUnreadInput(chunk: Uint8Array): void {
    handle(this.socket.data as SocketReceiver, received, chunk);
  }

  onPolledEof(): void {
    handle(this, ended, undefined);
  }

  static #read(connection: Connection, source: SocketSource): void {
    if (connection.#guard === undefined && connection.#handler?.readable?.(source) === true) return;
    const chunk = source.read();
    if (chunk.length > 0) connection.#receive(chunk);
  }

  onBorrowedInput(input: BorrowedInput): void {
    // A paused domain would run the call later, when the buffer has other contents.
    if (this.domain?.isPaused !== true) handle(this, Connection.#readBorrowed, input);
  }

  /** Passes input to the handler for one time slice. `onData` receives the rest. */
  static #readBorrowed(connection: Connection, input: BorrowedInput): void {
    let endUs: number | undefined;
    while (connection.#isReceiving && connection.#handler?.readable?.(input) === true && input.length > 0) {
      const nowUs = monotonicUs();
      if (nowUs >= (endUs ??= nowUs + TIME_SLICE_US)) return;
    }
  }

  /** True if new input would go straight to the handler. */
  get #isReceiving(): boolean {
    if (this.#guard !== undefined) return false;
    return !this.#closed && !this.#finishing && !this.#isInputPaused && this.#unread.length === 0;
  }

  #receive(chunk: Uint8Array): void {
    const handler = this.#handler;
    if (
      handler !== undefined &&
      this.#unread.length === 0 &&
      chunk.length <= (this.#guard === undefined ? CHUNK_BYTES : GUARDED_CHUNK_BYTES) &&
      !this.#isInputPaused
    )
      return handler.received(chunk);
    this.#unread.push(chunk);
    if (handler === undefined || this.#isInputPaused) this.#pause();
    else if (this.#unread.length === 1) this.#deliver();
  }

  readonly #deliver = (): void => {
    const endUs = monotonicUs() + TIME_SLICE_US;
    for (let chunk = this.#unread[0]; chunk !== undefined; chunk = this.#unread[0]) {
      if (this.#isInputPaused) return;
      const maxBytes =
        this.#guard === undefined ? (this.#handler?.chunkBytes ?? CHUNK_BYTES) : GUARDED_CHUNK_BYTES;
      if (chunk.length > maxBytes) this.#unread[0] = chunk.subarray(maxBytes);
      else this.#unread.shift();
      this.#handler?.received(chunk.subarray(0, maxBytes));
      if (this.#unread.length > 0 && !this.#isInputPaused && monotonicUs() >= endUs)
        return this.#deliverLater();
    }
    if (!this.#finishing && !this.#isInputPaused) this.#resume();
    if (this.#peerEnded) this.#deliverEof();
  };

  #deliverLater(): void {
    this.#pause();
    setImmediate(contained(this.#deliver));
  }

  /**
   * Stops delivering input until `resumeInput`. Data from the peer, including its EOF, stays in the kernel's
   * buffer.
   */
  pauseInput(reason = PAUSED_BY_HANDLER): void {
    this.#inputPauses |= reason;
    this.#pause();
  }

  get #isInputPaused(): boolean {
    return this.#inputPauses !== 0;
  }

  resumeInput(reason = PAUSED_BY_HANDLER): void {
    if ((this.#inputPauses & reason) === 0) return;
    this.#inputPauses &= ~reason;
    if (this.#isInputPaused || this.#closed) return;
    if (this.#unread.length > 0) this.#deliverLater();
    else this.#resume();
  }

  #pause(): void {
    poller?.release(this);
    if (!this.#isPaused) this.socket.pause();
    this.#isPaused = true;
  }

  #resume(): void {
    if (this.#isPaused && !this.#closed) this.socket.resume();
    this.#isPaused = false;
  }

  #discard(byteCount: number): void {
    this.#discardedBytes += byteCount;
    if (this.#discardedBytes > MAX_DISCARDED_BYTES) this.close();
  }

  onDrain(): void {
    Connection.#writeQueue(this, Infinity);
  }

  static #writeQueue(connection: Connection, maxBytes: number): void {
    const queue = connection.#queue;
    const before = queue.byteCount;
    if (before === 0 || connection.isPartitioned) return;
    const hasRoom = queue.write(maxBytes);
    if (queue.byteCount < before) connection.#guard?.onProgress();
    if (queue.byteCount === 0) return connection.#onQueueEmpty();
    if (hasRoom) writeBatch.scheduler.add(connection);
    if (connection.#finishing && queue.byteCount < before) connection.#closeAfter(STALL_MS);
  }

  #onQueueEmpty(): void {
    if (!this.#finishing) this.#handler?.drained?.();
    else if (this.#hasWrittenAll) this.#shutdown();
  }

  /**
   * Handles EOF from the peer. The peer may still be reading, so queued output is written before the close.
   */
  onEnd(): void {
    if (this.#peerEnded) return; // the runtime repeats an EOF that the poller has reported
    this.#peerEnded = true;
    this.#deliverEof();
  }

  #deliverEof(): void {
    if (this.#unread.length > 0 || this.#closed) return; // `#deliver` calls this method again after delivering the unread input
    if (!this.#finishing) return this.#handler?.ended === undefined ? this.finish() : this.#handler.ended();
    if (this.#hasWrittenAll && this.queuedBytes === 0) this.#shutdown();
  }

  onClose(): void {
    if (this.#markClosed()) this.#handler?.closed();
  }

  /** Marks the connection as closed and releases its state. Returns false if it was already closed. */
  #markClosed(): boolean {
    if (this.#closed) return false;
    this.#closed = true;
    poller?.release(this);
    openSockets.count--;
    lingering.delete(this);
    this.#endGuard();
    this.#deadline?.cancel();
    this.#unread = [];
    this.unsentBytes = this.queuedBytes;
    this.#queue.clear();
    this.domain?.disown(this);
    return true;
  }

  #shutdown(): void {
    const isSending = this.socket.isBusy === true;
    if (this.#peerEnded && !isSending) {
      // No more input can arrive, so closing cannot discard output that the kernel has yet to deliver.
      this.socket.end();
      return this.onClose();
    }
    this.socket.shutdown();
    if (this.#closed) return;
    this.#handler?.finished?.();
    this.#resume(); // reading is needed to detect the peer's EOF
    this.#closeAfter(isSending ? STALL_MS : LINGER_MS);
    lingering.add(this);
    if (lingering.size <= MAX_LINGERING) return;
    for (const oldest of lingering) return handle(oldest, closing, undefined);
  }

  #closeAfter(ms: number): void {
    this.#deadline?.cancel();
    this.#deadline = startTimeout(
      contained(() => this.close()),
      ms,
    );
    this.#deadline.unref();
  }
}

/** Converts an IPv4-mapped IPv6 address to plain IPv4. */
export function plainAddress(address: string): string {
  return address.startsWith("::ffff:") ? address.slice(7) : address;
}
