// A scripted fake master for replica tests. It completes the replication handshake and then lets the test
// respond to PSYNC.
import { createServer, type Socket } from "node:net";
import type { AddressInfo } from "node:net";
import type { Scope } from "../cleanup.ts";

export interface FakeMaster {
  readonly port: number;
  /** The PSYNC requests received so far, one string each. */
  readonly psyncRequests: string[];
}

/**
 * Starts the fake master on a free port.
 * @param afterPsync called on each PSYNC, with the socket and the number of earlier PSYNC requests
 * @param intercept called for each other request; returns true to suppress the default reply
 */
export async function startFakeMaster(
  scope: Scope,
  afterPsync: (socket: Socket, attempt: number) => void,
  intercept: (socket: Socket, words: readonly string[]) => boolean = () => false,
): Promise<FakeMaster> {
  const psyncRequests: string[] = [];
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on("error", () => {}); // a "close" event always follows an error
    let input = "";
    socket.on("data", (chunk) => {
      input += chunk.toString("latin1");
      for (;;) {
        input = input.replace(/^\n+/, ""); // a replica sends newlines as keepalives after a long silence
        const request = /^\*\d+\r\n(?:\$\d+\r\n([^\r]*)\r\n)+?(?=[*\n]|$)/.exec(input);
        if (request === null) return;
        input = input.slice(request[0].length);
        const words = [...request[0].matchAll(/\$\d+\r\n([^\r]*)\r\n/g)].map(([, word]) => word ?? "");
        const name = words[0]?.toUpperCase();
        if (name !== "PSYNC" && intercept(socket, words)) continue;
        if (name === "PING") socket.write("+PONG\r\n");
        else if (name === "REPLCONF" && words[1]?.toUpperCase() !== "ACK") socket.write("+OK\r\n");
        else if (name === "PSYNC") afterPsync(socket, psyncRequests.push(words.join(" ")) - 1);
      }
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  scope.defer(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return { port: (server.address() as AddressInfo).port, psyncRequests };
}
