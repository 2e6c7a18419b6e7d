// A pool is one listening address, its clients, and the shards behind it.
import { Users } from "../acl/users.ts";
import { Args } from "../engine/args.ts";
import { isTetheredChild } from "../io/children.ts";
import { after, steadyMs, waitAtMost } from "../io/clock.ts";
import { randomHex } from "../io/random.ts";
import { isLocal } from "../io/serving/addresses.ts";
import { listenOnAll, listenOnPath } from "../io/serving/listen.ts";
import type { Log } from "../io/serving/log.ts";
import { type Connection, type Listener, openSockets } from "../io/sockets.ts";
import { pollUntil } from "../io/time/polling.ts";
import type { TlsListenOptions } from "../io/tls/acceptor.ts";
import { handshakeFailureLogger } from "../io/tls/failure-log.ts";
import { encodeRequest } from "../resp/encode.ts";
import { ReplyError, TOO_MANY_CLIENTS } from "../resp/errors.ts";
import { GrowingBytes } from "../resp/growing-bytes.ts";
import { Reply } from "../resp/reply.ts";
import { commandsWith, knownCommands, type ProxyCommands } from "./commands.ts";
import { ACL_ENVIRONMENT } from "./config/acl-environment.ts";
import type { ListenSettings, PoolSettings } from "./config/settings.ts";
import { certificateUserOf } from "./connection/access/authentication.ts";
import { applyUsers } from "./connection/access/user-changes.ts";
import { type ClientOrigin, ProxyClient } from "./connection/client.ts";
import { RequestTable } from "./routing/request-table.ts";
import { SessionSwitch } from "./sessions.ts";
import { PartialAnswers } from "./sharded/partial-answers.ts";
import type { SessionPool } from "./sharded/router.ts";
import { StatsServer } from "./stats.ts";
import { ClusterShards } from "./upstream/cluster-shards.ts";
import { FixedShards, RETIRED_MS } from "./upstream/fixed-shards.ts";
import { PubSubHub } from "./upstream/pubsub/hub.ts";
import { Recipients } from "./upstream/pubsub/recipients.ts";
import { canKeepShards } from "./upstream/reload.ts";
import { errorBytes, ReplyCollector } from "./upstream/reply-collector.ts";
import { ScriptCache } from "./upstream/script-cache.ts";
import type { ShardSet } from "./upstream/shard-set.ts";
import type { StatsTree } from "./upstream/stats-tree.ts";

/** The shards see only the proxy's address, so their own protected mode cannot refuse a remote client. */
const PROTECTED_MODE = new ReplyError(
  "DENIED the proxy accepts only local clients, because its pool has no password: set 'users', 'acl_file' or 'redis_auth', or 'protected_mode: false' on a trusted network",
);

/** How long startup waits for a COMMAND reply. Parsing it later would stall clients for about 50 ms. */
const COMMAND_DISCOVERY_WAIT_MS = 500;
/** Retry intervals of COMMAND, during that wait and afterwards. */
const STARTUP_DISCOVERY_RETRY_MS = 20;
const DISCOVERY_RETRY_MS = 1000;
/** How long to wait for the shards' addresses from Sentinel or the cluster. */
const LOCATE_TIMEOUT_MS = 5000;
const POLL_INTERVAL_MS = 5;
/** TCP keepalive for clients, as redis-server's default. */
const KEEP_ALIVE_S = 300;
/** The IDs must remain safe integers in JavaScript and Lua. */
const ID_BASE_BYTES = 6;
const COMMAND = encodeRequest(["COMMAND"]);

export class Pool implements SessionPool {
  readonly startedAtMs = steadyMs();
  commands: ProxyCommands = knownCommands;
  set: ShardSet;
  readonly hub: PubSubHub;
  readonly notificationHub: PubSubHub;
  readonly recipients: Recipients;
  readonly scripts: ScriptCache;
  readonly partialAnswers = new PartialAnswers();
  readonly hubs = new Set<PubSubHub>();
  readonly requests = new RequestTable();
  readonly args = new Args(this.requests);
  readonly databases = new Set<number>();
  readonly clients = new Set<ProxyClient>();
  readonly lingering = new Set<ProxyClient>();
  readonly users = new Users(ACL_ENVIRONMENT);
  readonly pendingHandshakes = { count: 0 };
  readonly #stats: StatsServer;
  readonly #buffer = new GrowingBytes();
  readonly #reply = new Reply(this.#buffer);
  #listeners: readonly Listener[] = [];
  /** The former sets whose pending requests may still complete. */
  readonly #retired = new Set<ShardSet>();
  #hasStopped = false;
  /** Each process starts at a random ID, so that no ID names the client of another proxy, worker or earlier process. */
  readonly #idBase = Number.parseInt(randomHex(ID_BASE_BYTES), 16);
  acceptedCount = 0;
  fragmentCount = 0;
  /** Numbers of client connections that closed cleanly, and that closed with an error. */
  #endedCount = 0;
  #failedCount = 0;

  /** @param listed replaces the shards of the settings */
  constructor(
    public settings: PoolSettings,
    readonly log: Log,
    workerCounters: (pool: string) => Promise<readonly StatsTree[]>,
    listed?: ShardSet,
  ) {
    this.users.replaceAll(settings.users);
    this.#stats = new StatsServer(this, () => workerCounters(this.settings.name));
    this.set = listed ?? this.#createShardSet(settings);
    this.hubs.add((this.hub = new PubSubHub(this.set)));
    this.hubs.add((this.notificationHub = new PubSubHub(this.set)));
    this.recipients = new Recipients(this.hubs, this.notificationHub);
    this.scripts = new ScriptCache(log);
  }

  get port(): number {
    return this.#listeners[0]?.port ?? this.settings.listen.port;
  }

  /** Rejects with a StartError if listening fails. */
  async start(): Promise<void> {
    const { listen, statsPort } = this.settings;
    this.#listeners = await this.listenTo(listen);
    if (statsPort !== 0 && !isTetheredChild()) await this.#stats.start(statsPort);
    await waitAtMost(
      COMMAND_DISCOVERY_WAIT_MS,
      new Promise<void>((onDiscovered) => this.#discoverCommands(onDiscovered)),
    );
    await waitUntilLocated(this.set);
    this.#serve();
  }

  /** Rejects with a StartError. */
  async listenTo(listen: ListenSettings): Promise<readonly Listener[]> {
    const { host, port, path, mode } = listen;
    if (path !== undefined) return [await listenOnPath(path, path, mode, listen)];
    return listenOnAll([host], port, { ...listen, tls: this.settings.listenerTls && this.#tlsOptions() });
  }

  /** Each handshake uses the current settings. A reload cannot turn TLS on or off. */
  #tlsOptions(): TlsListenOptions {
    const current = (): PoolSettings => this.settings;
    return {
      get context() {
        return current().listenerTls!.context;
      },
      clientAuth: () => current().listenerTls!.clientAuth,
      pending: this.pendingHandshakes,
      admit: () => !this.#isFull,
      failed: handshakeFailureLogger((level, text) =>
        this.log.write(level, `Pool ${current().name}: ${text}`),
      ),
    };
  }

  /** Existing clients stay connected. */
  replaceListeners(listeners: readonly Listener[]): void {
    for (const listener of this.#listeners) listener.stop();
    this.#listeners = listeners;
    this.#serve();
  }

  #serve(): void {
    for (const listener of this.#listeners) listener.serve((connection) => this.#accept(connection));
  }

  /**
   * Switches to new shards once their addresses are known. The users change at the same moment, so that the
   * users of one configuration never reach the shards of another.
   */
  async reconfigure(settings: PoolSettings): Promise<void> {
    const before = this.set;
    const isSame = !(before instanceof ClusterShards) || before.isNamedBy(settings);
    const canKeep = canKeepShards(this.settings, settings);
    const next = isSame && canKeep ? before : await this.#locateShards(settings, canKeep);
    if (this.#hasStopped) return next.stop();
    // Shards that are kept continue to use their own TLS contexts.
    this.settings = { ...settings, shardTls: next.settings.shardTls, sentinelTls: next.settings.sentinelTls };
    next.reconfigure(this.settings);
    applyUsers(this.users, settings.users, [...this.clients, ...this.lingering], this.log);
    if (next === before) return;
    this.set = next;
    this.databases.clear();
    for (const hub of this.hubs) hub.reroute(next);
    before.retire();
    this.#retired.add(before);
    after(RETIRED_MS, () => this.#retired.delete(before), false);
  }

  /** @param canKeep return the current set if the new seeds lead to the same cluster */
  async #locateShards(settings: PoolSettings, canKeep: boolean): Promise<ShardSet> {
    const before = this.set;
    const next = this.#createShardSet(settings);
    if (before instanceof ClusterShards && next instanceof ClusterShards && before.isNamedBy(settings))
      next.continueFrom(before);
    // The sentinels may be unreachable, so keep the known master addresses until they report others.
    if (JSON.stringify(settings.sentinels) === JSON.stringify(before.settings.sentinels))
      for (const shard of next.shards)
        shard.address ??= before.shards.find(({ name }) => name === shard.name)?.address;
    await waitUntilLocated(next, () => this.#hasStopped);
    const knownIds = new Set(before.redirects?.servingNodes.map(({ nodeId }) => nodeId));
    if (canKeep && next.nodes.some(({ nodeId }) => nodeId !== undefined && knownIds.has(nodeId))) {
      next.stop();
      return before;
    }
    if (before.redirects !== undefined && !this.#hasStopped)
      await next.redirects?.pinning.continueFrom(before.redirects.pinning);
    return next;
  }

  #createShardSet(settings: PoolSettings): ShardSet {
    const Shards = settings.cluster.length === 0 ? FixedShards : ClusterShards;
    return new Shards(settings, this.log, () => this.hubs.forEach((hub) => hub.reroute(this.set)));
  }

  stop(): void {
    this.#hasStopped = true;
    for (const listener of this.#listeners) listener.stop();
    this.#stats.stop();
    for (const client of [...this.clients, ...this.lingering]) client.close();
    for (const hub of this.hubs) hub.close();
    for (const set of [this.set, ...this.#retired]) set.stop();
  }

  onClientClosed(client: ProxyClient, isCleanClose: boolean): void {
    if (!this.clients.delete(client)) return;
    if (isCleanClose) this.#endedCount++;
    else this.#failedCount++;
  }

  /** Returns this process's counters for the pool, with Twemproxy's names. */
  counters(): StatsTree {
    const { nodes, refusedCount } = this.set;
    return {
      total_connections: this.acceptedCount,
      curr_connections: this.clients.size,
      [this.settings.name]: {
        client_eof: this.#endedCount,
        client_err: this.#failedCount,
        client_connections: this.clients.size,
        server_ejects: nodes.reduce((sum, { ejectionCount }) => sum + ejectionCount, 0),
        forward_error: refusedCount,
        fragments: this.fragmentCount,
        ...Object.fromEntries(nodes.map((shard) => [shard.name, shard.counters()])),
      },
    };
  }

  encodeReply(protocol: 2 | 3, write: (reply: Reply) => void): Uint8Array {
    const buffer = this.#buffer;
    const reply = this.#reply;
    buffer.end = 0;
    reply.protocol = protocol;
    try {
      write(reply);
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      buffer.end = 0;
      reply.error(error);
    }
    return buffer.bytes.subarray(0, buffer.end);
  }

  /** Sends COMMAND to one shard after another until a shard replies with its command table. */
  #discoverCommands(onDiscovered: () => void, index = 0): void {
    if (this.#hasStopped) return;
    const { shards, settings } = this.set;
    const receiver = new ReplyCollector((reply) => {
      try {
        this.commands = commandsWith(reply);
        onDiscovered();
      } catch {
        const areClientsWaiting = steadyMs() - this.startedAtMs < COMMAND_DISCOVERY_WAIT_MS;
        after(areClientsWaiting ? STARTUP_DISCOVERY_RETRY_MS : DISCOVERY_RETRY_MS, () =>
          this.#discoverCommands(onDiscovered, index + 1),
        );
      }
    });
    const link = shards[index % shards.length]!.link({ protocol: 2, database: settings.database }, 0);
    link.send(receiver, COMMAND);
  }

  get #isFull(): boolean {
    const { maxClients } = this.settings;
    return (
      openSockets.isAtLimit ||
      (maxClients > 0 && this.clients.size + this.pendingHandshakes.count >= maxClients)
    );
  }

  #accept(connection: Connection): ProxyClient | undefined {
    if (this.#isFull || (this.settings.isProtected && !isLocal(connection))) {
      connection.send(errorBytes(this.#isFull ? TOO_MANY_CLIENTS : PROTECTED_MODE));
      return undefined;
    }
    if (this.settings.keepsAlive) connection.keepAlive(KEEP_ALIVE_S);
    const origin: ClientOrigin = {
      id: this.#idBase + ++this.acceptedCount,
      connection,
      profile: { protocol: 2, database: this.settings.database },
      certificateUser: certificateUserOf(connection, this.settings, this.users),
    };
    const client = new ProxyClient(origin, this, (created) => new SessionSwitch(created, this));
    this.clients.add(client);
    return client;
  }
}

/** Waits for the shards' addresses, but with a timeout, because discovery may never succeed. */
export async function waitUntilLocated(set: ShardSet, isCancelled = (): boolean => false): Promise<void> {
  await pollUntil(() => set.isLocated || isCancelled(), {
    intervalMs: POLL_INTERVAL_MS,
    timeoutMs: LOCATE_TIMEOUT_MS,
  });
}
