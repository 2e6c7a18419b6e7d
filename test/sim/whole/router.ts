// A cluster client: sends each request to the owner of its slot and follows MOVED and ASK.
import type { Argument, Plain } from "../../support/resp.ts";
import type { Cluster } from "./cluster.ts";
import { type Connection, Connections, isError, NO_REPLY } from "./connection.ts";

const MAX_REDIRECTS = 4;

/** Returns the last reply, or the error that made a transaction fail. */
export function resultOf(replies: readonly Plain[]): Plain {
  const last = replies.at(-1)!;
  return isError(last) && last.startsWith("-EXECABORT") ? replies.find(isError)! : last;
}

export class Router {
  /** The connection that carried the last request. */
  lastConnection: Connection | undefined;
  readonly #connections: Connections;
  readonly #hosts = new Map<number, string>();
  readonly #databases = new WeakMap<Connection, number>();

  /** @param timeoutMs time after which the client gives up on a reply and closes the connection */
  constructor(
    private readonly cluster: Cluster,
    private readonly timeoutMs = 3000,
  ) {
    this.#connections = new Connections(cluster.sim);
  }

  /** Sends one request for a key in `slot`. */
  call(slot: number, ...args: readonly Argument[]): Promise<Plain> {
    return this.send(slot, [args]);
  }

  /**
   * Sends one request, or a transaction from MULTI to EXEC. Returns the last reply, or the error that made the
   * transaction fail. A request is repeated only after a redirect, so it runs at most once.
   * Concurrent requests must use the same database.
   */
  async send(slot: number, requests: readonly (readonly Argument[])[], database = 0): Promise<Plain> {
    const { servers, sim } = this.cluster;
    let host = this.#hosts.get(slot) ?? sim.random.pick(servers).host;
    let isAsking = false;
    for (let redirects = 0; ; redirects++) {
      const sent = isAsking ? [["ASKING"], ...requests] : requests;
      this.lastConnection = this.#connections.to(host);
      const reply = resultOf(await this.#pipeline(this.lastConnection, database, sent));
      const redirect = isError(reply) ? /^-(MOVED|ASK) \d+ (.*):/.exec(reply) : null;
      if (reply === NO_REPLY || (isError(reply) && redirect === null)) this.#hosts.delete(slot);
      if (redirect === null || redirects === MAX_REDIRECTS) return reply;
      host = redirect[2]!;
      isAsking = redirect[1] === "ASK";
      if (!isAsking) this.#hosts.set(slot, host);
    }
  }

  /** SELECT gets its own round trip: after a BUSY reply to it, the requests could run in the wrong database. */
  async #pipeline(
    connection: Connection,
    database: number,
    requests: readonly (readonly Argument[])[],
  ): Promise<Plain[]> {
    if (database !== (this.#databases.get(connection) ?? 0)) {
      const replies = await connection.pipeline([["SELECT", database]], this.timeoutMs);
      if (isError(replies[0])) return replies;
      this.#databases.set(connection, database);
    }
    return connection.pipeline(requests, this.timeoutMs);
  }

  close(): void {
    this.#connections.close();
  }
}
