// Bulk-loads servers with pipelined batches of requests. Unlike the generator, it does not block the thread.
import { connect, type Socket } from "node:net";
import { type Argument, encodeRequest } from "../test/support/resp.ts";
import { ReplyCounter } from "./generator/reply-counter.ts";

const BATCH = 1000;

/** Returns the request with the given index. */
export type RequestOf = (index: number) => readonly Argument[];

export function* numbered(count: number, requestOf: RequestOf): Generator<readonly Argument[]> {
  for (let i = 0; i < count; i++) yield requestOf(i);
}

/** Sends all requests to each port and waits for their replies. Throws on an error reply. */
export async function feed(
  ports: number | readonly number[],
  requests: Iterable<readonly Argument[]>,
): Promise<void> {
  const sockets = [ports].flat().map((port) => connect({ port, host: "127.0.0.1" }));
  const senders = sockets.map(senderOf);
  const send = async (batch: readonly Buffer[]): Promise<void> => {
    const bytes = Buffer.concat(batch);
    await Promise.all(senders.map((sendTo) => sendTo(bytes, batch.length)));
  };
  try {
    const batch: Buffer[] = [];
    for (const request of requests) {
      batch.push(encode(request));
      if (batch.length === BATCH) await send(batch.splice(0));
    }
    if (batch.length > 0) await send(batch);
  } finally {
    for (const socket of sockets) socket.destroy();
  }
}

/** Encodes a request of strings and numbers with one buffer, which is much faster than one per argument. */
export function encode(request: readonly Argument[]): Buffer {
  let text = `*${request.length}\r\n`;
  for (const arg of request) {
    if (arg instanceof Uint8Array) return encodeRequest(request);
    text += `$${Buffer.byteLength(String(arg))}\r\n${arg}\r\n`;
  }
  return Buffer.from(text);
}

/** Returns a function that writes one batch and waits for its replies. */
function senderOf(socket: Socket): (bytes: Buffer, requests: number) => Promise<void> {
  const counter = new ReplyCounter();
  let answered = Promise.withResolvers<void>();
  let awaited = 0;
  answered.resolve();
  socket.on("data", (chunk: Buffer) => {
    try {
      if ((awaited -= counter.count(chunk, chunk.length)) === 0) answered.resolve();
    } catch (error) {
      answered.reject(error);
    }
  });
  socket.on("error", (error) => answered.reject(error));
  socket.on("close", () => answered.reject(new Error("the server closed the connection")));
  return (bytes, requests) => {
    answered = Promise.withResolvers();
    awaited = requests;
    socket.write(bytes);
    return answered.promise;
  };
}
