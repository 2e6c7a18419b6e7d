// A minimal client for the plain JavaScript test scripts that run under Bun, Deno and Node.
import { once } from "node:events";
import { connect } from "node:net";

/** Sends an inline command on a new connection and returns the first chunk of the reply. */
export async function ask({ host, port }, command) {
  const socket = connect({ host, port });
  socket.write(`${command}\r\n`);
  const [reply] = await once(socket, "data");
  socket.destroy();
  return reply.toString();
}
