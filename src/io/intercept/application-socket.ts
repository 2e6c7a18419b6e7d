// Connects an application's `net.Socket` or `tls.TLSSocket` in memory. The object keeps its class, its stream
// buffers and its timeout. Only the members that would use a system socket are overridden, and nothing is encrypted.
// oxlint-disable no-underscore-dangle
import { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { unmockedBuiltin } from "../runtime.ts";
import { keepAliveWhile, stopKeepingAlive } from "../time/keep-alive.ts";
import { scheduleTask } from "../time/tasks.ts";
import type { Dialer } from "../transport/memory-host.ts";
import type { MemorySocket } from "../transport/memory-socket.ts";
import type { Route } from "./routes.ts";

type Done = (error?: Error | null) => void;
interface Chunk {
  readonly chunk: Uint8Array | string;
  readonly encoding: BufferEncoding;
}

/** The members that all runtimes have, but that the type declarations omit or make read-only. */
interface RuntimeSocket extends Socket {
  connecting: boolean;
  readonly encrypted?: boolean;
  /** Restarts the idle timeout. */
  _unrefTimer(): void;
  _undestroy(): void;
}

class SocketContext extends unmockedBuiltin("node:async_hooks").AsyncResource {
  /** Without this method, `jest --detectOpenHandles` reports the context as a leak. */
  hasRef(): boolean {
    return false;
  }
}

const bytesOf = ({ chunk, encoding }: Chunk): Uint8Array =>
  typeof chunk === "string" ? Buffer.from(chunk, encoding) : chunk;

export function connectInMemory(socket: Socket, route: Route, host: string, port: number): void {
  const adapter = new SocketAdapter(socket as RuntimeSocket);
  // As over TCP, the application's listeners run in the async context of `connect`, whichever client caused the event.
  const context = new SocketContext("SlotmeshSocket");
  const events: Dialer<undefined>["events"] = {
    data: (memory, bytes) => context.runInAsyncScope(adapter.data, adapter, memory, bytes),
    drain: () => context.runInAsyncScope(adapter.drain, adapter),
    end: () => context.runInAsyncScope(adapter.end, adapter),
    error: (_, cause) => context.runInAsyncScope(adapter.error, adapter, cause),
    close: () => {}, // the in-memory end closes only after `error` or `destroy`
  };
  // The application's listeners run in a task of their own, outside this promise chain.
  route.dial(host, port, { data: undefined, events, isApplication: true }).then(
    (memory) => {
      memory.pause();
      scheduleTask(() => context.runInAsyncScope(adapter.open, adapter, memory));
    },
    (error: unknown) => adapter.error(error),
  );
}

/** Handles the events of the in-memory end, and implements the stream of the application's socket. */
class SocketAdapter {
  /** Undefined while the socket is connecting. */
  #memory: MemorySocket | undefined;
  /** Continues the stream's current write or shutdown after `open` or `drain`, or fails it with the given error. */
  #resumeOutput: Done | undefined;
  #isReferenced = true;
  #isDestroyed = false;
  #bytesRead = 0;
  #bytesWritten = 0;

  constructor(private readonly socket: RuntimeSocket) {
    if (socket.destroyed) {
      socket._undestroy();
      Reflect.deleteProperty(socket, "write"); // node:net overrides it at EOF
    }
    socket.connecting = true;
    this.#overrideMembers();
    socket._unrefTimer();
  }

  #overrideMembers(): void {
    const { socket } = this;
    const { read, pause, resume, end } = Duplex.prototype;
    const family = (): string | undefined => this.#memory && "IPv4";
    const getters = {
      pending: () => this.#memory === undefined || this.#isDestroyed,
      bytesRead: () => this.#bytesRead,
      bytesWritten: () => this.#bytesWritten,
      localAddress: () => this.#memory?.localAddress,
      localPort: () => this.#memory?.localPort,
      localFamily: family,
      remoteAddress: () => this.#memory?.remoteAddress,
      remotePort: () => this.#memory?.remotePort,
      remoteFamily: family,
    };
    const { _destroy: destroy, emit } = socket;
    let hadError = false;
    const methods = {
      read,
      pause,
      resume,
      end,
      _read: () => {
        this.#memory?.resume();
        keepAliveWhile(this.#isWaiting);
      },
      _write: (chunk: Chunk["chunk"], encoding: BufferEncoding, done: Done) =>
        this.#write(bytesOf({ chunk, encoding }), done),
      _writev: (chunks: Chunk[], done: Done) => this.#write(Buffer.concat(chunks.map(bytesOf)), done),
      _final: (done: Done) => this.#shutDown(done),
      _destroy: (error: Error | null, done: Done) => {
        hadError = Boolean(error);
        this.#destroy(error);
        destroy.call(socket, error, done);
      },
      emit: (...event: [string, ...unknown[]]) => {
        // The server's start must not count against a client's connect timeout. `open` restarts the timer.
        if (event[0] === "timeout" && this.#memory === undefined) return false;
        // A socket without a system handle would omit the argument of "close".
        return Reflect.apply(emit, socket, event[0] === "close" ? ["close", hadError] : event) as boolean;
      },
      resetAndDestroy: () => socket.destroy(),
      ref: () => this.#setReferenced(true),
      unref: () => this.#setReferenced(false),
      address: () =>
        this.#memory ? { address: socket.localAddress, family: family(), port: socket.localPort } : {},
      // A closed socket can connect again, to any address.
      connect: (...args: Parameters<Socket["connect"]>) => {
        if (!this.#isDestroyed)
          return socket.destroy(Object.assign(new Error("connect EISCONN"), { code: "EISCONN" }));
        for (const [name, original] of originals)
          if (original === undefined) Reflect.deleteProperty(socket, name);
          else Object.defineProperty(socket, name, original);
        return socket.connect(...args);
      },
    };
    const originals = Object.keys({ ...getters, ...methods }).map(
      (name) => [name, Object.getOwnPropertyDescriptor(socket, name)] as const,
    );
    for (const [name, get] of Object.entries(getters))
      Object.defineProperty(socket, name, { get, set: () => {}, configurable: true });
    for (const [name, value] of Object.entries(methods))
      Object.defineProperty(socket, name, { value, writable: true, configurable: true });
  }

  readonly #isWaiting = (): boolean => this.#isReferenced && this.#memory?.isAwaitingPeer === true;

  #setReferenced(isReferenced: boolean): Socket {
    this.#isReferenced = isReferenced;
    if (this.#isWaiting()) keepAliveWhile(this.#isWaiting);
    return this.socket;
  }

  #write(bytes: Uint8Array, done: Done): void {
    const count = Math.max(0, this.#memory?.write(bytes, 0, bytes.length) ?? 0);
    this.#bytesWritten += count;
    this.socket._unrefTimer();
    keepAliveWhile(this.#isWaiting);
    if (count === bytes.length) done();
    else this.#resumeOutput = (error) => (error ? done(error) : this.#write(bytes.subarray(count), done));
  }

  #shutDown(done: Done): void {
    if (this.#memory === undefined) {
      this.#resumeOutput = (error) => (error ? done(error) : this.#shutDown(done));
      return;
    }
    this.#memory.shutdown();
    keepAliveWhile(this.#isWaiting);
    done();
  }

  #destroy(error: Error | null): void {
    this.#isDestroyed = true;
    this.#memory?.terminate();
    stopKeepingAlive(this.#isWaiting);
    this.#continueOutput(error ?? Object.assign(new Error("write ECANCELED"), { code: "ECANCELED" }));
  }

  #continueOutput(error?: Error): void {
    const resume = this.#resumeOutput;
    this.#resumeOutput = undefined;
    resume?.(error);
  }

  open(memory: MemorySocket): void {
    if (this.#isDestroyed) return memory.terminate();
    const { socket } = this;
    this.#memory = memory;
    memory.resume();
    socket.connecting = false;
    socket._unrefTimer();
    if (socket.encrypted) skipHandshake(socket);
    if (this.#isWaiting()) keepAliveWhile(this.#isWaiting);
    this.#continueOutput();
    socket.emit("connect");
    socket.emit("ready");
    if (socket.encrypted && !this.#isDestroyed) socket.emit("secureConnect");
    // Like node:net. Otherwise the first input would wait for `process.nextTick`, which a test may have faked.
    if (!socket.isPaused()) socket.read(0);
  }

  data(memory: MemorySocket, { buffer, byteOffset, length }: Uint8Array): void {
    this.#bytesRead += length;
    this.socket._unrefTimer();
    if (!this.socket.push(Buffer.from(buffer, byteOffset, length))) memory.pause();
  }

  drain(): void {
    this.#continueOutput();
  }

  end(): void {
    this.socket.push(null);
    this.socket.read(0); // emits "end" even if the application does not read
  }

  error(cause: unknown): void {
    if (!this.#isDestroyed) this.socket.destroy(cause as Error);
  }
}

/** `_hadError` keeps node:tls from reporting a later EOF as an interrupted handshake. */
function skipHandshake(socket: Socket): void {
  Object.assign(socket, {
    authorized: true,
    secureConnecting: false,
    _secureEstablished: true,
    _hadError: true,
  });
}
