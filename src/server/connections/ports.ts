// The listeners of one port on the `bind` addresses, and the Unix socket. CONFIG SET can rebind the TCP
// listeners; established connections stay open.
import { absolute } from "../../io/disk.ts";
import type { FaultDomain } from "../../io/fault-domain.ts";
import type { Accept, Listener } from "../../io/sockets.ts";
import type { TlsListenOptions } from "../../io/tls/acceptor.ts";
import type { ListenOptions } from "../../io/transport/transport.ts";
import type { Config } from "../../config/config.ts";
import type { Log } from "../../io/serving/log.ts";
import { listenOnAll, listenOnPath } from "../../io/serving/listen.ts";

export interface PortsParts {
  readonly config: Config;
  readonly log: Log;
  readonly directory: string;
  readonly domain: FaultDomain;
}

export interface BindSettings {
  readonly hosts: readonly string[];
  /** 0 disables TCP. */
  readonly port: number;
}

export class Ports {
  #listeners: readonly Listener[] = [];
  #bound: BindSettings = { hosts: [], port: 0 };
  #socket: Listener | undefined;
  #accept: Accept | undefined;
  #isStopped = false;
  /** Settles when the latest rebind has ended. */
  #lastRebind: Promise<void> = Promise.resolve();

  /** @param tls makes the listeners accept only TLS */
  constructor(
    private readonly parts: PortsParts,
    private readonly tls?: TlsListenOptions,
  ) {}

  /** Opens the configured listeners. Connections wait until `serve`. Rejects with a StartError. */
  async open(): Promise<void> {
    const { config } = this.parts;
    await this.#listen({ hosts: config.value("bind"), port: config.number("port") });
    // The port comes first, so that a node started twice fails before it replaces the first one's socket.
    const path = config.path("unixsocket");
    if (path !== "") this.#socket = await this.#openSocket(path);
  }

  serve(accept: Accept): void {
    this.#accept = accept;
    for (const listener of this.#listeners) listener.serve(accept);
    this.#socket?.serve(accept);
  }

  /** Changes the addresses or the port. On failure, keeps the old ones and rejects with a StartError. */
  rebind(hosts: readonly string[], port: number): Promise<void> {
    const rebound = this.#lastRebind.then(() => this.#rebind({ hosts, port }));
    this.#lastRebind = rebound.catch(() => {}); // the caller gets the error
    return rebound;
  }

  stop(): void {
    this.#isStopped = true;
    this.#close(this.#listeners);
    this.#socket?.stop();
    this.#socket = undefined;
  }

  async #rebind(next: BindSettings): Promise<void> {
    const before = this.#bound;
    const old = this.#listeners;
    // `*` cannot be bound while a specific address uses the same port.
    const isSamePort = next.port === before.port;
    if (isSamePort) this.#close(old);
    try {
      await this.#listen(next);
    } catch (error) {
      if (isSamePort) await this.#listen(before);
      throw error;
    }
    if (!isSamePort) this.#close(old);
  }

  async #listen(settings: BindSettings): Promise<void> {
    const { hosts, port } = settings;
    const listeners = await this.parts.domain.within(() =>
      port === 0 || hosts.length === 0 ? [] : listenOnAll(hosts, port, { ...this.#options, tls: this.tls }),
    );
    if (this.#isStopped) return this.#close(listeners);
    this.#listeners = listeners;
    this.#bound = settings;
    if (this.#accept !== undefined) for (const listener of listeners) listener.serve(this.#accept);
  }

  get #options(): ListenOptions {
    return { backlog: this.parts.config.number("tcp-backlog") };
  }

  #close(listeners: readonly Listener[]): void {
    for (const listener of listeners) listener.stop();
  }

  #openSocket(name: string): Promise<Listener> {
    const path = absolute(name, this.parts.directory);
    const group = this.parts.config.path("unixsocketgroup");
    const mode = this.parts.config.number("unixsocketperm");
    return this.parts.domain.within(() => listenOnPath(path, name, mode, this.#options, group));
  }
}
