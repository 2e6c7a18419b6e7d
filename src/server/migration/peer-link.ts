// A connection to the command port of another node of the cluster, on which we are the client: it introduces itself with
// `masterauth`, as a replica does to its master, and gives what the other side says in lines.
import { contained } from "../../io/fault-domain.ts";
import { reasonOf } from "../../io/reason.ts";
import { connect, type Connection } from "../../io/sockets.ts";
import { byteText } from "../../resp/byte-text.ts";
import { joinBytes } from "../../resp/copies.ts";
import { encodeRequest, type Part } from "../../resp/encode.ts";
import type { Config } from "../../config/config.ts";

/** No answer to any request of ours is a longer line. */
const MAX_LINE_BYTES = 65_536;
const LF = 10;

export interface PeerListener {
  /** Requests may be sent. */
  connected(): void;
  /** A line came, without its end. */
  onLine(line: string): void;
  /** The socket has taken all it was given. */
  drained?(): void;
  /** Called once, unless it was we who closed. */
  closed(reason: string): void;
}

export interface PeerAddress {
  readonly ip: string;
  readonly port: number;
}

export class PeerLink {
  #connection: Connection | undefined;
  #rest = new Uint8Array(0);
  #isAuthenticating = false;
  #isClosed = false;

  /** Connects at once. */
  constructor(
    private readonly config: Config,
    { ip, port }: PeerAddress,
    timeoutMs: number,
    private readonly user: PeerListener,
  ) {
    const refused = contained((error: unknown) => this.#end(reasonOf(error)));
    const opened = contained((connection: Connection) => this.#open(connection));
    connect(ip, port, timeoutMs).then(opened, refused);
  }

  /** The socket would take more. */
  get isWritable(): boolean {
    return this.#connection?.queuedBytes === 0 && !this.#connection.isClosed;
  }

  request(...parts: readonly Part[]): void {
    this.send(encodeRequest(parts));
  }

  /** @param bytes the caller's again when this returns */
  send(bytes: Uint8Array): void {
    this.#connection?.send(bytes);
  }

  /** Nobody is told. */
  close(): void {
    this.#isClosed = true;
    this.#connection?.close();
  }

  #open(connection: Connection): void {
    if (this.#isClosed) return connection.close();
    this.#connection = connection;
    connection.handler = {
      received: (chunk) => this.#received(chunk),
      drained: () => this.user.drained?.(),
      closed: () => this.#end("the connection was closed"),
    };
    const password = this.config.text("masterauth");
    if (password === "") return this.user.connected();
    const user = this.config.text("masteruser");
    this.#isAuthenticating = true;
    this.request("AUTH", ...(user === "" ? [] : [user]), password);
  }

  #received(chunk: Uint8Array): void {
    const bytes = joinBytes([this.#rest, chunk]);
    let at = 0;
    for (let end = bytes.indexOf(LF); end >= 0 && !this.#isClosed; end = bytes.indexOf(LF, at)) {
      this.#handleLine(byteText(bytes, at, end).replace(/\r$/, ""));
      at = end + 1;
    }
    this.#rest = bytes.slice(at);
    if (this.#rest.length > MAX_LINE_BYTES) this.#end("protocol error: the reply line is too long");
  }

  #handleLine(line: string): void {
    if (!this.#isAuthenticating) return this.user.onLine(line);
    this.#isAuthenticating = false;
    if (line === "+OK") this.user.connected();
    else this.#end(`authentication with masterauth failed: ${line.slice(1)}`);
  }

  #end(reason: string): void {
    if (this.#isClosed) return;
    this.close();
    this.user.closed(reason);
  }
}
