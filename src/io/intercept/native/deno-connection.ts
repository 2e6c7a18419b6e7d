// Implements `Deno.Conn` on a socket of node:net that is connected in memory.
import type { Socket } from "node:net";

type ErrorName = "BadResource" | "BrokenPipe" | "ConnectionRefused" | "ConnectionReset" | "Interrupted";

/** Clients decide by an error's class whether they reconnect. */
export function denoError(name: ErrorName, message: string): Error {
  const { errors } = Reflect.get(globalThis, "Deno") as { errors: Record<ErrorName, ErrorConstructor> };
  return new errors[name](message);
}

const READ_BYTES = 65_536;

export class DenoConnection {
  readonly localAddr: object;
  readonly remoteAddr: object;
  /** Resumes the reads that wait for input. */
  readonly #readers: (() => void)[] = [];
  #isClosed = false;
  #readable: ReadableStream<Uint8Array> | undefined;
  #writable: WritableStream<Uint8Array> | undefined;

  constructor(private readonly socket: Socket) {
    this.localAddr = { transport: "tcp", hostname: socket.localAddress, port: socket.localPort };
    this.remoteAddr = { transport: "tcp", hostname: socket.remoteAddress, port: socket.remotePort };
    for (const event of ["readable", "end", "error", "close"])
      socket.on(event, () => this.#readers.splice(0).forEach((resume) => resume()));
  }

  async read(into: Uint8Array): Promise<number | null> {
    const { socket } = this;
    this.#requireOpen();
    if (into.length === 0) return 0;
    while (!this.#isClosed) {
      const bytes = socket.read(Math.min(into.length, socket.readableLength || 1)) as Uint8Array | null;
      if (bytes !== null) {
        into.set(bytes);
        return bytes.length;
      }
      if (socket.readableEnded) return null;
      if (socket.destroyed) throw denoError("ConnectionReset", "Connection reset by peer");
      await new Promise<void>((resolve) => this.#readers.push(resolve));
    }
    throw denoError("Interrupted", "operation canceled");
  }

  async write(bytes: Uint8Array): Promise<number> {
    this.#requireOpen();
    const error =
      !this.socket.writable || (await new Promise<unknown>((done) => this.socket.write(bytes, done)));
    if (error) throw denoError("BrokenPipe", "Broken pipe");
    return bytes.length;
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
    this.socket.end();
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
    this.socket.destroy();
  };

  #requireOpen(): void {
    if (this.#isClosed) throw denoError("BadResource", "Bad resource ID");
  }

  ref(): void {
    this.socket.ref();
  }

  unref(): void {
    this.socket.unref();
  }

  async handshake(): Promise<object> {
    return { alpnProtocol: null };
  }

  setNoDelay(): void {}

  setKeepAlive(): void {}
}
