// Connects the cluster bus to real sockets and timers.
import { type ClusterBus, TICK_MS } from "../../cluster/bus/bus.ts";
import type { SignedTransport } from "../../cluster/bus/signed/transport.ts";
import type { ReplicationFacts } from "../../cluster/state.ts";
import type { BusConnection, BusConnectionUser, Transport } from "../../cluster/bus/transport.ts";
import { every, soon, steadyMs, type Timer } from "../../io/clock.ts";
import { contained } from "../../io/fault-domain.ts";
import { isRefused, openSockets, type Listener } from "../../io/sockets.ts";
import { listenOnAll } from "../../io/serving/listen.ts";
import type { NodeTls } from "../connections/tls.ts";
import type { BusOutput } from "./bus-output.ts";

const CONNECT_TIMEOUT_MS = 5_000;
/** Limit of concurrent unknown peers. It is high because all nodes of a new cluster connect at once. */
const MAX_UNKNOWN_PEERS = 256;
/** Unknown peers may use at most one in this many sockets. */
const SOCKETS_PER_UNKNOWN_PEER = 8;
/** Limit of unknown peers when all sockets are in use. */
const MIN_UNKNOWN_PEERS = 4;

type Connect = (ip: string, port: number, timeoutMs: number) => Promise<BusConnection>;

export const busSockets = (connect: Connect): Transport => ({
  nowMs: steadyMs,
  soon,
  connect: (ip, port, done) => {
    const opened = contained((connection: BusConnection) => done(connection));
    const refused = contained((reason: unknown) => done(undefined, isRefused(reason)));
    connect(ip, port, CONNECT_TIMEOUT_MS).then(opened, refused);
  },
  get isFull() {
    return openSockets.isAtLimit;
  },
  get maxUnknownPeers() {
    return maxUnknownPeers();
  },
});

function maxUnknownPeers(): number {
  if (openSockets.isAtLimit) return MIN_UNKNOWN_PEERS;
  const share = Math.floor(openSockets.limit / SOCKETS_PER_UNKNOWN_PEER);
  return Math.max(MIN_UNKNOWN_PEERS, Math.min(MAX_UNKNOWN_PEERS, share));
}

/** The listeners and the tick timer of a bus. */
export class BusPort {
  #listeners: Listener[] = [];
  #timer: Timer | undefined;

  /** @param transport the bus's transport, if it signs messages */
  constructor(
    private readonly bus: ClusterBus,
    private readonly transport?: SignedTransport,
    private readonly output?: BusOutput,
  ) {}

  /** Opens the port on each address of `bind`. Rejects with a StartError. */
  async listen(hosts: readonly string[], port: number, tls?: NodeTls): Promise<void> {
    const pending = { count: 0 };
    const admit = (): boolean => pending.count < maxUnknownPeers();
    // A peer always needs a certificate: `tls-auth-clients` applies only to the client port.
    const options = tls && { tls: tls.listenOptions({ clientAuth: () => "yes", pending, admit }) };
    this.#listeners = await listenOnAll(hosts, port, options);
  }

  /** @param beforeTick called before each tick except the first */
  start(beforeTick: () => ReplicationFacts | undefined = () => undefined): void {
    const accept = (connection: BusConnection): BusConnectionUser => this.bus.accept(connection);
    for (const listener of this.#listeners)
      listener.serve((connection) => {
        this.output?.attach(connection);
        return this.transport?.accept(connection, accept) ?? accept(connection);
      });
    this.bus.tick();
    this.#timer = every(TICK_MS, () => {
      this.bus.tick(beforeTick());
    });
  }

  stop(): void {
    this.#timer?.stop();
    for (const listener of this.#listeners) listener.stop();
    this.#listeners = [];
    this.bus.stop();
  }
}
