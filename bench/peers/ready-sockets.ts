// Finds the readable ones among many sockets with epoll. With `ppoll`, every wait would cost time for every socket.
import type { Scope } from "../../test/support/cleanup.ts";
import { libc } from "../libc.ts";
import type { Sockets } from "./sockets.ts";

const EPOLL_CLOEXEC = 0x80000;
const EPOLL_CTL_ADD = 1;
const EPOLLIN = 1;
/** Size of `struct epoll_event` in 32-bit words: the flags, padding except on x86-64, and 64 bits of data. */
const EVENT_WORDS = process.arch === "x64" ? 3 : 4;
const DATA_WORD = EVENT_WORDS - 2;

export class ReadySockets {
  readonly #libc = libc();
  readonly #fd = this.#libc.epoll_create1(EPOLL_CLOEXEC);
  readonly #events: Int32Array;

  constructor(scope: Scope, sockets: Sockets) {
    scope.defer(() => void this.#libc.close(this.#fd));
    this.#events = new Int32Array(sockets.count * EVENT_WORDS);
    for (let i = 0; i < sockets.count; i++) {
      this.#events[0] = EPOLLIN;
      this.#events[DATA_WORD] = i;
      if (this.#libc.epoll_ctl(this.#fd, EPOLL_CTL_ADD, sockets.descriptorOf(i), this.#events) < 0)
        throw new Error("cannot watch a socket with epoll");
    }
  }

  /** Waits for input, and returns the number of readable sockets: 0 after a timeout, and -1 after a signal. */
  wait(timeoutMs: number): number {
    return this.#libc.epoll_wait(this.#fd, this.#events, this.#events.length / EVENT_WORDS, timeoutMs);
  }

  /** Returns the index of the n-th readable socket. */
  at(n: number): number {
    return this.#events[n * EVENT_WORDS + DATA_WORD]!;
  }
}
