// Flow control for TLS under Deno. A TLSSocket that owns its TCP socket continues to read while it is paused,
// and buffers the input without limit. TLS therefore runs over a stream, and the TCP socket is paused directly.
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { builtin } from "../runtime.ts";
import { NodeSocket } from "./node.ts";

/** Returns a stream that relays the bytes of a TCP socket. */
export function streamOf(tcp: Socket): Duplex {
  const stream = new (builtin("node:stream").Duplex)({
    read() {},
    write: (chunk: Uint8Array, _encoding, done) => void tcp.write(chunk, done),
    final: (done) => void tcp.end(done),
    destroy(_error, done) {
      tcp.destroy();
      done();
    },
  });
  tcp.on("data", (chunk) => stream.push(chunk));
  tcp.on("end", () => stream.push(null));
  tcp.on("close", () => stream.destroy());
  return stream;
}

export class DenoTlsSocket<T> extends NodeSocket<T> {
  override pause(): void {
    this.tcp.pause();
  }

  override resume(): void {
    this.tcp.resume();
  }
}
