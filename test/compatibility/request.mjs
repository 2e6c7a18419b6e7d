// A minimal client for the library programs, which have no dependency but slotmesh.
import { connect } from "node:net";
import { connect as connectTls } from "node:tls";

/** Sends inline commands on a new connection. Resolves with the lines of the replies, without the bulk length lines. */
export async function request({ host, port, tls }, ...commands) {
  const socket = (tls === undefined ? connect(port, host) : connectTls(port, host, tls)).setEncoding("utf8");
  socket.write(`${[...commands, "QUIT"].join("\r\n")}\r\n`);
  let replies = "";
  for await (const chunk of socket) replies += chunk;
  const lines = replies.split("\r\n").slice(0, -2);
  return lines.filter((line) => !/^\$\d+$/.test(line));
}
