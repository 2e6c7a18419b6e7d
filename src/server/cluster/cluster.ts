// The node's part in the cluster: the machine, its bus, nodes.conf, and what the machine decides about requests.
import { createMachine, type ClusterMachine } from "../../cluster/machine.ts";
import type { SubscriptionKey } from "../../cluster/bus/interest.ts";
import { TYPES } from "../../cluster/bus/layout.ts";
import { FLAG_MYSELF, type LinkId, type NodeId, type SlotBitmap } from "../../cluster/bus/message.ts";
import { addSlot } from "../../cluster/bus/slot-bitmap.ts";
import { isBarredFromFailover, isMaster } from "../../cluster/node.ts";
import { formatNodesConf, NodesConfError, parseNodesConf, type NodesConf } from "../../cluster/nodes-conf.ts";
import type { ClusterOptions, KeyspaceView } from "../../cluster/options.ts";
import { dryRun } from "../../cluster/requests/dry-run.ts";
import { saveFailedError, type Answer, type ClusterRequest } from "../../cluster/requests/request.ts";
import { refusalText, routeBlocked, type BlockedRequest } from "../../cluster/route.ts";
import type { ClusterState, ReplicationFacts } from "../../cluster/state.ts";
import type { ClusterApi } from "../../commands/context.ts";
import { monotonicMs, nowMs } from "../../io/clock.ts";
import { absolute, DiskError } from "../../io/disk.ts";
import { contained } from "../../io/fault-domain.ts";
import { runtimeName } from "../../io/runtime.ts";
import { lockFile, type FileLock } from "../../io/lock.ts";
import { machineAddresses } from "../../io/process.ts";
import { reasonOf } from "../../io/reason.ts";
import { hmac, isSameSecret } from "../../io/hash.ts";
import { randomBytes, randomFraction } from "../../io/random.ts";
import { bytesOf } from "../../resp/byte-text.ts";
import { ReplyError } from "../../resp/errors.ts";
import { ClusterBus } from "../../cluster/bus/bus.ts";
import { SignedTransport } from "../../cluster/bus/signed/transport.ts";
import { BusPort, sockets } from "./sockets.ts";
import type { NodeMigration } from "../migration/migrate/migration.ts";
import { ClusterEffects, type EffectParts } from "./effects.ts";
import type { Config } from "../../config/config.ts";
import { NodesFile } from "./nodes-file.ts";
import { StartError } from "../../io/serving/start-error.ts";
import type { NodeScripting } from "../execution/scripting/scripting.ts";
import type { SlotOwnership } from "../pubsub/pubsub.ts";
import { SlotRouting, type SlotRoutingParts } from "./slot-routing.ts";

/** What the cluster asks of the rest of the node. */
export interface ClusterParts extends EffectParts, SlotRoutingParts {
  readonly config: Config;
  readonly migration: NodeMigration;
  readonly scripting: NodeScripting;
  /** Where nodes.conf is kept, absolute. */
  readonly directory: string;
  /** False = what is saved is gone with this process anyway. */
  readonly isDurable: boolean;
  readonly busPort: number;
  readonly port: number;
}

/** Configuration directives the machine wants to hear of. */
const DIRECTIVES = [
  "port",
  "cluster-solo",
  "cluster-node-timeout",
  "cluster-announce-ip",
  "cluster-announce-hostname",
  "cluster-announce-port",
  "cluster-announce-bus-port",
  "cluster-preferred-endpoint-type",
  "cluster-migration-barrier",
  "cluster-allow-replica-migration",
  "cluster-require-full-coverage",
  "cluster-replica-validity-factor",
  "cluster-replica-no-failover",
  "cluster-fast-fail",
  "cluster-write-acks",
  "cluster-allow-reads-when-down",
  "cluster-allow-pubsubshard-when-down",
  "repl-ping-replica-period",
] as const;

/** After nodes.conf could not be saved it is tried again so often, milliseconds. */
const RETRY_MS = 1000;

export class Cluster implements ClusterApi {
  readonly routing: SlotRouting;
  readonly #machine: ClusterMachine;
  readonly #bus: ClusterBus;
  readonly #busPort: BusPort;
  readonly #lock: FileLock | undefined;
  readonly #file: NodesFile;
  /** Of nodes.conf. */
  readonly #path: string;
  readonly #effects: ClusterEffects;
  /** Slots into which the master's stream has imported keys since the machine was last notified. */
  readonly #imported = new Set<number>();
  /** The state has moved on from what was saved. */
  #isSaveDue = false;
  /** Why nodes.conf could not be saved the last time. */
  #saveError: string | undefined;
  #triedAtMs = 0;

  /** Throws StartError when nodes.conf is in use or cannot be understood. */
  constructor(private readonly parts: ClusterParts) {
    const { directory, isDurable, config, keys } = parts;
    this.#path = absolute(config.path("cluster-config-file"), directory);
    this.#lock = isDurable ? lockNodesFile(this.#path) : undefined; // nobody else knows a directory made for one run
    this.#file = new NodesFile(this.#path, isDurable);
    this.#effects = new ClusterEffects(parts, () => this.reportReplication());
    if (this.#lock?.isExclusive === false) {
      const text = `${runtimeName} cannot lock ${this.#path} on this system: make sure that no other node uses the file`;
      this.#effects.execute({ type: "log", level: "warning", text });
    }
    const keyspace: KeyspaceView = {
      countKeysInSlot: (slot) => keys.countInSlot(slot, 0),
      isEmpty: () => keys.size(0) === 0,
      isDurable: () => config.flag("appendonly"),
      replicationOffset: () => parts.replication.offset,
      interest: () => parts.pubsub.interest,
    };
    const saved = this.#readSaved();
    this.#machine = createMachine(saved, randomFraction, this.#options(), keyspace, nowMs());
    this.routing = new SlotRouting(parts, this.#machine.state, this.#machine.serveHere);
    const signer = { sign: hmac, isSame: isSameSecret, randomBytes };
    const transport = new SignedTransport(sockets, signer);
    this.#bus = new ClusterBus(this.#machine, transport, {
      save: (when) =>
        when === "soon" ? this.#saveSoon() : this.#save(when === "briefly" && !this.#syncsEveryWrite),
      execute: (effect) => this.#effects.execute(effect),
    });
    this.#busPort = new BusPort(this.#bus, transport);
    config.watch("cluster-bus-secret", (secrets) => {
      transport.secrets = secrets.map(bytesOf);
      this.#bus.renewLinks();
    });
    config.watch("cluster-link-sendbuf-limit", (bytes) => (this.#bus.sendLimitBytes = bytes));
    for (const name of DIRECTIVES) {
      config.onChange(name, () => this.#bus.feed({ type: "configured", options: this.#options() }));
    }
  }

  get state(): Readonly<ClusterState> {
    return this.#machine.state;
  }

  get bus(): ClusterBus {
    return this.#bus;
  }

  /** Rejects with a StartError when the bus port cannot be had. */
  listen(hosts: readonly string[]): Promise<void> {
    return this.#busPort.listen(hosts, this.parts.busPort);
  }

  /**
   * Throws StartError when a new node cannot save who it is.
   * @param isLoading the data set is not in memory yet: `loaded` tells when it is
   */
  start(isLoading: boolean): void {
    if (isLoading) this.#bus.feed({ type: "loading" });
    const error = this.#bus.perform(this.#machine.start(nowMs()));
    if (error !== undefined) throw new StartError(`can't update cluster config file ${this.#path}: ${error}`);
    this.#busPort.start(() => this.#beforeTick());
  }

  /** The data set is in memory. */
  loaded(): void {
    this.#bus.feed({ type: "loaded" });
  }

  /** Whether this node is a master, going by what it remembers. */
  get isMaster(): boolean {
    return isMaster(this.state.myself);
  }

  get id(): NodeId {
    return this.state.myself.id;
  }

  /** A master that was started anew: its replicas may have what it lost, and are to keep it. */
  get isRecovering(): boolean {
    return this.state.recovery !== undefined;
  }

  /** Whether a node may stand for election in our place. */
  isEligibleCandidate(id: NodeId): boolean {
    return this.isPossibleCandidate(id) && !isBarredFromFailover(this.state.nodes.get(id)!);
  }

  /** Whether nodes.conf says all that is known at this moment. */
  get isOnDisk(): boolean {
    return !this.#isSaveDue && this.#saveError === undefined;
  }

  /** See ClusterState. */
  isPossibleCandidate(id: NodeId): boolean {
    const node = this.state.nodes.get(id);
    return node !== undefined && this.state.isPossibleCandidate(node);
  }

  ownershipOf(slot: number): SlotOwnership {
    const { state } = this;
    const owner = state.slots.owner(slot);
    if (owner === undefined) return "unassigned";
    if (owner === state.myself) return "self";
    return owner === state.shardMasterOf(state.myself) ? "master" : "other";
  }

  #replicationFacts(): ReplicationFacts {
    const { migration, pauses, replication, scripting } = this.parts;
    const { acked } = replication;
    return {
      offset: replication.electionOffset,
      masterLinkUp: replication.isReplicating && !replication.isMasterLinkDown,
      masterLastSeenAtMs: replication.masterSeenAtMs,
      // Keys in flight may still be deleted here, and a script that runs may write.
      writesPaused: pauses.areWritesPaused && migration.inFlight.isEmpty && scripting.busy === undefined,
      ...(replication.replica.isLoading && { isLoadingFullSync: true }),
      ...(acked === undefined ? {} : { acked }),
    };
  }

  /** Slots of which somebody may be served keys here. */
  get servedSlots(): SlotBitmap {
    const { slots, myself } = this.state;
    const served = myself.slots.slice();
    for (const slot of slots.importing.keys()) addSlot(served, slot);
    return served;
  }

  /** What nodes.conf says once all is saved. */
  get nodesConf(): string {
    return formatNodesConf(this.#machine.state as ClusterState);
  }

  /** This node has ended: its next start begins with what it once knew. Throws DiskError. */
  rewind(nodesConf: string): void {
    const file = new NodesFile(this.#path, this.parts.isDurable);
    file.replace(nodesConf);
    file.close();
  }

  stop(): void {
    this.#busPort.stop();
    const reason = this.#isSaveDue || this.#file.isBehind ? this.#save() : undefined;
    const text = `At shutdown, can't update cluster config file: ${reason}`;
    if (reason !== undefined) this.#effects.execute({ type: "log", level: "warning", text });
    this.#file.close();
    this.#lock?.release();
  }

  ask(request: ClusterRequest): Answer {
    // Perhaps there is room again: the client is not to wait for the next try.
    if (this.#saveError !== undefined && request.type !== "publish") this.#save();
    // Whoever begins anew may serve any slot soon: nothing of it may be left to be deleted.
    if (request.type === "replicate" || request.type === "reset")
      this.parts.frame.run(() => this.parts.slotDeletions.finish());
    const { answer, effects } = this.#machine.ask(request, nowMs());
    const error = this.#bus.perform(effects);
    return error === undefined ? answer : saveFailedError(error);
  }

  /** Gets ready for requests that clients will have to wait for. */
  rehearse(requests: readonly ClusterRequest[]): void {
    dryRun(this.state, requests, nowMs());
    try {
      this.#file.prepare();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error; // whoever has something to save is told
    }
  }

  /** Whether nodes.conf holds what it should, as far as is known. */
  get isSaved(): boolean {
    return this.#saveError === undefined;
  }

  /** How replication stands has changed in a way that cannot wait for the next tick. */
  reportReplication(): void {
    this.#bus.feed({ type: "replication", facts: this.#replicationFacts() });
  }

  noteImport(slot: number): void {
    this.parts.exportTracker.noteImport(slot);
    if (!this.parts.replication.isReplicating || this.state.isLoading) return;
    // The machine is notified once per chunk of the stream, when the offset includes the chunk.
    if (this.#imported.size === 0) queueMicrotask(contained(() => this.#reportImports()));
    this.#imported.add(slot);
  }

  #reportImports(): void {
    const slots = [...this.#imported];
    this.#imported.clear();
    this.#bus.feed({ type: "imported", slots, facts: this.#replicationFacts() });
  }

  queuedBytes(link: LinkId): number {
    return this.#bus.queuedBytes(link);
  }

  closeLink(link: LinkId): void {
    this.#bus.closeLink(link);
  }

  dropMessages(type: number): void {
    this.#bus.droppedType = TYPES[type];
  }

  get linksOverLimit(): number {
    return this.#bus.linksOverLimit;
  }

  /** A client has subscribed to something that nobody here was subscribed to. */
  subscribed(key: SubscriptionKey): void {
    this.#bus.feed({ type: "subscribed", key });
  }

  /** Why a client that waits for a key waits for nothing. */
  errorForBlockedClient(request: BlockedRequest): ReplyError | undefined {
    const text = refusalText(routeBlocked(this.#machine.state, request));
    return text === undefined ? undefined : new ReplyError(text);
  }

  /** What the last run left; where it cannot be read, the file is free for whoever tries again. */
  #readSaved(): NodesConf {
    try {
      const saved = this.#parseSaved();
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
      const path = error instanceof DiskError ? error.path : this.#path; // the journal's, it may be
      throw new StartError(`Loading the cluster node config from ${path} failed: ${reasonOf(error)}`);
    }
  }

  #beforeTick(): ReplicationFacts {
    const reason = this.#saveWhenDue();
    if (reason !== undefined) this.#bus.feed({ type: "saveFailed", reason, ofStep: false });
    return this.#replicationFacts();
  }

  #saveWhenDue(): string | undefined {
    if (!this.#isSaveDue && !this.#file.isBehind) return undefined;
    if (this.#saveError !== undefined && monotonicMs() - this.#triedAtMs < RETRY_MS) return undefined;
    if (this.#file.isDue) return this.#save();
    return this.#isSaveDue ? this.#save(true) : undefined;
  }

  /** With `appendfsync always`, a slot's state must survive a power failure like the keys that are written to it next. */
  get #syncsEveryWrite(): boolean {
    const { config } = this.parts;
    return config.flag("appendonly") && config.value("appendfsync") === "always";
  }

  #saveSoon(): undefined {
    this.#isSaveDue = true;
  }

  /** @returns why it could not; what was saved before stands then, and it is tried again */
  #save(isJournalOnly = false): string | undefined {
    this.#triedAtMs = monotonicMs();
    try {
      const text = this.nodesConf;
      if (isJournalOnly) this.#file.writeJournal(text);
      else this.#file.replace(text);
    } catch (error) {
      this.#isSaveDue = true;
      this.#saveError = reasonOf(error);
      return this.#saveError;
    }
    this.#isSaveDue = false;
    if (this.#saveError === undefined) return undefined;
    this.#saveError = undefined;
    this.#bus.feed({ type: "saved" });
    return undefined;
  }

  #options(): ClusterOptions {
    const { config } = this.parts;
    return {
      port: this.parts.port,
      otherPort: 0,
      busPort: this.parts.busPort,
      announceIp: config.text("cluster-announce-ip"),
      announcePort: config.number("cluster-announce-port"),
      announceOtherPort: 0,
      announceBusPort: config.number("cluster-announce-bus-port"),
      hostname: config.text("cluster-announce-hostname"),
      preferredEndpoint: config.value("cluster-preferred-endpoint-type"),
      nodeTimeoutMs: config.number("cluster-node-timeout"),
      requireFullCoverage: config.flag("cluster-require-full-coverage"),
      migrationBarrier: config.number("cluster-migration-barrier"),
      allowReplicaMigration: config.flag("cluster-allow-replica-migration"),
      validityFactor: config.number("cluster-replica-validity-factor"),
      replicationPingPeriodSec: config.number("repl-ping-replica-period"),
      allowReadsWhenDown: config.flag("cluster-allow-reads-when-down"),
      allowPubsubShardWhenDown: config.flag("cluster-allow-pubsubshard-when-down"),
      fastFail: config.flag("cluster-fast-fail"),
      writeAcks: config.number("cluster-write-acks"),
      noFailover: config.flag("cluster-replica-no-failover"),
      solo: config.flag("cluster-solo"),
    };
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
 * Our own address is forgotten where this machine does not have it: it was announced in place of the real one and is
 * no more, or the machine has moved. Peers tell us the one they reach us at.
 */
function withoutForeignIp(saved: NodesConf): NodesConf {
  const localAddresses = machineAddresses();
  const nodes = saved.nodes.map((node) =>
    (node.flags & FLAG_MYSELF) === 0 || localAddresses.has(node.ip) ? node : { ...node, ip: "" },
  );
  return { ...saved, nodes };
}
