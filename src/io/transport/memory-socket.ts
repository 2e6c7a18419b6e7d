// One end of an in-memory connection. Like a TCP socket, it has a bounded receive buffer, closes each direction
// separately, and never calls an event handler from inside one of its methods.
import { Buffer } from "node:buffer";
import { plainBytes } from "../../base/copies.ts";
import { scheduleTask } from "../time/tasks.ts";
import type { RawSocket, SocketEvents, UrlLogin } from "./transport.ts";

const RECEIVE_BUFFER_BYTES = 262_144;

export interface SocketEnd<T> {
  readonly address: string;
  readonly port: number;
  readonly data: T;
  readonly events: Omit<SocketEvents<T>, "open">;
  /**
   * True to get events in a microtask, which saves one event-loop iteration per request. At most one end may
   * set it, or the pair could starve the event loop.
   */
  readonly isEager?: boolean;
  readonly urlLogins?: readonly UrlLogin[] | undefined;
  /** Called inside the call that closes this end. */
  readonly onClosing?: () => void;
}

export class MemorySocket<T = unknown> implements RawSocket<T> {
  data: T;
  readonly localAddress: string;
  readonly localPort: number;
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly urlLogins: readonly UrlLogin[] | undefined;
  #peer!: MemorySocket;
  /** "ended" means that the sending side is shut down. An "abandoned" end gets no further event. */
  #state: "open" | "ended" | "closed" | "abandoned" = "open";
  #received: Uint8Array[] = [];
  #receivedBytes = 0;
  #hasReportedEof = false;
  /** The peer has closed without reading everything that this end wrote. */
  #isReset = false;
  #needsDrain = false;
  #isPaused = false;
  #isScheduled = false;

  private constructor(
    private readonly own: SocketEnd<T>,
    remote: SocketEnd<unknown>,
  ) {
    ({ data: this.data, address: this.localAddress, port: this.localPort, urlLogins: this.urlLogins } = own);
    ({ address: this.remoteAddress, port: this.remotePort } = remote);
  }

  static pair<A, B>(a: SocketEnd<A>, b: SocketEnd<B>): [MemorySocket<A>, MemorySocket<B>] {
    const [first, second] = [new MemorySocket(a, b), new MemorySocket(b, a)];
    first.#peer = second;
    second.#peer = first;
    return [first, second];
  }

  get #isClosed(): boolean {
    return this.#state === "closed" || this.#state === "abandoned";
  }

  /** True while the peer has yet to read what this end sent, or has yet to answer it. */
  get isAwaitingPeer(): boolean {
    const peer = this.#peer;
    if (this.#isClosed || peer.#isClosed) return false;
    if (peer.#receivedBytes > 0) return true;
    return !this.#isPaused && (this.#state === "ended" || peer.own.events.owesReply?.(peer) === true);
  }

  write(bytes: Uint8Array, from: number, length: number): number {
    if (this.#state !== "open") return -1;
    const peer = this.#peer;
    if (peer.#isClosed) {
      this.#isReset = true;
      this.#schedule();
      return length;
    }
    const count = Math.min(length, RECEIVE_BUFFER_BYTES - peer.#receivedBytes);
    if (count < length) this.#needsDrain = true;
    if (count === 0) return 0;
    const copy = Buffer.allocUnsafe(count);
    copy.set(count === bytes.length ? bytes : bytes.subarray(from, from + count));
    peer.#received.push(copy);
    peer.#receivedBytes += count;
    peer.#schedule();
    return count;
  }

  probeEof(): boolean {
    return this.#peer.#state !== "open";
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#schedule();
  }

  shutdown(): void {
    if (this.#state !== "open") return;
    this.#state = "ended";
    this.#peer.#schedule();
  }

  end(): void {
    this.#close("closed");
  }

  terminate(): void {
    this.#close("closed");
  }

  /** Closes this end without notifying its owner. */
  abandon(): void {
    this.#close("abandoned");
  }

  /** Calls this end's event handlers at once. Only for handlers that never call the other end's owner. */
  emitEventsNow(): void {
    this.#emitEvents();
  }

  setKeepAlive(): void {}

  #close(state: "closed" | "abandoned"): void {
    if (this.#isClosed) return;
    this.#state = state;
    if (this.#receivedBytes > 0) this.#peer.#isReset = true;
    this.#received = [];
    this.#receivedBytes = 0;
    this.own.onClosing?.();
    this.#peer.#schedule();
    if (state === "closed") scheduleTask(() => this.own.events.close(this));
  }

  #schedule(): void {
    if (this.#isScheduled || this.#isClosed) return;
    this.#isScheduled = true;
    // Not `queueMicrotask`, which test runners fake.
    if (this.own.isEager === true) void Promise.resolve().then(this.#emitEvents);
    else scheduleTask(this.#emitEvents);
  }

  /** A handler may pause or close either end, so each step reads the state again. */
  readonly #emitEvents = (): void => {
    this.#isScheduled = false;
    const { events } = this.own;
    if (this.#needsDrain && this.#peer.#receivedBytes === 0 && !this.#isClosed) {
      this.#needsDrain = false;
      events.drain(this);
    }
    if (this.#isPaused || this.#isClosed) return;
    if (this.#receivedBytes > 0) {
      if (this.probeEof()) this.#schedule();
      events.data(this, this.#takeReceived());
    } else if (this.#isReset) {
      this.terminate();
      events.error(
        this,
        Object.assign(new Error("read ECONNRESET"), { code: "ECONNRESET", syscall: "read" }),
      );
    } else if (this.probeEof() && !this.#hasReportedEof) {
      this.#hasReportedEof = true;
      events.end(this);
    }
  };

  #takeReceived(): Uint8Array {
    const chunks = this.#received;
    this.#received = [];
    this.#receivedBytes = 0;
    if (this.#peer.#needsDrain) this.#peer.#schedule();
    return plainBytes(chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks));
  }
}
