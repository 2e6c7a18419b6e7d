// A deterministic simulator for Sentinel. It runs the production sentinel state machine against simulated
// servers in virtual time. Connections have delays and can break or be partitioned. Processes can crash and
// restart from their saved state.
//
// After every step of a state machine, the simulator checks three invariants per master and epoch: a sentinel
// votes at most once, at most one sentinel leads the failover, and at most one replica is promoted.
import {
  readingOrder,
  readLine,
  savedId,
  type SentinelLine,
  writeLines,
} from "../../../src/sentinel/configuration.ts";
import type { SentinelEffect, SentinelEvent } from "../../../src/sentinel/events.ts";
import { handleHello } from "../../../src/sentinel/hello.ts";
import { HELLO_CHANNEL } from "../../../src/sentinel/connections.ts";
import { SentinelMachine } from "../../../src/sentinel/machine.ts";
import { currentAddress } from "../../../src/sentinel/phase.ts";
import { withoutUnsavedVote, viewOfMaster } from "../../../src/sentinel/requests.ts";
import { ScriptQueue } from "../../../src/sentinel/scripts.ts";
import { SentinelState } from "../../../src/sentinel/state.ts";
import type { StepContext } from "../../../src/sentinel/step-context.ts";
import type { ReplyValue } from "../../../src/resp/reply-reader.ts";
import { Random } from "../../support/random.ts";
import { EventQueue } from "../event-queue.ts";
import { SimServer } from "./server.ts";

const START_MS = 1_700_000_000_000;
const TICK_MS = 50;
const REPLICATION_MS = 100;
export const MASTER = "mymaster";
/** Name of the optional second master. Its ports are `PORTS_APART` above those of the first master. */
const OTHER_MASTER = "other";
const PORTS_APART = 100;

export interface SentinelWorldOptions {
  readonly seed: number;
  readonly sentinels: number;
  /** Number of replicas per master. */
  readonly replicas: number;
  /**
   * Number of monitored masters. Default: 1. The first master is named `s0` and its replicas `s1`, `s2`, ….
   * The second master is named `t0` and its replicas `t1`, `t2`, ….
   */
  readonly masters?: 1 | 2;
  readonly quorum?: number;
  readonly downAfterMs?: number;
  readonly failoverTimeoutMs?: number;
  /** Range of the random one-way delay of each message. A connection preserves order. Default: 1 ms. */
  readonly delayMs?: readonly [number, number];
}

interface Connection {
  readonly from: SimSentinel;
  readonly to: SimSentinel | SimServer;
  /** The sentinel's ID for this connection. Undefined once the connection is broken. */
  channel: number | undefined;
  isSubscribed: boolean;
  readyAtMs: number;
}

export class SimSentinel {
  isRunning = false;
  diskIsFull = false;
  clockShiftMs = 0;
  incarnation = 0;
  disk: readonly SentinelLine[] = [];
  machine!: SentinelMachine;
  readonly log: string[] = [];

  constructor(
    readonly name: string,
    readonly port: number,
  ) {}
}

export class SentinelWorld {
  nowMs = 0;
  readonly sentinels: SimSentinel[] = [];
  readonly servers: SimServer[] = [];
  readonly random: Random;
  /** Outcomes that must never change, keyed by a description such as `vote of w0 on mymaster in epoch 3`. */
  readonly #facts = new Map<string, string>();
  readonly #queue = new EventQueue();
  #connections: Connection[] = [];
  readonly #cuts = new Set<string>();

  constructor(readonly options: SentinelWorldOptions) {
    this.random = new Random(options.seed);
    for (const master of this.names.keys()) {
      const first = 6379 + master * PORTS_APART;
      for (let i = 0; i <= options.replicas; i++) {
        const server = new SimServer(`${"st"[master]}${i}`, first + i);
        if (i > 0) server.follows = first;
        this.servers.push(server);
      }
    }
    const {
      quorum = Math.floor(options.sentinels / 2) + 1,
      downAfterMs = 1000,
      failoverTimeoutMs = 10_000,
    } = options;
    for (let i = 0; i < options.sentinels; i++) {
      const sentinel = new SimSentinel(`w${i}`, 26_379 + i);
      sentinel.disk = this.names.flatMap((name, master) => [
        ["monitor", name, "127.0.0.1", String(6379 + master * PORTS_APART), String(quorum)],
        ["down-after-milliseconds", name, String(downAfterMs)],
        ["failover-timeout", name, String(failoverTimeoutMs)],
      ]);
      this.sentinels.push(sentinel);
      this.#boot(sentinel);
    }
    this.#replicate();
    this.runUntil(() => this.disagreement() === undefined, 30_000);
  }

  // --- Time -----------------------------------------------------------------------------------------------------

  run(forMs: number): void {
    const endMs = this.nowMs + forMs;
    while (this.#queue.nextAtMs <= endMs) this.#next();
    this.nowMs = endMs;
  }

  /** Runs until the condition is true and returns the elapsed milliseconds. Throws on timeout. */
  runUntil(condition: () => boolean, withinMs: number): number {
    const startMs = this.nowMs;
    while (!condition()) {
      if (this.#queue.nextAtMs > startMs + withinMs)
        throw new Error(
          `seed ${this.options.seed}: not within ${withinMs} ms: ${this.disagreement() ?? condition}`,
        );
      this.#next();
    }
    return this.nowMs - startMs;
  }

  later(delayMs: number, run: () => void): void {
    this.#queue.add(this.nowMs + delayMs, run);
  }

  #next(): void {
    const { atMs, run } = this.#queue.take();
    this.nowMs = atMs;
    run();
  }

  // --- Fault injection and queries -------------------------------------------------------------------------

  get names(): readonly string[] {
    return this.options.masters === 2 ? [MASTER, OTHER_MASTER] : [MASTER];
  }

  get all(): readonly (SimSentinel | SimServer)[] {
    return [...this.sentinels, ...this.servers];
  }

  find(name: string): SimSentinel | SimServer {
    const found = this.all.find((each) => each.name === name);
    if (found === undefined) throw new Error(`no sentinel or server is named ${name}`);
    return found;
  }

  crash(name: string): void {
    const found = this.find(name);
    if (!found.isRunning) return;
    found.isRunning = false;
    if (found instanceof SimSentinel) found.incarnation++;
    for (const connection of this.#connections)
      if (connection.from === found || connection.to === found) this.#break(connection);
  }

  restart(name: string): void {
    const found = this.find(name);
    if (found.isRunning) return;
    if (found instanceof SimSentinel) this.#boot(found);
    else found.restart();
  }

  /** Drops all traffic between two processes, in both directions. */
  cut(a: string, b: string): void {
    this.#cuts.add(`${a} ${b}`).add(`${b} ${a}`);
  }

  /** Makes a sentinel's saves fail until `freeDisk`. */
  fillDisk(name: string): void {
    this.#sentinel(name).diskIsFull = true;
  }

  freeDisk(name: string): void {
    this.#sentinel(name).diskIsFull = false;
  }

  jumpClock(name: string, byMs: number): void {
    this.#sentinel(name).clockShiftMs += byMs;
  }

  #sentinel(name: string): SimSentinel {
    const found = this.find(name);
    if (!(found instanceof SimSentinel)) throw new Error(`${name} is not a sentinel`);
    return found;
  }

  heal(): void {
    this.#cuts.clear();
  }

  /** Returns the master that all running sentinels report, or undefined if they disagree. */
  masterOf(name: string): SimServer | undefined {
    const ports = new Set(
      this.sentinels
        .filter(({ isRunning }) => isRunning)
        .map(({ machine }) => currentAddress(machine.state.masters.get(name)!).port),
    );
    const [port] = ports;
    return ports.size === 1 ? this.servers.find((server) => server.port === port) : undefined;
  }

  get master(): SimServer | undefined {
    return this.masterOf(MASTER);
  }

  /**
   * Returns the reason why the running sentinels and servers have not converged, or undefined if they have.
   */
  disagreement(): string | undefined {
    for (const name of this.names) {
      const found = this.#disagreementOn(name);
      if (found !== undefined) return `${name}: ${found}`;
    }
    return undefined;
  }

  #disagreementOn(master: string): string | undefined {
    const current = this.masterOf(master);
    if (current === undefined) return "sentinels see different masters";
    if (!current.isRunning) return `the master ${current.name} is down`;
    if (current.follows !== undefined)
      return `the master ${current.name} is a replica of port ${current.follows}`;
    const stray = this.servers.find(
      (server) =>
        server !== current &&
        server.name[0] === current.name[0] &&
        server.isRunning &&
        (server.follows !== current.port || !server.isLinked),
    );
    if (stray !== undefined)
      return `${stray.name} is not connected to the master (its master port is ${stray.follows})`;
    for (const { name, isRunning, machine } of this.sentinels) {
      if (!isRunning) continue;
      const { failover, sentinels, replicas, isDown } = machine.state.masters.get(master)!;
      if (failover.phase !== "none") return `${name} is failing over`;
      if (isDown) return `${name} sees the master as down`;
      if (sentinels.size !== this.sentinels.length - 1)
        return `${name} knows ${sentinels.size} other sentinels`;
      if (replicas.size !== this.options.replicas) return `${name} knows ${replicas.size} replicas`;
    }
    return undefined;
  }

  fail(what: string): never {
    throw new Error(`seed ${this.options.seed}, at ${Math.round(this.nowMs)} ms: ${what}`);
  }

  // --- Replication ----------------------------------------------------------------------------------------------

  #replicate(): void {
    for (const server of this.servers.filter(({ isRunning }) => isRunning)) {
      if (server.follows === undefined) {
        server.offset += 10;
        continue;
      }
      const master = this.servers.find(({ port }) => port === server.follows);
      const isReached =
        master?.isRunning === true &&
        (master.follows === undefined || master.isLinked) &&
        !this.#isCut(server, master);
      if (isReached) server.offset = master.offset;
      else if (server.isLinked) server.linkDownSinceMs = this.#clock();
      server.isLinked = isReached;
    }
    this.later(REPLICATION_MS, () => this.#replicate());
  }

  // --- Sentinels ------------------------------------------------------------------------------------------------

  #clock(sentinel?: SimSentinel): number {
    return Math.floor(START_MS + this.nowMs + (sentinel?.clockShiftMs ?? 0));
  }

  #boot(sentinel: SimSentinel): void {
    const id = savedId(sentinel.disk) ?? this.random.bytes(20).toString("hex");
    const environment = { port: sentinel.port, password: "", isExecutable: () => true };
    const state = new SentinelState(id, environment, new ScriptQueue());
    for (const line of sentinel.disk.toSorted((a, b) => readingOrder(a) - readingOrder(b))) {
      const error = readLine(state, line, this.#clock(sentinel));
      if (error !== undefined) this.fail(`${sentinel.name} cannot read '${line.join(" ")}': ${error}`);
    }
    const random = new Random(this.random.below(2 ** 31));
    sentinel.machine = new SentinelMachine(state, () => random.unit(), this.#clock(sentinel));
    sentinel.isRunning = true;
    const { incarnation } = sentinel;
    this.#execute(sentinel, sentinel.machine.start(this.#clock(sentinel)));
    const tick = (): void => {
      if (!sentinel.isRunning || sentinel.incarnation !== incarnation) return;
      this.feed(sentinel, { type: "tick" });
      this.later(TICK_MS, tick);
    };
    this.later(this.random.unit() * TICK_MS, tick);
  }

  feed(sentinel: SimSentinel, event: SentinelEvent): void {
    this.#execute(sentinel, sentinel.machine.step(event, this.#clock(sentinel)));
  }

  /** Runs an external request on a sentinel's state machine, executes the effects and returns the result. */
  ask<Answer>(sentinel: SimSentinel, decide: (step: StepContext) => Answer): Answer {
    const { answer, effects } = sentinel.machine.runRequest(decide, this.#clock(sentinel));
    this.#execute(sentinel, effects);
    return answer;
  }

  #execute(sentinel: SimSentinel, effects: readonly SentinelEffect[]): void {
    let after: SentinelEvent | undefined;
    for (const effect of effects) {
      switch (effect.type) {
        case "persist":
          if (!sentinel.diskIsFull) sentinel.disk = writeLines(sentinel.machine.state);
          after = sentinel.diskIsFull ? { type: "saveFailed", reason: "No space left" } : { type: "saved" };
          break;
        case "connect":
          this.#connect(sentinel, effect.channel, effect.port);
          break;
        case "disconnect":
          this.#connections = this.#connections.filter(
            (connection) => connection.from !== sentinel || connection.channel !== effect.channel,
          );
          break;
        case "send":
          this.#send(sentinel, effect.channel, effect.request);
          break;
        case "event":
          sentinel.log.push(`${Math.round(this.nowMs)} ${effect.name} ${effect.text}`);
          break;
        case "crash":
          this.crash(sentinel.name);
          return;
        default:
      }
    }
    this.#check(sentinel);
    if (after !== undefined) this.feed(sentinel, after);
  }

  #assertUnchanged(when: string, what: string): void {
    const before = this.#facts.get(when);
    if (before !== undefined && before !== what) this.fail(`${when} changed from ${before} to ${what}`);
    this.#facts.set(when, what);
  }

  #check({ name, machine }: SimSentinel): void {
    for (const { name: master, failover, votedFor, voteEpoch } of machine.state.masters.values()) {
      // A candidate's vote for itself counts as its vote in that epoch.
      if (failover.phase === "electing" && failover.isRequestSent)
        this.#assertUnchanged(`vote of ${name} on ${master} in epoch ${voteEpoch}`, String(votedFor));
      if (failover.phase !== "promoting" && failover.phase !== "promoted") continue;
      const { epoch, replica, isForced } = failover;
      if (isForced) continue; // SENTINEL FAILOVER has no election
      this.#assertUnchanged(`leader for ${master} in epoch ${epoch}`, name);
      this.#assertUnchanged(`promoted replica for ${master} in epoch ${epoch}`, replica.name);
    }
  }

  // --- Connections ----------------------------------------------------------------------------------------------

  #isCut(a: { readonly name: string }, b: { readonly name: string }): boolean {
    return this.#cuts.has(`${a.name} ${b.name}`);
  }

  #delay(): number {
    const [min, max] = this.options.delayMs ?? [1, 1];
    return min + this.random.unit() * (max - min);
  }

  #connect(from: SimSentinel, channel: number, port: number): void {
    const to = this.all.find((each) => each.port === port);
    if (to === undefined) return this.fail(`no process listens on port ${port}`);
    const connection: Connection = { from, to, channel, isSubscribed: false, readyAtMs: this.nowMs };
    this.#connections.push(connection);
    this.later(this.#delay(), () => {
      if (connection.channel === undefined || !this.#connections.includes(connection)) return;
      if (this.#isCut(from, to)) return; // the attempt hangs until the sentinel times out
      if (to.isRunning) this.feed(from, { type: "connected", channel, localIp: "127.0.0.1" });
      else this.#break(connection);
    });
  }

  /** Breaks a connection. The sentinel sees the close after a network delay. */
  #break(connection: Connection): void {
    const { channel, from } = connection;
    if (channel === undefined) return;
    connection.channel = undefined;
    const { incarnation } = from;
    this.later(this.#delay(), () => {
      const isOpen = this.#connections.includes(connection);
      this.#connections = this.#connections.filter((other) => other !== connection);
      if (isOpen && from.isRunning && from.incarnation === incarnation)
        this.feed(from, { type: "closed", channel });
    });
  }

  breakRandomConnection(): void {
    if (this.#connections.length > 0) this.#break(this.random.pick(this.#connections));
  }

  #send(from: SimSentinel, channel: number, request: readonly string[]): void {
    const connection = this.#connections.find((each) => each.from === from && each.channel === channel);
    if (connection !== undefined) this.#transmit(connection, () => this.#answer(connection, request));
  }

  /**
   * Calls `run` after a network delay, in order with the connection's earlier messages. Skips the call if the
   * connection is broken or partitioned by then.
   */
  #transmit(connection: Connection, run: () => void): void {
    connection.readyAtMs = Math.max(connection.readyAtMs, this.nowMs + this.#delay());
    this.#queue.add(connection.readyAtMs, () => {
      if (
        connection.channel === undefined ||
        this.#isCut(connection.from, connection.to) ||
        !this.#connections.includes(connection)
      )
        return;
      run();
    });
  }

  #reply(connection: Connection, value: ReplyValue): void {
    this.#transmit(connection, () => {
      const { channel, from } = connection;
      if (channel !== undefined && from.isRunning) this.feed(from, { type: "replied", channel, value });
    });
  }

  #answer(connection: Connection, request: readonly string[]): void {
    const { to } = connection;
    if (!to.isRunning) return;
    const [command = "", channel = "", text = ""] = request;
    if (to instanceof SimSentinel) return this.#reply(connection, this.#answerOf(to, request));
    if (command === "SUBSCRIBE") {
      connection.isSubscribed = true;
      return this.#reply(connection, ["subscribe", channel, 1]);
    }
    if (command === "PUBLISH") {
      for (const other of this.#connections)
        if (other.to === to && other.isSubscribed) this.#reply(other, ["message", channel, text]);
    }
    const replicas = this.servers.filter(
      ({ follows, isLinked, isRunning }) => follows === to.port && isLinked && isRunning,
    );
    this.#reply(connection, to.answer(request, replicas, this.#clock()));
  }

  #answerOf(sentinel: SimSentinel, request: readonly string[]): ReplyValue {
    switch (request[0]) {
      case "PING":
        return "PONG";
      case "PUBLISH":
        if (request[1] === HELLO_CHANNEL) this.ask(sentinel, (step) => handleHello(step, request[2] ?? ""));
        return 1;
      case "SENTINEL": {
        const [, , ip = "", at = "", wanted = "", actor = "*"] = request;
        const view = this.ask(sentinel, (step) =>
          viewOfMaster(step, ip, Number(at), Number(wanted), actor === "*" ? undefined : actor),
        );
        const { isDown, leader, epoch } = withoutUnsavedVote(sentinel.machine.state, view);
        const master = sentinel.machine.state.masterAt({ host: ip, port: Number(at) });
        if (leader !== undefined)
          this.#assertUnchanged(`vote of ${sentinel.name} on ${master?.name} in epoch ${epoch}`, leader);
        return [isDown ? 1 : 0, leader ?? "*", epoch];
      }
      default:
        return "OK";
    }
  }
}
