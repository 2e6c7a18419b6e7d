// The socket transport for Bun, built on `Bun.listen` and `Bun.connect`.
import type { Socket } from "bun";
import { libc } from "../native.ts";
import { Dial, isHostName } from "./dial.ts";
import type { Attempt, ListenOptions, SocketEvents, SourceAddress, Transport } from "./transport.ts";

/**
 * Wraps an exception thrown by an event handler. Bun passes both handler exceptions and socket errors to the
 * `error` callback, which uses this class to distinguish them.
 */
class HandlerError extends Error {}

export function guarded<T, A>(
  handler: (socket: Socket<T>, argument: A) => void,
): (socket: Socket<T>, argument: A) => void {
  return (socket, argument) => {
    try {
      handler(socket, argument);
    } catch (cause) {
      throw new HandlerError("exception in a socket event handler", { cause });
    }
  };
}

/** @param hasAddresses false for Unix sockets */
export function handlers<T>(events: SocketEvents<T>, hasAddresses = true) {
  const open = guarded<T, void>(events.open);
  return {
    binaryType: "uint8array" as const,
    open(socket: Socket<T>): void {
      // The address is undefined if the peer has already disconnected, although the type does not allow that.
      if (hasAddresses && (socket.remoteAddress as string | undefined) === undefined) {
        socket.terminate();
        return;
      }
      if (hasAddresses) socket.setNoDelay(true);
      open(socket);
    },
    data: guarded(events.data),
    drain: guarded<T, void>(events.drain),
    end: guarded<T, void>(events.end),
    close: guarded<T, unknown>(events.close),
    error(socket: Socket<T>, error: Error): void {
      if (error instanceof HandlerError) throw error.cause;
      events.error(socket, error);
    },
    connectError(): void {
      // The promise of `Bun.connect` rejects with the same error.
    },
  };
}

/** Sets the listen backlog. Bun has no option for it, but calling listen(2) again updates it. */
function setBacklog(server: object, { backlog }: ListenOptions): void {
  if (backlog !== undefined && "fd" in server) libc?.listen(Number(server.fd), backlog);
}

function attemptOf(attempt: Promise<unknown>): Attempt {
  return {
    ended: attempt.then(() => {}),
    abandon() {
      // Bun cannot cancel a connection attempt. If the target does not respond, the attempt can stay pending
      // for minutes after the caller's timeout.
    },
  };
}

export const bunTransport: Transport = {
  async listen<T>(host: string, port: number, data: T, events: SocketEvents<T>, options: ListenOptions = {}) {
    // A listener on an IPv6 address accepts only IPv6; IPv4 needs its own entry in the `bind` directive. Bun
    // supports `ipv6Only` and `reusePort`, but its type declarations omit them.
    const more = { ipv6Only: host.includes(":"), reusePort: options.isShared === true };
    const socket = handlers(events);
    const server = Bun.listen<T>({
      ...more,
      hostname: host,
      port,
      allowHalfOpen: true,
      data,
      socket,
    });
    setBacklog(server, options);
    return { port: server.port, stop: () => server.stop(false) };
  },

  async listenAt<T>(path: string, data: T, events: SocketEvents<T>, options: ListenOptions = {}) {
    const socket = handlers(events, false);
    const server = Bun.listen<T>({ unix: path, allowHalfOpen: true, data, socket });
    setBacklog(server, options);
    return { port: 0, stop: () => server.stop(false) };
  },

  connect<T>(host: string, port: number, data: T, events: SocketEvents<T>, source?: SourceAddress) {
    const connect = (hostname: string, own: SocketEvents<T>, localAddress?: string): Attempt => {
      // Bun's type declarations omit `localAddress`.
      const options = { hostname, port, localAddress, allowHalfOpen: true, data, socket: handlers(own) };
      return attemptOf(Bun.connect<T>(options));
    };
    const canMove = isHostName(host) && !/(^|\.)localhost$/i.test(host);
    return canMove || source !== undefined ? new Dial(host, source, events, connect) : connect(host, events);
  },

  connectAt<T>(path: string, data: T, events: SocketEvents<T>) {
    const socket = handlers(events, false);
    return attemptOf(Bun.connect<T>({ unix: path, allowHalfOpen: true, data, socket }));
  },
};
