// A cluster client: sends each request to the owner of its slot and follows MOVED and ASK.
import type { Argument, Plain } from "../../support/resp.ts";
import type { Cluster } from "./cluster.ts";
import { type Connection, Connections, isError, NO_REPLY } from "./connection.ts";

const MAX_REDIRECTS = 4;

export class Router {
  /** The connection that carried the last request. */
  lastConnection: Connection | undefined;
  readonly #connections: Connections;
  readonly #hosts = new Map<number, string>();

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
   */
  async send(slot: number, requests: readonly (readonly Argument[])[]): Promise<Plain> {
    const { servers, sim } = this.cluster;
    let host = this.#hosts.get(slot) ?? sim.random.pick(servers).host;
    let isAsking = false;
    for (let redirects = 0; ; redirects++) {
      const sent = isAsking ? [["ASKING"], ...requests] : requests;
      this.lastConnection = this.#connections.to(host);
      const replies = await this.lastConnection.pipeline(sent, this.timeoutMs);
      const last = replies.at(-1)!;
      const reply = isError(last) && last.startsWith("-EXECABORT") ? replies.find(isError)! : last;
      const redirect = isError(reply) ? /^-(MOVED|ASK) \d+ (.*):/.exec(reply) : null;
      if (reply === NO_REPLY || (isError(reply) && redirect === null)) this.#hosts.delete(slot);
      if (redirect === null || redirects === MAX_REDIRECTS) return reply;
      host = redirect[2]!;
      isAsking = redirect[1] === "ASK";
      if (!isAsking) this.#hosts.set(slot, host);
    }
  }

  close(): void {
    this.#connections.close();
  }
}
