// An IP address that exists only in memory, with its listeners and connections.
import { MemorySocket, type SocketEnd } from "./memory-socket.ts";
import type { RawListener, SocketEvents, UrlLogin } from "./transport.ts";

/** The ports of connecting sockets. Fault injection identifies a connection by its two ports. */
const FIRST_EPHEMERAL_PORT = 32_768;
const EPHEMERAL_PORT_COUNT = 32_768;

/** The side that opens a connection. */
export interface Dialer<T> extends Pick<SocketEnd<T>, "data" | "events"> {
  /** False for a connection of a node or of the library. */
  readonly isApplication: boolean;
  readonly urlLogins?: readonly UrlLogin[] | undefined;
}

export class MemoryHost {
  readonly #listeners = new Map<number, { readonly data: unknown; readonly events: SocketEvents<unknown> }>();
  /** The connecting ends that are open, by port. */
  readonly #dialers = new Map<number, { readonly socket: MemorySocket; readonly isApplication: boolean }>();
  #dialCount = 0;

  constructor(readonly ip: string) {}

  async listen<T>(port: number, data: T, events: SocketEvents<T>): Promise<RawListener> {
    if (this.#listeners.has(port))
      throw Object.assign(new Error("address already in use"), { code: "EADDRINUSE" });
    this.#listeners.set(port, { data, events });
    return { port, stop: () => void this.#listeners.delete(port) };
  }

  /** Returns the connecting end, or undefined if the connection is refused. */
  connect<T>(
    port: number,
    { data, events, isApplication, urlLogins }: Dialer<T>,
  ): MemorySocket<T> | undefined {
    const listener = this.#listeners.get(port);
    const ownPort = this.#findFreePort();
    if (listener === undefined || ownPort === undefined) return undefined;
    // Nodes learn each other's IP address from their connections.
    const address = isApplication ? "127.0.0.1" : this.ip;
    const [socket, accepted] = MemorySocket.pair(
      { address, port: ownPort, data, events, onClosing: () => this.#dialers.delete(ownPort) },
      { address: this.ip, port, ...listener, isEager: isApplication, urlLogins },
    );
    this.#dialers.set(ownPort, { socket, isApplication });
    listener.events.open(accepted);
    return socket;
  }

  /** Closes the application's connections silently, so that its clients neither report an error nor reconnect. */
  abandonApplication(): void {
    for (const { socket, isApplication } of this.#dialers.values()) if (isApplication) socket.abandon();
  }

  #findFreePort(): number | undefined {
    for (let attempt = 0; attempt < EPHEMERAL_PORT_COUNT; attempt++) {
      const port = FIRST_EPHEMERAL_PORT + (this.#dialCount++ % EPHEMERAL_PORT_COUNT);
      if (!this.#dialers.has(port) && !this.#listeners.has(port)) return port;
    }
    return undefined;
  }
}
