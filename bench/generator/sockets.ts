// Blocking loopback sockets on direct system calls. Unlike the runtime's sockets and timers, they allocate
// nothing per request and can wait for less than a millisecond.
import { ptr } from "bun:ffi";
import type { Scope } from "../../test/support/cleanup.ts";
import { libc } from "../libc.ts";

const AF_INET = 2;
const SOCK_STREAM = 1;
const CLOEXEC = 0x80000;
const SOL_SOCKET = 1;
const SO_RCVTIMEO = 20;
const SO_SNDTIMEO = 21;
const IPPROTO_TCP = 6;
const TCP_NODELAY = 1;
const POLLIN = 1;
const EPOLL_CTL_ADD = 1;
const PR_SET_TIMERSLACK = 29;
/** Size of `struct epoll_event` in 32-bit words: the flags, padding except on x86-64, and 64 bits of data. */
const EVENT_WORDS = process.arch === "x64" ? 3 : 4;
const DATA_WORD = EVENT_WORDS - 2;

/** A run fails if the server makes no progress for this long. */
export const STALL_MS = 30_000;

/** Connections to one port, addressed by index. */
export class Sockets {
  /** The bytes of the latest `read`. */
  readonly input: Buffer = Buffer.alloc(256 * 1024);
  readonly #libc = libc();
  readonly #descriptors: number[] = [];
  readonly #epoll = this.#libc.epoll_create1(CLOEXEC);
  readonly #events: Int32Array;
  /** A `struct pollfd` for the epoll descriptor. */
  readonly #polled = Int32Array.of(this.#epoll, POLLIN);
  /** A little-endian `struct timespec`. Words of 32 bits avoid the allocation of BigInts. */
  readonly #timeout = new Int32Array(4);

  constructor(scope: Scope, port: number, count: number) {
    const { socket, setsockopt, connect, close, prctl } = this.#libc;
    scope.defer(() => void close(this.#epoll));
    const address = new Uint8Array(16);
    address.set([AF_INET, 0, port >> 8, port & 255, 127, 0, 0, 1]);
    const stall = BigInt64Array.of(BigInt(STALL_MS / 1000), 0n);
    this.#events = new Int32Array(count * EVENT_WORDS);
    for (let i = 0; i < count; i++) {
      const fd = socket(AF_INET, SOCK_STREAM | CLOEXEC, 0);
      if (fd < 0) throw new Error("cannot open a socket: raise the limit on open files (ulimit -n)");
      scope.defer(() => void close(fd));
      this.#descriptors.push(fd);
      if (connect(fd, address, address.length) < 0) throw new Error(`cannot connect to port ${port}`);
      setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, Int32Array.of(1), 4);
      setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, stall, stall.byteLength);
      setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, stall, stall.byteLength);
      this.#events[0] = POLLIN;
      this.#events[DATA_WORD] = i;
      if (this.#libc.epoll_ctl(this.#epoll, EPOLL_CTL_ADD, fd, this.#events) < 0)
        throw new Error("cannot watch a socket with epoll");
    }
    // By default, the kernel may extend each wait by 50 microseconds. A slack of 0 restores that default.
    prctl(PR_SET_TIMERSLACK, 1);
    scope.defer(() => void prctl(PR_SET_TIMERSLACK, 0));
  }

  /** Waits for input, and returns the number of readable sockets: 0 after a timeout, and -1 after a signal. */
  wait(timeoutMs: number): number {
    const wholeMs = Number.isInteger(timeoutMs) ? timeoutMs : 0;
    // `epoll_wait` accepts only whole milliseconds.
    if (wholeMs !== timeoutMs) {
      this.#timeout[0] = timeoutMs / 1000;
      this.#timeout[2] = (timeoutMs % 1000) * 1e6;
      const ready = this.#libc.ppoll(this.#polled, 1, this.#timeout, null);
      if (ready <= 0) return ready;
    }
    return this.#libc.epoll_wait(this.#epoll, this.#events, this.#descriptors.length, wholeMs);
  }

  /** Returns the index of the n-th readable socket of the latest `wait`. */
  readableAt(n: number): number {
    return this.#events[n * EVENT_WORDS + DATA_WORD]!;
  }

  /** Reads into `input` and returns the number of bytes. */
  read(index: number): number {
    const length = this.#libc.read(this.#descriptors[index]!, this.input, this.input.length);
    if (length <= 0) throw new Error("the server closed the connection or stopped replying");
    return length;
  }

  write(index: number, bytes: Uint8Array, from = 0, to: number = bytes.length): void {
    const written = this.#libc.write(this.#descriptors[index]!, ptr(bytes, from), to - from);
    if (written <= 0) throw new Error("the server stopped reading requests");
    if (from + written < to) this.write(index, bytes, from + written, to);
  }
}
