// Simulated TCP connections to the client ports of nodes, used by atomic slot migrations. A connection
// carries items (whole messages) in order. A partition only delays items, a close takes effect after the
// items sent before it, and a paused node receives its items when it resumes. Only a reset or silently
// dropped connection loses items.
import type { SimNode } from "../sim-node.ts";
import type { WorldContext } from "../world-context.ts";
import type { Network } from "../network.ts";

/** Retransmission interval during a partition. */
const RETRANSMIT_MS = 200;
/** Maximum number of items in flight before the sender must wait. */
const WINDOW = 8;

export interface StreamHandler<T> {
  received(item: T): void;
  /** Called once when the connection ends, unless this end closed it. */
  closed(): void;
}

export class StreamEnd<T> {
  handler: StreamHandler<T> | undefined;
  peer!: StreamEnd<T>;
  isClosed = false;
  readonly incarnation: number;
  /** Items in flight to the peer. An undefined item marks the close. */
  readonly sent: { readonly item: T | undefined; readonly atMs: number }[] = [];

  constructor(
    readonly node: SimNode,
    private readonly streams: Streams<T>,
  ) {
    this.incarnation = node.incarnation;
  }

  get isFree(): boolean {
    return !this.isClosed && this.sent.length < WINDOW;
  }

  send(item: T): void {
    if (!this.isClosed) this.streams.transmit(this, item);
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.streams.transmit(this, undefined);
  }
}

export class Streams<T> {
  readonly #open = new Set<StreamEnd<T>>();
  readonly #dead = new Set<StreamEnd<T>>();

  constructor(
    private readonly world: WorldContext,
    private readonly network: Network,
    private readonly accept: (end: StreamEnd<T>) => void,
  ) {}

  /**
   * Opens a connection from `node` to `peer`.
   * @param done called with the local end, or with undefined if the attempt failed
   */
  connect(
    node: SimNode,
    peer: SimNode | undefined,
    timeoutMs: number,
    done: (end: StreamEnd<T> | undefined) => void,
  ): void {
    const { incarnation } = node;
    const report = (end: StreamEnd<T> | undefined): void => {
      if (node.incarnation === incarnation) this.world.dispatch(node, () => done(end));
    };
    if (peer === undefined || !this.network.areConnected(node, peer))
      return this.world.later(timeoutMs, () => report(undefined));
    this.world.later(this.network.delay() + this.network.delay(), () => {
      if (!peer.running || !node.running || node.incarnation !== incarnation) return report(undefined);
      const [here, there] = [new StreamEnd(node, this), new StreamEnd(peer, this)];
      here.peer = there;
      there.peer = here;
      this.#open.add(here).add(there);
      this.world.dispatch(peer, () => this.accept(there)); // if the peer is paused, its kernel completes the connection
      report(here);
    });
  }

  transmit(from: StreamEnd<T>, item: T | undefined): void {
    const last = from.sent.at(-1)?.atMs ?? 0;
    const atMs = Math.max(last, this.world.nowMs + this.network.delay());
    from.sent.push({ item, atMs });
    if (from.sent.length === 1) this.#await(from, atMs);
  }

  /**
   * Ends the connections of a crashed node. Each connection either closes normally or, as after a power
   * failure, is dropped silently.
   */
  dropAll(node: SimNode): void {
    for (const end of this.#open) {
      if (end.node !== node) continue;
      if (this.world.random() < 0.5) this.freeze(end);
      else end.close();
      end.isClosed = true;
    }
  }

  any(): StreamEnd<T> | undefined {
    const all = [...this.#open];
    return all[Math.floor(this.world.random() * all.length)];
  }

  /** Resets a connection: items in flight are lost and both ends see the close. */
  break(end: StreamEnd<T>): void {
    this.freeze(end);
    for (const one of [end, end.peer]) this.#later(one, this.network.delay(), () => this.#end(one));
  }

  /** Drops a connection silently: nothing more arrives and neither end is notified. */
  freeze(end: StreamEnd<T>): void {
    for (const one of [end, end.peer]) {
      this.#dead.add(one);
      this.#open.delete(one);
    }
  }

  #await(from: StreamEnd<T>, atMs: number): void {
    this.world.later(Math.max(0, atMs - this.world.nowMs), () => this.#arrive(from));
  }

  #arrive(from: StreamEnd<T>): void {
    const { peer } = from;
    const [first] = from.sent;
    if (first === undefined || this.#dead.has(from)) return;
    if (!this.network.canReach(from.node, peer.node))
      return this.#await(from, this.world.nowMs + RETRANSMIT_MS);
    from.sent.shift();
    const { item } = first;
    // An end that has closed discards items. The close itself reaches the peer after all earlier items.
    if (item === undefined) this.#later(peer, 0, () => this.#end(peer));
    else this.#later(peer, 0, () => !peer.isClosed && peer.handler?.received(item));
    const next = from.sent[0];
    if (next === undefined) return;
    this.#await(from, next.atMs);
  }

  #later(end: StreamEnd<T>, delayMs: number, run: () => void): void {
    this.world.later(delayMs, () => {
      if (end.node.incarnation === end.incarnation) this.world.dispatch(end.node, run);
    });
  }

  #end(end: StreamEnd<T>): void {
    this.#open.delete(end);
    if (end.isClosed) return;
    end.isClosed = true;
    end.handler?.closed();
  }
}
