// Blocking loopback sockets on direct system calls. Unlike the runtime's sockets and timers, they allocate
// nothing per request and can wait for less than a millisecond.
import type { Scope } from "../../test/support/cleanup.ts";
import { libc } from "../libc.ts";

const AF_INET = 2;
const SOCK_STREAM = 1;
const SOCK_CLOEXEC = 0x80000;
const SOL_SOCKET = 1;
const SO_SNDTIMEO = 21;
const IPPROTO_TCP = 6;
const TCP_NODELAY = 1;
const POLLIN = 1;
const PR_SET_TIMERSLACK = 29;

/** A run fails if the server makes no progress for this long. */
export const STALL_MS = 30_000;

/** Connections to one port, addressed by index. */
export class Sockets {
  /** The bytes of the latest `read`. */
  readonly input: Buffer = Buffer.alloc(256 * 1024);
  readonly #libc = libc();
  /** Two words per `struct pollfd`: the descriptor, then `events` (low half) and `revents` (high half). */
  readonly #polled: Int32Array;
  /** A little-endian `struct timespec`. Words of 32 bits avoid the allocation of BigInts. */
  readonly #timeout = new Int32Array(4);

  constructor(
    scope: Scope,
    port: number,
    readonly count: number,
  ) {
    const { socket, setsockopt, connect, close, prctl } = this.#libc;
    const address = new Uint8Array(16);
    address.set([AF_INET, 0, port >> 8, port & 255, 127, 0, 0, 1]);
    const stall = BigInt64Array.of(BigInt(STALL_MS / 1000), 0n);
    this.#polled = new Int32Array(2 * count);
    for (let i = 0; i < count; i++) {
      const fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
      if (fd < 0) throw new Error("cannot open a socket: raise the limit on open files (ulimit -n)");
      scope.defer(() => void close(fd));
      if (connect(fd, address, address.length) < 0) throw new Error(`cannot connect to port ${port}`);
      setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, Int32Array.of(1), 4);
      setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, stall, stall.byteLength);
      this.#polled.set([fd, POLLIN], 2 * i);
    }
    // By default, the kernel may extend each wait by 50 microseconds. A slack of 0 restores that default.
    prctl(PR_SET_TIMERSLACK, 1);
    scope.defer(() => void prctl(PR_SET_TIMERSLACK, 0));
  }

  /** Waits for input. Returns false after a timeout or a signal. */
  poll(timeoutMs: number): boolean {
    this.#timeout[0] = timeoutMs / 1000;
    this.#timeout[2] = (timeoutMs % 1000) * 1e6;
    return this.#libc.ppoll(this.#polled, this.count, this.#timeout, null) > 0;
  }

  descriptorOf(index: number): number {
    return this.#polled[2 * index]!;
  }

  isReadable(index: number): boolean {
    return this.#polled[2 * index + 1]! >>> 16 !== 0;
  }

  /** Reads into `input` and returns the number of bytes. */
  read(index: number): number {
    const length = this.#libc.read(this.#polled[2 * index]!, this.input, this.input.length);
    if (length <= 0) throw new Error("the server closed the connection");
    return length;
  }

  write(index: number, bytes: Uint8Array): void {
    const written = this.#libc.write(this.#polled[2 * index]!, bytes, bytes.length);
    if (written <= 0) throw new Error("the server stopped reading requests");
    if (written < bytes.length) this.write(index, bytes.subarray(written));
  }
}
