// Diverts `Bun.redis` and `Bun.RedisClient` to the gateway.
//
// `import { redis } from "bun"` usually runs before an address is intercepted, and a client's URL cannot change. So
// the hooks are on the prototype: each call goes to a delegate, which is a second native client with the gateway's
// URL. A native client connects at its first call, so the application's own client stays unconnected.
import type { RedisClient, RedisOptions } from "bun";
import { builtin } from "../../runtime.ts";
import { threadState } from "../../thread-state.ts";
import { gatewayUrlFor } from "../gateway.ts";
import { patch } from "../patch.ts";
import { findRoute, originalHost, ownListeners, type Route, table } from "../routes.ts";
import { reportRequest, reportUnhandled } from "../unhandled.ts";
import { bunGateway } from "./bun-connect.ts";

type Command = (this: RedisClient, ...args: unknown[]) => unknown;

interface ClientRecord {
  /** Undefined if the URL cannot be parsed. */
  readonly url: URL | undefined;
  readonly options?: RedisOptions | undefined;
  delegate?: { readonly client: RedisClient; readonly route: Route | "embedded" } | undefined;
  /** A closed client keeps its delegate, so that a late command fails and does not reach the real address. */
  isClosed?: boolean;
}

interface Clients {
  readonly records: WeakMap<RedisClient, ClientRecord>;
  /** The URL of a client that is given none. Bun has another URL if the program changed `REDIS_URL` before it loaded slotmesh. */
  readonly defaultUrl: URL | undefined;
}

const STATUS_PROPERTIES = ["connected", "bufferedAmount"] as const;

const parseUrl = (text: string): URL | undefined =>
  URL.parse(text.includes("://") ? text : `redis://${text}`) ?? undefined;

/** Records the URL of every later client, because a native client does not reveal it. */
export const recordBunClients = (): Clients =>
  threadState("bun-clients", () => {
    // Bun reads the variables once, when the process starts.
    const defaultUrl = parseUrl(process.env["REDIS_URL"] || process.env["VALKEY_URL"] || "localhost");
    const records: Clients["records"] = new WeakMap();
    const recording = new Proxy(Bun.RedisClient, {
      construct(Native, [url, options]: ConstructorParameters<typeof RedisClient>, subclass) {
        const client = Reflect.construct(Native, [url, options], subclass) as RedisClient;
        records.set(client, { url: url ? parseUrl(String(url)) : defaultUrl, options: { ...options } });
        return client;
      },
    });
    Reflect.set(Bun, "RedisClient", recording);
    Reflect.set(recording.prototype, "constructor", recording);
    return { records, defaultUrl };
  });

/** The hooks stay after the last interception, because clients still have their delegates. */
export const hookBunRedis = (): void =>
  void threadState("bun-hooks", () => new RedisHooks(recordBunClients()));

class RedisHooks {
  readonly #close = Bun.RedisClient.prototype.close;

  constructor(private readonly clients: Clients) {
    const { prototype } = Bun.RedisClient;
    const call = this.#call.bind(this);
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(prototype))) {
      if (typeof value !== "function" || name === "constructor") continue;
      patch<Command>(
        prototype,
        name,
        (command) =>
          function (...args) {
            return call(this, name, command, args);
          },
      );
    }
  }

  #call(client: RedisClient, name: string, command: Command, args: unknown[]): unknown {
    const record = this.#recordOf(client);
    if (name === "connect") record.isClosed = false;
    if (name === "close") {
      record.isClosed = true;
      // The client may have connected before the interception.
      if (record.delegate && Reflect.get(Bun.RedisClient.prototype, "connected", client))
        command.call(client);
      return command.call(record.delegate?.client ?? client);
    }
    try {
      if (!record.isClosed || record.delegate === undefined) this.#route(client, record);
    } catch (error) {
      return Promise.reject(error);
    }
    if (name === "duplicate") return this.#duplicate(client, record, command);
    return command.apply(record.delegate?.client ?? client, args);
  }

  #recordOf(client: RedisClient): ClientRecord {
    const { records, defaultUrl } = this.clients;
    return records.getOrInsertComputed(client, () => ({ url: isDefault(client) ? defaultUrl : undefined }));
  }

  /** Gives the client the delegate that its address needs now. Throws an Error if the call must fail. */
  #route(client: RedisClient, record: ClientRecord): void {
    const { url } = record;
    if (url === undefined) return throwIfDefined(reportUnknownClient());
    if (url.protocol.includes("unix")) return throwIfDefined(reportRequest({ path: url.pathname }));
    const [host, port] = [originalHost(url.hostname), Number(url.port || 6379)];
    const found = findRoute(host, port);
    // A request to an embedded node is never reported. Bun's default URL may differ from `defaultUrl`, so a delegate with
    // the explicit URL ensures that the request really goes to that node.
    const isEmbedded = url === this.clients.defaultUrl && ownListeners.has(`${host} ${port}`);
    const route = found ?? (isEmbedded ? "embedded" : undefined);
    if (route !== record.delegate?.route) {
      const { options } = record;
      const create = (): RedisClient =>
        route === "embedded"
          ? new Bun.RedisClient(url.href, options)
          : createDelegate(url, host, port, options);
      this.#setDelegate(client, record, route && { route, client: create() });
    }
    if (found === undefined) throwIfDefined(reportRequest({ host, port }));
  }

  /** Also closes the client's previous connection. */
  #setDelegate(client: RedisClient, record: ClientRecord, delegate: ClientRecord["delegate"]): void {
    const previous = record.delegate?.client;
    if (previous !== undefined) this.#close.call(Object.assign(previous, { onclose: () => {} }));
    record.delegate = delegate;
    for (const name of STATUS_PROPERTIES) Reflect.deleteProperty(client, name);
    if (delegate === undefined) return;
    for (const name of STATUS_PROPERTIES)
      Object.defineProperty(client, name, { get: () => delegate.client[name], configurable: true });
    Object.assign(delegate.client, {
      onconnect: (...args: []) => client.onconnect?.(...args),
      onclose: (error: Error) => client.onclose?.(error),
    });
  }

  async #duplicate(client: RedisClient, record: ClientRecord, duplicate: Command): Promise<RedisClient> {
    const { url, options, delegate } = record;
    const native = (await duplicate.call(delegate?.client ?? client)) as RedisClient;
    const copy = delegate ? new Bun.RedisClient(url!.href, options) : native;
    const copyRecord = { url, options };
    this.clients.records.set(copy, copyRecord);
    if (delegate) this.#setDelegate(copy, copyRecord, { ...delegate, client: native });
    return copy;
  }
}

function createDelegate(url: URL, host: string, port: number, options?: RedisOptions): RedisClient {
  const { unescape } = builtin("node:querystring");
  const login = ["AUTH", unescape(url.username) || "default", unescape(url.password)];
  const hello = ["HELLO", "3", ...(url.username || url.password ? login : [])];
  const gatewayUrl = gatewayUrlFor(bunGateway(), { host, port, hello });
  return new Bun.RedisClient(gatewayUrl + url.pathname, { ...options, tls: false });
}

function isDefault(client: RedisClient): boolean {
  try {
    return client === Bun.redis;
  } catch {
    return false; // Bun cannot create the default client, because REDIS_URL is invalid
  }
}

function reportUnknownClient(): Error | undefined {
  if (table.routes.length === 0) return undefined;
  const subject = "a request of a Bun.RedisClient that was imported before slotmesh";
  return reportUnhandled(subject, "Import or preload slotmesh first");
}

function throwIfDefined(error: Error | undefined): void {
  if (error !== undefined) throw error;
}
