// Bulk-loads a server with pipelined batches of requests. Replies are counted, not parsed, so each reply must
// be a single line or a non-null bulk string without line breaks.
import { connect, type Socket } from "node:net";
import { type Argument, encodeRequest } from "../test/support/resp.ts";

const BATCH = 1000;
const NEWLINE = 10;
const MINUS = 45;
const DOLLAR = 36;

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
  const counters = sockets.map((socket) => new LineCounter(socket));
  const send = async (batch: readonly Buffer[]): Promise<void> => {
    const bytes = Buffer.concat(batch);
    await Promise.all(counters.map((counter) => counter.send(bytes, batch.length)));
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

class LineCounter {
  #awaited = 0;
  #atStart = true;
  /** True if the current line is a bulk string's length header, so the reply continues on the next line. */
  #isHead = false;
  #done: () => void = () => {};
  #failed: (error: Error) => void = () => {};

  constructor(private readonly socket: Socket) {
    socket.on("data", (chunk) => this.#data(Buffer.from(chunk)));
    socket.on("error", (error) => this.#failed(error));
    socket.on("close", () => this.#failed(new Error("the server closed the connection")));
  }

  async send(bytes: Buffer, requests: number): Promise<void> {
    this.#awaited += requests;
    const answered = new Promise<void>((resolve, reject) => {
      this.#done = resolve;
      this.#failed = reject;
    });
    this.socket.write(bytes);
    await answered;
  }

  #data(chunk: Buffer): void {
    for (let at = 0; at < chunk.length;) {
      if (this.#atStart && chunk[at] === MINUS) return this.#failed(new Error(chunk.toString("latin1", at)));
      if (this.#atStart) this.#isHead = chunk[at] === DOLLAR;
      const end = chunk.indexOf(NEWLINE, at);
      this.#atStart = end >= 0;
      if (end < 0) return;
      if (!this.#isHead) this.#awaited--;
      at = end + 1;
    }
    if (this.#awaited === 0) this.#done();
  }
}
