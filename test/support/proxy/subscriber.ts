// A subscriber that records its messages, for tests that count them.
import type { Client, ConnectOptions } from "../client.ts";
import { eventually } from "../eventually.ts";
import { plain, ReplyReader } from "../resp.ts";
import type { RunningProxy } from "./proxy.ts";

export class Subscriber {
  /** The number of bytes that `take` has already returned. */
  #offset: number;

  private constructor(readonly client: Client) {
    this.#offset = client.received.length;
  }

  /** @param request a command such as `SUBSCRIBE a b` */
  static async open(
    server: Pick<RunningProxy, "connect">,
    request: string,
    options?: ConnectOptions,
  ): Promise<Subscriber> {
    const client = await server.connect(options);
    const words = request.split(" ");
    const subscriber = new Subscriber(client);
    client.write(`${request}\r\n`);
    await eventually(() => subscriber.#replies().length >= words.length - 1, `${request} is confirmed`);
    const [first] = subscriber.#replies();
    if (!Array.isArray(first)) throw new Error(`${request}: ${String(first)}`);
    return subscriber;
  }

  #replies(): readonly unknown[] {
    const reader = new ReplyReader();
    reader.feed(this.client.received.subarray(this.#offset));
    const replies: unknown[] = [];
    for (let reply = reader.next(); reply !== undefined; reply = reader.next())
      replies.push(plain(reply.value));
    return replies;
  }

  /** The messages since the last `take`, each as `channel payload`. */
  get messages(): readonly string[] {
    return (this.#replies() as readonly (readonly string[])[])
      .filter(([kind]) => kind!.endsWith("message"))
      .map((words) => words.slice(-2).join(" "));
  }

  /** Waits for all the expected messages. Returns every message so far, sorted. */
  async take(expected: readonly string[]): Promise<string[]> {
    await eventually(() => {
      const received = new Set(this.messages);
      const missing = expected.filter((message) => !received.has(message));
      if (missing.length > 0) throw new Error(`missing: ${missing.join(", ")}`);
      return true;
    }, "the messages arrive");
    const { messages } = this;
    this.#offset = this.client.received.length;
    return messages.toSorted();
  }
}
