// A RESP client connection on the simulated network. It uses the tests' own parser, not the one in src.
import {
  type Argument,
  encodeRequest,
  type Plain,
  plain,
  ReplyReader,
  type Value,
} from "../../support/resp.ts";
import type { Socket } from "../io/network.ts";
import type { Simulation } from "../io/simulation.ts";
import { failOnReply } from "../../support/unexpected.ts";

export const PORT = 6379;

/** The result of a request whose connection closed or timed out. The request may have run. */
export const NO_REPLY = "-NOREPLY";

export const isError = (reply: Plain | undefined): reply is string =>
  typeof reply === "string" && /^-[A-Z]/.test(reply);

/** @throws if the reply is an error or NO_REPLY, or contains one as the reply to EXEC can */
function checked(reply: Plain, request: readonly Argument[]): Plain {
  if (isError(reply)) failOnReply(reply, request);
  else if (Array.isArray(reply)) for (const item of reply) checked(item, request);
  return reply;
}

export class Connection {
  isClosed = false;
  /** Replies that no request was waiting for, such as Pub/Sub messages. */
  readonly pushes: Plain[] = [];
  onPush = (push: Plain): void => void this.pushes.push(push);
  #socket: Socket | undefined;
  #unsent: Buffer = Buffer.alloc(0);
  readonly #waiting: ((reply: Plain) => void)[] = [];

  /** @param decode converts each reply */
  constructor(
    private readonly sim: Simulation,
    readonly host: string,
    port = PORT,
    decode = plain,
  ) {
    const reader = new ReplyReader();
    const close = (): void => this.close();
    const attempt = sim.network.connect<undefined>(host, port, undefined, {
      open: (socket) => {
        if (this.isClosed) return socket.terminate();
        this.#socket = socket as Socket;
        this.#flush();
      },
      data: (_socket, chunk) => {
        reader.feed(chunk);
        for (let reply = reader.next(); reply !== undefined; reply = reader.next()) {
          const resolve = this.isPush(reply.value) ? undefined : this.#waiting.shift();
          if (resolve === undefined) this.onPush(decode(reply.value));
          else resolve(decode(reply.value));
        }
      },
      drain: () => this.#flush(),
      end: close,
      close,
      error: close,
    });
    attempt.ended.catch(close);
  }

  protected isPush(value: Value): boolean {
    return value.kind === "push";
  }

  /** When the server saw this connection close. Infinity until then, and 0 if the connection never opened. */
  get closeSeenAtMs(): number {
    return this.#socket?.peer.inputEndedAtMs ?? 0;
  }

  /** Sends one request. An error reply is a string that starts with "-". */
  async call(...args: readonly Argument[]): Promise<Plain> {
    return (await this.pipeline([args]))[0]!;
  }

  /** Like `call`, but rejects if the reply is an error. */
  async must(...args: readonly Argument[]): Promise<Plain> {
    return checked(await this.call(...args), args);
  }

  /** Like `pipeline`, but rejects if a reply is an error. */
  async mustAll(requests: readonly (readonly Argument[])[]): Promise<Plain[]> {
    return (await this.pipeline(requests)).map((reply, i) => checked(reply, requests[i]!));
  }

  /** Sends requests in one write. Closes the connection if the replies take longer than `timeoutMs`. */
  pipeline(requests: readonly (readonly Argument[])[], timeoutMs = Infinity): Promise<Plain[]> {
    if (this.isClosed) return Promise.resolve(requests.map(() => NO_REPLY));
    const replies = Promise.all(this.send(requests));
    if (timeoutMs === Infinity) return replies;
    const timeout = this.sim.driver.startTimeout(() => this.close(), timeoutMs);
    return replies.finally(() => timeout.cancel());
  }

  /** Sends requests in one write, and returns a promise for each reply. */
  send(requests: readonly (readonly Argument[])[]): Promise<Plain>[] {
    if (this.isClosed) return requests.map(() => Promise.resolve(NO_REPLY));
    const replies = requests.map(() => new Promise<Plain>((done) => this.#waiting.push(done)));
    this.#unsent = Buffer.concat([this.#unsent, ...requests.map(encodeRequest)]);
    this.#flush();
    return replies;
  }

  #flush(): void {
    if (this.#socket === undefined || this.#unsent.length === 0) return;
    const written = this.#socket.write(this.#unsent, 0, this.#unsent.length);
    if (written > 0) this.#unsent = this.#unsent.subarray(written);
  }

  close(): void {
    this.isClosed = true;
    this.#socket?.end();
    for (const resolve of this.#waiting.splice(0)) resolve(NO_REPLY);
  }
}

/** Keeps one connection to each machine, and replaces connections that have closed. */
export class Connections {
  readonly #byHost = new Map<string, Connection>();

  constructor(private readonly sim: Simulation) {}

  to(host: string): Connection {
    let connection = this.#byHost.get(host);
    if (connection === undefined || connection.isClosed)
      this.#byHost.set(host, (connection = new Connection(this.sim, host)));
    return connection;
  }

  close(): void {
    for (const connection of this.#byHost.values()) connection.close();
  }
}
