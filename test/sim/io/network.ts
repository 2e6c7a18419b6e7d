// Simulated TCP. Each direction of a connection delivers its bytes in order, after a delay, and accepts only
// as many as fit in its buffer. A partition delays bytes until it heals, as retransmission does.
import type {
  Attempt,
  RawListener,
  RawSocket,
  SocketEvents,
  Transport,
} from "../../../src/io/transport/transport.ts";
import type { Random } from "../../support/random.ts";
import type { Process, Scheduler } from "./scheduler.ts";

/** Bytes, the end of the stream, or a connection reset. */
type Segment = Uint8Array | "fin" | "reset";

/** The share of writes that arrive in two parts. */
const SPLIT_CHANCE = 0.05;

export const DEFAULT_BUFFER_BYTES = 256 * 1024;

/** One direction between two machines. */
export class Route {
  /** Added to the delay of everything that is sent from now on. */
  extraDelayMs = 0;
  /** Bytes per connection that may be in transit or unread. */
  bufferBytes = DEFAULT_BUFFER_BYTES;
  /** Number of partitions that cover this route. */
  #cuts = 0;
  #onHeal: (() => void)[] = [];

  get isCut(): boolean {
    return this.#cuts > 0;
  }

  /** Blocks the route until the returned function is called. */
  cut(): () => void {
    this.#cuts++;
    return () => {
      if (--this.#cuts === 0) for (const run of this.#onHeal.splice(0)) run();
    };
  }

  /** Runs `run` now, or when the route is no longer blocked. */
  whenOpen(run: () => void): void {
    if (this.#cuts === 0) run();
    else this.#onHeal.push(run);
  }
}

interface Listening {
  readonly process: Process;
  readonly data: unknown;
  readonly events: SocketEvents<unknown>;
}

interface Endpoint {
  /** The machine, which is identified by its first address. */
  readonly host: string;
  /** The address that the other end sees. */
  readonly address: string;
  readonly port: number;
}

export class Socket implements RawSocket<unknown> {
  /** Set if the connection was accepted at the machine's second address. */
  secondAddress: string | undefined;
  peer: Socket = this;
  isClosed = false;
  /** When the process read the end of the stream or lost the socket. */
  inputEndedAtMs = Infinity;
  /** Added to the route's delay for everything that this socket sends from now on. */
  extraDelayMs = 0;
  readonly #route: Route;
  /** Blocks only this socket's segments. */
  readonly #ownRoute = new Route();
  /** Sent segments that have not arrived yet. */
  readonly #inTransit: Segment[] = [];
  #lastDeliveryAtMs = 0;
  /** Sent bytes that the peer has not read yet. */
  #bufferedBytes = 0;
  #needsDrain = false;
  #hasSentFin = false;
  #unread: Segment[] = [];
  #isPaused = false;
  #isReadPosted = false;

  constructor(
    private readonly network: Network,
    readonly process: Process,
    readonly localPort: number,
    private readonly remote: Endpoint,
    public data: unknown,
    private readonly events: SocketEvents<unknown>,
  ) {
    this.#route = network.route(process.host, remote.host);
    network.sockets.add(this);
  }

  get localAddress(): string {
    return this.secondAddress ?? this.network.addressOf(this.process.host);
  }

  get remoteAddress(): string {
    return this.remote.address;
  }

  get hasBytesInTransit(): boolean {
    return this.#inTransit.length > 0;
  }

  /** True between `silence` and the end of that silence. */
  get isSilenced(): boolean {
    return this.#ownRoute.isCut;
  }

  get remotePort(): number {
    return this.remote.port;
  }

  write(bytes: Uint8Array, from: number, length: number): number {
    if (!this.isClosed && !this.#hasSentFin) this.network.beforeSend(this);
    if (this.isClosed || this.#hasSentFin) return -1;
    const { random } = this.network;
    const count = Math.max(0, Math.min(length, this.#route.bufferBytes - this.#bufferedBytes));
    this.#needsDrain ||= count < length;
    this.#bufferedBytes += count;
    this.network.onSent(this, bytes.subarray(from, from + count));
    const split = count > 1 && random.chance(SPLIT_CHANCE) ? random.between(1, count - 1) : count;
    if (split > 0) this.#send(new Uint8Array(bytes.subarray(from, from + split)));
    if (split < count) this.#send(new Uint8Array(bytes.subarray(from + split, from + count)));
    return count;
  }

  #send(segment: Segment): void {
    const { network } = this;
    this.#inTransit.push(segment);
    const deliveryAtMs = network.deliveryAtMs(this.#route) + this.extraDelayMs;
    this.#lastDeliveryAtMs = Math.max(this.#lastDeliveryAtMs, deliveryAtMs);
    network.scheduler.at(this.#lastDeliveryAtMs, () => this.#whenOpen(this.#arrive));
  }

  #whenOpen(run: () => void): void {
    this.#ownRoute.whenOpen(() => this.#route.whenOpen(run));
  }

  /**
   * Delays everything that this socket sends, its close included, until the returned function is called. Other
   * connections between the two machines work. TCP's retransmission backoff has this effect after a partition.
   */
  silence(): () => void {
    return this.#ownRoute.cut();
  }

  readonly #arrive = (): void => {
    const segment = this.#inTransit.shift();
    if (segment !== undefined) this.peer.#receive(segment);
  };

  #receive(segment: Segment): void {
    if (typeof segment !== "string") this.network.onBytes(segment);
    if (!this.isClosed) {
      this.#unread.push(segment);
      this.#postRead();
    } else if (typeof segment !== "string") {
      // A machine that lost power resets its old connections only after it is back.
      this.network.whenPowered(this.process.host, () => this.#send("reset"));
    }
  }

  #postRead(): void {
    if (this.#isReadPosted || this.#isPaused || this.#unread.length === 0) return;
    this.#isReadPosted = true;
    this.process.post(this.#read);
  }

  /** Delivers everything that has arrived as one chunk, or else the end of the stream. */
  readonly #read = (): void => {
    this.#isReadPosted = false;
    if (this.isClosed || this.#isPaused) return;
    const end = this.#unread.findIndex((segment) => typeof segment === "string");
    const chunks = this.#unread.splice(0, end < 0 ? Infinity : end) as Uint8Array[];
    if (chunks.length > 0) {
      const chunk = chunks.length === 1 ? chunks[0]! : new Uint8Array(Buffer.concat(chunks));
      this.#whenOpen(() => this.peer.#onAcknowledged(chunk.length));
      this.events.data(this, chunk);
    } else if (this.#unread.shift() === "fin") {
      this.#noteEndOfInput();
      this.events.end(this);
    } else {
      this.#markClosed();
      this.events.close(this);
    }
    this.#postRead();
  };

  #onAcknowledged(byteCount: number): void {
    this.#bufferedBytes -= byteCount;
    if (!this.#needsDrain) return;
    this.#needsDrain = false;
    const drain = (): void => void (this.isClosed || this.events.drain(this));
    this.network.scheduler.at(this.network.deliveryAtMs(this.#route), () => this.process.post(drain));
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#postRead();
  }

  shutdown(): void {
    if (!this.#hasSentFin && !this.isClosed) this.#send("fin");
    this.#hasSentFin = true;
  }

  end(): void {
    if (this.#unread.some((segment) => typeof segment !== "string")) return this.terminate();
    this.shutdown();
    this.#markClosed();
  }

  terminate(): void {
    if (this.isClosed) return;
    this.#send("reset");
    this.#markClosed();
  }

  /** Forgets the connection without notifying the peer. Bytes that are still in transit are lost. */
  vanish(): void {
    this.#inTransit.length = 0;
    this.#markClosed();
  }

  /** Resets both ends, as a firewall would. Bytes that are still in transit are lost. */
  reset(): void {
    for (const socket of [this, this.peer]) {
      socket.#inTransit.length = 0;
      socket.#receive("reset");
    }
  }

  #noteEndOfInput(): void {
    const nowMs = Math.max(this.process.localMs, this.network.scheduler.nowMs);
    this.inputEndedAtMs = Math.min(this.inputEndedAtMs, nowMs);
  }

  #markClosed(): void {
    this.#noteEndOfInput();
    this.isClosed = true;
    this.#unread = [];
    this.network.sockets.delete(this);
  }

  setKeepAlive(): void {}
}

export class Network implements Transport {
  /** The open sockets of all processes. */
  readonly sockets = new Set<Socket>();
  /** Called with every segment that arrives. */
  onBytes: (bytes: Uint8Array) => void = () => {};
  /** Called inside the sending process before each write to a socket. It may stall or kill that process. */
  beforeSend: (socket: Socket) => void = () => {};
  /** Called inside the sending process with the bytes that a socket has accepted. */
  onSent: (socket: Socket, bytes: Uint8Array) => void = () => {};
  /**
   * The current address of each machine that has moved. Change it only while the machine runs no process.
   * Routes and disks still refer to the machine by its first address.
   */
  readonly addresses = new Map<string, string>();
  /** The machine of each address that belongs to a second network interface. */
  readonly secondAddresses = new Map<string, string>();
  /** TCP load balancers by address. Each returns the machine for the next connection. */
  readonly balancers = new Map<string, () => string>();
  /** If set, every connection appears to come from this address, as between loopback addresses. */
  sourceAddress: string | undefined;
  /** The machine of the scenario's clients, which reach every machine at its first address too. */
  clientHost = "";
  readonly #routes = new Map<string, Route>();
  readonly #listeners = new Map<string, Listening>();
  /** For each machine that has no power: what happens when it is back. */
  readonly #unpowered = new Map<string, (() => void)[]>();
  #lastPort = 30_000;

  constructor(
    readonly scheduler: Scheduler,
    readonly random: Random,
  ) {}

  route(fromHost: string, toHost: string): Route {
    const key = `${fromHost}>${toHost}`;
    let route = this.#routes.get(key);
    if (route === undefined) this.#routes.set(key, (route = new Route()));
    return route;
  }

  addressOf(host: string): string {
    return this.addresses.get(host) ?? host;
  }

  /** Returns the machine that receives a connection to an address. No machine has an abandoned address. */
  #machineAt(address: string, port: number, from: string): string | undefined {
    if (from === this.clientHost && this.addresses.has(address)) return address;
    if (this.secondAddresses.has(address)) return this.secondAddresses.get(address);
    // The nodes of a simulated host share an address, and differ by port.
    const there = [...this.addresses.keys()].filter((host) => this.addresses.get(host) === address);
    if (there.length > 0) return there.find((host) => this.#listeners.has(`${host}:${port}`)) ?? there[0];
    return this.addresses.has(address) ? undefined : (this.balancers.get(address)?.() ?? address);
  }

  deliveryAtMs(route: Route): number {
    return this.scheduler.nowMs + route.extraDelayMs + 0.05 + this.random.unit() * 0.4;
  }

  /** Closes the sockets of a process that has exited, as the kernel does. */
  onExit(process: Process): void {
    for (const socket of this.sockets) if (socket.process === process) socket.end();
    for (const [key, listener] of this.#listeners)
      if (listener.process === process) this.#listeners.delete(key);
  }

  /** Makes a machine silent until `powerOn`. */
  powerOff(host: string): void {
    if (!this.#unpowered.has(host)) this.#unpowered.set(host, []);
    for (const socket of this.sockets) if (socket.process.host === host) socket.vanish();
  }

  powerOn(host: string): void {
    const waiting = this.#unpowered.get(host) ?? [];
    this.#unpowered.delete(host);
    for (const run of waiting) run();
  }

  whenPowered(host: string, run: () => void): void {
    const waiting = this.#unpowered.get(host);
    if (waiting === undefined) run();
    else waiting.push(run);
  }

  listen<T>(_host: string, port: number, data: T, events: SocketEvents<T>): Promise<RawListener> {
    const process = this.scheduler.current!;
    const key = `${process.host}:${port}`;
    if (this.#listeners.has(key)) return Promise.reject(systemError("EADDRINUSE", key));
    const listening = { process, data, events: events as SocketEvents<unknown> };
    this.#listeners.set(key, listening);
    const stop = (): void => void (this.#listeners.get(key) === listening && this.#listeners.delete(key));
    return Promise.resolve({ port, stop });
  }

  connect<T>(address: string, port: number, data: T, events: SocketEvents<T>): Attempt {
    const process = this.scheduler.current!;
    const target = this.#machineAt(address, port, process.host);
    const source = this.balancers.has(address)
      ? address
      : (this.sourceAddress ?? this.addressOf(process.host));
    const own = events as SocketEvents<unknown>;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const localPort = 30_000 + (++this.#lastPort % 30_000);
    let isAbandoned = false;
    const travel = (from: string, to: string, then: () => void): void => {
      const route = this.route(from, to);
      this.scheduler.at(this.deliveryAtMs(route), () => route.whenOpen(() => this.whenPowered(to, then)));
    };
    // The handshake needs both directions. The listener sees the connection only after it has completed.
    const complete = (first: string): void => {
      if (isAbandoned || !process.isAlive) return;
      const host = this.balancers.has(address) ? first : this.#machineAt(address, port, process.host);
      if (host === undefined || this.addressOf(host) !== this.addressOf(first)) return; // it has moved
      const listener = this.#listeners.get(`${host}:${port}`);
      if (listener === undefined) return process.post(() => reject(systemError("ECONNREFUSED", host)));
      const near = new Socket(this, process, localPort, { host, address, port }, data, own);
      const remote = { host: process.host, address: source, port: localPort };
      const far = new Socket(this, listener.process, port, remote, listener.data, listener.events);
      if (this.secondAddresses.has(address)) far.secondAddress = address;
      [near.peer, far.peer] = [far, near];
      listener.process.post(() => listener.events.open(far));
      process.post(() => resolve(own.open(near)));
    };
    if (target !== undefined)
      travel(process.host, target, () =>
        travel(target, process.host, () => this.whenPowered(target, () => complete(target))),
      );
    const abandon = (): void => {
      isAbandoned = true;
      reject(systemError("ECANCELED", address));
    };
    return { ended: promise, abandon };
  }

  listenAt(): never {
    throw new Error("the simulated network has no Unix sockets");
  }

  connectAt(): never {
    throw new Error("the simulated network has no Unix sockets");
  }
}

const systemError = (code: string, address: string): Error =>
  Object.assign(new Error(`${code} ${address}`), { code });
