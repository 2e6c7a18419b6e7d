// A fake server that records what it receives and replies as a test directs.
import type { Scope } from "../cleanup.ts";

export interface ScriptedServer {
  readonly host: string;
  readonly port: number;
  /** All input so far, as a byte string. */
  received: string;
  acceptedCount: number;
  openCount: number;
}

/** @param respond returns the reply to a chunk of input; "" sends nothing, and null closes the connection */
export function startScriptedServer(scope: Scope, respond: (chunk: string) => string | null): ScriptedServer {
  const listener = Bun.listen({
    hostname: "127.0.0.1",
    port: 0,
    socket: {
      open() {
        server.acceptedCount++;
        server.openCount++;
      },
      close: () => void server.openCount--,
      data(socket, chunk) {
        server.received += chunk.toString("latin1");
        const reply = respond(chunk.toString("latin1"));
        if (reply === null) socket.end();
        else socket.write(reply);
      },
    },
  });
  scope.defer(() => listener.stop(true));
  const server: ScriptedServer = {
    host: "127.0.0.1",
    port: listener.port,
    received: "",
    acceptedCount: 0,
    openCount: 0,
  };
  return server;
}
