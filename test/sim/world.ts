// A cluster in virtual time. Machines are driven as a real shell drives them, but from one queue of events whose
// delays, losses, crashes and clock jumps are drawn from a seed; so a failure can be run again, exactly.
import { type BusHandlers, ClusterBus, type NodeEffect, TICK_MS } from "../../src/cluster/bus/bus.ts";
import type { ClusterEvent } from "../../src/cluster/events.ts";
import { createMachine } from "../../src/cluster/machine.ts";
import {
  FLAG_FAIL,
  FLAG_HANDSHAKE,
  FLAG_MASTER,
  FLAG_NOADDR,
  FLAG_PFAIL,
  FLAG_REPLICA,
  type NodeId,
} from "../../src/cluster/bus/message.ts";
import { bitmapsEqual } from "../../src/cluster/bus/slot-bitmap.ts";
import { isReplica, type ClusterNode } from "../../src/cluster/node.ts";
import { formatNodesConf, parseNodesConf, type NodesConf } from "../../src/cluster/nodes-conf.ts";
import { DEFAULT_OPTIONS, type ClusterOptions } from "../../src/cluster/options.ts";
import { unsaved, type Answer, type ClusterRequest } from "../../src/cluster/requests/request.ts";
import { NOTHING_REPLICATED } from "../../src/cluster/state.ts";
import { Random } from "../support/random.ts";
import { EventQueue } from "./event-queue.ts";
import { Invariants } from "./invariants.ts";
import { Ledger } from "./ledger.ts";
import { Replication } from "./replication.ts";
import type { Script } from "./script.ts";
import { SimNode } from "./sim-node.ts";
import type { Surroundings } from "./surroundings.ts";
import type { Sent } from "./whole-slots/messages.ts";
import { NodeMoves } from "./whole-slots/node-moves.ts";
import { Streams } from "./whole-slots/streams.ts";
import { Transcript } from "./transcript.ts";
import { WatchedMachine } from "./watched-machine.ts";
import { Wires } from "./wires.ts";

const SLOT_COUNT = 16_384;
const START_MS = 1_700_000_000_000;
/** How long a node may try to take over after it was told to do so whatever data it has. */
const FORCED_MS = 6000;
const DISK_FULL = "No space left on device";

export interface WorldOptions {
  readonly seed: number;
  readonly masters: number;
  readonly replicas?: number;
  /** Masters without slots, which joined as well. */
  readonly spares?: number;
  /** true (default) = joined and agreed at the beginning; false = strangers without slots. */
  readonly joined?: boolean;
  readonly nodeTimeoutMs?: number;
  /** One way over a link; each message draws from this range, order within a link is kept. */
  readonly delayMs?: readonly [number, number];
  readonly options?: Partial<ClusterOptions>;
  /** Whether all nodes, or none, speak compact frames; by default every fourth knows Redis's format alone. */
  readonly compact?: boolean;
  /** Other streams than those of changes: see acked-streams.ts. */
  readonly replicate?: (world: World, wires: Wires) => Replication;
}

const SHARED_FLAGS = FLAG_MASTER | FLAG_REPLICA | FLAG_PFAIL | FLAG_FAIL | FLAG_HANDSHAKE | FLAG_NOADDR;

/** Whether two nodes see a third one as the same. */
function isSeenAlike(a: ClusterNode, b: ClusterNode): boolean {
  return (
    ((a.flags ^ b.flags) & SHARED_FLAGS) === 0 &&
    a.masterId === b.masterId &&
    a.slotCount === b.slotCount &&
    bitmapsEqual(a.slots, b.slots)
  );
}

function describe(request: ClusterRequest): string {
  const { type, ...rest } = request;
  return `${type} ${JSON.stringify(rest)}`;
}

function seeded(seed: number): () => number {
  const random = new Random(seed);
  return () => random.unit();
}

export interface Conflict {
  readonly slot: number;
  readonly keys: readonly string[];
  readonly nodes: readonly SimNode[];
}

export class World implements Surroundings {
  nowMs = 0;
  readonly nodes: SimNode[] = [];
  readonly random: () => number;
  readonly invariants = new Invariants(this);
  readonly ledger = new Ledger(this);
  readonly wires: Wires;
  readonly replication: Replication;
  /** Connections to command ports, which slots that move whole go through. */
  readonly streams: Streams<Sent>;
  /** Keys a tool found with different values at two nodes, for a person to decide. */
  readonly conflicts: Conflict[] = [];
  readonly #transcript = new Transcript();
  readonly #queue = new EventQueue();

  constructor(readonly config: WorldOptions) {
    this.random = seeded(config.seed);
    this.wires = new Wires(this, config.delayMs ?? [1, 1], (node) => this.invariants.speaks(node));
    this.replication =
      config.replicate?.(this, this.wires) ??
      new Replication(this, this.wires, (node, change) => node.moves.wrote(change));
    this.streams = new Streams(this, this.wires, (end) => end.node.moves.accept(end));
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
      node.masterSeenAtMs = 0; // it has followed for long
      this.feed(node, {
        type: "replication",
        facts: { ...NOTHING_REPLICATED, masterLastSeenAtMs: START_MS },
      });
      node.origin = this.nameOf(myself.masterId ?? undefined)!;
    }
    if (saved !== undefined) this.runUntil("agreed", 10_000);
  }

  node(name: string): SimNode {
    const node = this.nodes.find((candidate) => candidate.name === name);
    if (node === undefined) throw new Error(`no node ${name}`);
    return node;
  }

  get sentMessages(): number {
    return this.wires.sentMessages;
  }

  get sentBytes(): number {
    return this.wires.sentBytes;
  }

  nameOf(id: NodeId | undefined): string | undefined {
    return this.nodes.find((node) => node.running && node.id === id)?.name;
  }

  // --- Running ------------------------------------------------------------------------------------------------

  /** Runs for a stretch of virtual time. */
  run(forMs: number): void {
    const endMs = this.nowMs + forMs;
    while (this.#queue.nextAtMs <= endMs) this.#runNext();
    this.nowMs = endMs;
  }

  /** Runs until the condition holds after some event. @returns how long it took. Throws when it takes too long */
  runUntil(condition: "agreed" | (() => boolean), withinMs: number): number {
    const startMs = this.nowMs;
    const holds = condition === "agreed" ? () => this.disagreement() === undefined : condition;
    let checkedAtMs = -Infinity;
    for (;;) {
      if (this.nowMs - checkedAtMs >= 1) {
        if (holds()) break;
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

  /** Runs something that takes its time beside everything else. @returns ends it where it stands */
  spawn(script: Script): () => void {
    let stopped = false;
    const go = (): void => {
      if (stopped) return;
      const { value, done } = script.next();
      if (done !== true) this.later(value, go);
    };
    this.later(0, go);
    return () => {
      stopped = true;
    };
  }

  later(delayMs: number, run: () => void): void {
    this.#queue.add(this.nowMs + delayMs, run);
  }

  fail(what: string): never {
    const story = this.#transcript.toText((id) => this.nodes.find((node) => node.id === id)?.name);
    throw new Error(`seed ${this.config.seed}, at ${Math.round(this.nowMs)} ms: ${what}\n${story}`);
  }

  #runNext(): void {
    const work = this.#queue.take();
    this.nowMs = work.atMs;
    work.run();
  }

  /** Why the running nodes do not see the same cluster, if they do not: members, roles, owners, health. */
  disagreement(): string | undefined {
    const running = this.nodes.filter((node) => node.running);
    const ill = running.find(({ machine: { state } }) => !state.ok && state.slots.assigned === SLOT_COUNT);
    if (ill !== undefined) return `${ill.name} is not ok`; // what follows takes its time among hundreds
    const ids = new Set(running.map(({ id }) => id));
    const [first] = running;
    for (const node of running) {
      let seenCount = 0;
      for (const seen of node.machine.state.nodes.values()) {
        if (ids.has(seen.id)) seenCount++;
        else if (seen.slotCount > 0) return `${node.name} sees slots at ${seen.id}, which is gone`;
      }
      if (seenCount !== running.length) return `${node.name} sees ${seenCount} nodes`;
      for (const id of ids) {
        const [seen, reference] = [node, first!].map(({ machine }) => machine.state.nodes.get(id)!);
        if (!isSeenAlike(seen!, reference!))
          return `${node.name} and ${first!.name} differ about ${this.nameOf(id)}`;
      }
    }
    return undefined;
  }

  ownerOf(slot: number): string | undefined {
    const owners = new Set(
      this.nodes.filter((n) => n.running).map((n) => this.nameOf(n.machine.state.slots.owner(slot)?.id)),
    );
    return owners.size === 1 ? [...owners][0] : undefined;
  }

  // --- What tests do to it ------------------------------------------------------------------------------------

  ask(name: string, request: ClusterRequest): Answer {
    const node = this.node(name);
    if (node.unsaved) this.#saveLate(node);
    if (request.type === "failover" && request.how !== "normal") node.forcedUntilMs = this.nowMs + FORCED_MS;
    const { answer, effects } = this.ledger.watchRequest(node, request, () =>
      node.machine.ask(request, this.clockOf(node)),
    );
    this.#note(name, `is asked to ${describe(request)}: ${"error" in answer ? answer.error : "OK"}`);
    const fault = node.bus.perform(effects);
    this.invariants.stepped(node);
    return fault === undefined ? answer : unsaved(fault);
  }

  /** CLUSTER MEET. */
  introduce(name: string, to: string): void {
    const { ip, port } = this.node(to);
    this.ask(name, { type: "meet", ip, port, busPort: port + 10_000 });
  }

  /** All but the first node meet the first, in the same instant. */
  meetAll(): void {
    const [first, ...others] = this.nodes;
    for (const node of others) this.introduce(node.name, first!.name);
  }

  /**
   * Dies at once, forgetting all but its disk.
   * @param isMachineGone what its system had yet to write, or to send, is lost too
   */
  crash(name: string, isMachineGone = this.random() < 0.5): void {
    const node = this.node(name);
    this.#note(name, isMachineGone ? "loses its power" : "is killed");
    if (isMachineGone) node.disk = node.syncedDisk;
    node.running = false;
    node.asleep = undefined;
    node.incarnation++;
    node.sending.clear();
    node.writesPaused = false;
    this.wires.dropAll(node, isMachineGone);
    this.streams.dropAll(node);
    this.replication.died(node);
  }

  /** @param isLoading its data takes a while to load: `tellLoaded` ends that */
  restart(name: string, isLoading = false): void {
    const node = this.node(name);
    if (node.running) return;
    this.#note(name, "starts");
    this.#boot(node, parseNodesConf(node.disk));
    this.feed(node, { type: isLoading ? "loading" : "loaded" });
    if (!isLoading) node.moves.settle();
  }

  /** A node that does not run gets another address; what it saved of its own is replaced at its next start. */
  move(name: string, ip: string, port: number): void {
    const node = this.node(name);
    node.disk = node.disk.replace(`${node.ip}:${node.port}@`, `${ip}:${node.port}@`);
    node.syncedDisk = node.disk;
    node.ip = ip;
    node.port = port;
  }

  /** Its data set is in memory. */
  tellLoaded(name: string): void {
    this.feed(this.node(name), { type: "loaded" });
    this.node(name).moves.settle();
  }

  /** From now on nothing can be written to its disk. */
  fillDisk(name: string): void {
    this.#note(name, "has a full disk");
    this.node(name).diskFull = true;
  }

  freeDisk(name: string): void {
    const node = this.node(name);
    if (node.diskFull) this.#note(name, "has room on its disk");
    node.diskFull = false;
  }

  /** Stands still, as a stopped process does; its connections stay, and what comes in waits. */
  pause(name: string): void {
    this.#note(name, "stands still");
    this.node(name).asleep ??= [];
  }

  resume(name: string): void {
    const node = this.node(name);
    const waiting = node.asleep ?? [];
    if (node.asleep !== undefined) this.#note(name, "goes on");
    node.asleep = undefined;
    if (node.moves.isBusy && this.random() < 0.5) node.moves.tick(); // its timer may come first
    for (const run of waiting) this.tell(node, run);
  }

  /** From now on all it hears, and each of its ticks, comes late by up to so much. */
  slow(name: string, lagMs: number): void {
    const node = this.node(name);
    if (node.lagMs !== lagMs) this.#note(name, `is late by up to ${lagMs} ms`);
    node.lagMs = lagMs;
  }

  jumpClock(name: string, byMs: number): void {
    this.#note(name, `has its clock set by ${byMs} ms`);
    this.node(name).clockShiftMs += byMs;
  }

  /** What `from` sends is lost, and it cannot connect. One way. */
  cut(from: string, to: string): void {
    this.#note(from, `reaches ${to} no more`);
    this.wires.cut(from, to);
  }

  partition(side: readonly string[]): void {
    this.#note("", `${side.join(", ")} are cut off from the others`);
    for (const a of this.nodes) {
      for (const b of this.nodes)
        if (side.includes(a.name) !== side.includes(b.name)) this.wires.cut(a.name, b.name);
    }
  }

  heal(): void {
    this.#note("", "all reach each other");
    this.wires.heal();
  }

  /** Breaks a random connection; both ends are told. */
  breakLink(): void {
    const connection = this.wires.any();
    if (connection !== undefined) this.wires.break(connection);
  }

  /** A random connection goes dead, and nobody is told: what is sent on it is lost. */
  freezeLink(): void {
    const connection = this.wires.any();
    if (connection !== undefined) this.wires.freeze(connection);
  }

  #note(who: string, what: string): void {
    this.#transcript.note(this.nowMs, who, what);
  }

  // --- The shell ----------------------------------------------------------------------------------------------

  #addNode(name: string): void {
    const n = this.nodes.length + 1;
    const node = new SimNode(name, `10.0.${n >> 8}.${n & 255}`, 7000 + n);
    node.speaksCompact = this.config.compact ?? (this.config.seed + this.nodes.length) % 4 !== 0;
    this.nodes.push(node);
  }

  #options(node: SimNode): ClusterOptions {
    return {
      ...DEFAULT_OPTIONS,
      port: node.port,
      busPort: node.port + 10_000,
      nodeTimeoutMs: this.config.nodeTimeoutMs ?? 2000,
      ...this.config.options,
    };
  }

  #boot(node: SimNode, saved: NodesConf): void {
    node.running = true;
    node.incarnation++;
    node.following = undefined;
    node.masterSeenAtMs = undefined;
    const view = {
      countKeysInSlot: (slot: number) => node.keys.countIn(slot),
      isEmpty: () => node.keys.size === 0,
      isDurable: () => true,
      replicationOffset: () => node.offset,
      interest: () => node.listener.interest,
    };
    node.moves = new NodeMoves(this, node);
    const random = seeded(Math.floor(this.random() * 2 ** 32));
    const nowMs = this.clockOf(node);
    const machine = createMachine(saved, random, this.#options(node), view, nowMs);
    node.machine = new WatchedMachine(machine, node.speaking, (message, deferredCollisions) =>
      this.invariants.heard(node, message, deferredCollisions),
    );
    node.epochSeen = 0;
    const handlers: BusHandlers = {
      save: (when) => this.#save(node, when),
      carryOut: (effect) => this.#carryOut(node, effect),
    };
    node.bus = new ClusterBus(node.machine, this.wires.transportOf(node), handlers, node.speaksCompact);
    node.bus.perform(node.machine.start(nowMs));
    this.invariants.stepped(node);
    this.#tick(node, node.incarnation, this.random() * TICK_MS);
  }

  #tick(node: SimNode, incarnation: number, afterMs: number): void {
    this.#queue.add(this.nowMs + afterMs, () => {
      if (!node.running || node.incarnation !== incarnation) return;
      if (node.unsaved) this.#saveLate(node);
      this.#reportReplication(node);
      if (node.awake) node.bus.tick();
      if (node.awake) node.moves.tick();
      this.#tick(node, incarnation, TICK_MS + (node.lagMs === 0 ? 0 : this.random() * node.lagMs));
    });
  }

  /** What was put off, or could not be saved before. */
  #saveLate(node: SimNode): void {
    if (node.diskFull) return this.feed(node, { type: "saveFailed", reason: DISK_FULL, ofStep: false });
    node.disk = node.syncedDisk = formatNodesConf(node.machine.state);
    node.unsaved = false;
    this.feed(node, { type: "saved" });
  }

  /** A real node tells its machine each time. To save time, a report without news is left out; never one that siblings may wait for. */
  #reportReplication(node: SimNode): void {
    if (!node.awake) return;
    const facts = this.replication.report(node, this.clockOf(node));
    const { offset, masterLinkUp, writesPaused } = node.machine.state.replication;
    const isAsBefore =
      facts.offset === offset && facts.masterLinkUp === masterLinkUp && facts.writesPaused === writesPaused;
    if (isAsBefore && facts.acked === undefined && (masterLinkUp || node.following === undefined)) return;
    this.feed(node, { type: "replication", facts });
  }

  clockOf(node: SimNode): number {
    return Math.floor(START_MS + this.nowMs + node.clockShiftMs);
  }

  tell(node: SimNode, run: () => void): void {
    if (!node.running) return;
    if (node.asleep !== undefined) return void node.asleep.push(run);
    run();
    this.ledger.forcedClaims.noteStep(node);
    this.invariants.stepped(node);
  }

  feed(node: SimNode, event: ClusterEvent): void {
    this.tell(node, () => node.bus.feed(event));
  }

  /** @returns why it could not */
  #save(node: SimNode, when: Parameters<BusHandlers["save"]>[0]): string | undefined {
    // What need not be on disk now is put off to the next tick, and so lost in a crash before it.
    node.unsaved = true;
    if (when === "soon") return undefined;
    if (node.diskFull) return DISK_FULL;
    node.disk = formatNodesConf(node.machine.state);
    if (when === "now") node.syncedDisk = node.disk;
    node.unsaved = when === "briefly";
    if (node.machine.state.saveFault !== undefined) this.later(0, () => this.feed(node, { type: "saved" }));
    return undefined;
  }

  #carryOut(node: SimNode, effect: NodeEffect): void {
    switch (effect.type) {
      case "replicateFrom":
        this.ledger.follows(node);
        return this.replication.follow(node, effect.node, effect.sharesHistory);
      case "promote": {
        const { following } = node;
        this.replication.promote(node);
        node.moves.settle();
        this.invariants.tookOver(node, following);
        return this.ledger.tookOver(node, following);
      }
      case "emptyKeyspace":
        return this.replication.empty(node);
      case "deleteSlotKeys":
        for (const slot of effect.slots) {
          this.ledger.deletes(node, slot);
          for (const key of node.keys.in(slot))
            this.replication.write(node, { slot, key, version: undefined });
        }
        return;
      case "disownSlotKeys":
        return; // nobody caches
      case "pauseWrites":
        node.writesPaused = true;
        this.#queue.add(this.nowMs, () => this.#reportReplication(node));
        return;
      case "withholdAcks":
        this.replication.withholdAcks(node, effect.on);
        return this.#reportReplication(node);
      case "resumeWrites":
        node.writesPaused = false;
        return;
      case "log":
        if (effect.level === "notice" || effect.level === "warning") this.#note(node.name, effect.text);
        if (effect.text.startsWith("Failover election won")) this.invariants.won(node);
        node.log.push(effect.text);
        return;
      case "deliver":
        return node.listener.deliver(effect.channel, effect.payload);
      case "epochReserved":
        return this.later(0, () => this.tell(node, () => node.moves.tick()));
      case "subscriptionsKnown":
      case "routesChanged":
        return;
      default:
        effect satisfies never;
    }
  }

  /** nodes.conf of a cluster that agreed long ago. */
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
