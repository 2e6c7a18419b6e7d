// A transport wrapper that signs new cluster bus connections (see connection.ts) if the node has secrets, and leaves
// them unchanged otherwise.
import type { BusConnection, BusConnectionUser, Transport } from "../transport.ts";
import { type BusCredentials, SignedConnection, type Signer } from "./connection.ts";

export class SignedTransport implements Transport {
  /** The peers that have refused the last unsigned connection, as `ip:port`. */
  readonly #demandingPeers = new Set<string>();

  /** @param credentials returns the credentials for a new connection, or undefined for no signing */
  constructor(
    private readonly inner: Transport,
    private readonly signer: Signer,
    private readonly credentials: (inbound?: BusConnection) => BusCredentials | undefined,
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
      const credentials = connection && this.credentials();
      if (connection === undefined || credentials === undefined) return done(connection, isRefused);
      const address = `${ip}:${port}`;
      const isOptional = credentials.isOptional && !this.#demandingPeers.delete(address);
      const signed = new SignedConnection(connection, true, { ...credentials, isOptional }, this.signer);
      signed.onProofDemanded = () => void this.#demandingPeers.add(address);
      done((connection.handler = signed));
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
    const credentials = this.credentials(connection);
    if (credentials === undefined) return accept(connection);
    const signed = new SignedConnection(connection, false, credentials, this.signer);
    signed.handler = accept(signed);
    return signed;
  }
}
