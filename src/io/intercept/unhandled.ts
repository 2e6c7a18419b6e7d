// Reports a Redis request to an address that is neither intercepted nor served by an embedded node. A connection's
// first bytes show whether it speaks the Redis protocol, so other protocols pass.
// oxlint-disable no-underscore-dangle
import { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import { threadState } from "../thread-state.ts";
import { defineValue } from "./patch.ts";
import { ownListeners, table, type UnhandledAction } from "./routes.ts";

/** The `host` is a result of `canonicalHost`. */
export type Destination = { readonly host: string; readonly port: number } | { readonly path: string };

/** A RESP array, or an inline FLUSHALL or FLUSHDB. Inline commands such as GET and PING exist in other protocols too. */
const REQUEST = /^(\*\d+\r\n|FLUSH(ALL|DB)\s)/i;
const INCOMPLETE_REQUEST = /^(\*\d{0,10}\r?)?$/;
const EXAMINED_BYTES = 16;

const printed = threadState("interception-warnings", () => new Set<string>());

/** Unlike `process.emitWarning`, this depends on no timer that a test can fake. */
export function warnOnce(message: string): void {
  if (!printed.has(message)) process.stderr.write(`slotmesh: warning: ${message}\n`);
  printed.add(message);
}

/** The first route that has the setting decides. */
export function unhandledAction(): UnhandledAction {
  if (table.routes.length === 0) return "bypass";
  return table.routes.map(({ choices }) => choices?.onUnhandledRequest).find(Boolean) ?? "warn";
}

/** Returns the error with which the request must fail, or undefined if the request may be sent. */
export function reportUnhandled(subject: string, remedy: string): Error | undefined {
  const action = unhandledAction();
  if (action === "bypass") return undefined;
  const outcome = action === "error" ? "was refused" : "goes to the real server";
  const message = `${subject} is not intercepted, and ${outcome}. ${remedy}, or set onUnhandledRequest to "bypass".`;
  warnOnce(message); // also for an error, because a client may retry without reporting it
  if (action === "warn") return undefined;
  return Object.assign(new Error(`slotmesh: ${message}`), { code: "ERR_SLOTMESH_UNHANDLED_REQUEST" });
}

/** Like `reportUnhandled`, but ignores the addresses of embedded nodes. */
export function reportRequest(to: Destination): Error | undefined {
  const key = "path" in to ? to.path : `${to.host} ${to.port}`;
  if (ownListeners.has(key) || table.embeddedAddresses.has(key)) return undefined;
  if ("path" in to)
    return reportUnhandled(`a Redis request to ${JSON.stringify(to.path)}`, "Give the client a TCP address");
  const address = to.host.includes(":") ? `[${to.host}]:${to.port}` : `${to.host}:${to.port}`;
  const hasLineRoute = table.routes.some(({ memory }) => memory === undefined);
  const setting = hasLineRoute
    ? "SLOTMESH_INTERCEPT or server.configure({ addresses })"
    : "the intercept option";
  return reportUnhandled(`a Redis request to ${address}`, `Add the address to ${setting}`);
}

/** Examines the first output of one connection. */
export class OutputWatch {
  /** Undefined once the protocol is known. */
  #start: string | undefined = "";
  #refusal: Error | undefined;

  constructor(private readonly to: Destination) {}

  /** Must be called before each write. Returns the error with which the write must fail, if any. */
  check(chunk: unknown, offset = 0): Error | undefined {
    if (this.#start === undefined) return this.#refusal;
    const start = this.#start + startOf(chunk, offset);
    this.#start = INCOMPLETE_REQUEST.test(start) ? start : undefined;
    if (REQUEST.test(start)) this.#refusal = reportRequest(this.to);
    return this.#refusal;
  }
}

function startOf(chunk: unknown, offset: number): string {
  if (typeof chunk === "string") return chunk.slice(offset, offset + EXAMINED_BYTES);
  const view = chunk instanceof ArrayBuffer ? new Uint8Array(chunk) : chunk;
  if (!ArrayBuffer.isView(view)) return "";
  return Buffer.from(view.buffer, view.byteOffset, view.byteLength).toString(
    "latin1",
    offset,
    offset + EXAMINED_BYTES,
  );
}

const watches = new WeakMap<Socket, OutputWatch>();

/** Watches a socket of node:net or node:tls. A socket that connects again gets a new watch. */
export function watchSocket(socket: Socket, to: Destination): void {
  const isWatched = watches.has(socket);
  watches.set(socket, new OutputWatch(to));
  if (isWatched) return;
  const { _write: write, _writev: writev } = socket;
  const check = (chunk: unknown): Error | undefined => watches.get(socket)!.check(chunk);
  const checkedWrite: typeof write = (chunk, encoding, done) => {
    const refusal = check(chunk);
    return refusal ? done(refusal) : write.call(socket, chunk, encoding, done);
  };
  const checkedWritev: typeof writev = (chunks, done) => {
    const refusal = chunks.map(({ chunk }) => check(chunk)).at(-1);
    return refusal ? done(refusal) : writev!.call(socket, chunks, done);
  };
  defineValue(socket, "_write", checkedWrite, false);
  if (writev) defineValue(socket, "_writev", checkedWritev, false);
}
