// One node inside the caller's process: its starts, stops and injected faults.
import { pause, Sequence } from "../io/clock.ts";
import { makeDirectory, removeDirectory } from "../io/disk.ts";
import type { FaultDomain } from "../io/fault-domain.ts";
import { printError } from "../io/process.ts";
import { socketsReleased } from "../io/sockets.ts";
import { turn } from "../io/turn.ts";
import { passwordOf, reachableHost } from "../launch/cluster-plan.ts";
import type { LinkTarget } from "../launch/command-link.ts";
import type { Cluster } from "../server/cluster/cluster.ts";
import type { Node } from "../server/node/node.ts";
import type { OnCrash } from "./api.ts";
import { trackNode } from "./clock.ts";
import { DataFiles } from "./data-files.ts";

/** Between two looks at whether a node has ended. */
const LOOK_EVERY_MS = 1;

/** A node that serves, until somebody ends it; it can be started again. */
export class EmbeddedNode {
  /** Its ends in order and its starts. */
  readonly #changes = new Sequence();
  #pendingChanges = 0;
  #isClosed = false;
  #files: DataFiles | undefined;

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
    this.#files = new DataFiles(node); // a node that shares its directory chooses its file names at the start
    node.crashed = (cause) => {
      const error = cause instanceof Error ? cause : new Error(String(cause));
      queueMicrotask(() => onCrash(error, node.port)); // in nobody's middle, and what it throws is its own affair
    };
  }

  /** As of the last successful start. */
  get files(): DataFiles {
    return this.#files!;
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
    return this.#change(async () => {
      const problem = await this.#shutDown();
      this.#removeDir();
      await ended([problem]);
    });
  }

  /** Whether a stop or a restart is in progress. */
  get isChanging(): boolean {
    return this.#pendingChanges > 0;
  }

  #change<T>(work: () => Promise<T>): Promise<T> {
    this.#pendingChanges++;
    return this.#changes.run(() => work().finally(() => this.#pendingChanges--));
  }

  /** Kills the node, and kills it again after the restarts that were already requested. */
  async halt(): Promise<void> {
    await Promise.all([this.kill(), this.#change(() => this.kill())]);
  }

  /** Stops the node if it is running, and starts it again. Rejects if it cannot start: it is not running then. */
  restart(): Promise<void> {
    return this.restartAfter(() => {});
  }

  /** As `restart`. @param prepare runs while the node is stopped */
  restartAfter(prepare: () => void): Promise<void> {
    return this.#change(async () => {
      this.#requireOpen();
      await ended([await this.#shutDown()]);
      await this.#startAgain(prepare);
    });
  }

  /** As `restart`, but saves a snapshot first. If that fails, it rejects and the node keeps running. */
  restartWithData(): Promise<void> {
    if (this.node.sentinel !== undefined) return this.restart();
    return this.#change(async () => {
      this.#requireOpen();
      const { files, port } = this;
      if (!this.isRunning && !files.hasPersistence)
        throw new Error(
          `cannot keep the data: the node on port ${port} is not running and has no persistence`,
        );
      if (this.isRunning && this.node.persistence.path !== files.snapshotPath)
        throw new Error(`cannot keep the data: CONFIG SET has changed dir or dbfilename on port ${port}`);
      // A snapshot that nothing updates would bring old keys back at a later restart.
      const isSnapshotTransient = !files.hasPersistence && !files.hasSnapshot;
      await ended([await this.#shutDown(true)]);
      await this.#startAgain();
      if (isSnapshotTransient) files.removeSnapshot();
    });
  }

  #requireOpen(): void {
    if (this.#isClosed) throw new Error(`the node on port ${this.port} has ended for good`);
  }

  async #startAgain(prepare?: () => void): Promise<void> {
    makeDirectory(this.dir);
    prepare?.();
    this.node = this.remake();
    await this.start();
  }

  /**
   * @param mustSave saves a snapshot even without save points, and leaves the node running if that fails
   * @returns what went wrong, if anything
   */
  async #shutDown(mustSave = false): Promise<string | undefined> {
    const { node } = this;
    let problem: string | undefined;
    const ask = (): void =>
      node.shutdown.ask({ save: mustSave || undefined, now: false, force: false }, (refusal) => {
        if (refusal === undefined) return;
        problem = this.#loss;
        if (!mustSave) node.stop();
      });
    this.resume();
    if (this.isRunning) node.domain.run(ask, undefined, undefined);
    const isOver = (): boolean => !this.isRunning || problem !== undefined;
    while (!isOver()) await pause(LOOK_EVERY_MS);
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

  /**
   * Saves what is to be saved and ends it for good, come what may, without a word to others that end with it.
   * @returns what went wrong, if anything
   */
  close(): Promise<string | undefined> {
    this.#isClosed = true;
    return this.#change(async () => {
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
