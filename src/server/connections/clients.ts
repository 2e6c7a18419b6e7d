// All clients of a node: who is connected, who may connect, and who waits for a pause to end.
import { openSockets, type Connection, type ConnectionHandler } from "../../io/sockets.ts";
import { nowMs } from "../../io/clock.ts";
import { type OutputBuffer, writeBatch } from "../../io/write-batch.ts";
import { isLocal } from "../../io/serving/addresses.ts";
import { ClientEviction } from "./client-eviction.ts";
import { ClientConnection, type ClientHost } from "./client.ts";
import { NEEDS_ACKS } from "../base/gates.ts";
import type { Memory } from "../../engine/memory.ts";
import { TOO_MANY_CLIENTS } from "../../resp/errors.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Config } from "../../config/config.ts";
import { OutputLimits } from "./output-limits.ts";
import type { Stats } from "../base/stats.ts";
import { SubscribeOutputBuffer } from "./subscribe-output-buffer.ts";

const PROTECTED_MODE_REPLY =
  "-DENIED slotmesh is running in protected mode because protected mode is enabled and no password is set for the " +
  "default user. In this mode connections are only accepted from the loopback interface. To accept connections from " +
  "other hosts, set a password with requirepass, or turn protected-mode off with CONFIG SET protected-mode no from " +
  "this machine, in the configuration file or on the command line.\r\n";
const MAX_CLIENTS_REPLY = `-${TOO_MANY_CLIENTS.message}\r\n`;
const MAX_CLUSTER_CLIENTS_REPLY = "-ERR max number of clients + cluster connections reached\r\n";

/** So long CLIENT LIST remembers the largest reply. */
const PEAK_RESET_MS = 5_000;

const encoder = new TextEncoder();

export interface ClientsParts extends ClientHost {
  readonly config: Config;
  readonly memory: Memory;
  readonly stats: Stats;
  /** Its links count as clients against maxclients. */
  readonly cluster: Cluster | undefined;
}

/** Where what a client is sent goes on to, once its subscriptions are known. */
export function outputOf({ connection: { output } }: ClientConnection): OutputBuffer {
  return output instanceof SubscribeOutputBuffer ? output.next : output;
}

function setOutputOf({ connection }: ClientConnection, output: OutputBuffer): void {
  if (connection.output instanceof SubscribeOutputBuffer) connection.output.next = output;
  else connection.output = output;
}

export class Clients {
  readonly #all = new Map<number, ClientConnection>();
  #lastId = 0;
  #peakResetAtMs = 0;
  /** How often `resetReplyPeaksIfDue` measures; undefined = every few seconds. */
  peakResetMs: number | undefined;
  /** Clients that said MONITOR. */
  monitorCount = 0;
  readonly outputLimits: OutputLimits;
  readonly eviction: ClientEviction;
  /** Where replies of clients wait. */
  output: OutputBuffer = writeBatch;
  /** Where they wait before, those of clients that have used a key. */
  #ackBuffer: OutputBuffer | undefined;

  constructor(private readonly host: ClientsParts) {
    const { config } = host;
    this.outputLimits = new OutputLimits(config);
    this.eviction = new ClientEviction(host);
    config.onChange("proto-max-bulk-len", () => this.#applyLimitsToAll());
    config.onChange("client-query-buffer-limit", () => this.#applyLimitsToAll());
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

  /** A new connection: its user, or undefined when it is not wanted (it has been told why). */
  accept(connection: Connection): ConnectionHandler | undefined {
    const { config, stats } = this.host;
    stats.totals.connections++;
    const refusal = this.#rejectionReply(connection);
    if (refusal !== undefined) {
      stats.totals.rejectedConnections++;
      connection.send(encoder.encode(refusal));
      return undefined; // nothing is waited for: whoever knocks must not hold what clients may not
    }
    connection.keepAlive(config.number("tcp-keepalive"));
    const client = this.#add(connection);
    this.#applyLimits(client);
    client.authenticated = config.text("requirepass") === "";
    if (this.#ackBuffer !== undefined) client.closedGates |= NEEDS_ACKS;
    return client;
  }

  /** Makes the connection to our master a client: what it sends is not limited. */
  adoptMaster(connection: Connection): ClientConnection {
    const client = this.#add(connection);
    client.isMaster = true;
    client.decoder.bulkLimit = Infinity;
    return client;
  }

  remove(client: ClientConnection): void {
    this.#all.delete(client.id);
    client.isMonitor = false;
  }

  /** Replies were handed to a client's socket. */
  onRepliesSent(client: ClientConnection, byteCount: number): void {
    const { memory, stats } = this.host;
    stats.totals.writes++;
    stats.totals.outputBytes += byteCount;
    client.lastActiveAtMs = memory.nowMs;
    if (client.outputBytes > 0) this.outputLimits.check(client, memory.nowMs);
  }

  /** To be called now and then: how much room replies need is measured anew every few seconds. */
  resetReplyPeaksIfDue(atMs: number): void {
    if (atMs - this.#peakResetAtMs < (this.peakResetMs ?? PEAK_RESET_MS)) return;
    this.#peakResetAtMs = atMs;
    for (const client of this.#all.values()) client.replyPeakBytes = 0;
  }

  /** Requests that were held try again. */
  retryPostponed(): void {
    for (const client of this.#all.values()) client.processBufferedInput();
  }

  /** Replies of all clients wait there from now on; what waits elsewhere is to be written first. */
  setOutput(output: OutputBuffer): void {
    this.output = output;
    for (const client of this.#all.values())
      if (outputOf(client) !== this.#ackBuffer) setOutputOf(client, output);
  }

  /** With cluster-write-acks, where replies wait until replicas have what they tell of; undefined = they do not. */
  setAckBuffer(ackBuffer: OutputBuffer | undefined): void {
    if (this.#ackBuffer === ackBuffer) return;
    for (const client of this.#all.values()) {
      if (outputOf(client) === this.#ackBuffer) setOutputOf(client, this.output);
      if (ackBuffer === undefined) client.closedGates &= ~NEEDS_ACKS;
      else if (!client.isMaster) client.closedGates |= NEEDS_ACKS;
    }
    this.#ackBuffer = ackBuffer;
  }

  /** The client is about to use a key. */
  requireAcksFor(client: ClientConnection): void {
    client.closedGates &= ~NEEDS_ACKS;
    if (this.#ackBuffer !== undefined) setOutputOf(client, this.#ackBuffer);
  }

  closeAll(): void {
    for (const client of this.#all.values()) client.connection.close();
  }

  #add(connection: Connection): ClientConnection {
    const client = new ClientConnection(++this.#lastId, connection, this.host, nowMs());
    connection.output = this.output;
    this.#all.set(client.id, client);
    return client;
  }

  #applyLimits(client: ClientConnection): void {
    client.decoder.bulkLimit = this.host.config.number("proto-max-bulk-len");
    client.inputLimit = this.host.config.number("client-query-buffer-limit");
  }

  #applyLimitsToAll(): void {
    for (const client of this.#all.values()) if (!client.isMaster) this.#applyLimits(client);
  }

  #rejectionReply(connection: Connection): string | undefined {
    const { config, cluster } = this.host;
    const maxClients = config.number("maxclients") - (cluster?.bus.connectionCount ?? 0);
    if (this.#all.size >= maxClients || openSockets.isAtLimit)
      return config.flag("cluster-enabled") ? MAX_CLUSTER_CLIENTS_REPLY : MAX_CLIENTS_REPLY;
    const isProtected = config.flag("protected-mode") && config.text("requirepass") === "";
    return isProtected && !isLocal(connection) ? PROTECTED_MODE_REPLY : undefined;
  }
}
