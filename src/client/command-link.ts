// A minimal pipelining RESP client for one node, used by the code that starts or administers a cluster.
// Requests are sent immediately, and replies are matched to them in order.
import { after, nowMs, pause } from "../io/clock.ts";
import { connect, type Connection } from "../io/sockets.ts";
import { encodeRequest, type Part } from "../resp/encode.ts";
import { ReplyError } from "../resp/errors.ts";
import { printableLine } from "../resp/printable.ts";
import { ReplyReader, type ReplyValue } from "../resp/reply-reader.ts";

/** Retry interval while a node is loading its data. */
const POLL_MS = 5;

interface Waiting {
  readonly resolve: (value: ReplyValue) => void;
  readonly reject: (reason: Error) => void;
}

export interface LinkTarget {
  readonly host: string;
  readonly port: number;
  readonly username?: string | undefined;
  readonly password?: Part | undefined;
}

export class CommandLink {
  readonly #reader = new ReplyReader();
  readonly #waiting: Waiting[] = [];

  private constructor(
    private readonly connection: Connection,
    readonly target: LinkTarget,
  ) {
    connection.handler = {
      received: (chunk) => this.#received(chunk),
      closed: () => this.#fail(new Error(`${target.host}:${target.port} closed the connection`)),
    };
  }

  /** Connects, and authenticates if there is a password. Rejects if either step fails or times out. */
  static async open(target: LinkTarget, timeoutMs: number): Promise<CommandLink> {
    const link = new CommandLink(await connect(target.host, target.port, timeoutMs), target);
    const { username, password } = target;
    if (password === undefined) return link;
    const timeout = after(timeoutMs, () => link.#fail(new Error("no answer")));
    try {
      await link.ask("AUTH", ...(username === undefined ? [] : [username]), password);
      return link;
    } catch (reason) {
      link.close();
      throw reason;
    } finally {
      timeout.stop();
    }
  }

  /**
   * Sends a request and returns the reply. Rejects with a ReplyError on an error reply, or with an Error if
   * the connection closes.
   */
  ask(...request: readonly Part[]): Promise<ReplyValue> {
    return new Promise((resolve, reject) => {
      if (this.connection.isClosed) {
        reject(new Error(`no connection to ${this.target.host}:${this.target.port}`));
        return;
      }
      this.#waiting.push({ resolve, reject });
      this.connection.send(encodeRequest(request));
    });
  }

  /** Like `ask`, but rejects unless the reply is a string. */
  async text(...request: readonly Part[]): Promise<string> {
    const value = await this.ask(...request);
    if (typeof value !== "string") throw new Error(`${request.join(" ")}: expected a string reply`);
    return value;
  }

  get isClosed(): boolean {
    return this.connection.isClosed;
  }

  close(): void {
    this.connection.close();
  }

  #received(chunk: Uint8Array): void {
    const parseError = this.#reader.read(chunk, (value) => {
      const waiting = this.#waiting.shift();
      // Error messages are printed to a terminal, so they must not contain line breaks or control characters.
      if (value instanceof ReplyError) waiting?.reject(new ReplyError(printableLine(value.message)));
      else waiting?.resolve(value);
    });
    if (parseError === undefined) return;
    this.#fail(parseError);
    this.connection.close();
  }

  #fail(reason: Error): void {
    for (const waiting of this.#waiting.splice(0)) waiting.reject(reason);
  }
}

/** Retries a request while the node replies with LOADING, until the deadline. */
export async function retryWhileLoading<T>(deadlineMs: number, ask: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await ask();
    } catch (reason) {
      if (!isLoading(reason) || nowMs() > deadlineMs) throw reason;
      await pause(POLL_MS);
    }
  }
}

export function isLoading(reason: unknown): boolean {
  return reason instanceof ReplyError && reason.message.startsWith("LOADING ");
}
