// The cluster client of the self-checking test workload (cluster-load.ts). Unlike a normal client, it counts
// every redirection and failure.
//
// The client learns slot owners from MOVED and from successful replies, follows ASK, and retries after
// TRYAGAIN. Any other error reply or lost connection counts as an error. With `nodesMayDie`, the client
// instead retries after a lost connection or an error that is normal during a failover.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import type { Value } from "../resp.ts";
import { ConnectionLost, encodeWords, LoadConnection } from "./connection.ts";
import type { LoadStats } from "./stats.ts";

export interface RouterOptions {
  /** Ports of the seed nodes. */
  readonly ports: readonly number[];
  readonly nodesMayDie: boolean;
}

export type Outcome =
  | { readonly type: "reply"; readonly reply: Value }
  /** The request failed, and the error was added to the statistics. */
  | { readonly type: "refused" }
  /** The connection was lost before the reply, and the request is not idempotent. */
  | { readonly type: "unknown" }
  /** The workload was paused or stopped while the request was being retried. */
  | { readonly type: "givenUp" };

const ASKING = encodeWords(["ASKING"]);
/** Maximum number of consecutive redirections. */
const REDIRECTIONS_LIMIT = 16;
const TRY_AGAIN_MS = 1;
const OUTAGE_PAUSE_MS = 20;
/** Total timeout for a request, including retries during a failover. */
const REQUEST_TIMEOUT_MS = 60_000;
/** Error codes that are expected during a failover. */
const OUTAGES: ReadonlySet<string> = new Set([
  "CLUSTERDOWN",
  "LOADING",
  "MASTERDOWN",
  "NOREPLICAS",
  "READONLY",
]);

export class Router {
  /** The port to try first for each slot, or 0 if unknown. */
  readonly #owners = new Uint16Array(SLOT_COUNT);
  readonly #connections = new Map<number, LoadConnection>();
  readonly #ports: number[];
  #nextPortIndex = 0;
  /** Start time of the current round trip, or 0 if there is none. */
  #sinceMs = 0;
  #current: LoadConnection | undefined;
  isGivingUp = false;

  constructor(
    private readonly options: RouterOptions,
    private readonly stats: LoadStats,
  ) {
    this.#ports = [...options.ports];
  }

  /** Sends a request to the owner of `slot`, following redirections. */
  async request(slot: number, words: readonly string[], isIdempotent: boolean): Promise<Outcome> {
    const text = encodeWords(words);
    const { stats } = this;
    const beginMs = performance.now();
    let port = this.#owners[slot] || this.#anyPort();
    let asking = false;
    let redirections = 0;
    for (;;) {
      if (this.isGivingUp && performance.now() - beginMs > OUTAGE_PAUSE_MS) return { type: "givenUp" };
      const connection = this.#connection(port);
      let reply: Value;
      try {
        this.#sinceMs = performance.now();
        this.#current = connection;
        reply = await connection.exchange(asking ? ASKING + text : text, asking ? 2 : 1);
      } catch (reason) {
        if (!(reason instanceof ConnectionLost)) throw reason;
        this.#connections.delete(port);
        if (!this.options.nodesMayDie) return this.#fail(words, reason.message);
        stats.outages++;
        if (!isIdempotent && connection.wasOpened) return { type: "unknown" };
        if (performance.now() - beginMs > REQUEST_TIMEOUT_MS)
          return this.#fail(words, "no node is reachable");
        await Bun.sleep(OUTAGE_PAUSE_MS);
        [port, asking, redirections] = [this.#anyPort(), false, 0];
        continue;
      } finally {
        this.#sinceMs = 0;
      }
      if (reply.kind !== "error") {
        // Remember the owner. Otherwise the next request would go to an arbitrary node, which may have left
        // the cluster.
        if (!asking) this.#owners[slot] = port;
        stats.latencies.add(performance.now() - beginMs);
        return { type: "reply", reply };
      }
      const [code = "", , address = ""] = reply.text.split(" ");
      if (code === "MOVED" || code === "ASK") {
        if (++redirections > REDIRECTIONS_LIMIT)
          return this.#fail(words, `redirected ${redirections} times, last by ${code}`);
        port = Number(address.slice(address.lastIndexOf(":") + 1));
        asking = code === "ASK";
        if (asking) stats.asked++;
        else {
          stats.moved++;
          this.#owners[slot] = port;
        }
        if (!this.#ports.includes(port)) this.#ports.push(port);
        // After a node dies, the surviving nodes may redirect to each other for a while.
        if (this.options.nodesMayDie && redirections > 2) await Bun.sleep(TRY_AGAIN_MS);
        continue;
      }
      if (performance.now() - beginMs > REQUEST_TIMEOUT_MS) return this.#fail(words, reply.text);
      if (code === "TRYAGAIN") {
        stats.tryAgain++;
        await Bun.sleep(TRY_AGAIN_MS);
      } else if (this.options.nodesMayDie && OUTAGES.has(code)) {
        stats.outages++;
        await Bun.sleep(OUTAGE_PAUSE_MS);
      } else return this.#fail(words, reply.text);
      [port, asking, redirections] = [this.#owners[slot] || this.#anyPort(), false, 0];
    }
  }

  /**
   * Aborts the current round trip if it has taken longer than `limitMs`. This counts as a lost connection.
   */
  abortOverdue(limitMs: number): void {
    if (this.#sinceMs === 0 || performance.now() - this.#sinceMs < limitMs) return;
    this.#current?.close(`no reply within ${limitMs} ms`);
  }

  close(): void {
    for (const connection of this.#connections.values()) connection.close("the workload was stopped");
    this.#connections.clear();
  }

  #fail(words: readonly string[], text: string): Outcome {
    this.stats.error(`${words[0] ?? ""}: ${text}`);
    return { type: "refused" };
  }

  #anyPort(): number {
    return this.#ports[this.#nextPortIndex++ % this.#ports.length] ?? 0;
  }

  #connection(port: number): LoadConnection {
    const known = this.#connections.get(port);
    if (known !== undefined && !known.isLost) return known;
    const made = new LoadConnection(port);
    this.#connections.set(port, made);
    return made;
  }
}
