// The registry of a node's clients. Accepts or rejects new connections and applies the configured limits.
import type { User, Users } from "../../acl/users.ts";
import { fromUnicode } from "../../base/byte-text.ts";
import type { Config } from "../../config/config.ts";
import type { RequestArena } from "../../engine/request-memory.ts";
import { steadyMs } from "../../io/clock.ts";
import { TransientMap } from "../../io/memory/transient-map.ts";
import { isLocal } from "../../io/serving/addresses.ts";
import type { Log } from "../../io/serving/log.ts";
import { RareWarnings } from "../../io/serving/rare-warnings.ts";
import { openSockets, type Connection, type ConnectionHandler } from "../../io/sockets.ts";
import { type ExceededBuffer, LOGIN_LIMIT_REASONS } from "../../io/transport/login-guard.ts";
import { TOO_MANY_CLIENTS } from "../../resp/errors.ts";
import { Emitter } from "../base/emitter.ts";
import { NEEDS_ACKS } from "../base/gates.ts";
import type { Stats } from "../base/stats.ts";
import { ClientChecks } from "./client-checks.ts";
import { ClientEviction } from "./client-eviction.ts";
import { ClientConnection, type ClientHost } from "./client.ts";
import { OutputLimits } from "./output-limits.ts";
import { ClientOutput, type ReplyBarrier, type ReplyCondition } from "./reply-barrier.ts";

const PROTECTED_MODE_REPLY =
  "-DENIED slotmesh is running in protected mode because protected mode is enabled and no password is set for the " +
  "default user. In this mode connections are only accepted from the loopback interface. To accept connections from " +
  "other hosts, set a password with requirepass, or turn protected-mode off with CONFIG SET protected-mode no from " +
  "this machine, in the configuration file or on the command line.\r\n";
const MAX_CLIENTS_REPLY = `-${TOO_MANY_CLIENTS.message}\r\n`;
const MAX_CLUSTER_CLIENTS_REPLY = "-ERR max number of clients + cluster connections reached\r\n";

/** How long CLIENT LIST reports the peak reply size. */
const PEAK_RESET_MS = 5_000;

interface ClientsParts {
  readonly config: Config;
  readonly log: Log;
  readonly replyBarrier: ReplyBarrier;
  readonly requests: RequestArena;
  readonly stats: Stats;
  readonly users: Users;
}

export class Clients implements ClientHost {
  /** Emitted once when this node starts to close a client, whose connection still accepts output. */
  readonly clientFinishing = new Emitter<[ClientConnection]>();
  /** Emitted when a client can run no more requests. May be emitted again for the same client. */
  readonly clientClosed = new Emitter<[ClientConnection]>();
  /** Emitted with the CN if a new client's certificate should select a user, but names no enabled one. */
  readonly certificateUnmatched = new Emitter<[ClientConnection, string]>();
  /** Upward links. */
  frame!: Pick<ClientHost, "flushLog">;
  dispatcher!: ClientHost["dispatcher"];
  /** Upward link to the cluster bus, whose connections count towards `maxclients`. */
  bus: { readonly connectionCount: number } | undefined;
  /** Unfinished TLS handshakes also count towards `maxclients`. */
  readonly handshakes = { count: 0 };
  /** Overrides PEAK_RESET_MS. */
  peakResetMs: number | undefined;
  /** The proxies' connections to pinned databases. They stand for the proxies' clients, so `maxclients` omits them. */
  readonly bound = new Set<ClientConnection>();
  readonly monitors = new Set<ClientConnection>();
  readonly waitingIds = new Set<number>();
  readonly requests: RequestArena;
  readonly users: Users;
  readonly outputLimits: OutputLimits;
  readonly eviction: ClientEviction;
  readonly checks: ClientChecks;
  readonly #all = TransientMap.byNumber<ClientConnection>();
  readonly #warnings = new RareWarnings();
  #lastId = 0;
  #peakResetAtMs = 0;

  constructor(private readonly parts: ClientsParts) {
    const { config } = parts;
    this.requests = parts.requests;
    this.users = parts.users;
    this.outputLimits = new OutputLimits(config, parts.stats);
    this.eviction = new ClientEviction(config, parts.stats, parts.requests.memory.sharedStrings, () =>
      this.all(),
    );
    this.checks = new ClientChecks(this, config);
    const applyLimits = (): void => {
      for (const client of this.#all.values()) if (!client.isMaster) this.#applyLimits(client);
    };
    config.onChange("proto-max-bulk-len", applyLimits);
    config.onChange("client-query-buffer-limit", applyLimits);
  }

  get count(): number {
    return this.#all.size;
  }

  all(): Iterable<ClientConnection> {
    return this.#all.values();
  }

  get(id: number): ClientConnection | undefined {
    return this.#all.get(id);
  }

  /** Returns the new client, or sends an error and returns undefined. */
  accept(connection: Connection): ConnectionHandler | undefined {
    const { config, stats } = this.parts;
    stats.totals.connections++;
    const refusal = this.#rejectionReply(connection);
    if (refusal !== undefined) {
      stats.totals.rejectedConnections++;
      connection.send(new TextEncoder().encode(refusal));
      return undefined; // no graceful close: a rejected peer must not keep a file descriptor
    }
    connection.keepAlive(config.number("tcp-keepalive"));
    const client = this.#addNormal(connection);
    const name = this.#certifiedName(connection);
    if (name !== undefined && this.certificateUser(connection) === undefined)
      this.certificateUnmatched.emit(client, name);
    return client;
  }

  /** Returns false if a TLS connection must be closed before its handshake. */
  admitHandshake(): boolean {
    if (!this.#isFull) return true;
    this.parts.stats.totals.rejectedConnections++;
    return false;
  }

  #certifiedName({ tls }: Connection): string | undefined {
    const name = tls?.peerCommonName;
    return name && this.parts.config.value("tls-auth-clients-user") !== "off" ? fromUnicode(name) : undefined;
  }

  certificateUser(connection: Connection): User | undefined {
    const name = this.#certifiedName(connection);
    const user = name === undefined ? undefined : this.users.get(name);
    return user?.rules.isEnabled === true ? user : undefined;
  }

  /** Creates the client for the connection to this node's master. Its input is not limited. */
  adoptMaster(connection: Connection): ClientConnection {
    const client = this.#add(connection);
    client.isMaster = true;
    client.logIn(this.users.superuser);
    client.decoder.bulkLimit = Infinity;
    return client;
  }

  /** Creates a client with all permissions, even above `maxclients`, for the program that embeds the node. */
  adoptSuperuser(connection: Connection): ClientConnection {
    const client = this.#addNormal(connection);
    client.logIn(this.users.superuser);
    return client;
  }

  /** Unregisters a client, without closing its connection. */
  remove(client: ClientConnection): void {
    this.#all.delete(client.id);
    this.waitingIds.delete(client.id);
    this.detach(client);
    const { connection, output } = client;
    if (connection.isClosed) this.parts.replyBarrier.onClosed(output, connection.barrierBytes);
  }

  /** Ends a client's waits and subscriptions. Its unsent output still counts towards the limits. */
  detach(client: ClientConnection): void {
    client.isMonitor = false;
    this.clientClosed.emit(client);
  }

  flushLog(): void {
    this.frame.flushLog();
  }

  limitsOutput(client: ClientConnection): boolean {
    return this.outputLimits.appliesTo(client) || this.eviction.hasSmallLimit;
  }

  beforeRepliesSent(client: ClientConnection, byteCount: number): void {
    const { outputLimits } = this;
    if (byteCount >= outputLimits.checkThresholdBytes)
      outputLimits.check(client, client.lastActiveAtMs, byteCount);
  }

  closeOverInputLimit(client: ClientConnection): void {
    if (!client.connection.isClosed) this.parts.stats.totals.inputLimitDisconnections++;
    client.close("reached max query buffer length (client-query-buffer-limit)");
  }

  closeOverLoginLimit(client: ClientConnection, buffer: ExceededBuffer): void {
    this.parts.stats.totals[buffer === "input" ? "inputLimitDisconnections" : "outputLimitDisconnections"]++;
    client.close(LOGIN_LIMIT_REASONS[buffer]);
  }

  logClose(client: ClientConnection, reason: string): void {
    const text = `Closing client ${client.address}: ${reason}`;
    const admitted = client.authenticated ? text : this.#warnings.admit(reason, text);
    if (admitted !== undefined) this.parts.log.warn(admitted);
  }

  onRepliesSent(client: ClientConnection, byteCount: number): void {
    const { stats } = this.parts;
    const { memory } = this.requests;
    stats.totals.writes++;
    stats.totals.outputBytes += byteCount;
    client.traffic.outputBytes += byteCount;
    client.lastActiveAtMs = memory.steadyMs;
    if (client.outputBytes === 0) return;
    this.outputLimits.check(client, memory.steadyMs);
    this.eviction.checkOutput(client);
  }

  /** Called by the cron. */
  resetReplyPeaksIfDue(atMs: number): void {
    if (atMs - this.#peakResetAtMs < (this.peakResetMs ?? PEAK_RESET_MS)) return;
    this.#peakResetAtMs = atMs;
    for (const client of this.#all.values()) client.replyPeakBytes = 0;
  }

  retryPostponed(): void {
    for (const client of this.#all.values()) client.processBufferedInput();
  }

  /** Registers the wait for replicas or for a bucket. It applies to a client after `requireAcksFor`. */
  setAckCondition(condition: ReplyCondition | undefined): void {
    const { acks } = this.parts.replyBarrier;
    const isOn = condition !== undefined;
    if (acks.hasCondition === isOn) return;
    for (const client of this.#all.values()) {
      client.output.waitsForAcks = false;
      client.setGate(NEEDS_ACKS, isOn && !client.isMaster);
    }
    acks.register(condition);
    // A blocked request is served without passing the gate again.
    for (const client of this.#all.values()) if (client.state.kind === "blocked") this.requireAcksFor(client);
  }

  /** Called before a client uses a key, or gets a push about one. */
  requireAcksFor(client: ClientConnection): void {
    if (!this.parts.replyBarrier.acks.hasCondition) return;
    client.setGate(NEEDS_ACKS, false);
    client.output.waitsForAcks = !client.fillsSlots;
  }

  /** Makes the client's current reply wait until all earlier writes and control records are committed. */
  requireCommitFor(client: ClientConnection): void {
    this.parts.replyBarrier.generations.revealAll();
    this.requireAcksFor(client);
  }

  /** Closes the clients whose pushes wait for the end of a suspended script, or for the end of its last slice. */
  closeRecipientsOfUnit(reason: string): void {
    const { awaitsUnit } = this.parts.replyBarrier;
    for (const client of this.#all.values())
      if (client.pushes.length > 0 || (awaitsUnit && client.output.subscriptions !== undefined))
        client.close(reason);
  }

  closeAll(): void {
    for (const client of this.#all.values()) {
      if (client.isPostponedByNode) client.finish(); // or its request could still run
      client.connection.close();
    }
  }

  #add(connection: Connection): ClientConnection {
    const output = new ClientOutput(this.parts.replyBarrier);
    const client = new ClientConnection(++this.#lastId, connection, output, this, steadyMs());
    this.#all.set(client.id, client);
    return client;
  }

  #addNormal(connection: Connection): ClientConnection {
    const client = this.#add(connection);
    this.#applyLimits(client);
    client.setGate(NEEDS_ACKS, this.parts.replyBarrier.acks.hasCondition);
    return client;
  }

  #applyLimits(client: ClientConnection): void {
    client.decoder.bulkLimit = this.parts.config.number("proto-max-bulk-len");
    client.inputLimit = this.parts.config.number("client-query-buffer-limit");
  }

  get #isFull(): boolean {
    const count = this.#all.size - this.bound.size + this.handshakes.count + (this.bus?.connectionCount ?? 0);
    return count >= this.parts.config.number("maxclients") || openSockets.isAtLimit;
  }

  #rejectionReply(connection: Connection): string | undefined {
    const { config } = this.parts;
    if (this.#isFull) return config.flag("cluster-enabled") ? MAX_CLUSTER_CLIENTS_REPLY : MAX_CLIENTS_REPLY;
    const isProtected = config.flag("protected-mode") && this.users.default.rules.isPasswordless;
    return isProtected && !isLocal(connection) ? PROTECTED_MODE_REPLY : undefined;
  }
}
