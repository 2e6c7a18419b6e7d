// One node. Constructs the modules layer by layer and connects them. No module imports this file.
import { EXPIRED_ALIVE, STATE_KEEP_EXPIRED } from "../../assembly/abi.ts";
import type { Administration } from "../commands/administration.ts";
import { commandTable } from "../commands/families.ts";
import type { Config } from "../config/config.ts";
import { renameCommands } from "../config/renamed-commands.ts";
import { configuredUsers } from "../config/users.ts";
import { ReplyArena } from "../engine/arena.ts";
import { Args } from "../engine/args.ts";
import { Keys } from "../engine/keys.ts";
import { Memory } from "../engine/memory.ts";
import { Rdb } from "../engine/rdb.ts";
import { RequestArena } from "../engine/request-memory.ts";
import { nowMs } from "../io/clock.ts";
import type { FaultDomain } from "../io/fault-domain.ts";
import { randomFraction, randomWords } from "../io/random.ts";
import type { Log } from "../io/serving/log.ts";
import { MutationLog } from "../log/mutation-log.ts";
import { Backlog } from "../replication/backlog.ts";
import { Reply } from "../resp/reply.ts";
import { Conditions } from "./base/conditions.ts";
import { Cron } from "./base/cron.ts";
import { Emitter } from "./base/emitter.ts";
import { Gates } from "./base/gates.ts";
import { LatencyMonitor } from "./base/latency-monitor.ts";
import { NodeRole } from "./base/role.ts";
import { Stats } from "./base/stats.ts";
import { NodeStatus } from "./base/status.ts";
import { checkClients } from "./connections/client-checks.ts";
import type { ClientConnection } from "./connections/client.ts";
import { Clients } from "./connections/clients.ts";
import { limitClients } from "./connections/limit.ts";
import { Ports } from "./connections/ports.ts";
import { ReplyBarrier } from "./connections/reply-barrier.ts";
import { ReplyOutput } from "./connections/reply-output.ts";
import { NodeTls } from "./connections/tls.ts";
import { NodeAccessControl } from "./access/access-control.ts";
import { ActiveExpiry } from "./writes/active-expiry.ts";
import { Changes } from "./writes/changes.ts";
import { Defrag } from "./writes/defrag.ts";
import { watchEngineSettings } from "./writes/engine-settings.ts";
import { Eviction } from "./writes/eviction.ts";
import { ExecutionFrame } from "./writes/frame.ts";
import { IdleMemory, lazyFree } from "./writes/idle-memory.ts";
import { KeyFeed } from "./writes/key-feed.ts";
import { MemoryCeiling } from "./writes/memory-ceiling.ts";
import { Pauses } from "./writes/pauses.ts";
import { ReplicaExpiries } from "./writes/replica-expiries.ts";
import { SlotKeyInvalidator } from "./writes/slot-key-invalidator.ts";
import { BlockedClients } from "./pubsub/blocked-clients.ts";
import { BlockedKeys } from "./pubsub/blocked-keys.ts";
import { keyEventRouter } from "./pubsub/key-events.ts";
import { Notifications } from "./pubsub/notifications.ts";
import { NodePubSub } from "./pubsub/pubsub.ts";
import { Pushes } from "./pubsub/pushes.ts";
import { KeyTracking } from "./pubsub/tracking.ts";
import { Admission } from "./execution/admission.ts";
import { CallTimer } from "./execution/call-timer.ts";
import { CommandRunner } from "./execution/command-runner.ts";
import { Dispatcher } from "./execution/dispatch.ts";
import { Exec } from "./execution/exec.ts";
import { RequestFaults } from "./execution/faults.ts";
import { NodeHotKeys } from "./execution/hot-keys/hot-keys.ts";
import { CommandObserver } from "./execution/observer.ts";
import { RequestContext } from "./execution/request-context.ts";
import { RequestErrors } from "./execution/request-errors.ts";
import { RequestProcessor } from "./execution/request-processor.ts";
import { Router } from "./execution/router.ts";
import { ScriptCalls } from "./execution/script-calls.ts";
import { DeclaredFlags } from "./execution/scripting/declared-flags.ts";
import { NodeFunctions } from "./execution/scripting/functions.ts";
import { LongScripts } from "./execution/scripting/long-scripts.ts";
import { NodeScripting } from "./execution/scripting/scripting.ts";
import { SlotTimer } from "./execution/slot-timer.ts";
import { createCommandLogs } from "./execution/command-log.ts";
import { SteppedRestores } from "./execution/stepped-restores.ts";
import { NodeTransactions } from "./execution/transactions.ts";
import { NodeAof } from "./persistence/aof/aof.ts";
import { DataDirectory } from "./persistence/data-directory.ts";
import { NodeDatabases } from "./persistence/databases.ts";
import { NodePersistence } from "./persistence/persistence.ts";
import { Snapshots } from "./persistence/snapshots.ts";
import { AckWaiters } from "./replication/ack-waiters.ts";
import { CoordinatedFailover } from "./replication/coordinated-failover.ts";
import { FullSyncScheduler } from "./replication/full-sync-scheduler.ts";
import { MasterStream } from "./replication/master-stream.ts";
import { ReplicationMaster } from "./replication/master.ts";
import { ReplicationReplica } from "./replication/replica.ts";
import { NodeReplication } from "./replication/replication.ts";
import { Redirects } from "./replication/redirects.ts";
import { RoleTransitions } from "./replication/role-transitions.ts";
import { ReplicationState } from "./replication/state.ts";
import { ExportTracker } from "./migration/atomic/export-tracker.ts";
import { ImportInvalidations } from "./migration/atomic/import-invalidations.ts";
import { ImportStaging } from "./migration/atomic/import-staging.ts";
import type { SlotDeletions } from "./migration/atomic/slot-deletions.ts";
import { NodeSlotMigrations } from "./migration/atomic/slot-migrations.ts";
import { NodeMigration } from "./migration/migrate/migration.ts";
import { Cluster } from "./cluster/cluster.ts";
import { ClusterEffects } from "./cluster/effects.ts";
import { SlotEffects } from "./cluster/slot-effects.ts";
import { NodeSlotStats } from "./cluster/slot-stats.ts";
import type * as SentinelRole from "./sentinel/role.ts";
import type { Sentinel } from "./sentinel/sentinel.ts";
import { configAdmin } from "./introspection/configure.ts";
import { controlAdmin } from "./introspection/control.ts";
import { NodeDebugging } from "./introspection/debugging.ts";
import { Info } from "./introspection/info.ts";
import { memoryAdmin } from "./introspection/memory.ts";
import { collectSamples } from "./introspection/metrics/metric-samples.ts";
import { MetricsPort } from "./introspection/metrics/port.ts";
import { memoryFields } from "./introspection/sections/memory.ts";
import { peerSections } from "./introspection/sections/peers.ts";
import { persistenceFields } from "./introspection/sections/persistence.ts";
import { processSections } from "./introspection/sections/process.ts";
import { redis8Sections } from "./introspection/sections/redis-8.ts";
import { latencyOf, seriesSections } from "./introspection/sections/series.ts";
import { resetStatistics, statsFields } from "./introspection/sections/stats.ts";
import { logCrash } from "./lifecycle/crash-log.ts";
import { recoverStep } from "./lifecycle/recovery.ts";
import { openDirectory, openLog } from "./lifecycle/setup.ts";
import { Shutdown } from "./lifecycle/shutdown.ts";
import { startUp, type StartupParts } from "./lifecycle/startup.ts";

export class Node {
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
  readonly tlsPorts: Ports;
  readonly tls: NodeTls;
  readonly acl: NodeAccessControl;
  readonly status: NodeStatus;
  readonly cron: Cron;
  readonly defrag: Defrag;
  readonly idleMemory: IdleMemory;
  readonly eviction: Eviction;
  readonly conditions: Conditions;
  readonly gates: Gates;
  readonly faults: RequestFaults;
  readonly transactions: NodeTransactions;
  readonly commandLogs = createCommandLogs();
  readonly hotKeys: NodeHotKeys;
  readonly pauses: Pauses;
  readonly feed: KeyFeed;
  readonly latencyMonitor = new LatencyMonitor();
  readonly metrics: MetricsPort;
  readonly frame: ExecutionFrame;
  readonly databases: NodeDatabases;
  readonly slotDeletions: SlotDeletions;
  readonly disownedKeys: SlotKeyInvalidator;
  readonly importInvalidations: ImportInvalidations;
  readonly scripting: NodeScripting;
  readonly functions: NodeFunctions;
  readonly pubsub: NodePubSub;
  readonly blockedClients: BlockedClients;
  readonly blocking: BlockedKeys;
  readonly slotStats: NodeSlotStats;
  readonly snapshots: Snapshots;
  readonly persistence: NodePersistence;
  readonly aof: NodeAof;
  readonly replication: NodeReplication;
  readonly migration: NodeMigration;
  readonly slotMigrations: NodeSlotMigrations;
  readonly importStaging: ImportStaging;
  readonly exportTracker: ExportTracker;
  /** Undefined when cluster mode is off. */
  readonly cluster: Cluster | undefined;
  /** Undefined unless the node is a sentinel. */
  readonly sentinel: Sentinel | undefined;
  /** The absolute `dir`, against which relative paths are resolved. */
  readonly directory: string;
  /** Does not change with CONFIG SET port, because peers know this port. */
  readonly busPort: number;
  readonly dispatcher: Dispatcher;
  readonly admin: Administration & { readonly debugging: NodeDebugging };
  readonly shutdown: Shutdown;
  readonly #startup: StartupParts;
  /** Runs all of the node's timer and socket callbacks. */
  readonly domain: FaultDomain;
  /** Called after a crash. The node is already closed. */
  onCrash: (cause: unknown) => void = () => {};
  /** Called when a shutdown has saved the data. Must stop the node. */
  onShutdown: () => void = () => this.stop();

  /** Throws a StartError if `dir` or nodes.conf is unusable, a FatalConfigError for an invalid user or rename. */
  constructor(
    readonly config: Config,
    /** False if the directory is temporary, so that its files need not survive a crash. */
    readonly isDurable = true,
    /** Required for a sentinel. It is a parameter so that a server does not load the module. */
    sentinelRole?: typeof SentinelRole,
  ) {
    const commands = sentinelRole?.sentinelTable(() => this.#requireSentinel()) ?? commandTable;
    const table = renameCommands(commands, config.renames);
    const { args, backlog, changes, keys, latencyMonitor, memory, pushes, rdb, replies, reply } = this;
    const { replyBarrier, requests, role, commandLogs } = this;
    this.busPort = config.busPort;
    const directory = (this.directory = openDirectory(config));
    const log = (this.log = openLog(config, directory));
    memory.nowMs = nowMs();
    this.mutations.add(backlog);
    limitClients(config, log);

    // base
    const stats = (this.stats = new Stats(table.rows.length));
    const status = (this.status = new NodeStatus(log));
    const domain = (this.domain = status.domain);
    const frame = (this.frame = new ExecutionFrame(memory, changes, backlog));
    const cron = (this.cron = new Cron({ config, table, memory, stats, frame }));
    const conditions = (this.conditions = new Conditions(config, role));
    const gates = (this.gates = new Gates(table, conditions));
    status.crashed.on((cause) => this.onCrash(cause));

    // connections
    const users = configuredUsers(config, commands, undefined, (text) => log.warn(text));
    const clients = (this.clients = new Clients({
      config,
      frame,
      log,
      replyBarrier,
      requests,
      stats,
      users,
    }));
    const ports = (this.ports = new Ports({ config, directory, domain, log }));
    const tls = (this.tls = new NodeTls(config, log));
    const tlsOptions = tls.listenOptions({
      clientAuth: () => config.value("tls-auth-clients"),
      pending: clients.handshakes,
      admit: () => clients.admitHandshake(),
    });
    const tlsPorts = (this.tlsPorts = new Ports({ config, directory, domain, log }, tlsOptions));

    // access
    const acl = (this.acl = new NodeAccessControl({ users, clients, table, args, memory, config, log }));

    // writes
    const feed = (this.feed = new KeyFeed(memory));
    const pauses = (this.pauses = new Pauses({ gates, clients, memory, role, conditions }));
    const deletions = { config, keys, changes, latencyMonitor, pauses };
    const eviction = (this.eviction = new Eviction({ ...deletions, memory, role, conditions, cron }));
    const memoryCeiling = new MemoryCeiling({ config, log, memory, conditions, eviction });
    const replicaExpiries = new ReplicaExpiries({ clients, config, feed, keys, memory, role });
    const expiry = new ActiveExpiry({ ...deletions, stats, replicaExpiries });
    const defrag = (this.defrag = new Defrag({ config, memory, keys }));
    const idleMemory = (this.idleMemory = new IdleMemory(memory, config));
    watchEngineSettings(config, memory);
    config.watch("rdbcompression", (on) => (rdb.compression = on));

    // pubsub
    const pubsub = (this.pubsub = new NodePubSub({ pushes, keys, replyBarrier }));
    const notifications = new Notifications(memory, pubsub, pushes, config);
    const tracking = new KeyTracking({ table, args, config, pushes, clients, feed, gates });
    const blockedClients = (this.blockedClients = new BlockedClients({ replies, reply, pushes, stats }));
    const blocking = (this.blocking = new BlockedKeys({
      acl,
      args,
      config,
      memory,
      keys,
      table,
      blockedClients,
    }));
    changes.listener = keyEventRouter(blocking, feed, notifications);

    // execution
    const request = { acl, config, table, requests, args, replies, reply };
    const logs = { backlog, aof: { loggedTo: 0 } }; // `aof` is attached below
    const longScripts = new LongScripts({ config, log, memory, role, status, frame, pauses, blockedClients });
    const scriptHost = { log, stats, logs, changes, frame, blockedClients, longScripts };
    const scripting = (this.scripting = new NodeScripting({ ...request, ...scriptHost }));
    const functions = (this.functions = new NodeFunctions(scripting, rdb));
    const declared = new DeclaredFlags({ table, args, scripting, functions });
    const router = new Router(table, requests, args, declared);
    const routing = { gates, router, declared };
    const transactions = new NodeTransactions({ ...routing, ...request, conditions, keys, feed, logs });
    this.transactions = transactions;
    const restores = new SteppedRestores({ memory, args, keys, rdb, changes });
    const faults = (this.faults = new RequestFaults({ table, memory, gates, router }));
    const checks = { conditions, eviction, scripting, router, transactions, faults, restores };
    const admission = new Admission({ ...checks, config, table, clients, tracking });
    const context = new RequestContext({ memory, requests, replies, changes, keys, rdb });
    const observing = { config, commandLogs, latencyMonitor, clients, pushes };
    const observer = new CommandObserver({ ...observing, table, args, context });
    const hotKeys = (this.hotKeys = new NodeHotKeys({ args, memory, table, observer }));
    const output = new ReplyOutput(config, memory, replies, reply);
    const errors = new RequestErrors({ ...request, output, stats, observer, tracking, transactions });
    const replying = { ...request, output, errors, memoryCeiling };
    const effects = { changes, pushes, notifications };
    const timer = new CallTimer(stats, observer);
    const runner = new CommandRunner({ ...replying, ...effects, context, observer, feed, tracking }, timer);
    const exec = new Exec({ ...replying, ...effects, gates, admission, router, stats, transactions });
    const processor = new RequestProcessor({ ...replying, ...routing, admission, transactions, exec });
    const batch = { stats, logs, frame, blocking, tracking, transactions, processor };
    const dispatcher = (this.dispatcher = new Dispatcher({ ...replying, ...batch }, runner));
    const scriptChecks = { conditions, gates, admission, router, scripting };
    scripting.calls = new ScriptCalls(
      { ...request, ...scriptChecks, changes, notifications, stats, dispatcher },
      runner.withTimer(new CallTimer(stats, observer)),
    );
    clients.dispatcher = restores.dispatcher = dispatcher;

    // persistence
    const snapshots = (this.snapshots = new Snapshots({ keys, rdb, gates, router, frame, blocking }));
    const clusterEnabled = config.flag("cluster-enabled");
    const databaseCount = config.number("databases");
    const keyspace = {
      memory,
      keys,
      rdb,
      clusterEnabled,
      loadedDatabases: clusterEnabled ? 1 : databaseCount,
    };
    const dataDirectory = new DataDirectory(config, conditions, directory, isDurable);
    const snapshotFile = { config, stats, keyspace, changes, functions, snapshots, isDurable };
    const controlRecord = new Emitter<[ClientConnection, string]>();
    const replay = { config, log, keyspace, changes, clients, dispatcher, functions, controlRecord };
    const saving = { config, log, role, conditions, changes, scripting, dataDirectory, snapshotFile };
    const aof = (this.aof = new NodeAof({ ...saving, status, latencyMonitor, replyBarrier, pauses, replay }));
    const persistence = (this.persistence = new NodePersistence({ ...saving, aof }));
    const keyUsers = { blocking, snapshots, tracking, transactions };
    const databases = new NodeDatabases({
      ...keyUsers,
      changes,
      memory,
      log,
      keys,
      frame,
      functions,
      aof,
      persistence,
    });
    this.databases = databases;
    admission.snapshots = snapshots;
    logs.aof = aof;

    // replication
    const state = new ReplicationState();
    const shared = { backlog, changes, conditions, config, log, role, state };
    const rdbSource = { dataDirectory, functions, memory, rdb, scripting, snapshots };
    const fullSyncs = new FullSyncScheduler({ ...shared, ...rdbSource });
    const master = new ReplicationMaster({ ...shared, clients, fullSyncs, pauses, replyBarrier, stats });
    const waiters = new AckWaiters({ aof, backlog, blockedClients, changes, config, master });
    const stream = new MasterStream({ backlog, clients, dispatcher, log, memory, role, state });
    const replicating = { ...shared, aof, master, persistence, stats };
    const loading = { ...replicating, databases, frame, functions, keyspace };
    const replica = new ReplicationReplica({ ...replicating, stream, tls }, loading);
    const redirects = (admission.redirects = new Redirects({ ...shared, blockedClients, gates }));
    const sides = { ...shared, master, replica, redirects };
    const transitions = new RoleTransitions({ ...sides, blockedClients, databases, memory, scripting });
    const failover = new CoordinatedFailover({ ...sides, pauses, transitions, waiters });
    const host = { ...shared, aof, cron };
    const replication = new NodeReplication(host, state, master, replica, waiters, transitions, failover);
    this.replication = replication;
    persistence.currentHistory = () => replication.currentHistory();
    frame.hooks = { pushes, tracking, blocking, scripting, replicas: master };
    longScripts.suspended.on(() => replica.pauseInput());
    longScripts.finished.on(() => replica.resumeInput());

    // migration
    const deleting = { keyspace, changes, feed, pauses, frame, snapshots };
    const migration = new NodeMigration({ ...deleting, gates, blockedClients, blocking, logs, tls });
    this.migration = migration;
    const keysInFlight = (admission.keysInFlight = migration.inFlight);
    const exportTracker = (this.exportTracker = new ExportTracker(deleting));
    const slotDeletions = (this.slotDeletions = exportTracker.deletions);
    const importInvalidations = new ImportInvalidations({ memory, keys, tracking });
    this.importInvalidations = importInvalidations;
    const importing = { cron, eviction, blocking, dispatcher, exportTracker, importInvalidations, master };
    const importStaging = (this.importStaging = new ImportStaging({ ...deleting, ...importing, config }));
    const source = { config, tls, keys, changes, pauses, scripting, snapshots, exportTracker };
    const target = { clients, pauses, waiters, importStaging };
    const slotMigrations = new NodeSlotMigrations({
      config,
      tls,
      log,
      table,
      blockedClients,
      source,
      target,
    });
    this.slotMigrations = slotMigrations;
    eviction.reclaimers.push(slotDeletions, importStaging);
    for (const event of [controlRecord, state.controlRecordReceived])
      event.on((client, text) => importStaging.onControlRecord(client, text));
    state.exports = exportTracker;
    transitions.demoting.on(() => slotMigrations.cancelDeletions());
    role.changed.on((isReplica) => isReplica && migration.abort());
    transitions.promoted.on(() => slotMigrations.recover());
    databases.flushingDatabaseZero.on(() => slotMigrations.beforeFlush());

    // cluster
    const disownedKeys = (this.disownedKeys = new SlotKeyInvalidator({ memory, keys }, feed));
    const slotStats = (this.slotStats = new NodeSlotStats({ blockedClients, cron, keys, reply }));
    const notified = { cron, frame, pubsub, scripting, slotMigrations };
    const slotKeys = { disownedKeys, exportTracker, importStaging, keys, slotDeletions };
    const slotEffects = new SlotEffects({ ...notified, ...slotKeys, blocking, slotStats });
    const roleChanges = { databases, log, migration, pauses, replication, role };
    const clusterEffects = new ClusterEffects({ ...notified, ...roleChanges, slotEffects });
    const clusterParts = { backlog, config, directory, isDurable, keys, log, memory, pubsub, role, table };
    const cluster = clusterEnabled
      ? domain.within(() => new Cluster({ ...clusterParts, tls, slotEffects, effects: clusterEffects }))
      : undefined;
    this.cluster = pubsub.cluster = slotStats.cluster = state.cluster = cluster;
    for (const event of [frame.stalled, state.changed, migration.settledWhilePaused])
      event.on(() => cluster?.reportReplication());
    pubsub.slotStats = blockedClients.slotStats = slotStats;
    router.authority = cluster?.routing;
    const slotTiming = { memory, backlog, changes, stats, observer, blockedClients, master, slotStats };
    config.watch("cluster-slot-stats-enabled", (enabled) => {
      if (!slotStats.enable(enabled)) return;
      const { counters } = slotStats;
      dispatcher.setTimer(counters ? new SlotTimer(slotTiming, counters) : new CallTimer(stats, observer));
    });
    clients.bus = aof.bus = cluster?.bus;
    if (cluster !== undefined) slotMigrations.attach(cluster);
    this.sentinel =
      sentinelRole && new sentinelRole.Sentinel({ config, isDurable, log, pubsub, status, tls, users });

    // lifecycle; SHUTDOWN and INFO use it
    const finalSave = { tls, conditions, keys, changes, frame, scripting, persistence, aof, slotDeletions };
    this.shutdown = new Shutdown({ ...finalSave, config, log, pauses, replication, cluster, keysInFlight });
    this.shutdown.finished.on(() => this.onShutdown());
    status.failed.on((cause) => logCrash({ config, log, memory, table, clients }, cause));
    // Tasks run in the order of registration.
    cron.addPeriodic(eviction, { tick: () => checkClients(clients, config, memory.nowMs) }, tracking);
    cron.addPeriodic(expiry, persistence, aof, idleMemory, defrag, tls);
    cron.addBackground(lazyFree(keys), expiry, eviction, slotDeletions, disownedKeys);
    cron.addBackground(importInvalidations, importStaging, slotStats, defrag, idleMemory);

    // introspection
    const { sentinel, shutdown } = this;
    const buffers = { backlog, clients, scripting, functions, aof, master, cluster };
    const memoryUsage = memoryAdmin({ ...buffers, config, memory, keys, stats, defrag, idleMemory });
    const counters = { stats, keys, changes, eviction, defrag, tracking, pubsub, migration };
    const series = { config, table, stats, keys };
    const sections = {
      ...processSections(config, tls, shutdown),
      ...peerSections({
        config,
        clients,
        blockedClients,
        tracking,
        replication,
        cluster,
        sentinel,
      }),
      ...seriesSections(series),
      Memory: () => memoryFields(memoryUsage.memoryStats(), config, functions),
      Persistence: () => persistenceFields({ conditions, changes, persistence, aof, replica }),
      Hotkeys: () => hotKeys.infoFields(),
      Stats: () => statsFields(counters),
    };
    const measured = { acl, blocking, clients, commandLogs, persistence, replica, slotMigrations };
    const info = new Info(config, sections, redis8Sections({ ...measured, config, stats, transactions }));
    const sampled = { ...series, info, master, cluster, commandLogs, latencyMonitor };
    const metrics = new MetricsPort({ config, directory, domain, log }, () => collectSamples(sampled));
    this.metrics = metrics;
    const switches = { memory, rdb, cron, clients, expiry, scripting, aof, cluster };
    const actions = { log, status, conditions, role, backlog, blockedClients, snapshots, databases };
    this.admin = {
      ...memoryUsage,
      ...configAdmin({ config, log, reply, users, ports, tlsPorts, metrics, blockedClients }),
      ...controlAdmin({ log, clients, pauses, blockedClients, scripting, shutdown }),
      commandLogs,
      latencyMonitor,
      persistence,
      appendOnly: aof,
      debugging: new NodeDebugging({ ...switches, ...actions, replication }),
      get isReplica() {
        return role.isReplica;
      },
      info: (names) => info.render(names),
      latencyOf: (id) => latencyOf(stats, id),
      resetStatistics: () => resetStatistics({ ...counters, commandLogs, memory, aof, slotStats }),
    };
    config.watch("latency-tracking", (isOn) => (stats.tracksLatency = isOn));

    // What command handlers see as `ctx.server`.
    const modules = { pubsub, tracking, blocking, transactions, scripting, functions, restores, slotStats };
    const higher = { databases, replication, migration, slotMigrations, cluster, admin: this.admin };
    context.server = {
      ...modules,
      ...higher,
      acl,
      hotKeys,
      table,
      clusterEnabled,
      databaseCount,
      get compatVersion() {
        return config.compatVersion;
      },
      get requiresSameSlot() {
        return router.bindsKeys;
      },
      get keepsExpired() {
        return role.isReplica || memory.getU32(STATE_KEEP_EXPIRED) === EXPIRED_ALIVE;
      },
    };

    clients.clientClosed.on((client) => {
      master.onClientClosed(client);
      tracking.onClientClosed(client);
      transactions.onClientClosed(client);
      pubsub.unsubscribeAll(client);
      blockedClients.onClientClosed(client);
      restores.onClientClosed(client);
    });
    blocking.hooks = { context, observer, keysInFlight, snapshots, cluster, backlog, aof, frame, gates };

    // startup
    const recovery = { config, stats, frame, persistence, aof, replication, slotDeletions, cluster };
    const loadStep = (us?: number): boolean => recoverStep({ ...recovery, admin: this.admin }, us);
    const services = { cron, clients, ports, tlsPorts, metrics, replication, cluster, sentinel };
    this.#startup = { ...services, config, status, conditions, stats, loadStep };
  }

  #requireSentinel(): Sentinel {
    if (this.sentinel === undefined)
      throw new Error("a Sentinel command ran on a node that is not a sentinel");
    return this.sentinel;
  }

  get port(): number {
    return this.config.clientPort;
  }

  get isStopped(): boolean {
    return this.status.isStopped;
  }

  /**
   * Opens the ports and loads the data. Rejects with a StartError if either fails.
   * @param onServing called when clients are accepted; a small data set is loaded by then
   */
  start(onServing: () => void = () => {}): Promise<void> {
    return startUp(this.#startup, onServing, () => this.stop());
  }

  /** Closes everything immediately, without saving. For an orderly shutdown, see `shutdown`. */
  stop(): void {
    this.status.isStopped = true;
    this.cron.stop();
    this.shutdown.stop();
    this.pauses.stop();
    this.faults.stop();
    this.hotKeys.stop();
    this.ports.stop();
    this.tlsPorts.stop();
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

  simulateCrash(): void {
    this.status.simulateCrash();
  }
}
