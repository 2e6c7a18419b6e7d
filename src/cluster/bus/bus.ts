// Connects the cluster state machine, which implements the cluster protocol without doing any I/O, to the
// network. A link is one cluster bus connection, and a frame is one encoded message.
//
// The bus turns link activity into events and passes each event to the state machine. Handling one event is
// called a step, and produces a list of effects (actions such as "send this message"). The bus executes the
// effects in order. Effects that concern the rest of the node (replication, keyspace, clients) are passed to
// `BusHandlers`.
import type { ClusterEffect, ClusterEvent } from "../events.ts";
import { isInterestMessage } from "./compact/frame.ts";
import { FRAME_LIMIT, type FrameDecoder, UNKNOWN_PEER_FRAME_LIMIT } from "./frames.ts";
import { LinkCodec, SharedCodec } from "./link-codec.ts";
import type { ClusterMachine } from "../machine.ts";
import type { BodyType, BusMessage, LinkId } from "./message.ts";
import { isInHandshake } from "../node.ts";
import type { ReplicationFacts } from "../state.ts";
import { UnknownPeers } from "./unknown-peers.ts";
import type { BusConnection, BusConnectionUser, Transport } from "./transport.ts";

/** Interval between two ticks of the state machine. */
export const TICK_MS = 100;
/**
 * Pub/Sub frames are batched per link up to this size. A larger batch is flushed, and checked against the
 * send limit, immediately.
 */
const MAX_BATCH_BYTES = 65_536;

const isPubSubMessage = ({ body }: BusMessage): boolean =>
  body.type === "publish" || body.type === "publishShard" || isInterestMessage(body);

/** The effects that the bus passes on to the rest of the node. */
export type NodeEffect = Exclude<ClusterEffect, { type: "persist" | "send" | "connect" | "disconnect" }>;

export interface BusHandlers {
  /**
   * Saves nodes.conf.
   * @param when "now": write and fsync; "briefly": write without waiting for fsync; "soon": may be deferred
   * @returns the error, or undefined if the save succeeded or was deferred
   */
  save(when: "now" | "briefly" | "soon"): string | undefined;
  execute(effect: NodeEffect): void;
}

/** One cluster bus connection with its codec and its batch of outgoing frames. */
class BusLink implements BusConnectionUser {
  readonly codec: LinkCodec;
  /** Batched frames, flushed at the end of the event-loop iteration at the latest. */
  readonly unsent: Uint8Array[] = [];
  unsentBytes = 0;

  constructor(
    readonly id: LinkId,
    readonly connection: BusConnection,
    private readonly bus: ClusterBus,
  ) {
    this.codec = new LinkCodec(bus.codec, id > 0);
  }

  get frames(): FrameDecoder {
    return this.codec.frames;
  }

  /** Bytes not yet written to the socket. */
  get waitingBytes(): number {
    return this.unsentBytes + this.connection.queuedBytes;
  }

  received(chunk: Uint8Array): void {
    const { codec, frames, bus, id: link } = this;
    let count = 0;
    frames.add(chunk);
    for (;;) {
      // The previous message may have identified the peer. A known peer may send larger frames.
      frames.frameLimit = bus.leadsToKnown(link) ? FRAME_LIMIT : UNKNOWN_PEER_FRAME_LIMIT;
      const next = codec.next();
      if (next === undefined) break;
      if ("malformed" in next) return this.refused(next.malformed);
      if (next.body.type !== bus.droppedType) bus.feed({ type: "received", link, message: next });
      count++;
    }
    if (count === 0) bus.feed({ type: "partialData", link });
    bus.onData(this);
  }

  refused(reason: string): void {
    this.bus.feed({ type: "malformed", link: this.id, reason });
  }

  closed(): void {
    this.bus.onClosed(this);
  }
}

export class ClusterBus {
  /** cluster-link-sendbuf-limit: a link with more queued bytes than this is closed; 0 = no limit. */
  sendLimitBytes = 0;
  /** Number of links closed for exceeding the send limit. */
  linksOverLimit = 0;
  /** Incoming messages of this type are dropped (DEBUG DROP-CLUSTER-PACKET-FILTER). */
  droppedType: BodyType | undefined;

  readonly codec: SharedCodec;
  #isStopped = false;
  readonly #links = new Map<LinkId, BusLink>();
  /** Inbound links on which no known node has sent a packet. */
  readonly #unknownPeers = new UnknownPeers<BusLink>();
  /**
   * Outbound links that are still connecting. If the state machine disconnects such a link, its id is removed
   * from this set.
   */
  readonly #connecting = new Set<LinkId>();
  readonly #waiting: ClusterEvent[] = [];
  readonly #afterStep: (() => void)[] = [];
  #feeding = false;
  #lastInbound = 0;
  /** Links with batched frames. */
  #linksToFlush: BusLink[] = [];

  /** @param supportsCompact false to use only Redis's packet format */
  constructor(
    readonly machine: ClusterMachine,
    private readonly transport: Transport,
    private readonly handlers: BusHandlers,
    supportsCompact = true,
  ) {
    this.codec = new SharedCodec(supportsCompact);
  }

  /**
   * Runs the state machine's periodic work. Call this method every TICK_MS.
   * @param facts the current replication status; omit it if the caller reports the status in a separate event
   */
  tick(facts?: ReplicationFacts): void {
    this.#closeOverfull();
    this.feed(facts === undefined ? { type: "tick" } : { type: "tick", facts });
  }

  /** Closes a link, as a network failure would. */
  closeLink(link: LinkId): void {
    this.#links.get(link)?.connection.close();
  }

  /** Closes all links, so that the state machine reconnects. */
  renewLinks(): void {
    for (const link of this.#links.values()) link.connection.close();
  }

  /** Closes all links permanently. The state machine receives no more events, so it does not reconnect. */
  stop(): void {
    this.#isStopped = true;
    this.#connecting.clear();
    this.#flush();
    for (const link of this.#links.values()) link.connection.close();
    this.#links.clear();
  }

  /**
   * Passes an event to the state machine. An event that occurs while effects are being executed is queued.
   */
  feed(event: ClusterEvent): void {
    if (this.#isStopped) return;
    this.#waiting.push(event);
    this.perform([]);
  }

  /**
   * Executes the effects of a step, then processes the queued events. All effects of one step run before the
   * effects of the next step. Otherwise a vote could be sent before it is on disk.
   * @returns the error if nodes.conf could not be saved, in which case the effects after the save were not
   * executed
   */
  perform(effects: readonly ClusterEffect[]): string | undefined {
    if (this.#feeding) return this.#execute(effects);
    this.#feeding = true;
    let saveError: string | undefined;
    try {
      saveError = this.#execute(effects);
      for (let next = this.#waiting.shift(); next !== undefined; next = this.#waiting.shift()) {
        this.#execute(this.machine.step(next, this.transport.nowMs()));
      }
    } finally {
      this.#feeding = false;
    }
    while (this.#afterStep.length > 0) this.#afterStep.shift()!();
    return saveError;
  }

  /** Runs `work` as soon as the effects in progress have been executed. Returns false if there are none. */
  afterStep(work: () => void): boolean {
    if (this.#feeding) this.#afterStep.push(work);
    return this.#feeding;
  }

  /**
   * Executes effects in order. If saving nodes.conf fails, skips the remaining effects, sends a `saveFailed`
   * event to the state machine, executes that event's effects and returns the error.
   */
  #execute(effects: readonly ClusterEffect[]): string | undefined {
    for (const effect of effects) {
      switch (effect.type) {
        case "persist": {
          const when = effect.sync ? (effect.brief === true ? "briefly" : "now") : "soon";
          const reason = this.handlers.save(when);
          if (reason === undefined) break;
          this.#execute(
            this.machine.step({ type: "saveFailed", reason, ofStep: true }, this.transport.nowMs()),
          );
          return reason;
        }
        case "send":
          this.#send(effect.link, effect.message);
          break;
        case "connect":
          this.#connect(effect.link, effect.ip, effect.port);
          break;
        case "disconnect":
          this.#disconnect(effect.link, effect.isReplaced);
          break;
        default:
          this.handlers.execute(effect);
      }
    }
    return undefined;
  }

  /** Returns true if the link belongs to a known node that has completed its handshake. */
  leadsToKnown(link: LinkId): boolean {
    const node = this.machine.state.links.get(link)?.node;
    return node !== undefined && !isInHandshake(node);
  }

  /**
   * Number of bus connections to reserve capacity for, whether or not they are open. A peer that uses one
   * link for both directions counts once. Every other peer counts twice.
   */
  get connectionCount(): number {
    let count = 0;
    for (const { link, inbound } of this.machine.state.peers())
      count += link !== undefined && link === inbound ? 1 : 2;
    return count;
  }

  /** Total unsent bytes on all links. */
  get waitingBytes(): number {
    let bytes = 0;
    for (const link of this.#links.values()) bytes += link.waitingBytes;
    return bytes;
  }

  /** Returns the unsent bytes on a link. */
  queuedBytes(link: LinkId): number {
    return this.#links.get(link)?.waitingBytes ?? 0;
  }

  /** Called after a link has received data. Enforces the buffer limit for unknown peers. */
  onData(link: BusLink): void {
    if (!this.#unknownPeers.has(link)) return;
    if (this.machine.state.links.get(link.id)?.node !== undefined) this.#unknownPeers.delete(link);
    else if (this.#unknownPeers.isOverLimit(link)) link.connection.close();
  }

  onClosed(link: BusLink): void {
    this.#unknownPeers.delete(link);
    if (!this.#links.delete(link.id)) return;
    this.feed({ type: "unlinked", link: link.id });
  }

  /**
   * Registers an inbound connection, whose peer is still unknown.
   * @returns the listener for the connection's events
   */
  accept(connection: BusConnection): BusConnectionUser {
    const link = new BusLink(--this.#lastInbound, connection, this);
    this.#links.set(link.id, link);
    const { localAddress: localIp, remoteAddress: remoteIp } = connection;
    this.feed({ type: "accepted", link: link.id, localIp, remoteIp });
    for (const evicted of this.#unknownPeers.add(link, this.transport.maxUnknownPeers))
      evicted.connection.close();
    return link;
  }

  #connect(id: LinkId, ip: string, port: number): void {
    // If no more connections can be opened now, a handshake or probe is retried later.
    if (this.transport.isFull && this.machine.state.links.has(id) && !this.leadsToKnown(id))
      return this.feed({ type: "unlinked", link: id });
    this.#connecting.add(id);
    this.transport.connect(ip, port, (connection, isRefused) => this.#connected(id, connection, isRefused));
  }

  #connected(id: LinkId, connection: BusConnection | undefined, isRefused = false): void {
    if (!this.#connecting.delete(id)) return connection?.close();
    if (connection === undefined || connection.isClosed)
      return this.feed({ type: "unlinked", link: id, isRefused });
    const link = new BusLink(id, connection, this);
    connection.handler = link;
    this.#links.set(id, link);
    const { localAddress: localIp, remoteAddress: remoteIp } = connection;
    this.feed({ type: "linked", link: id, localIp, remoteIp });
  }

  #disconnect(id: LinkId, isReplaced = false): void {
    this.#connecting.delete(id);
    const link = this.#links.get(id);
    if (link === undefined) return;
    this.#links.delete(id);
    this.#flush();
    if (isReplaced) link.connection.finish();
    else link.connection.close();
  }

  /**
   * Sends a message. Pub/Sub messages are batched until the end of the event-loop iteration, so that a whole
   * pipeline of PUBLISH commands is written to each link at once.
   *
   * All other messages are flushed immediately. A message that a client's command caused is thus sent before
   * the reply to that command. Otherwise a node could confirm a slot change to the client and crash before
   * any peer had been notified.
   */
  #send(id: LinkId, message: BusMessage): void {
    const link = this.#links.get(id);
    if (link === undefined) return;
    const frame = link.codec.encode(message, this.leadsToKnown(id));
    if (frame.length === 0) return;
    const isFirst = this.#linksToFlush.length === 0;
    if (link.unsent.push(frame) === 1) this.#linksToFlush.push(link);
    link.unsentBytes += frame.length;
    if (!isPubSubMessage(message) || link.unsentBytes > MAX_BATCH_BYTES) this.#flush();
    else if (isFirst) this.transport.soon(this.#flush);
  }

  readonly #flush = (): void => {
    const links = this.#linksToFlush;
    this.#linksToFlush = [];
    for (const link of links) {
      link.unsentBytes = 0;
      for (const frame of link.unsent.splice(0)) link.connection.send(frame);
      this.#closeIfOverfull(link);
    }
  };

  /**
   * Closes links that are over the send limit. Each flush also checks the limit. This periodic check covers
   * output that was queued after the last flush, and the case in which the limit was lowered.
   */
  #closeOverfull(): void {
    if (this.sendLimitBytes === 0) return;
    for (const link of this.#links.values()) this.#closeIfOverfull(link);
  }

  #closeIfOverfull(link: BusLink): void {
    if (this.sendLimitBytes === 0 || link.connection.queuedBytes <= this.sendLimitBytes) return;
    this.linksOverLimit++;
    const text = `Freeing cluster link (${link.connection.queuedBytes} bytes queued) due to exceeding send buffer memory limit (cluster-link-sendbuf-limit).`;
    this.handlers.execute({ type: "log", level: "warning", text });
    link.connection.close();
  }
}
