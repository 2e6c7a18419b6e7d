// Opens sockets, with the same interface on every runtime: `listen` and `connect`. Both yield a buffered
// `Connection` (transport/connection.ts).
import { after, type Timer, untilSoon } from "./clock.ts";
import { type Events, events, handle } from "./transport/socket-receiver.ts";
import type { ConnectionHandler } from "./transport/connection-handler.ts";
import { Connection, faultyNetworks, openSockets } from "./transport/connection.ts";
import { FaultDomain } from "./fault-domain.ts";
import { canonicalHost, findMemoryHost, findRoute, ownListeners, table } from "./intercept/routes.ts";
import { codeOf } from "./reason.ts";
import { builtin, runtimeName } from "./runtime.ts";
import { TlsAcceptor, type TlsListenOptions } from "./tls/acceptor.ts";
import type { TlsContext } from "./tls/context.ts";
import { Handshake } from "./tls/handshake.ts";
import type { Attempt, ListenOptions, RawListener, Transport } from "./transport/transport.ts";
import { bunTransport } from "./transport/bun.ts";
import { nodeTransport } from "./transport/node.ts";

export type { ConnectionHandler } from "./transport/connection-handler.ts";
export { Connection, openSockets } from "./transport/connection.ts";
export { unconnected } from "./transport/unconnected.ts";

let transport: Transport = runtimeName === "Bun" ? bunTransport : nodeTransport;

/** Replaces the runtime's sockets, for the simulator. Returns the previous transport. */
export function replaceTransport(next: Transport): Transport {
  const previous = transport;
  transport = next;
  return previous;
}

export interface Listener {
  readonly port: number;
  /**
   * Starts accepting connections. Connections that arrived between `listen` and this call are accepted first.
   * @param accept returns the handler for a new connection, or undefined to close the connection
   */
  serve(accept: Accept): void;
  /** Stops accepting. Established connections stay open; pending TLS handshakes are aborted. */
  stop(): void;
}

export type Accept = (connection: Connection) => ConnectionHandler | undefined;

export interface TcpListenOptions extends ListenOptions {
  /** Makes the port a TLS port. Connections are then accepted after their handshake. */
  readonly tls?: TlsListenOptions | undefined;
}

/** Listens on a TCP port. Rejects with the system error (`code` EADDRINUSE, EACCES, EADDRNOTAVAIL). */
export function listen(host: string, port: number, options?: TcpListenOptions): Promise<Listener> {
  const memory = findMemoryHost(host);
  if (memory !== undefined) return listenBy((own) => memory.listen(port, undefined, own), { host });
  return listenBy((own) => transport.listen(host, port, undefined, own, options), { host }, options?.tls);
}

/**
 * Like `listen`, on a Unix socket. The socket file is created, and removed when the listener stops.
 * @param displayPath the path that connections report
 */
export function listenAt(path: string, displayPath: string, options?: ListenOptions): Promise<Listener> {
  return listenBy((own) => transport.listenAt(path, undefined, own, options), { path: displayPath });
}

/** Resolves to true if a server accepts connections on the Unix socket. */
export function isServed(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = builtin("node:net").createConnection(path, () => {
      socket.destroy();
      resolve(true);
    });
    socket.on("error", () => resolve(false));
  });
}

/** A Unix socket has a `path`, and a TCP socket has a `host`. */
async function listenBy(
  open: (own: Events) => Promise<RawListener>,
  { host = "", path }: { readonly host?: string; readonly path?: string },
  tls?: TlsListenOptions,
): Promise<Listener> {
  const domain = FaultDomain.current;
  const waiting: Connection[] = [];
  let serve: Accept | undefined;
  const established = (connection: Connection): void => {
    if (serve === undefined) waiting.push(connection);
    else handle(connection, accepted, serve);
  };
  const acceptor = tls && new TlsAcceptor(tls, domain, established);
  const own: Events = {
    ...events,
    open(socket) {
      if (domain?.hasEnded === true) return socket.terminate();
      if (acceptor === undefined) established(new Connection(socket, domain, path));
      else acceptor.add(socket);
    },
  };
  const server = await open(own);
  openSockets.count++;
  const address = path ?? `${canonicalHost(host)} ${server.port}`;
  ownListeners.add(address);
  table.onListen?.();
  let isListening = true;
  const abort = (): void => {
    if (!isListening) return;
    isListening = false;
    openSockets.count--;
    ownListeners.delete(address);
    server.stop();
    acceptor?.stop();
    for (const connection of waiting.splice(0)) connection.close();
  };
  const resource = { abort };
  domain?.own(resource);
  return {
    port: server.port,
    serve(accept) {
      serve = accept;
      acceptor?.start();
      for (const connection of waiting.splice(0))
        if (!connection.isClosed) handle(connection, accepted, accept);
    },
    stop() {
      domain?.disown(resource);
      abort();
    },
  };
}

function accepted(connection: Connection, accept: Accept): void {
  const handler = accept(connection);
  if (handler === undefined) connection.close();
  else connection.handler = handler;
}

/**
 * Number of pending connection attempts per target. Some runtimes cannot cancel an attempt. If the target
 * does not respond, such an attempt keeps its socket open for minutes after `connect` has rejected with a
 * timeout.
 */
const attempts = new Map<string, number>();

function noteAttempt(target: string, by: 1 | -1): void {
  openSockets.count += by;
  const count = (attempts.get(target) ?? 0) + by;
  if (count > 0) attempts.set(target, count);
  else attempts.delete(target);
}

/**
 * Opens a TCP connection. Rejects if the peer refuses, if `timeoutMs` passes, or if the socket limit is
 * reached and an earlier attempt to the same target is still pending.
 * @param tls enables TLS. `timeoutMs` includes the handshake. A failed handshake rejects with a TlsError.
 * @param serverName sent as SNI, and verified against the peer's certificate. By default the name is not
 * verified, as in Redis, unless `tls` has no CA: anyone can get a certificate from a public CA.
 */
export function connect(
  host: string,
  port: number,
  timeoutMs: number,
  tls?: TlsContext,
  serverName?: string,
): Promise<Connection> {
  const secure = tls && { context: tls, serverName: serverName || (tls.hasCa ? undefined : host) };
  const domain = FaultDomain.current;
  const open = (): Promise<Connection> =>
    connectIntercepted(canonicalHost(host), port, timeoutMs) ??
    connectBy(
      (own) => transport.connect(host, port, undefined, own, domain?.sourceAddress()),
      `${host}:${port}`,
      timeoutMs,
      undefined,
      secure,
    );
  for (const network of faultyNetworks) {
    const reachable = network.waitUntilReachable(port, timeoutMs);
    if (reachable !== undefined) return reachable.then(() => domain!.within(open));
  }
  return open();
}

/** Connects in memory, without TLS. Returns undefined unless the address is intercepted. */
function connectIntercepted(host: string, port: number, timeoutMs: number): Promise<Connection> | undefined {
  const route = findRoute(host, port);
  if (route === undefined) return undefined;
  const open = (own: Events): Attempt => ({
    ended: route.dial(host, port, { data: undefined, events: own, isApplication: false }).then(own.open),
    abandon: () => {},
  });
  return connectBy(open, `${host}:${port}`, timeoutMs);
}

/** Like `connect`, to a Unix socket. */
export function connectAt(path: string, timeoutMs: number): Promise<Connection> {
  return connectBy((own) => transport.connectAt(path, undefined, own), path, timeoutMs, path);
}

async function connectBy(
  open: (own: Events) => Attempt,
  target: string,
  timeoutMs: number,
  path?: string,
  tls?: { readonly context: TlsContext; readonly serverName: string | undefined },
): Promise<Connection> {
  if (openSockets.isAtLimit && attempts.has(target))
    throw new Error(`too many open sockets, and an earlier connection attempt to ${target} is still pending`);
  const domain = FaultDomain.current;
  let opened: Connection | undefined;
  let handshake: Handshake | undefined;
  let secured: Promise<Connection> | undefined;
  let late = false;
  const attempt = open({
    ...events,
    open(socket) {
      if (domain?.hasEnded === true) return socket.terminate();
      if (tls === undefined || late) {
        opened = new Connection(socket, domain, path);
        if (late) opened.close();
        return;
      }
      secured = new Promise((established, failed) => {
        handshake = new Handshake(socket, domain, { established, failed });
        handshake.connect(tls.context, tls.serverName);
      });
      secured.catch(() => {}); // the handshake may fail before it is awaited below
    },
  });
  noteAttempt(target, 1);
  const ended = (): void => noteAttempt(target, -1);
  attempt.ended.then(ended, ended); // also handles a rejection that comes after the timeout
  let timer: Timer | undefined;
  const timeout = new Promise<never>((_, reject) => {
    const giveUp = (): void => {
      if (handshake !== undefined) return handshake.timeOut(timeoutMs);
      late = true;
      attempt.abandon();
      reject(new Error(`connection to ${target} timed out after ${timeoutMs} ms`));
    };
    timer = after(timeoutMs, () => {
      timer = after(1, giveUp); // if the process was stalled, let it handle pending socket events first
    });
  });
  try {
    await Promise.race([attempt.ended, timeout]);
    if (secured !== undefined) return await secured;
  } finally {
    timer?.stop();
  }
  if (opened === undefined) throw new Error(`could not connect to ${target}`);
  return opened;
}

/**
 * Resolves once the runtime has released all closed sockets. Node does that after the next event-loop
 * iteration.
 */
export async function socketsReleased(): Promise<void> {
  await untilSoon();
  await untilSoon();
}

/** Returns true if `connect` failed with ECONNREFUSED. */
export function isRefused(reason: unknown): boolean {
  return codeOf(reason) === "ECONNREFUSED";
}
