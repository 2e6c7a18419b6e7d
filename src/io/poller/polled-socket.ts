// A socket that the poller has adopted from the runtime, and the interfaces between the poller and its owner.
import type { RawSocket, SocketSource } from "../transport/transport.ts";
import type { SocketSet } from "./epoll.ts";

export interface SocketReader {
  onReadable(source: SocketSource): void;
  /** Receives input that was read ahead and that `onReadable` has not taken. Also called after a release. */
  onUnreadInput(chunk: Uint8Array): void;
  /** Called after a read has found EOF, before the input of any later socket runs. */
  onPolledEof(): void;
}

export type PausableSocket = Pick<RawSocket<unknown>, "fd" | "pause" | "resume">;

export class PolledSocket {
  /** True once the socket has returned to the runtime. From then on, `fd` may belong to another socket. */
  isReleased = false;
  lastReadBytes = 0;

  constructor(
    readonly reader: SocketReader,
    readonly socket: PausableSocket,
    /** A closed socket no longer reports its descriptor. */
    readonly fd: number,
    private readonly sockets: SocketSet,
  ) {}

  /**
   * Writes without the runtime, which costs less. Returns the number of bytes written. The caller must pass the
   * rest to the runtime, which then reports the error or waits for the socket to drain.
   */
  write(bytes: Uint8Array, from: number, length: number): number {
    return this.isReleased ? 0 : Math.max(0, this.sockets.write(this.fd, bytes, from, length));
  }
}
