// What the user of a connection implements, and what it learns about TLS.
import type { ExceededBuffer } from "./login-guard.ts";
import type { SocketSource } from "./transport.ts";

/** The application's callbacks for a connection. */
export interface ConnectionHandler {
  /** Called with received data. The handler may keep `chunk`. */
  received(chunk: Uint8Array): void;
  /** The largest chunk that the handler wants now. Default: `CHUNK_BYTES`. */
  readonly chunkBytes?: number;
  /**
   * Called by the poller and under Node, so that the handler can read into its own memory. Returns false,
   * without reading, to get the data through `received`.
   */
  readable?(source: SocketSource): boolean;
  /** True while a request waits for its reply. */
  readonly isSuspended?: boolean;
  /** Called when the output queue has become empty. */
  drained?(): void;
  /**
   * Called when the peer has shut down its sending side. A handler that implements this must call `finish`
   * after sending its remaining output.
   */
  ended?(): void;
  /**
   * Called after `finish`, once all output has been written and the connection is only waiting for the peer
   * to close.
   */
  finished?(): void;
  /** Called before the connection of a client that has not logged in is closed for its buffers. */
  exceededLoginLimit?(buffer: ExceededBuffer): void;
  /** Called exactly once, regardless of which side closed the connection. */
  closed(): void;
}

/** The TLS state of a connection. */
export interface TlsSession {
  /** The CN of the peer's verified certificate. Undefined without a certificate, or unless it has one CN. */
  readonly peerCommonName: string | undefined;
  /** When the peer's verified certificate expires, in Unix milliseconds. Undefined without a certificate. */
  readonly peerExpiresAtMs: number | undefined;
  /** Returns true if the server's certificate is valid for a name or an IP address. Only on the client's side. */
  readonly isPeerValidFor?: (name: string) => boolean;
  /**
   * The reason why the connection failed, if TLS explains it. Read it in the `closed` callback. In TLS 1.3, a
   * server rejects a client certificate only after `connect` has resolved.
   */
  readonly closeReason: string | undefined;
}
