// The route of `slotmesh/intercept`. It starts its server on first use, and outlasts that server, so no connection to
// its addresses ever reaches the network.
import { connectInMemory } from "../../io/intercept/application-socket.ts";
import { addRoute, removeRoute } from "../../io/intercept/hooks.ts";
import { type Choices, findRoute, refusal, type Route, table } from "../../io/intercept/routes.ts";
import { warnOnce } from "../../io/intercept/unhandled.ts";
import { builtin } from "../../io/runtime.ts";
import { untilNextTask } from "../../io/time/tasks.ts";
import type { Dialer } from "../../io/transport/memory-host.ts";
import type { MemorySocket } from "../../io/transport/memory-socket.ts";
import type { EmbeddedServer } from "../api.ts";
import { DEFAULT_PORT, IMPLICIT_HOST } from "../validation/redis-url.ts";
import { Addresses } from "./addresses.ts";
import { loadLibrary } from "./library.ts";
import { LineClock } from "./line-clock.ts";
import { withLoginHint } from "./login-hint.ts";
import { dialParent } from "./parent.ts";
import type { Settings } from "./settings.ts";
import { findParent, Sharing } from "./sharing.ts";

const START_SETTINGS = ["config", "users", "clock"] as const;

/** The server has no log file, so the message has the stack trace. */
const printCrash = (error: Error): void =>
  void process.stderr.write(`slotmesh has crashed: ${error.stack}\n`);

export class ImplicitRoute implements Route {
  readonly realm = globalThis;
  readonly attach = connectInMemory;
  /** Undefined until the first use. */
  #starting: Promise<EmbeddedServer> | undefined;
  readonly clock: LineClock = new LineClock(this);
  settings: Settings;
  readonly #addresses = new Addresses();
  /** Defined if this process or thread uses its parent's server. */
  readonly #parent = findParent();
  #sharing: Sharing | undefined;
  /** Resolves when the servers of the worker's previous test file have stopped. */
  #previousStop: Promise<void> | undefined;

  /** Throws an Error if `REDIS_URL` or `SLOTMESH_INTERCEPT` is invalid. */
  constructor() {
    const previous = table.routes.find(({ memory }) => memory === undefined);
    addRoute(this);
    this.#previousStop = previous?.retire();
    this.settings = this.#parent?.choices ?? {};
    for (const address of this.#parent?.addresses ?? []) table.urlAddresses.add(address);
    for (const address of this.#parent?.listeners ?? []) table.embeddedAddresses.set(address, this.realm);
    const [error] = this.#addresses.readEnvironment();
    if (error === undefined) return;
    if (this.#parent === undefined) throw new Error(error);
    warnOnce(error); // a child has not asked for the line, and may never use Redis
  }

  get choices(): Choices {
    const { onUnhandledRequest, realServers } = this.settings;
    return { onUnhandledRequest, realServers };
  }

  /** Accepts unchanged settings after the start, because a runner may repeat a set-up file for each test file. */
  configure(changes: Settings): void {
    const settings = { ...this.settings, ...changes };
    for (const name of this.#starting === undefined ? [] : START_SETTINGS)
      if (!builtin("node:util").isDeepStrictEqual(settings[name], this.settings[name]))
        throw new Error(`cannot change ${name}: call server.configure before the first use of the server`);
    for (const url of changes.addresses ?? []) this.#addresses.add(url);
    this.settings = settings;
    if (settings.share) (this.#sharing ??= new Sharing(this)).publish();
    else this.#stopSharing();
  }

  #stopSharing(): void {
    this.#sharing?.stop();
    this.#sharing = undefined;
  }

  #readEnvironment(): void {
    for (const error of this.#addresses.readEnvironment()) process.emitWarning(error);
  }

  has(host: string, port: number): boolean {
    this.#readEnvironment();
    if (table.embeddedAddresses.get(`${host} ${port}`) === this.realm) return false;
    if (port === DEFAULT_PORT && (host === IMPLICIT_HOST || /^127\.[\d.]+$/.test(host))) return true;
    return table.urlAddresses.has(`${host} ${port}`);
  }

  hasHost(host: string): boolean {
    this.#readEnvironment();
    return table.urlAddresses.has(host);
  }

  start(): Promise<EmbeddedServer> {
    return (this.#starting ??= this.#launch());
  }

  async #launch(): Promise<EmbeddedServer> {
    if (this.#parent !== undefined)
      throw new Error("only the parent that shares this server can control it: use a Redis client here");
    const { startServer } = await loadLibrary();
    await this.#previousStop;
    const { config, users } = this.settings;
    const server = await startServer({
      intercept: `redis://${IMPLICIT_HOST}`,
      config,
      users,
      onCrash: printCrash,
    });
    await this.clock.onServerStarted(server.clock);
    return Object.assign(server, { clock: this.clock.methods });
  }

  /** Resolves when a start in progress has finished. In a child, rejects like `start`. */
  async ifStarted(): Promise<EmbeddedServer | undefined> {
    return await (this.#parent === undefined ? this.#starting : this.start());
  }

  async dial<T>(host: string, port: number, dialer: Dialer<T>): Promise<MemorySocket<T>> {
    const urlLogins = [...this.#addresses.logins, ...(dialer.urlLogins ?? [])];
    if (this.#parent !== undefined)
      return await dialParent(this.#parent, host, port, { ...dialer, urlLogins });
    let failure: Error | undefined;
    await this.start().catch((error: Error) => (failure = error));
    // A client may retry without reporting the cause.
    if (failure !== undefined)
      warnOnce(`the server of slotmesh/intercept could not start: ${failure.message}`);
    const { config, users } = this.settings;
    const events = users || config?.["requirepass"] ? dialer.events : withLoginHint(dialer.events);
    const dialing = findServerRoute()?.dial(IMPLICIT_HOST, DEFAULT_PORT, { ...dialer, events, urlLogins });
    const socket = await dialing?.catch(() => undefined);
    if (socket === undefined) await untilNextTask();
    if (!table.routes.includes(this)) {
      socket?.abandon();
      return new Promise(() => {}); // the client's test file has finished
    }
    if (socket === undefined) throw refusal(host, port, failure);
    return socket;
  }

  async retire(): Promise<void> {
    this.#addresses.readEnvironment();
    this.#stopSharing();
    removeRoute(this);
    const unstopped = table.routes.filter(({ realm }) => realm === this.realm);
    await Promise.allSettled([
      this.#previousStop,
      this.#starting,
      ...unstopped.map((route) => route.retire()),
    ]);
    this.#previousStop = undefined; // the chain of promises would keep every test file in memory
    await findServerRoute()?.retire();
  }
}

/** Returns undefined unless the server is intercepting its own address. */
function findServerRoute(): Route | undefined {
  const route = findRoute(IMPLICIT_HOST, DEFAULT_PORT);
  return route?.memory && route;
}
