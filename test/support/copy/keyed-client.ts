// A cluster client for the tests of copies. It accepts binary keys, TLS and users, and concurrent requests are
// pipelined. It also works with a single server.
import { Client, type ConnectOptions } from "../client.ts";
import { slotOf } from "../load/slots.ts";
import { type Argument, plain, type Plain, printRequest, type Reply, type Value } from "../resp.ts";
import { checkReply } from "../unexpected.ts";

export type Request = readonly Argument[];

const MAX_REDIRECTS = 64;
/** The key of these commands follows a subcommand. */
const CONTAINERS = new Set(["XGROUP", "XINFO", "OBJECT", "MEMORY", "BITOP"]);

function keyOf(request: Request): Argument {
  const streams = request.indexOf("STREAMS");
  if (streams >= 0) return request[streams + 1]!;
  return request[CONTAINERS.has(String(request[0])) ? 2 : 1] ?? "";
}

export class KeyedClient {
  readonly #connections = new Map<number, Promise<Client>>();
  readonly #portBySlot = new Map<number, number>();

  /** @param port the node to try first for a slot whose owner is unknown */
  constructor(
    private readonly port: number,
    private readonly access: ConnectOptions = {},
    private readonly database = 0,
  ) {}

  /** Sends a request to the node that serves `key`, and follows redirections. Returns other errors. */
  async send(request: Request, key = keyOf(request)): Promise<Value> {
    const slot = slotOf(Buffer.from(key instanceof Uint8Array ? key : String(key)).toString("latin1"));
    let port = this.#portBySlot.get(slot) ?? this.port;
    let isAsked: boolean = false;
    for (let hop = 0; hop < MAX_REDIRECTS; hop++) {
      const client: Client = await this.#connectionTo(port);
      const [, { value }]: [unknown, Reply] = await Promise.all([
        isAsked && client.must("ASKING"),
        client.reply(...request),
      ]);
      const redirection: RegExpExecArray | null =
        value.kind === "error" ? /^(MOVED|ASK) \d+ .*:(\d+)$/.exec(value.text) : null;
      if (redirection === null) return value;
      port = Number(redirection[2]);
      isAsked = redirection[1] === "ASK";
      if (!isAsked) this.#portBySlot.set(slot, port);
    }
    throw new Error(`${printRequest(request)} was redirected ${MAX_REDIRECTS} times`);
  }

  /** Returns the reply as plain JavaScript values. An error is a string that starts with `-`. */
  async ask(...request: Argument[]): Promise<Plain> {
    return plain(await this.send(request));
  }

  /** Like `ask`, but throws if the reply is an error. */
  async must(...request: Argument[]): Promise<Plain> {
    const value = await this.send(request);
    checkReply(value, request);
    return plain(value);
  }

  /** Sends the requests concurrently, so their order is undefined. Throws if a reply is an error. */
  mustAll(requests: readonly Request[]): Promise<Plain[]> {
    return Promise.all(requests.map((request) => this.must(...request)));
  }

  #connectionTo(port: number): Promise<Client> {
    const opening = this.#connections.get(port) ?? this.#open(port);
    this.#connections.set(port, opening);
    return opening;
  }

  async #open(port: number): Promise<Client> {
    const client = await Client.open(port, this.access);
    if (this.database !== 0) await client.ok("SELECT", this.database);
    return client;
  }

  /** Closes the connections. The next request opens new ones. */
  async close(): Promise<void> {
    const connections = [...this.#connections.values()];
    this.#connections.clear();
    this.#portBySlot.clear();
    for (const result of await Promise.allSettled(connections))
      if (result.status === "fulfilled") result.value.close();
  }
}
