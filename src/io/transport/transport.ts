// What sockets.ts needs of a runtime's sockets. The shape is that of Bun's own, so that there nothing stands between a
// connection and its socket; node.ts gives node:net the same shape.

export interface RawSocket<T> {
  /** Whoever handles the socket's events leaves here what they are about. */
  data: T;
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly localAddress: string;
  readonly localPort: number;
  /** The system's number; undefined = the runtime does not tell. */
  readonly fd?: number | undefined;
  /**
   * Hands `length` bytes from `from` on to the system; they may be reused as soon as this returns.
   * @returns how many were taken: the caller keeps the others, and offers them again after `drain`. -1 = the socket is closed
   */
  write(bytes: Uint8Array, from: number, length: number): number;
  /** Some of what it took has not gone to the system. Undefined = that cannot be. */
  readonly isBusy?: boolean;
  pause(): void;
  resume(): void;
  /** Ends the sending side, behind all that was written. */
  shutdown(): void;
  /** Closes both sides; what was written still goes out, unless the peer has sent what was not read. */
  end(): void;
  /** Closes both sides at once. */
  terminate(): void;
  setKeepAlive(isOn: boolean, delayMs: number): void;
}

/** What a socket tells. An exception of these goes on to whoever started the process. */
export interface SocketEvents<T> {
  open(socket: RawSocket<T>): void;
  /** `chunk` is a plain Uint8Array, never a Buffer, and the receiver may keep it. */
  data(socket: RawSocket<T>, chunk: Uint8Array): void;
  /** It takes bytes again, after it took fewer than it was given. */
  drain(socket: RawSocket<T>): void;
  /** The peer sends nothing more. */
  end(socket: RawSocket<T>): void;
  close(socket: RawSocket<T>): void;
  /** The system has given the connection up; `close` follows. */
  error(socket: RawSocket<T>): void;
}

export interface RawListener {
  readonly port: number;
  /** Accepts nothing more; connections live on. */
  stop(): void;
}

export interface Attempt {
  /** Settles when the socket is open, after `open` was told, or when the system has given up. */
  readonly ended: Promise<void>;
  /** Breaks the attempt off, where the runtime can. */
  abandon(): void;
}

export interface ListenOptions {
  /** Other processes may listen on the same port: the system gives each connection to one of them. Bun alone can. */
  readonly isShared?: boolean;
  /** So many connections may wait to be accepted; the system may allow fewer. */
  readonly backlog?: number;
}

export interface Transport {
  /** Rejects with the system's error (`code` EADDRINUSE, EACCES, EADDRNOTAVAIL). */
  listen<T>(
    host: string,
    port: number,
    data: T,
    events: SocketEvents<T>,
    options?: ListenOptions,
  ): Promise<RawListener>;
  /** As `listen`, on a unix socket, for whose file there is nothing yet; the sockets have no addresses. */
  listenAt<T>(path: string, data: T, events: SocketEvents<T>, options?: ListenOptions): Promise<RawListener>;
  /** Throws when there is no such address. */
  connect<T>(host: string, port: number, data: T, events: SocketEvents<T>): Attempt;
  /** As `connect`, to a unix socket. */
  connectAt<T>(path: string, data: T, events: SocketEvents<T>): Attempt;
}
