// A passive fake replica that captures the raw replication stream of a master.
import { connect } from "node:net";
import type { Scope } from "../cleanup.ts";
import type { Client } from "../client.ts";
import { eventually } from "../eventually.ts";
import { encodeRequest } from "../resp.ts";
import type { Server } from "../servers.ts";

export interface StreamListener {
  /** A normal client connection to the master. */
  readonly client: Client;
  /**
   * Writes the marker key on the master. Returns the part of the replication stream between the previous
   * marker write and this write.
   */
  next(): Promise<string>;
}

/**
 * Connects with PSYNC and skips the full sync. `markKey` is the name of the key that `next` writes as a
 * marker. The master must accept writes to that key.
 */
export async function listenToStream(
  scope: Scope,
  server: Server,
  markKey = "mark",
): Promise<StreamListener> {
  const client = await server.connect();
  let received = "";
  const socket = connect({ port: server.port, host: "127.0.0.1" });
  // A master drops a silent replica after `repl-timeout`. A newline keeps the link alive, and is no command.
  const keepAlive = setInterval(() => socket.write("\n"), 1000);
  socket.on("close", () => clearInterval(keepAlive));
  socket.on("error", () => {}); // the master may stop first; `next` reports a lost link
  scope.defer(() => void socket.destroy());
  socket.on("data", (chunk) => (received += Buffer.from(chunk).toString("latin1")));
  socket.write("PSYNC ? -1\r\n");
  let count = 0;
  const next = async (): Promise<string> => {
    const value = String(1000 + ++count);
    const mark = encodeRequest(["SET", markKey, value]).toString("latin1");
    await client.ok("SET", markKey, value);
    await eventually(() => received.includes(mark), "the marker arrives in the replication stream");
    const stream = received.slice(0, received.indexOf(mark));
    received = received.slice(stream.length + mark.length);
    return stream;
  };
  await eventually(() => received.includes("+FULLRESYNC"), "a full sync starts");
  await next();
  return { client, next };
}
