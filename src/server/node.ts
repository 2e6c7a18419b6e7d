// One node: the engine, its clients and its place in the cluster, put together. What each part does is told where it
// is written; here they only meet.
import {
  IMPORTING_DATABASE,
  EXPORTED_DATABASE,
  CLASS_NEW,
  EXPIRED_ALIVE,
  LARGEST_STRING,
  STATE_KEEP_EXPIRED,
  STATE_STRING_MAX,
} from "../../assembly/abi.ts";
import { commandTable } from "../commands/families.ts";
import type { CommandTable } from "../commands/table.ts";
import type { Server } from "../commands/context.ts";
import { ReplyArena } from "../engine/arena.ts";
import { isChange } from "../engine/events.ts";
import { Args } from "../engine/args.ts";
import { Keys } from "../engine/keys.ts";
import { Memory } from "../engine/memory.ts";
import { Rdb } from "../engine/rdb.ts";
import { RequestArena } from "../engine/request-memory.ts";
import { nowMs } from "../io/clock.ts";
import { absolute, checkDirectoryAccess } from "../io/disk.ts";
import type { FaultDomain } from "../io/fault-domain.ts";
import { randomFraction, randomWords } from "../io/random.ts";
import { MutationLog } from "../log/mutation-log.ts";
import { Backlog } from "../replication/backlog.ts";
import { Reply } from "../resp/reply.ts";
import { Admin } from "./introspection/admin.ts";
import { ImportInvalidations } from "./migration/atomic/import-invalidations.ts";
import { BlockedKeys } from "./pubsub/blocked-keys.ts";
import { Changes } from "./writes/changes.ts";
import { ReplyBarrier } from "./connections/reply-barrier.ts";
import { limitClients } from "./connections/limit.ts";
import type { ClientConnection } from "./connections/client.ts";
import { Clients } from "./connections/clients.ts";
import { Cluster } from "./cluster/cluster.ts";
import { SlotKeyInvalidator } from "./writes/slot-key-invalidator.ts";
import type { SlotDeletions } from "./migration/atomic/slot-deletions.ts";
import { NodeSlotStats } from "./cluster/slot-stats.ts";
import type { Config } from "../config/config.ts";
import { renameCommands } from "../config/renamed-commands.ts";
import { crashReport, errorLine } from "./introspection/crash-report.ts";
import { Cron } from "./base/cron.ts";
import { NodeStatus } from "./base/status.ts";
import { checkClients } from "./connections/client-checks.ts";
import { ActiveExpiry } from "./writes/active-expiry.ts";
import { Defrag } from "./writes/defrag.ts";
import { IdleMemory, lazyFree } from "./writes/idle-memory.ts";
import { CallTimer } from "./execution/call-timer.ts";
import { Dispatcher } from "./execution/dispatch.ts";
import { watchEncodingLimits } from "./writes/encoding-limits.ts";
import { collectSamples } from "./introspection/metrics/metric-samples.ts";
import { Shutdown } from "./lifecycle/shutdown.ts";
import { DataDirectory } from "./persistence/data-directory.ts";
import { NodeDatabases } from "./persistence/databases.ts";
import { ExecutionFrame } from "./writes/frame.ts";
import { Eviction } from "./writes/eviction.ts";
import { Admission } from "./execution/admission.ts";
import { Conditions } from "./base/conditions.ts";
import { RequestFaults } from "./execution/faults.ts";
import { Emitter } from "./base/emitter.ts";
import { Gates } from "./base/gates.ts";
import { Ports } from "./connections/ports.ts";
import { Log } from "../io/serving/log.ts";
import { LatencyMonitor } from "./base/latency-monitor.ts";
import { Pauses } from "./writes/pauses.ts";
import { MetricsPort } from "./introspection/metrics/port.ts";
import { NodeAof } from "./persistence/aof/aof.ts";
import { StepPacer } from "./base/step-pacer.ts";
import { type LoadProgress, WORK_US } from "./persistence/stepped-load.ts";
import { NodePersistence } from "./persistence/persistence.ts";
import { NodeReplication } from "./replication/replication.ts";
import { ImportStaging } from "./migration/atomic/import-staging.ts";
import { ExportTracker } from "./migration/atomic/export-tracker.ts";
import { NodeMigration } from "./migration/migrate/migration.ts";
import { NodeSlotMigrations } from "./migration/atomic/slot-migrations.ts";
import { Notifications } from "./pubsub/notifications.ts";
import { CommandObserver } from "./execution/observer.ts";
import { NodePubSub } from "./pubsub/pubsub.ts";
import { Pushes } from "./pubsub/pushes.ts";
import { RequestContext } from "./execution/request-context.ts";
import { Router } from "./execution/router.ts";
import { SlotTimer } from "./execution/slot-timer.ts";
import { Snapshots } from "./persistence/snapshots.ts";
import { KeyFeed } from "./writes/key-feed.ts";
import { KeyTracking } from "./pubsub/tracking.ts";
import { NodeTransactions } from "./execution/transactions.ts";
import { StartError } from "../io/serving/start-error.ts";
import type * as SentinelRole from "./sentinel/role.ts";
import type { Sentinel } from "./sentinel/sentinel.ts";
import { DeclaredFlags } from "./execution/scripting/declared-flags.ts";
import { NodeFunctions } from "./execution/scripting/functions.ts";
import { NodeScripting } from "./execution/scripting/scripting.ts";
import { logStartupError } from "./lifecycle/startup-errors.ts";
import { NodeRole } from "./base/role.ts";
import { Stats } from "./base/stats.ts";
import { ReplicaExpiries } from "./writes/replica-expiries.ts";
import { SteppedRestores } from "./execution/stepped-restores.ts";
import { BlockedClients } from "./pubsub/blocked-clients.ts";

/** What is loaded in so long is in memory before the node serves at all, microseconds. */
const FIRST_LOAD_US = 50_000;

export class Node implements Server {
  readonly table: CommandTable;
  readonly memory = new Memory({ seed: randomWords() });
  readonly requests = new RequestArena(this.memory);
  readonly replies = new ReplyArena(this.memory);
  readonly pushes = new Pushes(this.replies);
  readonly reply = new Reply(this.replies);
  readonly args = new Args(this.memory);
  readonly keys = new Keys(this.memory, randomFraction);
  readonly rdb = new Rdb(this.memory);
  readonly mutations = new MutationLog();
  readonly backlog = new Backlog();
  readonly changes = new Changes(this.memory, this.args, this.mutations);
  readonly role = new NodeRole();
  readonly stats: Stats;
  readonly log: Log;
  readonly replyBarrier = new ReplyBarrier();
  readonly clients: Clients;
  readonly ports: Ports;
  readonly status: NodeStatus;
  readonly cron: Cron;
  readonly expiry: ActiveExpiry;
  readonly defrag: Defrag;
  readonly idleMemory: IdleMemory;
  readonly eviction: Eviction;
  readonly conditions: Conditions;
  readonly gates: Gates;
  readonly admission: Admission;
  /** What a test wants answered otherwise. */
  readonly faults = new RequestFaults(this);
  readonly pauses: Pauses;
  readonly feed: KeyFeed;
  readonly replicaExpiries: ReplicaExpiries;
  readonly latencyMonitor = new LatencyMonitor();
  readonly metrics: MetricsPort;
  /** Whatever changes keys runs in it. */
  readonly frame: ExecutionFrame;
  readonly databases: NodeDatabases;
  readonly slotDeletions: SlotDeletions;
  /** Of slots that another node serves from now on. */
  readonly disownedKeys: SlotKeyInvalidator;
  readonly importInvalidations: ImportInvalidations;
  readonly slotStats: NodeSlotStats;
  readonly tracking: KeyTracking;
  readonly transactions: NodeTransactions;
  readonly scripting: NodeScripting;
  readonly functions: NodeFunctions;
  readonly declared: DeclaredFlags;
  readonly pubsub: NodePubSub;
  readonly notifications: Notifications;
  readonly blockedClients: BlockedClients;
  readonly blocking: BlockedKeys;
  readonly snapshots: Snapshots;
  readonly persistence: NodePersistence;
  readonly aof: NodeAof;
  readonly replication: NodeReplication;
  readonly migration: NodeMigration;
  readonly slotMigrations: NodeSlotMigrations;
  /** Slots that another node hands over. */
  readonly importStaging: ImportStaging;
  /** Those that this node hands over. */
  readonly exportTracker: ExportTracker;
  readonly restores: SteppedRestores;
  /** Undefined when cluster mode is off. */
  readonly cluster: Cluster | undefined;
  /** Undefined on a server. */
  readonly sentinel: Sentinel | undefined;
  /** Where relative paths begin. */
  readonly directory: string;
  /** Stays when CONFIG SET moves the port: peers know this one. */
  readonly busPort: number;

  readonly router: Router;
  readonly context: RequestContext;
  readonly observer: CommandObserver;
  /** A new one when it is to count requests by slot, or no more: either way it does no more than it must. */
  dispatcher: Dispatcher;
  readonly admin: Admin;
  readonly shutdown = new Shutdown(this);
  /** Whatever the node does by itself or is asked for over its sockets runs in it. */
  readonly domain: FaultDomain;
  /** A fault of our own has ended the node, which is closed: whoever runs it need not stop it. */
  onCrash: (cause: unknown) => void = () => {};
  /** SHUTDOWN was said; whoever runs the node may have more to do than stopping it. */
  onShutdown: () => void = () => this.stop();

  /** Throws StartError when the directory or nodes.conf cannot be used, FatalConfigError where a command cannot be renamed. */
  constructor(
    readonly config: Config,
    /** False when the directory is removed once this process ends: nothing in it needs to survive a crash. */
    readonly isDurable = true,
    /** With the configuration of a sentinel: it holds no data and knows other commands. */
    sentinelRole?: typeof SentinelRole,
  ) {
    const table = sentinelRole?.sentinelTable(() => this.#requireSentinel()) ?? commandTable;
    this.table = renameCommands(table, config.renames);
    this.stats = new Stats(this.table.rows.length);
    this.busPort = config.busPort;
    this.directory = absolute(config.path("dir"));
    const directoryError = checkDirectoryAccess(this.directory, !config.isSentinel);
    if (directoryError !== undefined)
      throw new StartError(`cannot use dir ${this.directory}: ${directoryError}`);
    config.recordPath("dir", this.directory); // as CONFIG GET and a rewritten file are to name it
    const logfile = config.path("logfile");
    this.log = new Log(logfile === "" ? undefined : absolute(logfile, this.directory), nowMs);
    if (sentinelRole !== undefined) this.log.role = "X";
    const logError = this.log.checkWritable();
    if (logError !== undefined) throw new StartError(`cannot open the log file ${logfile}: ${logError}`);
    config.watch("loglevel", (level) => (this.log.level = level));
    config.watch("log-format", (format) => (this.log.format = format));
    this.memory.nowMs = nowMs();
    this.mutations.add(this.backlog);
    limitClients(config, this.log);

    const { backlog, changes, keys, latencyMonitor, log, memory, pushes, stats } = this;

    // base
    const status = (this.status = new NodeStatus(log));
    this.domain = status.domain;
    status.failed.on((cause) => this.#logCrash(cause));
    status.crashed.on((cause) => this.onCrash(cause));
    const frame = (this.frame = new ExecutionFrame(memory, changes, backlog));
    const cron = (this.cron = new Cron({ config, table: this.table, memory, stats, frame }));
    this.conditions = new Conditions(config, this.role);
    this.gates = new Gates(this.table, this.conditions);

    // connections
    const { directory, domain, replyBarrier, requests } = this;
    this.clients = new Clients({ config, log, replyBarrier, requests, stats });
    this.ports = new Ports({ config, directory, domain, log });

    // writes
    const { clients, gates, role } = this;
    const feed = (this.feed = new KeyFeed(memory));
    const pauses = (this.pauses = new Pauses({ gates, clients, memory, role, conditions: this }));
    const deletions = { config, keys, changes, latencyMonitor, pauses };
    this.eviction = new Eviction({ ...deletions, memory, role, conditions: this, cron });
    this.replicaExpiries = new ReplicaExpiries({ clients, config, feed, keys, memory, role });
    this.expiry = new ActiveExpiry({ ...deletions, stats, replicaExpiries: this.replicaExpiries });
    this.defrag = new Defrag({ config, memory, keys });
    this.idleMemory = new IdleMemory(memory, config);

    // pubsub
    this.pubsub = new NodePubSub(this);
    this.notifications = new Notifications(this.memory, this.pubsub, this.pushes, config);
    this.tracking = new KeyTracking(this);
    this.blockedClients = new BlockedClients(this);
    this.blocking = new BlockedKeys(this);

    // execution
    this.transactions = new NodeTransactions(this);
    this.scripting = new NodeScripting(this);
    this.functions = new NodeFunctions(this.scripting, this.rdb);
    this.declared = new DeclaredFlags(this);
    this.restores = new SteppedRestores(this);

    // persistence
    this.snapshots = new Snapshots(this);
    const { blocking, conditions, functions, rdb, scripting, snapshots, tracking, transactions } = this;
    const clusterEnabled = config.flag("cluster-enabled");
    const keyspace = { memory, keys, rdb, clusterEnabled, loadedDatabases: this.loadedDatabases };
    const dispatcher: Pick<Dispatcher, "receive"> = {
      receive: (client, bytes) => this.dispatcher.receive(client, bytes),
    };
    const dataDirectory = new DataDirectory(config, conditions, directory, isDurable);
    const snapshotFile = { config, stats, keyspace, changes, functions, snapshots, isDurable };
    const controlRecord = new Emitter<[ClientConnection, string]>();
    const replay = { config, log, keyspace, changes, clients, dispatcher, functions, controlRecord };
    const saving = { config, log, role, conditions, changes, scripting, dataDirectory, snapshotFile };
    const aof = (this.aof = new NodeAof({ ...saving, status, latencyMonitor, replyBarrier, pauses, replay }));
    const persistence = (this.persistence = new NodePersistence({ ...saving, aof }));
    const keyUsers = { blocking, snapshots, tracking, transactions };
    this.databases = new NodeDatabases({ ...keyUsers, log, keys, frame, functions, aof, persistence });

    // replication
    this.replication = new NodeReplication(this);

    persistence.currentHistory = () => this.replication.currentHistory();
    frame.hooks = { pushes, tracking, blocking, scripting, replicas: this.replication.master };
    frame.stalled.on(() => this.cluster?.reportReplication());

    // migration
    const { blockedClients, eviction } = this;
    const { master } = this.replication;
    const deleting = { keyspace, changes, feed, pauses, frame, snapshots };
    this.migration = new NodeMigration({
      ...deleting,
      gates,
      blockedClients,
      blocking,
      logs: { backlog, aof },
    });
    const exportTracker = (this.exportTracker = new ExportTracker(deleting));
    this.slotDeletions = exportTracker.deletions;
    const importInvalidations = (this.importInvalidations = new ImportInvalidations({
      memory,
      keys,
      tracking,
    }));
    const importing = { cron, eviction, blocking, dispatcher, exportTracker, importInvalidations };
    const importStaging = (this.importStaging = new ImportStaging({ ...deleting, ...importing }));
    const source = { config, keys, changes, pauses, scripting, snapshots, exportTracker };
    const target = { clients, pauses, master, importStaging };
    this.slotMigrations = new NodeSlotMigrations({ config, log, blockedClients, source, target });
    controlRecord.on((client, text) => importStaging.onControlRecord(client, text));
    this.databases.flushingDatabaseZero.on(() => this.slotMigrations.beforeFlush());
    this.migration.settledWhilePaused.on(() => this.cluster?.reportReplication());

    // cluster
    this.disownedKeys = new SlotKeyInvalidator(this, this.feed);
    this.slotStats = new NodeSlotStats(this);
    this.cluster = config.flag("cluster-enabled") ? this.domain.within(() => new Cluster(this)) : undefined;
    clients.bus = aof.bus = this.cluster?.bus;
    if (this.cluster !== undefined) this.slotMigrations.attach(this.cluster);
    this.sentinel = sentinelRole === undefined ? undefined : new sentinelRole.Sentinel(this);

    // introspection
    this.admin = new Admin(this);
    this.metrics = new MetricsPort(this, () => collectSamples(this.admin.facts));

    // lifecycle
    this.#scheduleTasks();

    // execution, until its dependencies on higher layers are removed
    this.router = new Router(this.table, this.requests, this.args, this.cluster?.routing, this.declared);
    this.admission = new Admission(this);
    this.admission.snapshots = this.snapshots;
    this.admission.keysInFlight = this.migration.inFlight;
    this.context = new RequestContext(this);
    this.observer = new CommandObserver(this);
    this.dispatcher = this.#newDispatcher();

    clients.clientClosed.on((client) => {
      this.replication.master.left(client);
      this.tracking.onClientClosed(client);
      this.transactions.onClientClosed(client);
      this.pubsub.unsubscribeAll(client);
      this.blockedClients.onClientClosed(client);
      this.restores.onClientClosed(client);
    });
    this.#watchConfig();
    this.changes.listener = (change) => {
      if (change.database === IMPORTING_DATABASE) return;
      // Our master deletes a key of a slot that has left: to others it is where it was.
      const event = change.database === EXPORTED_DATABASE ? { ...change, database: 0 } : change;
      if (event.kind < CLASS_NEW) return this.blocking.signalReady(event);
      if (this.feed.isActive && isChange(event.kind)) this.feed.onEngineEvent(event);
      this.notifications.notify(event);
    };
  }

  /** Registers the periodic and background tasks, in the order in which they run. */
  #scheduleTasks(): void {
    const { clients, config, cron, defrag, eviction, expiry, idleMemory, memory, tracking } = this;
    const { disownedKeys, importInvalidations, importStaging, slotDeletions, slotStats } = this;
    cron.addPeriodic(eviction, { tick: () => checkClients(clients, config, memory.nowMs) }, tracking);
    cron.addPeriodic(expiry, this.persistence, this.aof, idleMemory, defrag);
    cron.addBackground(lazyFree(this.keys), expiry, eviction, slotDeletions, disownedKeys);
    cron.addBackground(importInvalidations, importStaging, slotStats, defrag, idleMemory);
    eviction.reclaimers.push(slotDeletions, importStaging);
  }

  #watchConfig(): void {
    const { config, memory, rdb } = this;
    watchEncodingLimits(config, memory);
    config.watch("rdbcompression", (on) => (rdb.compression = on));
    config.watch("proto-max-bulk-len", (bytes) =>
      memory.setU32(STATE_STRING_MAX, Math.min(bytes, LARGEST_STRING)),
    );
    config.watch("cluster-slot-stats-enabled", (kept) => {
      if (this.slotStats.enable(kept)) this.dispatcher = this.#newDispatcher();
    });
  }

  #newDispatcher(): Dispatcher {
    const { observer, slotStats, stats } = this;
    const { counters } = slotStats;
    const timer = counters === undefined ? new CallTimer(stats, observer) : new SlotTimer(this, counters);
    return (this.clients.dispatcher = new Dispatcher(this, timer));
  }

  #requireSentinel(): Sentinel {
    if (this.sentinel === undefined)
      throw new Error("a Sentinel command ran on a node that is not a sentinel");
    return this.sentinel;
  }

  get port(): number {
    return this.config.number("port");
  }

  get isStopped(): boolean {
    return this.status.isStopped;
  }

  /**
   * Opens the ports and loads the data; while that takes long, whoever asks is told so. Rejects with a StartError when a
   * port cannot be had or the data cannot be loaded.
   * @param onServing called when clients are answered; a small data set is in memory by then
   */
  async start(onServing: () => void = () => {}): Promise<void> {
    this.conditions.isStarting.value = true;
    try {
      await this.domain.within(() => this.#listen());
      if (this.domain.hasEnded) throw new Error("the node stopped during startup");
      let isLoaded = this.domain.within(() => this.#begin());
      onServing();
      const pacer = new StepPacer(this.stats, WORK_US);
      while (!isLoaded) {
        await new Promise<void>((resolve) => pacer.next(resolve));
        if (this.domain.hasEnded) throw new Error("the node crashed while loading its data");
        if (this.status.isStopped) throw new StartError("shutdown requested before the data was loaded");
        isLoaded = this.domain.within(() => this.#load());
        if (isLoaded) this.domain.within(() => this.#onLoaded());
      }
    } catch (error) {
      if (error instanceof StartError) {
        logStartupError(this.config, error);
        this.stop();
      } else {
        this.domain.fail(error);
      }
      throw error;
    }
  }

  async #listen(): Promise<void> {
    const { config } = this;
    const hosts = config.value("bind");
    const opening = [
      this.ports.open(),
      this.cluster?.listen(hosts),
      this.metrics.move(hosts, config.number("metrics-port")),
    ];
    // Each has ended before anybody stops what the other has opened.
    for (const result of await Promise.allSettled(opening)) {
      if (result.status === "rejected") throw result.reason;
    }
  }

  /** @returns whether all data is in memory: a small file is, before anybody is served */
  #begin(): boolean {
    const isLoaded = this.sentinel !== undefined || this.#load(FIRST_LOAD_US);
    this.conditions.isStarting.value = !isLoaded;
    this.cluster?.start(!isLoaded);
    this.ports.serve((connection) => this.clients.accept(connection));
    this.replication.start();
    if (isLoaded) this.cluster?.loaded();
    this.sentinel?.start();
    this.cron.start();
    return isLoaded;
  }

  /** Loads some of what the last run left on disk; true = that is all. */
  #load(budgetUs?: number): boolean {
    const { persistence, replication } = this;
    const isMaster = this.cluster?.isMaster ?? this.config.value("replicaof") === undefined;
    if (!persistence.isLoading) {
      persistence.beginLoading(isMaster, (history) => replication.resume(history, isMaster));
    }
    if (!persistence.continueLoading(budgetUs)) return false;
    if (this.config.flag("appendonly")) {
      this.aof.begin();
      this.admin.resetStatistics(); // nobody has asked for what was done again
    }
    if (isMaster) this.#recoverSlotMigrations();
    return true;
  }

  /** Slots were changing hands when the node ended: the keys it should not have are gone before the cluster looks at them. */
  #recoverSlotMigrations(): void {
    this.importStaging.recover();
    const transferred = this.exportTracker.recover();
    if (this.cluster !== undefined) this.slotMigrations.recover(transferred);
    this.frame.run(() => this.slotDeletions.finish());
  }

  /** It took long, and others were served meanwhile. */
  #onLoaded(): void {
    this.conditions.isStarting.value = false;
    this.replication.loaded();
    this.cluster?.loaded();
  }

  /** Closes everything at once. What is to be saved has been saved before: see shutdown.ts. */
  stop(): void {
    this.status.isStopped = true;
    this.cron.stop();
    this.shutdown.stop();
    this.pauses.stop();
    this.faults.stop();
    this.ports.stop();
    this.metrics.stop();
    this.migration.stop();
    this.slotMigrations.stop();
    this.replication.stop();
    this.aof.stop();
    this.clients.closeAll();
    this.persistence.stop();
    this.cluster?.stop();
    this.sentinel?.stop();
  }

  #logCrash(cause: unknown): void {
    const lines = this.config.flag("crash-log-enabled") ? crashReport(this, cause) : [errorLine(cause)];
    for (const line of lines) this.log.write("warning", line);
  }

  simulateCrash(): void {
    this.status.simulateCrash();
  }

  exitOnDiskError(reason: string): void {
    this.status.exitOnDiskError(reason);
  }

  get clusterEnabled(): boolean {
    return this.cluster !== undefined;
  }

  get requiresSameSlot(): boolean {
    return this.router.bindsKeys;
  }

  get databaseCount(): number {
    return this.config.number("databases");
  }

  /** Databases that data may be loaded into. */
  get loadedDatabases(): number {
    return this.config.flag("cluster-enabled") ? 1 : this.databaseCount;
  }

  /** Data on its way into memory, from the disk or from our master: no key is served meanwhile. */
  get loading(): LoadProgress | undefined {
    return this.persistence.loading ?? this.replication.loading;
  }

  get isLoading(): boolean {
    return this.conditions.isLoading;
  }

  get keepsExpired(): boolean {
    return this.replication.isReplicating || this.memory.getU32(STATE_KEEP_EXPIRED) === EXPIRED_ALIVE;
  }

  /** Role, link or loading changed. */
  replicationChanged(): void {
    const { cluster, log, migration, replicaExpiries, replication } = this;
    replicaExpiries.refresh();
    if (replication.isReplicating && log.role === "M") migration.abort();
    if (this.sentinel === undefined) log.role = replication.isReplicating ? "S" : "M";
    cluster?.reportReplication();
  }
}
