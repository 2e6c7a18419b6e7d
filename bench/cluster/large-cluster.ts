// A lightweight simulator for benchmarks of up to 1000 cluster nodes in one process. It runs the production
// cluster state machines in virtual time. There is no packet loss and there are no client writes.
//
// Real nodes encode bus messages in Redis's frame format or in slotmesh's smaller "compact format". Here
// messages pass between nodes as objects, because the encoder state for a million links would not fit in
// memory.
import { CompactWriter } from "../../src/cluster/bus/compact/writer.ts";
import { Profiles } from "../../src/cluster/bus/compact/profiles.ts";
import { encodeMessage } from "../../src/cluster/bus/codec.ts";
import { TICK_MS } from "../../src/cluster/bus/bus.ts";
import type { BusMessage, LinkId, NodeId } from "../../src/cluster/bus/message.ts";
import type { ClusterEffect, ClusterEvent } from "../../src/cluster/events.ts";
import { createMachine, type ClusterMachine } from "../../src/cluster/machine.ts";
import { isMaster } from "../../src/cluster/node.ts";
import { parseNodesConf } from "../../src/cluster/nodes-conf.ts";
import { DEFAULT_OPTIONS, type KeyspaceView } from "../../src/cluster/options.ts";
import type { ClusterRequest } from "../../src/cluster/requests/request.ts";
import { Random } from "../../test/support/random.ts";
import { EventQueue } from "../../test/sim/event-queue.ts";

const SLOT_COUNT = 16_384;
const START_MS = 1_700_000_000_000;
/** No node restarts, so each has only one session. */
const SESSION = "1";
/** One-way network delay. */
const DELAY_MS = 1;
/** Initial connections are spread over this period, so that the messages in flight fit in memory. */
const BOOT_MS = 5000;
/**
 * Time to wait after startup until the bus traffic is steady. For example, a node sends extra gossip to a
 * peer that it has only just met.
 */
const SETTLING_MS = 15_000;

/**
 * Returns the cluster size in SLOTMESH_NODES if it is set, otherwise the given sizes. Run time and memory
 * grow with the square of the size.
 */
export function sizesOr(defaults: readonly number[]): readonly number[] {
  const wanted = process.env["SLOTMESH_NODES"];
  return wanted === undefined ? defaults : [Number(wanted)];
}

const ipOf = (index: number): string => `10.0.${index >> 8}.${index & 255}`;

/** One end of a connection. `link` is the ID under which `node` knows the connection. */
interface End {
  readonly node: Node;
  readonly link: LinkId;
  peer: End | undefined;
  /**
   * True if this is an outbound link that has not yet told the peer that it supports the compact format. As
   * in the real bus, the first heartbeat on the link carries this offer.
   */
  needsOffer: boolean;
  /**
   * Messages sent at the same virtual time. They are delivered as one event, because a master failure causes
   * large bursts of messages.
   */
  batch: { readonly atMs: number; readonly messages: BusMessage[] } | undefined;
}

/**
 * Called for each message that a node sends.
 * @param isOffer true if the message announces support for the compact format. Such a message is itself
 * encoded in Redis's format.
 */
type Listener = (link: LinkId, message: BusMessage, isOffer: boolean) => void;

/** Counts the bytes that one node would send on the wire. */
class Meter {
  bytes = 0;
  readonly #profiles = new Profiles();
  readonly #writers = new Map<LinkId, CompactWriter>();

  readonly note: Listener = (link, message, isOffer) => {
    let writer = this.#writers.get(link);
    if (writer === undefined) this.#writers.set(link, (writer = new CompactWriter(this.#profiles)));
    this.bytes += ((isOffer ? undefined : writer.write(message)) ?? encodeMessage(message)).length;
  };
}

export class Node {
  isRunning = true;
  following: NodeId | undefined;
  /** The IDs of the nodes with a replication link to this node. */
  readonly replicas = new Set<NodeId>();
  readonly ends = new Map<LinkId, End>();
  lastInbound = 0;
  readonly waiting: ClusterEvent[] = [];
  isBusy = false;
  listener: Listener | undefined;

  constructor(
    readonly machine: ClusterMachine,
    readonly ip: string,
  ) {}
}

export class LargeCluster {
  nowMs = 0;
  readonly nodes: Node[] = [];
  readonly #queue = new EventQueue();
  readonly #byIp = new Map<string, Node>();
  readonly #meter = new Meter();
  readonly #random = new Random(1);

  /** @param confOf returns the nodes.conf text of a node; an empty string starts a node without peers */
  constructor(
    count: number,
    private readonly nodeTimeoutMs: number,
    confOf: (index: number) => string = () => "",
  ) {
    for (let i = 0; i < count; i++) this.start(confOf(i));
    this.nodes[0]!.listener = this.#meter.note;
  }

  start(conf = ""): Node {
    const index = this.nodes.length;
    const random = new Random(index);
    const ip = ipOf(index);
    const options = { ...DEFAULT_OPTIONS, nodeTimeoutMs: this.nodeTimeoutMs, announceIp: ip };
    const keyspace: KeyspaceView = {
      countKeysInSlot: () => 0,
      isEmpty: () => true,
      replicaProgress: (id) => (node.replicas.has(id) ? { session: SESSION, phase: "inSync" } : undefined),
    };
    const nowMs = START_MS + this.nowMs;
    const machine = createMachine(parseNodesConf(conf), () => random.unit(), options, keyspace, nowMs);
    const node: Node = new Node(machine, ip);
    this.nodes.push(node);
    this.#byIp.set(ip, node);
    this.#execute(node, machine.start(nowMs));
    this.#reportReplication(node, false);
    this.#tick(node, random.unit() * TICK_MS);
    return node;
  }

  get running(): Node[] {
    return this.nodes.filter((node) => node.isRunning);
  }

  /** Total bytes sent by the first node. Other nodes are not measured. */
  get firstNodeSentBytes(): number {
    return this.#meter.bytes;
  }

  ask(node: Node, request: ClusterRequest): void {
    const { answer, effects } = node.machine.ask(request, START_MS + this.nowMs);
    if ("error" in answer) throw new Error(answer.error);
    this.#execute(node, effects);
    this.#drain(node);
  }

  /** Sends CLUSTER MEET from all other nodes to the first node, at the same virtual time. */
  meet(): void {
    const [{ ip }, ...others] = this.nodes as [Node, ...Node[]];
    const { port, busPort } = DEFAULT_OPTIONS;
    for (const node of others) this.ask(node, { type: "meet", ip, port, busPort });
  }

  run(forMs: number): void {
    const endMs = this.nowMs + forMs;
    for (; this.#queue.nextAtMs <= endMs;) {
      const { atMs, run } = this.#queue.take();
      this.nowMs = atMs;
      run();
    }
    this.nowMs = endMs;
  }

  /** Runs until the condition is true and returns the elapsed virtual milliseconds. Throws on timeout. */
  runUntil(condition: () => boolean, withinMs: number): number {
    const startMs = this.nowMs;
    while (!condition()) {
      if (this.nowMs - startMs > withinMs)
        throw new Error(`condition not met within ${withinMs} ms: ${condition.toString()}`);
      this.run(TICK_MS / 2);
    }
    return this.nowMs - startMs;
  }

  /** Kills a node: its connections close and new connections to it are refused. */
  kill(node: Node): void {
    node.isRunning = false;
    for (const other of this.nodes) other.replicas.delete(node.machine.state.myself.id);
    for (const end of node.ends.values()) this.#close(end);
    for (const replica of this.running)
      if (replica.following === node.machine.state.myself.id) this.#reportReplication(replica, false);
  }

  /**
   * Returns true if every running node knows all nodes, has no pending handshake and sees all slots served.
   */
  isConverged(): boolean {
    const { running } = this;
    return running.every(({ machine: { state } }) => {
      if (!state.ok || state.slots.assigned < SLOT_COUNT || state.handshakeCount > 0) return false;
      return state.nodes.size === this.nodes.length;
    });
  }

  masters(): Node[] {
    return this.running.filter(
      ({ machine: { state } }) => isMaster(state.myself) && state.myself.slotCount > 0,
    );
  }

  #later(delayMs: number, run: () => void): void {
    this.#queue.add(this.nowMs + delayMs, run);
  }

  #tick(node: Node, afterMs: number): void {
    this.#later(afterMs, () => {
      if (!node.isRunning) return;
      this.#feed(node, { type: "tick" });
      this.#tick(node, TICK_MS);
    });
  }

  #feed(node: Node, event: ClusterEvent): void {
    if (!node.isRunning) return;
    node.waiting.push(event);
    this.#drain(node);
  }

  /**
   * Feeds the node's queued events to its state machine. All effects of one event are executed before the
   * next event is processed.
   */
  #drain(node: Node): void {
    if (node.isBusy) return;
    node.isBusy = true;
    for (let event = node.waiting.shift(); event !== undefined; event = node.waiting.shift())
      this.#execute(node, node.machine.step(event, START_MS + this.nowMs));
    node.isBusy = false;
  }

  #execute(node: Node, effects: readonly ClusterEffect[]): void {
    for (const effect of effects) {
      if (effect.type === "send") this.#send(node, effect.link, effect.message);
      else if (effect.type === "connect") this.#connect(node, effect.link, effect.ip);
      else if (effect.type === "disconnect") {
        const end = node.ends.get(effect.link);
        if (end !== undefined) this.#close(end);
      } else if (effect.type === "replicateFrom") {
        node.following = effect.node;
        this.#later(DELAY_MS, () => {
          this.#byIp.get(effect.ip)!.replicas.add(node.machine.state.myself.id);
          this.#reportReplication(node, true);
        });
      } else if (effect.type === "promote") node.following = undefined;
    }
  }

  /** Reports the state of the replication link to a node's state machine. */
  #reportReplication(node: Node, masterLinkUp: boolean): void {
    const masterLastSeenAtMs = START_MS + this.nowMs;
    this.#feed(node, {
      type: "replication",
      facts: { offset: 1, masterLinkUp, masterLastSeenAtMs, writesPaused: false, session: SESSION },
    });
  }

  #send(node: Node, link: LinkId, message: BusMessage): void {
    const end = node.ends.get(link);
    const peer = end?.peer;
    if (end === undefined || peer === undefined) return;
    const { header, body } = message;
    const isOffer = end.needsOffer && "gossip" in body;
    if (isOffer) end.needsOffer = false;
    node.listener?.(link, message, isOffer);
    // Like the offer, every compact heartbeat shows that its sender is a slotmesh node.
    const delivered: BusMessage =
      "gossip" in body
        ? { header, body: { ...body, extensions: { ...body.extensions, readsCompact: true } } }
        : message;
    if (end.batch?.atMs === this.nowMs) {
      end.batch.messages.push(delivered);
      return;
    }
    const messages = [delivered];
    end.batch = { atMs: this.nowMs, messages };
    this.#later(DELAY_MS, () => {
      if (end.batch?.messages === messages) end.batch = undefined;
      for (const one of messages)
        if (peer.node.ends.has(peer.link))
          this.#feed(peer.node, { type: "received", link: peer.link, message: one });
    });
  }

  #connect(node: Node, link: LinkId, ip: string): void {
    const here: End = { node, link, peer: undefined, needsOffer: true, batch: undefined };
    node.ends.set(link, here);
    const isBooting = this.nowMs === 0;
    this.#later(isBooting ? this.#random.unit() * BOOT_MS : 2 * DELAY_MS, () => {
      if (!node.ends.has(link)) return;
      const peer = this.#byIp.get(ip)!;
      if (!peer.isRunning) {
        node.ends.delete(link);
        return this.#feed(node, { type: "unlinked", link, isRefused: true });
      }
      const there: End = {
        node: peer,
        link: --peer.lastInbound,
        peer: here,
        needsOffer: false,
        batch: undefined,
      };
      here.peer = there;
      peer.ends.set(there.link, there);
      this.#feed(peer, { type: "accepted", link: there.link, localIp: peer.ip, remoteIp: node.ip });
      this.#feed(node, { type: "linked", link, localIp: node.ip, remoteIp: peer.ip });
    });
  }

  /** Closes a connection. The other end sees the close after all messages already sent. */
  #close({ node, link, peer }: End): void {
    node.ends.delete(link);
    if (peer === undefined) return;
    this.#later(DELAY_MS, () => {
      if (peer.node.ends.delete(peer.link)) this.#feed(peer.node, { type: "unlinked", link: peer.link });
    });
  }
}

/**
 * Creates a cluster whose nodes have not met yet. The slots are divided among the first half of the nodes.
 */
export function createUnjoined(count: number, nodeTimeoutMs: number): LargeCluster {
  const cluster = new LargeCluster(count, nodeTimeoutMs);
  const masters = count / 2;
  for (let i = 0; i < masters; i++) {
    const start = Math.round((i * SLOT_COUNT) / masters);
    const end = Math.round(((i + 1) * SLOT_COUNT) / masters) - 1;
    cluster.ask(cluster.nodes[i]!, { type: "addSlots", ranges: [{ start, end }] });
  }
  // Assign distinct config epochs, as redis-cli does. Otherwise the nodes would have to resolve epoch
  // collisions.
  for (const [i, node] of cluster.nodes.entries())
    cluster.ask(node, { type: "setConfigEpoch", epoch: i + 1 });
  return cluster;
}

/** Creates a cluster that has already converged: half masters, half replicas. */
export function createConverged(count: number, nodeTimeoutMs: number): LargeCluster {
  const masters = count / 2;
  const idOf = (index: number): string => (index + 1).toString(16).padStart(40, "0");
  const slotAt = (index: number): number => Math.round((index * SLOT_COUNT) / masters);
  const { port, busPort } = DEFAULT_OPTIONS;
  const lineOf = (i: number, self: number): string => {
    const role = `${i === self ? "myself," : ""}${i < masters ? "master -" : `slave ${idOf(i - masters)}`}`;
    const slots = i < masters ? ` ${slotAt(i)}-${slotAt(i + 1) - 1}` : "";
    return `${idOf(i)} ${ipOf(i)}:${port}@${busPort} ${role} 0 0 ${(i % masters) + 1} connected${slots}\n`;
  };
  const confOf = (self: number): string =>
    `${Array.from({ length: count }, (_, i) => lineOf(i, self)).join("")}vars currentEpoch ${masters} lastVoteEpoch 0\n`;
  const cluster = new LargeCluster(count, nodeTimeoutMs, confOf);
  cluster.run(BOOT_MS + SETTLING_MS);
  return cluster;
}
