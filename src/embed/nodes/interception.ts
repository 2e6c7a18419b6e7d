// Implements the `intercept` option. The nodes of a handle listen in memory, on an IP address of their own, and this
// route leads the application's addresses to them.
import { devNull } from "node:os";
import { BUS_OFFSET } from "../../cluster/options.ts";
import { connectInMemory } from "../../io/intercept/application-socket.ts";
import { addRoute, removeRoute } from "../../io/intercept/hooks.ts";
import { type Choices, privateIpFor, refusal, type Route, table } from "../../io/intercept/routes.ts";
import { formatAddress } from "../../io/serving/addresses.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { keepAliveUntil } from "../../io/time/keep-alive.ts";
import { untilNextTask } from "../../io/time/tasks.ts";
import { type Dialer, MemoryHost } from "../../io/transport/memory-host.ts";
import type { MemorySocket } from "../../io/transport/memory-socket.ts";
import type { Directives } from "../api.ts";
import { IMPLICIT_HOST, parseRedisUrl, type RedisUrl } from "../validation/redis-url.ts";
import type { Service } from "../services.ts";

const MAX_PORT = 65_535;
/** The HTTP API sends this login to check that the default user still needs no password. */
const EMPTY_LOGIN = { username: "default", password: "" };

const keyOf = ({ host, port }: Pick<RedisUrl, "host" | "port">): string => `${host} ${port}`;

/** False if the route's start has failed, or if its test file has finished. */
const isInUse = (route: Route | undefined): boolean =>
  route?.realm === globalThis && route.refused === undefined;

export class Interception implements Route {
  readonly realm = globalThis;
  refused: Set<string> | undefined;
  readonly memory: MemoryHost;
  readonly attach = connectInMemory;
  /** The address of the first node. */
  readonly first: RedisUrl;
  /** The number of nodes that the first host has, on consecutive ports. */
  #nodeCount = 1;
  /** Exceeds `#nodeCount` if another handle has one of those ports. */
  #wantedCount = 1;
  #started: Promise<Service> | undefined;

  constructor(
    private readonly urls: readonly RedisUrl[],
    readonly choices: Choices,
  ) {
    this.first = urls[0]!;
    this.memory = new MemoryHost(privateIpFor(`${this.first.host}:${this.first.port}`));
  }

  /** True for the server behind `slotmesh/intercept`. */
  get isImplicit(): boolean {
    return this.first.host === IMPLICIT_HOST;
  }

  /**
   * Intercepts the addresses and starts the nodes. The application's connections wait for the start. After a failed
   * start they are refused, so that a test which continues cannot reach a real server.
   */
  start<Handle extends Service>(launch: () => Promise<Handle>): Promise<Handle> {
    try {
      this.enable();
    } catch (error) {
      const free = this.urls.filter((url) => !isInUse(this.#findOwner(url)));
      if (free.length === 0 || free.length === this.urls.length) throw error;
      return new Interception(free, this.choices).start(() => Promise.reject(error));
    }
    const started = keepAliveUntil(launch());
    started.catch(() => this.#refuseAddresses());
    return (this.#started = started);
  }

  #refuseAddresses(): void {
    const free = this.#addresses(this.#wantedCount).filter((each) => this.#findOwner(each) === undefined);
    this.refused = new Set(free.map(keyOf));
  }

  #addresses(nodeCount: number): RedisUrl[] {
    const { first, urls } = this;
    return [...urls, ...Array.from({ length: nodeCount }, (_, i) => ({ ...first, port: first.port + i }))];
  }

  /** Throws a StartError if another handle intercepts one of the addresses. */
  enable(nodeCount = this.#nodeCount): void {
    this.#wantedCount = Math.max(this.#wantedCount, nodeCount);
    const addresses = this.#addresses(nodeCount);
    const stale = new Set<Route>();
    for (const { host, port } of [...addresses, { ...this.first, host: this.memory.ip }]) {
      const other = this.#findOwner({ host, port });
      if (isInUse(other))
        throw new StartError(
          `${formatAddress(host, port)} is already intercepted: stop the other handle first`,
        );
      if (other !== undefined) stale.add(other);
    }
    this.#nodeCount = Math.max(this.#nodeCount, nodeCount);
    addRoute(this);
    for (const route of stale) {
      for (const address of addresses) route.refused?.delete(keyOf(address));
      if (!route.refused?.size) void route.retire();
    }
  }

  #findOwner({ host, port }: Pick<RedisUrl, "host" | "port">): Route | undefined {
    return table.routes.find((each) => each !== this && each.memory && each.has(host, port));
  }

  disable(): void {
    removeRoute(this);
  }

  async retire(): Promise<void> {
    this.disable();
    this.memory.abandonApplication();
    await this.#started?.then((handle) => handle.stop()).catch(() => {}); // the data is no longer needed
  }

  /** The directives that make a master or a replica listen in memory. */
  directives(port: number): Directives {
    const bus = port + BUS_OFFSET > MAX_PORT ? { "cluster-port": port - BUS_OFFSET } : undefined;
    return { bind: this.memory.ip, ...bus, ...(this.isImplicit && { logfile: devNull }) };
  }

  /** Returns the host at which the application reaches the node on this port. */
  hostOf(port: number): string {
    return this.#isNodePort(port) ? this.first.host : this.memory.ip;
  }

  has(host: string, port: number): boolean {
    return this.refused?.has(keyOf({ host, port })) ?? this.#findNodePort(host, port) !== undefined;
  }

  hasHost(host: string): boolean {
    return this.urls.some((url) => url.host === host);
  }

  async dial<T>(host: string, port: number, dialer: Dialer<T>): Promise<MemorySocket<T>> {
    await untilNextTask();
    if (dialer.isApplication)
      await this.#started?.catch((error: unknown) => Promise.reject(refusal(host, port, error)));
    const given = dialer.urlLogins ?? this.#logins;
    const urlLogins = dialer.isApplication || given.length === 0 ? given : [...given, EMPTY_LOGIN];
    const socket = this.memory.connect(this.#findNodePort(host, port)!, { ...dialer, urlLogins });
    if (socket === undefined) throw refusal(host, port);
    return socket;
  }

  get #logins(): RedisUrl["logins"] {
    if (this.isImplicit) return parseRedisUrl(process.env["REDIS_URL"] ?? "")?.logins ?? [];
    return this.urls.flatMap(({ logins }) => logins);
  }

  #isNodePort(port: number): boolean {
    return port >= this.first.port && port < this.first.port + this.#nodeCount;
  }

  #findNodePort(host: string, port: number): number | undefined {
    if (host === this.memory.ip || (host === this.first.host && this.#isNodePort(port))) return port;
    const index = this.urls.findIndex((url) => url.host === host && url.port === port);
    return index < 0 ? undefined : this.first.port + (index % this.#nodeCount);
  }
}
