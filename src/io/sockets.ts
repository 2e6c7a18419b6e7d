// TCP, one small face: listen, connect, and a connection that keeps what the socket does not take at once.
//
// What the runtime leaves to its callers is done here: a write that is only partly accepted is queued and goes on
// when the socket drains; closing after the last byte means shutting the sending side down first and waiting for
// the peer, since closing with bytes unread may cost the peer what it has yet to read. That wait is bounded in time, in
// bytes and in sockets: the peer may be anybody.
import { after, monotonicUs, type Timer, untilSoon } from "./clock.ts";
import { contained, FaultDomain, type Resource } from "./fault-domain.ts";
import type { Network } from "./network.ts";
import { codeOf } from "./reason.ts";
import { builtin, runtimeName } from "./runtime.ts";
import type {
  Attempt,
  ListenOptions,
  RawListener,
  RawSocket,
  SocketEvents,
  Transport,
} from "./transport/transport.ts";
import { bunTransport } from "./transport/bun.ts";
import { nodeTransport } from "./transport/node.ts";
import { type RealTimeout, setImmediate, startTimeout } from "./time/real-time.ts";
import { type Outlet, type OutputBuffer, turn } from "./turn.ts";

const transport: Transport = runtimeName === "Bun" ? bunTransport : nodeTransport;

/** Milliseconds a peer has to close its side after we shut ours down. */
const LINGER_MS = 5_000;
/** Milliseconds a peer may take nothing of what goes out before the close. */
const STALL_MS = 30_000;
/** Bytes read and thrown away while we wait for a peer to close; one that sends more has not understood. */
const DISCARDED_BYTES = 1_048_576;
/** Connections that may wait for their peers to close; one more, and the oldest is closed at once. */
const LINGERING = 64;
const lingering = new Set<Connection>();

/** Bytes that wait for a socket lie in blocks of this size, unless they are long: small replies are many. */
const BLOCK_BYTES = 16_384;

/** Sockets of this process, those that listen included. */
export const openSockets = {
  count: 0,
  /** So many may be open before those who knock are turned away: see server/client/limit.ts. */
  limit: Infinity,
  get areAllTaken(): boolean {
    return this.count >= this.limit;
  },
};

/**
 * A socket delivers up to some megabytes at a time. They are handed on in pieces, for this long before others have their
 * turn: a pipeline of heavy requests must not keep everybody waiting for the whole of it.
 */
const PIECE_BYTES = 16_384;
const TURN_US = 1000;

/** What stands for both ends of a unix socket, which have no address; as redis-server has it. */
const UNIX_ADDRESS = "/unixsocket";

/** Who is told what happens to a socket: its connection, or whoever stands before that. */
export interface SocketUser {
  readonly domain: FaultDomain | undefined;
  wasReceived(chunk: Uint8Array): void;
  wasDrained(): void;
  wasEnded(): void;
  wasClosed(): void;
  /** The system has given the connection up. */
  close(): void;
}

/** They make connections late: see network.ts. */
export const faultyNetworks = new Set<Network>();

/** Who uses a connection. */
export interface ConnectionUser {
  /** `chunk` is the receiver's to keep. */
  received(chunk: Uint8Array): void;
  /** The queue is empty again after having held something. */
  drained?(): void;
  /** The peer sends nothing more: who has this is to call `finish`, once all has been sent that the peer may still read. */
  ended?(): void;
  /** All that was sent before `finish` has gone out, and nothing more is received: only the peer has yet to close. */
  finished?(): void;
  /** Called exactly once, whoever closed. */
  closed(): void;
}

export class Connection implements Outlet, Resource, SocketUser {
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly localAddress: string;
  readonly localPort: number;
  /** Bytes accepted by `send` that the socket has not taken yet. */
  queuedBytes = 0;
  /** How many of them had not gone out when it was closed. */
  unsentBytes = 0;
  /** Where what is sent waits for the end of the turn, or for more than that. */
  output: OutputBuffer = turn;
  /** The network lets nothing through: what is sent waits here until `wasDrained`. */
  isCut = false;

  #user: ConnectionUser | undefined;
  #queue: Uint8Array[] = [];
  /** Received and not handed on yet; the socket is paused while its user's turn is over, or there is none yet. */
  #unread: Uint8Array[] = [];
  #isPaused = false;
  #isHeldBack = false;
  #finishing = false;
  /** It is finishing, and its buffer holds nothing of it any more. */
  #hasWrittenAll = false;
  #discardedBytes = 0;
  /** Closes a connection whose peer takes too long over its end. */
  #deadline: RealTimeout | undefined;
  #peerEnded = false;
  #closed = false;

  constructor(
    private readonly socket: RawSocket<unknown>,
    /** What its user belongs to. */
    readonly domain = FaultDomain.current,
    /** Of the unix socket it came by; undefined = it came over the network. */
    readonly path?: string,
  ) {
    openSockets.count++;
    this.remoteAddress = path === undefined ? plainAddress(socket.remoteAddress) : UNIX_ADDRESS;
    this.remotePort = path === undefined ? socket.remotePort : 0;
    this.localAddress = path === undefined ? plainAddress(socket.localAddress) : UNIX_ADDRESS;
    this.localPort = path === undefined ? socket.localPort : 0;
    socket.data = this;
    domain?.own(this);
    for (const network of faultyNetworks) network.opened(this);
  }

  /** Has another told what happens to its socket. */
  set socketUser(user: SocketUser) {
    this.socket.data = user;
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  /** Nothing is read from it while its user has enough to do. */
  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Blocks of memory that hold what the socket has not taken yet. */
  get queuedBlocks(): number {
    return this.#queue.length;
  }

  /** The system's number of the socket; -1 = the runtime does not tell, or it is closed. */
  get descriptor(): number {
    return this.socket.fd ?? -1;
  }

  /** The first to use it is told of what has come before, in one of the next turns: its end included. */
  set user(user: ConnectionUser) {
    const isFirst = this.#user === undefined;
    this.#user = user;
    if (!isFirst) return;
    if (this.#closed) setImmediate(contained(() => user.closed()));
    else if (this.#unread.length > 0) this.#handOnLater();
  }

  /** Sends the bytes in [from, to), at the end of the turn at the latest; they may be reused as soon as this returns. */
  send(bytes: Uint8Array, from = 0, to = bytes.length): void {
    if (this.#closed || this.#finishing || from === to) return;
    if (!this.output.take(this, bytes, from, to)) this.write(bytes, from, to);
  }

  /** For the buffer: writes now, behind all that was written before, which what the buffer still holds was not. */
  write(bytes: Uint8Array, from: number, to: number): void {
    if (this.#closed) return;
    let written = 0;
    if (this.queuedBytes === 0 && !this.isCut) {
      written = this.socket.write(bytes, from, to - from);
      if (written === to - from) return;
      if (written < 0) return; // the close event follows
    }
    this.#enqueue(bytes.subarray(from + written, to));
  }

  /** Copies what the socket did not take behind what it did not take before. */
  #enqueue(bytes: Uint8Array): void {
    this.queuedBytes += bytes.length;
    const last = this.#queue.at(-1);
    const end = last === undefined ? 0 : last.byteOffset + last.length;
    if (last !== undefined && end + bytes.length <= last.buffer.byteLength) {
      const longer = new Uint8Array(last.buffer, last.byteOffset, last.length + bytes.length);
      longer.set(bytes, last.length);
      this.#queue[this.#queue.length - 1] = longer;
    } else if (bytes.length >= BLOCK_BYTES) {
      this.#queue.push(new Uint8Array(bytes)); // unlike `slice`, this also copies a Buffer
    } else {
      const block = new Uint8Array(BLOCK_BYTES);
      block.set(bytes);
      this.#queue.push(block.subarray(0, bytes.length));
    }
  }

  /** Closes once everything sent has gone out; nothing more is received or sent. */
  finish(): void {
    if (this.#closed || this.#finishing) return;
    this.#finishing = true;
    this.#unread = [];
    this.output.afterAll(() => {
      this.#hasWrittenAll = true;
      if (this.#closed) return;
      if (this.queuedBytes === 0) return this.#shutdown();
      this.#pause(); // what it sends need not be read to be thrown away
      this.#closeAfter(STALL_MS);
    });
  }

  /** Closes now. What the socket has taken still goes out, unless the peer has sent what was not read; the rest is lost. */
  close(): void {
    if (this.#closed) return;
    turn.flush();
    this.socket.end();
    this.wasClosed();
  }

  /** Closes now and tells nobody here. What was not written yet is lost, what the turn holds included. */
  abort(): void {
    if (!this.#wasOpen()) return;
    this.socket.terminate();
  }

  /** For the domain, which is paused: what the peer sends stays with the system. */
  halt(): void {
    if (!this.#isPaused) this.socket.pause();
  }

  goOn(): void {
    if (!this.#isPaused && !this.#closed) this.socket.resume();
  }

  /** After so many seconds of silence the system asks whether the peer is still there; 0 = it does not. */
  keepAlive(seconds: number): void {
    this.socket.setKeepAlive(seconds > 0, seconds * 1000);
  }

  wasReceived(chunk: Uint8Array): void {
    if (this.#closed) return;
    if (this.#finishing) return this.#discard(chunk.length);
    const user = this.#user;
    if (user !== undefined && this.#unread.length === 0 && chunk.length <= PIECE_BYTES && !this.#isHeldBack)
      return user.received(chunk);
    this.#unread.push(chunk);
    if (user === undefined || this.#isHeldBack) this.#pause();
    else if (this.#unread.length === 1) this.#handOn();
  }

  readonly #handOn = (): void => {
    const endUs = monotonicUs() + TURN_US;
    for (let chunk = this.#unread[0]; chunk !== undefined; chunk = this.#unread[0]) {
      if (this.#isHeldBack) return;
      if (monotonicUs() >= endUs) return this.#handOnLater();
      if (chunk.length > PIECE_BYTES) this.#unread[0] = chunk.subarray(PIECE_BYTES);
      else this.#unread.shift();
      this.#user?.received(chunk.subarray(0, PIECE_BYTES));
    }
    if (!this.#finishing && !this.#isHeldBack) this.#resume();
    if (this.#peerEnded) this.wasEnded();
  };

  #handOnLater(): void {
    this.#pause();
    setImmediate(contained(this.#handOn));
  }

  /** Hands nothing on until `letGo`: what the peer sends meanwhile stays with the system, its end included. */
  holdBack(): void {
    this.#isHeldBack = true;
    this.#pause();
  }

  letGo(): void {
    if (!this.#isHeldBack) return;
    this.#isHeldBack = false;
    if (this.#unread.length > 0) this.#handOnLater();
    else this.#resume();
  }

  #pause(): void {
    if (!this.#isPaused) this.socket.pause();
    this.#isPaused = true;
  }

  #resume(): void {
    if (this.#isPaused && !this.#closed) this.socket.resume();
    this.#isPaused = false;
  }

  #discard(byteCount: number): void {
    this.#discardedBytes += byteCount;
    if (this.#discardedBytes > DISCARDED_BYTES) this.close();
  }

  wasDrained(): void {
    if (this.queuedBytes === 0 || this.isCut) return;
    const before = this.queuedBytes;
    let index = 0;
    for (; index < this.#queue.length; index++) {
      const bytes = this.#queue[index]!;
      const written = this.socket.write(bytes, 0, bytes.length);
      if (written < 0) return;
      this.queuedBytes -= written;
      if (written < bytes.length) {
        this.#queue[index] = bytes.subarray(written);
        break;
      }
    }
    this.#queue.splice(0, index);
    if (this.queuedBytes > 0) {
      if (this.#finishing && this.queuedBytes < before) this.#closeAfter(STALL_MS);
      return;
    }
    if (!this.#finishing) this.#user?.drained?.();
    else if (this.#hasWrittenAll) this.#shutdown();
  }

  /** The peer sends nothing more. It may still read: what is queued for it goes out before the close. */
  wasEnded(): void {
    this.#peerEnded = true;
    if (this.#unread.length > 0 || this.#closed) return; // when that has been handed on
    if (!this.#finishing) return this.#user?.ended === undefined ? this.finish() : this.#user.ended();
    if (this.#hasWrittenAll && this.queuedBytes === 0) this.#shutdown();
  }

  wasClosed(): void {
    if (this.#wasOpen()) this.#user?.closed();
  }

  /** Whether it was open until now. */
  #wasOpen(): boolean {
    if (this.#closed) return false;
    this.#closed = true;
    openSockets.count--;
    lingering.delete(this);
    this.#deadline?.cancel();
    this.#queue = [];
    this.#unread = [];
    this.unsentBytes = this.queuedBytes;
    this.queuedBytes = 0;
    this.domain?.disown(this);
    return true;
  }

  #shutdown(): void {
    const isSending = this.socket.isBusy === true;
    if (this.#peerEnded && !isSending) {
      // Nothing more can arrive, so this close does not cut off what the kernel has yet to deliver.
      this.socket.end();
      return this.wasClosed();
    }
    this.socket.shutdown();
    if (this.#closed) return;
    this.#user?.finished?.();
    this.#resume(); // or its end would not be heard
    this.#closeAfter(isSending ? STALL_MS : LINGER_MS);
    lingering.add(this);
    if (lingering.size <= LINGERING) return;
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

/** A connection that leads nowhere, for requests that come from a file: nothing is received, and what is sent is gone. */
export function unconnected(): Connection {
  const nothing = (): void => {};
  return new Connection({
    data: undefined,
    remoteAddress: "",
    remotePort: 0,
    localAddress: "",
    localPort: 0,
    write: (_bytes, _from, length) => length,
    pause: nothing,
    resume: nothing,
    shutdown: nothing,
    end: nothing,
    terminate: nothing,
    setKeepAlive: nothing,
  });
}

export interface Listener {
  readonly port: number;
  /**
   * Begins to accept: those who connected before have waited.
   * @param accept is called with each new connection and says who uses it; undefined = close it
   */
  serve(accept: Accept): void;
  /** Accepts nothing more; connections live on. */
  stop(): void;
}

export type Accept = (connection: Connection) => ConnectionUser | undefined;

/**
 * Opens a port. Rejects with the system's error (`code` EADDRINUSE, EACCES, EADDRNOTAVAIL).
 */
export function listen(host: string, port: number, options?: ListenOptions): Promise<Listener> {
  return listenBy((own) => transport.listen(host, port, undefined, own, options));
}

/** As `listen`, on a unix socket whose file is made and, at the end, removed. @param shown the file as it is to be called */
export function listenAt(path: string, shown: string, options?: ListenOptions): Promise<Listener> {
  return listenBy((own) => transport.listenAt(path, undefined, own, options), shown);
}

/** Whether anybody accepts connections at the path of a unix socket. */
export function isServed(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = builtin("node:net").createConnection(path, () => {
      socket.destroy();
      resolve(true);
    });
    socket.on("error", () => resolve(false));
  });
}

type Events = SocketEvents<SocketUser | undefined>;

/** @param path of a unix socket */
async function listenBy(open: (own: Events) => Promise<RawListener>, path?: string): Promise<Listener> {
  const domain = FaultDomain.current;
  const waiting: Connection[] = [];
  let serve: Accept | undefined;
  const own: Events = {
    ...events,
    open(socket) {
      if (domain?.hasEnded === true) return socket.terminate();
      const connection = new Connection(socket, domain, path);
      if (serve === undefined) waiting.push(connection);
      else handle(connection, accepted, serve);
    },
  };
  const server = await open(own);
  openSockets.count++;
  let isListening = true;
  const abort = (): void => {
    if (!isListening) return;
    isListening = false;
    openSockets.count--;
    server.stop();
    for (const connection of waiting.splice(0)) connection.close();
  };
  const resource = { abort };
  domain?.own(resource);
  return {
    port: server.port,
    serve(accept) {
      serve = accept;
      for (const connection of waiting.splice(0))
        if (!connection.isClosed) handle(connection, accepted, accept);
    },
    stop() {
      domain?.disown(resource);
      abort();
    },
  };
}

function accepted(connection: Connection, accept: Accept): void {
  const user = accept(connection);
  if (user === undefined) connection.close();
  else connection.user = user;
}

/**
 * Attempts to connect that the system has not ended yet, by target. Some outlast their time-out by minutes, when nothing
 * answers at all and the runtime cannot break them off, and each takes a socket.
 */
const attempts = new Map<string, number>();

function noteAttempt(target: string, by: 1 | -1): void {
  openSockets.count += by;
  const count = (attempts.get(target) ?? 0) + by;
  if (count > 0) attempts.set(target, count);
  else attempts.delete(target);
}

/**
 * Connects; the promise is rejected when the peer refuses or `timeoutMs` passes, and also when sockets are so few that
 * an attempt made before must end first.
 */
export function connect(host: string, port: number, timeoutMs: number): Promise<Connection> {
  const domain = FaultDomain.current;
  const open = (): Promise<Connection> =>
    connectBy((own) => transport.connect(host, port, undefined, own), `${host}:${port}`, timeoutMs);
  for (const network of faultyNetworks) {
    const arrival = network.reaching(port, timeoutMs);
    if (arrival !== undefined) return arrival.then(() => domain!.within(open));
  }
  return open();
}

/** As `connect`, to a unix socket. */
export function connectAt(path: string, timeoutMs: number): Promise<Connection> {
  return connectBy((own) => transport.connectAt(path, undefined, own), path, timeoutMs, path);
}

async function connectBy(
  open: (own: Events) => Attempt,
  target: string,
  timeoutMs: number,
  path?: string,
): Promise<Connection> {
  if (openSockets.areAllTaken && attempts.has(target)) throw new Error(`still connecting to ${target}`);
  const domain = FaultDomain.current;
  let opened: Connection | undefined;
  let late = false;
  const attempt = open({
    ...events,
    open(socket) {
      if (domain?.hasEnded === true) return socket.terminate();
      opened = new Connection(socket, domain, path);
      if (late) opened.close();
    },
  });
  noteAttempt(target, 1);
  const ended = (): void => noteAttempt(target, -1);
  attempt.ended.then(ended, ended); // a refusal after the time-out was told already
  let timer: Timer | undefined;
  const timeout = new Promise<never>((_, reject) => {
    const giveUp = (): void => {
      late = true;
      attempt.abandon();
      reject(new Error(`no connection to ${target} within ${timeoutMs} ms`));
    };
    timer = after(timeoutMs, () => {
      timer = after(1, giveUp); // a process that stood still has yet to hear of what happened meanwhile
    });
  });
  try {
    await Promise.race([attempt.ended, timeout]);
  } finally {
    timer?.stop();
  }
  if (opened === undefined) throw new Error(`no connection to ${target}`);
  return opened;
}

/** Resolves when the runtime has let go of all that was closed: Node does so behind the turn that follows. */
export async function socketsReleased(): Promise<void> {
  await untilSoon();
  await untilSoon();
}

/** Whether `connect` failed because nobody listens there. */
export function isRefused(reason: unknown): boolean {
  return codeOf(reason) === "ECONNREFUSED";
}

/**
 * Runs what a connection's user is told. An exception is the domain's to deal with; without one it goes on to whoever
 * started the process, as what a half-run request left behind must not reach the next client.
 */
function handle<U extends SocketUser, T>(
  user: U | undefined,
  work: (user: U, about: T) => void,
  about: T,
): void {
  if (user === undefined) return;
  if (user.domain === undefined) return work(user, about);
  user.domain.run(work, user, about);
}

const received = (user: SocketUser, chunk: Uint8Array): void => user.wasReceived(chunk);
const drained = (user: SocketUser): void => user.wasDrained();
const ended = (user: SocketUser): void => user.wasEnded();
const closed = (user: SocketUser): void => user.wasClosed();
const closing = (user: SocketUser): void => user.close();

const events: Omit<Events, "open"> = {
  data: (socket, chunk) => handle(socket.data, received, chunk),
  drain: (socket) => handle(socket.data, drained, undefined),
  end: (socket) => handle(socket.data, ended, undefined),
  close: (socket) => handle(socket.data, closed, undefined),
  error: (socket) => handle(socket.data, closing, undefined),
};

/** An IPv4 address mapped into IPv6 is shown as IPv4. */
function plainAddress(address: string): string {
  return address.startsWith("::ffff:") ? address.slice(7) : address;
}
