// A scripted fake server, used for example as the target of MIGRATE. It records every request and replies
// only as the test directs.
import { Buffer } from "node:buffer";
import { createServer, type AddressInfo, type Socket } from "node:net";
import type { Scope } from "../cleanup.ts";
import { eventually } from "../eventually.ts";

/** A response that closes the connection instead of replying. */
export const HANG_UP = Symbol("hang up");

/**
 * Returns the immediate response to a request, or undefined to send nothing.
 * @param request the command name and its first argument
 * @param connection zero-based index of the connection
 */
export type Responder = (request: string, connection: number) => string | typeof HANG_UP | undefined;

const nameOf = (words: readonly string[]): string => words.slice(0, 2).join(" ");

export class FakeTarget {
  /** Arguments of all requests on all connections, in order, decoded as Latin-1. */
  readonly words: string[][] = [];
  /** All accepted connections, including closed ones. */
  readonly sockets: Socket[] = [];
  port = 0;

  private constructor(
    private readonly respond: Responder,
    private readonly onConnect: (socket: Socket) => void,
  ) {}

  /** Starts the server on a free port. `onConnect` is called for each new connection. */
  static async start(
    scope: Scope,
    respond: Responder = () => undefined,
    onConnect: (socket: Socket) => void = () => {},
  ): Promise<FakeTarget> {
    const target = new FakeTarget(respond, onConnect);
    const server = createServer((socket) => target.#accept(socket));
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    target.port = (server.address() as AddressInfo).port;
    scope.defer(() => {
      for (const socket of target.sockets) socket.destroy();
      server.close();
    });
    return target;
  }

  /** The command name and first argument of each request. */
  get requests(): string[] {
    return this.words.map(nameOf);
  }

  /** Waits until at least `count` requests have arrived in total. */
  async untilReceived(count: number): Promise<void> {
    await eventually(() => this.words.length >= count, `${count} requests`);
  }

  /** Writes to the most recent connection. */
  write(text: string): void {
    this.sockets.at(-1)!.write(text);
  }

  /** Closes the most recent connection. */
  hangUp(): void {
    this.sockets.at(-1)!.destroy();
  }

  #accept(socket: Socket): void {
    const connection = this.sockets.push(socket) - 1;
    socket.on("error", () => {}); // a "close" event always follows an error
    this.onConnect(socket);
    let input = Buffer.alloc(0);
    socket.on("data", (chunk: Buffer) => {
      input = Buffer.concat([input, chunk]); // quadratic, but large requests are rare in these tests
      socket.cork(); // one system call for all replies to a pipeline
      for (let end = this.#take(input); end > 0; end = this.#take(input)) {
        input = input.subarray(end);
        const answer = this.respond(nameOf(this.words.at(-1)!), connection);
        if (answer === HANG_UP) {
          socket.uncork();
          socket.destroy();
          return;
        }
        if (answer !== undefined) socket.write(answer);
      }
      socket.uncork();
    });
  }

  /** Records the request at the start of `input`. Returns its length in bytes, or 0 if it is incomplete. */
  #take(input: Buffer): number {
    const head = /^\*(\d+)\r\n/.exec(input.toString("latin1", 0, 32));
    if (head === null) return 0;
    let at = head[0].length;
    const words: string[] = [];
    for (let i = 0; i < Number(head[1]); i++) {
      const bulk = /^\$(\d+)\r\n/.exec(input.toString("latin1", at, at + 32));
      if (bulk === null) return 0;
      const from = at + bulk[0].length;
      at = from + Number(bulk[1]) + 2;
      if (at > input.length) return 0;
      words.push(input.toString("latin1", from, at - 2));
    }
    this.words.push(words);
    return at;
  }
}
