// A loopback port that leads to in-memory nodes, for Bun's native clients and for other processes and threads.
//
// Every user of the machine can connect to the port, so a connection must begin with a greeting that has a random
// secret. The greeting is `HELLO 3 AUTH <request> <secret>`, because that is what Bun's client sends for a URL with
// credentials. A Unix socket would need a writable directory, and a killed test worker would leave it behind.
// oxlint-disable no-underscore-dangle
import { Buffer } from "node:buffer";
import type { AddressInfo } from "node:net";
import { builtin, runtimeName, unmockedBuiltin } from "../runtime.ts";
import type { Dialer } from "../transport/memory-host.ts";
import type { UrlLogin } from "../transport/transport.ts";
import { listenWithStreams } from "./native/bun-stream.ts";
import { type RealSocket, Relay } from "./relay.ts";
import { LOOPBACK, ownListeners, type Route } from "./routes.ts";

export interface GatewayAccess {
  readonly port: number;
  readonly secret: string;
}

export interface GatewayRequest {
  /** The intercepted address. */
  readonly host: string;
  readonly port: number;
  /** The command that the node receives in place of the greeting. */
  readonly hello?: readonly string[];
  /** True to receive `+OK` when the node has accepted the connection. */
  readonly wantsAck?: boolean;
  readonly urlLogins?: readonly UrlLogin[] | undefined;
}

interface Listener {
  readonly port: number;
  close(): void;
}

const GREETING = /^\*5\r\n(?:\$\d+\r\n\w+\r\n){3}\$\d+\r\n([\w-]+)\r\n\$\d+\r\n([\w-]+)\r\n/;
const MAX_GREETING_BYTES = 65_536;

const encodeCommand = (words: readonly string[]): string =>
  `*${words.length}\r\n${words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`).join("")}`;

const encodeRequest = (request: GatewayRequest): string =>
  Buffer.from(JSON.stringify(request)).toString("base64url");

export const greetingFor = ({ secret }: GatewayAccess, request: GatewayRequest): string =>
  encodeCommand(["HELLO", "3", "AUTH", encodeRequest(request), secret]);

/** Returns the URL for which Bun's client sends the greeting. */
export const gatewayUrlFor = ({ port, secret }: GatewayAccess, request: GatewayRequest): string =>
  `redis://${encodeRequest(request)}:${secret}@${LOOPBACK}:${port}`;

/** Neither the port nor its connections keep the process alive. */
export class Gateway implements GatewayAccess {
  /** Tests often replace `randomUUID` and `randomBytes`. */
  readonly secret = unmockedBuiltin("node:crypto").randomFillSync(Buffer.alloc(16)).toString("hex");
  readonly port: number;
  readonly #server: Listener;
  readonly #sockets = new Set<RealSocket>();

  /** Throws an Error if the process may not listen. */
  constructor(private readonly findRoute: (host: string, port: number) => Route | undefined) {
    this.#server = listenNow((socket) => this.#accept(socket));
    this.port = this.#server.port;
    ownListeners.add(`${LOOPBACK} ${this.port}`);
  }

  close(): void {
    ownListeners.delete(`${LOOPBACK} ${this.port}`);
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #accept(socket: RealSocket): void {
    this.#sockets.add(socket);
    socket.on("close", () => this.#sockets.delete(socket));
    let input = "";
    const refuse = (): void => void socket.destroy();
    const onData = (bytes: Buffer): void => {
      input += bytes.toString("latin1");
      const [greeting, request = "", secret] = GREETING.exec(input) ?? [];
      const canContinue = input.length < MAX_GREETING_BYTES && "*5".startsWith(input.slice(0, 2));
      if (greeting === undefined && canContinue) return;
      if (greeting === undefined || secret !== this.secret) return refuse();
      socket.pause().off("data", onData).off("end", refuse);
      this.#connect(socket, request, Buffer.from(input.slice(greeting.length), "latin1")).catch(refuse);
    };
    socket.on("data", onData).on("end", refuse);
  }

  /** @param rest the input that has followed the greeting */
  async #connect(socket: RealSocket, encodedRequest: string, rest: Buffer): Promise<void> {
    const request = JSON.parse(Buffer.from(encodedRequest, "base64url").toString()) as GatewayRequest;
    const { host, port, hello, wantsAck, urlLogins } = request;
    const relay = new Relay(socket);
    const dialer: Dialer<undefined> = { data: undefined, events: relay, isApplication: true, urlLogins };
    const memory = await this.findRoute(host, port)?.dial(host, port, dialer);
    if (memory === undefined) {
      socket.destroy();
      return;
    }
    if (wantsAck) socket.write("+OK\r\n");
    relay.open(memory, Buffer.concat([Buffer.from(hello ? encodeCommand(hello) : ""), rest]));
  }
}

/** A child process may start in the caller's next statement, so nothing may be awaited. */
function listenNow(accept: (socket: RealSocket) => void): Listener {
  try {
    if (runtimeName === "Bun") return listenWithStreams(LOOPBACK, accept);
    const server = builtin("node:net").createServer({ allowHalfOpen: true, noDelay: true }, (socket) =>
      accept(socket.on("error", () => {}).unref()),
    );
    server.on("error", () => {}).unref();
    // `listen` calls this method only after a lookup, even of an IP address.
    (server as unknown as Record<"_listen2", (...address: unknown[]) => void>)._listen2(LOOPBACK, 0, 4);
    const address = server.unref().address() as AddressInfo | null;
    if (address === null) throw new Error("the system refused to listen");
    return { port: address.port, close: () => server.close() };
  } catch (cause) {
    const reason = (cause as Error).message;
    throw new Error(`slotmesh cannot open a private port on ${LOOPBACK}: ${reason}`, { cause });
  }
}
