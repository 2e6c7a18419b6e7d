// Simulated hosts: the production agent of `slotmesh host` and its nodes. Only the supervision of processes and
// the files of the host itself are replaced.
import { HostAgent } from "../../../../src/admin/host/agent.ts";
import { failOverAll } from "../../../../src/admin/host/planned-failover.ts";
import { type HostRecord, type HostSettings, NEW_RECORD } from "../../../../src/admin/host/host.ts";
import { SharedState } from "../../../../src/admin/host/shared-state.ts";
import { LinkPool } from "../../../../src/client/link-pool.ts";
import { parseNodes } from "../../../support/cluster.ts";
import type { Argument, Plain } from "../../../support/resp.ts";
import { Process } from "../../io/scheduler.ts";
import type { Simulation } from "../../io/simulation.ts";
import { NODE_TIMEOUT_MS, untilSolved } from "../cluster.ts";
import { Connection, isError } from "../connection.ts";
import { type Directives, Server } from "../server.ts";

export const FIRST_PORT = 7000;
const REPLY_TIMEOUT_MS = 1000;

export interface HostsOptions {
  /** Number of hosts in the list of peers. */
  readonly hosts: number;
  readonly nodes: number;
  readonly replicas: number;
  /** True to list the hosts by name. */
  readonly hasNames?: boolean;
  readonly directives?: Directives;
}

interface Run {
  readonly process: Process;
  readonly agent: HostAgent;
  readonly pool: LinkPool;
  readonly state: SharedState;
  readonly settings: HostSettings;
}

export class SimHost {
  ip = "";
  servers: Server[] = [];
  record: HostRecord = NEW_RECORD;
  /** Replaces the group's list of peers. */
  peers: readonly SimHost[] | undefined;
  /** False to start without `--replicas`. */
  hasReplicasFlag = true;
  #run: Run | undefined;
  #isStopping = false;

  constructor(
    private readonly group: SimHosts,
    readonly name: string,
    private readonly nodes: number,
  ) {
    this.move();
    this.wipe();
  }

  get isRunning(): boolean {
    return this.#run !== undefined;
  }

  /** The reason why the host is not ready. */
  get problem(): string | undefined {
    if (this.#run === undefined) return "not running";
    return this.#isStopping ? "stopping" : this.#run.agent.problem;
  }

  /** Checks the nodes now, as `GET /ready` does, and returns `problem`. */
  async probe(): Promise<string | undefined> {
    const run = this.#run;
    let isChecked = false;
    run?.process.post(() => void run.agent.checkNodes().then(() => (isChecked = true)));
    await this.group.sim.until("the nodes are checked", () => isChecked || run?.process.isAlive !== true);
    return this.problem;
  }

  get masters(): Server[] {
    return this.servers.filter(({ isMaster }) => isMaster);
  }

  /** Gives the stopped host an empty disk. */
  wipe(): void {
    const { sim } = this.group;
    for (const { host } of this.servers) sim.network.addresses.set(host, "abandoned");
    this.servers = Array.from({ length: this.nodes }, () => new Server(sim, this.group.nextNumber()));
    this.record = NEW_RECORD;
    this.move(this.ip);
  }

  /** Gives the stopped host another address. */
  move(ip = `127.0.2.${this.group.nextNumber()}`): void {
    const { network, dns } = this.group.sim;
    this.ip = ip;
    for (const { host } of this.servers) network.addresses.set(host, ip);
    dns.records.set(this.name, [ip]);
  }

  start(): this {
    const { group, ip } = this;
    const { sim, options } = group;
    const listed = this.peers ?? group.hosts.slice(0, options.hosts);
    const peers = listed.map((peer) => ({ host: options.hasNames ? peer.name : peer.ip, port: FIRST_PORT }));
    const settings = {
      ip,
      peers,
      ports: this.servers.map((_, i) => FIRST_PORT + i),
      replicas: this.hasReplicasFlag ? options.replicas : undefined,
    };
    const process = new Process(sim.scheduler, this.servers[0]!.host);
    const pool = new LinkPool(() => ({}), REPLY_TIMEOUT_MS);
    const { ask } = pool;
    const counted: typeof ask = async (address, ...request) => {
      const reply = await ask(address, ...request);
      if (request[0] === "CLUSTER" && !["NODES", "INFO", "SHARDS"].includes(String(request[1])))
        group.onStep(this, request.slice(0, 2).join(" "));
      return reply;
    };
    Object.assign(pool, { ask: counted });
    const state = new SharedState(settings, this.record, counted);
    const record = {
      current: this.record,
      update: (changes: Partial<HostRecord>): void => {
        if (!process.isAlive) throw new Error("the host has crashed");
        this.record = record.current = { ...this.record, ...changes };
        group.onStep(this, "record");
      },
    };
    for (const i of this.servers.keys()) this.#startNode(i, state);
    let reported: string | undefined;
    const onChange = (): void => {
      if (process.isAlive && agent.problem !== reported)
        sim.note(`* ${this.name}: ${(reported = agent.problem) ?? "ready"}`);
    };
    const agent = new HostAgent({
      settings,
      pool,
      resolve: async (name) => sim.dns.records.get(name)?.[0] ?? name,
      targetOf: (node) => node,
      record,
      state,
      log: this.#log,
      onChange,
    });
    this.#run = { process, agent, pool, state, settings };
    process.post(() => agent.start());
    return this;
  }

  readonly #log = {
    notice: (text: string): void => this.group.sim.note(`* ${this.name}: ${text}`),
    warn: (text: string): void => this.group.sim.note(`* ${this.name} warns: ${text}`),
  };

  #directives(index: number, state: SharedState): Directives {
    return {
      port: FIRST_PORT + index,
      "cluster-announce-ip": this.ip,
      "cluster-announce-hostname": this.record.hostname ?? "",
      "cluster-host-state": state.text,
      "cluster-solo": "no",
      "cluster-allow-replica-migration": "no",
      "cluster-node-timeout": NODE_TIMEOUT_MS,
      "repl-diskless-sync-delay": 0,
      appendonly: "yes",
      appendfsync: "always",
      save: "",
    };
  }

  /** Starts the nodes that have exited, as the supervisor does. */
  restartNodes(): void {
    if (this.#run === undefined || this.#isStopping) return;
    for (const [i, server] of this.servers.entries()) {
      if (server.isRunning) continue;
      this.#run.agent.onNodeRestart();
      this.#startNode(i, this.#run.state);
    }
  }

  #startNode(index: number, state: SharedState): void {
    const server = this.servers[index]!;
    server.directives = { ...this.#directives(index, state), ...this.group.options.directives };
    server.start();
  }

  kill(losesPower = false): void {
    this.#endAgent();
    for (const server of this.servers)
      if (losesPower) server.losePower();
      else server.kill();
  }

  /** Stops the host as SIGTERM does. */
  async stop(): Promise<void> {
    const { sim } = this.group;
    const { process, agent, pool, state, settings } = this.#run!;
    let isFailedOver = false;
    sim.note(`* SIGTERM to ${this.name}`);
    this.#isStopping = true;
    process.post(() => {
      agent.stop();
      const work = state.change({ activity: "stop" }).then(() => failOverAll(pool, settings, this.#log));
      void sim.spawn(work).then(() => (isFailedOver = true));
    });
    await sim.until(`${this.name} has handed over`, () => isFailedOver, 60_000);
    // A node whose disk is full refuses to stop.
    const hasStopped = async (): Promise<boolean> => {
      await Promise.all(this.servers.map((server, i) => server.isRunning && this.call(i, "SHUTDOWN")));
      return !this.servers.some(({ isRunning }) => isRunning);
    };
    await sim.until(`${this.name} has stopped`, hasStopped, 60_000, 100);
    this.#endAgent();
  }

  #endAgent(): void {
    const process = this.#run?.process;
    this.#run = undefined;
    this.#isStopping = false;
    if (process === undefined) return;
    process.isAlive = false;
    process.within(() => this.group.sim.network.onExit(process));
  }

  async call(index: number, ...request: readonly Argument[]): Promise<Plain> {
    const connection = new Connection(this.group.sim, this.servers[index]!.host, FIRST_PORT + index);
    const [reply] = await connection.pipeline([request], REPLY_TIMEOUT_MS);
    connection.close();
    return reply!;
  }

  /** Like `call`, but rejects if the reply is an error. */
  async must(index: number, ...request: readonly Argument[]): Promise<Plain> {
    const reply = await this.call(index, ...request);
    if (isError(reply)) throw new Error(`${this.name} rejected ${request.join(" ")}: ${reply}`);
    return reply;
  }

  untilReady(): Promise<void> {
    return untilSolved(this.group.sim, 60_000, async () => this.problem && `${this.name}: ${this.problem}`);
  }
}

export class SimHosts {
  readonly hosts: SimHost[] = [];
  /** Called in a host's process after each of its changes to a node or to its record. */
  onStep: (host: SimHost, what: string) => void = () => {};
  #lastNumber = 0;

  constructor(
    readonly sim: Simulation,
    readonly options: HostsOptions,
  ) {
    for (let i = 0; i < options.hosts; i++) this.addHost();
    sim.cleanups.push(() => this.hosts.forEach((host) => host.kill()));
  }

  static async start(sim: Simulation, options: HostsOptions): Promise<SimHosts> {
    const group = new SimHosts(sim, options);
    for (const host of group.hosts) host.start();
    await group.untilSafe();
    return group;
  }

  nextNumber(): number {
    return ++this.#lastNumber;
  }

  addHost(nodes = this.options.nodes): SimHost {
    this.hosts.push(new SimHost(this, `host${this.hosts.length + 1}.test`, nodes));
    return this.hosts.at(-1)!;
  }

  hostOf(process: Process): SimHost {
    return this.hosts.find(({ servers }) => servers.some(({ host }) => host === process.host))!;
  }

  get running(): SimHost[] {
    return this.hosts.filter(({ isRunning }) => isRunning);
  }

  /** Waits until the running hosts are ready, form one cluster and share its masters and replicas evenly. */
  untilSafe(): Promise<void> {
    return untilSolved(this.sim, 90_000, () => this.#findProblem());
  }

  async #findProblem(): Promise<string | undefined> {
    const unready = this.running.find(({ problem }) => problem !== undefined);
    if (unready !== undefined) return `${unready.name}: ${unready.problem}`;
    const replies = this.running.flatMap((host) =>
      host.servers.map(async (_, i) => ({ host, text: await host.call(i, "CLUSTER", "NODES") })),
    );
    const nodes = [];
    for (const { host, text } of await Promise.all(replies)) {
      if (isError(text)) return `a node of ${host.name} replies ${text}`;
      const view = parseNodes(String(text));
      if (view.length !== replies.length || /fail|noaddr|handshake/.test(String(text)))
        return `a node of ${host.name} has this view:\n${text}`;
      nodes.push({ ...parseNodes(/^.*myself.*$/m.exec(String(text))![0])[0]!, host });
    }
    const masters = nodes.filter(({ slots }) => slots.length > 0);
    const counts = this.running.map((host) => masters.filter((master) => master.host === host).length);
    const copies = 1 + this.options.replicas;
    if (masters.length !== Math.floor(nodes.length / copies) || Math.max(...counts) - Math.min(...counts) > 1)
      return `the hosts have ${counts.join(", ")} masters`;
    for (const { id, host } of masters) {
      const hosts = [host, ...nodes.filter(({ master }) => master === id).map((replica) => replica.host)];
      if (hosts.length < copies || new Set(hosts).size < hosts.length)
        return `the shard of ${id} is on ${hosts.map(({ name }) => name).join(", ")}`;
    }
    return undefined;
  }
}
