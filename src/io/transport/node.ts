// The socket transport for Node and Deno, which adapts node:net to Bun's socket interface. node:net buffers
// writes without limit. This adapter stops accepting writes while that buffer is above its high-water mark.
// Output for a slow peer then accumulates in the queue of the `Connection` (connection.ts), where it is counted
// and limited. Under Node, most plaintext bytes bypass the stream (node-input.ts, node-output.ts).
import { Buffer } from "node:buffer";
import { readSync } from "node:fs";
import type { ListenOptions, NetConnectOpts, Socket } from "node:net";
import { plainBytes } from "../../base/copies.ts";
import { libc } from "../native.ts";
import { codeOf } from "../reason.ts";
import { canUseTrick } from "../runtime-tricks.ts";
import { builtin, isPermitted, runtimeName } from "../runtime.ts";
import { startTimeout } from "../time/real-time.ts";
import { Dial } from "./dial.ts";
import { hasHungUp } from "./hang-up.ts";
import { useSharedReadBuffer } from "./node-input.ts";
import { canWriteDirectly, writeDirectly } from "./node-output.ts";
import type { Attempt, RawListener, RawSocket, SocketEvents, Transport } from "./transport.ts";

/** High-water mark of node:net's write buffer, and the largest single write to it, in bytes. */
const HIGH_WATER_BYTES = 262_144;
/** The same with direct writes. The stream then gets bytes only so that it reports when a full socket drains. */
const DIRECT_HIGH_WATER_BYTES = 16_384;
/** Time allowed for flushing buffered output when the socket is closed. */
const FLUSH_MS = 5_000;

/** `#readAhead` stops when the stream buffers this much input. */
const MAX_READ_AHEAD_BYTES = 1_048_576;
const readAheadBuffer = new Uint8Array(65_536);

/** Default listen backlog. */
const BACKLOG = 511;

export const SETTINGS = { allowHalfOpen: true, highWaterMark: HIGH_WATER_BYTES };
const PLAINTEXT_SETTINGS = canWriteDirectly
  ? { ...SETTINGS, highWaterMark: DIRECT_HIGH_WATER_BYTES }
  : SETTINGS;

/** node:net has no public API for the file descriptor, so it is read from the internal handle. */
function handleOf(socket: Socket): { readonly fd?: number; fdForIpc?(): number } | null | undefined {
  return canUseTrick("socketDescriptor") ? Reflect.get(socket, "_handle") : undefined;
}

export class NodeSocket<T> implements RawSocket<T> {
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly localAddress: string;
  readonly localPort: number;
  /** True while node:net's buffer is full. No writes are accepted until it drains. */
  isFull = false;
  /** The descriptor for direct writes, or -1. It is valid until the socket is destroyed. */
  readonly #directFd: number;

  constructor(
    readonly socket: Socket,
    public data: T,
    /** The socket that carries the bytes, if `socket` is a TLS socket. */
    protected readonly tcp = socket,
  ) {
    // Copy the addresses now: they are unavailable once the socket is closed.
    this.remoteAddress = tcp.remoteAddress ?? "";
    this.remotePort = tcp.remotePort ?? 0;
    this.localAddress = tcp.localAddress ?? "";
    this.localPort = tcp.localPort ?? 0;
    this.#directFd = canWriteDirectly && socket === tcp ? (this.fd ?? -1) : -1;
  }

  get fd(): number | undefined {
    return handleOf(this.tcp)?.fd;
  }

  get isBusy(): boolean {
    return this.socket.writableLength > 0;
  }

  write(bytes: Uint8Array, from: number, length: number): number {
    const { socket } = this;
    if (socket.destroyed) return -1;
    const fd = this.#directFd;
    const to = from + length;
    let at = from;
    while (at < to && !this.isFull) {
      if (fd >= 0 && !this.isBusy) at += writeDirectly(fd, bytes, at, to);
      if (at === to) break;
      const end = Math.min(to, at + (fd < 0 ? HIGH_WATER_BYTES : DIRECT_HIGH_WATER_BYTES));
      // Copy the bytes, because the caller reuses its buffer.
      const copy = Buffer.allocUnsafe(end - at);
      copy.set(bytes.subarray(at, end));
      this.isFull = !socket.write(copy);
      at = end;
    }
    return at - from;
  }

  probeEof(): boolean {
    return this.socket.destroyed || (runtimeName === "Node" ? this.#readAhead() : this.#probeDuplicate());
  }

  /** Deno exposes only a duplicate of a TCP socket's descriptor. */
  #probeDuplicate(): boolean {
    if (libc === undefined) return false;
    const fd = handleOf(this.tcp)?.fdForIpc?.() ?? -1;
    if (fd < 0) return false;
    const isAtEof = hasHungUp(fd) === true;
    libc.close(fd);
    return isAtEof;
  }

  /** Moves the input that has arrived into the stream. Returns true if EOF or a reset follows it. */
  #readAhead(): boolean {
    const { socket, fd = -1 } = this;
    if (socket !== this.tcp || fd < 0) return false; // only the runtime may read TLS records
    while (socket.readableLength < MAX_READ_AHEAD_BYTES) {
      let length: number;
      try {
        length = readSync(fd, readAheadBuffer);
      } catch (error) {
        return codeOf(error) === "ECONNRESET";
      }
      if (length === 0) return true;
      // A flowing stream would emit the chunk inside this call. `resume` emits it in the next tick.
      const isFlowing = !socket.isPaused();
      socket.pause();
      socket.push(readAheadBuffer.slice(0, length));
      if (isFlowing) socket.resume();
    }
    return false;
  }

  pause(): void {
    this.socket.pause();
  }

  resume(): void {
    this.socket.resume();
  }

  shutdown(): void {
    this.socket.end();
  }

  end(): void {
    const { socket } = this;
    if (socket.writableLength === 0) {
      socket.destroy();
      return;
    }
    socket.destroySoon();
    const timer = startTimeout(() => socket.destroy(), FLUSH_MS);
    timer.unref();
    socket.once("close", () => timer.cancel());
  }

  terminate(): void {
    this.socket.destroy();
  }

  setKeepAlive(isOn: boolean, delayMs: number): void {
    this.tcp.setKeepAlive(isOn, delayMs);
  }

  unref(): void {
    this.tcp.unref();
  }
}

function accepted<T>(socket: Socket, data: T, events: SocketEvents<T>): void {
  const raw = new NodeSocket(socket, data);
  useSharedReadBuffer(socket, (input) => events.borrowedData?.(raw, input));
  opened(raw, events);
}

function opened<T>(raw: NodeSocket<T>, events: SocketEvents<T>): void {
  raw.socket.setNoDelay(true);
  forwardEvents(raw, events);
  events.open(raw);
}

export function forwardEvents<T>(raw: NodeSocket<T>, events: Omit<SocketEvents<T>, "open">): void {
  const { socket } = raw;
  socket.on("data", (chunk: Uint8Array) => events.data(raw, plainBytes(chunk)));
  socket.on("drain", () => {
    raw.isFull = false;
    events.drain(raw);
  });
  socket.on("end", () => events.end(raw));
  socket.on("close", () => events.close(raw));
  socket.on("error", (cause) => events.error(raw, cause));
}

function listenOn<T>(endpoint: ListenOptions, data: T, events: SocketEvents<T>): Promise<RawListener> {
  return new Promise((resolve, reject) => {
    const server = builtin("node:net").createServer(PLAINTEXT_SETTINGS, (socket) =>
      accepted(socket, data, events),
    );
    server.once("error", reject);
    // Without `exclusive`, the workers of node:cluster would share the address, each with its own data.
    server.listen({ ...endpoint, exclusive: true }, () => {
      server.off("error", reject);
      server.on("error", () => {}); // ignore a failure to accept one connection
      const address = server.address();
      const port = typeof address === "object" && address !== null ? address.port : 0;
      resolve({ port, stop: () => void server.close() });
    });
  });
}

/** Size of `sun_path`, the path field of a Unix socket address, including the terminating zero. */
const PATH_BYTES = process.platform === "linux" ? 108 : 104;

/**
 * Throws if the path is too long. Node would truncate it and use a different socket, possibly in another
 * directory.
 */
function rejectLongPath(path: string): void {
  if (Buffer.byteLength(path) >= PATH_BYTES)
    throw Object.assign(new Error("the Unix socket path is too long"), { code: "EINVAL" });
}

function connectTo<T>(endpoint: NetConnectOpts, data: T, events: SocketEvents<T>): Attempt {
  const socket = builtin("node:net").connect({ ...PLAINTEXT_SETTINGS, ...endpoint });
  const ended = new Promise<void>((resolve, reject) => {
    socket.once("error", reject);
    socket.once("close", () => reject(new Error("the connection attempt was aborted")));
    socket.once("connect", () => {
      socket.off("error", reject);
      opened(new NodeSocket(socket, data), events);
      resolve();
    });
  });
  return { ended, abandon: () => void (socket.connecting && socket.destroy()) };
}

export const nodeTransport: Transport = {
  async listen(host, port, data, events, { backlog = BACKLOG } = {}) {
    const isIpv6 = host.includes(":");
    // Check the permission first, because Deno would report a denial as an uncaught error.
    if (!isPermitted({ name: "net", host: `${isIpv6 ? `[${host}]` : host}:${port}` }))
      throw Object.assign(new Error("the address is not permitted by --allow-net"), { code: "EACCES" });
    // A listener on an IPv6 address accepts only IPv6; IPv4 needs its own entry in the `bind` directive.
    return await listenOn({ host, port, ipv6Only: isIpv6, backlog }, data, events);
  },

  async listenAt(path, data, events, { backlog = BACKLOG } = {}) {
    rejectLongPath(path);
    return await listenOn({ path, backlog }, data, events);
  },

  connect(host, port, data, events, source): Attempt {
    if (host === "") throw new Error("the host name is empty"); // node:net would connect to localhost
    if (source === undefined) return connectTo({ host, port }, data, events);
    return new Dial(host, source, events, (ip, own, localAddress) =>
      connectTo({ host: ip, port, localAddress }, data, own),
    );
  },

  connectAt(path, data, events) {
    rejectLongPath(path);
    return connectTo({ path }, data, events);
  },
};
