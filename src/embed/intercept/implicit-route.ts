// The route of `slotmesh/intercept`. It starts its server on first use, and outlasts that server, so no connection to
// its addresses ever reaches the network.
import { connectInMemory } from "../../io/intercept/application-socket.ts";
import { addRoute, removeRoute } from "../../io/intercept/hooks.ts";
import { findRoute, refusal, type Route, table } from "../../io/intercept/routes.ts";
import { setImmediate } from "../../io/time/real-time.ts";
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
  /** Every value that `REDIS_URL` has had. A client keeps its address after the variable has changed. */
  readonly #urls = new Map<string, RedisUrl | undefined>();
  /** Resolves when the server of the worker's previous test file has stopped. */
  readonly #previousStop: Promise<void> | undefined;

  /** Throws an Error if `REDIS_URL` is invalid. */
  constructor() {
    const previous = table.routes.find(({ memory }) => memory === undefined);
    addRoute(this);
    this.#previousStop = previous?.retire();
    if (this.#readUrls().length < this.#urls.size)
      throw new Error(`slotmesh/intercept cannot intercept REDIS_URL: it must be ${URL_FORM}`);
  }

  /** Reads the variable for each connection, because an application may load its .env file late. */
  #readUrls(): RedisUrl[] {
    const text = process.env["REDIS_URL"];
    if (text && !this.#urls.has(text)) this.#urls.set(text, parseRedisUrl(text));
    return [...this.#urls.values()].filter((url) => url !== undefined);
  }

  has(host: string, port: number): boolean {
    if (port === DEFAULT_PORT && (host === IMPLICIT_HOST || /^127\.[\d.]+$/.test(host))) return true;
    return this.#readUrls().some((url) => url.host === host && url.port === port);
  }

  hasHost(host: string): boolean {
    return this.#readUrls().some((url) => url.host === host);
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
    const urlLogins = this.#readUrls().flatMap(({ logins }) => logins);
    let failure: unknown;
    await this.start().catch((error: unknown) => (failure = error));
    const dialing = findServerRoute()?.dial(IMPLICIT_HOST, DEFAULT_PORT, { ...dialer, urlLogins });
    const socket = await dialing?.catch(() => undefined);
    if (socket === undefined) await new Promise<void>((resolve) => setImmediate(resolve));
    if (!table.routes.includes(this)) {
      socket?.abandon();
      return new Promise(() => {}); // the client's test file has finished
    }
    if (socket === undefined) throw refusal(host, port, failure);
    return socket;
  }

  async retire(): Promise<void> {
    removeRoute(this);
    await Promise.allSettled([this.#previousStop, this.starting]);
    await findServerRoute()?.retire();
  }
}

/** Returns undefined unless the server is intercepting its own address. */
function findServerRoute(): Route | undefined {
  const route = findRoute(IMPLICIT_HOST, DEFAULT_PORT);
  return route?.memory && route;
}
