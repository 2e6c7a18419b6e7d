// Serves a pool's `stats_port`. `GET /health` is a health check for failover between proxies. Any other
// request, or a connection that sends nothing, receives the statistics in Twemproxy's format.
import { bytesOf, byteText, fromUnicode } from "../base/byte-text.ts";
import { VERSION } from "../config/version.ts";
import { after, nowMs, pause, steadyMs } from "../io/clock.ts";
import { machineName } from "../io/process.ts";
import { ConnectionLimit } from "../io/serving/connection-limit.ts";
import { listenOnAll } from "../io/serving/listen.ts";
import type { Connection, ConnectionHandler, Listener } from "../io/sockets.ts";
import { encodeRequest } from "../resp/encode.ts";
import { poolExpiryFields } from "./config/certificates.ts";
import type { SessionPool } from "./sharded/router.ts";
import { sendRequest } from "./upstream/reply-collector.ts";
import type { ProxyShard } from "./upstream/shard.ts";
import { aggregateStats, type StatsTree } from "./upstream/stats-tree.ts";

/** A client that sends nothing for this long receives the statistics without HTTP headers. */
const REQUEST_WAIT_MS = 100;
const PING_TIMEOUT_MS = 500;
const PING = encodeRequest(["PING"]);

/** The port is a raw socket, because Twemproxy's clients send nothing, or text that is not HTTP. */
interface HttpRequest {
  readonly method: string;
  readonly path: string;
}

/** Sends JSON, with HTTP's headers if the client has sent a request, and closes the connection. */
function reply(connection: Connection, request: HttpRequest | undefined, status: string, json: string): void {
  const body = fromUnicode(json);
  const head = `HTTP/1.1 ${status}\r\nContent-Type: application/json\r\nContent-Length: ${body.length}\r\nConnection: close\r\n\r\n`;
  connection.send(bytesOf((request === undefined ? "" : head) + (request?.method === "HEAD" ? "" : body)));
  connection.finish();
}

export class StatsServer {
  #listeners: readonly Listener[] = [];
  readonly #connections = new ConnectionLimit();
  /** Concurrent requests share one check. Otherwise any peer could fill the queue of a silent shard with PINGs. */
  #check: Promise<Record<string, boolean>> | undefined;

  /** @param workerCounters returns the pool's counters from the other worker processes */
  constructor(
    private readonly pool: Pick<SessionPool, "set" | "settings" | "startedAtMs"> & { counters(): StatsTree },
    private readonly workerCounters: () => Promise<readonly StatsTree[]>,
  ) {}

  /** Rejects with a StartError if listening fails. */
  async start(port: number): Promise<void> {
    const { host, path } = this.pool.settings.listen;
    this.#listeners = await listenOnAll([path === undefined ? host : "127.0.0.1"], port);
    for (const listener of this.#listeners) listener.serve((connection) => this.#accept(connection));
  }

  stop(): void {
    for (const listener of this.#listeners) listener.stop();
  }

  #accept(connection: Connection): ConnectionHandler {
    this.#connections.add(connection);
    let isAnswered = false;
    const respond = (request?: HttpRequest): void => {
      if (isAnswered) return;
      isAnswered = true;
      timer.stop();
      if (request?.path === "/health") void this.#sendHealth(connection, request);
      else void this.#sendCounters(connection, request);
    };
    const timer = after(REQUEST_WAIT_MS, respond);
    return {
      received(chunk) {
        const [method = "", path = ""] = byteText(chunk).split(/[\s?]/, 2);
        respond({ method, path });
      },
      ended: respond, // a half-closed client still reads
      closed: () => timer.stop(),
    };
  }

  /** Healthy means that any shard replies to PING. Otherwise another proxy may have better connectivity. */
  async #sendHealth(connection: Connection, request: HttpRequest): Promise<void> {
    const shards = await (this.#check ??= this.#pingAll().finally(() => (this.#check = undefined)));
    const isHealthy = Object.values(shards).includes(true);
    const health = { status: isHealthy ? "ok" : "no shard is reached", shards };
    reply(connection, request, isHealthy ? "200 OK" : "503 Service Unavailable", JSON.stringify(health));
  }

  /** Resolves to whether each shard has replied, by its name. */
  async #pingAll(): Promise<Record<string, boolean>> {
    const { shards } = this.pool.set;
    const reachable = await Promise.all(
      shards.map((shard) => Promise.race([this.#ping(shard), pause(PING_TIMEOUT_MS)])),
    );
    return Object.fromEntries(shards.map(({ name }, i) => [name, reachable[i] === true]));
  }

  async #ping(shard: ProxyShard): Promise<boolean> {
    const link = shard.link({ protocol: 2, database: this.pool.settings.database }, 0);
    return (await sendRequest(link, PING))[0] === "+".charCodeAt(0);
  }

  async #sendCounters(connection: Connection, request: HttpRequest | undefined): Promise<void> {
    const { pool } = this;
    const counters = {
      service: "slotmesh",
      source: machineName(),
      version: VERSION,
      uptime: Math.floor((steadyMs() - pool.startedAtMs) / 1000),
      timestamp: Math.floor(nowMs() / 1000),
      ...Object.fromEntries(poolExpiryFields(pool.settings)),
      ...aggregateStats([pool.counters(), ...(await this.workerCounters())]),
    };
    reply(connection, request, "200 OK", `${JSON.stringify(counters)}\n`);
  }
}
