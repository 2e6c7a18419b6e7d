// The dashboard's HTTP server. It serves the page, a stream of events and the page's calls, on loopback only.
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { OperatorError } from "../client/errors.ts";
import { authorize, SECURITY_HEADERS } from "../http/access.ts";
import { HttpError } from "../http/http-error.ts";
import { abortConnection, filterBody, READ_TIMEOUT_MS, readJson, sendJson } from "../http/messages.ts";
import { randomHex } from "../io/random.ts";
import { reasonOf } from "../io/reason.ts";
import { builtin } from "../io/runtime.ts";
import { StartError } from "../io/serving/start-error.ts";
import { ActionRunner } from "./actions/runner.ts";
import { type CallOptions, Calls } from "./calls.ts";
import { EventStreams } from "./event-streams.ts";
import { readPageFiles } from "./page-files.ts";
import { sendFile } from "./page-response.ts";
import { Monitor } from "./polling/monitor.ts";
import type { MonitorTarget } from "./polling/source.ts";
import type { Api, ApiError } from "./protocol.ts";
import { isCallName } from "./requests.ts";

const HOST = "127.0.0.1";
const TOKEN_BYTES = 16;
const MAX_CONNECTIONS = 128;
const MAX_PENDING_REQUESTS = 16;
/** Limit on the pieces of a body without the token. */
const MAX_REFUSED_PIECES = 256;

export interface DashboardOptions extends CallOptions {
  /** TCP port. Default: a free port. */
  readonly port?: number | undefined;
}

export class Dashboard {
  readonly #token = randomHex(TOKEN_BYTES);
  readonly #files = readPageFiles();
  readonly #monitor: Monitor;
  readonly #actions: ActionRunner;
  readonly #calls: Calls;
  readonly #streams: EventStreams;
  readonly #server: Server;
  readonly #pending = new WeakMap<object, Set<ServerResponse>>();
  readonly #authorized = new WeakSet<IncomingMessage>();

  private constructor(deployment: MonitorTarget, options: CallOptions) {
    const { canChange, injectFault, excludedFaults } = options;
    const permissions = { canChange, canInjectFaults: injectFault !== undefined, excludedFaults };
    this.#monitor = new Monitor(deployment);
    this.#actions = new ActionRunner(this.#monitor);
    this.#calls = new Calls(this.#monitor, this.#actions, options);
    this.#streams = new EventStreams(this.#monitor, this.#actions, permissions);
    this.#server = builtin("node:http").createServer(
      { headersTimeout: READ_TIMEOUT_MS },
      (request, response) => {
        if (!this.#admit(request, response)) return;
        for (const [name, value] of Object.entries(SECURITY_HEADERS)) response.setHeader(name, value);
        this.#route(request, response).catch((error: unknown) => sendError(response, error));
      },
    );
    // The runtime's own 417 would keep the connection of a client that has no token and does not read.
    this.#server.on("checkExpectation", (request: IncomingMessage, response: ServerResponse) => {
      if (this.#admit(request, response))
        sendError(response, new HttpError(417, "the Expect header is not supported"));
    });
    this.#server.maxConnections = MAX_CONNECTIONS;
  }

  /** Starts listening, or rejects with a StartError. No node is contacted until a page opens. */
  static async start(deployment: MonitorTarget, options: DashboardOptions): Promise<Dashboard> {
    const { port = 0 } = options;
    try {
      const dashboard = new Dashboard(deployment, options);
      await new Promise<void>((resolve, reject) =>
        dashboard.#server.on("error", reject).listen({ port, host: HOST, exclusive: true }, resolve),
      );
      return dashboard;
    } catch (error) {
      throw new StartError(
        `cannot serve the dashboard${port === 0 ? "" : ` on port ${port}`}: ${reasonOf(error)}`,
      );
    }
  }

  /** The page's URL, which contains the access token. */
  get url(): string {
    return `http://${HOST}:${(this.#server.address() as AddressInfo).port}/${this.#token}/`;
  }

  /** Interrupts a running action, and closes all connections. */
  async stop(): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    this.#server.closeAllConnections();
    this.#calls.stop();
    await this.#actions.stop();
    await Promise.all([this.#monitor.stop(), closed]);
  }

  /** Closes a connection that sends too many requests or pieces ahead, because the runtime takes them all at once. */
  #admit(request: IncomingMessage, response: ServerResponse): boolean {
    const { socket } = request;
    let pieces = 0;
    filterBody(request, () => {
      if (!this.#authorized.has(request) && ++pieces > MAX_REFUSED_PIECES) abortConnection(socket);
      return !socket.destroyed;
    });
    const pending = this.#pending.get(socket) ?? new Set();
    if (pending.size >= MAX_PENDING_REQUESTS) {
      abortConnection(socket);
      return false;
    }
    this.#pending.set(socket, pending.add(response));
    response.once("finish", () => pending.delete(response));
    return true;
  }

  async #route(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const path = authorize(request, this.#token);
    this.#authorized.add(request);
    const call = path.replace(/^\/api\//, "");
    const method = isCallName(call) ? "POST" : "GET";
    if (request.method !== method) {
      response.setHeader("allow", method);
      throw new HttpError(405, `use ${method}`);
    }
    if (isCallName(call)) await this.#call(call, request, response);
    else if (path === "/events") await this.#streams.serve(response);
    else if (path === "") response.writeHead(307, { location: `/${this.#token}/` }).end();
    else sendFile(request, response, this.#files, path.slice(1) || "index.html");
  }

  async #call(name: keyof Api, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const disconnected = new AbortController();
    response.once("close", () => disconnected.abort());
    sendJson(response, 200, await this.#calls.execute(name, await readJson(request), disconnected.signal));
  }
}

function sendError(response: ServerResponse, error: unknown): void {
  if (response.headersSent) {
    response.destroy();
    return;
  }
  const status = error instanceof HttpError ? error.status : error instanceof OperatorError ? 400 : 500;
  response.setHeader("connection", "close"); // the rest of the request may be unread
  sendJson(response, status, { error: reasonOf(error) } satisfies ApiError);
}
