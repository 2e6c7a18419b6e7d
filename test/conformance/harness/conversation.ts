// Runs the steps of several connections on one server, and collects each connection's replies and pushes.
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { encodeRequest } from "../../support/resp.ts";

export const DATABASE = 2;
/** The keys that clients read, and therefore track. */
export const KEYS = ["key:a", "key:b", "key:c", "key:d"];
/** The only key that clients track in broadcasting mode. */
export const BROADCAST_KEY = "broadcast";

export type Request = readonly (string | number)[];

/** Sends requests in one write. */
export interface SendStep {
  readonly kind: "send";
  readonly connection: number;
  readonly requests: readonly Request[];
  /**
   * What ends the step: the reply to an appended PING; one reply per request; the effect of an appended write,
   * if replies are off; or nothing, if the first request blocks.
   */
  readonly until: "pong" | "replies" | "receipt" | "sent";
  /** With "check", the last request is an EXEC that runs unless a watched key has changed. */
  readonly watch?: "start" | "check" | "end";
  /** The step only reads this key. */
  readonly cachedKey?: string;
  readonly endsTracking?: true;
}

/** Sends the last requests, and closes the connection without waiting for their replies. */
export interface CloseStep {
  readonly kind: "close";
  readonly connection: number;
  readonly lastRequests: readonly Request[];
  /** A channel to which only this connection has subscribed. */
  readonly channel: string | undefined;
}

export type ConversationStep =
  | SendStep
  | CloseStep
  | { readonly kind: "open"; readonly connection: number }
  /** The outstanding messages must arrive although the connection sends nothing. */
  | { readonly kind: "listen"; readonly connection: number }
  /** Sends a request on a separate connection that has no state. */
  | { readonly kind: "observe"; readonly request: Request };

export interface Endpoint {
  connect(): Promise<Client>;
  blockedCount(): Promise<number>;
}

const END_OF_STEP = "end-of-step";

export const isPush = (frame: string): boolean => frame.startsWith(">");

/** Returns the bytes as one line, without the parts of INFO and HELLO that describe the process. */
function frameOf(raw: Buffer): string {
  return raw
    .toString("latin1")
    .replaceAll(/\d+\r\n(txt:)?# CPU\r\n(\w+:[\d.]+\r\n)+/g, "(INFO)")
    .replace(/^(%\d+)\r\n\$6\r\nserver\r\n.*(proto\r\n:\d).*/s, "$1 (HELLO) $2")
    .replaceAll("\r\n", " ")
    .trimEnd();
}

export class Conversation {
  readonly #clients: Client[] = [];
  /** By connection, the frames that have been read but not yet taken. */
  readonly frames: string[][] = [];
  readonly blocked = new Set<number>();
  #receiptCount = 0;

  private constructor(
    private readonly endpoint: Endpoint,
    private readonly observer: Client,
  ) {}

  static async start(endpoint: Endpoint): Promise<Conversation> {
    const observer = await endpoint.connect();
    await observer.ok("SELECT", DATABASE);
    return new Conversation(endpoint, observer);
  }

  async open(connection: number): Promise<void> {
    this.#clients[connection] = await this.endpoint.connect();
    this.frames[connection] = [];
  }

  async observe(request: Request): Promise<string> {
    return frameOf((await this.observer.reply(...request)).raw);
  }

  async send({ connection, requests, until }: SendStep): Promise<void> {
    this.blocked.delete(connection);
    if (until === "receipt") return this.#writeWithReceipt(connection, requests);
    this.#write(connection, until === "pong" ? [...requests, ["PING", END_OF_STEP]] : requests);
    if (until === "sent") this.blocked.add(connection);
    else if (until === "pong")
      await this.readUntil(connection, (frames) => frames.at(-1)?.endsWith(END_OF_STEP) === true);
    else
      await this.readUntil(
        connection,
        (frames) => frames.filter((frame) => !isPush(frame)).length === requests.length,
      );
  }

  async readUntil(connection: number, isComplete: (frames: readonly string[]) => boolean): Promise<void> {
    const frames = this.frames[connection]!;
    while (!isComplete(frames)) frames.push(frameOf((await this.#clients[connection]!.read()).raw));
  }

  /** Resolves when the server has run the last requests and noticed the close. */
  async close({ connection, lastRequests, channel }: CloseStep): Promise<void> {
    if (this.blocked.has(connection)) await this.#untilBlockedCountIsRight();
    const receipt = lastRequests.length > 0 ? this.#writeWithReceipt(connection, lastRequests) : undefined;
    this.#clients[connection]!.close();
    await receipt;
    if (this.blocked.delete(connection)) await this.#untilBlockedCountIsRight();
    if (channel === undefined) return;
    await eventually(
      async () => (await this.observe(["PUBSUB", "CHANNELS", channel])) === "*0",
      "the subscriptions of a closed connection end",
    );
  }

  #write(connection: number, requests: readonly Request[]): void {
    this.#clients[connection]!.write(Buffer.concat(requests.map(encodeRequest)));
  }

  async #writeWithReceipt(connection: number, requests: readonly Request[]): Promise<void> {
    const count = String(++this.#receiptCount);
    this.#write(connection, [...requests, ["HINCRBY", "receipts", "count", 1]]);
    await eventually(
      async () => (await this.observer.must("HGET", "receipts", "count")) === count,
      "the requests without a reply have run once",
    );
  }

  async #untilBlockedCountIsRight(): Promise<void> {
    const { size } = this.blocked;
    await eventually(
      async () => (await this.endpoint.blockedCount()) === size,
      `${size} clients are blocked`,
    );
  }
}
