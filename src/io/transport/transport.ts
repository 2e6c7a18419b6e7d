// The interface that sockets.ts requires from a runtime's sockets. The interface matches Bun's socket API, so
// Bun needs no wrapper object. node.ts implements the interface on top of node:net.
import type { PeerCertificate, SecureContext } from "node:tls";

/** The credentials in an intercepted URL. */
export interface UrlLogin {
  readonly username: string;
  readonly password: string;
}

export interface RawSocket<T> {
  /** Context that the event handlers attach to the socket. */
  data: T;
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly localAddress: string;
  readonly localPort: number;
  /** Set on the accepted end of an in-memory connection. */
  readonly urlLogins?: readonly UrlLogin[] | undefined;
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
  /** Returns true if EOF or a reset has arrived. Used where hang-up.ts lacks FFI or a descriptor. */
  probeEof?(): boolean;
  pause(): void;
  resume(): void;
  /** Shuts down the sending side after all written data. */
  shutdown(): void;
  /** Closes both directions. Written data is still delivered, unless there is unread input. */
  end(): void;
  /** Closes both directions immediately. */
  terminate(): void;
  setKeepAlive(isOn: boolean, delayMs: number): void;
  /** Lets the process exit while the socket is open. */
  unref?(): void;
}

/** Reads the socket that is ready. After an error, the runtime reports the event later. */
export interface SocketSource {
  /** Returns the number of bytes read, which may be 0. */
  readInto(bytes: Uint8Array, at: number, length: number): number;
  /** Returns a new chunk, which may be empty. */
  read(): Uint8Array;
}

/** Input in a buffer that the transport reuses after the event. */
export interface BorrowedInput extends SocketSource {
  /** The number of bytes that are not read yet. */
  readonly length: number;
}

/** Socket event handlers. An exception from a handler becomes an uncaught exception. */
export interface SocketEvents<T> {
  open(socket: RawSocket<T>): void;
  /** `chunk` is a plain Uint8Array, never a Buffer, and the receiver may keep it. */
  data(socket: RawSocket<T>, chunk: Uint8Array): void;
  /** Offers input before a chunk is allocated for it. The bytes that the receiver leaves follow as `data`. */
  borrowedData?(socket: RawSocket<T>, input: BorrowedInput): void;
  /** The socket accepts data again after a partial write. */
  drain(socket: RawSocket<T>): void;
  /** The peer has shut down its sending side. */
  end(socket: RawSocket<T>): void;
  close(socket: RawSocket<T>): void;
  /** A socket error occurred. `close` follows. */
  error(socket: RawSocket<T>, cause?: unknown): void;
  /** Returns true while received input is unanswered. Only an in-memory socket asks. */
  owesReply?(socket: RawSocket<T>): boolean;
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

/** The local address of an outbound connection. */
export interface SourceAddress {
  /** An IP address or a host name. */
  readonly host: string;
  /** Called if the connection to `ip` had to use another local address. */
  onUnusable(ip: string): void;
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

export type TlsRole =
  | {
      readonly isServer: true;
      /** The bytes that were already read from the socket. */
      readonly hello: Uint8Array;
      readonly requestsCertificate: boolean;
      readonly requiresCertificate: boolean;
    }
  | { readonly isServer: false; /** The name to send as SNI. */ readonly serverName: string | undefined };

export interface TlsPeer {
  /** Undefined or empty if the peer sent no certificate. */
  readonly certificate: PeerCertificate | undefined;
  /** Truthy if the certificate chain is invalid. Meaningless without a certificate. */
  readonly verifyError: unknown;
}

export interface TlsEvents<T> extends Omit<SocketEvents<T>, "open"> {
  /** The handshake has completed. The receiver must check `peer` before it trusts the socket. */
  secured(socket: RawSocket<T>, peer: TlsPeer): void;
}

/** Starts a TLS handshake on an open socket. Returns the socket that replaces it, with undefined `data`. */
export type StartTls = <T>(
  socket: RawSocket<unknown>,
  context: SecureContext,
  role: TlsRole,
  events: TlsEvents<T | undefined>,
) => RawSocket<T | undefined>;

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
  connect<T>(host: string, port: number, data: T, events: SocketEvents<T>, source?: SourceAddress): Attempt;
  /** Like `connect`, to a Unix socket. */
  connectAt<T>(path: string, data: T, events: SocketEvents<T>): Attempt;
}
