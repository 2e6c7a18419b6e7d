// A deterministic simulator of the cluster protocol alone, light enough for hundreds of nodes. It runs the
// production cluster state machine and bus of every node from one event queue, in virtual time. The network,
// disks and clocks are simulated, and tests script the key counts and replication offsets. All randomness
// comes from one seed, so a failure can be reproduced exactly. test/sim/whole runs complete nodes.
//
// Masters are named m0, m1, …, replicas r0, r1, … (assigned to the masters round-robin) and spares s0, s1, ….
import { type BusHandlers, ClusterBus, type NodeEffect, TICK_MS } from "../../src/cluster/bus/bus.ts";
import type { ClusterEvent } from "../../src/cluster/events.ts";
import { ownRecord } from "../../src/cluster/failover/in-sync/records.ts";
import { createMachine } from "../../src/cluster/machine.ts";
import type { NodeId } from "../../src/cluster/bus/message.ts";
import { isReplica } from "../../src/cluster/node.ts";
import { formatNodesConf, parseNodesConf, type NodesConf } from "../../src/cluster/nodes-conf.ts";
import { DEFAULT_OPTIONS, type ClusterOptions, type KeyspaceView } from "../../src/cluster/options.ts";
import { saveFailedError, type Answer, type ClusterRequest } from "../../src/cluster/requests/request.ts";
import { NOTHING_REPLICATED } from "../../src/cluster/state.ts";
import { NO_EPOCH } from "../../src/log/position.ts";
import { Random } from "../support/random.ts";
import { findDisagreement } from "./agreement.ts";
import { EventQueue } from "./event-queue.ts";
import { Invariants } from "./invariants.ts";
import { hasJoinedList, pollMasterLink, progressOf } from "./master-link.ts";
import { SimNode } from "./sim-node.ts";
import type { WorldContext } from "./world-context.ts";
import { Transcript } from "./transcript.ts";
import { WatchedMachine } from "./watched-machine.ts";
import { Network } from "./network.ts";
import { checkAnswer } from "../support/unexpected.ts";

const SLOT_COUNT = 16_384;
const START_MS = 1_700_000_000_000;
/**
 * Time after FAILOVER FORCE or TAKEOVER during which the invariants allow a replica to be promoted without
 * its master's data.
 */
const FORCED_MS = 6000;
const DISK_FULL = "No space left on device";

export interface WorldOptions {
  readonly seed: number;
  readonly masters: number;
  readonly replicas?: number;
  /** Number of additional masters without slots. Default: 0. */
  readonly spares?: number;
  /**
   * True (default) to start with a converged cluster. False to start with nodes that have no peers and no
   * slots.
   */
  readonly joined?: boolean;
  readonly nodeTimeoutMs?: number;
  /** Range of the random one-way delay of each message. A connection preserves order. Default: 1 ms. */
  readonly delayMs?: readonly [number, number];
  readonly options?: Partial<ClusterOptions>;
  /**
   * True if all nodes support slotmesh's compact bus format, false if no node does. Default: every fourth
   * node acts like a redis-server (see `SimNode.supportsCompact`).
   */
  readonly compact?: boolean;
}

function describe(request: ClusterRequest): string {
  const { type, ...rest } = request;
  return `${type} ${JSON.stringify(rest)}`;
}

function seeded(seed: number): () => number {
  const random = new Random(seed);
  return () => random.unit();
}

export class World implements WorldContext {
  nowMs = 0;
  readonly nodes: SimNode[] = [];
  readonly random: () => number;
  readonly invariants = new Invariants(this);
  readonly network: Network;
  readonly #transcript = new Transcript();
  readonly #queue = new EventQueue();

  constructor(readonly config: WorldOptions) {
    this.random = seeded(config.seed);
    this.network = new Network(this, config.delayMs ?? [1, 1], (node) => this.invariants.onSend(node));
    const replicas = config.replicas ?? 0;
    for (let i = 0; i < config.masters; i++) this.#addNode(`m${i}`);
    for (let i = 0; i < replicas; i++) this.#addNode(`r${i}`);
    for (let i = 0; i < (config.spares ?? 0); i++) this.#addNode(`s${i}`);
    const saved = (config.joined ?? true) ? this.#agreedConf() : undefined;
    for (const node of this.nodes) {
      node.disk = node.syncedDisk = saved?.(node) ?? "";
      this.#boot(node, parseNodesConf(node.disk));
      const { myself } = node.machine.state;
      if (!isReplica(myself)) continue;
      node.masterSeenAtMs = 0; // start as a replica that has already synchronized
      this.feed(node, {
        type: "replication",
        facts: { ...NOTHING_REPLICATED, masterLastSeenAtMs: START_MS, session: node.session },
      });
      node.origin = this.nameOf(myself.masterId ?? undefined)!;
    }
    if (saved === undefined) return;
    this.runUntil(() => this.areListsComplete(), 10_000);
    this.runUntil("agreed", 10_000);
  }

  node(name: string): SimNode {
    const node = this.nodes.find((candidate) => candidate.name === name);
    if (node === undefined) throw new Error(`no node is named ${name}`);
    return node;
  }

  get sentMessages(): number {
    return this.network.sentMessages;
  }

  get sentBytes(): number {
    return this.network.sentBytes;
  }

  nameOf(id: NodeId | undefined): string | undefined {
    return this.nodes.find((node) => node.running && node.id === id)?.name;
  }

  // --- Running ------------------------------------------------------------------------------------------------

  /** Advances virtual time by `forMs`. */
  run(forMs: number): void {
    const endMs = this.nowMs + forMs;
    while (this.#queue.nextAtMs <= endMs) this.#runNext();
    this.nowMs = endMs;
  }

  /**
   * Runs until the condition is true and returns the elapsed milliseconds. Throws on timeout. The condition
   * "agreed" is true when `disagreement()` returns undefined.
   */
  runUntil(condition: "agreed" | (() => boolean), withinMs: number): number {
    const startMs = this.nowMs;
    const isMet = condition === "agreed" ? () => this.disagreement() === undefined : condition;
    let checkedAtMs = -Infinity;
    for (;;) {
      if (this.nowMs - checkedAtMs >= 1) {
        if (isMet()) break;
        checkedAtMs = this.nowMs;
      }
      if (this.#queue.nextAtMs > startMs + withinMs) {
        const why = condition === "agreed" ? this.disagreement() : condition.toString();
        this.fail(`not within ${withinMs} ms: ${why}`);
      }
      this.#runNext();
    }
    return this.nowMs - startMs;
  }

  later(delayMs: number, run: () => void): void {
    this.#queue.add(this.nowMs + delayMs, run);
  }

  fail(what: string): never {
    const transcript = this.#transcript.toText((id) => this.nodes.find((node) => node.id === id)?.name);
    throw new Error(`seed ${this.config.seed}, at ${Math.round(this.nowMs)} ms: ${what}\n${transcript}`);
  }

  #runNext(): void {
    const work = this.#queue.take();
    this.nowMs = work.atMs;
    work.run();
  }

  /** Returns why the running nodes have not converged, or undefined if they have. */
  disagreement(): string | undefined {
    return findDisagreement(this.nodes.filter((node) => node.running));
  }

  /** Returns true if every running replica of a running master is connected, and listed if it may be. */
  areListsComplete(): boolean {
    return this.nodes.every((node) => {
      const master = node.running ? this.#masterOf(node) : undefined;
      return master === undefined || hasJoinedList(node, master);
    });
  }

  #masterOf({ following }: SimNode): SimNode | undefined {
    return following === undefined
      ? undefined
      : this.nodes.find((one) => one.running && one.id === following);
  }

  ownerOf(slot: number): string | undefined {
    const owners = new Set(
      this.nodes.filter((n) => n.running).map((n) => this.nameOf(n.machine.state.slots.owner(slot)?.id)),
    );
    return owners.size === 1 ? [...owners][0] : undefined;
  }

  // --- Operator commands and fault injection ---------------------------------------------------------------

  ask(name: string, request: ClusterRequest): Answer {
    const node = this.node(name);
    if (node.unsaved) this.#saveLate(node);
    if (request.type === "failover" && request.how !== "normal") node.forcedUntilMs = this.nowMs + FORCED_MS;
    const { answer, effects } = node.machine.ask(request, this.clockOf(node));
    this.#note(name, `runs ${describe(request)}: ${"error" in answer ? answer.error : "OK"}`);
    const saveError = node.bus.perform(effects);
    this.invariants.onStep(node);
    return saveError === undefined ? answer : saveFailedError(saveError);
  }

  /** Like `ask`, but throws if the node refuses the request. */
  must(name: string, request: ClusterRequest): Answer {
    return checkAnswer(this.ask(name, request), request);
  }

  /** Sends CLUSTER MEET to node `name`, with the address of node `to`. */
  meet(name: string, to: string): void {
    const { ip, port } = this.node(to);
    this.must(name, { type: "meet", ip, port, busPort: port + 10_000 });
  }

  /** Makes all other nodes meet the first node, at the same virtual time. */
  meetAll(): void {
    const [first, ...others] = this.nodes;
    for (const node of others) this.meet(node.name, first!.name);
  }

  /**
   * Kills a node. Only its disk survives.
   * @param isPowerFailure true for a power failure, which also loses the disk writes that were not fsynced
   * and the network data in flight. Default: chosen at random.
   */
  crash(name: string, isPowerFailure = this.random() < 0.5): void {
    const node = this.node(name);
    this.#note(name, isPowerFailure ? "loses power" : "is killed");
    if (isPowerFailure) node.disk = node.syncedDisk;
    node.running = false;
    node.pausedEvents = undefined;
    node.incarnation++;
    this.#closeReplicationLinks(node);
    node.writesPaused = false;
    this.network.dropAll(node, isPowerFailure);
  }

  /**
   * Restarts a crashed node from its disk.
   * @param isLoading true to keep the node loading its dataset until `finishLoading`
   */
  restart(name: string, isLoading = false): void {
    const node = this.node(name);
    if (node.running) return;
    this.#note(name, "starts");
    this.#boot(node, parseNodesConf(node.disk));
    this.feed(node, { type: isLoading ? "loading" : "loaded" });
  }

  /** Changes the address of a node that is down, and updates its own IP in its nodes.conf. */
  move(name: string, ip: string, port: number): void {
    const node = this.node(name);
    node.disk = node.disk.replace(`${node.ip}:${node.port}@`, `${ip}:${node.port}@`);
    node.syncedDisk = node.disk;
    node.ip = ip;
    node.port = port;
  }

  /** Notifies a node that its dataset has been loaded. */
  finishLoading(name: string): void {
    this.feed(this.node(name), { type: "loaded" });
  }

  /** Makes a node's disk writes fail until `freeDisk`. */
  fillDisk(name: string): void {
    this.#note(name, "has a full disk");
    this.node(name).diskFull = true;
  }

  freeDisk(name: string): void {
    const node = this.node(name);
    if (node.diskFull) this.#note(name, "has free disk space again");
    node.diskFull = false;
  }

  /** Pauses a node, like SIGSTOP. Its connections stay open and incoming events are queued. */
  pause(name: string): void {
    this.#note(name, "is paused");
    this.node(name).pausedEvents ??= [];
  }

  resume(name: string): void {
    const node = this.node(name);
    const waiting = node.pausedEvents ?? [];
    if (node.pausedEvents !== undefined) this.#note(name, "resumes");
    node.pausedEvents = undefined;
    for (const run of waiting) this.dispatch(node, run);
  }

  /** Delays each of a node's incoming bus messages and ticks by a random time of up to `lagMs`. */
  slow(name: string, lagMs: number): void {
    const node = this.node(name);
    if (node.lagMs !== lagMs) this.#note(name, `lags by up to ${lagMs} ms`);
    node.lagMs = lagMs;
  }

  jumpClock(name: string, byMs: number): void {
    this.#note(name, `has a clock jump of ${byMs} ms`);
    this.node(name).clockShiftMs += byMs;
  }

  /**
   * Blocks traffic from `from` to `to` until `heal`. Data on existing connections is delayed, and new
   * connections fail.
   */
  cut(from: string, to: string): void {
    this.#note(from, `can no longer reach ${to}`);
    this.network.cut(from, to);
  }

  partition(side: readonly string[]): void {
    this.#note("", `${side.join(", ")} are partitioned from the other nodes`);
    for (const a of this.nodes) {
      for (const b of this.nodes)
        if (side.includes(a.name) !== side.includes(b.name)) this.network.cut(a.name, b.name);
    }
  }

  heal(): void {
    this.#note("", "all partitions heal");
    this.network.heal();
  }

  /** Resets a random bus connection. Both ends see the close. */
  breakLink(): void {
    const connection = this.network.any();
    if (connection !== undefined) this.network.break(connection);
  }

  /** Drops a random bus connection silently: all data is lost and neither end is notified. */
  freezeLink(): void {
    const connection = this.network.any();
    if (connection !== undefined) this.network.freeze(connection);
  }

  #note(actor: string, what: string): void {
    this.#transcript.note(this.nowMs, actor, what);
  }

  // --- The simulated server around each state machine ------------------------------------------------------

  #addNode(name: string): void {
    const n = this.nodes.length + 1;
    const node = new SimNode(name, `10.0.${n >> 8}.${n & 255}`, 7000 + n);
    node.supportsCompact = this.config.compact ?? (this.config.seed + this.nodes.length) % 4 !== 0;
    this.nodes.push(node);
  }

  #options(node: SimNode): ClusterOptions {
    return {
      ...DEFAULT_OPTIONS,
      port: node.port,
      busPort: node.port + 10_000,
      nodeTimeoutMs: this.config.nodeTimeoutMs ?? 2000,
      ...this.config.options,
      ...(!node.supportsCompact && { isAsync: true }),
    };
  }

  #boot(node: SimNode, saved: NodesConf): void {
    node.running = true;
    node.incarnation++;
    node.following = undefined;
    node.masterSeenAtMs = undefined;
    node.beginSession();
    const view: KeyspaceView = {
      countKeysInSlot: (slot: number) => node.keys.get(slot) ?? 0,
      isEmpty: () => node.keys.size === 0,
      isDurable: () => true,
      replicationOffset: () => node.offset,
      dataPosition: () =>
        node.supportsCompact
          ? { epoch: node.dataEpoch, offset: node.offset, hasKeys: node.keys.size > 0 }
          : undefined,
      replicaProgress: (id) => progressOf(node, id, this.nowMs),
      interest: () => node.subscribers.interest,
    };
    const random = seeded(Math.floor(this.random() * 2 ** 32));
    const nowMs = this.clockOf(node);
    const machine = createMachine(saved, random, this.#options(node), view, nowMs);
    node.machine = new WatchedMachine(
      machine,
      node.outgoing,
      (message, deferredCollisions) => this.invariants.onMessage(node, message, deferredCollisions),
      !node.supportsCompact,
    );
    node.epochSeen = 0;
    const handlers: BusHandlers = {
      save: (when) => this.#save(node, when),
      execute: (effect) => this.#execute(node, effect),
    };
    node.bus = new ClusterBus(node.machine, this.network.transportOf(node), handlers, node.supportsCompact);
    node.bus.perform(node.machine.start(nowMs));
    node.bus.feed({ type: "replication", facts: { ...NOTHING_REPLICATED, session: node.session } });
    this.invariants.onStep(node);
    this.#tick(node, node.incarnation, this.random() * TICK_MS);
  }

  #tick(node: SimNode, incarnation: number, afterMs: number): void {
    this.#queue.add(this.nowMs + afterMs, () => {
      if (!node.running || node.incarnation !== incarnation) return;
      if (node.unsaved) this.#saveLate(node);
      this.#reportReplication(node);
      if (node.isResponsive) node.bus.tick();
      this.#tick(node, incarnation, TICK_MS + (node.lagMs === 0 ? 0 : this.random() * node.lagMs));
    });
  }

  /** Performs a save of nodes.conf that was deferred or had failed. */
  #saveLate(node: SimNode): void {
    if (node.diskFull) return this.feed(node, { type: "saveFailed", reason: DISK_FULL, ofStep: false });
    node.disk = node.syncedDisk = formatNodesConf(node.machine.state);
    node.unsaved = false;
    this.feed(node, { type: "saved" });
  }

  /**
   * Reports the replication status to the state machine. A real node reports on every tick. For speed, the
   * simulator skips an unchanged report, unless a replica's link is down.
   */
  #reportReplication(node: SimNode): void {
    if (!node.isResponsive) return;
    const master = this.#masterOf(node);
    const isReachable = master !== undefined && this.network.areConnected(node, master);
    const facts = pollMasterLink(node, isReachable ? master : undefined, this.nowMs, this.clockOf(node));
    const { offset, masterLinkUp, session, writesPaused } = node.machine.state.replication;
    const isAsBefore =
      facts.offset === offset && facts.masterLinkUp === masterLinkUp && facts.writesPaused === writesPaused;
    if (isAsBefore && facts.session === session && (masterLinkUp || node.following === undefined)) return;
    this.feed(node, { type: "replication", facts });
  }

  #closeReplicationLinks(node: SimNode): void {
    this.#masterOf(node)?.acks.delete(node.id);
    node.acks.clear();
    node.link = "down";
  }

  clockOf(node: SimNode): number {
    return Math.floor(START_MS + this.nowMs + node.clockShiftMs);
  }

  dispatch(node: SimNode, run: () => void): void {
    if (!node.running) return;
    if (node.pausedEvents !== undefined) {
      node.pausedEvents.push(run);
      return;
    }
    run();
    this.invariants.onStep(node);
  }

  feed(node: SimNode, event: ClusterEvent): void {
    this.dispatch(node, () => node.bus.feed(event));
  }

  /** Saves nodes.conf. Returns the error message if the save fails. */
  #save(node: SimNode, when: Parameters<BusHandlers["save"]>[0]): string | undefined {
    // A "soon" save is deferred to the next tick, so a crash before that tick loses it.
    node.unsaved = true;
    if (when === "soon") return undefined;
    if (node.diskFull) return DISK_FULL;
    node.disk = formatNodesConf(node.machine.state);
    if (when === "now") node.syncedDisk = node.disk;
    node.unsaved = when === "briefly";
    if (node.machine.state.saveError !== undefined) this.later(0, () => this.feed(node, { type: "saved" }));
    return undefined;
  }

  #execute(node: SimNode, effect: NodeEffect): void {
    switch (effect.type) {
      case "replicateFrom":
        this.#closeReplicationLinks(node);
        node.following = effect.node;
        if (effect.sharesHistory) return;
        node.masterSeenAtMs = node.session = undefined;
        [node.dataEpoch, node.offset] = [NO_EPOCH, 0];
        return;
      case "promote":
        this.invariants.onPromoted(node, node.following);
        this.#closeReplicationLinks(node);
        node.following = undefined;
        if (node.session === undefined) node.beginSession();
        return;
      case "listChanged":
        if (node.state.term !== undefined && node.supportsCompact)
          node.dataEpoch = ownRecord(node.state)!.epoch;
        return;
      case "emptyKeyspace":
        node.origin = node.name;
        return node.keys.clear();
      case "deleteSlotKeys":
        for (const slot of effect.slots) node.keys.delete(slot);
        return;
      case "pauseWrites":
        node.writesPaused = true;
        this.#queue.add(this.nowMs, () => this.#reportReplication(node));
        return;
      case "resumeWrites":
        node.writesPaused = false;
        return;
      case "log":
        if (effect.level === "notice" || effect.level === "warning") this.#note(node.name, effect.text);
        if (effect.text.startsWith("Failover election won")) this.invariants.onEpochWon(node);
        node.log.push(effect.text);
        return;
      case "deliver":
        return node.subscribers.deliver(effect.channel, effect.payload);
      case "resolve":
        return this.feed(node, { type: "resolved", name: effect.name, ips: [] });
      case "disownSlotKeys":
      case "exportedLastSlot":
      case "handoverStarted":
      case "handoverReady":
      case "handoverEnded":
      case "handoverReported":
      case "epochReserved":
      case "subscriptionsKnown":
      case "routesChanged":
        return;
      default:
        effect satisfies never;
    }
  }

  /** Returns a function that generates each node's nodes.conf for an already converged cluster. */
  #agreedConf(): (node: SimNode) => string {
    const ids = this.nodes.map((_, i) => (i + 1).toString(16).padStart(40, "0"));
    const { masters } = this.config;
    const share = SLOT_COUNT / masters;
    const line = (node: SimNode, i: number, self: SimNode): string => {
      const isSpare = i >= masters + (this.config.replicas ?? 0);
      const isMaster = i < masters || isSpare;
      const slots = i < masters ? ` ${Math.round(i * share)}-${Math.round((i + 1) * share) - 1}` : "";
      const role = isMaster ? "master -" : `slave ${ids[i % masters]}`;
      const epoch = isSpare ? 0 : (i % masters) + 1;
      const flags = node === self ? `myself,${role}` : role;
      return `${ids[i]} ${node.ip}:${node.port}@${node.port + 10_000} ${flags} 0 1 ${epoch} connected${slots}\n`;
    };
    return (self) => {
      const text = this.nodes.map((node, i) => line(node, i, self)).join("");
      return `${text}vars currentEpoch ${masters} lastVoteEpoch 0\n`;
    };
  }
}
