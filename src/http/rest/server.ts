// The server of Upstash's HTTP API, in front of a single server, a cluster or a master that sentinels monitor.
import { every, nowMs, type Timer } from "../../io/clock.ts";
import { formatAddress } from "../../io/serving/addresses.ts";
import { listenOnAll } from "../../io/serving/listen.ts";
import { Log } from "../../io/serving/log.ts";
import { type Connection, type ConnectionHandler, type Listener, openSockets } from "../../io/sockets.ts";
import type { TlsListenOptions } from "../../io/tls/acceptor.ts";
import { handshakeFailureLogger } from "../../io/tls/failure-log.ts";
import { bytesOf } from "../../resp/byte-text.ts";
import { HttpError } from "../http-error.ts";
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
import { errorResponse, formatResponse } from "./wire/response.ts";

const DEFAULT_HOST = "127.0.0.1";
const TICK_MS = 500;
/** TCP keepalive finds the vanished clients of blocked requests. */
const KEEP_ALIVE_S = 60;

export class RestServer {
  /** Such as `http://127.0.0.1:8079`. */
  readonly url: string;
  readonly port: number;
  readonly #context: SessionContext;
  readonly #timer: Timer;

  private constructor(
    backend: Backend,
    private readonly listener: Listener,
    limits: Limits,
    { host = DEFAULT_HOST, tls, origins = [] }: RestServerOptions,
  ) {
    this.port = listener.port;
    this.url = `${tls === undefined ? "http" : "https"}://${formatAddress(reachableHost(host), this.port)}`;
    const tokens = new Tokens(backend, limits.maxIssuedTokens);
    this.#context = {
      backend,
      tokens,
      planner: new Planner(backend, tokens),
      limits,
      origins,
      sessions: new Set(),
      anonymous: new Set(),
      blocked: new Set(),
      streams: new Map(),
      syncToken: 0,
    };
    this.#timer = every(TICK_MS, () => this.#tick());
    listener.serve((socket) => this.#accept(socket));
  }

  /** Finds the servers and starts listening, or rejects with a StartError. No token is valid before `addToken`. */
  static async start(servers: RestBackend, options: RestServerOptions = {}): Promise<RestServer> {
    await Promise.resolve(); // leaves the caller's fault domain, whose node may stop or pause
    const { host = DEFAULT_HOST, port = 0, log = silentLog() } = options;
    const limits = limitsOf(options);
    const backend = await Backend.open(servers, limits, log);
    try {
      const [listener] = await listenOnAll([host], port, { tls: tlsOptions(options, limits, log) });
      return new RestServer(backend, listener!, limits, options);
    } catch (error) {
      backend.stop();
      throw error;
    }
  }

  /** Checks the login with a server, and resolves to its token. Rejects with a StartError. */
  addToken(options: TokenOptions = {}): Promise<string> {
    return this.#context.tokens.add(options);
  }

  /** Invalidates a token that was passed to `addToken`, and closes its connections, including streams. */
  revokeToken(token: string): void {
    const login = this.#context.tokens.remove(token);
    if (login !== undefined) for (const session of this.#context.sessions) session.closeIfUsing(login);
  }

  /** Closes all connections, including those with a request in progress. */
  stop(): Promise<void> {
    this.#timer.stop();
    this.listener.stop();
    for (const { socket } of this.#context.sessions) socket.close();
    this.#context.backend.stop();
    return Promise.resolve();
  }

  #tick(): void {
    for (const { http } of this.#context.sessions) http.checkDeadline();
    for (const stream of this.#context.streams.values()) stream.tick();
  }

  #accept(socket: Connection): ConnectionHandler | undefined {
    const { sessions, anonymous, limits } = this.#context;
    if (sessions.size >= limits.maxConnections || openSockets.isAtLimit) {
      // Connections without a token must not lock out the clients that have one.
      const [oldest] = anonymous;
      if (oldest === undefined) return refuse(socket, limits);
      refuse(oldest.socket, limits);
      oldest.onClosed();
    }
    socket.keepAlive(KEEP_ALIVE_S);
    return new Session(socket, this.#context).http;
  }
}

/** Closes gracefully, because a close with unread input could discard the response. */
function refuse(socket: Connection, { maxConnections }: Limits): ConnectionHandler {
  const error = new HttpError(503, `ERR too many connections: the limit is ${maxConnections}`);
  socket.send(bytesOf(formatResponse(errorResponse(error), "", false, true)));
  socket.finish();
  return { received: () => {}, closed: () => {} };
}

function tlsOptions({ tls }: RestServerOptions, limits: Limits, log: Log): TlsListenOptions | undefined {
  if (tls === undefined) return undefined;
  const pending = { count: 0 };
  return {
    get context() {
      return tls.context;
    },
    clientAuth: () => tls.clientAuth ?? "no",
    handshakeTimeoutMs: limits.headerTimeoutMs,
    pending,
    admit: () => pending.count < limits.maxConnections && !openSockets.isAtLimit,
    failed: handshakeFailureLogger((level, text) => log.write(level, text)),
  };
}

function reachableHost(host: string): string {
  if (host === "0.0.0.0" || host === "*") return DEFAULT_HOST;
  return host === "::" || host === "::*" ? "::1" : host;
}

function silentLog(): Log {
  const log = new Log(undefined, nowMs);
  log.level = "nothing";
  return log;
}
