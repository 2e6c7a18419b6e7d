// Serves the requests of one HTTP connection: authenticates each, and runs its commands or opens its stream.
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { lowerAscii } from "../../base/ascii.ts";
import { HttpError } from "../http-error.ts";
import type { Backend, LoginProfile } from "./backend.ts";
import { readOnlyError, revealsKeyNames } from "./commands.ts";
import { HttpConnection, type RequestHandler } from "./connection.ts";
import { corsHeaders, preflightResponse } from "./cors.ts";
import { runPipeline, runTransaction, tailLength } from "./execution.ts";
import { type RestPath, formatOf, type Response, responseOf } from "./formats.ts";
import { type Command, parseCommand, parseCommands, type Words } from "./json-request.ts";
import type { Limits } from "./options.ts";
import type { Planner, Step } from "./planner.ts";
import { PoolClient } from "./pool-client.ts";
import { EventStream } from "./streams.ts";
import type { Login, Tokens } from "./tokens.ts";
import { parseUrl } from "./url.ts";

const METHODS: ReadonlySet<string> = new Set(["GET", "HEAD", "POST", "PUT"]);
/**
 * A server closes the connection of a request that exceeds `proto-max-bulk-len` or `client-query-buffer-limit`,
 * which are at least 1 MiB. A request that comes close gets connections of its own.
 */
const MAX_SHARED_BYTES = 524_288;
/** RESP adds at least this much to a word. */
const FRAMING_BYTES = 6;

/** The runtime buffers the input of each connection, such as a refused body, which no limit on requests can see. */
const MAX_TOKENLESS_SESSIONS = 64;

/** The state that the sessions of a server share. */
export interface SessionContext {
  readonly backend: Backend;
  readonly tokens: Tokens;
  readonly planner: Planner;
  readonly limits: Limits;
  readonly origins: readonly string[];
  readonly sessions: Map<Socket, Session>;
  /** The sessions that have not presented a valid token yet, oldest first. */
  readonly anonymous: Set<Session>;
  /** The anonymous sessions that have sent a request without a valid token, oldest first. */
  readonly tokenless: Set<Session>;
  readonly blocked: Set<Session>;
  readonly streams: Map<Session, EventStream>;
  syncToken: number;
}

const tokenOf = ({ headers }: IncomingMessage, urlToken: string | undefined): string =>
  /^bearer +(.+)/i.exec(headers.authorization ?? "")?.[1] ?? urlToken ?? "";

export class Session implements RequestHandler {
  readonly http: HttpConnection;
  #login: Login | undefined;
  #client: PoolClient | undefined;

  constructor(
    private readonly socket: Socket,
    private readonly context: SessionContext,
  ) {
    this.http = new HttpConnection(socket, context.limits, this);
  }

  get isAnonymous(): boolean {
    return this.#login === undefined;
  }

  /** Closes the connection if its last request had this login. */
  closeIfUsing(login: Login): void {
    if (this.#login === login) this.http.close();
  }

  onClosed(): void {
    const { sessions, anonymous, tokenless, streams } = this.context;
    sessions.delete(this.socket);
    anonymous.delete(this);
    tokenless.delete(this);
    streams.get(this)?.close();
    this.#client?.close();
  }

  onTokenlessRequest(): void {
    const { tokenless } = this.context;
    if (this.http.isClosed || tokenless.add(this).size <= MAX_TOKENLESS_SESSIONS) return;
    const [oldest] = tokenless;
    oldest!.http.close();
  }

  hasValidToken(request: IncomingMessage): boolean {
    try {
      return this.context.tokens.find(tokenOf(request, parseUrl(request.url ?? "").token)) !== undefined;
    } catch {
      return false; // `onRequest` reports the invalid URL
    }
  }

  #authenticate(token: string): Login {
    const { tokens, sessions, anonymous, tokenless, limits } = this.context;
    if (this.#login?.hasToken(token) === true) return this.#login;
    const login = tokens.find(token);
    if (login === undefined) throw new HttpError(401, "WRONGPASS invalid or missing auth token");
    if (anonymous.has(this) && sessions.size - anonymous.size >= limits.maxConnections)
      throw new HttpError(503, `ERR too many connections: the limit is ${limits.maxConnections}`);
    anonymous.delete(this);
    tokenless.delete(this);
    return (this.#login = login);
  }

  async onRequest(request: IncomingMessage): Promise<Response | undefined> {
    const { backend, planner, limits, origins } = this.context;
    const { method = "", url = "" } = request;
    this.http.extraHeaders = corsHeaders(request, origins);
    if (method === "OPTIONS") return preflightResponse(request);
    if (!METHODS.has(method)) throw new HttpError(405, "ERR the method must be GET, HEAD, POST or PUT");
    const { segments, parameters, token } = parseUrl(url);
    const login = this.#authenticate(tokenOf(request, token));
    const body = await this.http.readBody();
    this.#requireOpen();
    if (login.needsCheck && !(await login.isAccepted()))
      throw new HttpError(401, "WRONGPASS the server no longer accepts the user and password of this token");
    const name = lowerAscii(segments[0] ?? "");
    if (name === "subscribe" || name === "psubscribe" || name === "monitor") {
      if (method === "HEAD") throw new HttpError(405, "ERR a stream requires GET or POST");
      return await this.#stream(login, name, segments.slice(1));
    }
    const format = formatOf(request);
    const endpoint = name === "pipeline" || name === "multi-exec" ? name : "command";
    let commands: readonly Command[];
    if (endpoint !== "command") commands = parseCommands(body, limits.maxPipelineLength);
    else if (segments.length === 0) commands = [parseCommand(body)];
    else commands = [[...segments, ...(body === "" ? [] : [body]), ...parameters]];
    const steps: Step[] = [];
    for (const command of commands) {
      const step = planner.plan(command, login.isReadOnly);
      steps.push(step instanceof Promise ? await step : step);
    }
    let replies = await this.#run(login, endpoint, steps, body.length);
    if (this.#client!.wasRedirected) {
      this.#client!.close();
      const failure = await backend.switchToCluster();
      if (failure !== undefined)
        throw new HttpError(503, `ERR the server redirects to a cluster that cannot be used: ${failure}`);
      // A redirected command or transaction has not run, whereas a pipeline may have run in part.
      if (steps.length === 1 || endpoint === "multi-exec")
        replies = await this.#run(login, endpoint, steps, body.length);
    }
    return responseOf(replies, endpoint, format, ++this.context.syncToken);
  }

  async #run(login: Login, endpoint: RestPath, steps: readonly Step[], bodyBytes: number): Promise<string> {
    const { backend, blocked, limits } = this.context;
    const isTransaction = endpoint === "multi-exec";
    const canBlock = !isTransaction && steps.some((step) => step.kind === "request" && step.isBlocking);
    if (canBlock && blocked.size >= limits.maxBlockedRequests)
      throw new HttpError(429, `ERR too many blocked requests: the limit is ${limits.maxBlockedRequests}`);
    let sizeBytes = bodyBytes;
    for (const step of steps)
      if (step.kind === "request") sizeBytes += step.text.length + tailLength(step) * FRAMING_BYTES;
    const ownProfile =
      sizeBytes > MAX_SHARED_BYTES ? backend.createProfile(login.profile.login, login.isReadOnly) : undefined;
    const client = this.#clientFor(ownProfile ?? login.profile);
    if (canBlock) blocked.add(this);
    try {
      return await (isTransaction ? runTransaction(client, steps) : runPipeline(client, steps));
    } finally {
      if (canBlock) blocked.delete(this);
      if (ownProfile !== undefined) {
        client.close();
        backend.release(ownProfile);
      }
    }
  }

  #clientFor(profile: LoginProfile): PoolClient {
    this.#requireOpen();
    const { pool } = this.context.backend;
    let client = this.#client;
    if (client?.profile !== profile || client.pool !== pool || client.isDisconnected) {
      client?.close();
      client = this.#client = new PoolClient(this.socket, pool, profile);
    }
    client.replyBytes = 0;
    return client;
  }

  /** While a request waits, its client may leave, or its token may be revoked. */
  #requireOpen(): void {
    if (this.http.isClosed) throw new HttpError(503, "ERR the connection was closed");
  }

  async #stream(
    login: Login,
    verb: "subscribe" | "psubscribe" | "monitor",
    names: Words,
  ): Promise<undefined> {
    const { backend, streams, limits } = this.context;
    this.#requireOpen();
    if (verb === "monitor" && login.isReadOnly) throw new HttpError(400, readOnlyError(verb).message);
    if (verb !== "monitor" && (names.length === 0 || names.length > limits.maxPipelineLength))
      throw new HttpError(400, `ERR /${verb} requires 1 to ${limits.maxPipelineLength} names in the path`);
    const kind = verb === "subscribe" ? "channel" : "pattern";
    if (login.isReadOnly && names.some((name) => revealsKeyNames(kind, name)))
      throw new HttpError(
        400,
        "NOPERM a read-only token may receive only the keyspace notifications of keys that it names: use a narrower channel or pattern",
      );
    if (streams.size >= limits.maxStreams)
      throw new HttpError(429, `ERR too many open streams: the limit is ${limits.maxStreams}`);
    const stream = new EventStream(this.http, backend.pool, login, () => streams.delete(this));
    streams.set(this, stream);
    if (verb === "monitor") stream.monitor();
    else stream.subscribe(kind, names);
    await stream.started;
    return undefined;
  }
}
