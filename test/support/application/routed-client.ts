// A cluster client that never repeats a request which may have run, so that the outcome of each request is known
// or is reported as uncertain.
import { Client, type ConnectOptions } from "../client.ts";
import { type Argument, plain, type Plain } from "../resp.ts";

export interface Address {
  readonly host: string;
  readonly port: number;
}

export type Outcome =
  | { readonly kind: "acknowledged"; readonly reply: Plain }
  /** The request has not run. */
  | { readonly kind: "refused"; readonly reason: string }
  /** The request may have run, or may still run. */
  | { readonly kind: "uncertain"; readonly reason: string };

/** A silent connection gets no reset, so a request must time out. */
export const REQUEST_TIMEOUT_MS = 3000;
const MAX_REDIRECTS = 5;
const REFUSAL = /^-(MOVED|ASK|TRYAGAIN|CLUSTERDOWN|NOREPLICAS|LOADING) /;
/** The proxy has no usable connection to a shard, or has lost it. */
const PROXY_FAILURE = /^-ERR (shard |too many redirections)/;
/** The node that has a cursor is unreachable, or has restarted. */
const CURSOR_LOSS = /^-(ERR the cursor is lost|Cursor not found)/;

/** @param reply an error reply with its leading `-` */
export const isExplainedByFault = (reply: string): boolean =>
  REFUSAL.test(reply) || PROXY_FAILURE.test(reply);

/** Rejects if the promise takes longer than `timeoutMs`. */
export function within<T>(timeoutMs: number, promise: Promise<T>): Promise<T> {
  const late = Promise.withResolvers<never>();
  const timer = setTimeout(() => late.reject(new Error(`no reply within ${timeoutMs} ms`)), timeoutMs);
  return Promise.race([promise, late.promise]).finally(() => clearTimeout(timer));
}

export class RoutedClient {
  readonly #clients = new Map<string, Promise<Client>>();
  #failures = 0;

  /** @param entries each request starts at one of these. A failure selects the next. */
  constructor(
    private readonly entries: readonly Address[],
    private readonly access: ConnectOptions,
    private readonly timeoutMs = REQUEST_TIMEOUT_MS,
    private readonly database = 0,
  ) {}

  /** Returns a client of the same servers for another database. The caller closes it. */
  inDatabase(database: number): RoutedClient {
    return new RoutedClient(this.entries, this.access, this.timeoutMs, database);
  }

  /** Follows MOVED. Rejects on an error reply that no fault explains, such as NOPERM. */
  async send(...request: readonly Argument[]): Promise<Outcome> {
    let outcome = await this.#sendTo(this.entries[this.#failures % this.entries.length]!, request);
    for (let redirects = 0; outcome.kind === "refused" && redirects < MAX_REDIRECTS; redirects++) {
      const [, host, port] = /^-MOVED \d+ (.*):(\d+)$/.exec(outcome.reason) ?? [];
      if (host === undefined) break;
      outcome = await this.#sendTo({ host, port: Number(port) }, request);
    }
    if (outcome.kind !== "acknowledged") this.#failures++;
    return outcome;
  }

  /** Rejects unless the request is acknowledged. */
  async must<Reply = Plain>(...request: readonly Argument[]): Promise<Reply> {
    const outcome = await this.send(...request);
    if (outcome.kind !== "acknowledged") throw new Error(`${request.join(" ")}: ${outcome.reason}`);
    return outcome.reply as Reply;
  }

  close(): void {
    for (const name of this.#clients.keys()) this.#disconnect(name);
  }

  async #sendTo({ host, port }: Address, request: readonly Argument[]): Promise<Outcome> {
    const name = `${host}:${port}`;
    const opening = this.#clients.get(name) ?? this.#connect({ host, port });
    this.#clients.set(name, opening);
    let isSent = false;
    let reply: Plain;
    try {
      const client = await within(this.timeoutMs, opening);
      isSent = !client.isClosed;
      reply = plain((await within(this.timeoutMs, client.reply(...request))).value);
    } catch (error) {
      if (this.#clients.get(name) === opening) this.#disconnect(name);
      return { kind: isSent ? "uncertain" : "refused", reason: `${name}: ${String(error)}` };
    }
    if (typeof reply !== "string" || !reply.startsWith("-")) return { kind: "acknowledged", reply };
    if (REFUSAL.test(reply)) return { kind: "refused", reason: reply };
    if (PROXY_FAILURE.test(reply) || CURSOR_LOSS.test(reply)) return { kind: "uncertain", reason: reply };
    throw new Error(`${name} replied to ${request.join(" ")}: ${reply}`);
  }

  async #connect({ host, port }: Address): Promise<Client> {
    const client = await Client.open(port, { ...this.access, host });
    try {
      if (this.database !== 0) await client.ok("SELECT", this.database);
      return client;
    } catch (error) {
      client.close();
      throw error;
    }
  }

  #disconnect(name: string): void {
    this.#clients.get(name)?.then(
      (client) => client.close(),
      () => {},
    );
    this.#clients.delete(name);
  }
}
