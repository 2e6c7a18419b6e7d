// A low-level Redis client for tests. It can send arbitrary bytes, and returns each reply both as raw bytes
// and as a parsed tree.
import { connect, type Socket } from "node:net";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import {
  type Argument,
  encodeRequest,
  plain,
  type Plain,
  printable,
  type Reply,
  ReplyReader,
  type Value,
} from "./resp.ts";
import { checkReply } from "./unexpected.ts";

export interface ConnectOptions {
  readonly host?: string;
  /** Path of a Unix socket, used instead of the host and port. */
  readonly path?: string;
  readonly protocol?: 2 | 3;
  readonly password?: string | undefined;
  readonly username?: string | undefined;
  readonly tls?: ConnectionOptions | undefined;
}

/** Default timeout for a reply. */
const REPLY_TIMEOUT_MS = 30_000;

/** Approximate maximum number of bytes that `received` keeps. */
const RECORD_LIMIT = 16 * 1024 * 1024;

/** Thrown when the connection has closed. `rest` holds the bytes after the last complete reply. */
export class Closed extends Error {
  constructor(readonly rest: Buffer) {
    super(
      `the server closed the connection${rest.length > 0 ? ` in the middle of "${printable(rest)}"` : ""}`,
    );
  }
}

interface Waiter {
  resolve(reply: Reply): void;
  reject(error: Error): void;
}

export class Client {
  readonly closed: Promise<void>;
  isClosed = false;
  #reader = new ReplyReader();
  #replies: Reply[] = [];
  #waiting: Waiter[] = [];
  #failure: Error | undefined;
  #received: Buffer[] = [];
  #receivedLength = 0;

  private constructor(private readonly socket: Socket) {
    socket.setNoDelay(true);
    socket.on("data", (chunk) => this.#data(Buffer.from(chunk)));
    this.closed = new Promise((resolve) => {
      socket.once("close", () => {
        this.isClosed = true;
        this.#fail(new Closed(this.#reader.rest));
        resolve();
      });
    });
    socket.on("error", () => {}); // a "close" event always follows an error
  }

  static async open(port: number, options: ConnectOptions = {}): Promise<Client> {
    const { path, host = "127.0.0.1", tls, username } = options;
    const address = path === undefined ? { port, host } : { path };
    const socket = tls === undefined ? connect(address) : connectTls({ ...address, ...tls });
    await new Promise<void>((resolve, reject) => {
      socket.once(tls === undefined ? "connect" : "secureConnect", resolve);
      socket.once("error", reject);
    });
    const client = new Client(socket);
    if (options.password !== undefined)
      await client.ok("AUTH", ...(username === undefined ? [] : [username]), options.password);
    if (options.protocol === 3) await client.must("HELLO", 3);
    return client;
  }

  /** All bytes received, up to RECORD_LIMIT. */
  get received(): Buffer {
    return Buffer.concat(this.#received);
  }

  /** Sends raw bytes. A string is encoded as Latin-1. */
  write(bytes: Uint8Array | string): void {
    this.socket.write(typeof bytes === "string" ? Buffer.from(bytes, "latin1") : bytes);
  }

  /**
   * Sends bytes split at the given offsets. Each piece is written separately, so that it normally travels in
   * its own TCP segment.
   */
  async writeSplit(bytes: Uint8Array, positions: readonly number[]): Promise<void> {
    let from = 0;
    for (const to of [...positions.toSorted((a, b) => a - b), bytes.length]) {
      if (to <= from) continue;
      const piece = bytes.subarray(from, to);
      await new Promise<void>((resolve) => this.socket.write(piece, () => resolve()));
      await new Promise<void>((resolve) => setImmediate(resolve));
      from = to;
    }
  }

  /** Half-closes the connection. Replies can still be received. */
  finish(): void {
    this.socket.end();
  }

  /** Stops reading until `resume`, so that output accumulates in the server. */
  pause(): void {
    this.socket.pause();
  }

  resume(): void {
    this.socket.resume();
  }

  /** Waits for the next reply. */
  async read(timeoutMs = REPLY_TIMEOUT_MS): Promise<Reply> {
    const ready = this.#replies.shift();
    if (ready !== undefined) return ready;
    if (this.#failure !== undefined) throw this.#failure;
    return new Promise((resolve, reject) => {
      const late = setTimeout(() => {
        this.#waiting = this.#waiting.filter((other) => other !== waiter);
        reject(
          new Error(`no reply within ${timeoutMs} ms; received so far: "${printable(this.#reader.rest)}"`),
        );
      }, timeoutMs);
      const waiter: Waiter = {
        resolve: (reply) => {
          clearTimeout(late);
          resolve(reply);
        },
        reject: (error) => {
          clearTimeout(late);
          reject(error);
        },
      };
      this.#waiting.push(waiter);
    });
  }

  /** Discards the replies that have arrived but have not been read. */
  discardReplies(): void {
    this.#replies = [];
  }

  /** Sends one request and waits for its reply. */
  async reply(...args: Argument[]): Promise<Reply> {
    this.write(encodeRequest(args));
    return this.read();
  }

  /** Sends requests in one write and waits for all their replies. */
  async pipeline(requests: readonly (readonly Argument[])[]): Promise<Reply[]> {
    this.write(Buffer.concat(requests.map(encodeRequest)));
    const replies: Reply[] = [];
    for (let i = 0; i < requests.length; i++) replies.push(await this.read());
    return replies;
  }

  /**
   * Sends a request and returns the reply as plain JavaScript values. An error reply is returned as a string
   * that starts with `-`.
   */
  async ask(...args: Argument[]): Promise<Plain> {
    const { value } = await this.reply(...args);
    return plain(value);
  }

  /** Like `ask`, but throws if the reply is an error or contains one. */
  async must(...args: Argument[]): Promise<Plain> {
    const { value } = await this.reply(...args);
    checkReply(value, args);
    return plain(value);
  }

  /** Like `pipeline`, but throws if a reply is an error or contains one. */
  async mustAll(requests: readonly (readonly Argument[])[]): Promise<Reply[]> {
    const replies = await this.pipeline(requests);
    for (const [i, { value }] of replies.entries()) checkReply(value, requests[i]!);
    return replies;
  }

  /** Sends a request and returns the reply as a string. Throws if the reply is an error or not a string. */
  async text(...args: Argument[]): Promise<string> {
    const { value } = await this.reply(...args);
    const text = plain(value);
    if (isError(value) || typeof text !== "string")
      throw new Error(`${String(args[0])}: ${JSON.stringify(text)}`);
    return text;
  }

  /** Sends a request. Throws unless the reply is OK. */
  async ok(...args: Argument[]): Promise<void> {
    const text = await this.ask(...args);
    if (text !== "OK") throw new Error(`${args.map(String).join(" ")}: ${JSON.stringify(text)}`);
  }

  /** Waits until the server closes the connection. Returns all bytes received. */
  async untilClosed(timeoutMs = REPLY_TIMEOUT_MS): Promise<Buffer> {
    const late = Promise.withResolvers<never>();
    const timer = setTimeout(
      () => late.reject(new Error(`the connection is still open after ${timeoutMs} ms`)),
      timeoutMs,
    );
    try {
      await Promise.race([this.closed, late.promise]);
    } finally {
      clearTimeout(timer);
    }
    return this.received;
  }

  close(): void {
    this.socket.destroy();
  }

  #data(chunk: Buffer): void {
    if (this.#receivedLength < RECORD_LIMIT) this.#received.push(chunk);
    this.#receivedLength += chunk.length;
    if (this.#failure !== undefined) return;
    this.#reader.feed(chunk);
    try {
      for (let reply = this.#reader.next(); reply !== undefined; reply = this.#reader.next()) {
        const waiter = this.#waiting.shift();
        if (waiter === undefined) this.#replies.push(reply);
        else waiter.resolve(reply);
      }
    } catch (error) {
      this.#fail(error instanceof Error ? error : new Error(String(error)));
    }
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    for (const waiter of this.#waiting) waiter.reject(this.#failure);
    this.#waiting = [];
  }
}

function isError(value: Value): boolean {
  return value.kind === "error" || value.kind === "bulkError";
}

type Target = { readonly port: number };

async function withClient<T>({ port }: Target, use: (client: Client) => Promise<T>): Promise<T> {
  const client = await Client.open(port);
  try {
    return await use(client);
  } finally {
    client.close();
  }
}

/** Sends one request on a new connection and returns the reply as plain JavaScript values. */
export const ask = (target: Target, ...words: readonly string[]): Promise<unknown> =>
  withClient(target, (client) => client.ask(...words));

/** Like `ask`, but throws if the reply is an error or contains one. */
export const must = (target: Target, ...words: readonly string[]): Promise<unknown> =>
  withClient(target, (client) => client.must(...words));
