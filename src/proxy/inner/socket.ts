// Stands in for the socket of a client that runs in the pool's own process. The replies bypass it.
import type { ClientSocket } from "../connection/client-socket.ts";

export class InnerSocket implements ClientSocket {
  readonly path = undefined;
  readonly localAddress = "";
  readonly localPort = 0;
  readonly descriptor = -1;
  readonly queuedBytes = 0;
  isClosed = false;
  onClosed = (): void => {};

  constructor(
    readonly remoteAddress = "",
    readonly remotePort = 0,
  ) {}

  probeEof(): boolean {
    return this.isClosed;
  }

  pauseInput(): void {}
  resumeInput(): void {}
  write(): void {}

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.onClosed();
  }

  finish(): void {
    this.close();
  }

  abort(): void {
    this.close();
  }
}
