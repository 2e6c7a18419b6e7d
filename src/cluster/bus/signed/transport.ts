// A transport wrapper that signs new cluster bus connections (see connection.ts) if cluster-bus-secret is
// set, and leaves them unchanged otherwise.
import type { BusConnection, BusConnectionUser, Transport } from "../transport.ts";
import { SignedConnection, type Signer } from "./connection.ts";

export class SignedTransport implements Transport {
  /** The secrets for new connections; empty = no signing. */
  secrets: readonly Uint8Array[] = [];

  constructor(
    private readonly inner: Transport,
    private readonly signer: Signer,
  ) {}

  nowMs(): number {
    return this.inner.nowMs();
  }

  soon(run: () => void): void {
    this.inner.soon(run);
  }

  get isFull(): boolean {
    return this.inner.isFull;
  }

  get maxUnknownPeers(): number {
    return this.inner.maxUnknownPeers;
  }

  connect(...[ip, port, done]: Parameters<Transport["connect"]>): void {
    this.inner.connect(ip, port, (connection, isRefused) => {
      if (connection === undefined || this.secrets.length === 0) return done(connection, isRefused);
      done((connection.handler = new SignedConnection(connection, true, this.secrets, this.signer)));
    });
  }

  /**
   * Wraps an inbound connection.
   * @param accept receives the wrapped connection and returns its listener
   * @returns the listener for the underlying connection
   */
  accept(
    connection: BusConnection,
    accept: (connection: BusConnection) => BusConnectionUser,
  ): BusConnectionUser {
    if (this.secrets.length === 0) return accept(connection);
    const signed = new SignedConnection(connection, false, this.secrets, this.signer);
    signed.handler = accept(signed);
    return signed;
  }
}
