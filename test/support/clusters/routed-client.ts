// A minimal cluster client for tests. It follows MOVED and ASK redirections and returns any other reply.
import { Client } from "../client.ts";
import { type Argument, plain, type Plain, type Reply } from "../resp.ts";

/** Redirection limit. High enough for a cluster in which slots are moved one after another. */
const MAX_REDIRECTS = 16;

export class RoutedClient {
  readonly #connections = new Map<number, Promise<Client>>();
  /** The port from each key's most recent MOVED redirection. */
  readonly #portByKey = new Map<string, number>();

  /** @param port the node to try first for a key whose location is unknown */
  constructor(private readonly port: number) {}

  /** Sends a request to the node that serves `key`. By default, the key is the request's first argument. */
  async reply(args: readonly Argument[], key = String(args[1])): Promise<Reply> {
    let port = this.#portByKey.get(key) ?? this.port;
    let isAsked = false;
    for (let hop = 0; hop < MAX_REDIRECTS; hop++) {
      const client = await this.#at(port);
      const replies = await client.pipeline(isAsked ? [["ASKING"], args] : [args]);
      const reply = replies.at(-1) as Reply;
      const sent = /^-(MOVED|ASK) \d+ .*:(\d+)\r\n$/.exec(reply.raw.toString("latin1", 0, 100));
      if (sent === null) return reply;
      port = Number(sent[2]);
      isAsked = sent[1] === "ASK";
      if (!isAsked) this.#portByKey.set(key, port);
    }
    throw new Error(`${String(args[0])} ${key} was redirected ${MAX_REDIRECTS} times`);
  }

  /** Like `reply`, but returns plain JavaScript values. */
  async ask(...args: Argument[]): Promise<Plain> {
    return plain((await this.reply(args)).value);
  }

  /** Returns the connection to a node, opening it on first use. */
  #at(port: number): Promise<Client> {
    let opening = this.#connections.get(port);
    if (opening === undefined) {
      opening = Client.open(port);
      this.#connections.set(port, opening);
    }
    return opening;
  }

  async close(): Promise<void> {
    for (const opening of this.#connections.values()) (await opening).close();
    this.#connections.clear();
  }
}
