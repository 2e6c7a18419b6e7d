// An event loop for busy sockets, nested in Bun's. Bun allocates a buffer for every read and an object for
// every `setImmediate`, which costs CPU time and causes garbage collection pauses. The poller allocates neither.
//
// Bun still accepts, writes and closes. Under load, the poller pauses a socket in Bun and reads it itself. It
// releases the socket back to Bun at EOF, after an error, on request, and when the load falls.
//
// The poller runs in slices. An iteration waits for sockets, reads them, and runs the `setImmediate` callbacks.
// A slice ends when Bun has an event or a timeout is due. The wait blocks the thread and knows only slotmesh's
// timeouts, so only a process that runs nothing else may use the poller.
import type { RawSocket } from "../transport/transport.ts";
import type { SocketSet } from "./epoll.ts";
import type { PendingTimeouts } from "./pending-timeouts.ts";

/**
 * Limits a slice and a wait, for the runtime's internal timers. A wait that is shorter than the kernel's tick
 * would reprogram the timer hardware, which is expensive in a virtual machine.
 */
const SLICE_MS = 10;
/** Polling starts after this many reads at a high rate, and stops after this time at a low rate. */
const START_READS = 64;
const STOP_MS = 100;
/** Limits the pause when thousands of sockets return to the runtime. */
const RELEASES_PER_SLICE = 64;
/** The largest chunk, as in Bun. */
const CHUNK_BYTES = 524_288;

export interface PollerParts {
  readonly sockets: SocketSet;
  readonly timeouts: PendingTimeouts;
  readonly elapsedMs: () => number;
  /** The runtime's `setImmediate`. */
  readonly setImmediate: (run: () => void) => void;
  readonly drainMicrotasks: () => void;
  /** Polling starts at this rate, and stops below half of it. */
  readonly readsPerSecond: number;
}

/** Reads the socket that is ready. After an error, the runtime reports the event later. */
export interface SocketSource {
  /** Returns the number of bytes read, which may be 0. */
  readInto(bytes: Uint8Array, at: number, length: number): number;
  /** Returns a new chunk, which may be empty. */
  read(): Uint8Array;
}

export interface SocketReader {
  onReadable(source: SocketSource): void;
  /** Called after a read has found EOF, before any other socket is read. */
  onPolledEof(): void;
}

type PausableSocket = Pick<RawSocket<unknown>, "fd" | "pause" | "resume">;

export class Poller implements SocketSource {
  /** A closed socket no longer reports its descriptor. */
  readonly #adopted = new Map<SocketReader, { readonly fd: number; readonly socket: PausableSocket }>();
  readonly #readerByFd: (SocketReader | undefined)[] = [];
  /** The ready descriptors of the last wait, from `#nextReady` up to `#readyCount`, are not handled yet. */
  #nextReady = 0;
  #readyCount = 0;
  #readyFd = -1;
  #isAtEof = false;
  #chunk: Uint8Array | undefined;
  readonly #immediates: (() => void)[] = [];
  /** True while a slice is running or scheduled. */
  #isRunning = false;
  #isBusy = false;
  #windowAtMs = 0;
  #windowReads = 0;

  constructor(private readonly parts: PollerParts) {
    this.#resetLoad();
  }

  get socketCount(): number {
    return this.#adopted.size;
  }

  /** Called when the runtime has read from a socket that is not paused. Adopts the socket under load. */
  offer(reader: SocketReader, socket: PausableSocket): void {
    if (this.#adopted.has(reader)) return;
    if (++this.#windowReads >= START_READS && !this.#isBusy) this.#measureLoad();
    if (!this.#isBusy) return;
    const { fd = -1 } = socket;
    if (!this.parts.sockets.add(fd)) return;
    socket.pause();
    this.#adopted.set(reader, { fd, socket });
    this.#readerByFd[fd] = reader;
    if (!this.#isRunning) this.#scheduleSlice();
  }

  /** Lets the runtime read the socket again. Call this before pausing or closing a socket. */
  release(reader: SocketReader): void {
    const entry = this.#adopted.get(reader);
    if (entry === undefined) return;
    this.#adopted.delete(reader);
    this.#readerByFd[entry.fd] = undefined;
    this.parts.sockets.delete(entry.fd);
    entry.socket.resume();
  }

  /** Replaces the runtime's `setImmediate`, whose callbacks would wait for the end of the slice. */
  readonly setImmediate = (run: () => void): void => {
    if (this.#isRunning) this.#immediates.push(run);
    else this.parts.setImmediate(run);
  };

  readInto(bytes: Uint8Array, at: number, length: number): number {
    const count = this.parts.sockets.read(this.#readyFd, bytes, at, length);
    if (count > 0) return count;
    this.#isAtEof = count === 0;
    this.release(this.#readerByFd[this.#readyFd]!);
    return 0;
  }

  read(): Uint8Array {
    const chunk = (this.#chunk ??= new Uint8Array(CHUNK_BYTES));
    return chunk.slice(0, this.readInto(chunk, 0, CHUNK_BYTES));
  }

  #measureLoad(): void {
    const nowMs = this.parts.elapsedMs();
    const windowMs = nowMs - this.#windowAtMs;
    const requiredRate = this.parts.readsPerSecond / (this.#isBusy ? 2 : 1);
    this.#isBusy = this.#windowReads * 1000 >= requiredRate * windowMs;
    this.#windowAtMs = nowMs;
    this.#windowReads = 0;
  }

  /** Only a slice detects that the load has fallen, so a measurement must not outlive the last slice. */
  #resetLoad(): void {
    this.#isBusy = this.parts.readsPerSecond === 0;
    this.#windowAtMs = this.parts.elapsedMs();
    this.#windowReads = 0;
  }

  #scheduleSlice(): void {
    this.#isRunning = this.#adopted.size + this.#immediates.length > 0;
    if (this.#isRunning) return this.parts.setImmediate(this.#runSlice);
    this.#readyCount = 0;
    this.#resetLoad();
  }

  readonly #runSlice = (): void => {
    const { elapsedMs, timeouts } = this.parts;
    const startedAtMs = elapsedMs();
    for (let nowMs = startedAtMs; nowMs < startedAtMs + SLICE_MS; nowMs = elapsedMs()) {
      const leftMs = Math.max(0, Math.ceil(timeouts.nextDueAtMs(nowMs + SLICE_MS) - nowMs));
      const isRuntimeIdle = this.#readSockets(this.#immediates.length > 0 ? 0 : leftMs);
      this.#runImmediates();
      if (!isRuntimeIdle || leftMs === 0 || this.#adopted.size === 0) break;
    }
    if (startedAtMs - this.#windowAtMs >= STOP_MS) this.#measureLoad();
    if (!this.#isBusy) this.#releaseSome();
    this.#scheduleSlice();
  };

  /**
   * Returns false if the runtime may have events to handle. Sockets that became ready after those events are
   * read in the next slice, so that requests run in the order in which they arrived.
   */
  #readSockets(timeoutMs: number): boolean {
    const { sockets, drainMicrotasks } = this.parts;
    if (this.#nextReady >= this.#readyCount) {
      this.#readyCount = sockets.wait(timeoutMs);
      this.#nextReady = 0;
    }
    while (this.#nextReady < this.#readyCount) {
      this.#readyFd = sockets.readyAt(this.#nextReady++);
      const reader = this.#readerByFd[this.#readyFd];
      if (reader === undefined) return false; // the runtime's own descriptor, or a released socket
      this.#windowReads++;
      reader.onReadable(this);
      if (this.#isAtEof) reader.onPolledEof();
      this.#isAtEof = false;
      drainMicrotasks();
    }
    return this.#readyCount >= 0;
  }

  /** Callbacks that are added meanwhile run in the next iteration. */
  #runImmediates(): void {
    const immediates = this.#immediates;
    for (let count = immediates.length; count > 0; count--) {
      immediates.shift()!();
      this.parts.drainMicrotasks();
    }
  }

  #releaseSome(): void {
    let count = 0;
    for (const reader of this.#adopted.keys()) {
      if (++count > RELEASES_PER_SLICE) return;
      this.release(reader);
    }
  }
}
