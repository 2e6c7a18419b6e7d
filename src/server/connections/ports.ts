// Where clients connect: `port` on the addresses of `bind`, and the unix socket. CONFIG SET has the port move while the node
// runs; those who are connected stay so.
import { absolute } from "../../io/disk.ts";
import type { FaultDomain } from "../../io/fault-domain.ts";
import type { Accept, Listener } from "../../io/sockets.ts";
import type { ListenOptions } from "../../io/transport/transport.ts";
import type { Config } from "../../config/config.ts";
import type { Log } from "../../io/serving/log.ts";
import { listenOnAll, listenOnPath } from "../../io/serving/listen.ts";

export interface PortsParts {
  readonly config: Config;
  readonly log: Log;
  readonly directory: string;
  /** Runs what their clients say. */
  readonly domain: FaultDomain;
}

interface BindSettings {
  readonly hosts: readonly string[];
  /** 0 = none. */
  readonly port: number;
}

export class Ports {
  #listeners: readonly Listener[] = [];
  #bound: BindSettings = { hosts: [], port: 0 };
  #socket: Listener | undefined;
  #accept: Accept | undefined;
  #isStopped = false;
  /** Settles when the move asked for last has ended. */
  #lastRebind: Promise<void> = Promise.resolve();

  constructor(private readonly parts: PortsParts) {}

  /** Opens them as the configuration has them; whoever connects waits. Rejects with a StartError. */
  async open(): Promise<void> {
    const { config } = this.parts;
    await this.#listen({ hosts: config.value("bind"), port: config.number("port") });
    // Not before the port: who starts a node twice shall not take the socket away from the first.
    const path = config.path("unixsocket");
    if (path !== "") this.#socket = await this.#openSocket(path);
  }

  serve(accept: Accept): void {
    this.#accept = accept;
    for (const listener of this.#listeners) listener.serve(accept);
    this.#socket?.serve(accept);
  }

  /** Another port, or other addresses. Rejects with a StartError when they cannot be had: all is as before then. */
  rebind(hosts: readonly string[], port: number): Promise<void> {
    const run = (): Promise<void> => this.#rebind({ hosts, port });
    const rebound = this.#lastRebind.then(run);
    this.#lastRebind = rebound.catch(() => {}); // whoever asked is told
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
    // `*` cannot be had beside an address of the same port.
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
    const opening = this.parts.domain.within(() =>
      port === 0 || hosts.length === 0 ? [] : listenOnAll(hosts, port, this.#options),
    );
    const listeners = await opening;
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
    const mode = this.parts.config.number("unixsocketperm");
    return this.parts.domain.within(() => listenOnPath(path, name, mode, this.#options));
  }
}
