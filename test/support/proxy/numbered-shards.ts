// Fake shard servers for proxy tests. Each shard replies to every request with its own number, which reveals
// the shard that the proxy chose for a key.
import { createServer, type Socket } from "node:net";
import { encodeRequest } from "../../../src/resp/encode.ts";
import { ReplyReader } from "../../../src/resp/reply-reader.ts";
import type { Scope } from "../cleanup.ts";

const BATCH = 100;

/**
 * Starts a shard on a loopback port or a Unix socket path. Returns a function that stops the shard and closes
 * its connections.
 */
export async function startShard(
  scope: Scope,
  address: number | string,
  number: number,
): Promise<() => void> {
  const reply = `$1\r\n${number}\r\n`;
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    const reader = new ReplyReader();
    socket.on("error", () => {});
    socket.on("close", () => sockets.delete(socket));
    socket.on("data", (chunk: Uint8Array) => {
      reader.feed(chunk);
      let count = 0;
      while (reader.next() !== undefined) count++;
      socket.write(reply.repeat(count));
    });
  });
  await new Promise<void>((resolve) => {
    if (typeof address === "string") server.listen(address, resolve);
    else server.listen(address, "127.0.0.1", resolve);
  });
  const stop = (): void => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  scope.defer(stop);
  return stop;
}

/**
 * Sends GET for each key through a proxy. Returns, for each key, the number of the shard that replied, or NaN
 * for an error.
 */
export async function shardsOf(port: number, keys: readonly Uint8Array[]): Promise<number[]> {
  const shards: number[] = [];
  const reader = new ReplyReader();
  let answered = (): void => {};
  const socket = await Bun.connect({
    hostname: "127.0.0.1",
    port,
    socket: {
      data(_, chunk) {
        reader.feed(chunk);
        for (let reply = reader.next(); reply !== undefined; reply = reader.next())
          shards.push(Number(reply));
        answered();
      },
    },
  });
  for (let from = 0; from < keys.length; from += BATCH) {
    const batch = keys.slice(from, from + BATCH);
    const all = new Promise<void>((resolve) => {
      answered = () => void (shards.length === from + batch.length && resolve());
    });
    socket.write(Buffer.concat(batch.map((key) => encodeRequest(["GET", key]))));
    await all;
  }
  socket.end();
  return shards;
}
