// Gives a socket of `Bun.listen` the few methods of `net.Socket` that the gateway uses. Bun's node:net would wait for
// `process.nextTick` before it closes a socket or reports its end, and a test may have faked that function.
import { Buffer } from "node:buffer";
import { unmockedBuiltin } from "../../runtime.ts";
import type { RealSocket } from "../relay.ts";

class BunStream extends unmockedBuiltin("node:events").EventEmitter implements RealSocket {
  destroyed = false;
  readableEnded = false;
  /** The output that the system has not accepted yet. */
  readonly #unsent: Uint8Array[] = [];
  /** What happens once all output has been sent. */
  #ending: "shutdown" | "end" | undefined;

  /** The input events that Bun has reported in spite of a pause. */
  readonly #postponed: (() => void)[] = [];
  #isPaused = false;

  constructor(private readonly socket: Bun.Socket<BunStream>) {
    super();
  }

  get writable(): boolean {
    return !this.destroyed && this.#ending === undefined;
  }

  write(bytes: Uint8Array | string): boolean {
    this.#unsent.push(typeof bytes === "string" ? Buffer.from(bytes) : bytes);
    return this.flush();
  }

  /** Returns true if no output is left. */
  flush(): boolean {
    for (let bytes; (bytes = this.#unsent[0]); this.#unsent.shift()) {
      this.#unsent[0] = bytes.subarray(Math.max(0, this.socket.write(bytes)));
      if (this.#unsent[0].length > 0) return false;
    }
    if (this.#ending !== undefined) this.socket[this.#ending]();
    return true;
  }

  pause(): this {
    this.#isPaused = true;
    this.socket.pause();
    return this;
  }

  resume(): void {
    this.#isPaused = false;
    this.socket.resume();
    while (!this.#isPaused && this.#postponed.length > 0) this.#postponed.shift()!();
  }

  unlessPaused(handle: () => void): void {
    if (this.#isPaused) this.#postponed.push(handle);
    else handle();
  }

  end(): void {
    // Like node:net, close the socket once both directions have ended.
    this.#ending = this.readableEnded ? "end" : "shutdown";
    this.flush();
  }

  destroySoon(): void {
    this.#ending = "end";
    this.flush();
  }

  destroy(): void {
    this.#unsent.length = 0;
    this.destroySoon();
  }

  onEnd(): void {
    this.readableEnded = true;
    this.emit("end");
    if (this.#ending === "shutdown") this.destroySoon();
  }

  onClose(): void {
    this.destroyed = true;
    this.emit("close");
  }
}

/** Listens on a free port, which keeps no process alive. */
export function listenWithStreams(
  hostname: string,
  accept: (stream: RealSocket) => void,
): { readonly port: number; close(): void } {
  const listener = Bun.listen<BunStream>({
    hostname,
    port: 0,
    exclusive: true,
    allowHalfOpen: true,
    socket: {
      open(socket) {
        socket.setNoDelay(true);
        socket.unref();
        accept((socket.data = new BunStream(socket)));
      },
      data: ({ data }, bytes) => data.unlessPaused(() => data.emit("data", bytes)),
      drain: ({ data }) => void (data.flush() && data.emit("drain")),
      end: ({ data }) => data.unlessPaused(() => data.onEnd()),
      close: ({ data }) => data.unlessPaused(() => data.onClose()),
      error: ({ data }) => data.destroy(),
    },
  });
  listener.unref();
  return { port: listener.port, close: () => listener.stop() };
}
