// Implements `Deno.Conn` on an in-memory socket. It uses no stream of node:net, because those wait for
// `process.nextTick`, which a test may have faked.
import { Buffer } from "node:buffer";
import { keepAliveWhile, stopKeepingAlive } from "../../time/keep-alive.ts";
import type { MemorySocket } from "../../transport/memory-socket.ts";
import type { Route } from "../routes.ts";

type ErrorName = "BadResource" | "BrokenPipe" | "ConnectionRefused" | "ConnectionReset" | "Interrupted";

/** Clients decide by an error's class whether they reconnect. */
function denoError(name: ErrorName, message: string): Error {
  const { errors } = Reflect.get(globalThis, "Deno") as { errors: Record<ErrorName, ErrorConstructor> };
  return new errors[name](message);
}

const READ_BYTES = 65_536;

export class DenoConnection {
  #socket!: MemorySocket;
  /** The input that has arrived, but has not been read. */
  #input: Uint8Array = new Uint8Array();
  #inputState: "open" | "ended" | "reset" = "open";
  /** Resumes the reads and writes that wait for an event of the socket. */
  readonly #waiters: (() => void)[] = [];
  /** Keeps concurrent writes from mixing their bytes. */
  #pendingWrite: Promise<void> | undefined;
  #isClosed = false;
  #isReferenced = true;
  #readable: ReadableStream<Uint8Array> | undefined;
  #writable: WritableStream<Uint8Array> | undefined;
  localAddr!: object;
  remoteAddr!: object;

  /** Rejects with Deno's `ConnectionRefused` if no node listens. */
  static async open(route: Route, host: string, port: number): Promise<DenoConnection> {
    const conn = new DenoConnection();
    const events = {
      data: (socket: MemorySocket, bytes: Uint8Array) => {
        conn.#input = conn.#input.length === 0 ? bytes : Buffer.concat([conn.#input, bytes]);
        if (conn.#input.length >= READ_BYTES) socket.pause();
        conn.#resumeWaiters();
      },
      drain: conn.#resumeWaiters,
      end: () => conn.#endInput("ended"),
      error: () => conn.#endInput("reset"),
      close: conn.#resumeWaiters,
    };
    const socket = await route
      .dial(host, port, { data: undefined, events, isApplication: true })
      .catch(({ message }: Error) => {
        throw Object.assign(denoError("ConnectionRefused", message), { code: "ECONNREFUSED" });
      });
    conn.#socket = socket;
    conn.localAddr = { transport: "tcp", hostname: socket.localAddress, port: socket.localPort };
    conn.remoteAddr = { transport: "tcp", hostname: socket.remoteAddress, port: socket.remotePort };
    return conn;
  }

  #endInput(state: "ended" | "reset"): void {
    this.#inputState = state;
    this.#resumeWaiters();
  }

  readonly #resumeWaiters = (): void => this.#waiters.splice(0).forEach((resume) => resume());

  readonly #isWaiting = (): boolean => this.#isReferenced && this.#socket.isAwaitingPeer;

  #untilEvent(): Promise<void> {
    keepAliveWhile(this.#isWaiting);
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  async read(into: Uint8Array): Promise<number | null> {
    this.#requireOpen();
    if (into.length === 0) return 0;
    while (!this.#isClosed) {
      const bytes = this.#input.subarray(0, into.length);
      if (bytes.length > 0) {
        into.set(bytes);
        this.#input = this.#input.subarray(bytes.length);
        if (this.#input.length === 0) this.#socket.resume();
        return bytes.length;
      }
      if (this.#inputState === "ended") return null;
      if (this.#inputState === "reset") throw denoError("ConnectionReset", "Connection reset by peer");
      await this.#untilEvent();
    }
    throw denoError("Interrupted", "operation canceled");
  }

  async write(bytes: Uint8Array): Promise<number> {
    this.#requireOpen();
    const previous = this.#pendingWrite;
    const written = previous ? previous.then(() => this.#writeAll(bytes)) : this.#writeAll(bytes);
    this.#pendingWrite = written;
    await written;
    if (this.#pendingWrite === written) this.#pendingWrite = undefined;
    return bytes.length;
  }

  async #writeAll(bytes: Uint8Array): Promise<void> {
    for (let at = 0; ; await this.#untilEvent()) {
      const count = this.#socket.write(bytes, at, bytes.length - at);
      if (count < 0) throw denoError("BrokenPipe", "Broken pipe");
      at += count;
      if (at === bytes.length) return keepAliveWhile(this.#isWaiting);
    }
  }

  /** A byte stream, because some clients read into their own buffers. */
  get readable(): ReadableStream<Uint8Array> {
    type Controller = import("node:stream/web").ReadableByteStreamController;
    const pull = async (controller: Controller): Promise<void> => {
      const request = controller.byobRequest as unknown as { view: Uint8Array; respond(count: number): void };
      const count = await this.read(request.view);
      if (count === null) controller.close();
      request.respond(count ?? 0);
    };
    const source = { type: "bytes", autoAllocateChunkSize: READ_BYTES, pull, cancel: this.#dispose };
    return (this.#readable ??= new ReadableStream<Uint8Array>(source as never));
  }

  get writable(): WritableStream<Uint8Array> {
    const write = async (bytes: Uint8Array): Promise<void> => void (await this.write(bytes));
    return (this.#writable ??= new WritableStream({ write, close: this.#dispose, abort: this.#dispose }));
  }

  async closeWrite(): Promise<void> {
    this.#requireOpen();
    await this.#pendingWrite;
    this.#socket.shutdown();
    keepAliveWhile(this.#isWaiting);
  }

  close(): void {
    this.#requireOpen();
    this.#dispose();
  }

  [Symbol.dispose](): void {
    this.#dispose();
  }

  readonly #dispose = (): void => {
    this.#isClosed = true;
    this.#socket.terminate();
    stopKeepingAlive(this.#isWaiting);
    this.#resumeWaiters();
  };

  #requireOpen(): void {
    if (this.#isClosed) throw denoError("BadResource", "Bad resource ID");
  }

  ref(): void {
    this.#isReferenced = true;
    if (this.#isWaiting()) keepAliveWhile(this.#isWaiting);
  }

  unref(): void {
    this.#isReferenced = false;
  }

  async handshake(): Promise<object> {
    return { alpnProtocol: null };
  }

  setNoDelay(): void {}

  setKeepAlive(): void {}
}
