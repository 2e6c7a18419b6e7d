// Opens a port for the runtime's HTTP server. HTTPS uses the TLS of sockets.ts, because Bun's `node:https`
// cannot replace its certificate.
import { Buffer } from "node:buffer";
import type { Server } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { builtin } from "../runtime.ts";
import { type Connection, type ConnectionHandler, openSockets } from "../sockets.ts";
import type { TlsListenOptions } from "../tls/acceptor.ts";
import type { RawListener } from "../transport/transport.ts";
import { addressOf, listenError, listenOnAll } from "./listen.ts";

/** TCP keepalive finds the vanished clients of long requests. */
const KEEP_ALIVE_S = 60;

/** The caller must enforce the time limits for requests. Rejects with a StartError. */
export async function listenHttp(
  server: Server,
  host: string,
  port: number,
  tls: TlsListenOptions | undefined,
): Promise<RawListener> {
  if (tls === undefined) return listenPlain(server, addressOf(host), port);
  // Deno closes each connection after its response if the server is not listening.
  Object.defineProperty(server, "listening", { value: true });
  const [listener] = await listenOnAll([host], port, { tls });
  listener!.serve((connection) => {
    connection.keepAlive(KEEP_ALIVE_S);
    return attachAsStream(connection, server);
  });
  return listener!;
}

function listenPlain(server: Server, host: string, port: number): Promise<RawListener> {
  // This listener starts an interval for the runtime's timeouts, which a test's `runAllTimers()` would run forever.
  server.removeAllListeners("listening");
  server.prependListener("connection", (socket: Socket) => {
    socket.setKeepAlive(true, KEEP_ALIVE_S * 1000);
    openSockets.count++;
    socket.once("close", () => openSockets.count--);
  });
  return new Promise((resolve, reject) => {
    server.on("error", (error) => reject(listenError(error, host, port)));
    // Without `exclusive`, the workers of node:cluster would share the port.
    server.listen({ port, host, exclusive: true }, () =>
      resolve({ port: (server.address() as AddressInfo).port, stop: () => void server.close() }),
    );
  });
}

/** Passes the connection to the server as a stream, with backpressure in both directions. */
export function attachAsStream(connection: Connection, server: Server): ConnectionHandler {
  let onDrained: (() => void) | undefined;
  const stream = new (builtin("node:stream").Duplex)({
    read: () => connection.resumeInput(),
    write(chunk: Uint8Array, _encoding, done) {
      connection.write(chunk, 0, chunk.length);
      if (connection.queuedBytes === 0) done();
      else onDrained = done;
    },
    final(done) {
      connection.finish();
      done();
    },
    destroy(error, done) {
      connection.close();
      done(error);
    },
  });
  const { remoteAddress, remotePort } = connection;
  server.emit("connection", Object.assign(stream, { remoteAddress, remotePort }));
  return {
    received: (chunk) => void (stream.push(Buffer.from(chunk)) || connection.pauseInput()),
    drained() {
      const done = onDrained;
      onDrained = undefined;
      done?.();
    },
    closed: () => void stream.destroy(),
  };
}
