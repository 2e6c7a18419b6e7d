// The pending handshakes of one TLS listener: admission, the time limit and failure reports.
import { type Connection, plainAddress } from "../transport/connection.ts";
import type { FaultDomain } from "../fault-domain.ts";
import { type RealTimeout, startTimeout } from "../time/real-time.ts";
import type { RawSocket } from "../transport/transport.ts";
import type { TlsFailureKind } from "./errors.ts";
import { Handshake, type ServerPolicy } from "./handshake.ts";

const HANDSHAKE_TIMEOUT_MS = 10_000;

export interface PeerAddress {
  readonly remoteAddress: string;
  readonly remotePort: number;
}

export interface HandshakeFailure extends PeerAddress {
  readonly kind: TlsFailureKind;
  readonly reason: string;
}

/** No callback runs before the listener's `serve`. `admit` and `failed` run in the listener's fault domain. */
export interface TlsListenOptions extends ServerPolicy {
  /** Total time for a handshake. Default: 10 000. */
  readonly handshakeTimeoutMs?: number;
  /** The listener counts its admitted, unfinished handshakes here. Listeners may share a counter. */
  readonly pending?: { count: number };
  /** Returns false to close a new socket before its handshake. `pending` does not include the socket yet. */
  admit?(peer: PeerAddress): boolean;
  failed?(failure: HandshakeFailure): void;
}

export class TlsAcceptor {
  /** Sockets that arrived before `start`, or while the fault domain was paused. */
  readonly #waiting = new Map<Handshake, PeerAddress>();
  readonly #admitted = new Map<Handshake, RealTimeout>();
  #isStarted = false;

  constructor(
    private readonly options: TlsListenOptions,
    private readonly domain: FaultDomain | undefined,
    private readonly established: (connection: Connection) => void,
  ) {}

  add(socket: RawSocket<unknown>): void {
    const peer = { remoteAddress: plainAddress(socket.remoteAddress), remotePort: socket.remotePort };
    socket.pause();
    const handshake: Handshake = new Handshake(socket, this.domain, {
      established: (connection) => {
        this.#remove(handshake);
        this.established(connection);
      },
      failed: ({ kind, reason }) => {
        this.#remove(handshake);
        if (this.#isStarted) this.#run(() => this.options.failed?.({ ...peer, kind, reason }));
      },
    });
    this.#waiting.set(handshake, peer);
    if (this.#isStarted) this.start();
  }

  start(): void {
    this.#isStarted = true;
    this.#run(() => this.#waiting.forEach((peer, handshake) => this.#admit(handshake, peer)));
  }

  stop(): void {
    for (const handshake of [...this.#waiting.keys(), ...this.#admitted.keys()]) {
      this.#remove(handshake);
      handshake.abort();
    }
  }

  #admit(handshake: Handshake, peer: PeerAddress): void {
    const { pending, handshakeTimeoutMs = HANDSHAKE_TIMEOUT_MS } = this.options;
    this.#waiting.delete(handshake);
    if (this.options.admit?.(peer) === false) return handshake.abort();
    if (pending !== undefined) pending.count++;
    // The limit is in real time, so that advancing a test's clock does not fail a handshake.
    const timeOut = (): void => this.#run(() => handshake.timeOut(handshakeTimeoutMs));
    this.#admitted.set(handshake, startTimeout(timeOut, handshakeTimeoutMs));
    handshake.accept(this.options);
  }

  #remove(handshake: Handshake): void {
    const { pending } = this.options;
    this.#waiting.delete(handshake);
    this.#admitted.get(handshake)?.cancel();
    if (this.#admitted.delete(handshake) && pending !== undefined) pending.count--;
  }

  #run(work: () => void): void {
    if (this.domain === undefined) work();
    else this.domain.run(work, undefined, undefined);
  }
}
