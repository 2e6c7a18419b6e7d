// A simulated cluster with named nodes, for scenarios that inject a fault at an exact step of a protocol.
//
// The masters are m0, m1, …. The replicas of m0 are r0a, r0b, …. Masters without slots are s0, s1, ….
// Commands go over RESP. Conditions read the nodes' state directly, so they work on unreachable nodes too.
import { ownRecord } from "../../../../../src/cluster/failover/in-sync/records.ts";
import { isMaster } from "../../../../../src/cluster/node.ts";
import type { ClusterState } from "../../../../../src/cluster/state.ts";
import { tagsFor } from "../../../../support/load/slots.ts";
import { IS_LONG_RUN } from "../../../../support/repetitions.ts";
import type { Plain } from "../../../../support/resp.ts";
import { findDisagreement } from "../../../agreement.ts";
import type { Simulation } from "../../../io/simulation.ts";
import { Cluster } from "../../cluster.ts";
import { PORT } from "../../connection.ts";
import { type Directives, fieldsOf, type Server } from "../../server.ts";
import { scenario } from "../../steps.ts";

export const NODE_TIMEOUT_MS = 2000;
/** With these directives, a node restarts with every write that it has applied. */
export const DURABLE: Directives = { appendonly: "yes", appendfsync: "always" };
/** With these directives, no write waits for a replica, and a replica that lags or has restarted can be elected. */
export const ASYNC: Directives = { "async-replication": "yes" };
/** The network adds up to this much random delay. */
const JITTER_MS = 0.5;

export interface Layout {
  /** The number of replicas of each master, at most four. */
  readonly replicas: readonly number[];
  /** The number of masters without slots. Default: 0. */
  readonly spares?: number;
  /** One-way delay between nodes. Default: 10. */
  readonly delayMs?: number;
  readonly directives?: Directives;
}

/** Declares a scenario that runs `body` on a new testbed. */
export function bedScenario(name: string, layout: Layout, body: (bed: Testbed) => Promise<void>): void {
  scenario(name, async (sim) => body(await Testbed.start(sim, layout)));
}

/** Declares a scenario only in a soak. Another scenario must cover the feature outside a soak. */
export const longBedScenario: typeof bedScenario = IS_LONG_RUN ? bedScenario : () => {};

const tags = new Map<number, string>();

/** Returns the name of a key in the slot. */
export function keyIn(slot: number, suffix: string | number): string {
  if (!tags.has(slot)) tags.set(slot, tagsFor([slot])[0]!);
  return `{${tags.get(slot)}}${suffix}`;
}

export class Testbed {
  readonly #servers = new Map<string, Server>();
  #heals: (() => void)[] = [];

  private constructor(
    readonly sim: Simulation,
    readonly cluster: Cluster,
    private readonly delayMs: number,
  ) {}

  static async start(sim: Simulation, layout: Layout): Promise<Testbed> {
    const { replicas, spares = 0, delayMs = 10 } = layout;
    const directives = { "cluster-node-timeout": NODE_TIMEOUT_MS, ...layout.directives };
    const cluster = await Cluster.start(sim, { masters: replicas.length, directives });
    const bed = new Testbed(sim, cluster, delayMs);
    for (const [i, count] of replicas.entries()) {
      const shard = cluster.shards[i]!;
      bed.#add(`m${i}`, shard[0]!);
      for (const letter of "abcd".slice(0, count)) {
        const replica = await bed.#join(`r${i}${letter}`);
        await cluster.retry(replica, "CLUSTER", "REPLICATE", shard[0]!.id);
        shard.push(replica);
      }
    }
    for (let i = 0; i < spares; i++) cluster.shards.push([await bed.#join(`s${i}`)]);
    await cluster.untilHealthy();
    for (const from of cluster.servers)
      for (const to of cluster.servers) sim.network.route(from.host, to.host).extraDelayMs = delayMs;
    return bed;
  }

  #add(name: string, server: Server): void {
    this.sim.note(`* ${server.name} is ${name}`);
    this.#servers.set(name, server);
  }

  async #join(name: string): Promise<Server> {
    const server = await this.cluster.joinServer();
    this.#add(name, server);
    return server;
  }

  get names(): string[] {
    return [...this.#servers.keys()];
  }

  get running(): string[] {
    return this.names.filter((name) => this.server(name).isRunning);
  }

  server(name: string): Server {
    const server = this.#servers.get(name);
    if (server === undefined) throw new Error(`no node is named ${name}`);
    return server;
  }

  nameOf(id: string | null | undefined): string | undefined {
    return this.names.find((name) => this.server(name).id === id);
  }

  /** Returns the cluster state of a running node. */
  state(name: string): Readonly<ClusterState> {
    return this.server(name).node!.cluster!.state;
  }

  isMaster(name: string): boolean {
    return this.server(name).isRunning && isMaster(this.state(name).myself);
  }

  masterOf(name: string): string | undefined {
    return this.nameOf(this.state(name).myself.masterId);
  }

  /** Returns true if the node owns the slot in its own view. */
  claims(name: string, slot: number): boolean {
    return this.isMaster(name) && this.state(name).slots.owner(slot) === this.state(name).myself;
  }

  /** Returns the slot's owner if all running nodes agree on it. */
  ownerOf(slot: number): string | undefined {
    const owners = new Set(this.running.map((name) => this.nameOf(this.state(name).slots.owner(slot)?.id)));
    return owners.size === 1 ? [...owners][0] : undefined;
  }

  /** Returns the in-sync list of the node's shard, as that node knows it. The names are sorted. */
  inSyncList(name: string): string[] {
    return (ownRecord(this.state(name))?.list ?? []).flatMap(({ id }) => this.nameOf(id) ?? []).toSorted();
  }

  /** Returns the nodes that the shard waits for, according to the node's INFO. The names are sorted. */
  async waitingFor(name: string): Promise<string[]> {
    const info = fieldsOf(await this.cluster.retry(this.server(name), "INFO", "replication"));
    const ids = info["in_sync_waiting_for"]?.split(" ") ?? [];
    return ids.map((id) => this.nameOf(id) ?? id).toSorted();
  }

  keyCount(name: string, slot: number, database = 0): number {
    return this.server(name).node!.keys.slots.countInSlot(slot, database);
  }

  /** Lists the migrating, importing and frozen slots of all running nodes. */
  openSlots(): string[] {
    return this.running.flatMap((name) => {
      const { migrating, importing, leaving } = this.state(name).slots;
      return [
        ...[...leaving].map(([slot, id]) => `${name}: [${slot} frozen for ${this.nameOf(id)}]`),
        ...[...migrating].map(([slot, id]) => `${name}: [${slot}->-${this.nameOf(id)}]`),
        ...[...importing].map(([slot, id]) => `${name}: [${slot}-<-${this.nameOf(id)}]`),
      ];
    });
  }

  disagreement(): string | undefined {
    return findDisagreement(this.running.map((name) => ({ name, state: this.state(name) })));
  }

  /** Returns the node's log lines that contain `text`, from line `from` of the transcript on. */
  logged(name: string, text: string, from = 0): string[] {
    const prefix = ` ${this.server(name).name} `;
    const wanted = this.sim.withNames(text);
    return this.sim.lines.slice(from).filter((line) => line.includes(prefix) && line.includes(wanted));
  }

  /** Waits for a condition. It is checked several times within one network delay. */
  until(isMet: () => boolean, timeoutMs: number): Promise<void> {
    return this.sim.until(String(isMet), isMet, timeoutMs, this.delayMs / 4);
  }

  async untilAgreed(timeoutMs: number): Promise<void> {
    if (!(await this.sim.poll(() => this.disagreement() === undefined, timeoutMs)))
      throw new Error(`after ${timeoutMs} ms, ${this.disagreement()}`);
  }

  /** Waits until a replica has finished its sync with its current master. */
  untilSynced(name: string, timeoutMs: number): Promise<void> {
    return this.until(() => this.state(name).replication.masterLinkUp, timeoutMs);
  }

  /** Sends a command and returns its reply. A word such as `$m0` stands for that node's ID. */
  call(name: string, line: string): Promise<Plain> {
    return this.server(name).call(...this.#words(name, line));
  }

  /** Like `call`, but rejects if the reply is an error. */
  must(name: string, line: string): Promise<Plain> {
    return this.server(name).must(...this.#words(name, line));
  }

  #words(name: string, line: string): string[] {
    this.sim.note(`* ${name} runs ${line}`);
    return line.split(" ").map((word) => (word.startsWith("$") ? this.server(word.slice(1)).id : word));
  }

  /** Writes `count` keys to a slot of a master. */
  async fill(name: string, slot: number, count: number): Promise<void> {
    for (let n = 0; n < count; n++) await this.server(name).must("SET", keyIn(slot, n), n);
  }

  /** Makes a master the owner of a range of slots without a migration, as `redis-cli --cluster fix` does. */
  async forceClaim(name: string, from: number, to = from): Promise<void> {
    for (const line of [`DELSLOTSRANGE ${from} ${to}`, `ADDSLOTSRANGE ${from} ${to}`, "BUMPEPOCH"])
      await this.must(name, `CLUSTER ${line}`);
  }

  kill(...names: readonly string[]): void {
    for (const name of names) this.server(name).kill();
  }

  restart(...names: readonly string[]): void {
    for (const name of names) this.server(name).start();
  }

  /** Pauses a node, like SIGSTOP. */
  pause(name: string): void {
    this.sim.note(`* pause ${name}`);
    this.server(name).process!.isPaused = true;
  }

  resume(name: string): void {
    this.sim.note(`* resume ${name}`);
    this.server(name).process!.isPaused = false;
  }

  /** Makes a replica stop reading from its master. Its bus links keep working, so it reconnects after two seconds or more. */
  stallReplication(name: string): void {
    this.sim.note(`* ${name} stops reading from its master`);
    for (const socket of this.sim.network.sockets)
      if (socket.localAddress === this.server(name).host && socket.remotePort === PORT) socket.pause();
  }

  /** Delays what one node sends to another on their open bus links. Replication keeps its speed. */
  delayBus(from: string, to: string, delayMs: number): void {
    this.sim.note(`* the bus from ${from} to ${to} is ${delayMs} ms slower`);
    for (const socket of this.sim.network.sockets) {
      const isBetween =
        socket.localAddress === this.server(from).host && socket.remoteAddress === this.server(to).host;
      if (isBetween && socket.localPort !== PORT && socket.remotePort !== PORT) socket.extraDelayMs = delayMs;
    }
  }

  /** Breaks a replica's link, and makes the master refuse a partial resync. */
  async forceFullSync(name: string): Promise<void> {
    await this.must(this.masterOf(name)!, "DEBUG CHANGE-REPL-ID");
    await this.must(name, "CLIENT KILL TYPE master");
  }

  fillDisk(name: string): void {
    this.sim.note(`* full disk on ${name}`);
    this.server(name).volume.capacityBytes = 0;
  }

  freeDisk(name: string): void {
    this.server(name).volume.capacityBytes = Infinity;
  }

  /** Delays everything that `from` sends to `to` from now on, until `heal`. Earlier data still arrives. */
  cut(from: string, to: string): void {
    const { network, scheduler, nowMs } = this.sim;
    const route = network.route(this.server(from).host, this.server(to).host);
    const heals = this.#heals;
    const lastSentAtMs = Math.max(nowMs, this.server(from).process!.localMs); // a busy process is ahead
    scheduler.at(
      lastSentAtMs + this.delayMs + JITTER_MS,
      () => heals === this.#heals && heals.push(route.cut()),
    );
  }

  /** Cuts both directions between the named nodes and all other nodes. */
  partition(...side: readonly string[]): void {
    this.sim.note(`* partition ${side.join(", ")} from the other nodes`);
    for (const a of this.names)
      for (const b of this.names) if (side.includes(a) !== side.includes(b)) this.cut(a, b);
  }

  heal(): void {
    this.sim.note("* all partitions heal");
    for (const heal of this.#heals) heal();
    this.#heals = [];
  }
}
