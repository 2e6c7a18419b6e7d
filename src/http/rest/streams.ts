// Serves /subscribe, /psubscribe and /monitor as server-sent events. Each stream has its own connections, which
// authenticate as the token's user, so a server's refusal concerns only that stream.
import { fromUnicode, toUnicode } from "../../base/byte-text.ts";
import { RespClient } from "../../client/resp-client.ts";
import { processMs } from "../../io/clock.ts";
import { reasonOf } from "../../io/reason.ts";
import type { Pool } from "../../proxy/pool.ts";
import { NOT_A_MEMBER } from "../../proxy/upstream/cluster-identity.ts";
import { shardError } from "../../proxy/upstream/destination.ts";
import { PubSubHub } from "../../proxy/upstream/pubsub/hub.ts";
import { VERBS } from "../../proxy/upstream/pubsub/subscriber-link.ts";
import { bulksOf, errorText, isError } from "../../proxy/upstream/reply-collector.ts";
import type { ProxyShard } from "../../proxy/upstream/shard.ts";
import { HttpError } from "../http-error.ts";
import type { HttpConnection } from "./connection.ts";
import { QUERY_TIMEOUT_MS } from "./discovery.ts";
import type { Words } from "./json-request.ts";
import type { Login } from "./tokens.ts";

/** Clients and reverse proxies close a response that stays silent. */
const HEARTBEAT_MS = 15_000;

/** Upstash's client takes every line for an event, so a line break must not start another `data:` line. */
const eventOf = (data: string): string => `data: ${data.replaceAll("\r", "\\r").replaceAll("\n", "\\n")}\n\n`;

export class EventStream {
  readonly #start = Promise.withResolvers<void>();
  /** Resolves once the response has begun. Rejects with an HttpError if the stream ends before that. */
  readonly started = this.#start.promise;
  /** The events that wait for the remaining confirmations. Undefined once the response has begun. */
  #early: string | undefined = "";
  #unconfirmedCount = 0;
  #heartbeatAtMs = processMs() + HEARTBEAT_MS;
  #isClosed = false;
  readonly #monitors = new Map<ProxyShard, RespClient<Uint8Array>>();
  readonly #cleanups: (() => void)[] = [];

  constructor(
    private readonly http: HttpConnection,
    readonly pool: Pool,
    private readonly login: Login,
    onClosed: () => void,
  ) {
    this.#cleanups.push(onClosed);
  }

  /** The stream ends with an error if it may have missed a message. */
  subscribe(kind: "channel" | "pattern", names: Words): void {
    const { pool } = this;
    const { profile } = this.login;
    const hub = new PubSubHub(pool.set, {
      login: profile.login,
      onFeedFailed: ({ message }) => void (/^(NOPERM|NOAUTH|WRONGPASS)/.test(message) && this.#end(message)),
    });
    pool.hubs.add(hub);
    this.#cleanups.push(() => {
      pool.hubs.delete(hub);
      hub.close();
    });
    const subscriber = {
      profile,
      push: (message: Uint8Array) => this.#emit(bulksOf(message).join(",")),
      disconnect: (reason: string) => this.#end(`ERR the stream has ended because ${fromUnicode(reason)}`),
    };
    const distinct = [...new Set(names)];
    this.#unconfirmedCount = distinct.length;
    for (const [i, name] of distinct.entries())
      hub.subscribe(subscriber, kind, name, (error) => {
        if (error !== undefined) return this.#end(error.message);
        this.#emit(`${VERBS[kind][0]},${name},${i + 1}`);
        this.#confirm();
      });
  }

  /** Monitors every master, until one of them closes the connection. */
  monitor(): void {
    this.#unconfirmedCount = this.pool.set.shards.length;
    this.#emit('"OK"');
    this.#cleanups.push(() => this.#monitors.forEach((client) => client.close()));
    this.#monitorMasters();
  }

  #monitorMasters(): void {
    const { shards } = this.pool.set;
    for (const [shard, client] of this.#monitors) {
      if (shards.includes(shard)) continue;
      client.close();
      this.#monitors.delete(shard);
    }
    for (const shard of shards.filter((each) => !this.#monitors.has(each))) {
      const { address, connectOptions } = shard;
      const client = new RespClient<Uint8Array>(
        { ...address!, ...connectOptions, ...this.login.profile.login },
        {
          read: (reader) => reader.nextEncoded(),
          connectTimeoutMs: QUERY_TIMEOUT_MS,
          onReply: (reply) => {
            const line = errorText(reply);
            if (isError(reply)) this.#end(line);
            else if (line === "OK") this.#confirm();
            else this.#emit(line);
          },
          closed: ({ reason }) => this.#end(`ERR ${fromUnicode(reason)}`),
        },
      );
      shard.identify(() => {
        if (shard.identity?.isForeign(shard) === true) this.#end(shardError(shard, NOT_A_MEMBER).message);
        else client.request("MONITOR");
      });
      this.#monitors.set(shard, client);
    }
  }

  /** Called periodically. */
  tick(): void {
    this.login.isAccepted().then(
      (isAccepted) => isAccepted || this.#end("WRONGPASS the server no longer accepts the token's login"),
      (error: unknown) => this.#end(`ERR ${fromUnicode(reasonOf(error))}`),
    );
    if (this.#early !== undefined || this.#isClosed) return;
    if (this.#monitors.size > 0) this.#monitorMasters();
    if (processMs() < this.#heartbeatAtMs) return;
    this.#heartbeatAtMs = processMs() + HEARTBEAT_MS;
    this.http.writeStream(":\n\n");
  }

  close(): void {
    this.#isClosed = true;
    for (const cleanup of this.#cleanups.splice(0)) cleanup();
  }

  #confirm(): void {
    if (--this.#unconfirmedCount !== 0 || this.#isClosed) return;
    this.http.startStream();
    this.http.writeStream(this.#early!);
    this.#early = undefined;
    this.#start.resolve();
  }

  #emit(data: string): void {
    if (this.#isClosed) return;
    if (this.#early === undefined) return this.http.writeStream(eventOf(data));
    if (this.#early.length > this.http.limits.maxStreamBufferBytes)
      this.#end("ERR a server did not confirm the stream in time");
    else this.#early += eventOf(data);
  }

  #end(error: string): void {
    if (this.#isClosed) return;
    this.close();
    if (this.#early !== undefined) return this.#start.reject(new HttpError(400, toUnicode(error)));
    this.http.writeStream(`event: error\n${eventOf(error)}`);
    this.http.endStream();
  }
}
