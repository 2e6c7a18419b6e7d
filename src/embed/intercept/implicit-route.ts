// The route of `slotmesh/intercept`. It starts its server on first use, and outlasts that server, so no connection to
// its addresses ever reaches the network.
import { connectInMemory } from "../../io/intercept/application-socket.ts";
import { addRoute, removeRoute } from "../../io/intercept/hooks.ts";
import { findRoute, refusal, type Route, table } from "../../io/intercept/routes.ts";
import { untilNextTask } from "../../io/time/tasks.ts";
import type { Dialer } from "../../io/transport/memory-host.ts";
import type { MemorySocket } from "../../io/transport/memory-socket.ts";
import type { EmbeddedServer } from "../api.ts";
import {
  DEFAULT_PORT,
  IMPLICIT_HOST,
  parseRedisUrl,
  type RedisUrl,
  URL_FORM,
} from "../validation/redis-url.ts";
import { loadLibrary } from "./library.ts";

/** The server has no log file, so the message has the stack trace. */
const printCrash = (error: Error): void =>
  void process.stderr.write(`slotmesh has crashed: ${error.stack}\n`);

export class ImplicitRoute implements Route {
  readonly realm = globalThis;
  readonly attach = connectInMemory;
  /** Undefined until the first use. */
  starting: Promise<EmbeddedServer> | undefined;
  /** Undefined until the server has started. */
  server: EmbeddedServer | undefined;
  /** The credentials of each value that `REDIS_URL` has had. */
  readonly #logins = new Map<string, RedisUrl["logins"]>();
  /** Resolves when the servers of the worker's previous test file have stopped. */
  #previousStop: Promise<void> | undefined;

  /** Throws an Error if `REDIS_URL` is invalid. */
  constructor() {
    const previous = table.routes.find(({ memory }) => memory === undefined);
    addRoute(this);
    this.#previousStop = previous?.retire();
    this.#readUrl((message) => {
      throw new Error(message);
    });
  }

  /** Called for each connection, because an application may load its .env file late. */
  #readUrl(onInvalid: (message: string) => void = process.emitWarning): void {
    const text = process.env["REDIS_URL"];
    if (!text || this.#logins.has(text)) return;
    const url = parseRedisUrl(text);
    this.#logins.set(text, url?.logins ?? []);
    if (url === undefined) onInvalid(`slotmesh/intercept cannot intercept REDIS_URL: it must be ${URL_FORM}`);
    else table.urlAddresses.add(url.host).add(`${url.host} ${url.port}`);
  }

  has(host: string, port: number): boolean {
    this.#readUrl();
    if (table.embeddedAddresses.get(`${host} ${port}`) === this.realm) return false;
    if (port === DEFAULT_PORT && (host === IMPLICIT_HOST || /^127\.[\d.]+$/.test(host))) return true;
    return table.urlAddresses.has(`${host} ${port}`);
  }

  hasHost(host: string): boolean {
    this.#readUrl();
    return table.urlAddresses.has(host);
  }

  start(): Promise<EmbeddedServer> {
    return (this.starting ??= this.#launch());
  }

  async #launch(): Promise<EmbeddedServer> {
    const { startServer } = await loadLibrary();
    await this.#previousStop;
    return (this.server = await startServer({ intercept: `redis://${IMPLICIT_HOST}`, onCrash: printCrash }));
  }

  async dial<T>(host: string, port: number, dialer: Dialer<T>): Promise<MemorySocket<T>> {
    const urlLogins = [...this.#logins.values()].flat();
    let failure: unknown;
    await this.start().catch((error: unknown) => (failure = error));
    const dialing = findServerRoute()?.dial(IMPLICIT_HOST, DEFAULT_PORT, { ...dialer, urlLogins });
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
    this.#readUrl(() => {});
    removeRoute(this);
    const unstopped = table.routes.filter(({ realm }) => realm === this.realm);
    await Promise.allSettled([
      this.#previousStop,
      this.starting,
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
