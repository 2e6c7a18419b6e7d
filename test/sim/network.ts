// The simulated network of the cluster bus: connections, delays and partitions. It implements each node's bus
// `Transport`.
//
// Connections behave like TCP. Everything sent before a close arrives in order, and then the peer sees the
// close. Data in flight is lost only if the connection breaks or the sender loses power.
import type { BusConnection, BusConnectionUser, Transport } from "../../src/cluster/bus/transport.ts";
import type { SimNode } from "./sim-node.ts";
import type { WorldContext } from "./world-context.ts";

/** Time until a connection attempt to an unreachable address fails. */
const CONNECT_MS = 1000;

/** One end of a bus connection. It belongs to one incarnation (process lifetime) of a node. */
export class SimConnection implements BusConnection {
  readonly queuedBytes = 0;
  readonly localAddress: string;
  readonly incarnation: number;
  isClosed = false;
  handler: BusConnectionUser | undefined;
  /** The other end. */
  peer!: SimConnection;
  /**
   * False once the connection has been reset or silently dropped, after which all data is lost. The nodes may
   * still consider such a connection open.
   */
  isAlive = true;
  /** Earliest arrival time of the next data at the peer, which keeps the data in order. */
  nextArrivalAtMs = 0;
  /** Data delayed by a partition. It is delivered in order when the partition heals. */
  readonly delayed: Segment[] = [];

  constructor(
    readonly node: SimNode,
    readonly remoteAddress: string,
    private readonly network: Network,
  ) {
    this.localAddress = node.ip;
    this.incarnation = node.incarnation;
    node.connections.add(this);
  }

  send(bytes: Uint8Array): void {
    this.network.transmit(this, bytes);
  }

  close(): void {
    this.network.close(this);
  }

  finish(): void {
    this.close();
  }
}

/** A chunk of sent data. Undefined marks the close of the connection. */
type Segment = Uint8Array | undefined;

export class Network {
  sentMessages = 0;
  sentBytes = 0;
  /** The blocked directions. "a>b" means that data from a does not reach b. */
  readonly #cut = new Set<string>();
  /** Connections with data that a partition has delayed. */
  readonly #delayed = new Set<SimConnection>();

  /** @param onSend called just before a node sends data */
  constructor(
    private readonly world: WorldContext,
    private readonly delayMs: readonly [number, number],
    private readonly onSend: (node: SimNode) => void,
  ) {}

  /** Returns the transport for a node's bus. It is valid until the node crashes. */
  transportOf(node: SimNode): Transport {
    const { incarnation } = node;
    return {
      nowMs: () => this.world.clockOf(node),
      soon: (run) => this.#later({ node, incarnation }, 0, run),
      connect: (ip, port, done) => this.#connect(node, ip, port, done),
      isFull: false,
      maxUnknownPeers: 256,
    };
  }

  /** Returns a random one-way delay in milliseconds. */
  delay(): number {
    const [min, max] = this.delayMs;
    return min + this.world.random() * (max - min);
  }

  cut(from: string, to: string): void {
    this.#cut.add(`${from}>${to}`);
  }

  heal(): void {
    this.#cut.clear();
    for (const from of this.#delayed)
      for (const segment of from.delayed.splice(0)) this.#deliver(from, segment);
    this.#delayed.clear();
  }

  canReach(from: SimNode, to: SimNode): boolean {
    return !this.#cut.has(`${from.name}>${to.name}`);
  }

  /** Returns true if neither direction between the nodes is blocked. */
  areConnected(a: SimNode, b: SimNode): boolean {
    return this.canReach(a, b) && this.canReach(b, a);
  }

  any(): SimConnection | undefined {
    const all = this.world.nodes.flatMap((node) => [...node.connections]);
    return all[Math.floor(this.world.random() * all.length)];
  }

  /** Resets a connection: data in flight is lost and both ends see the close. */
  break(connection: SimConnection): void {
    this.freeze(connection);
    for (const end of [connection, connection.peer]) this.#later(end, this.delay(), () => this.#end(end));
  }

  /** Drops a connection silently: all data is lost and neither end is notified. */
  freeze(connection: SimConnection): void {
    connection.isAlive = connection.peer.isAlive = false;
  }

  /** Closes one end. The peer sees the close after all earlier data, unless the connection was dropped. */
  close(connection: SimConnection): void {
    if (connection.isClosed) return;
    this.#send(connection, undefined);
    this.#end(connection);
  }

  /**
   * Ends all connections of a crashed node.
   * @param isPowerFailure true for a power failure, which loses the data in flight. If only the process was
   * killed, the kernel still delivers that data.
   */
  dropAll(node: SimNode, isPowerFailure: boolean): void {
    for (const connection of node.connections) {
      connection.handler = undefined;
      if (isPowerFailure) this.break(connection);
      else this.close(connection);
    }
    node.connections.clear();
  }

  transmit(from: SimConnection, bytes: Uint8Array): void {
    if (from.isClosed) return;
    this.onSend(from.node);
    this.sentMessages++;
    this.sentBytes += bytes.length;
    this.#send(from, bytes);
  }

  #send(from: SimConnection, segment: Segment): void {
    if (!from.isAlive) return;
    if (this.canReach(from.node, from.peer.node)) return this.#deliver(from, segment);
    from.delayed.push(segment);
    this.#delayed.add(from);
  }

  #deliver(from: SimConnection, segment: Segment): void {
    const { peer } = from;
    const { nowMs } = this.world;
    from.nextArrivalAtMs = Math.max(from.nextArrivalAtMs, nowMs + this.delay() + this.#lagOf(peer.node));
    this.#later(peer, from.nextArrivalAtMs - nowMs, () => {
      if (!peer.isAlive || peer.isClosed) return;
      if (segment === undefined) this.#end(peer);
      else peer.handler?.received(segment);
    });
  }

  #lagOf({ lagMs }: SimNode): number {
    return lagMs === 0 ? 0 : this.world.random() * lagMs;
  }

  /**
   * Runs a callback on a node after a delay, unless the node has crashed since. A paused node runs the
   * callback after resuming.
   */
  #later(
    { node, incarnation }: Pick<SimConnection, "node" | "incarnation">,
    delayMs: number,
    run: () => void,
  ): void {
    this.world.later(delayMs, () => {
      if (node.incarnation === incarnation) this.world.dispatch(node, run);
    });
  }

  #connect(
    node: SimNode,
    ip: string,
    port: number,
    done: (end: SimConnection | undefined, isRefused?: boolean) => void,
  ): void {
    const { world } = this;
    const peer = world.nodes.find((other) => other.ip === ip && other.port + 10_000 === port);
    const { incarnation } = node;
    if (peer === undefined || !this.areConnected(node, peer))
      return this.#later({ node, incarnation }, CONNECT_MS, () => done(undefined));
    world.later(this.delay() + this.delay(), () => {
      if (!node.running || node.incarnation !== incarnation) return;
      if (!peer.running) return world.dispatch(node, () => done(undefined, true));
      const [here, there] = [new SimConnection(node, peer.ip, this), new SimConnection(peer, node.ip, this)];
      here.peer = there;
      there.peer = here;
      world.dispatch(peer, () => (there.handler = peer.bus.accept(there)));
      world.dispatch(node, () => done(here));
    });
  }

  #end(connection: SimConnection): void {
    if (connection.isClosed) return;
    connection.isClosed = true;
    connection.node.connections.delete(connection);
    this.#later(connection, 0, () => connection.handler?.closed());
  }
}
