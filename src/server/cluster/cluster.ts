// Runs the cluster state machine: connects it to the bus, saves nodes.conf, and passes requests to it.
import type { ReplyBarrier } from "../connections/reply-barrier.ts";
import { BusOutput } from "./bus-output.ts";
import type { NodeTls } from "../connections/tls.ts";
import { createMachine, type ClusterMachine } from "../../cluster/machine.ts";
import type { SubscriptionKey } from "../../cluster/bus/interest.ts";
import { TYPES } from "../../cluster/bus/layout.ts";
import { FLAG_MYSELF, type NodeId } from "../../cluster/bus/message.ts";
import type { SlotClaim } from "../../cluster/events.ts";
import { isMaster } from "../../cluster/node.ts";
import { formatNodesConf, NodesConfError, parseNodesConf, type NodesConf } from "../../cluster/nodes-conf.ts";
import type { ClusterOptions, KeyspaceView } from "../../cluster/options.ts";
import { refuse, saveFailedError, type Answer, type ClusterRequest } from "../../cluster/requests/request.ts";
import { refusalText, routeBlocked, type BlockedRequest } from "../../cluster/route.ts";
import type { ClusterState, ReplicationFacts } from "../../cluster/state.ts";
import type { ClusterApi } from "../../commands/context.ts";
import { ConfigError } from "../../config/kinds.ts";
import type { Config } from "../../config/config.ts";
import { monotonicMs, soon, steadyMs, wallOffsetMs } from "../../io/clock.ts";
import { absolute, DiskError } from "../../io/disk.ts";
import { resolveInBackground } from "../../io/dns.ts";
import { contained } from "../../io/fault-domain.ts";
import { PathLock } from "../../io/files/path-lock.ts";
import { lockFile, type FileLock } from "../../io/lock.ts";
import { findMemoryHost, LOOPBACK } from "../../io/intercept/routes.ts";
import { machineAddresses } from "../../io/process.ts";
import { isLocal } from "../../io/serving/addresses.ts";
import { reasonOf } from "../../io/reason.ts";
import { hmac, isSameSecret } from "../../io/hash.ts";
import { randomBytes, randomFraction } from "../../io/random.ts";
import { ReplyError } from "../../resp/errors.ts";
import { ClusterBus } from "../../cluster/bus/bus.ts";
import { SignedTransport } from "../../cluster/bus/signed/transport.ts";
import type { NodeAccessControl } from "../access/access-control.ts";
import { busCredentialsOf, requiresPasswordProof } from "./bus-credentials.ts";
import { BusPort, busSockets } from "./sockets.ts";
import type { ClusterEffects } from "./effects.ts";
import { clusterOptionsOf, OPTION_DIRECTIVES } from "./options.ts";
import { NodesFile } from "./nodes-file.ts";
import { StartError } from "../../io/serving/start-error.ts";
import type { Log } from "../../io/serving/log.ts";
import type { Backlog } from "../../replication/backlog.ts";
import type { NeededFiles } from "../persistence/file-check.ts";
import type { SplitSlots } from "../persistence/split-slots.ts";
import { Emitter } from "../base/emitter.ts";
import type { NodeRole } from "../base/role.ts";
import type { SlotEffects } from "./slot-effects.ts";
import type { SoloDatabases } from "./solo-databases.ts";
import type { NodePubSub, SlotOwnership } from "../pubsub/pubsub.ts";
import { SlotRouting, type SlotRoutingParts } from "./slot-routing.ts";
import { pinnedRequestObstacle } from "./pinned-requests.ts";
import type { ImportProgress } from "../../cluster/slot-table.ts";
import type { BoundConnections } from "./bound/connections.ts";
import type { ReplayBuffers } from "./bound/replay-buffers.ts";

const STAYS_SOLO =
  "This node has keys from solo mode, and stays solo although 'cluster-enabled yes' is set. It will reply CLUSTERDOWN " +
  "after a restart without keys. For a single server, remove that directive, or add 'cluster-solo yes'";

interface ClusterParts extends SlotRoutingParts {
  readonly config: Config;
  readonly acl: Pick<NodeAccessControl, "users" | "usersChanged">;
  readonly bindings: BoundConnections;
  readonly replayBuffers: ReplayBuffers;
  readonly backlog: Backlog;
  readonly tls: NodeTls;
  readonly directory: string;
  readonly log: Log;
  readonly persistence: { requestSave(): void };
  readonly role: NodeRole;
  readonly slotEffects: SlotEffects;
  readonly soloDatabases: SoloDatabases;
  readonly effects: ClusterEffects;
  readonly pubsub: NodePubSub;
  readonly replyBarrier: ReplyBarrier;
  /** False if nodes.conf need not outlive the process. */
  readonly isDurable: boolean;
}

/** Retry interval after a failed save of nodes.conf. */
const RETRY_MS = 1000;
/** Peers repeat a refused connection at every tick. */
const LOCAL_ADDRESS_WAIT_MS = 500;
/** A machine that is down refuses nothing, so its peers notice the new node only when they retransmit a SYN. */
const REMOTE_ADDRESS_WAIT_MS = 2000;

export class Cluster implements ClusterApi, NeededFiles {
  readonly routing: SlotRouting;
  /** Emitted when a role, a slot's owner or migration state, or cluster_state may have changed. */
  readonly routesChanged = new Emitter();
  /** Emitted after CLUSTER RESET. */
  readonly wasReset = new Emitter();
  readonly #machine: ClusterMachine;
  readonly bus: ClusterBus;
  readonly busOutput: BusOutput;
  readonly #busPort: BusPort;
  readonly #lock: PathLock | undefined;
  readonly #file: NodesFile;
  readonly #path: string;
  /** Fixed at start, even if CONFIG SET changes `port`: peers know this port. */
  readonly #busPortNumber: number;
  /** Slots into which the master's stream has imported keys since the machine was last notified. */
  readonly #imported = new Map<number, ImportProgress>();
  #isSaveDue = false;
  #saveError: string | undefined;
  #triedAtMs = 0;
  #hasStarted = false;
  #addressWaitMs = 0;
  #skipsRestartCheck = false;
  #settingsVersion: string | undefined;
  /** True while a node with an explicit `cluster-enabled yes` stays solo for the keys that it stored as a solo node. */
  #staysSolo: boolean;

  /** Throws StartError if nodes.conf is in use or invalid. */
  constructor(private readonly parts: ClusterParts) {
    const { directory, isDurable, config, keys } = parts;
    this.#path = absolute(config.path("cluster-config-file"), directory);
    const lock = isDurable ? lockNodesFile(this.#path) : undefined; // a temporary directory is private
    this.#lock = lock && new PathLock(`${this.#path}.lock`, lock);
    this.#file = new NodesFile(this.#path, isDurable);
    this.#busPortNumber = config.busPort;
    const keyspace: KeyspaceView = {
      countKeysInSlot: (slot) => keys.pinned.countInSlot(slot),
      isEmpty: () => (keys.pinned.isOn ? keys.pinned.countInStage(0) : keys.databases.size(0)) === 0,
      pinsDatabases: () => keys.pinned.isOn,
      hasPinnedKeys: (slot) => keys.pinned.in([slot]).some((database) => keys.databases.size(database) > 0),
      admitsPeer: (peer) => parts.soloDatabases.admitsPeer(peer),
      staleSlots: () => parts.slotEffects.staleSlots,
      openSlots: () => parts.splitSlots.openSlots,
      unconfirmedImports: () => parts.splitSlots.unconfirmedImports,
      leavingSlots: () => parts.slotEffects.leavingSlots,
      isDurable: () => config.flag("appendonly"),
      replicationOffset: () => parts.backlog.end,
      dataPosition: () =>
        this.#skipsRestartCheck && this.isMaster ? undefined : parts.effects.dataPosition(),
      committedPosition: () => parts.effects.acks.committedPosition,
      replicaProgress: (id) => parts.effects.acks.progressOf(id),
      interest: () => parts.pubsub.interest,
    };
    const saved = this.#readSaved();
    this.#staysSolo =
      saved.nodes.length === 1 && !config.flag("cluster-solo") && !config.loaded.has("cluster-solo");
    this.#machine = createMachine(saved, randomFraction, this.#options(), keyspace, steadyMs(), wallOffsetMs);
    parts.soloDatabases.update(this.state);
    this.routing = new SlotRouting(parts, this.#machine.state, this.#machine.serveHere);
    const signer = { sign: hmac, isSame: isSameSecret, randomBytes };
    const output = (this.busOutput = new BusOutput(parts.replyBarrier));
    const transport = new SignedTransport(
      busSockets(async (...target) => output.attach(await parts.tls.connect("tls-cluster", ...target))),
      signer,
      (inbound) => busCredentialsOf(config, parts.acl.users, inbound !== undefined && !isLocal(inbound)),
    );
    this.bus = new ClusterBus(this.#machine, transport, {
      save: (when) =>
        when === "soon"
          ? void (this.#isSaveDue = true)
          : this.#save(when === "briefly" && !this.#syncsEveryWrite ? "journal" : "blocking"),
      execute: (effect) => {
        if (effect.type === "resolve") return this.#resolve(effect.name);
        if (effect.type === "routesChanged") this.routesChanged.emit();
        parts.effects.execute(effect, this);
      },
    });
    this.#busPort = new BusPort(this.bus, transport, output);
    this.#watchBusCredentials();
    config.watch("cluster-link-sendbuf-limit", (bytes) => (this.bus.sendLimitBytes = bytes));
    config.onChange("cluster-solo", (isOn) => {
      const obstacle = isOn ? undefined : parts.soloDatabases.prepare();
      if (obstacle !== undefined) throw new ConfigError(`this node must stay in solo mode: ${obstacle}`);
    });
    for (const name of OPTION_DIRECTIVES) {
      config.onChange(name, () => this.bus.feed({ type: "configured", options: this.#options() }));
    }
  }

  /** Closes the links that may have proved too little. Like a client, a link outlasts a change of its password. */
  #watchBusCredentials(): void {
    const { acl, config } = this.parts;
    let wasRequired = requiresPasswordProof(config, acl.users);
    const update = (): void => {
      const isRequired = requiresPasswordProof(config, acl.users);
      if (isRequired && !wasRequired) this.bus.renewLinks();
      wasRequired = isRequired;
    };
    acl.usersChanged.on(update);
    for (const name of ["cluster-bus-port-protected-mode", "cluster-bus-secret"] as const)
      config.onChange(name, update);
    config.onChange("cluster-bus-secret", () => this.bus.renewLinks());
  }

  #options(): ClusterOptions {
    return {
      ...clusterOptionsOf(this.parts.config, this.#busPortNumber),
      ...(this.#staysSolo && { solo: true }),
      settingsVersion: this.#settingsVersion,
      isTemporary: !this.parts.isDurable,
    };
  }

  /** Sets the version of the users and settings that heartbeats announce. */
  announceSettings(version: string | undefined): void {
    if (version === this.#settingsVersion) return;
    this.#settingsVersion = version;
    if (this.#hasStarted) this.bus.feed({ type: "configured", options: this.#options() });
    else (this.state as ClusterState).configure(this.#options());
  }

  get state(): Readonly<ClusterState> {
    return this.#machine.state;
  }

  get nowMs(): number {
    return steadyMs();
  }

  /** Rejects with a StartError if the bus port cannot be opened. */
  listen(hosts: readonly string[]): Promise<void> {
    const { config, tls } = this.parts;
    return this.#busPort.listen(hosts, this.#busPortNumber, config.flag("tls-cluster") ? tls : undefined);
  }

  /**
   * Makes a master keep its role without comparing its data with that of its replicas. If it has no keys, they lose
   * theirs too. Call it before `start`.
   */
  skipRestartCheck(): void {
    this.#skipsRestartCheck = true;
  }

  /** Makes a new solo node check whether its address belongs to a cluster. Call it before `start`. */
  enableAddressCheck(hasRemoteClients: boolean): void {
    this.#addressWaitMs = hasRemoteClients ? REMOTE_ADDRESS_WAIT_MS : LOCAL_ADDRESS_WAIT_MS;
  }

  /** Throws StartError if nodes.conf cannot be written. If `isLoading`, `loaded` must follow. */
  start(isLoading: boolean): void {
    this.#hasStarted = true;
    if (isLoading) this.bus.feed({ type: "loading" });
    const error = this.bus.perform(this.#machine.start(steadyMs(), this.#addressWaitMs));
    if (error !== undefined) throw new StartError(`can't update cluster config file ${this.#path}: ${error}`);
    this.#busPort.start(() => this.#beforeTick());
  }

  loaded(): void {
    const { keys, log, soloDatabases } = this.parts;
    if (
      this.#staysSolo &&
      (keys.databases.total() > 0 || soloDatabases.prepare() !== undefined) &&
      this.state.solo
    )
      log.warn(STAYS_SOLO);
    else this.#endSoloExemption();
    this.bus.feed({ type: "loaded" });
  }

  #endSoloExemption(): void {
    if (!this.#staysSolo) return;
    this.#staysSolo = false;
    this.bus.feed({ type: "configured", options: this.#options() });
  }

  get splitSlots(): SplitSlots {
    return this.parts.splitSlots;
  }

  get showsLostKeys(): boolean {
    return this.parts.slotEffects.showsLostKeys;
  }

  /** The role in the cluster state. It is known at start-up, before replication has started. */
  get isMaster(): boolean {
    return isMaster(this.state.myself);
  }

  get id(): NodeId {
    return this.state.myself.id;
  }

  /** Makes the current state survive a power failure. Returns false if nodes.conf cannot be saved. */
  syncToDisk(): boolean {
    if (this.#saveError !== undefined) return false; // the tick retries
    return (!this.#isSaveDue && !this.#file.isBehind) || this.#save() === undefined;
  }

  ownershipOf(slot: number): SlotOwnership {
    const { state } = this;
    const owner = state.slots.owner(slot);
    if (owner === undefined) return "unassigned";
    if (owner === state.myself) return "self";
    return owner === state.shardMasterOf(state.myself) ? "master" : "other";
  }

  get nodesConf(): string {
    return formatNodesConf(this.#machine.state as ClusterState);
  }

  /** Overwrites nodes.conf of a stopped node with an earlier version. Throws DiskError. */
  rewind(nodesConf: string): void {
    const file = new NodesFile(this.#path, this.parts.isDurable);
    file.replace(nodesConf);
    file.close();
  }

  findChange(): string | undefined {
    return this.#file.findChange() ?? this.#lock?.findChange();
  }

  restore(): void {
    if (!this.#hasStarted || this.#saveError !== undefined) return; // the tick retries
    const reason = this.#save();
    if (reason !== undefined) this.bus.feed({ type: "saveFailed", reason, ofStep: false });
  }

  stop(): void {
    this.#busPort.stop();
    const reason = this.#isSaveDue || this.#file.isBehind ? this.#save() : undefined;
    if (reason !== undefined) this.parts.log.warn(`At shutdown, can't update cluster config file: ${reason}`);
    this.#file.close();
    this.#lock?.release();
  }

  ask(request: ClusterRequest): Answer {
    const obstacle =
      this.parts.soloDatabases.prepareFor(request) ??
      pinnedRequestObstacle(this.parts.keys, this.state, request);
    if (obstacle !== undefined) return refuse(obstacle);
    // The disk may have recovered, so do not make the client wait for the next retry.
    if (this.#saveError !== undefined && request.type !== "publish") this.#save();
    if (this.isSaved && request.type !== "publish") this.parts.slotEffects.retryDeletions(this);
    // After these requests the node may soon serve any slot, so no deletion may remain pending.
    if (request.type === "replicate" || request.type === "reset") this.parts.slotEffects.finishDeletions();
    // The source has deleted the keys of a slot that was imported key by key.
    if (request.type === "setSlot" && request.to === "node" && this.state.slots.importing.has(request.slot))
      this.parts.persistence.requestSave();
    const { answer, effects } = this.#machine.ask(request, steadyMs());
    if (request.type === "publish" && this.parts.replayBuffers.isActive) {
      const { stream, publishedCount } = this.state.handovers;
      this.parts.replayBuffers.onMessage(request, this.id, { stream: stream!, number: publishedCount });
    }
    const error = this.bus.perform(effects);
    if (error !== undefined) return saveFailedError(error);
    if (request.type === "reset" && !("error" in answer)) this.wasReset.emit();
    return answer;
  }

  afterStep(work: () => void): void {
    if (!this.bus.afterStep(work)) soon(work);
  }

  /** Opens the journal of nodes.conf in advance, because clients wait during an ownership transfer. */
  prepareSave(): void {
    try {
      this.#file.prepare();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error; // the next save reports the error
    }
  }

  /** False if the last save of nodes.conf failed. */
  get isSaved(): boolean {
    return this.#saveError === undefined;
  }

  /** Reports a change in replication that cannot wait for the next tick. */
  reportReplication(): void {
    this.bus.feed({ type: "replication", facts: this.parts.effects.replicationFacts() });
  }

  noteImport(slot: number, progress: ImportProgress = "partial"): void {
    this.parts.slotEffects.noteImport(slot);
    if (!this.parts.role.isReplica || this.state.isLoading) return;
    // The machine is notified once per chunk of the stream, when the offset includes the chunk.
    if (this.#imported.size === 0) queueMicrotask(contained(() => this.#reportImports()));
    this.#imported.set(slot, progress);
  }

  noteClaim(claim: SlotClaim): void {
    if (!this.parts.role.isReplica || this.state.isLoading) return;
    queueMicrotask(contained(() => this.bus.feed({ type: "claimLogged", claim })));
  }

  #reportImports(): void {
    const slots = new Map(this.#imported);
    this.#imported.clear();
    this.bus.feed({ type: "imported", slots, facts: this.parts.effects.replicationFacts() });
  }

  dropMessages(type: number): void {
    this.bus.droppedType = TYPES[type];
  }

  /** Called for the first local subscription to a channel or pattern. */
  subscribed(key: SubscriptionKey): void {
    this.bus.feed({ type: "subscribed", key });
  }

  /** Returns the error for a blocked client whose key is no longer served here. */
  errorForBlockedClient(request: BlockedRequest): ReplyError | undefined {
    const text = refusalText(routeBlocked(this.#machine.state, request));
    return text === undefined ? undefined : new ReplyError(text);
  }

  /** True if this node may write to a slot now, without a request that was routed there. */
  acceptsWrites(slot: number): boolean {
    const { state } = this.#machine;
    const request = { slot, crossSlot: false, mayRead: false, isTls: false };
    return !state.slots.leaving.has(slot) && routeBlocked(state, request).type === "here";
  }

  #resolve(name: string): void {
    resolveInBackground(name, (ips) => this.bus.feed({ type: "resolved", name, ips }));
  }

  /** Reads nodes.conf. Releases the lock on failure, so that another attempt can take it. */
  #readSaved(): NodesConf {
    try {
      const saved = this.#parseSaved();
      const memory = findMemoryHost(this.parts.config.text("bind"));
      if (memory !== undefined) return movedTo(memory.ip, saved);
      return this.parts.config.text("cluster-announce-ip") === "" ? withoutForeignIp(saved) : saved;
    } catch (error) {
      this.#lock?.release();
      throw error;
    }
  }

  #parseSaved(): NodesConf {
    try {
      return parseNodesConf(this.#file.read());
    } catch (error) {
      if (error instanceof NodesConfError)
        throw new StartError(
          `Unrecoverable error: corrupted cluster config file ${this.#path}, ${error.message}`,
        );
      const path = error instanceof DiskError ? error.path : this.#path; // may be the journal
      throw new StartError(`Loading the cluster node config from ${path} failed: ${reasonOf(error)}`);
    }
  }

  #beforeTick(): ReplicationFacts {
    if (!this.state.solo) this.#endSoloExemption();
    this.parts.replayBuffers.expire();
    if (!this.state.ok) this.parts.bindings.update(); // no effect reports that the majority is lost too
    this.parts.soloDatabases.meetWaitingPeers(({ ip, port, busPort }) =>
      this.ask({ type: "meet", ip, port, busPort }),
    );
    const reason = this.#saveWhenDue();
    if (reason !== undefined) this.bus.feed({ type: "saveFailed", reason, ofStep: false });
    if (this.isSaved) this.parts.slotEffects.retryDeletions(this);
    this.parts.slotEffects.logSplitSlots(this);
    return this.parts.effects.replicationFacts();
  }

  #saveWhenDue(): string | undefined {
    if (!this.#isSaveDue && !this.#file.isBehind) return undefined;
    if (this.#saveError !== undefined && monotonicMs() - this.#triedAtMs < RETRY_MS) return undefined;
    // Only a save that has ended proves that the disk works again.
    if (this.#file.isDue) return this.#save(this.isSaved ? "background" : "blocking");
    return this.#isSaveDue ? this.#save("journal") : undefined;
  }

  /** With `appendfsync always`, a slot's state must survive a power failure like its keys. */
  get #syncsEveryWrite(): boolean {
    const { config } = this.parts;
    return config.flag("appendonly") && config.value("appendfsync") === "always";
  }

  /** Returns the reason for a failure. The previous content then stays valid, and the save is retried. */
  #save(how: "blocking" | "background" | "journal" = "blocking"): string | undefined {
    this.#triedAtMs = monotonicMs();
    try {
      if (this.#lock?.renew() === false) throw new DiskError(this.#path, "another node uses the file");
      const text = this.nodesConf;
      if (how === "journal") this.#file.writeJournal(text);
      else if (how === "blocking") this.#file.replace(text);
      else
        this.#file.replaceLater(text, (error) =>
          this.bus.feed({ type: "saveFailed", reason: this.#onSaveFailed(error), ofStep: false }),
        );
    } catch (error) {
      return this.#onSaveFailed(error);
    }
    this.#isSaveDue = false;
    if (this.#saveError === undefined) return undefined;
    this.#saveError = undefined;
    this.bus.feed({ type: "saved" });
    return undefined;
  }

  #onSaveFailed(error: unknown): string {
    this.#isSaveDue = true;
    return (this.#saveError = reasonOf(error));
  }
}

function lockNodesFile(path: string): FileLock {
  let lock: FileLock | undefined;
  try {
    lock = lockFile(`${path}.lock`);
  } catch (error) {
    throw new StartError(`Can't open ${path}.lock in order to acquire a lock: ${reasonOf(error)}`);
  }
  if (lock === undefined) {
    throw new StartError(
      `the cluster configuration file ${path} is already used by a different node: give each node its own --dir or its own --cluster-config-file`,
    );
  }
  return lock;
}

/**
 * Clears the node's saved IP if this machine does not have it: the address was announced earlier, or the
 * machine has moved. Peers then report the address at which they reach the node.
 */
function withoutForeignIp(saved: NodesConf): NodesConf {
  const isOwn = (ip: string): boolean => ip === "" || machineAddresses().has(ip);
  const nodes = saved.nodes.map((node) =>
    (node.flags & FLAG_MYSELF) === 0 || isOwn(node.ip) ? node : { ...node, ip: "" },
  );
  return { ...saved, nodes };
}

/**
 * Gives an in-memory address to the node and to the peers on its former host. A real server may listen at the
 * saved address, so neither a link nor a redirect may lead there.
 */
function movedTo(ip: string, saved: NodesConf): NodesConf {
  const previous = saved.nodes.find(({ flags }) => (flags & FLAG_MYSELF) !== 0)?.ip;
  const isOwnHost = (each: string): boolean => each === LOOPBACK || (each === previous && each !== "");
  const nodes = saved.nodes.map((node) => (isOwnHost(node.ip) ? { ...node, ip } : node));
  return { ...saved, nodes };
}
