// A stand-in for systemd's notification socket (sd_notify). It calls libc through FFI, because Bun does not
// support Unix datagram sockets.
import { dlopen, FFIType } from "bun:ffi";
import type { Scope } from "../cleanup.ts";
import { eventually } from "../eventually.ts";

const UNIX = 1;
const DATAGRAM = 2;
const MSG_DONTWAIT = 0x40;

const { i32, ptr, u64 } = FFIType;

/** A Unix datagram socket. `next` returns one message per call. */
export class NotifySocket {
  readonly #libc = dlopen("libc.so.6", {
    socket: { args: [i32, i32, i32], returns: i32 },
    bind: { args: [i32, ptr, i32], returns: i32 },
    recv: { args: [i32, ptr, u64, i32], returns: i32 },
    close: { args: [i32], returns: i32 },
  }).symbols;
  readonly #socket = this.#libc.socket(UNIX, DATAGRAM, 0);

  /** @param name a NOTIFY_SOCKET value: a path, or `@` followed by a name in the abstract namespace */
  constructor(
    scope: Scope,
    readonly name: string,
  ) {
    const address = Buffer.from(`\x01\0${name.replace(/^@/, "\0")}`);
    if (this.#libc.bind(this.#socket, address, address.length) !== 0) throw new Error(`cannot bind ${name}`);
    scope.defer(() => void this.#libc.close(this.#socket));
  }

  async next(): Promise<string> {
    const bytes = Buffer.alloc(4096);
    const received = (): string | false => {
      const length = this.#libc.recv(this.#socket, bytes, bytes.length, MSG_DONTWAIT);
      return length >= 0 && bytes.toString("utf8", 0, length);
    };
    return eventually(received, `a message to ${this.name}`);
  }
}
