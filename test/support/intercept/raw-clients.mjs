// Every way in which this runtime can send one request. Each function resolves with the reply's value as text.
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { connect } from "node:net";

export const encode = (...words) =>
  Buffer.from(`*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`);
const decode = (bytes) => Buffer.from(bytes).toString().slice(1).trim();
const hostname = "127.0.0.1";

export async function overNet(port, ...words) {
  const socket = connect(port, hostname);
  socket.write(encode(...words));
  return decode((await once(socket, "data").finally(() => socket.destroy()))[0]);
}

async function overBunClient(port, command, ...args) {
  const client = new Bun.RedisClient(`redis://${hostname}:${port}`);
  return String(await client.send(command, args).finally(() => client.close()));
}

async function overBunSocket(port, ...words) {
  const { promise, resolve } = Promise.withResolvers();
  const socket = await Bun.connect({
    hostname,
    port,
    socket: { data: (_, bytes) => resolve(decode(bytes)) },
  });
  try {
    const request = encode(...words);
    socket.write(Buffer.concat([Buffer.from("skipped"), request]), "skipped".length, request.length);
    return await promise;
  } finally {
    socket.end();
  }
}

const overDeno =
  (write) =>
  async (port, ...words) => {
    const [conn, reply] = [await Deno.connect({ port }), new Uint8Array(256)];
    try {
      await write(conn, encode(...words));
      return decode(reply.subarray(0, await conn.read(reply)));
    } finally {
      conn.close();
    }
  };

const DENO_WRITES = [
  (conn, bytes) => conn.write(bytes),
  (conn, bytes) => conn.writable.getWriter().write(bytes),
];

export const NATIVE_CLIENTS = [
  ...(globalThis.Bun ? [overBunClient, overBunSocket] : []),
  ...(globalThis.Deno ? DENO_WRITES.map(overDeno) : []),
];
export const CLIENTS = [overNet, ...NATIVE_CLIENTS];
