// Manages the lifecycle of one embedded node (a node that runs in the caller's process): start, stop,
// restart, kill and pause.
//
// There are three ways to stop a node:
// - `kill` acts like SIGKILL. The node can restart.
// - `stop` acts like SHUTDOWN. The node can restart.
// - `stopPermanently` saves without waiting for replicas, and releases the ports. The node cannot restart.
import { credentialsOf, type Login } from "../../admin/users/login.ts";
import { fromUnicode, toUnicode } from "../../base/byte-text.ts";
import type { Target } from "../../client/resp-client.ts";
import { Sequence, untilSoon } from "../../io/clock.ts";
import { exists, makeDirectory, removeDirectory } from "../../io/disk.ts";
import type { FaultDomain } from "../../io/fault-domain.ts";
import { removeUntilUsed } from "../../io/files/on-demand-directory.ts";
import { canonicalHost, table } from "../../io/intercept/routes.ts";
import { writeBatch } from "../../io/output/write-batch.ts";
import { printError } from "../../io/process.ts";
import { runtimeName } from "../../io/runtime.ts";
import { formatAddress } from "../../io/serving/addresses.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { socketsReleased } from "../../io/sockets.ts";
import { keepAliveUntil } from "../../io/time/keep-alive.ts";
import { pollUntil } from "../../io/time/polling.ts";
import { scheduleMicrotask } from "../../io/time/tasks.ts";
import { reachableHost } from "../../local-cluster/node-address.ts";
import type { Cluster } from "../../server/cluster/cluster.ts";
import { logStartupError } from "../../server/lifecycle/startup-errors.ts";
import type { Node } from "../../server/node.ts";
import type { Directives, OnCrash } from "../api.ts";
import type { ClientAccess } from "../client-options.ts";
import { resumeClock, trackNode, trackStop } from "./clock.ts";
import { DataFiles } from "./data-files.ts";
import { saveAtExit } from "./exit-save.ts";
import type { Interception } from "./interception.ts";
import { librariesOf } from "./node-reset.ts";
import type { PortClaim } from "./ports.ts";
import type { EmbeddedTls } from "./tls.ts";
import { libraryLogin } from "./users.ts";

/** Interval for polling whether a shutdown has finished. */
const POLL_INTERVAL_MS = 1;

/** With one of these directives, only the files decide which keys survive a kill. */
const PERSISTENCE_DIRECTIVE = /^(save|appendonly)$/i;

interface EmbeddedNodeOptions {
  readonly dir: string;
  /** The node releases the claim when it stops permanently or is garbage collected. */
  readonly claim: PortClaim;
  /** True if `dir` is removed when the node is stopped. Default: false. */
  readonly ownsDir?: boolean;
  /** True for the node of `startServer`, which never stops permanently. Default: false. */
  readonly isSingle?: boolean;
  readonly config?: Directives | undefined;
  readonly onCrash?: OnCrash | undefined;
  readonly certificates?: EmbeddedTls | undefined;
  readonly interception?: Interception | undefined;
}

interface RestartPlan {
  /** See `#shutDown`. */
  readonly mustSave?: boolean;
  /** See `start`. */
  readonly isEmpty?: boolean;
  /** Called while the node is stopped. */
  readonly prepare?: () => void;
}

/** A restartable node. Each start uses a new `Node` instance. */
export class EmbeddedNode {
  /** Serializes graceful stops and restarts. */
  readonly #transitions = new Sequence();
  /** The names of deleted ACL users. Kept across restarts, because ACL SAVE can make a deletion permanent. */
  readonly #deletedUsers = new Set<string>();
  #pendingTransitions = 0;
  #isStoppedPermanently = false;
  #files: DataFiles | undefined;
  /** The latest run, if its memory stands in for the files of a temporary directory. */
  #keysInMemory: Node | undefined;
  /** Undoes `#register`. */
  #unregister: (() => void) | undefined;

  /**
   * @param node a node that has not been started yet
   * @param remake creates a new node with the same configuration, for a restart
   */
  constructor(
    private node: Node,
    private readonly remake: () => Node,
    private readonly options: EmbeddedNodeOptions,
  ) {
    options.claim.releaseWith(this);
  }

  get dir(): string {
    return this.options.dir;
  }

  /**
   * Starts the node. On failure, rejects with a StartError and leaves the node stopped.
   * @param isEmpty true if the node is meant to have no keys, so that no replica should replace it
   */
  async start(isEmpty = !this.node.isDurable): Promise<void> {
    const { node } = this;
    const { onCrash = printCrash, interception, config = {} } = this.options;
    if (isEmpty) node.cluster?.skipRestartCheck();
    node.domain.keepsProcessAlive = interception === undefined;
    trackNode(node);
    await node
      .start(() => this.#register())
      .catch((error: unknown) => {
        if (error instanceof StartError) logStartupError(node.config, error);
        if (this.#files === undefined) this.#unregister?.(); // after a failed first start, no handle can stop the node
        throw error;
      });
    // The user of an intercepted URL must not turn into the default user after ACL DELUSER.
    if (interception !== undefined) node.layers.access.acl.users.deletedNames = this.#deletedUsers;
    this.#releaseClaimUnderDeno();
    this.#files = new DataFiles(node); // must follow `start`, which may choose other file names if several nodes share a directory
    const needsFiles = this.#files.hasPersistence || node.config.loaded.has("cluster-enabled");
    if (interception?.isImplicit && !needsFiles && !this.#files.hasSnapshot) removeUntilUsed(this.dir);
    const hasOwnPersistence =
      this.#files.hasPersistence || Object.keys(config).some((name) => PERSISTENCE_DIRECTIVE.test(name));
    this.#keysInMemory = node.isDurable || hasOwnPersistence || node.config.isSentinel ? undefined : node;
    node.onCrash = (cause) => {
      this.#keysInMemory = undefined; // the state of a crashed node is not trustworthy
      const error = cause instanceof Error ? cause : new Error(String(cause));
      scheduleMicrotask(() => onCrash(error, node.port)); // call `onCrash` outside the node's call stack, so that its exceptions cannot affect the node
    };
  }

  /** Exempts a TCP address from `slotmesh/intercept`, and saves the data of a permanent directory at exit. */
  #register(): void {
    this.#unregister?.();
    const address = `${canonicalHost(this.host)} ${this.port}`;
    if (this.#usesTcp) table.embeddedAddresses.set(address, globalThis);
    const cancelSave = this.node.isDurable ? saveAtExit(this.node) : undefined;
    this.#unregister = () => {
      if (this.#usesTcp) table.embeddedAddresses.delete(address);
      cancelSave?.();
      this.#unregister = undefined;
    };
  }

  get #usesTcp(): boolean {
    return this.options.interception === undefined;
  }

  /** The node's data files, as of the last successful start. */
  get files(): DataFiles {
    return this.#files!;
  }

  get isRunning(): boolean {
    return !this.node.isStopped && !this.node.domain.hasEnded;
  }

  /** True for a running master that has restarted, and does not know yet whether a replica has newer data. */
  get isRecovering(): boolean {
    return this.isRunning && this.cluster.state.status.kind === "recovering";
  }

  /** The underlying node. Throws an Error if it is not running. */
  get running(): Node {
    if (this.isRunning) return this.node;
    const hasLog = !this.options.interception?.isImplicit && exists(this.dir);
    throw new Error(`the node on port ${this.port} is not running${hasLog ? ": see its log" : ""}`);
  }

  /** Like `running`, but also throws an Error if the node is paused and would not reply. */
  get responsive(): Node {
    if (this.running.domain.isPaused)
      throw new Error(`the node on port ${this.port} is paused: resume it first`);
    return this.node;
  }

  /** The node's cluster state, which stays readable after the node has stopped. */
  get cluster(): Cluster {
    return this.node.cluster!;
  }

  /** The node's Lua source code, which stays readable after the node has stopped. */
  get code(): Readonly<Record<"libraries" | "scripts", readonly Uint8Array[]>> {
    return { libraries: librariesOf(this.node), scripts: this.node.layers.execution.scripting.sources };
  }

  /** The node's latest run, whose state stays readable after the node has stopped. */
  get latest(): Node {
    return this.node;
  }

  /** The host name that the public API reports to the caller. */
  get publicHost(): string {
    return this.options.interception?.hostOf(this.port) ?? this.host;
  }

  /** The host at which other nodes and the library reach the node. */
  get host(): string {
    return reachableHost(this.node.config);
  }

  get port(): number {
    return this.node.port;
  }

  /** The client port and the cluster bus port. */
  get ports(): readonly number[] {
    return [this.port, this.node.config.busPort];
  }

  /**
   * The current node's fault domain: the scope that owns its sockets and timers, and that can be paused or
   * aborted.
   */
  get domain(): FaultDomain {
    return this.node.domain;
  }

  get #isTlsOnly(): boolean {
    return this.node.config.number("port") === 0;
  }

  get url(): string {
    const isTls = this.options.interception?.first.isTls ?? this.#isTlsOnly;
    return `${isTls ? "rediss" : "redis"}://${formatAddress(this.publicHost, this.port)}`;
  }

  get clientAccess(): ClientAccess {
    const password = toUnicode(this.node.config.text("requirepass"));
    const { certificates, interception } = this.options;
    const { users } = this.node.layers.access.acl;
    const inUrl = interception?.first.logins[0];
    const isDefault = inUrl === undefined || !users.isNamedUser(fromUnicode(inUrl.username));
    const login = isDefault && password !== "" ? { password } : (inUrl ?? {});
    return { tls: certificates?.access.tls, login };
  }

  /** Keeps the process alive until `work` settles. An intercepted node does not do that by itself. */
  waitFor<T>(work: Promise<T>): Promise<T> {
    return this.#usesTcp ? work : keepAliveUntil(work);
  }

  get login(): Login {
    return libraryLogin(this.node.layers.access.acl.users, this.node.config);
  }

  /** Like `clientSettings`, but throws an Error if the node is stopped or paused and would not reply. */
  get target(): Target {
    return { ...this.clientSettings, port: this.responsive.port };
  }

  /** The address and credentials for a client connection. */
  get clientSettings(): Target {
    const { host, port, login } = this;
    const { tls } = this.node.layers.connections;
    return { host, port, ...credentialsOf(login), tls: this.#isTlsOnly ? tls.context : undefined };
  }

  /** Stops the node immediately, without saving. */
  async kill(): Promise<void> {
    this.node.domain.abort();
    await socketsReleased();
  }

  /** Stops the node like SHUTDOWN. If the data cannot be saved, still stops the node and then rejects. */
  stop(): Promise<void> {
    const stopping = this.#enqueue(async () => {
      const problem = await this.#shutDown();
      if (this.options.isSingle) {
        this.options.claim.releaseLater(); // this is usually the server's last call
        this.options.interception?.disable();
        this.#unregister?.();
      }
      this.#releaseClaimUnderDeno();
      this.#removeDir();
      await untilStopped([problem]);
    });
    return this.#trackStop(stopping);
  }

  /** True while a stop or a restart is in progress. */
  get isChanging(): boolean {
    return this.#pendingTransitions > 0;
  }

  /** Runs a stop or a restart after the earlier ones have finished. */
  #enqueue<T>(work: () => Promise<T>): Promise<T> {
    this.#pendingTransitions++;
    return this.waitFor(this.#transitions.run(() => work().finally(() => this.#pendingTransitions--)));
  }

  /** Kills the node now, and again after any restarts that are already queued. */
  async killIncludingRestarts(): Promise<void> {
    await Promise.all([this.kill(), this.#enqueue(() => this.kill())]);
  }

  /**
   * Stops the node if it is running, and starts it again with its keys. If they cannot be saved, rejects and leaves
   * the node as it was. If the start fails, rejects and leaves the node stopped.
   * @param replacesFixture true to save the keys even if that overwrites a fixture
   */
  restart(replacesFixture = false): Promise<void> {
    return this.#enqueue(async () => {
      this.#requireRestartable();
      const { files, node, isRunning } = this;
      if (node.config.isSentinel || files.snapshotPath === "" || (files.hasFixture && !replacesFixture))
        return await this.#stopAndStart({});
      if (isRunning && node.persistence.path !== files.snapshotPath)
        throw new Error(
          `cannot keep the data: CONFIG SET has changed dir or dbfilename on port ${this.port}. Change it back, or restart with loseData`,
        );
      // If persistence is off, delete the snapshot after this restart. Nothing would update the file, so a
      // later restart would load stale keys from it.
      const isSnapshotTransient = !files.hasPersistence && !files.hasSnapshot;
      const saveIfKilled = (): void => {
        const wasSaved = isRunning && node.shutdown.isPrepared;
        if (!wasSaved && this.#keysInMemory !== undefined) files.saveStopped(this.#keysInMemory);
      };
      await this.#stopAndStart({
        mustSave: !files.hasAof || node.aof.state !== "on",
        prepare: saveIfKilled,
      });
      if (isSnapshotTransient) files.removeSnapshot();
    });
  }

  /** Restarts the node without saving its keys. `prepare` runs while the node is stopped, and removes its files. */
  restartAfter(prepare: () => void): Promise<void> {
    return this.#enqueue(async () => {
      this.#requireRestartable();
      this.#keysInMemory = undefined;
      await this.#stopAndStart({ isEmpty: true, prepare });
    });
  }

  #requireRestartable(): void {
    if (this.#isStoppedPermanently)
      throw new Error(`the node on port ${this.port} has been stopped permanently`);
  }

  async #stopAndStart({ mustSave = false, isEmpty = false, prepare }: RestartPlan): Promise<void> {
    if (this.options.isSingle) this.options.interception?.enable();
    await this.options.claim.acquire(); // a single server may have released it
    try {
      await untilStopped([await this.#shutDown(mustSave)]);
      makeDirectory(this.dir);
      resumeClock(this.dir);
      prepare?.();
      this.node = this.remake();
      await this.start(isEmpty);
    } finally {
      this.#releaseClaimUnderDeno();
    }
  }

  /** Deno's test sanitizers report a socket that outlives the server, even if it is unreferenced. */
  #releaseClaimUnderDeno(): void {
    if (this.options.isSingle && runtimeName === "Deno") this.options.claim.release();
  }

  /**
   * Shuts the node down gracefully. Returns an error message if the data could not be saved.
   * @param mustSave true to save a snapshot even without save points, and to leave the node running if the
   * save fails
   */
  async #shutDown(mustSave = false): Promise<string | undefined> {
    const { node } = this;
    let problem: string | undefined;
    const requestShutdown = (): void =>
      node.shutdown.request(
        { save: mustSave || undefined, now: false, force: false, isTeardown: true },
        (error) => {
          if (error === undefined) return;
          problem = this.#saveFailureMessage;
          if (!mustSave) node.stop();
        },
      );
    this.resume();
    if (this.#usesTcp) await this.#readPendingInput();
    if (this.isRunning) node.domain.run(requestShutdown, undefined, undefined);
    await pollUntil(() => !this.isRunning || problem !== undefined, { intervalMs: POLL_INTERVAL_MS });
    return problem;
  }

  /** Lets the node read what the caller's clients have just sent, as a server in another process would. */
  async #readPendingInput(): Promise<void> {
    await untilSoon();
    await untilSoon(); // the event loop polls the sockets between two immediates
    this.resume();
  }

  /** A caller may start the next node on the same port or directory without awaiting this node's stop. */
  #trackStop<T>(stopping: Promise<T>): Promise<T> {
    return this.#usesTcp ? trackStop(stopping) : stopping;
  }

  /** Flushes pending replies, then pauses the node. Throws an Error if the node is not running. */
  pause(): void {
    const { domain } = this.running;
    writeBatch.flush();
    domain.pause();
  }

  resume(): void {
    this.node.domain.resume();
  }

  /**
   * Saves the data if the configuration requires it, and stops the node permanently even if the save fails.
   * Does not wait for replicas or trigger a failover, because the other nodes are usually stopping too.
   * Returns an error message if the data could not be saved.
   */
  stopPermanently(): Promise<string | undefined> {
    this.#isStoppedPermanently = true;
    const stopping = this.#enqueue(async () => {
      const { node } = this;
      this.resume();
      if (this.#usesTcp) await this.#readPendingInput();
      let isSaved = !this.isRunning; // never save the state of a crashed node
      const saveAndStop = (): void => {
        isSaved = node.shutdown.prepare({ save: undefined, now: true, force: false }) === undefined;
        node.stop();
      };
      if (this.isRunning) node.domain.run(saveAndStop, undefined, undefined);
      this.#unregister?.();
      this.options.claim.release();
      this.#removeDir();
      return isSaved ? undefined : this.#saveFailureMessage;
    });
    return this.#trackStop(stopping);
  }

  get #saveFailureMessage(): string {
    const hint = this.options.interception?.isImplicit ? "" : ": see the node's log";
    return `the data in ${this.dir} could not be saved${hint}`;
  }

  #removeDir(): void {
    if (this.options.interception?.isImplicit) removeUntilUsed(this.dir);
    else if (this.options.ownsDir) removeDirectory(this.dir);
    if (this.options.ownsDir) this.#keysInMemory = undefined;
  }
}

/**
 * Waits until the sockets of stopped nodes are released. Rejects if any node could not save its data.
 * @param problems each node's error message, or undefined
 */
async function untilStopped(problems: readonly (string | undefined)[]): Promise<void> {
  await socketsReleased();
  const messages = problems.filter((problem) => problem !== undefined);
  if (messages.length > 0) throw new Error(messages.join("; "));
}

/**
 * Stops the nodes permanently. The shutdowns start in the given order and run concurrently. Rejects if a node
 * could not save its data.
 * @param dir a temporary directory to remove afterwards
 * @param interception an interception to disable afterwards
 */
export async function closeAll(
  nodes: readonly EmbeddedNode[],
  dir: string | undefined,
  interception: Interception | undefined,
): Promise<void> {
  const problems = await Promise.all(nodes.map((node) => node.stopPermanently()));
  interception?.disable();
  if (dir !== undefined) removeDirectory(dir);
  await untilStopped(problems);
}

function printCrash(error: Error, port: number): void {
  printError(`slotmesh: node ${port} has crashed: ${error.message}; see its log\n`);
}
