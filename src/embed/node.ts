// One node inside the caller's process, on a port that was free.
import {
  absolute,
  makeDirectory,
  makeTemporaryDirectory,
  readByteText,
  removeDirectory,
} from "../io/disk.ts";
import type { FaultDomain } from "../io/fault-domain.ts";
import { pause, Sequence } from "../io/clock.ts";
import { expand } from "../io/glob.ts";
import { printError } from "../io/process.ts";
import { randomFraction } from "../io/random.ts";
import { socketsReleased } from "../io/sockets.ts";
import { turn } from "../io/turn.ts";
import { fromUnicode } from "../resp/byte-text.ts";
import type { ReplyError } from "../resp/errors.ts";
import { passwordOf, reachableHost } from "../launch/cluster-plan.ts";
import type { LinkTarget } from "../launch/command-link.ts";
import type { Cluster } from "../server/cluster/cluster.ts";
import { Config } from "../server/config/config.ts";
import { FatalConfigError, type Line } from "../server/config/lines.ts";
import { applyLines } from "../server/config/parse.ts";
import { configure } from "../server/config/start.ts";
import { Node } from "../server/node/node.ts";
import type { Directives, DirectiveValue, OnCrash, RequestPattern, ServerOptions } from "./api.ts";
import { trackNode } from "./clock.ts";
import { PortTaken, StartError } from "../server/config/start-error.ts";

export interface NodeOptions extends ServerOptions {
  /** True when the caller removes `dir` after the node's end: nothing in it needs to survive a crash. */
  readonly isTemporary?: boolean | undefined;
}

/** Ports looked for lie below those the system gives to outgoing connections, and so do their bus ports. */
const LOWEST_PORT = 10_001;
const PORT_COUNT = 12_000;
export const ATTEMPTS = 100;

export const randomPort = (): number => LOWEST_PORT + Math.floor(randomFraction() * PORT_COUNT);

/** Between two looks at whether a node has ended. */
const LOOK_EVERY_MS = 1;

/** A node that serves, until somebody ends it; it can be started again. */
export class EmbeddedNode {
  /** Its ends in order and its starts. */
  readonly #changes = new Sequence();
  #isClosed = false;

  /**
   * @param node is yet to be started
   * @param remake makes another like it, for the next start
   * @param ownsDir its directory goes with it
   */
  constructor(
    private node: Node,
    private readonly remake: () => Node,
    readonly dir: string,
    private readonly ownsDir: boolean,
    private readonly onCrash: OnCrash = tellOperator,
  ) {}

  /** Rejects with a StartError when it cannot serve; it does not run then. */
  async start(): Promise<void> {
    const { node, onCrash } = this;
    trackNode(node);
    await node.start();
    node.crashed = (cause) => {
      const error = cause instanceof Error ? cause : new Error(String(cause));
      queueMicrotask(() => onCrash(error, node.port)); // in nobody's middle, and what it throws is its own affair
    };
  }

  get isRunning(): boolean {
    return !this.node.isStopped && !this.node.domain.hasEnded;
  }

  /** The node itself. Throws an Error when it has ended. */
  get running(): Node {
    if (!this.isRunning) throw new Error(`the node on port ${this.port} does not run: see its log`);
    return this.node;
  }

  /** Its part of a cluster, which can be looked at when it has ended too. */
  get cluster(): Cluster {
    return this.node.cluster!;
  }

  get host(): string {
    return reachableHost(this.node.config);
  }

  get port(): number {
    return this.node.port;
  }

  /** Where others reach it: as clients and replicas do, and by the bus. */
  get ports(): readonly number[] {
    return [this.port, this.node.config.busPort];
  }

  /** What it does runs in this one. */
  get domain(): FaultDomain {
    return this.node.domain;
  }

  get password(): Uint8Array | undefined {
    return passwordOf(this.node.config);
  }

  /** How a client reaches it. Throws an Error when it would get no answer: the node has ended or stands still. */
  get target(): LinkTarget {
    const { host, port, password } = this;
    if (this.running.domain.isPaused) throw new Error(`the node on port ${port} is paused: resume it first`);
    return { host, port, password };
  }

  /** At once, whatever it is at. */
  async kill(): Promise<void> {
    this.node.domain.abort();
    await socketsReleased();
  }

  /** Ends it as SHUTDOWN does. Rejects when data could not be saved: it has ended all the same. */
  stop(): Promise<void> {
    return this.#changes.run(async () => {
      const problem = await this.#shutDown();
      this.#removeDir();
      await ended([problem]);
    });
  }

  /** Ends it if it runs, and starts it again. Rejects when it cannot: it does not run then. */
  restart(): Promise<void> {
    return this.#changes.run(async () => {
      if (this.#isClosed) throw new Error(`the node on port ${this.port} has ended for good`);
      await ended([await this.#shutDown()]);
      makeDirectory(this.dir);
      this.node = this.remake();
      await this.start();
    });
  }

  /** @returns what went wrong, if anything */
  async #shutDown(): Promise<string | undefined> {
    const { node } = this;
    let problem: string | undefined;
    const ask = (): void =>
      node.shutdown.ask({ save: undefined, now: false, force: false }, (refusal) => {
        if (refusal === undefined) return;
        problem = this.#loss;
        node.stop();
      });
    this.resume();
    if (this.isRunning) node.domain.run(ask, undefined, undefined);
    while (this.isRunning) await pause(LOOK_EVERY_MS);
    return problem;
  }

  /** Has it stand still, once what it has answered is on its way. Throws an Error when it has ended. */
  pause(): void {
    const { domain } = this.running;
    turn.flush();
    domain.pause();
  }

  resume(): void {
    this.node.domain.resume();
  }

  /** Throws an Error when it has ended, there is no such command, or a number makes no sense. */
  answer({ command, key, times = Infinity }: RequestPattern, answer: ReplyError | number): void {
    if (!(times >= 1)) throw new Error(`one request or more is answered so, not ${times}`);
    if (typeof answer === "number" && !(answer >= 0 && answer < Infinity))
      throw new Error(`a request waits 0 or more milliseconds, not ${answer}`);
    this.running.faults.add({ command, key, times, answer });
  }

  /** Ends what keeps it from answering as ever: `answer`, and CLIENT PAUSE. Throws an Error when it has ended. */
  answerAsEver(): void {
    const { domain, faults, pauses } = this.running;
    const end = (): void => {
      pauses.end("operator");
      faults.clear();
    };
    domain.run(end, undefined, undefined);
  }

  /**
   * Saves what is to be saved and ends it for good, come what may, without a word to others that end with it.
   * @returns what went wrong, if anything
   */
  close(): Promise<string | undefined> {
    this.#isClosed = true;
    return this.#changes.run(async () => {
      const { node } = this;
      this.resume();
      let isSaved = !this.isRunning; // nobody may save what a crash left
      const end = (): void => {
        isSaved = node.shutdown.prepare({ save: undefined, now: true, force: false }) === undefined;
        node.stop();
      };
      if (this.isRunning) node.domain.run(end, undefined, undefined);
      this.#removeDir();
      return isSaved ? undefined : this.#loss;
    });
  }

  get #loss(): string {
    return `the data of ${this.dir} could not be saved: see its log`;
  }

  #removeDir(): void {
    if (this.ownsDir) removeDirectory(this.dir);
  }
}

/** Resolves when nodes that were ended are gone. @param problems what they said. Rejects when one of them lost data */
export async function ended(problems: readonly (string | undefined)[]): Promise<void> {
  await socketsReleased();
  const told = problems.filter((problem) => problem !== undefined);
  if (told.length > 0) throw new Error(told.join("; "));
}

function tellOperator(error: Error, port: number): void {
  printError(`slotmesh: node ${port} has crashed: ${error.message}; see its log\n`);
}

/**
 * Starts a node. Rejects with a StartError when it cannot: a directive is wrong, the port is taken, the directory is not
 * usable.
 */
export async function startNode(options: NodeOptions): Promise<EmbeddedNode> {
  const ownsDir = options.dir === undefined;
  const dir = ownsDir ? makeTemporaryDirectory("slotmesh-") : absolute(options.dir);
  try {
    if (!ownsDir) makeDirectory(dir);
    const isLasting = !ownsDir && options.isTemporary !== true;
    return await startOnFreePort(options.port, (port) => {
      const make = (): Node => makeNode(configOf({ ...options.config, port, dir }, isLasting), isLasting);
      return new EmbeddedNode(make(), make, dir, ownsDir, options.onCrash);
    });
  } catch (error) {
    if (ownsDir) removeDirectory(dir);
    throw error;
  }
}

/**
 * Starts a sentinel on a port that is free. Nothing in its directory needs to survive a crash.
 * @param file its configuration, in that directory
 */
export async function startSentinelNode(
  dir: string,
  file: string,
  onCrash: OnCrash | undefined,
): Promise<EmbeddedNode> {
  const role = await import("../server/sentinel/role.ts");
  return await startOnFreePort(undefined, (port) => {
    const flags = ["--port", String(port), "--dir", dir, "--logfile", "node.log", "--bind", "127.0.0.1"];
    const make = (): Node =>
      new Node(configure([file, ...flags].map(fromUnicode), undefined, "sentinel"), false, role);
    return new EmbeddedNode(make(), make, dir, false, onCrash);
  });
}

/** @param port any free one unless said */
async function startOnFreePort(
  port: number | undefined,
  make: (port: number) => EmbeddedNode,
): Promise<EmbeddedNode> {
  for (let attempt = 1; ; attempt++) {
    try {
      const node = make(port ?? randomPort());
      await node.start();
      return node;
    } catch (error) {
      // Somebody else's port, or its bus port is: with none asked for, the next may do.
      if (!(error instanceof PortTaken) || port !== undefined || attempt === ATTEMPTS) throw error;
    }
  }
}

/** A node that is yet to be started. Throws a StartError. */
export const makeNode = (config: Config, isLasting: boolean): Node =>
  refusing(() => new Node(config, isLasting));

/** Directives for masters and replicas alike: a replica has to tell its master the password that masters ask of everybody. */
export function forReplication(config: Directives): Directives {
  const password = config["requirepass"];
  return password === undefined ? config : { masterauth: String(password), ...config };
}

/** Directives for a process that is all the node's. */
const OF_PROCESS = ["daemonize", "pidfile", "supervised"] as const;

/** @param isLasting false = what is removed at the end need not be written before it. Throws a StartError */
export function configOf(directives: Directives, isLasting: boolean): Config {
  const config = new Config();
  const whole = { logfile: "node.log", ...(isLasting ? {} : { save: "" }), ...directives };
  const lines = Object.entries<DirectiveValue>(whole).map(([name, value]): Line => {
    const words = [name, ...wordsOf(value)].map(fromUnicode);
    return { text: words.join(" "), words, where: "the options" };
  });
  refusing(() => applyLines(config, lines, { read: readByteText, expand }));
  const conflict = config.conflict();
  if (conflict !== undefined) throw new StartError(conflict);
  const foreign = OF_PROCESS.find((name) => !config.isDefault(name));
  if (foreign !== undefined)
    throw new StartError(`${foreign} has no effect on a node within a process of yours: leave it out`);
  return config;
}

/** A fault of the directives is a StartError here: they come from no file that could be named. */
function refusing<T>(make: () => T): T {
  try {
    return make();
  } catch (error) {
    if (error instanceof FatalConfigError) throw new StartError(error.message);
    throw error;
  }
}

function wordsOf(value: DirectiveValue): readonly string[] {
  if (typeof value === "boolean") return [value ? "yes" : "no"];
  return typeof value === "object" ? value.map(String) : [String(value)];
}
