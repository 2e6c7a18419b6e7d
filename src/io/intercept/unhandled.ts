// Refuses a Redis request to an address that is not intercepted, not in `realServers`, and not served by an embedded
// node. A connection's first bytes show whether it speaks the Redis protocol, so other protocols pass.
// oxlint-disable no-underscore-dangle
import { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import { threadState } from "../thread-state.ts";
import { defineValue } from "./patch.ts";
import { examineOutput, MAX_LINE_BYTES } from "./redis-output.ts";
import { RefusedConnection } from "./refused-connection.ts";
import { ownListeners, table, type UnhandledAction } from "./routes.ts";

/** The `host` is a result of `canonicalHost`. */
export type Destination = { readonly host: string; readonly port: number } | { readonly path: string };

const printed = threadState("interception-warnings", () => new Set<string>());

/** Unlike `process.emitWarning`, this depends on no timer that a test can fake. */
export function warnOnce(message: string): void {
  if (!printed.has(message)) process.stderr.write(`slotmesh: warning: ${message}\n`);
  printed.add(message);
}

/** The first route that has the setting decides. */
export function unhandledAction(): UnhandledAction {
  if (table.routes.length === 0) return "bypass";
  return table.routes.map(({ choices }) => choices?.onUnhandledRequest).find(Boolean) ?? "error";
}

/** Returns the error with which the request must fail, or undefined if the request may be sent. */
export function reportUnhandled(subject: string, remedy: string): Error | undefined {
  const action = unhandledAction();
  if (action === "bypass") return undefined;
  const outcome = action === "error" ? "was refused" : "goes to the real server";
  const message = `${subject} is not intercepted, and ${outcome}. ${remedy}.`;
  warnOnce(message); // also for an error, because a client may retry without reporting it
  if (action === "warn") return undefined;
  return Object.assign(new Error(`slotmesh: ${message}`), { code: "ERR_SLOTMESH_UNHANDLED_REQUEST" });
}

/** Like `reportUnhandled`, but ignores the addresses of embedded nodes and of `realServers`. */
export function reportRequest(to: Destination): Error | undefined {
  const key = "path" in to ? to.path : `${to.host} ${to.port}`;
  if (ownListeners.has(key) || table.embeddedAddresses.has(key)) return undefined;
  if (table.routes.some(({ choices }) => choices?.realServers?.includes(key))) return undefined;
  const orAllow = "or allow that server with the option realServers";
  if ("path" in to)
    return reportUnhandled(
      `a Redis request to ${JSON.stringify(to.path)}`,
      `Give the client a TCP address, ${orAllow}`,
    );
  const address = to.host.includes(":") ? `[${to.host}]:${to.port}` : `${to.host}:${to.port}`;
  const hasLineRoute = table.routes.some(({ memory }) => memory === undefined);
  const setting = hasLineRoute
    ? "SLOTMESH_INTERCEPT or server.configure({ addresses })"
    : "the intercept option";
  return reportUnhandled(`a Redis request to ${address}`, `Add the address to ${setting}, ${orAllow}`);
}

/** Examines the first output of one connection. */
export class OutputWatch {
  /** Undefined once the protocol is known. */
  #start: string | undefined = "";
  #refusal: Error | undefined;
  /** Only for a socket of node:net or node:tls. */
  refused: RefusedConnection | undefined;

  constructor(readonly to: Destination) {}

  /** Must be called before each write. Returns the error with which the write must fail, if any. */
  check(chunk: unknown, offset = 0): Error | undefined {
    if (this.#start === undefined) return this.#refusal;
    const result = examineOutput(this.#start + startOf(chunk, offset));
    this.#start = typeof result === "string" ? result : undefined;
    if (result === true) this.#refusal = reportRequest(this.to);
    return this.#refusal;
  }
}

function startOf(chunk: unknown, offset: number): string {
  if (typeof chunk === "string") return chunk.slice(offset, offset + MAX_LINE_BYTES);
  const view = chunk instanceof ArrayBuffer ? new Uint8Array(chunk) : chunk;
  if (!ArrayBuffer.isView(view)) return "";
  return Buffer.from(view.buffer, view.byteOffset, view.byteLength).toString(
    "latin1",
    offset,
    offset + MAX_LINE_BYTES,
  );
}

const watches = new WeakMap<Socket, OutputWatch>();

/** Watches a TLS socket that runs over a watched socket, whose own writes it bypasses. */
export function watchUpgrade(secure: Socket, plain: unknown): void {
  const to = watches.get(plain as Socket)?.to;
  if (to !== undefined) watchSocket(secure, to);
}

/** Watches a socket of node:net or node:tls. A socket that connects again gets a new watch. */
export function watchSocket(socket: Socket, to: Destination): void {
  const isWatched = watches.has(socket);
  watches.set(socket, new OutputWatch(to));
  if (isWatched) return;
  const { _write: write, _writev: writev } = socket;
  const send = (chunks: (string | Uint8Array)[], done: (error?: Error) => void, pass: () => void): void => {
    const watch = watches.get(socket)!;
    const refusal = chunks.map((chunk) => watch.check(chunk)).at(-1);
    if (refusal === undefined) return pass();
    done((watch.refused ??= new RefusedConnection(socket, refusal)).write(chunks));
  };
  const checkedWrite: typeof write = (chunk, encoding, done) =>
    send([chunk], done, () => write.call(socket, chunk, encoding, done));
  const checkedWritev: typeof writev = (chunks, done) =>
    send(
      chunks.map(({ chunk }) => chunk),
      done,
      () => writev!.call(socket, chunks, done),
    );
  defineValue(socket, "_write", checkedWrite, false);
  if (writev) defineValue(socket, "_writev", checkedWritev, false);
}
