// The connection from one client of the test workload (cluster-load.ts) to one node. It runs one round trip
// at a time: a single write of one or more requests, followed by their replies.
import { connect, type Socket } from "node:net";
import { ReplyReader, type Value } from "../resp.ts";

/** The connection closed or could not be opened. The request may or may not have been executed. */
export class ConnectionLost extends Error {}

export class LoadConnection {
  isLost = false;
  /** True once the socket has connected. While false, no request can have reached the node. */
  wasOpened = false;
  readonly #socket: Socket;
  readonly #reader = new ReplyReader();
  #awaited = 0;
  #last: Value | undefined;
  #done: ((reply: Value) => void) | undefined;
  #failed: ((reason: Error) => void) | undefined;

  constructor(readonly port: number) {
    this.#socket = connect({ port, host: "127.0.0.1" });
    this.#socket.setNoDelay(true);
    this.#socket.on("connect", () => (this.wasOpened = true));
    this.#socket.on("data", (chunk: Buffer) => this.#data(chunk));
    this.#socket.on("error", () => {}); // a "close" event always follows an error
    this.#socket.on("close", () => this.close("the node closed the connection"));
  }

  /** Sends encoded requests, waits for `replies` replies and returns the last one. */
  exchange(requests: string, replies: number): Promise<Value> {
    return new Promise((resolve, reject) => {
      if (this.isLost) return reject(new ConnectionLost("the connection is closed"));
      this.#awaited = replies;
      this.#done = resolve;
      this.#failed = reject;
      this.#socket.write(requests, "latin1");
    });
  }

  close(reason: string): void {
    this.isLost = true;
    this.#socket.destroy();
    const failed = this.#failed;
    this.#done = undefined;
    this.#failed = undefined;
    failed?.(new ConnectionLost(`${reason} (port ${this.port})`));
  }

  #data(chunk: Buffer): void {
    this.#reader.feed(chunk);
    for (let reply = this.#reader.next(); reply !== undefined; reply = this.#reader.next()) {
      this.#last = reply.value;
      this.#awaited--;
    }
    if (this.#awaited > 0 || this.#done === undefined || this.#last === undefined) return;
    const done = this.#done;
    this.#done = undefined;
    this.#failed = undefined;
    done(this.#last);
  }
}

/** Encodes a request of ASCII arguments as RESP. */
export function encodeWords(words: readonly string[]): string {
  let text = `*${words.length}\r\n`;
  for (const word of words) text += `$${word.length}\r\n${word}\r\n`;
  return text;
}
