// The system calls of the poller: epoll(7), recv(2) and send(2) through Bun's FFI.
import { readdirSync, readlinkSync } from "node:fs";
import { addressOf, bindLibc, type Bound, MSG_DONTWAIT, MSG_NOSIGNAL } from "../native.ts";
import { runtimeName } from "../runtime.ts";

const PARAMETERS = {
  epoll_create1: ["i32"],
  epoll_ctl: ["i32", "i32", "i32", "buffer"],
  epoll_wait: ["i32", "buffer", "i32", "i32"],
  recv: ["i32", "u64", "u64", "i32"],
  send: ["i32", "u64", "u64", "i32"],
} as const;

const EPOLL_CLOEXEC = 0x80000;
const EPOLL_CTL_ADD = 1;
const EPOLL_CTL_DEL = 2;
const EPOLLIN = 1;

/** Size of `struct epoll_event` in 32-bit words: the flags, padding except on x86-64, and 64 bits of data. */
const EVENT_WORDS = process.arch === "x64" ? 3 : 4;
const DATA_WORD = EVENT_WORDS - 2;
const MAX_EVENTS = 1024;
const DESCRIPTORS = "/proc/self/fd";

/** A level-triggered set of sockets. The set also contains the runtime's own epoll descriptor. */
export interface SocketSet {
  /** Returns false if the kernel refuses, for example at its limit of watched descriptors. */
  add(fd: number): boolean;
  delete(fd: number): void;
  /** Returns the number of ready descriptors: 0 after the timeout, and -1 after a signal. */
  wait(timeoutMs: number): number;
  /** Returns a descriptor that the last `wait` found ready. */
  readyAt(index: number): number;
  /** Reads up to `length` bytes without blocking. Returns their number, 0 at EOF, or -1 after an error. */
  read(fd: number, bytes: Uint8Array, at: number, length: number): number;
  /** Writes up to `length` bytes without blocking. Returns their number, or -1 if the socket is full or broken. */
  write(fd: number, bytes: Uint8Array, from: number, length: number): number;
}

class Epoll implements SocketSet {
  readonly #fd: number;
  readonly #ready = new Int32Array(MAX_EVENTS * EVENT_WORDS);

  constructor(private readonly libc: Bound<typeof PARAMETERS>) {
    this.#fd = libc.epoll_create1(EPOLL_CLOEXEC);
  }

  add(fd: number): boolean {
    return this.#control(EPOLL_CTL_ADD, fd);
  }

  delete(fd: number): void {
    this.#control(EPOLL_CTL_DEL, fd);
  }

  wait(timeoutMs: number): number {
    return this.libc.epoll_wait(this.#fd, this.#ready, MAX_EVENTS, timeoutMs);
  }

  readyAt(index: number): number {
    return this.#ready[index * EVENT_WORDS + DATA_WORD]!;
  }

  read(fd: number, bytes: Uint8Array, at: number, length: number): number {
    if (at + length > bytes.length) throw new RangeError("the read exceeds its buffer");
    return this.libc.recv(fd, addressOf(bytes) + at, length, MSG_DONTWAIT);
  }

  write(fd: number, bytes: Uint8Array, from: number, length: number): number {
    if (from + length > bytes.length) throw new RangeError("the write exceeds its buffer");
    return this.libc.send(fd, addressOf(bytes) + from, length, MSG_DONTWAIT | MSG_NOSIGNAL);
  }

  #control(operation: number, fd: number): boolean {
    const event = new Int32Array(EVENT_WORDS);
    event[0] = EPOLLIN;
    event[DATA_WORD] = fd;
    return this.libc.epoll_ctl(this.#fd, operation, fd, event) === 0;
  }
}

/** Returns undefined unless this is Bun on Linux, with FFI, /proc, and exactly one event loop. */
export function openEpoll(): SocketSet | undefined {
  if (runtimeName !== "Bun" || process.platform !== "linux") return undefined;
  const libc = bindLibc(PARAMETERS);
  const [runtimeFd, ...others] = epollDescriptors();
  if (libc === undefined || runtimeFd === undefined || others.length > 0) return undefined;
  const epoll = new Epoll(libc);
  return epoll.add(runtimeFd) ? epoll : undefined;
}

function epollDescriptors(): number[] {
  try {
    return readdirSync(DESCRIPTORS).filter(isEpoll).map(Number);
  } catch {
    return []; // /proc is not mounted
  }
}

function isEpoll(fd: string): boolean {
  try {
    return readlinkSync(`${DESCRIPTORS}/${fd}`) === "anon_inode:[eventpoll]";
  } catch {
    return false; // the descriptor that listed the directory is closed by now
  }
}
