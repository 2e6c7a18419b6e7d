// Writes several byte ranges to a socket with one sendmsg(2), which the runtimes' sockets do not offer.
import { addressOf, bindLibc, type Bound, MSG_DONTWAIT, MSG_NOSIGNAL } from "../native.ts";
import { canUseTrick } from "../runtime-tricks.ts";

const PARAMETERS = { sendmsg: ["i32", "buffer", "i32"] } as const;
/** The size of `struct msghdr` in words of 64 bits, and the indexes of `msg_iov` and `msg_iovlen`. */
const HEADER_WORDS = 7;
const IOV = 2;
const IOV_LENGTH = 3;
const MAX_RANGES = 64;

export class SocketMessage {
  /** A `struct msghdr`, followed by an address and a length for each range. */
  readonly #halfWords = new Uint32Array(2 * (HEADER_WORDS + 2 * MAX_RANGES));
  #rangeCount = 0;

  constructor(private readonly libc: Bound<typeof PARAMETERS>) {
    this.#setWord(IOV, addressOf(new Uint8Array(this.#halfWords.buffer)) + 8 * HEADER_WORDS);
  }

  /** Adds a range, which must stay in place until `send`. Returns false if no further range fits. */
  add(bytes: Uint8Array, from: number, length: number): boolean {
    const index = HEADER_WORDS + 2 * this.#rangeCount++;
    this.#setWord(index, addressOf(bytes) + from);
    this.#setWord(index + 1, length);
    return this.#rangeCount < MAX_RANGES;
  }

  /** Writes and forgets the ranges. Returns the bytes written: 0 if the socket is full, or after an error. */
  send(fd: number): number {
    this.#setWord(IOV_LENGTH, this.#rangeCount);
    this.#rangeCount = 0;
    return Math.max(0, this.libc.sendmsg(fd, this.#halfWords, MSG_DONTWAIT | MSG_NOSIGNAL));
  }

  /** Two halves avoid the allocation of a BigInt. */
  #setWord(index: number, value: number): void {
    this.#halfWords[2 * index] = value;
    this.#halfWords[2 * index + 1] = value / 2 ** 32;
  }
}

const libc = canUseTrick("sendmsg") && process.platform === "linux" ? bindLibc(PARAMETERS) : undefined;

/** Undefined unless this is a tested Bun on Linux. */
export const socketMessage = libc && new SocketMessage(libc);
