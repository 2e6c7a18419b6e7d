// A client of the HTTP API that shows statuses and exact bodies.
import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import type { RestBackend, RestServerOptions, TokenOptions } from "../../src/http/rest/options.ts";
import { RestServer } from "../../src/http/rest/server.ts";
import type { Scope } from "./cleanup.ts";
import { eventually } from "./eventually.ts";

export interface Answer {
  readonly status: number;
  readonly body: unknown;
}

export const loopback = (...ports: readonly number[]): RestBackend => ({
  addresses: ports.map((port) => ({ host: "127.0.0.1", port })),
});

/** Starts a server in this process, with a token for the backend's user. */
export async function startRest(
  scope: Scope,
  backend: RestBackend,
  options?: RestServerOptions,
): Promise<RestClient> {
  const server = await RestServer.start(backend, options);
  scope.defer(() => server.stop());
  const { username, password } = backend;
  return new RestClient(scope, server, await server.addToken({ username, password }));
}

/** A connection that sends exact bytes, and collects what it receives. Both are byte strings. */
export class RawHttp {
  text = "";
  isClosed = false;
  readonly socket: Socket;

  /** @param ca enables TLS */
  constructor(scope: Scope, port: number, request: string, ca?: string) {
    const host = "127.0.0.1";
    this.socket = (ca === undefined ? connect(port, host) : connectTls({ port, host, ca }))
      .on("data", (chunk: Buffer) => (this.text += chunk.toString("latin1")))
      .on("error", () => {})
      .on("close", () => (this.isClosed = true));
    scope.defer(() => void this.socket.destroy());
    this.socket.write(request, "latin1");
  }

  async until(text: string): Promise<string> {
    await eventually(() => this.text.includes(text), `a response with ${JSON.stringify(text)}`);
    return this.text;
  }

  get events(): readonly string[] {
    return [...this.text.matchAll(/^data: (.*)$/gm)].map(([, data]) => data!);
  }
}

export class RestClient {
  readonly url: string;

  constructor(
    private readonly scope: Scope,
    readonly server: RestServer,
    readonly token: string,
  ) {
    this.url = server.url;
  }

  async as(options: TokenOptions): Promise<RestClient> {
    return this.withToken(await this.server.addToken(options));
  }

  withToken(token: string): RestClient {
    return new RestClient(this.scope, this.server, token);
  }

  fetch(path: string, body?: string | Uint8Array, headers: Record<string, string> = {}): Promise<Response> {
    return fetch(this.url + path, {
      method: body === undefined ? "GET" : "POST",
      headers: { authorization: `Bearer ${this.token}`, ...headers },
      ...(body !== undefined && { body }),
    });
  }

  async post(path: string, value: unknown): Promise<Answer> {
    const response = await this.fetch(path, JSON.stringify(value));
    return { status: response.status, body: await response.json() };
  }

  /** Resolves to the result. Rejects with the status and the error. */
  async must(...command: readonly unknown[]): Promise<unknown> {
    const { status, body } = await this.post("/", command);
    const { result, error } = body as { result?: unknown; error?: string };
    if (error !== undefined) throw new Error(`${status} ${error}`);
    return result;
  }

  /** Resolves to the status and the error of a command that must fail. */
  errorOf(...command: readonly unknown[]): Promise<string> {
    return this.must(...command).then(
      (result) => Promise.reject(new Error(`${command.join(" ")} returned ${JSON.stringify(result)}`)),
      ({ message }: Error) => message,
    );
  }

  /** Sends a request on a new connection. `rest` follows the Authorization header. */
  open(line: string, rest = "\r\n"): RawHttp {
    return this.raw(`${line} HTTP/1.1\r\nAuthorization: Bearer ${this.token}\r\n${rest}`);
  }

  raw(request: string): RawHttp {
    return new RawHttp(this.scope, this.server.port, request);
  }
}
