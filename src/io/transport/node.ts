// The sockets of node:net, for Node and Deno, in the shape of Bun's. They take all they are given and keep what the system
// does not take at once; here they are given no more while they keep something, so that what waits for a slow peer is
// counted where it is bounded.
import { Buffer } from "node:buffer";
import type { ListenOptions, Socket } from "node:net";
import { plainBytes } from "../../resp/copies.ts";
import { builtin, isPermitted } from "../runtime.ts";
import { startTimeout } from "../time/real-time.ts";
import type { Attempt, RawListener, RawSocket, SocketEvents, Transport } from "./transport.ts";

/** Bytes node:net may keep, and the most it is given at once. */
const KEPT_BYTES = 262_144;
/** Milliseconds what was written may take to go out once the socket is to be closed. */
const FLUSH_MS = 5_000;

/** Connections that may wait to be accepted, unless told otherwise. */
const BACKLOG = 511;

const SETTINGS = { allowHalfOpen: true, highWaterMark: KEPT_BYTES };

class NodeSocket<T> implements RawSocket<T> {
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly localAddress: string;
  readonly localPort: number;
  /** Nothing is given to node:net until it has handed on what it keeps. */
  isFull = false;

  constructor(
    private readonly socket: Socket,
    public data: T,
  ) {
    // All of them are gone once the socket is closed.
    this.remoteAddress = socket.remoteAddress ?? "";
    this.remotePort = socket.remotePort ?? 0;
    this.localAddress = socket.localAddress ?? "";
    this.localPort = socket.localPort ?? 0;
  }

  /** Node tells nobody, but its handle knows. */
  get fd(): number | undefined {
    const handle = Reflect.get(this.socket, "_handle") as { readonly fd?: number } | null | undefined;
    return handle?.fd;
  }

  get isBusy(): boolean {
    return this.socket.writableLength > 0;
  }

  write(bytes: Uint8Array, from: number, length: number): number {
    const { socket } = this;
    if (socket.destroyed) return -1;
    const to = from + length;
    let at = from;
    while (at < to && !this.isFull) {
      const end = Math.min(to, at + KEPT_BYTES);
      // The memory is used again: node:net gets a copy.
      const copy = Buffer.allocUnsafe(end - at);
      copy.set(bytes.subarray(at, end));
      this.isFull = !socket.write(copy);
      at = end;
    }
    return at - from;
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
    if (socket.writableLength === 0) return void socket.destroy();
    socket.destroySoon();
    const timer = startTimeout(() => socket.destroy(), FLUSH_MS);
    timer.unref();
    socket.once("close", () => timer.cancel());
  }

  terminate(): void {
    this.socket.destroy();
  }

  setKeepAlive(isOn: boolean, delayMs: number): void {
    this.socket.setKeepAlive(isOn, delayMs);
  }
}

function opened<T>(socket: Socket, data: T, events: SocketEvents<T>): void {
  const raw = new NodeSocket(socket, data);
  socket.setNoDelay(true);
  socket.on("data", (chunk: Uint8Array) => events.data(raw, plainBytes(chunk)));
  socket.on("drain", () => {
    raw.isFull = false;
    events.drain(raw);
  });
  socket.on("end", () => events.end(raw));
  socket.on("close", () => events.close(raw));
  socket.on("error", () => events.error(raw));
  events.open(raw);
}

function listenOn<T>(place: ListenOptions, data: T, events: SocketEvents<T>): Promise<RawListener> {
  return new Promise((resolve, reject) => {
    const server = builtin("node:net").createServer(SETTINGS, (socket) => opened(socket, data, events));
    server.once("error", reject);
    server.listen(place, () => {
      server.off("error", reject);
      server.on("error", () => {}); // of one connection that could not be accepted
      const address = server.address();
      const port = typeof address === "object" && address !== null ? address.port : 0;
      resolve({ port, stop: () => void server.close() });
    });
  });
}

/** What the system keeps the path of a unix socket in (`sun_path`), a zero at its end. */
const PATH_BYTES = process.platform === "linux" ? 108 : 104;

/** Node cuts a longer path off, and would use a socket of another name, maybe in another directory. */
function refuseLong(path: string): void {
  if (Buffer.byteLength(path) >= PATH_BYTES)
    throw Object.assign(new Error("the path is too long"), { code: "EINVAL" });
}

type Place = { readonly host: string; readonly port: number } | { readonly path: string };

function connectTo<T>(place: Place, data: T, events: SocketEvents<T>): Attempt {
  const socket = builtin("node:net").connect({ ...SETTINGS, ...place });
  const ended = new Promise<void>((resolve, reject) => {
    socket.once("error", reject);
    socket.once("close", () => reject(new Error("the attempt was broken off")));
    socket.once("connect", () => {
      socket.off("error", reject);
      opened(socket, data, events);
      resolve();
    });
  });
  return { ended, abandon: () => void (socket.connecting && socket.destroy()) };
}

export const nodeTransport: Transport = {
  async listen(host, port, data, events, { backlog = BACKLOG } = {}) {
    const isIpv6 = host.includes(":");
    // Deno would tell nobody in particular.
    if (!isPermitted({ name: "net", host: `${isIpv6 ? `[${host}]` : host}:${port}` }))
      throw Object.assign(new Error("--allow-net does not cover it"), { code: "EACCES" });
    // An IPv6 address means that alone: IPv4 is another word of `bind`.
    return await listenOn({ host, port, ipv6Only: isIpv6, backlog }, data, events);
  },

  async listenAt(path, data, events, { backlog = BACKLOG } = {}) {
    refuseLong(path);
    return await listenOn({ path, backlog }, data, events);
  },

  connect(host, port, data, events): Attempt {
    if (host === "") throw new Error("no host"); // node:net would take it for this machine
    return connectTo({ host, port }, data, events);
  },

  connectAt(path, data, events) {
    refuseLong(path);
    return connectTo({ path }, data, events);
  },
};
