// The interface that sockets.ts requires from a runtime's sockets. The interface matches Bun's socket API, so
// Bun needs no wrapper object. node.ts implements the interface on top of node:net.

export interface RawSocket<T> {
  /** Context that the event handlers attach to the socket. */
  data: T;
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly localAddress: string;
  readonly localPort: number;
  /** The file descriptor; undefined if the runtime does not expose it. */
  readonly fd?: number | undefined;
  /**
   * Writes up to `length` bytes, starting at `from`. The caller may reuse them after the call.
   * @returns the number of bytes accepted, or -1 if the socket is closed. The caller must retry the rest
   * after `drain`.
   */
  write(bytes: Uint8Array, from: number, length: number): number;
  /** True if accepted bytes are still buffered in the runtime. Undefined if the runtime never buffers. */
  readonly isBusy?: boolean;
  pause(): void;
  resume(): void;
  /** Shuts down the sending side after all written data. */
  shutdown(): void;
  /** Closes both directions. Written data is still delivered, unless there is unread input. */
  end(): void;
  /** Closes both directions immediately. */
  terminate(): void;
  setKeepAlive(isOn: boolean, delayMs: number): void;
}

/** Socket event handlers. An exception from a handler becomes an uncaught exception. */
export interface SocketEvents<T> {
  open(socket: RawSocket<T>): void;
  /** `chunk` is a plain Uint8Array, never a Buffer, and the receiver may keep it. */
  data(socket: RawSocket<T>, chunk: Uint8Array): void;
  /** The socket accepts data again after a partial write. */
  drain(socket: RawSocket<T>): void;
  /** The peer has shut down its sending side. */
  end(socket: RawSocket<T>): void;
  close(socket: RawSocket<T>): void;
  /** A socket error occurred. `close` follows. */
  error(socket: RawSocket<T>): void;
}

export interface RawListener {
  readonly port: number;
  /** Stops accepting. Established connections stay open. */
  stop(): void;
}

export interface Attempt {
  /** Resolves after the `open` event, or rejects if the attempt fails. */
  readonly ended: Promise<void>;
  /** Cancels the attempt, if the runtime supports that. */
  abandon(): void;
}

export interface ListenOptions {
  /**
   * True to let other processes listen on the same port (SO_REUSEPORT); the kernel distributes the
   * connections. Bun only.
   */
  readonly isShared?: boolean;
  /** Maximum number of connections that wait to be accepted. The system may impose a lower limit. */
  readonly backlog?: number;
}

export interface Transport {
  /** Listens on a TCP port. Rejects with the system error (`code` EADDRINUSE, EACCES, EADDRNOTAVAIL). */
  listen<T>(
    host: string,
    port: number,
    data: T,
    events: SocketEvents<T>,
    options?: ListenOptions,
  ): Promise<RawListener>;
  /** Like `listen`, on a Unix socket. The path must not exist yet. Accepted sockets have no addresses. */
  listenAt<T>(path: string, data: T, events: SocketEvents<T>, options?: ListenOptions): Promise<RawListener>;
  /** Starts a TCP connection attempt. Throws if the address is invalid. */
  connect<T>(host: string, port: number, data: T, events: SocketEvents<T>): Attempt;
  /** Like `connect`, to a Unix socket. */
  connectAt<T>(path: string, data: T, events: SocketEvents<T>): Attempt;
}
