// One simulated machine that runs the production `Node`, and the faults that can happen to it.
import { isElectable } from "../../../src/cluster/failover/in-sync/records.ts";
import { Config } from "../../../src/config/config.ts";
import { applyLines } from "../../../src/config/parse.ts";
import { StartError } from "../../../src/io/serving/start-error.ts";
import { DiskFailure } from "../../../src/server/base/status.ts";
import { Node } from "../../../src/server/node.ts";
import type { Argument, Plain } from "../../support/resp.ts";
import type { DiskImage, Volume } from "../io/disk.ts";
import { Process } from "../io/scheduler.ts";
import { nameOf, rootOf, type Simulation } from "../io/simulation.ts";
import { Connection, Connections, isError, NO_REPLY } from "./connection.ts";

export type Directives = Readonly<Record<string, string | number>>;

/** Time that `call` waits for a reply. */
const REPLY_TIMEOUT_MS = 3000;
/** Duration of an fsync on a healthy disk. */
export const FSYNC_MS = 0.3;

/** The default save points. Unlike the `save ""` of a simulated cluster, they leave the AOF on. */
export const DEFAULT_FILES: Directives = { save: new Config().text("save") };

export class Server {
  readonly host: string;
  readonly name: string;
  readonly volume: Volume;
  /** The cluster node ID, once the node has been asked for it. */
  id = "";
  /** Undefined while no process is running. */
  node: Node | undefined;
  process: Process | undefined;
  /** Number of times the node was started. */
  starts = 0;
  powerLosses = 0;
  /** True while an injected disk fault may make the node exit or refuse to start. */
  mayFailOnDisk = false;
  /** Called just before a process ends for any reason, while its node and its disk are still unchanged. */
  readonly exitListeners = new Set<() => void>();
  /** Called with the earlier files after `replaceDisk`. */
  readonly diskListeners = new Set<(before: DiskImage) => void>();
  readonly #connections: Connections;
  /** See `startEmptyNode`. */
  #emptyNode: Server | undefined;

  /** @param number the last part of the machine's address, from 1 to 249 */
  constructor(
    protected readonly sim: Simulation,
    private readonly number: number,
    /** The configuration for the next start. */
    public directives: Directives = {},
    /** The other parts of the address. With the default, all machines count as local clients. */
    network = "127.0.1",
  ) {
    this.host = `${network}.${number}`;
    this.name = nameOf(this.host);
    this.volume = sim.disk.volume(rootOf(this.host));
    this.volume.fsyncMs = FSYNC_MS;
    this.#connections = new Connections(sim);
    sim.cleanups.push(() => this.#exit());
  }

  get isRunning(): boolean {
    return this.node !== undefined;
  }

  /** The role at this instant, read from the node itself. False while the node is down. */
  get isMaster(): boolean {
    return this.node?.layers.base.role.isReplica === false;
  }

  /** True if this process is in the in-sync list of its shard, as far as it knows. */
  get isAnnounced(): boolean {
    const state = this.node?.cluster?.state;
    return state !== undefined && isElectable(state);
  }

  /** The fields of INFO replication at this instant, read without a connection. None while the node is down. */
  get replicationInfo(): Record<string, string> {
    const { node, process } = this;
    if (node === undefined) return {};
    const { connections, introspection } = node.layers;
    return process!.within(() =>
      fieldsOf(introspection.admin.info(new Set(["replication"]), connections.users.superuser)),
    );
  }

  /** Starts the node on the files that the machine has. Does nothing if the node is running. */
  start(): this {
    if (this.isRunning) return this;
    this.stopEmptyNode();
    const { sim, host } = this;
    sim.note(`* start ${this.name}`);
    sim.network.powerOn(host);
    const process = new Process(sim.scheduler, host);
    process.localMs = Math.max(process.localMs, this.process?.localMs ?? 0);
    sim.processes.set(rootOf(host), (this.process = process));
    this.starts++;
    const onFailure = (cause: unknown): void => void (process.isAlive && this.#onFailure(cause));
    process.within(() => {
      try {
        const node = (this.node = new Node(this.#config()));
        if (this.starts > 1) node.cluster?.enableAddressCheck(true); // no node had the address before the first start
        node.onCrash = onFailure;
        node.onShutdown = () => {
          node.stop();
          process.setImmediate(() => this.#exit());
        };
        this.setUp(node);
        process.post(() => void node.start(() => this.onServing()).catch(onFailure));
      } catch (error) {
        onFailure(error);
      }
    });
    return this;
  }

  /** Called in the new process, before its node starts. */
  protected setUp(_node: Node): void {}

  /** Called in the process when its node begins to accept clients. */
  protected onServing(): void {}

  /** False if this reason for an exit fails the simulation. */
  protected mayExitWith(cause: unknown): boolean {
    return this.mayFailOnDisk && (cause instanceof DiskFailure || cause instanceof StartError);
  }

  /** Starts a node without files on this stopped machine. It runs at most until this server starts again. */
  startEmptyNode(): Server {
    this.stopEmptyNode();
    this.#connections.close(); // a request that is waiting for the machine must not reach the empty node
    this.sim.note(`* an empty node gets the address of ${this.name}`);
    const dir = `${rootOf(this.host)}/empty-${this.sim.lines.length}`;
    this.volume.makeDirectory(dir);
    const empty = new Server(this.sim, this.number, { ...this.directives, dir });
    empty.starts = this.starts;
    empty.mayFailOnDisk = true;
    return (this.#emptyNode = empty.start());
  }

  stopEmptyNode(): void {
    if (this.#emptyNode?.isRunning === true) this.#emptyNode.kill();
  }

  #config(): Config {
    const config = new Config();
    const { host } = this;
    const settings = { bind: host, "protected-mode": "no", "enable-debug-command": "yes", dir: rootOf(host) };
    const lines = Object.entries({ ...settings, ...this.directives }).map(([name, value]) => {
      const words = [name, ...String(value).split(" ")];
      return { text: words.join(" "), words, where: "the scenario" };
    });
    applyLines(config, lines, { read: () => "", expand: () => [] });
    config.finishLoading();
    return config;
  }

  #onFailure(cause: unknown): void {
    const isExpected = this.mayExitWith(cause);
    const reason = cause instanceof Error ? (isExpected ? cause.message : cause.stack) : String(cause);
    this.sim.note(`* ${this.name} exited: ${reason}`);
    if (!isExpected) this.sim.fail(new Error(`${this.name} exited: ${reason}`, { cause }));
    this.#exit();
  }

  /** Ends the process, like `kill -9`. The kernel keeps unsynced writes and closes the connections. */
  kill(): void {
    this.sim.note(`* kill ${this.name}`);
    this.#exit();
  }

  /** Shuts the node down cleanly at this instant, like SHUTDOWN NOW FORCE. */
  shutDownNow(): void {
    const { node, process } = this;
    if (node === undefined) return;
    this.sim.note(`* shut down ${this.name}`);
    const stop = (): void => {
      node.shutdown.prepare({ save: undefined, now: true, force: true });
      node.stop();
    };
    process!.within(() => node.domain.run(stop, undefined, undefined));
    this.#exit();
  }

  /** Crashes the machine. Its disk loses unsynced writes, and its peers are not notified. */
  losePower(): void {
    this.sim.note(`* power loss on ${this.name}`);
    this.powerLosses++;
    this.sim.network.powerOff(this.host);
    this.stopEmptyNode();
    this.#exit();
    this.volume.losePower();
  }

  /** Cuts the power, and replaces all files: with an earlier `volume.image()`, or with none for a lost disk. */
  replaceDisk(image: DiskImage = new Map()): void {
    if (this.isRunning) this.losePower();
    const before = this.volume.image();
    this.volume.restore(image);
    for (const listener of this.diskListeners) listener(before);
  }

  /** Cuts the power, and removes about the second half of the AOF's last file, and its journal. */
  truncateAof(): void {
    this.losePower();
    const image = new Map(this.volume.image());
    const increments = [...image.keys()].filter((path) => path.endsWith(".incr.aof"));
    const path = increments.toSorted((a, b) => a.localeCompare(b, "en", { numeric: true })).at(-1);
    if (path === undefined) return;
    const content = image.get(path)!;
    image.delete(`${path}.journal`);
    // The cut follows the end of a batch closely, so the incomplete record contains no key.
    const batchEnds = [...content.toString("latin1").matchAll(/#CRC:.{8}\r\n/g)].map(
      (match) => match.index + match[0].length,
    );
    const size = (batchEnds[(batchEnds.length - 1) >> 1] ?? 0) + 2;
    this.sim.note(`* the AOF of ${this.name} is cut from ${content.length} to ${size} bytes`);
    this.replaceDisk(image.set(path, content.subarray(0, size)));
  }

  /** Like `kill` or `losePower`, for a hook that runs inside a system call of this server's process. */
  endInCall(how: "kill" | "losePower"): void {
    this[how]();
    this.process!.wasKilledInCall = true;
  }

  #exit(): void {
    const { process, node } = this;
    if (process?.isAlive !== true) return;
    for (const listener of this.exitListeners) listener();
    process.isAlive = false;
    this.node = undefined;
    process.within(() => {
      this.sim.network.onExit(process);
      this.volume.killProcess();
      node?.domain.abort();
    });
  }

  /** Opens a new client connection. */
  connect(): Connection {
    return new Connection(this.sim, this.host);
  }

  /** Sends a request on the scenario's shared connection. Returns NO_REPLY if that fails or times out. */
  async call(...args: readonly Argument[]): Promise<Plain> {
    if (this.#emptyNode?.isRunning === true) return this.sim.sleep(1).then(() => NO_REPLY);
    return (await this.#connections.to(this.host).pipeline([args], REPLY_TIMEOUT_MS))[0]!;
  }

  /** Like `call`, but rejects if the reply is an error. */
  async must(...args: readonly Argument[]): Promise<Plain> {
    const reply = await this.call(...args);
    if (isError(reply)) throw new Error(`${args.slice(0, 4).join(" ")} on ${this.name}: ${reply}`);
    return reply;
  }

  /** Returns the fields of an INFO section; none if the node does not reply. */
  async info(section: string): Promise<Record<string, string>> {
    return fieldsOf(await this.call("INFO", section));
  }
}

/** Parses the `name:value` lines of INFO or CLUSTER INFO. */
export function fieldsOf(reply: Plain): Record<string, string> {
  return Object.fromEntries(
    Array.from(String(reply).matchAll(/^(\w+):(.*)\r$/gm), ([, name, value]) => [name, value]),
  );
}
