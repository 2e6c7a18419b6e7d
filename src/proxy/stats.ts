// `stats_port`: how a pool is doing. `GET /health` is for whoever moves an address between two proxies; anything else, and a
// connection that asks for nothing, gets the numbers Twemproxy's port of this name gives.
import { after, nowMs, pause } from "../io/clock.ts";
import { machineName } from "../io/process.ts";
import type { Connection, ConnectionHandler, Listener } from "../io/sockets.ts";
import { aggregateStats, type StatsTree } from "./stats-tree.ts";
import { byteText } from "../resp/byte-text.ts";
import { encodeRequest } from "../resp/encode.ts";
import {
  sendAndClose,
  formatHttpResponse,
  type HttpRequest,
  parseRequestLine,
} from "../io/serving/http-response.ts";
import { listenOnAll } from "../io/serving/listen.ts";
import { VERSION } from "../config/version.ts";
import type { Pool } from "./pool.ts";
import type { Shard } from "./shards/shard.ts";
import { ReplyCollector } from "./shards/reply-collector.ts";

/** Whoever sends nothing for so long wants the numbers as they are. */
const REQUEST_WAIT_MS = 100;
/** A shard that does not answer PING within this is not counted. */
const PING_TIMEOUT_MS = 500;
const PING = encodeRequest(["PING"]);

export class StatsServer {
  #listeners: readonly Listener[] = [];

  /** @param workerCounters what other processes know of the same pool */
  constructor(
    private readonly pool: Pool,
    private readonly workerCounters: () => Promise<readonly StatsTree[]>,
  ) {}

  /** Rejects with a StartError when it cannot listen. */
  async start(port: number): Promise<void> {
    const { host, path } = this.pool.settings.listen;
    this.#listeners = await listenOnAll([path === undefined ? host : "127.0.0.1"], port);
    for (const listener of this.#listeners) listener.serve((connection) => this.#accept(connection));
  }

  stop(): void {
    for (const listener of this.#listeners) listener.stop();
  }

  #accept(connection: Connection): ConnectionHandler {
    let isAnswered = false;
    /** @param request undefined = the client sent nothing, and gets the counters without HTTP */
    const respond = (request?: HttpRequest): void => {
      if (isAnswered) return;
      isAnswered = true;
      timer.stop();
      if (request?.path === "/health") void this.#sendHealth(connection, request);
      else void this.#sendCounters(connection, request);
    };
    const timer = after(REQUEST_WAIT_MS, respond);
    return {
      received: (chunk) => respond(parseRequestLine(byteText(chunk))),
      ended: respond, // a half-closed client still reads
      closed: () => timer.stop(),
    };
  }

  /** It is well as long as any shard is reached: without any, the other proxy may be better placed. */
  async #sendHealth(connection: Connection, request: HttpRequest): Promise<void> {
    const { shards } = this.pool.set;
    const reachable = await Promise.all(
      shards.map((shard) => Promise.race([this.#ping(shard), pause(PING_TIMEOUT_MS)])),
    );
    const isHealthy = reachable.includes(true);
    const health = {
      status: isHealthy ? "ok" : "no shard is reached",
      shards: Object.fromEntries(shards.map(({ name }, i) => [name, reachable[i] === true])),
    };
    sendAndClose(
      connection,
      formatHttpResponse(request, isHealthy ? "200 OK" : "503 Service Unavailable", JSON.stringify(health)),
    );
  }

  #ping(shard: Shard): Promise<boolean> {
    const { database } = this.pool.settings;
    return new Promise((resolve) => {
      const receiver = new ReplyCollector((reply) => resolve(reply[0] === "+".charCodeAt(0)));
      shard.link({ protocol: 2, database }, 0).send(receiver, PING);
    });
  }

  async #sendCounters(connection: Connection, request: HttpRequest | undefined): Promise<void> {
    const { pool } = this;
    const counters = {
      service: "slotmesh",
      source: machineName(),
      version: VERSION,
      uptime: Math.floor((nowMs() - pool.startedAtMs) / 1000),
      timestamp: Math.floor(nowMs() / 1000),
      ...aggregateStats([pool.counters(), ...(await this.workerCounters())]),
    };
    const text = `${JSON.stringify(counters)}\n`;
    sendAndClose(connection, request === undefined ? text : formatHttpResponse(request, "200 OK", text));
  }
}
