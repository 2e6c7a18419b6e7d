// A client of one node's command port, for what drives a cluster from outside its nodes: requests go out at once,
// replies come back in order.
import { after, nowMs, pause } from "../io/clock.ts";
import { connect, type Connection } from "../io/sockets.ts";
import { encodeRequest, type Part } from "../resp/encode.ts";
import { ReplyError } from "../resp/errors.ts";
import { printableLine } from "../resp/printable.ts";
import { ReplyReader, type ReplyValue } from "../resp/reply-reader.ts";

/** Between two times a node that loads its data is asked. */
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
    connection.user = {
      received: (chunk) => this.#received(chunk),
      closed: () => this.#fail(new Error(`${target.host}:${target.port} closed the connection`)),
    };
  }

  /** Connects, and authenticates if there is a password. Rejects when the node refuses. */
  static async open(target: LinkTarget, timeoutMs: number): Promise<CommandLink> {
    const link = new CommandLink(await connect(target.host, target.port, timeoutMs), target);
    const { username, password } = target;
    if (password === undefined) return link;
    const limit = after(timeoutMs, () => link.#fail(new Error("no answer")));
    try {
      await link.ask("AUTH", ...(username === undefined ? [] : [username]), password);
      return link;
    } catch (reason) {
      link.close();
      throw reason;
    } finally {
      limit.stop();
    }
  }

  /** Sends a request. Rejects with a ReplyError when the node refuses it, with an Error when the link breaks. */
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

  /** As `ask`, for replies that are text. */
  async text(...request: readonly Part[]): Promise<string> {
    const value = await this.ask(...request);
    if (typeof value !== "string") throw new Error(`${request.join(" ")}: a reply that is no text`);
    return value;
  }

  get isClosed(): boolean {
    return this.connection.isClosed;
  }

  close(): void {
    this.connection.close();
  }

  #received(chunk: Uint8Array): void {
    const wrong = this.#reader.read(chunk, (value) => {
      const waiting = this.#waiting.shift();
      // The message ends up in terminal output, where it must not start a line of its own.
      if (value instanceof ReplyError) waiting?.reject(new ReplyError(printableLine(value.message)));
      else waiting?.resolve(value);
    });
    if (wrong === undefined) return;
    this.#fail(wrong);
    this.connection.close();
  }

  #fail(reason: Error): void {
    for (const waiting of this.#waiting.splice(0)) waiting.reject(reason);
  }
}

/** Asks a node again until it has loaded its data. */
export async function onceLoaded<T>(deadlineMs: number, ask: () => Promise<T>): Promise<T> {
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
