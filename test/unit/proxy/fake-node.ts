// A scripted cluster node for tests of the proxy's routing.
import type { Scope } from "../../support/cleanup.ts";

/** Encodes a node as in the reply to CLUSTER SLOTS. */
export const encodeAddress = (port: number): string => `*2\r\n$9\r\n127.0.0.1\r\n:${port}\r\n`;

/** `answer` maps a command name to its reply, or to undefined to close the connection. */
export function startFakeNode(
  scope: Scope,
  port: number,
  answer: (name: string) => string | undefined,
): void {
  const server = Bun.listen({
    hostname: "127.0.0.1",
    port,
    socket: {
      data(socket, chunk) {
        for (const [, name = ""] of chunk.toString().matchAll(/\*\d+\r\n\$\d+\r\n(\w+)/g)) {
          const reply = name === "HELLO" ? "*0\r\n" : answer(name);
          if (reply === undefined) {
            socket.end();
            return;
          }
          socket.write(reply);
        }
      },
    },
  });
  scope.defer(() => server.stop(true));
}
