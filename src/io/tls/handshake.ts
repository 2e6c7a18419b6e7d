// Turns an open TCP socket into a TLS `Connection`, and decides whether the peer is trusted. The decision is
// made here and not by the runtime, so that every runtime applies the same rules and gives the same reasons.
import { events, type SocketReceiver } from "../transport/socket-receiver.ts";
import type { TlsSession } from "../transport/connection-handler.ts";
import { Connection, openSockets } from "../transport/connection.ts";
import type { FaultDomain, Resource } from "../fault-domain.ts";
import { builtin, runtimeName } from "../runtime.ts";
import { startBunTls } from "../transport/bun-tls.ts";
import { startNodeTls } from "../transport/node-tls.ts";
import type { RawSocket, StartTls, TlsPeer, TlsRole } from "../transport/transport.ts";
import { verifyChain } from "./chain.ts";
import type { TlsContext } from "./context.ts";
import { TlsError, tlsErrorOf } from "./errors.ts";
import { requireServerSettings } from "./settings.ts";
import { systemTimeMs } from "./system-time.ts";

/** `optional` accepts a client without a certificate, but rejects an invalid certificate. */
export type ClientAuth = "yes" | "no" | "optional";

export interface ServerPolicy {
  /** Read for each handshake, so it may be a getter. */
  readonly context: TlsContext;
  /** Called for each handshake. */
  clientAuth(): ClientAuth;
}

/** Exactly one callback is called, outside the fault domain, unless the handshake is aborted. */
interface Outcome {
  established(connection: Connection): void;
  failed(error: TlsError): void;
}

type Phase =
  | { readonly kind: "idle" | "over" }
  | { readonly kind: "awaiting-hello"; readonly policy: ServerPolicy }
  | { readonly kind: "negotiating"; readonly isServer: boolean };

const startTls: StartTls = runtimeName === "Bun" ? startBunTls : startNodeTls;

/** The first byte that a TLS client sends. */
const HANDSHAKE_RECORD = 0x16;
const CLOSED_EARLY =
  "the peer closed the TLS connection without a reply, and may have rejected our certificate";

export class Handshake implements Resource, SocketReceiver {
  /** Socket events are not deferred: the runtime continues a handshake even while the owner is paused. */
  readonly domain = undefined;
  #phase: Phase = { kind: "idle" };
  readonly #session: { -readonly [Field in keyof TlsSession]: TlsSession[Field] } = {
    peerCommonName: undefined,
    peerExpiresAtMs: undefined,
    closeReason: undefined,
  };

  /** Call `connect` or `accept` next. Pause the socket if that call is not immediate. */
  constructor(
    private socket: RawSocket<unknown>,
    private readonly owner: FaultDomain | undefined,
    private readonly outcome: Outcome,
  ) {
    openSockets.count++;
    socket.data = this;
    owner?.own(this);
  }

  get isOver(): boolean {
    return this.#phase.kind === "over";
  }

  /** Starts the client side. */
  connect(context: TlsContext, serverName: string | undefined): void {
    const isAddress = serverName !== undefined && builtin("node:net").isIP(serverName) !== 0;
    this.#start(context, { isServer: false, serverName: isAddress ? undefined : serverName }, serverName);
  }

  /** Starts the server side. TLS state is allocated only when the client sends its first bytes. */
  accept(policy: ServerPolicy): void {
    this.#phase = { kind: "awaiting-hello", policy };
    this.socket.resume();
  }

  timeOut(afterMs: number): void {
    const isClient = this.#phase.kind === "negotiating" && !this.#phase.isServer;
    this.#fail(
      new TlsError("timeout", `${afterMs} ms${isClient ? "; the peer may not speak TLS on this port" : ""}`),
    );
  }

  abort(): void {
    if (this.#end()) this.socket.terminate();
  }

  onDomainPause(): void {
    if (this.#phase.kind === "awaiting-hello") this.socket.pause();
  }

  onDomainResume(): void {
    if (this.#phase.kind === "awaiting-hello") this.socket.resume();
  }

  onData(hello: Uint8Array): void {
    if (this.#phase.kind !== "awaiting-hello") return;
    if (hello[0] !== HANDSHAKE_RECORD) return this.#fail(new TlsError("plaintext"));
    const { policy } = this.#phase;
    const auth = policy.clientAuth();
    this.#start(policy.context, {
      isServer: true,
      hello,
      requestsCertificate: auth !== "no",
      requiresCertificate: auth === "yes",
    });
  }

  onDrain(): void {}

  onEnd(): void {
    this.close();
  }

  onClose(): void {
    this.close();
  }

  close(): void {
    this.#fail(new TlsError("closed"));
  }

  #start(context: TlsContext, role: TlsRole, expectedName?: string): void {
    this.#phase = { kind: "negotiating", isServer: role.isServer };
    this.socket.data = undefined; // Bun continues to report the encrypted bytes on the plain socket
    const session = this.#session;
    try {
      // Without this check, a client certificate from any public CA would be accepted.
      if (role.isServer) requireServerSettings(context.settings, role.requestsCertificate);
      this.socket = startTls<SocketReceiver>(
        this.socket,
        context.secureContext(role.isServer ? "server" : "client"),
        role,
        {
          ...events,
          secured: (socket, peer) => this.#secured(socket, context, role, peer, expectedName),
          data: (socket, chunk) => {
            session.closeReason = undefined;
            events.data(socket, chunk);
          },
          error: (socket, cause) => {
            const error = tlsErrorOf(cause);
            if (!this.isOver) return this.#fail(error);
            if (error.kind !== "closed") session.closeReason = `TLS connection failed: ${error.reason}`;
            events.error(socket);
          },
        },
      );
    } catch (cause) {
      return this.#fail(tlsErrorOf(cause));
    }
    if (this.isOver)
      this.socket.terminate(); // the runtime rejected the hello synchronously
    else this.socket.data = this;
  }

  #secured(
    socket: RawSocket<unknown>,
    context: TlsContext,
    role: TlsRole,
    peer: TlsPeer,
    expectedName: string | undefined,
  ): void {
    if (this.isOver) return;
    if (!role.isServer || role.requestsCertificate) {
      const error = verifyPeer(peer, context, role, expectedName);
      if (error !== undefined) return this.#fail(error);
      const name: unknown = peer.certificate?.subject?.CN;
      if (typeof name === "string") this.#session.peerCommonName = name;
      if (peer.certificate?.valid_to) this.#session.peerExpiresAtMs = Date.parse(peer.certificate.valid_to);
      const { certificate } = peer;
      if (!role.isServer) this.#session.isPeerValidFor = (host) => isValidFor(host, certificate!);
    }
    // The address is missing if the peer has already reset the connection.
    if (!socket.remoteAddress) return this.close();
    // Not every server sends an alert when it rejects a certificate. The first data clears this reason.
    if (!role.isServer) this.#session.closeReason = CLOSED_EARLY;
    this.#end();
    this.outcome.established(new Connection(socket, this.owner, undefined, this.#session));
  }

  #fail(error: TlsError): void {
    if (!this.#end()) return;
    this.socket.end();
    this.outcome.failed(error);
  }

  /** Returns false if the handshake was already over. */
  #end(): boolean {
    if (this.isOver) return false;
    this.#phase = { kind: "over" };
    openSockets.count--;
    this.owner?.disown(this);
    return true;
  }
}

function verifyPeer(
  { certificate, verifyError }: TlsPeer,
  context: TlsContext,
  role: TlsRole,
  name: string | undefined,
): TlsError | undefined {
  // Check for the certificate first: Node reports no error for a resumed session without a certificate.
  if (certificate?.raw === undefined)
    return !role.isServer || role.requiresCertificate ? new TlsError("no-certificate") : undefined;
  if (verifyError) {
    // Deno reports most invalid certificates as signed by an unknown CA.
    if (Date.parse(certificate.valid_to) < systemTimeMs()) return new TlsError("expired");
    if (Date.parse(certificate.valid_from) > systemTimeMs()) return new TlsError("not-yet-valid");
    return tlsErrorOf(verifyError, "bad-certificate");
  }
  const purpose = role.isServer ? "client" : "server";
  const authorities = context.authoritiesFor(purpose);
  // A runtime may replace an empty list with its own root CAs.
  if (authorities?.length === 0) return new TlsError("unknown-ca");
  const error = runtimeName === "Deno" ? verifyChain(certificate, purpose, authorities) : undefined;
  if (error !== undefined) return error;
  return name === undefined || isValidFor(name, certificate) ? undefined : new TlsError("wrong-name", name);
}

const isValidFor = (name: string, certificate: NonNullable<TlsPeer["certificate"]>): boolean =>
  builtin("node:tls").checkServerIdentity(name, certificate) === undefined;
