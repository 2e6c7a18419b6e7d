// Network fault injection (partitions, delay and packet loss) for test clusters outside the simulator.
// TCP retransmits lost data, so every fault appears to a connection as a delay. Socket events therefore pass
// through a `DelayedLink`, which delivers them in order once they are due and no partition blocks them.
//
// Nodes may run in separate processes. For a connection between two processes, only the side that opened the
// connection can identify its peer (by the peer's listening port). That side therefore delays both its
// incoming and its outgoing data.
import { after, monotonicMs, type Timer } from "./clock.ts";
import { FaultDomain } from "./fault-domain.ts";
import { randomFraction } from "./random.ts";
import type { SocketReceiver } from "./transport/socket-receiver.ts";
import { Connection, faultyNetworks } from "./transport/connection.ts";
import type { Outlet } from "./output/gathered-output.ts";

export interface NetworkNode {
  /**
   * The node's fault domain: the scope that owns its sockets and timers (see fault-domain.ts). Each restart
   * creates a new domain. Undefined if the node runs in another process.
   */
  readonly domain: FaultDomain | undefined;
  /** The ports on which the node listens. */
  readonly ports: readonly number[];
}

/** A member of a partition group. `clients` stands for every peer that is not a node of this network. */
export type PartitionMember = NetworkNode | "clients";

/** Simulated TCP retransmission timeout. It doubles with each consecutive loss. */
const RETRY_MS = 200;

export class Network {
  #groups: ReadonlyMap<PartitionMember, number> = new Map<PartitionMember, number>();
  /** Delays in milliseconds, by sender and then by receiver. */
  readonly #delays = new Map<NetworkNode, Map<NetworkNode, number>>();
  #lossRate = 0;
  readonly #links = new Set<DelayedLink>();
  /** Connection attempts that wait for a partition to heal. */
  readonly #attempts = new Set<() => void>();

  /** @param nodes returns the current nodes */
  constructor(private readonly nodes: () => readonly NetworkNode[]) {}

  get isHealthy(): boolean {
    return this.#groups.size === 0 && this.#delays.size === 0 && this.#lossRate === 0;
  }

  /** Splits the network into groups, replacing any previous partition. */
  partition(groups: readonly (readonly PartitionMember[])[]): void {
    this.#groups = new Map(groups.flatMap((group, i) => group.map((place) => [place, i] as const)));
    this.#apply();
  }

  delay(from: readonly NetworkNode[], to: readonly NetworkNode[], ms: number): void {
    for (const sender of from) {
      const delays = this.#delays.get(sender) ?? new Map<NetworkNode, number>();
      for (const receiver of to) {
        if (ms > 0) delays.set(receiver, ms);
        else delays.delete(receiver);
      }
      if (delays.size > 0) this.#delays.set(sender, delays);
      else this.#delays.delete(sender);
    }
    this.#apply();
  }

  /**
   * Sets the packet loss rate between nodes.
   * @param rate a fraction in [0, 1)
   */
  setLossRate(rate: number): void {
    this.#lossRate = rate;
    this.#apply();
  }

  heal(): void {
    this.#groups = new Map();
    this.#delays.clear();
    this.#lossRate = 0;
    this.#apply();
  }

  #apply(): void {
    if (this.isHealthy) {
      faultyNetworks.delete(this);
    } else if (!faultyNetworks.has(this)) {
      faultyNetworks.add(this);
      for (const { domain } of this.nodes())
        for (const resource of domain?.resources ?? [])
          if (resource instanceof Connection) this.opened(resource);
    }
    for (const link of this.#links) link.deliverDue();
    for (const attempt of this.#attempts) attempt();
  }

  /**
   * Called for each connection that is open while faults are active. Routes its events through a DelayedLink.
   */
  opened(connection: Connection): void {
    const owner = this.#nodeOf(connection.domain);
    if (owner === undefined || connection.localPort === 0) return; // not a node's connection, or a Unix socket
    const link = new DelayedLink(this, owner, connection);
    this.#links.add(link);
    connection.socketReceiver = link;
  }

  /**
   * Called for each connection attempt to a local port. Returns undefined if no partition blocks the attempt.
   * Otherwise returns a promise that resolves when the partition heals, or rejects after `timeoutMs`.
   */
  waitUntilReachable(port: number, timeoutMs: number): Promise<void> | undefined {
    const from = this.#nodeOf(FaultDomain.current);
    const to = this.#at(port);
    if (from === undefined || to === undefined || !this.isPartitioned(from, to)) return undefined;
    return new Promise((resolve, reject) => {
      const attempt = (): void => {
        if (this.isPartitioned(from, to)) return;
        timer.stop();
        this.#attempts.delete(attempt);
        resolve();
      };
      const timer = after(timeoutMs, () => {
        this.#attempts.delete(attempt);
        reject(new Error(`connection to port ${port} timed out after ${timeoutMs} ms`));
      });
      this.#attempts.add(attempt);
    });
  }

  forget(link: DelayedLink): void {
    link.connection.socketReceiver = link.connection;
    link.connection.delay = undefined;
    this.#links.delete(link);
  }

  /**
   * Returns the node at the other end of a connection. Returns undefined if the peer is not a node, or has
   * not registered the connection yet.
   */
  peerOf(owner: NetworkNode, { localPort, remotePort }: Connection): NetworkNode | undefined {
    if (!owner.ports.includes(localPort)) return this.#at(remotePort);
    for (const { connection, owner: caller } of this.#links)
      if (connection.localPort === remotePort && connection.remotePort === localPort) return caller;
    return undefined;
  }

  #nodeOf(owner: FaultDomain | undefined): NetworkNode | undefined {
    return owner && this.nodes().find(({ domain }) => domain === owner);
  }

  #at(port: number): NetworkNode | undefined {
    return this.nodes().find(({ ports }) => ports.includes(port));
  }

  /**
   * Returns true if a partition separates `from` and `to`. Nodes that are in no group form one implicit
   * group. Clients that are in no group can reach every node.
   */
  isPartitioned(from: PartitionMember, to: NetworkNode): boolean {
    const groups = this.#groups;
    return (from !== "clients" || groups.has(from)) && groups.get(from) !== groups.get(to);
  }

  /** Returns the latency for data that is sent now: the configured delay plus random retransmissions. */
  latencyMs(from: NetworkNode, to: NetworkNode): number {
    const delayMs = this.#delays.get(from)?.get(to) ?? 0;
    const losses = Math.floor(Math.log(1 - randomFraction()) / Math.log(this.#lossRate));
    return delayMs + RETRY_MS * (2 ** losses - 1);
  }
}

/** Events that wait for delivery, in order. */
type DelayQueue = { readonly dueAtMs: number; readonly deliver: () => void }[];

/**
 * Delays the incoming events of one connection, and also its outgoing data if the peer is a node in another
 * process.
 */
class DelayedLink implements SocketReceiver {
  /** No fault domain: the network keeps running while the node is paused. */
  readonly domain = undefined;
  readonly #incoming: DelayQueue = [];
  readonly #outgoing: DelayQueue = [];
  #timer: Timer | undefined;
  #peer: NetworkNode | undefined;

  constructor(
    private readonly network: Network,
    readonly owner: NetworkNode,
    readonly connection: Connection,
  ) {
    const peer = this.#findPeer();
    if (peer !== undefined && peer.domain === undefined) connection.delay = this;
  }

  get owesReply(): boolean {
    return this.#incoming.length > 0 || this.connection.owesReply;
  }

  onData(chunk: Uint8Array): void {
    this.#later(() => this.connection.onData(chunk));
  }

  onDrain(): void {
    this.#runInDomain(() => this.connection.onDrain());
  }

  onEnd(): void {
    this.#later(() => this.connection.onEnd());
  }

  onClose(): void {
    this.#later(() => this.connection.onClose());
  }

  close(): void {
    this.#later(() => this.connection.close());
  }

  #later(deliver: () => void): void {
    const peer = this.#findPeer();
    const latencyMs = peer === undefined ? 0 : this.network.latencyMs(peer, this.owner);
    this.#incoming.push({ dueAtMs: monotonicMs() + latencyMs, deliver });
    this.deliverDue();
  }

  take(_outlet: Outlet, bytes: Uint8Array, from: number, to: number): boolean {
    const latencyMs = this.network.latencyMs(this.owner, this.#peer!);
    if (latencyMs === 0 && this.#outgoing.length === 0) return false;
    const copy = bytes.slice(from, to);
    this.#outgoing.push({
      dueAtMs: monotonicMs() + latencyMs,
      deliver: () => this.connection.writeNow(copy, 0, copy.length),
    });
    this.#wait(); // only schedule: delivering events now would re-enter the sender
    return true;
  }

  afterAll(then: () => void): void {
    if (this.#outgoing.length === 0) then();
    else this.#outgoing.push({ dueAtMs: 0, deliver: then });
  }

  /**
   * Returns the node at the other end of the connection, and caches the result. An accepted connection is
   * matched by its ports to the DelayedLink of the connecting node. That link may not exist yet when this
   * link is created, but it always exists before the connecting node sends data.
   */
  #findPeer(): NetworkNode | undefined {
    return (this.#peer ??= this.network.peerOf(this.owner, this.connection));
  }

  #runInDomain(work: () => void): void {
    this.connection.domain?.run(call, work, undefined);
  }

  /** Delivers the events that are due, and flushes output that a partition had blocked. */
  deliverDue(): void {
    this.#timer?.stop();
    const { network, connection } = this;
    if (connection.isClosed) return network.forget(this);
    connection.isPartitioned = network.isPartitioned(this.#findPeer() ?? "clients", this.owner);
    if (connection.isPartitioned) return;
    for (const queue of [this.#incoming, this.#outgoing]) this.#drainQueue(queue);
    this.onDrain();
    if (network.isHealthy || connection.isClosed) network.forget(this);
    else this.#wait();
  }

  #drainQueue(queue: DelayQueue): void {
    while (queue[0] !== undefined && (this.network.isHealthy || queue[0].dueAtMs <= monotonicMs()))
      this.#runInDomain(queue.shift()!.deliver);
  }

  #wait(): void {
    this.#timer?.stop();
    const dueAtMs = Math.min(...[this.#incoming, this.#outgoing].map(([next]) => next?.dueAtMs ?? Infinity));
    if (dueAtMs < Infinity)
      this.#timer = after(Math.max(0, dueAtMs - monotonicMs()), () => this.deliverDue(), false);
  }
}

function call(work: () => void): void {
  work();
}
