// An event loop for busy sockets, nested in Bun's. Bun allocates a buffer for every read and an object for
// every `setImmediate`, which costs CPU time and causes garbage collection pauses. The poller allocates neither.
//
// Bun still accepts and closes, and writes what a socket does not take at once. Under load, the poller pauses a
// socket in Bun and reads it itself. It releases the socket back to Bun at EOF, after an error, on request, and
// when the load falls.
//
// The poller runs in slices. An iteration waits for sockets, reads them, and runs the `setImmediate` callbacks.
// A slice ends when Bun has an event or a timeout is due. The wait blocks the thread and knows only slotmesh's
// timeouts, so only a process that runs nothing else may use the poller.
import { TransientMap } from "../memory/transient-map.ts";
import type { SocketSet } from "./epoll.ts";
import type { PendingTimeouts } from "./pending-timeouts.ts";
import { type PausableSocket, PolledSocket, type SocketReader } from "./polled-socket.ts";
import { type GroupListener, SocketGroup } from "./socket-group.ts";

/**
 * Limits a slice and a wait, for the runtime's internal timers. Each return to the runtime costs about as much as a
 * request on a quiet node. A wait that is shorter than the kernel's tick would reprogram the timer hardware,
 * which is expensive in a virtual machine.
 */
const SLICE_MS = 50;
/** Polling starts after this many reads at a high rate, and stops after this time at a low rate. */
const START_READS = 64;
const STOP_MS = 100;
/** The runtime's buffer for a long chunk costs page faults, so this many bytes count as one more read. */
const BYTES_PER_READ = 16_384;
/** Limits the pause when thousands of sockets return to the runtime. */
const RELEASES_PER_SLICE = 64;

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

export class Poller {
  readonly #adopted = TransientMap.byObject<SocketReader, PolledSocket>();
  readonly #adoptedByFd: (PolledSocket | undefined)[] = [];
  readonly #group: SocketGroup;
  /** The ready descriptors of the last wait, from `#nextReady` up to `#readyCount`, are not handled yet. */
  #nextReady = 0;
  #readyCount = 0;
  readonly #immediates: (() => void)[] = [];
  /** True while a slice is running or scheduled. */
  #isRunning = false;
  #isBusy = false;
  #windowAtMs = 0;
  #windowReads = 0;

  constructor(private readonly parts: PollerParts) {
    const { sockets, drainMicrotasks } = parts;
    this.#group = new SocketGroup({ sockets, drainMicrotasks, release: (reader) => this.release(reader) });
    this.#resetLoad();
  }

  set groupListener(listener: GroupListener) {
    this.#group.listener = listener;
  }

  get socketCount(): number {
    return this.#adopted.size;
  }

  /**
   * Called when the runtime has read from a socket that is not paused. Adopts the socket under load. Returns
   * undefined if the socket stays with the runtime.
   */
  offer(reader: SocketReader, socket: PausableSocket, chunkBytes = 0): PolledSocket | undefined {
    const adopted = this.#adopted.get(reader);
    if (adopted !== undefined) return adopted;
    this.#windowReads += 1 + Math.floor(chunkBytes / BYTES_PER_READ);
    if (this.#windowReads >= START_READS && !this.#isBusy) this.#measureLoad();
    if (!this.#isBusy) return undefined;
    const { sockets } = this.parts;
    const { fd = -1 } = socket;
    if (!sockets.add(fd)) return undefined;
    socket.pause();
    const entry = new PolledSocket(reader, socket, fd, sockets);
    this.#adopted.set(reader, entry);
    this.#adoptedByFd[fd] = entry;
    if (!this.#isRunning) this.#scheduleSlice();
    return entry;
  }

  /** Lets the runtime read the socket again. Call this before pausing or closing a socket. */
  release(reader: SocketReader): void {
    const entry = this.#adopted.get(reader);
    if (entry === undefined) return;
    this.#adopted.delete(reader);
    this.#adoptedByFd[entry.fd] = undefined;
    entry.isReleased = true;
    this.parts.sockets.delete(entry.fd);
    entry.socket.resume();
  }

  /** Replaces the runtime's `setImmediate`, whose callbacks would wait for the end of the slice. */
  readonly setImmediate = (run: () => void): void => {
    if (this.#isRunning) this.#immediates.push(run);
    else this.parts.setImmediate(run);
  };

  /**
   * Waits once, after this iteration, for the next event or timeout. For an idle process: whenever Bun itself waits,
   * its allocator scans the heap, which costs more than a periodic timer's work. The runtime's internal timers can be
   * `maxMs` late.
   */
  waitIdle(maxMs: number): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    const { elapsedMs, setImmediate, sockets, timeouts } = this.parts;
    setImmediate(() => {
      const nowMs = elapsedMs();
      const leftMs = Math.ceil(timeouts.nextDueAtMs(nowMs + maxMs) - nowMs);
      if (leftMs > 0 && this.#immediates.length === 0) sockets.wait(leftMs);
      this.#scheduleSlice();
    });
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
    const { sockets } = this.parts;
    const group = this.#group;
    if (this.#nextReady >= this.#readyCount) {
      this.#readyCount = sockets.wait(timeoutMs);
      this.#nextReady = 0;
    }
    let isRuntimeIdle = this.#readyCount >= 0;
    while (isRuntimeIdle && this.#nextReady < this.#readyCount) {
      const entry = this.#adoptedByFd[sockets.readyAt(this.#nextReady++)];
      if (entry === undefined) {
        isRuntimeIdle = false; // the runtime's own descriptor, or a released socket
      } else {
        this.#windowReads++;
        group.add(entry);
        if (group.isFull) group.run();
      }
    }
    group.run();
    return isRuntimeIdle;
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
    for (const { reader } of this.#adopted.values()) {
      if (++count > RELEASES_PER_SLICE) return;
      this.release(reader);
    }
  }
}
