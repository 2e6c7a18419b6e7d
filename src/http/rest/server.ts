// The server of Upstash's HTTP API, in front of a single server, a cluster or a master that sentinels monitor.
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { every, nowMs, type Timer } from "../../io/clock.ts";
import { builtin } from "../../io/runtime.ts";
import { formatAddress, hostOfListener } from "../../io/serving/addresses.ts";
import { listenHttp } from "../../io/serving/http-listener.ts";
import type { RawListener } from "../../io/transport/transport.ts";
import { Log } from "../../io/serving/log.ts";
import { openSockets } from "../../io/sockets.ts";
import type { TlsListenOptions } from "../../io/tls/acceptor.ts";
import { handshakeFailureLogger } from "../../io/tls/failure-log.ts";
import { Backend } from "./backend.ts";
import {
  type Limits,
  limitsOf,
  type RestBackend,
  type RestServerOptions,
  type TokenOptions,
} from "./options.ts";
import { Planner } from "./planner.ts";
import { Session, type SessionContext } from "./session.ts";
import { Tokens } from "./tokens.ts";

const DEFAULT_HOST = "127.0.0.1";
const TICK_MS = 500;
/** Connections above `maxConnections`, which are accepted so that they can be refused with a reason. */
const SPARE_CONNECTIONS = 128;
const HTTP_OPTIONS = {
  /** The path form carries a command's arguments in the request line. */
  maxHeaderSize: 65_536,
  requireHostHeader: false,
  // connection.ts keeps the deadlines.
  headersTimeout: 0,
  requestTimeout: 0,
  keepAliveTimeout: 0,
};

export class RestServer {
  /** Such as `http://127.0.0.1:8079`. Like `port`, it is set by `listen`. */
  url = "";
  port = 0;
  #listener: RawListener | undefined;
  readonly #timer: Timer = every(TICK_MS, () => this.#tick());

  private constructor(
    private readonly context: SessionContext,
    private readonly options: RestServerOptions,
  ) {}

  /** `open` and `listen`, for a caller that reveals the port only after `addToken`. */
  static async start(servers: RestBackend, options: RestServerOptions = {}): Promise<RestServer> {
    const server = await RestServer.open(servers, options);
    await server.listen();
    return server;
  }

  /** Finds the servers, or rejects with a StartError. No token is valid before `addToken`. */
  static async open(servers: RestBackend, options: RestServerOptions): Promise<RestServer> {
    await Promise.resolve(); // leaves the caller's fault domain, whose node may stop or pause
    const limits = limitsOf(options);
    const backend = await Backend.open(servers, limits, options.log ?? silentLog());
    return new RestServer(createContext(backend, limits, options.origins ?? []), options);
  }

  /** Opens the port. If that fails, stops and rejects with a StartError. */
  async listen(): Promise<void> {
    const { context, options } = this;
    const { host = DEFAULT_HOST, port = 0, tls, log = silentLog() } = options;
    try {
      this.#listener = await listenHttp(
        createServer(context),
        host,
        port,
        tlsOptions(options, context.limits, log),
      );
    } catch (error) {
      await this.stop();
      throw error;
    }
    this.port = this.#listener.port;
    this.url = `${tls === undefined ? "http" : "https"}://${formatAddress(hostOfListener(host), this.port)}`;
  }

  /** Checks the login with a server, and resolves to its token. Rejects with a StartError. */
  addToken(options: TokenOptions = {}): Promise<string> {
    return this.context.tokens.add(options);
  }

  /** Invalidates a token that was passed to `addToken`, and closes its connections, including streams. */
  revokeToken(token: string): void {
    const login = this.context.tokens.remove(token);
    if (login !== undefined)
      for (const session of this.context.sessions.values()) session.closeIfUsing(login);
  }

  /** Serves the single server again after it has left the cluster that it had joined. Closes the streams of that cluster. */
  leaveCluster(): void {
    const left = this.context.backend.leaveCluster();
    for (const [session, { pool }] of this.context.streams) if (left.includes(pool)) session.http.close();
    for (const pool of left) pool.stop();
  }

  /** Closes all connections, including those with a request in progress. */
  stop(): Promise<void> {
    this.#timer.stop();
    this.#listener?.stop();
    for (const { http } of this.context.sessions.values()) http.close();
    this.context.backend.stop();
    return Promise.resolve();
  }

  #tick(): void {
    for (const { http } of this.context.sessions.values()) http.checkDeadline();
    for (const stream of this.context.streams.values()) stream.tick();
  }
}

function createContext(backend: Backend, limits: Limits, origins: readonly string[]): SessionContext {
  const tokens = new Tokens(backend, limits.maxIssuedTokens);
  return {
    backend,
    tokens,
    planner: new Planner(backend, tokens),
    limits,
    origins,
    sessions: new Map(),
    anonymous: new Set(),
    tokenless: new Set(),
    blocked: new Set(),
    streams: new Map(),
    syncToken: 0,
  };
}

function createServer(context: SessionContext): Server {
  const { sessions, anonymous, limits } = context;
  const receiver = (awaitsContinue: boolean) => (request: IncomingMessage, response: ServerResponse) =>
    sessions.get(request.socket)?.http.receive({ request, response, awaitsContinue });
  return builtin("node:http")
    .createServer(HTTP_OPTIONS, receiver(false))
    .on("checkContinue", receiver(true))
    .on("checkExpectation", receiver(false)) // the runtime's own 417 would bypass the connection's limits
    .on("connection", (socket: Socket) => {
      const session = new Session(socket, context);
      sessions.set(socket, session);
      anonymous.add(session);
      if (sessions.size <= limits.maxConnections + SPARE_CONNECTIONS && !openSockets.isAtLimit) return;
      // Connections without a token must not lock out the clients that have one.
      const [oldest] = anonymous;
      oldest!.http.close();
    });
}

function tlsOptions({ tls }: RestServerOptions, limits: Limits, log: Log): TlsListenOptions | undefined {
  if (tls === undefined) return undefined;
  const pending = { count: 0 };
  return {
    get context() {
      return tls.context;
    },
    clientAuth: () => "no",
    handshakeTimeoutMs: limits.headerTimeoutMs,
    pending,
    admit: () => pending.count < limits.maxConnections && !openSockets.isAtLimit,
    failed: handshakeFailureLogger((level, text) => log.write(level, text)),
  };
}

function silentLog(): Log {
  const log = new Log(undefined, nowMs);
  log.level = "nothing";
  return log;
}
